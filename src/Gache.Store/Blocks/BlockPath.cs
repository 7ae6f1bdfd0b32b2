using System.Runtime.CompilerServices;
using Gache.Primitives;

namespace Gache.Store.Blocks;

/// <summary>The path from a slot's root down to a leaf, and the place in it where a key is or would be.</summary>
internal unsafe struct BlockPath
{
    // Every inner block has room for three children even with the longest keys, and merges keep blocks from becoming nearly empty. So memory is full long before a tree
    // has this many levels.
    public const int MaxLevels = 40;

    private Blocks blocks;
    private Indexes indexes;

    public int Slot { get; set; }

    /// <summary>The level of the root, or -1 if the slot is empty.</summary>
    public int RootLevel { get; set; }

    /// <summary>The fingerprint of the wanted key.</summary>
    public byte Fingerprint { get; set; }

    /// <summary>True if the wanted key is at <see cref="Record"/>.</summary>
    public bool IsFound { get; set; }

    public readonly Block Leaf => BlockAt(0);

    public readonly BlockRecord Record => Leaf[IndexAt(0)];

    public readonly Block BlockAt(int level) => new((byte*)blocks[level]);

    public readonly int IndexAt(int level) => indexes[level];

    public void Set(int level, Block block, int index)
    {
        Invariant.Holds(level < MaxLevels, "a slot has grown too many levels high");
        blocks[level] = (nint)block.Address;
        indexes[level] = index;
    }

    [InlineArray(MaxLevels)]
    private struct Blocks
    {
        private nint first;
    }

    [InlineArray(MaxLevels)]
    private struct Indexes
    {
        private int first;
    }
}
