using System.Buffers.Text;
using Gache.Commands.Types;
using Gache.Store;
using Gache.Store.Items;
using Gache.Transfer.Model;

namespace Gache.Transfer.Servers;

/// <summary>Estimates the memory that one key will take in a shard of the latest feature level, while its items pass.</summary>
/// <remarks>It adds up the size of each form, because only the last item decides which one the key gets.</remarks>
/// <param name="key">The key.</param>
/// <param name="storedDatabase">The database that it will have in the store.</param>
internal sealed class StoredSize(SourceKey key, int storedDatabase)
{
    private const int HeadBytes = 41;
    private const int StreamHeadBytes = 110;

    /// <summary>The times in the head of a hash with fields that expire.</summary>
    private const int FieldDuesBytes = 32;

    /// <summary>The id of a collection in the key of an item.</summary>
    private const int IdBytes = 2;

    /// <summary>The usual length of a list's place.</summary>
    private const int PlaceBytes = 4;

    /// <summary>The usual length of a stream's id.</summary>
    private const int EntryIdBytes = 9;

    private readonly int keyBytes = key.Name.Length + Databases.PrefixOf(storedDatabase).Length;
    private readonly int headBytes = key.Type == ValueKind.Stream ? StreamHeadBytes : HeadBytes;
    private readonly bool mayBePacked = key.Type is ValueKind.List or ValueKind.Hash;
    private long count;
    private long packedBytes = PackedValue.HeadBytes;
    private long compactBytes = CompactFormat.HeadBytes;
    private long itemBytes;
    private int freeRunBytes; // in the last run of a list
    private bool mayBeCompact = CompactFormat.MaxItemsOf(key.Type) > 0;
    private byte sharedTag; // of all members of a set; 0 if they differ
    private bool hasExpiringFields;
    private byte[][]? firstEntry;

    /// <summary>The bytes of the key with all items so far.</summary>
    public long Bytes => KeyMemory.OfKey(keyBytes, OneValueBytes ?? headBytes, key.ExpiresAt is not null)
        + (OneValueBytes is null ? itemBytes : 0)
        + (hasExpiringFields ? FieldDuesBytes + KeyMemory.OfDueKey(keyBytes) : 0);

    /// <summary>The length of the key's value; null if its items are records of their own.</summary>
    private long? OneValueBytes => DataType.Of(key.Type).Shape == ItemShape.Whole ? itemBytes
        : hasExpiringFields || IsBetterAsRuns ? null
        : IsPacked ? packedBytes
        : mayBeCompact && count <= MaxCompactItems && compactBytes <= CompactFormat.MaxBytes ? compactBytes - SharedTagBytes
        : null;

    private bool IsPacked => mayBePacked && count <= PackedValue.MaxSmallElements && packedBytes <= PackedValue.MaxSmallBytes
        && !(mayBeCompact && count >= CompactFormat.LeastFields);

    private long SharedTagBytes => sharedTag > 0 ? count - 1 : 0;

    private bool IsBetterAsRuns => key.Type == ValueKind.List && count >= ListRun.SmallListStep
        && ListRun.SavesMuch(compactBytes - CompactFormat.HeadBytes, packedBytes);

    private int MaxCompactItems => CompactFormat.MaxItemsOf(key.Type);

    /// <summary>Counts the next item.</summary>
    public void Add(KeyItem item)
    {
        (byte[][] values, int bytes) = (item.Values, item.Values.Sum(static value => value.Length));
        count++;
        packedBytes += bytes + (values.Length * PackedValue.ItemHeadBytes);
        mayBeCompact &= values.All(static value => value.Length <= CompactFormat.MaxPartBytes);
        compactBytes += key.Type == ValueKind.SortedSet ? CompactFormat.BytesOf(values[0]) + 1 + ScoreBytes(values[1])
            : key.Type == ValueKind.Set && mayBeCompact ? AddMember(values[0])
            : values.Sum(static value => CompactFormat.BytesOf(value));
        hasExpiringFields |= item.ExpiresAt is not null;
        itemBytes += key.Type switch
        {
            ValueKind.String or ValueKind.Json => bytes,
            ValueKind.List => AddElement(values[0]),
            ValueKind.Set => Record(ItemName.ScatterBytes + bytes),
            ValueKind.Hash => Record(ItemName.ScatterBytes + 1 + ((int)long.Log2(count - 1) / 7) + bytes)
                + (item.ExpiresAt is null ? 0 : Record(ItemName.ScatterBytes + (2 * sizeof(ulong)) + values[0].Length)),
            ValueKind.SortedSet => Record(1 + sizeof(double) + values[0].Length)
                + Record(1 + ItemName.ScatterBytes + Math.Min(values[0].Length, ItemName.MaxBytes) + ScoreBytes(values[1]))
                + (values[0].Length > ItemName.KeptBytes ? 3 * sizeof(ulong) : 0), // two labels, and the whole score
            ValueKind.Stream when item.Kind == KeyItemKind.Entry => Record(EntryIdBytes + 1 + EntryBytes(values)),
            ValueKind.Stream when item.Kind == KeyItemKind.Counters => 0, // the head has them
            ValueKind.Stream => 2 * Record(bytes), // groups, consumers and pending entries have two records
        };
    }

    private static long Record(int bytes) => KeyMemory.OfItem(IdBytes, bytes);

    /// <summary>A stored score lacks the zeros at its end.</summary>
    private static int ScoreBytes(byte[] text) => Utf8Parser.TryParse(text, out double score, out _)
        ? sizeof(double) - ((int)ulong.TrailingZeroCount(BitConverter.DoubleToUInt64Bits(score)) / 8)
        : sizeof(double);

    /// <summary>Returns the bytes of a compact set's next member, with its tag.</summary>
    private int AddMember(byte[] member)
    {
        byte tag = CompactFormat.TagInSet(member);
        sharedTag = count == 1 || tag == sharedTag ? tag : default;
        return 1 + CompactFormat.LengthOf(tag);
    }

    /// <summary>Returns the bytes by which the items of a list grow.</summary>
    private long AddElement(byte[] element)
    {
        if (element.Length > ListRun.MaxElementBytes)
        {
            freeRunBytes = 0;
            return Record(PlaceBytes + element.Length);
        }

        int bytes = CompactFormat.BytesOf(element);
        bool fits = bytes <= freeRunBytes;
        freeRunBytes = (fits ? freeRunBytes : ListRun.MaxBytes - CompactFormat.HeadBytes) - bytes;
        return fits ? bytes : Record(PlaceBytes + CompactFormat.HeadBytes + bytes);
    }

    /// <summary>Leaves out the id, which comes first, and the fields if they repeat those of the first entry.</summary>
    private int EntryBytes(byte[][] entry)
    {
        bool isShared = entry.Length == firstEntry?.Length;
        firstEntry ??= entry;
        for (int i = 1; isShared && i < entry.Length; i += 2) isShared = entry[i].AsSpan().SequenceEqual(firstEntry[i]);
        return entry.Skip(1).Where((_, i) => !isShared || i % 2 == 1).Sum(static text => 1 + text.Length);
    }
}
