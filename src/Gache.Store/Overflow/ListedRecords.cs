using System.Runtime.InteropServices;
using Gache.Store.Blocks;
using Gache.Store.Eviction;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Store.Overflow;

/// <summary>Tells whether a record belongs to a key of <c>--overflow</c>.</summary>
/// <remarks>
/// An item does not name its key. So this has a bit for each collection that is not listed and may have a large item. The items of a
/// removed collection then count as listed, and need no memory while they wait for their deletion.
/// </remarks>
internal sealed class ListedRecords
{
    private const int IdsOfWord = 64;

    private readonly Dictionary<(int Slot, ulong Word), ulong> unlisted = [];

    /// <summary>The listed keys; null for none. After a change, all heads must be noted again.</summary>
    public CacheKeys? Keys
    {
        get;
        set
        {
            field = value;
            if (value is null) unlisted.Clear();
        }
    }

    public bool Contains(int tree, ReadOnlySpan<byte> key)
    {
        if (Keys is null || Trees.IsOfKeys(tree)) return Keys?.Contains(key) is true;
        ulong id = ItemKeys.IdOf(key);
        return (unlisted.GetValueOrDefault((tree % Slot.Count, id / IdsOfWord)) & BitOf(id)) == 0;
    }

    /// <summary>Notes a record that a table has got or lost. Only the head of a collection with items counts.</summary>
    public void Note(int tree, BlockRecord record, bool exists)
    {
        if (Keys is null || !record.IsHead || !Trees.IsOfKeys(tree) || CollectionHead.IsCompactIn(record.Value)) return;
        var head = CollectionHead.Parse(record.Value);
        (int, ulong) place = (tree, head.Id / IdsOfWord);
        ref ulong word = ref CollectionsMarshal.GetValueRefOrAddDefault(unlisted, place, out _);
        bool isUnlisted = exists && head.Bytes > BlockRecord.InlineBytesMax && !Keys.Contains(record.Key);
        word = isUnlisted ? word | BitOf(head.Id) : word & ~BitOf(head.Id);
        if (word == 0) unlisted.Remove(place);
    }

    private static ulong BitOf(ulong id) => 1ul << (int)(id % IdsOfWord);
}
