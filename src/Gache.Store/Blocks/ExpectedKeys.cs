using Gache.Primitives;
using Gache.Store.Paging;

namespace Gache.Store.Blocks;

/// <summary>The keys whose memory a forest reads ahead next. It has copies, because callers have them in different forms.</summary>
internal sealed unsafe class ExpectedKeys
{
    /// <summary>A longer key is not read ahead. Its comparisons take longer than the wait for memory.</summary>
    private const int MaxKeyBytes = 512;

    private readonly ExpectedKey[] keys = new ExpectedKey[KeyValueStore.MaxExpected];
    private readonly byte[] bytes = new byte[KeyValueStore.MaxExpected * MaxKeyBytes];
    private readonly uint[] hashes = new uint[KeyValueStore.MaxExpected];
    private long layout = -1; // in which the leaves of the keys were found
    private int taken;
    private int count;
    private int filled;

    /// <summary>Adds a key. Returns false if it is not worth reading ahead, or if there are enough.</summary>
    public bool TryAdd(int tree, ReadOnlySpan<byte> key)
    {
        if (key.Length is 0 or > MaxKeyBytes || count == keys.Length) return false;
        uint hash = Crc32C.Compute(key);

        // A busy key is in the cache. The changes of a collection name its head and its items in turn.
        if ((count > 0 && hashes[count - 1] == hash) || (count > 1 && hashes[count - 2] == hash)) return false;
        key.CopyTo(bytes.AsSpan(filled));
        (hashes[count], layout) = (hash, -1);
        ref ExpectedKey added = ref keys[count++];
        (added.Route, added.HasKnownRoute) = (0, false);
        (added.Tree, added.Hash, added.At, added.Length, added.Depth) = (tree, hash, filled, key.Length, 0);
        filled += key.Length;
        return true;
    }

    /// <summary>Returns the keys, and forgets them. They are valid until the next one is added.</summary>
    public Span<ExpectedKey> TakeAll()
    {
        Span<ExpectedKey> all = keys.AsSpan(0, count);
        (taken, count, filled) = (count, 0, 0);
        return all;
    }

    /// <summary>Notes that the keys which were taken last have reached their leaves, in a <see cref="BlockAllocator.Layout"/>.</summary>
    public void KeepLeaves(long presentLayout) => layout = presentLayout;

    /// <summary>Returns the whole leaf that was read ahead for a key with this hash; none if a block has moved since.</summary>
    public Block LeafOf(int tree, uint hash, long presentLayout)
    {
        int i = layout == presentLayout ? hashes.AsSpan(0, taken).IndexOf(hash) : -1;
        return i >= 0 && keys[i].Tree == tree && LeafLink.IsWhole(keys[i].Block) ? new Block((byte*)keys[i].Block) : default;
    }

    public ReadOnlySpan<byte> BytesOf(in ExpectedKey key) => bytes.AsSpan(key.At, key.Length);
}

/// <summary>A key whose memory is read ahead.</summary>
internal struct ExpectedKey
{
    public int Tree;

    /// <summary>The CRC-32C of the key.</summary>
    public uint Hash;

    /// <summary>The place of its bytes in <see cref="ExpectedKeys"/>.</summary>
    public int At, Length;

    /// <summary>The link to the last block that is known on the way to the key, or 0.</summary>
    public nint Block;

    /// <summary>The children that lead to that block, as <see cref="RecentRoutes"/> has them.</summary>
    public ulong Route;

    /// <summary>The number of those children.</summary>
    public int Depth;

    /// <summary>True if an earlier search has found the whole route.</summary>
    public bool HasKnownRoute;

    /// <summary>True if that block is in memory, and is no leaf.</summary>
    public bool IsAtInnerBlock;

    /// <summary>The child of that block to which the key most likely belongs.</summary>
    public int Child;

    /// <summary>The memory to ask for next.</summary>
    public nint Area;

    /// <summary>Its length; 0 for none.</summary>
    public int AreaBytes;
}
