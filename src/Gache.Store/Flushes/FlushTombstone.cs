using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Slots;

namespace Gache.Store.Flushes;

/// <summary>Says which keys of one slot are flushed, and not deleted yet. It is a record of that slot, from feature level 10 on.</summary>
/// <remarks>
/// Format of the value, little-endian: <see cref="SliceWork"/> (4 bytes), the length of <see cref="After"/> (4) and that key, then for
/// each database its number (4) and its revision (8).
/// </remarks>
/// <param name="SliceWork">The work that one entry may do, if it begins in this slot.</param>
/// <param name="After">The last key that the sweep has passed in the first database; empty if it has not begun.</param>
/// <param name="Flushed">The databases, in the order of the sweep. There is at least one.</param>
internal sealed record FlushTombstone(int SliceWork, byte[] After, FlushedDatabase[] Flushed)
{
    private const int DatabaseBytes = sizeof(uint) + sizeof(ulong);

    private static readonly KeyInEachSlot Keys = new(ReservedKeys.Flush.ToArray());

    /// <summary>Returns the key of a slot's tombstone.</summary>
    public static byte[] KeyIn(int slot) => Keys.In(slot);

    /// <summary>Reads a tombstone. Its counts of keys are 0. Returns null if it is malformed.</summary>
    public static FlushTombstone? Parse(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        (int sliceWork, byte[] after) = ((int)reader.ReadUInt32(), reader.ReadBlob().ToArray());
        var flushed = new FlushedDatabase[reader.Remaining / DatabaseBytes];
        for (int i = 0; i < flushed.Length; i++) flushed[i] = new((int)reader.ReadUInt32(), reader.ReadUInt64());
        bool isValid = reader is { IsValid: true, Remaining: 0 } && sliceWork > 0 && flushed.Length > 0;
        return isValid ? new FlushTombstone(sliceWork, after, flushed) : null;
    }

    /// <summary>Encodes the tombstone.</summary>
    public void WriteTo(ByteWriter writer)
    {
        writer.WriteUInt32((uint)SliceWork);
        writer.WriteBlob(After);
        foreach (FlushedDatabase one in Flushed)
        {
            writer.WriteUInt32((uint)one.Database);
            writer.WriteUInt64(one.Revision);
        }
    }

    /// <summary>Returns true if a key of the slot is flushed, given its database and its revision.</summary>
    public bool Hides(int database, ulong revision) => IndexOf(database) is >= 0 and int index && revision <= Flushed[index].Revision;

    /// <summary>Returns the position of a database in <see cref="Flushed"/>, or -1.</summary>
    public int IndexOf(int database)
    {
        for (int i = 0; i < Flushed.Length; i++)
            if (Flushed[i].Database == database) return i;

        return -1;
    }
}

/// <summary>The flushed keys that one database has in a slot.</summary>
/// <param name="Database">The database. It may be 0 from feature level 11 on.</param>
/// <param name="Revision">Its keys up to this revision are flushed. The revisions of a slot rise, also when it moves.</param>
/// <param name="Keys">The number of those keys. It is derived from the records, and is in no format.</param>
/// <param name="Expiring">The number of those that have an expiry. It is derived, too.</param>
internal record struct FlushedDatabase(int Database, ulong Revision, long Keys = 0, long Expiring = 0)
{
    /// <summary>Counts a flushed record that was added (1) or removed (-1).</summary>
    public void Count(BlockRecord record, int change)
    {
        Keys += change;
        if (record.Expires) Expiring += change;
    }
}
