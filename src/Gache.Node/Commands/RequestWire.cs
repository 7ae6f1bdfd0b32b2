using System.Text;
using Gache.Cluster.Calls;
using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Commands.Scripts;
using Gache.Commands.Scripts.Functions;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.WriteLimits;

namespace Gache.Node.Commands;

/// <summary>A request as a leader receives it.</summary>
/// <param name="Calls">The calls.</param>
/// <param name="Term">The only term in which they may run; 0 for any.</param>
/// <param name="Receipt">The id under which the sender looks for the outcome in its log; null if it does not.</param>
internal sealed record ForwardedCalls(IReadOnlyList<CommandCall> Calls, ulong Term, ReceiptId? Receipt)
{
    /// <summary>True for one call that has taken too long for the leader's step.</summary>
    public bool IsLong { get; init; }

    /// <summary>True if <see cref="CallOptions.MayUseLease"/> goes along. Only a request that reads needs it.</summary>
    public bool TellsLease { get; init; }

    /// <summary>True if <see cref="CallOptions.Credit"/> goes along. Only a request that writes needs it.</summary>
    public bool SendsCredit { get; init; }

    /// <summary>True if the credit goes along with its client (<see cref="Store.Commands.FeatureGates.ForwardedClients"/>).</summary>
    public bool SendsClient { get; init; }

    /// <summary>True if the leader does not know a script. The calls cannot run then.</summary>
    public bool LacksScripts { get; init; }
}

/// <summary>Encodes the body of <see cref="CallKind.Commands"/>, its answer, and its receipt in the log.</summary>
/// <remarks>
/// Numbers are little-endian, and a blob has its length first (4 bytes). A request is the term (8) and the receipt's id (8, 8), or zeros;
/// then whether it is long (1), a list of scripts, and the number of calls (2). A list is the number of its blobs (4), and these. A call
/// is its flags (1), the largest value (4), perhaps its connection's credit (4, 4), the largest reply (4), perhaps an arrival (8),
/// perhaps two lists of the caller's prefixes, the number of watched keys (2) with a blob and a version (8, 8) for each,
/// and the number of commands (2). A command is its database (1 or 5), the number
/// of its arguments (4), and a blob for each. A script is named by its hash. In <see cref="CallKind.LongCommands"/> a call's
/// number 65,535 is followed by the real one (4). The hash of a function's library follows the arguments, as a blob.
/// Answers and receipts have for each call the kind of its result (1). A reply follows with flags (1) and a blob, and a refusal as in
/// <see cref="RefusalWire"/>. A reply may end with <see cref="ReplyKinds"/>, and an answer with each call's run time in microseconds (4).
/// A call that must yield has the number of a wake-up (8). In an answer, the kind of a long request may have a flag.
/// A credit is its taken bytes and 0. From level 11 on it is these bytes, its overdraft, its client (8), and whether that has popped (1).
/// The changes of a credit (4) and of an overdraft (4) come right after a reply's blob.
/// </remarks>
internal static class RequestWire
{
    /// <summary>The most bytes of one call, and of one reply, unless it is a long request.</summary>
    public const int MaxCallBytes = 14 * 1024 * 1024;

    /// <summary>The most bytes of a receipt for calls that have changed nothing. They can run again, and must not fill the log.</summary>
    public const int MaxReceiptBytesOfReads = 64 * 1024;

    private const byte FirstFlag = 1; // of a call: version 3. Of a reply: it has changed keys
    private const byte SecondFlag = 2; // of a call: a transaction. Of a reply: a watched key has changed
    private const byte RightsFlag = 4; // of a call: it has the caller's prefixes
    private const byte ArrivalFlag = 8; // of a call: it has waited
    private const byte ReportFlag = 16; // of a call: it wants a KeyReport. Of a reply: one follows
    private const byte SplitFlag = 32; // of a call: the leader hands an MSET on several shards back
    private const byte RulesFlag = 64; // of a call: a blob has the caller's ACL rules, in place of prefixes
    private const byte LeaseFlag = 128; // of a call: the leader lease may confirm it
    private const byte TellsKindsFlag = 32; // of every reply. Without it, version 0.8.0 would sort errors by their texts
    private const byte KindsFlag = 64; // of a reply: its ReplyKinds follow
    private const byte CreditFlag = 4; // of a reply: the change of the credit follows. Only if the call had a credit
    private const byte OverdraftFlag = 8; // of a reply: the change of the overdraft follows. Only if the call had a client
    private const byte PopsFlag = 128; // of a reply: the call has popped. Only if it had a client
    private const byte LeaderOnlyFlag = 128; // of the kind MustRunLong: the call needs the leader
    private const uint NewCreditBit = 1u << 31; // of a call's largest value: a credit follows
    private const uint SameCreditBit = 1u << 30; // instead: the call has the credit of the call before it
    private const uint ClientBit = 1u << 29; // beside NewCreditBit: the credit has a client
    private const int BytesOfEnd = 2 + sizeof(uint);

    private static readonly ShardResult ReplyLost = ShardResult.Refused(
        new Refusal(RefusalCode.LeadershipLost, "the command was executed, but its long reply was lost when the leader failed"));

    /// <summary>Stands for <see cref="ShardResultKind.MustQueue"/> between nodes.</summary>
    private static readonly ShardResult Queued = new(ShardResultKind.Replied, Value: "+INLINE\r\n"u8.ToArray());

    /// <summary>The answer of a leader that lacks a script. It has executed nothing.</summary>
    public static ReadOnlyMemory<byte> ScriptsWanted { get; } = new[] { byte.MaxValue };

    /// <summary>Returns true if a call is a long request from its start. Merely to read it would hold the step too long.</summary>
    public static bool IsLarge(CommandCall call) => call.Bytes > MaxCallBytes || call.Arguments + call.Watched.Length >= ushort.MaxValue;

    /// <summary>Encodes a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="texts">The scripts whose texts go along; null for none.</param>
    /// <param name="client">The client's address, as a blob at the end; null for none.</param>
    public static ReadOnlyMemory<byte> Encode(ForwardedCalls request, IReadOnlyCollection<Script>? texts = null, string? client = null)
    {
        int textBytes = texts?.Sum(static script => sizeof(uint) + script.Text.Length) ?? 0;
        if (client is not null) textBytes += sizeof(uint) + (3 * client.Length);
        var writer = new ByteWriter(32 + textBytes + request.Calls.Sum(static call => 57 + (5 * call.Commands.Length) + call.Bytes));
        writer.WriteUInt64(request.Term);
        writer.WriteUInt64(request.Receipt?.Process ?? 0);
        writer.WriteUInt64(request.Receipt?.Number ?? 0);
        writer.WriteBoolean(request.IsLong);
        WriteList(writer, texts is { Count: > 0 } ? [.. texts.Select(static script => script.Text)] : []);
        writer.WriteUInt16((ushort)request.Calls.Count);
        WorkerCredit? lastCredit = null;
        foreach (CommandCall call in request.Calls)
        {
            KeyRights? rights = call.Options.Rights;
            int parts = (rights is null ? 0 : rights.Rules is null ? RightsFlag : RulesFlag)
                | (call.Options.Arrival == 0 ? 0 : ArrivalFlag);
            if (call.Options.ReportsKeys) parts |= ReportFlag;
            if (call.Options.SplitsMset) parts |= SplitFlag;
            if (request.TellsLease && call.Options.MayUseLease) parts |= LeaseFlag;
            writer.WriteByte((byte)(Flags(call.Options.IsVersion3, call.IsTransaction) | parts));
            WorkerCredit? credit = request.SendsCredit ? call.Options.Credit : null;
            uint creditBit = credit is null ? 0 : credit == lastCredit ? SameCreditBit : NewCreditBit;
            if (creditBit == NewCreditBit && request.SendsClient) creditBit |= ClientBit;
            writer.WriteUInt32((uint)call.Options.MaxValueBytes | creditBit);
            if (credit is not null && credit != lastCredit)
            {
                writer.WriteUInt32((uint)credit.TakenBytes);
                writer.WriteUInt32(request.SendsClient ? (uint)credit.OverdraftBytes : 0);
                if (request.SendsClient) writer.WriteUInt64(credit.Client);
                if (request.SendsClient) writer.WriteBoolean(credit.HasPopped);
            }

            lastCredit = credit;
            writer.WriteUInt32((uint)call.Options.MaxReplyBytes);
            if (call.Options.Arrival != 0) writer.WriteUInt64((ulong)call.Options.Arrival);
            if (rights?.Rules is { } rules)
            {
                writer.WriteBlob(Encoding.UTF8.GetBytes(rules.Text));
            }
            else if (rights is not null)
            {
                WriteList(writer, rights.Read);
                WriteList(writer, rights.Write);
            }

            WriteCount(writer, call.Watched.Length);
            for (int at = 0; at < call.Watched.Length; at++)
            {
                (ReadOnlyMemory<byte> key, KeyVersion version) = call.Watched[at];
                writer.WriteBlob(key.Span);
                writer.WriteUInt64(version.Revision);
                writer.WriteUInt64(version.Due);
            }

            WriteCount(writer, call.Commands.Length);
            for (int at = 0, count = call.Commands.Length; at < count; at++)
            {
                Invocation command = call.Commands[at];
                RespArgs args = command.Args;
                Databases.Write(writer, command.Database);
                writer.WriteUInt32((uint)args.Count);
                bool isFunction = command.Row.Script == ScriptArgument.Function;
                byte[]? hash = command.Script?.Hash;
                for (int i = 0; i < args.Count; i++) writer.WriteBlob(i == 1 && hash is not null && !isFunction ? hash : args.Span(i));
                if (isFunction) writer.WriteBlob(hash);
            }
        }

        if (client is not null) writer.WriteText(client);
        return writer.WrittenMemory;
    }

    /// <summary>Reads a request. Returns null if it is malformed, or has a command that this version does not know.</summary>
    /// <param name="bytes">The request. The arguments of the calls are parts of it.</param>
    /// <param name="cache">Has scripts, and takes those of the request.</param>
    /// <param name="maxLongReplyBytes">The largest reply that this node sends for a long request.</param>
    /// <param name="pops">The clients that have popped; null if the calls will not run.</param>
    public static ForwardedCalls? ReadRequest(
        ReadOnlyMemory<byte> bytes, ScriptCache cache, int maxLongReplyBytes = MaxCallBytes, PoppingClients? pops = null)
    {
        var reader = new ByteReader(bytes.Span);
        ulong term = reader.ReadUInt64();
        var receipt = new ReceiptId(reader.ReadUInt64(), reader.ReadUInt64());
        bool isLong = reader.ReadBoolean();
        var scripts = new KnownScripts(cache, ReadList(ref reader));
        int count = reader.ReadUInt16();
        if (count is 0 or > ManyLimits.LinesAtOnce) return null;
        var calls = new CommandCall[count];
        for (int i = 0; i < count; i++)
        {
            WorkerCredit? lastCredit = i == 0 ? null : calls[i - 1].Options.Credit;
            int maxReplyBytes = isLong ? maxLongReplyBytes : int.MaxValue;
            if (ReadCall(ref reader, bytes, scripts, maxReplyBytes, lastCredit, pops) is not { } call) return null;
            calls[i] = call;
        }

        if (isLong && reader.Remaining > 0) calls[0].Client = reader.ReadText();
        if (!reader.IsValid || reader.Remaining > 0) return null;
        return new ForwardedCalls(calls, term, receipt.Number == 0 ? null : receipt)
        {
            IsLong = isLong, LacksScripts = scripts.IsAnyMissing,
        };
    }

    /// <summary>Returns the size of a receipt that has no replies.</summary>
    public static int LeastBytesOfEnds(int count) => count * BytesOfEnd;

    /// <summary>Encodes the results of calls as an answer.</summary>
    /// <param name="ends">The results.</param>
    /// <param name="timed">The calls, if their run times go along.</param>
    /// <param name="tellsLeaderOnly">True if their <see cref="CommandCall.NeedsLeader"/> goes along, too.</param>
    public static ReadOnlyMemory<byte> Encode(ShardResult[] ends, IReadOnlyList<CommandCall>? timed = null, bool tellsLeaderOnly = false) =>
        Encode(ends, int.MaxValue, int.MaxValue, timed ?? [], tellsLeaderOnly);

    /// <summary>Encodes the results of calls for the log. Replies that do not fit are left out, and so are long ones of reads.</summary>
    /// <remarks>A call that runs again must not pass a later one (P14). So the reads behind a missing one are left out, too.</remarks>
    /// <param name="ends">The results.</param>
    /// <param name="capacity">The most bytes; at least <see cref="LeastBytesOfEnds"/>.</param>
    public static ReadOnlyMemory<byte> EncodeReceipt(ShardResult[] ends, int capacity) =>
        Encode(ends, capacity, MaxReceiptBytesOfReads, timed: [], tellsLeaderOnly: false);

    private static ReadOnlyMemory<byte> Encode(
        ShardResult[] ends, int capacity, int capacityOfReads, IReadOnlyList<CommandCall> timed, bool tellsLeaderOnly)
    {
        int size = 0, lastChange = -1;
        for (int i = 0; i < ends.Length; i++) (size, lastChange) = (size + SizeOf(ends[i]), ends[i].HasChanged ? i : lastChange);
        var writer = new ByteWriter(Math.Min(size, capacityOfReads) + (timed.Count * sizeof(uint)));
        int free = capacity - LeastBytesOfEnds(ends.Length);
        for (int i = 0; i < ends.Length; i++)
        {
            ref readonly ShardResult whole = ref ends[i].Kind == ShardResultKind.MustQueue ? ref Queued : ref ends[i];
            int bytes = SizeOf(whole) - BytesOfEnd;
            bool fits = bytes <= free && (i <= lastChange || bytes <= capacityOfReads);
            if (fits) free -= bytes;
            if (!whole.HasChanged) capacityOfReads = fits ? capacityOfReads - bytes : -1;
            ref readonly ShardResult substitute = ref whole.HasChanged ? ref ReplyLost : ref ShardResult.NoEffect;
            ref readonly ShardResult end = ref fits || whole.Kind != ShardResultKind.Replied ? ref whole : ref substitute;
            if (end.Kind == ShardResultKind.MustYield && !fits) end = ref ShardResult.NoEffect;
            bool isLeaderOnly = tellsLeaderOnly && end.Kind == ShardResultKind.MustRunLong && timed[i].NeedsLeader;
            writer.WriteByte((byte)((byte)end.Kind | (isLeaderOnly ? LeaderOnlyFlag : 0)));
            if (end.Kind == ShardResultKind.MustYield) writer.WriteUInt64((ulong)end.Answer.Number);
            if (end.Answer.Refusal is { } refusal)
            {
                RefusalWire.Write(writer, fits ? refusal : refusal with { Detail = "" });
            }
            else if (end.Kind == ShardResultKind.Replied)
            {
                KeyReport? report = capacity == int.MaxValue ? end.Report : null; // a receipt has none
                int parts = TellsKindsFlag | (report is null ? 0 : ReportFlag) | (end.Kinds is null ? 0 : KindsFlag);
                (int growthBytes, int overdraftBytes, bool pops) = end.CreditChange;
                parts |= (growthBytes == 0 ? 0 : CreditFlag) | (overdraftBytes == 0 ? 0 : OverdraftFlag) | (pops ? PopsFlag : 0);
                writer.WriteByte((byte)(Flags(end.HasChanged, end.HasWatchedChanged) | parts));
                writer.WriteBlob(end.Value.Span);
                if (growthBytes != 0) writer.WriteUInt32((uint)growthBytes);
                if (overdraftBytes != 0) writer.WriteUInt32((uint)overdraftBytes);
                report?.WriteTo(writer);
                end.Kinds?.WriteTo(writer);
            }
        }

        for (int i = 0; i < timed.Count; i++) writer.WriteUInt32((uint)Math.Min(timed[i].RunMicroseconds, uint.MaxValue));
        return writer.WrittenMemory;

        static int SizeOf(in ShardResult end) => BytesOfEnd + end.Value.Length + (end.Kinds?.Bytes ?? 0)
            + (end.Kind == ShardResultKind.MustYield ? sizeof(long) : 0)
            + (end.CreditChange.GrowthBytes == 0 ? 0 : sizeof(int)) + (end.CreditChange.OverdraftBytes == 0 ? 0 : sizeof(int))
            + (end.Answer.Refusal is { } refusal ? System.Text.Encoding.UTF8.GetByteCount(refusal.Detail) : 0);
    }

    /// <summary>Encodes the refusal of a whole request, whose calls are not known.</summary>
    public static ReadOnlyMemory<byte> Encode(Refusal refusal) => Encode([ShardResult.Refused(refusal)]);

    /// <summary>Reads the results of calls, and gives the calls their run times. Returns null if the bytes are malformed.</summary>
    public static ShardResult[]? ReadEnds(ReadOnlyMemory<byte> bytes, IReadOnlyList<CommandCall> calls)
    {
        var reader = new ByteReader(bytes.Span);
        var ends = new ShardResult[calls.Count];
        for (int i = 0; i < ends.Length; i++)
        {
            byte first = reader.ReadByte();
            bool isLeaderOnly = first == ((byte)ShardResultKind.MustRunLong | LeaderOnlyFlag);
            calls[i].NeedsLeader |= isLeaderOnly;
            ShardResultKind kind = isLeaderOnly ? ShardResultKind.MustRunLong : (ShardResultKind)first;
            if (kind == ShardResultKind.Refused)
            {
                Refusal refusal = RefusalWire.Read(ref reader);
                if (refusal.Detail.Length == 0) refusal = refusal with { Detail = "the reply was lost when the leader failed" };
                ends[i] = ShardResult.Refused(refusal);
                if (i > 0 || reader.Remaining > 0) continue;
                Array.Fill(ends, ends[0]); // the whole request was refused
                break;
            }

            if (kind is not (ShardResultKind.Replied or ShardResultKind.Deferred) && !new ShardResult(kind).IsHandedBack) return null;
            byte second = kind == ShardResultKind.Replied ? reader.ReadByte() : default;
            ends[i] = new ShardResult(kind, Value: kind == ShardResultKind.Replied ? ReadPart(ref reader, bytes) : default)
            {
                HasChanged = (second & FirstFlag) != 0, HasWatchedChanged = (second & SecondFlag) != 0,
                CreditChange = new(
                    (second & CreditFlag) != 0 ? (int)reader.ReadUInt32() : 0, (second & OverdraftFlag) != 0 ? (int)reader.ReadUInt32() : 0,
                    (second & PopsFlag) != 0),
                Report = (second & ReportFlag) != 0 ? KeyReport.Read(ref reader) : null,
                Kinds = (second & KindsFlag) != 0 ? ReplyKinds.Read(ref reader) : null,
            };
            if (kind == ShardResultKind.MustYield) ends[i] = ShardResult.Yielding((long)reader.ReadUInt64());
            if (ends[i].Value.Span.SequenceEqual(Queued.Value.Span) && calls[i].Commands is [{ Row.Blocking: not null }])
                ends[i] = new ShardResult(ShardResultKind.MustQueue); // a script may give any reply, but a blocking command cannot
        }

        bool hasRunTimes = reader.Remaining == calls.Count * sizeof(uint);
        for (int i = 0; hasRunTimes && i < calls.Count; i++)
            calls[i].RunMicroseconds = Math.Max(calls[i].RunMicroseconds, reader.ReadUInt32());

        return reader.IsValid && reader.Remaining == 0 ? ends : null;
    }

    private static byte Flags(bool first, bool second) => (byte)((first ? FirstFlag : 0) | (second ? SecondFlag : 0));

    private static ReadOnlyMemory<byte> ReadPart(ref ByteReader reader, ReadOnlyMemory<byte> bytes)
    {
        int length = reader.ReadBlob().Length;
        return reader.IsValid ? bytes.Slice(bytes.Length - reader.Remaining - length, length) : default;
    }

    private static void WriteList(ByteWriter writer, IReadOnlyList<byte[]> blobs)
    {
        writer.WriteUInt32((uint)blobs.Count);
        for (int i = 0; i < blobs.Count; i++) writer.WriteBlob(blobs[i]);
    }

    private static byte[][] ReadList(ref ByteReader reader)
    {
        int count = Bounded(reader.ReadUInt32(), reader);
        byte[][] blobs = count == 0 ? [] : new byte[count][];
        for (int i = 0; i < blobs.Length; i++) blobs[i] = reader.ReadBlob().ToArray();
        return blobs;
    }

    private static void WriteCount(ByteWriter writer, int count)
    {
        writer.WriteUInt16((ushort)Math.Min(count, ushort.MaxValue));
        if (count >= ushort.MaxValue) writer.WriteUInt32((uint)count);
    }

    /// <summary>Reads a number of commands or watched keys. Each has twelve bytes or more, which limits a wrong number.</summary>
    private static int ReadCount(ref ByteReader reader)
    {
        uint count = reader.ReadUInt16();
        return (int)Math.Min(count == ushort.MaxValue ? reader.ReadUInt32() : count, (reader.Remaining / 12) + 1);
    }

    private static bool IsKey(int length) => length is > 0 and <= StoreLimits.MaxLongKeyBytes;

    /// <summary>Version 0.8.0 names no client, so all its connections count as one. Its second number has another meaning.</summary>
    private static WorkerCredit ReadCredit(ref ByteReader reader, bool hasClient, PoppingClients? pops)
    {
        (int takenBytes, int overdraftBytes) = ((int)reader.ReadUInt32(), (int)reader.ReadUInt32());
        return new WorkerCredit(hasClient ? reader.ReadUInt64() : 0, pops)
        {
            TakenBytes = takenBytes, OverdraftBytes = hasClient ? overdraftBytes : 0, HasPopped = hasClient && reader.ReadBoolean(),
        };
    }

    private static CommandCall? ReadCall(
        ref ByteReader reader, ReadOnlyMemory<byte> bytes, KnownScripts scripts, int maxReplyBytes, WorkerCredit? last,
        PoppingClients? pops)
    {
        byte flags = reader.ReadByte();
        uint value = reader.ReadUInt32();
        int maxValueBytes = (int)Math.Min(value & ~(NewCreditBit | SameCreditBit | ClientBit), StoreLimits.MaxValueBytes);
        WorkerCredit? credit = (value & NewCreditBit) != 0 ? ReadCredit(ref reader, hasClient: (value & ClientBit) != 0, pops)
            : (value & SameCreditBit) != 0 ? last
            : null;
        var options = new CallOptions((flags & FirstFlag) != 0, maxValueBytes, (int)Math.Min(reader.ReadUInt32(), maxReplyBytes));
        if (credit is not null) options = options with { Credit = credit };
        if ((flags & ReportFlag) != 0) options = options with { ReportsKeys = true };
        if ((flags & SplitFlag) != 0) options = options with { SplitsMset = true };
        if ((flags & LeaseFlag) != 0) options = options with { MayUseLease = true };
        if ((flags & ArrivalFlag) != 0) options = options with { Arrival = (long)reader.ReadUInt64() };
        if ((flags & RightsFlag) != 0) options = options with { Rights = new KeyRights(ReadList(ref reader), ReadList(ref reader)) };
        if ((flags & RulesFlag) != 0) options = options with { Rights = AclRules.Read(Encoding.UTF8.GetString(reader.ReadBlob())).Rights };
        WatchedKey[] watched = ReadCount(ref reader) is var keys and > 0 ? new WatchedKey[keys] : [];
        for (int i = 0; i < watched.Length; i++)
        {
            watched[i] = new WatchedKey(ReadPart(ref reader, bytes), new KeyVersion(reader.ReadUInt64(), reader.ReadUInt64()));
            if (!IsKey(watched[i].Key.Length)) return null;
        }

        var commands = new Invocation[ReadCount(ref reader)];
        for (int i = 0; i < commands.Length; i++)
        {
            if (ReadCommand(ref reader, bytes) is not { } command) return null;
            commands[i] = command.Row.Script switch
            {
                ScriptArgument.None => command,
                ScriptArgument.Function => command with { Script = scripts.Find(command.Scope, reader.ReadBlob(), isLibrary: true) },
                _ => command with { Script = scripts.Find(command.Scope, command.Args.Span(1), isLibrary: false) },
            };
        }

        var call = new CommandCall(commands, watched) { Options = options, IsTransaction = (flags & SecondFlag) != 0 };
        bool isValid = call.Slot >= 0 && (call.IsTransaction || commands.Length == 1);
        return reader.IsValid && isValid ? call : null;
    }

    /// <summary>Limits a number of items that follow. Each has at least four bytes, so a wrong number cannot take much memory.</summary>
    private static int Bounded(uint count, in ByteReader reader) => (int)Math.Min(count, (reader.Remaining / sizeof(uint)) + 1);

    private static Invocation? ReadCommand(ref ByteReader reader, ReadOnlyMemory<byte> bytes)
    {
        int database = Databases.Read(ref reader);
        var places = new ArgPlace[Bounded(reader.ReadUInt32(), reader)];
        for (int i = 0; i < places.Length; i++)
        {
            int length = reader.ReadBlob().Length;
            places[i] = new ArgPlace(bytes.Length - reader.Remaining - length, length);
        }

        var args = new RespArgs(bytes, places, 0, places.Length);
        if (!reader.IsValid || places.Length == 0 || database == Databases.None) return null;
        if (CommandTable.Find(args.Span(0)) is not { } row || !row.Takes(args.Count)) return null;
        foreach (int i in row.Script == ScriptArgument.None ? row.Keys.In(args) : default) // a script checks the keys that it uses
            if (CommandErrors.OfKey(places[i].Length) is not null) return null;

        return new Invocation(row, args) { Database = database };
    }

    /// <summary>The scripts of one request. It holds those that came as texts, because the cache may have no memory for them.</summary>
    private sealed class KnownScripts(ScriptCache cache, byte[][] texts)
    {
        private Dictionary<byte[], (byte[] Text, Script? Compiled)>? sent;

        public bool IsAnyMissing { get; private set; }

        public Script Find(Scope scope, ReadOnlySpan<byte> hash, bool isLibrary)
        {
            Script script = FindSent(scope, hash) ?? cache.Find(scope, hash, isLibrary) ?? Script.Missing;
            IsAnyMissing |= script.Error is not null;
            return script;
        }

        /// <summary>Compiles a text once, for the first scope that calls it. A further scope gets it with a later request.</summary>
        private Script? FindSent(Scope scope, ReadOnlySpan<byte> hash)
        {
            if (texts.Length == 0) return null;
            if (sent is null)
            {
                sent = new(ByteKeys.Instance);
                foreach (byte[] text in texts) sent[Script.HashOf(text)] = (text, null);
            }

            byte[] key = hash.ToArray();
            if (!sent.TryGetValue(key, out (byte[] Text, Script? Compiled) one)) return null;
            one.Compiled ??= cache.Load(scope, one.Text, LibraryHead.IsIn(one.Text));
            sent[key] = one;
            return one.Compiled.Error is null ? one.Compiled : null;
        }
    }
}
