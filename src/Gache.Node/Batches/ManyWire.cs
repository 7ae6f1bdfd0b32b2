using Gache.Cluster.Calls;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Node.Batches;

/// <summary>
/// Encodes pages and steps for calls between nodes: the bodies of <see cref="CallKind.ScanKeys"/>, <see cref="CallKind.Operations"/> and
/// <see cref="CallKind.TaggedOperations"/>.
/// </summary>
/// <remarks>
/// Numbers are little-endian. The readers return null for what they cannot read, and never allocate more than was received. An answer begins with 0. A refusal of
/// the whole call begins with 1, then its code (1 byte) and its text. The number in the result of a read is 1 more than the milliseconds that the key has left; 0 stands
/// for a key that does not expire.
/// A key of a page and the result of a read may end with a <see cref="CollectionSize"/>.
/// </remarks>
internal static class ManyWire
{
    /// <summary>The first byte of an answer.</summary>
    public const byte IsAnswer = 0;

    /// <summary>The first byte of the refusal of a whole call.</summary>
    public const byte IsRefusal = 1;

    private const byte PassesForeignFlag = 1;
    private const byte WithExpiryFlag = 2;

    private const byte HasValueFlag = 1;
    private const byte HasSizeFlag = 2;
    private const byte HasExpiryFlag = 4;

    private const int LeastBytesOfStep = 1 + sizeof(uint);

    private const int LargeAnswerBytes = 64 * 1024;

    private const int LeastBytesOfKey = 2 + 8 + 1;

    /// <summary>Encodes the query of a page.</summary>
    public static ReadOnlyMemory<byte> Encode(ScanQuery query)
    {
        var writer = new ByteWriter();
        query.From.WriteTo(writer);
        writer.WriteUInt16((ushort)query.LastSlot);
        writer.WriteUInt16((ushort)query.MaxKeys);
        writer.WriteUInt32((uint)query.MaxBytes);
        writer.WriteBoolean(query.WithValues);
        writer.WriteBlob(query.Prefix.Span);
        writer.WriteByte((byte)((query.PassesForeign ? PassesForeignFlag : 0) | (query.WithExpiry ? WithExpiryFlag : 0)));
        if (query.Seed != 0) writer.WriteUInt32(query.Seed);
        return writer.WrittenMemory;
    }

    /// <summary>Reads the query of a page. Returns null if it is malformed.</summary>
    public static ScanQuery? ReadQuery(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (!ScanPosition.TryReadFrom(ref reader, out ScanPosition from)) return null;
        int lastSlot = reader.ReadUInt16();
        int maxKeys = reader.ReadUInt16();
        uint maxBytes = reader.ReadUInt32();
        bool withValues = reader.ReadBoolean();
        byte[] prefix = reader.ReadBlob().ToArray();
        byte flags = reader.ReadByte();
        uint seed = reader.Remaining > 0 ? reader.ReadUInt32() : 0;
        bool isGood = reader.IsValid && reader.Remaining == 0 && !from.IsEnd && lastSlot < Slot.Count
            && maxKeys <= ScanQuery.MaxKeysOfPage && maxBytes <= ScanQuery.MaxBytesOfPage
            && prefix.Length <= StoreLimits.MaxPrefixedKeyBytes;
        if (!isGood || flags > (PassesForeignFlag | WithExpiryFlag)) return null;
        return new ScanQuery(prefix, from, lastSlot, maxKeys, (int)maxBytes, withValues, (flags & PassesForeignFlag) != 0)
        {
            WithExpiry = (flags & WithExpiryFlag) != 0, Seed = seed,
        };
    }

    /// <summary>Encodes a page, or the refusal of one.</summary>
    public static ReadOnlyMemory<byte> Encode(Inspected<ScanPage> answer)
    {
        if (answer.Refusal is { } refusal) return Encode(refusal);
        ScanPage page = answer.Seen!;
        var writer = new ByteWriter(4_096);
        writer.WriteByte(IsAnswer);
        writer.WriteByte((byte)page.End);
        page.Next.WriteTo(writer);
        WriteKeys(writer, page.Keys);
        page.Passed?.WriteTo(writer);
        return writer.WrittenMemory;
    }

    /// <summary>Reads a page. Returns null if it is malformed.</summary>
    public static Inspected<ScanPage>? ReadPage(ReadOnlyMemory<byte> bytes, bool passesForeign = false)
    {
        var reader = new ByteReader(bytes.Span);
        if (reader.ReadByte() == IsRefusal) return ReadRefusal(ref reader) is { } refusal ? new Inspected<ScanPage>(null, refusal) : null;
        var end = (ScanEnd)reader.ReadByte();
        if (!ScanPosition.TryReadFrom(ref reader, out ScanPosition next)) return null;
        if (ReadKeys(ref reader, bytes) is not { } keys) return null;
        SlotSet? passed = null;
        if (passesForeign && !SlotSet.TryReadFrom(ref reader, out passed)) return null;
        return reader.IsValid && reader.Remaining == 0 && end <= ScanEnd.NotServed ? new Inspected<ScanPage>(new ScanPage(keys, end, next) { Passed = passed }, null) : null;
    }

    /// <summary>Writes the keys of a page.</summary>
    public static void WriteKeys(ByteWriter writer, IReadOnlyList<ScannedKey> keys)
    {
        writer.WriteUInt16((ushort)keys.Count);
        foreach (ScannedKey key in keys)
        {
            writer.WriteUInt16((ushort)key.Key.Length);
            writer.WriteBytes(key.Key.Span);
            writer.WriteUInt64(key.Revision);
            int flags = (key.Value is null ? 0 : HasValueFlag) | (key.Collection is null ? 0 : HasSizeFlag);
            writer.WriteByte((byte)(key.ExpiresInMilliseconds is null ? flags : flags | HasExpiryFlag));
            if (key.Value is { } value) writer.WriteBlob(value.Span);
            key.Collection?.WriteTo(writer);
            if (key.ExpiresInMilliseconds is { } left) writer.WriteUInt64(left);
        }
    }

    /// <summary>Reads the keys of a page. They refer to <paramref name="bytes"/>. Returns null if they are malformed.</summary>
    public static ScannedKey[]? ReadKeys(ref ByteReader reader, ReadOnlyMemory<byte> bytes)
    {
        int count = reader.ReadUInt16();
        if (count > ScanQuery.MaxKeysOfPage || count * LeastBytesOfKey > reader.Remaining) return null;
        var keys = new ScannedKey[count];
        for (int i = 0; i < count; i++)
        {
            ReadOnlyMemory<byte> key = Slice(ref reader, bytes, reader.ReadUInt16());
            ulong revision = reader.ReadUInt64();
            byte flags = reader.ReadByte();
            ReadOnlyMemory<byte>? value = null;
            if ((flags & HasValueFlag) != 0) value = Slice(ref reader, bytes, reader.ReadUInt32());
            bool hasSize = (flags & HasSizeFlag) != 0;
            CollectionSize? size = hasSize ? CollectionSize.Read(ref reader) : null;
            if (flags > (HasValueFlag | HasSizeFlag | HasExpiryFlag) || (hasSize && size is null)) return null;
            ulong? left = (flags & HasExpiryFlag) != 0 ? reader.ReadUInt64() : null;
            keys[i] = new ScannedKey(key, revision, value) { Collection = size, ExpiresInMilliseconds = left };
        }

        return keys;
    }

    /// <summary>Encodes the query of a count: the database (<see cref="Databases.Write"/>) and the slots.</summary>
    public static ReadOnlyMemory<byte> Encode(CountQuery query)
    {
        var writer = new ByteWriter();
        Databases.Write(writer, query.Database);
        query.Slots.WriteTo(writer);
        return writer.WrittenMemory;
    }

    /// <summary>Reads the query of a count. Returns null if it is malformed.</summary>
    public static CountQuery? ReadCountQuery(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        int database = Databases.Read(ref reader);
        bool isGood = SlotSet.TryReadFrom(ref reader, out SlotSet slots) && reader.Remaining == 0 && database != Databases.None;
        return isGood ? new CountQuery(database, slots) : null;
    }

    /// <summary>Encodes a count, or the refusal of one.</summary>
    public static ReadOnlyMemory<byte> Encode(Inspected<CountedKeys> answer)
    {
        if (answer.Refusal is { } refusal) return Encode(refusal);
        var writer = new ByteWriter();
        writer.WriteByte(IsAnswer);
        writer.WriteUInt64((ulong)answer.Seen!.Keys);
        answer.Seen.Slots.WriteTo(writer);
        return writer.WrittenMemory;
    }

    /// <summary>Reads a count. Returns null if it is malformed.</summary>
    public static Inspected<CountedKeys>? ReadCount(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (reader.ReadByte() == IsRefusal) return ReadRefusal(ref reader) is { } refusal ? new(null, refusal) : null;
        long keys = (long)reader.ReadUInt64();
        return SlotSet.TryReadFrom(ref reader, out SlotSet slots) && reader.Remaining == 0 ? new(new CountedKeys(keys, slots), null) : null;
    }

    /// <summary>Encodes steps.</summary>
    public static ReadOnlyMemory<byte> Encode(IReadOnlyList<ShardOperation> steps)
    {
        var writer = new ByteWriter(sizeof(ushort) + steps.Sum(step => LeastBytesOfStep + step.Bytes));
        writer.WriteUInt16((ushort)steps.Count);
        foreach (ShardOperation step in steps)
        {
            writer.WriteBoolean(!step.IsRead);
            writer.WriteBlob(step.Write ?? step.Key.Span);
        }

        return writer.WrittenMemory;
    }

    /// <summary>Reads steps. Returns null if one of them is a command that clients may not send. Each step has its own copy of the bytes.</summary>
    public static List<ShardOperation>? ReadSteps(Permit permit, ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        int count = reader.ReadUInt16();
        if (count is 0 or > ManyLimits.LinesAtOnce || count * LeastBytesOfStep > reader.Remaining) return null;
        var steps = new List<ShardOperation>(count);
        for (int i = 0; i < count; i++)
        {
            bool isCommand = reader.ReadBoolean();
            byte[] what = reader.ReadBlob().ToArray();
            if (!reader.IsValid || (isCommand ? !Command.IsOfClient(what) : what.Length is 0 or > StoreLimits.MaxLongKeyBytes)) return null;
            steps.Add(isCommand ? StepOf(permit, what) : new ShardOperation(permit, null, what));
        }

        return reader.Remaining == 0 ? steps : null;
    }

    /// <summary>Encodes steps with a ticket: the term (8 bytes), the id (16), and then the steps.</summary>
    public static ReadOnlyMemory<byte> EncodeInTerm(IReadOnlyList<ShardOperation> steps, TermTicket ticket)
    {
        var head = new ByteWriter();
        head.WriteUInt64(ticket.Term);
        head.WriteUInt64(ticket.Id.Process);
        head.WriteUInt64(ticket.Id.Number);
        return (byte[])[.. head.Written, .. Encode(steps).Span];
    }

    /// <summary>Reads steps with a ticket. Returns null as <see cref="ReadSteps"/> does.</summary>
    public static List<ShardOperation>? ReadInTerm(Permit permit, ReadOnlySpan<byte> bytes, bool hasId)
    {
        var reader = new ByteReader(bytes);
        ulong term = reader.ReadUInt64();
        ReceiptId id = hasId ? new ReceiptId(reader.ReadUInt64(), reader.ReadUInt64()) : default;
        List<ShardOperation>? steps = reader.IsValid ? ReadSteps(permit, bytes[^reader.Remaining..]) : null;
        ushort position = 0;
        foreach (ShardOperation step in steps ?? [])
            if (!step.IsRead) step.Ticket = new TermTicket(id, term, position++);

        return steps;
    }

    /// <summary>Returns the step for an encoded command of a client.</summary>
    public static ShardOperation StepOf(Permit permit, byte[] command) => new(permit, command, Command.TryParse(command, out CommandView view) ? view.Key.ToArray() : default);

    /// <summary>Encodes the results of steps.</summary>
    public static ReadOnlyMemory<byte> Encode(ShardResult[] ends)
    {
        var writer = new ByteWriter(64 + ends.Sum(one => 32 + one.Value.Length + (one.Answer.Body?.Length ?? 0)));
        writer.WriteByte(IsAnswer);
        writer.WriteUInt16((ushort)ends.Length);
        foreach (ShardResult one in ends)
        {
            writer.WriteByte((byte)one.Kind);
            WriteAnswer answer = one.Answer;
            if (answer.Refusal is { } refusal)
            {
                RefusalWire.Write(writer, refusal);
            }
            else if (one.Kind is ShardResultKind.Written or ShardResultKind.Read)
            {
                writer.WriteByte((byte)answer.Status);
                writer.WriteUInt64(answer.Revision);
                writer.WriteBoolean(answer.Existed);
                writer.WriteUInt64(one.Kind == ShardResultKind.Read ? one.ExpiresInMilliseconds + 1 ?? 0 : (ulong)answer.Number);
                writer.WriteBoolean(answer.Body is not null || one.Collection is not null);
                writer.WriteBlob(one.Kind == ShardResultKind.Read ? one.Value.Span : answer.Body);
                one.Collection?.WriteTo(writer);
            }
        }

        return writer.WrittenMemory;
    }

    /// <summary>Reads the results of <paramref name="count"/> steps. Returns null if they are malformed.</summary>
    public static ShardResult[]? ReadEnds(ReadOnlyMemory<byte> bytes, int count)
    {
        var reader = new ByteReader(bytes.Span);
        var ends = new ShardResult[count];
        if (reader.ReadByte() == IsRefusal)
        {
            if (ReadRefusal(ref reader) is not { } all) return null;
            Array.Fill(ends, ShardResult.Refused(all));
            return ends;
        }

        if (reader.ReadUInt16() != count) return null;
        for (int i = 0; i < count; i++)
        {
            if (ReadEnd(ref reader, bytes) is not { } end) return null;
            ends[i] = end;
        }

        return reader.Remaining == 0 ? ends : null;
    }

    private static ShardResult? ReadEnd(ref ByteReader reader, ReadOnlyMemory<byte> bytes)
    {
        var kind = (ShardResultKind)reader.ReadByte();
        if (kind == ShardResultKind.Deferred) return reader.IsValid ? new ShardResult(kind) : null;
        if (kind == ShardResultKind.Refused) return ReadRefusal(ref reader) is { } refusal ? ShardResult.Refused(refusal) : null;
        if (kind > ShardResultKind.Refused) return null;

        var status = (ApplyStatus)reader.ReadByte();
        ulong revision = reader.ReadUInt64();
        bool existed = reader.ReadBoolean();
        ulong number = reader.ReadUInt64();
        bool hasBody = reader.ReadBoolean();
        ReadOnlyMemory<byte> body = Slice(ref reader, bytes, reader.ReadUInt32());
        bool hasSize = hasBody && kind == ShardResultKind.Read;
        CollectionSize? size = hasSize ? CollectionSize.Read(ref reader) : null;
        if (!reader.IsValid || (hasSize && size is null)) return null;
        bool isPartOfLarge = bytes.Length > LargeAnswerBytes && body.Length < bytes.Length / 2; // it would keep the whole answer in memory, and count with its own length (P10)
        return kind == ShardResultKind.Read
            ? new ShardResult(kind, new WriteAnswer(null, revision, existed), isPartOfLarge ? body.ToArray() : body, number > 0 ? number - 1 : null)
            {
                Collection = size,
            }
            : ShardResult.Of(new WriteAnswer(null, revision, existed, status, (long)number, hasBody ? body.ToArray() : null));
    }

    /// <summary>Encodes the refusal of a whole call. It has no cause, because the caller only reports it.</summary>
    public static ReadOnlyMemory<byte> Encode(Refusal refusal)
    {
        var writer = new ByteWriter();
        writer.WriteByte(IsRefusal);
        RefusalWire.Write(writer, refusal with { Cause = default });
        return writer.WrittenMemory;
    }

    /// <summary>Reads a refusal behind its first byte. Returns null if it is malformed.</summary>
    public static Refusal? ReadRefusal(ref ByteReader reader)
    {
        Refusal refusal = RefusalWire.Read(ref reader);
        return reader.IsValid ? refusal : null;
    }

    private static ReadOnlyMemory<byte> Slice(ref ByteReader reader, ReadOnlyMemory<byte> bytes, uint length)
    {
        if (length > (uint)reader.Remaining)
        {
            reader.ReadBytes(reader.Remaining);
            reader.ReadByte(); // reads beyond the end, so that the reader is invalid from here on
            return default;
        }

        int at = bytes.Length - reader.Remaining;
        reader.ReadBytes((int)length);
        return bytes.Slice(at, (int)length);
    }
}
