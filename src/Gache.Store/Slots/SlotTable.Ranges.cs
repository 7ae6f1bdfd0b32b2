using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Items;

namespace Gache.Store.Slots;

/// <summary>Changes items leaf by leaf. A range is one item, or neighbours in a leaf without large value, long key or expiry.</summary>
internal sealed unsafe partial class SlotTable
{
    /// <summary>Returns the number of items in the range that begins at the end of a path.</summary>
    /// <param name="path">The path to an item.</param>
    /// <param name="prefix">The prefix of its collection.</param>
    /// <param name="most">The limit of the result; at least 1.</param>
    public static int RangeAt(in BlockPath path, ReadOnlySpan<byte> prefix, long most)
    {
        if (most == 1) return 1;
        BlockRecords records = path.Leaf.Records;
        int first = path.IndexAt(0), next = first;
        int end = first + (int)Math.Min(most, path.Leaf.Count - first);
        while (next < end && records[next] is { IsLarge: false, HasLongKey: false, Expires: false } item && item.Key.StartsWith(prefix))
            next++;

        return Math.Max(1, next - first);
    }

    /// <summary>Removes the items that <see cref="RangeAt"/> has counted. See <see cref="Remove(ref BlockPath, bool)"/>.</summary>
    public void RemoveRange(ref BlockPath path, int count, bool mayReturn)
    {
        if (count == 1)
        {
            Remove(ref path, mayReturn);
            return;
        }

        (Block leaf, int first) = (path.Leaf, path.IndexAt(0));
        for (int i = first + count - 1; i >= first; i--)
        {
            path.Set(0, leaf, i);
            BlockRecord item = leaf[i];
            BeforeChange(path.Slot, item.Key, in path);
            TakeOut(path.Slot, item, item.Key);
        }

        Count(path.Slot, leaf[first].Key, -count);
        Blocks.RemoveRange(ref path, count, mayReturn);
        Blocks.Settle();
    }

    /// <summary>Inserts a range from a block that is in no tree. The tree must have no key from the first item to the last.</summary>
    [SkipLocalsInit]
    public void InsertRange(Block items)
    {
        int tree = items.Slot;
        BlockRecords records = items.Records;
        if (!Blocks.TryInsertRange(items))
        {
            for (int i = 0; i < items.Count; i++) Set(tree, records[i].Key, ItemKeys.Revision, records[i].Value, isHead: records[i].IsHead);
            return;
        }

        Blocks.Settle();
        Unsafe.SkipInit(out BlockPath missing);
        missing.IsFound = false;
        for (int i = 0; i < items.Count; i++)
        {
            BeforeChange(tree, records[i].Key, in missing);
            TakeIn(tree, records[i]);
        }

        Count(tree, items.First.Key, items.Count);
    }
}
