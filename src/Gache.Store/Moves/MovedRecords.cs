using System.Buffers.Binary;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Idempotency;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Store.Moves;

/// <summary>The format of the records of a moving slot. A record has a key, its revision and its value, or is a removal.</summary>
/// <remarks>
/// Little-endian: key length (2 bytes), flags (1), revision (8), value length (4), expiry time in the slot's time if its flag is set (8),
/// key, value.
/// </remarks>
internal static class MovedRecords
{
    public const int HeadBytes = 2 + 1 + 8 + 4;

    private const int RemovedFlag = 1;
    private const int IdempotencyFlag = 2;
    private const int ExpiresFlag = 4;
    private const int ItemFlag = 8;
    private const int HeadFlag = 16;

    /// <summary>Appends a record. Returns false if the bytes would then exceed the limit. The first record always fits.</summary>
    public static bool TryAppend(ByteWriter records, in MovedRecord record, int maxBytes)
    {
        int length = HeadBytes + (record.Due == 0 ? 0 : sizeof(ulong)) + record.Key.Length + record.Value.Length;
        if (records.Length > 0 && records.Length + length > maxBytes) return false;
        int flags = (record.IsRemoved ? RemovedFlag : 0) | (record.Due == 0 ? 0 : ExpiresFlag) | (record.IsHead ? HeadFlag : 0)
            | (Trees.IsOfIdempotency(record.Tree) ? IdempotencyFlag : 0) | (Trees.IsOfItems(record.Tree) ? ItemFlag : 0);
        records.WriteUInt16((ushort)record.Key.Length);
        records.WriteByte((byte)flags);
        records.WriteUInt64(record.Revision);
        records.WriteUInt32((uint)record.Value.Length);
        if (record.Due != 0) records.WriteUInt64(record.Due);
        records.WriteBytes(record.Key);
        records.WriteBytes(record.Value);
        return true;
    }

    /// <summary>Appends a record of a table in the same way. A cold value is read only if it fits.</summary>
    public static bool TryAppend(ByteWriter records, int tree, BlockRecord record, int maxBytes) =>
        (records.Length == 0 || records.Length + record.ValueLength <= maxBytes)
        && TryAppend(records, new MovedRecord(tree, record), maxBytes);

    /// <summary>Reads the first record and removes it from <paramref name="records"/>.</summary>
    /// <returns>False if the bytes are not a valid record of this slot.</returns>
    public static bool TryTake(ref ReadOnlySpan<byte> records, int slot, out MovedRecord record)
    {
        record = default;
        if (records.Length < HeadBytes) return false;
        int keyLength = BinaryPrimitives.ReadUInt16LittleEndian(records), flags = records[2];
        uint valueLength = BinaryPrimitives.ReadUInt32LittleEndian(records[11..]);
        if (keyLength is 0 or > StoreLimits.MaxLongKeyBytes || valueLength > StoreLimits.MaxStoredBytes) return false;
        bool expires = (flags & ExpiresFlag) != 0, isRemoved = (flags & RemovedFlag) != 0;
        int keyAt = HeadBytes + (expires ? sizeof(ulong) : 0);
        if (records.Length < keyAt + keyLength + (int)valueLength) return false;
        ReadOnlySpan<byte> key = records.Slice(keyAt, keyLength), value = records.Slice(keyAt + keyLength, (int)valueLength);
        int tree = (flags & IdempotencyFlag) != 0 ? Trees.IdempotencyOf(slot) : (flags & ItemFlag) != 0 ? Trees.ItemsOf(slot) : slot;
        record = new MovedRecord(tree, key)
        {
            Revision = BinaryPrimitives.ReadUInt64LittleEndian(records[3..]),
            Value = value,
            Due = expires ? BinaryPrimitives.ReadUInt64LittleEndian(records[HeadBytes..]) : 0,
            IsHead = (flags & HeadFlag) != 0,
            IsRemoved = isRemoved,
        };
        records = records[(keyAt + keyLength + (int)valueLength)..];
        if ((expires && record.Due == 0) || (isRemoved && !value.IsEmpty)) return false;
        return (flags & ~RemovedFlag) switch
        {
            IdempotencyFlag => IdempotencyRecord.IsKey(key) && (isRemoved || IdempotencyRecord.IsOne(key, value)),
            ItemFlag => ItemKeys.IsOne(key) && (isRemoved || record.Revision == ItemKeys.Revision),
            ItemFlag | ExpiresFlag => ItemKeys.IsOfItem(key) && !isRemoved && record.Revision == ItemKeys.Revision,
            ItemFlag | HeadFlag => ItemKeys.IsOfItem(key) && record.Revision == ItemKeys.Revision && ListRun.IsOne(value),
            0 => Slot.Of(key) == slot && (isRemoved || record.Revision > 0),
            ExpiresFlag or HeadFlag or (ExpiresFlag | HeadFlag) =>
                Slot.Of(key) == slot && !isRemoved && record.Revision > 0 && (!record.IsHead || CollectionHead.IsOne(value)),
            _ => false,
        };
    }
}

/// <summary>One record of a moving slot.</summary>
internal readonly ref struct MovedRecord(int tree, ReadOnlySpan<byte> key)
{
    /// <summary>Describes a record of a table.</summary>
    public MovedRecord(int tree, BlockRecord record)
        : this(tree, record.Key)
    {
        (Revision, Due, IsHead) = (record.Revision, record.Due, record.IsHead);
        Value = record.PassedValue;
    }

    public int Tree { get; } = tree;

    public ReadOnlySpan<byte> Key { get; } = key;

    public ulong Revision { get; init; }

    public ReadOnlySpan<byte> Value { get; init; }

    public bool IsRemoved { get; init; }

    public bool IsHead { get; init; }

    /// <summary>The time at which the record expires, in the slot's time, or 0 if it never does.</summary>
    public ulong Due { get; init; }
}
