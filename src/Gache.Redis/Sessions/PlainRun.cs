using System.Runtime.InteropServices;
using Gache.Cluster.Routing;
using Gache.Commands;
using Gache.Commands.Types;
using Gache.Commands.Types.Documents;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Redis.Acl;
using Gache.Redis.Transactions;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.WriteLimits;

namespace Gache.Redis.Sessions;

/// <summary>The shortcut: commands that are all <c>GET</c>s, or all plain writes, go to this node's replica as one request.</summary>
/// <remarks>
/// Writes need no rehearsal, and large values are not copied. If all goes well, the commands need no <see cref="CommandOperation"/> either,
/// which would cost more than a read does. Its owner can use the object again.
/// <c>JSON.GET</c> of whole documents takes this way, too.
/// </remarks>
internal sealed class PlainRun(RedisHost host, int keptCommands)
{
    private const int ReplyHeadBytes = 32;

    /// <summary>A shard can fill a small quota before its status shows that.</summary>
    private const long QuotaMarginBytes = 8L << 20;

    private readonly KeyReads reads = new() { IsRetried = true, OmitsExpiry = true, MostKeptKeys = keptCommands };
    private readonly KeyWrites writes = new() { MostKeptWrites = keptCommands };
    private readonly StoredKeys keys = new();
    private RedisCommand? only; // the row of all commands, if they have the same name
    private ReadLevel level;

    /// <summary>The number of commands that were taken.</summary>
    public int Count => reads.Count + writes.Count;

    /// <summary>True if the commands write.</summary>
    public bool HasWrites { get; private set; }

    /// <summary>The shard that executes the commands.</summary>
    public IShard Own { get; private set; } = null!;

    /// <summary>The permit for all commands.</summary>
    public Permit Permit { get; private set; } = null!;

    /// <summary>The level of the reads if the first has found a value that only its function can read; else null.</summary>
    public ReadLevel? LevelForItems => reads.Count > 0 && NeedsFunction(reads[0]) ? level : null;

    private bool ReadsDocuments => reads.MaxDocumentBytes > 0;

    /// <summary>Counts a session's commands up to the next one that is not on keys. Returns 0 unless all may take the shortcut.</summary>
    public int CountCandidates(RedisSession session, RedisCommand first)
    {
        if (session is not { Queue: null, OnlyReceives: false, IsEnding: false, IsTracking: false }) return 0;
        if (host.Shard is not { } own) return 0;
        if (first.IsWrite && own.Status.IsAtLimit) return 0; // the limit needs the client, which only a rehearsal gets
        keys.Database = session.Database;
        if (keys.Database != 0 && first.IsWrite && !TakesPlainWrites(own.Status)) return 0;
        if (host.Router.LevelHere(own, onlyReads: !first.IsWrite, session.LevelOfReads(own)) is not { } ofReads) return 0;
        if (ofReads == ReadLevel.LinearizableAtAnyMember && session.MayUseAnyLease) ofReads = ReadLevel.LeasedAtAnyMember;
        (Own, level, only, HasWrites) = (own, ofReads, first, first.IsWrite);
        reads.MaxDocumentBytes = first is { NeedsJson: true, IsWrite: false } ? host.FlushAt : 0;
        ReadOnlySpan<RespArgs> all = NextOf(session);
        for (int count = 1; count < all.Length; count++)
        {
            RedisCommand? other = host.Rows.Find(all[count].Span(0));
            if (ReferenceEquals(other, first)) continue;
            if (other is { IsOnKeys: false }) return WholeTransaction.EndOf(session, session.Next + count, other) is null ? count : 0;
            if (other is not { IsPlain: true } || other.IsWrite != HasWrites) return 0;
            if (!HasWrites && other.NeedsJson != ReadsDocuments) return 0;
            only = null;
        }

        return all.Length;
    }

    /// <summary>Takes the first candidates. Returns false if one has unusual arguments, is not allowed, or is not for this node.</summary>
    public bool TryTake(RedisSession session, int count, Grant grant)
    {
        Permit = grant.Present;
        bool watches = session.Watch.Count > 0;
        foreach (ref readonly RespArgs args in NextOf(session)[..count])
        {
            Invocation command = InvocationOf(args);
            if (!command.Row.Takes(args.Count) || RedisLogin.Authorize(grant, command, out _) != Permit) break;
            if (Count == 0 && session.MovedTo(command) is not null) break; // the others are for the same shard
            if ((watches && session.Watch.MissingKeysOf(command) is not null) || !TryAdd(command.Row, args)) break;
        }

        if (Count < count) Forget();
        return Count > 0;
    }

    /// <summary>Returns a candidate with its row.</summary>
    public Invocation InvocationOf(in RespArgs args) => new(RowOf(args), args) { Database = keys.Database };

    /// <summary>Executes the commands. Then call <see cref="Reply"/> if all <see cref="HasGoneWell"/>, or <see cref="End"/>.</summary>
    /// <param name="copies">Grows with the values that the replica copies.</param>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public ValueTask RunAsync(BudgetShare copies)
    {
        if (HasWrites) return Own.WriteThroughFailoverAsync(Permit, writes);
        reads.Room = copies;
        return Own.ReadAsync(Permit, reads, level);
    }

    /// <summary>Returns true if the replica has refused nothing, and all values have the right type and fit into one flush.</summary>
    public bool HasGoneWell()
    {
        for (int i = 0; i < writes.Count; i++)
            if (writes[i].Refusal is not null) return false;

        for (int i = 0, freeBytes = host.FlushAt; i < reads.Count; i++)
        {
            ref readonly ReadAnswer read = ref reads[i];
            if (read.Refusal is not null || read.MustDispose) return false;
            if (ReadsDocuments ? NeedsFunction(read) : read.Collection is not null) return false;
            if ((freeBytes -= read.Value.Length) < 0) return false;
        }

        return true;
    }

    /// <summary>Writes the replies, and ends the commands.</summary>
    public void Reply(RedisSession session, long microseconds)
    {
        ReadOnlySpan<RespArgs> all = NextOf(session)[..Count];
        RespWriter reply = session.Reply;
        reply.BeginMany();
        for (int i = 0; i < all.Length; i++)
        {
            RedisCommand command = RowOf(all[i]);
            int errors = reply.Errors;
            if (HasWrites) CommandOperation.ReplyToWrite(command, writes[i], reply);
            else if (ReadsDocuments) GetCommands.ReplyWithRoot(reply, all[i], reads[i].Value.Span);
            else StringCommands.ReplyToGet(reply, reads[i].IsFound, reads[i].Value.Span);
            CommandOutcome outcome = reply.Errors > errors ? CommandOutcome.OfError(reply.LastError!)
                : HasWrites ? new(CommandOutcomeKind.Done)
                : CommandOutcome.OfRead(reads[i].IsFound);
            session.End(command, all[i], outcome, microseconds);
        }

        reply.EndMany();
    }

    /// <summary>Gives the answers to operations, and forgets the commands. Operations that stay open were not executed (P14).</summary>
    /// <param name="operations">An open operation for each command.</param>
    public void End(List<CommandOperation> operations)
    {
        if (HasWrites) EndWrites(operations);
        else EndReads(operations);
        Forget(); // or it would keep the copies that the operations release, while the client reads slowly (P10)
    }

    /// <summary>Forgets the commands, and frees the memory of the values. Call this after their replies were written.</summary>
    public void Clear()
    {
        if (Own is null) return;
        (Own, Permit) = (null!, null!);
        Forget();
        reads.Clear();
        keys.Clear();
    }

    private static ReadOnlySpan<RespArgs> NextOf(RedisSession session) =>
        CollectionsMarshal.AsSpan(session.Arrived)[session.Next..session.TurnEnd];

    private RedisCommand RowOf(in RespArgs args) => only ?? host.Rows.Find(args.Span(0))!;

    /// <summary>Returns false if the database's application is at its quota. That needs the client, like the node's limit.</summary>
    private bool TakesPlainWrites(ReplicaStatus status)
    {
        int application = Databases.ApplicationOf(keys.Database);
        long quota = application == 0 ? 0 : host.FindApplication(application)?.Options.MaxBytes ?? 0;
        long used = quota == 0 ? 0 : status.Applications.GetValueOrDefault(application)?.Bytes ?? 0;
        return quota == 0 || (used + QuotaMarginBytes <= quota && !Limit.OfQuota(used, quota).HasReached(Limit.AtLimitPercent));
    }

    private bool TryAdd(CommandRow row, in RespArgs args)
    {
        if (args[1].IsEmpty) return false; // the store has another key for it
        ReadOnlyMemory<byte> key = keys.Of(args[1], out int slot);
        if (row.NeedsJson && !host.HasJson) return false;
        if (ReadsDocuments && !GetCommands.AsksForRoot(args)) return false;
        if (row.Plain is not { } plain)
        {
            if (host.Router.RouteOf(slot, isStaleRead: level == ReadLevel.Stale).Kind != RouteKind.Here) return false;
            reads.Add(key, slot);
            return true;
        }

        if (host.Router.Cluster is not null && host.Router.RouteOf(slot).Kind != RouteKind.Here) return false;
        if (Own.ItemWaits?.MayHave(slot, key.Span) is true) return false; // only a rehearsal leaves blocked clients their items
        if (host.Router.Cluster?.HasSlowedWritersOf(slot) is true) return false; // a plain write would wait with its turn
        var options = new PlainOptions(host.Settings.MaxValueBytes)
        {
            Prefix = key[..^args.LengthOf(1)], TtlsRun = Own.Status.FeatureLevel >= FeatureGates.RunningTtls,
        };
        if (plain.Encode(args, options) is not { } encoded) return false;
        writes.Add(encoded);
        return true;
    }

    /// <summary>Forgets the commands. Values that were read stay valid.</summary>
    private void Forget()
    {
        reads.Begin();
        writes.Clear();
    }

    /// <summary>Returns true for a string with a head. For documents, returns true for a large one and for another type.</summary>
    private bool NeedsFunction(in ReadAnswer read) =>
        ReadsDocuments ? read.IsFound && (read.Collection is null || read.Value.IsEmpty) : read.Collection is { IsString: true };

    /// <summary>Ends a read, without a copy of a string. Returns false if another node can answer it; then it stays open.</summary>
    private bool TryEnd(CommandOperation operation, in ReadAnswer read)
    {
        if (read.Refusal is null && ReadsDocuments)
        {
            var reply = new ByteWriter(read.Value.Length + ReplyHeadBytes);
            GetCommands.ReplyWithRoot(new(reply) { IsVersion3 = operation.Options.IsVersion3 }, operation.Command.Args, read.Value.Span);
            operation.End(new ShardResult(ShardResultKind.Replied, Value: reply.WrittenMemory));
        }
        else if (read.Refusal is not { } refusal) operation.End(read);
        else if (operation.RetryIfBusy(ShardResult.Refused(refusal)) is { MayGoElsewhere: false } end) operation.End(end);
        return operation.IsDone;
    }

    private void EndReads(List<CommandOperation> operations)
    {
        int ended = 0;
        for (long held = 0; ended < operations.Count && held <= host.Settings.MaxHeldBytes; held += operations[ended++].Result.Value.Length)
        {
            bool isReadLater = ended > 0 && reads[ended].Refusal is { } why && (why == reads.NoRoom || why == KeyReads.PackedEnough);
            if (isReadLater || NeedsFunction(reads[ended]) || !TryEnd(operations[ended], reads[ended])) break;
        }

        for (int i = ended; i < operations.Count; i++) reads[i].Dispose();
    }

    private void EndWrites(List<CommandOperation> operations)
    {
        var ends = new ShardResult[operations.Count];
        for (int i = 0; i < ends.Length; i++) ends[i] = operations[i].RetryIfBusy(ShardResult.Of(writes[i]));
        BatchRun.Settle(operations, ends, mayGoElsewhere: true);
    }
}
