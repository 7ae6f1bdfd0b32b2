using Gache.Primitives;
using Gache.Store.Blocks;

namespace Gache.Store.Items;

/// <summary>Puts many items into a collection. Those that come in order, behind all others, are stored leaf by leaf.</summary>
/// <remarks>The collection lacks the latest items until <see cref="Flush"/>. Nothing else may change it meanwhile.</remarks>
/// <param name="target">The collection. It must not be compact.</param>
public sealed class ItemWriter(Collection target)
{
    private readonly ByteWriter batch = new();
    private (int At, int Length) lastKey;
    private int count;
    private int leafBytes;

    /// <summary>Sets an item, as <see cref="Collection.Put"/> does. Key and value may be in the store.</summary>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(key.Length, Collection.MaxKeyBytes);
        int length = ItemKeys.MaxPrefixBytes + key.Length + value.Length;
        if (length > BlockRecord.InlineBytesMax)
        {
            PutAlone(key, value, isRun: false);
            return;
        }

        if (count > 0 && (leafBytes + LeafDraft.BytesOf(length) > LeafDraft.Capacity || !IsBehindLast(key)))
        {
            // The item is copied first, because a change of the store may move it.
            int end = batch.Length;
            AppendedItems.Write(batch, key, value);
            target.PutMany(batch.Written[..end], count);
            ReadOnlySpan<byte> item = batch.Written[end..];
            batch.Clear();
            batch.WriteBytes(item);
            (count, leafBytes) = (0, 0);
        }
        else AppendedItems.Write(batch, key, value);

        lastKey = (batch.Length - value.Length - key.Length, key.Length);
        (count, leafBytes) = (count + 1, leafBytes + LeafDraft.BytesOf(length));
    }

    /// <summary>Stores the items that wait.</summary>
    public void Flush()
    {
        if (count > 0) target.PutMany(batch.Written, count);
        batch.Clear();
        (count, leafBytes) = (0, 0);
    }

    /// <summary>Stores a run or a large item at once, behind the items that wait.</summary>
    internal void PutAlone(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isRun)
    {
        if (count > 0)
        {
            key = key.ToArray();
            if (value.Length <= BlockRecord.InlineBytesMax) value = value.ToArray(); // no change moves a larger one
            Flush();
        }

        target.PutCopy(key, value, isRun);
    }

    private bool IsBehindLast(ReadOnlySpan<byte> key) => key.SequenceCompareTo(batch.Written.Slice(lastKey.At, lastKey.Length)) > 0;
}
