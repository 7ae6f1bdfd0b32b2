using Gache.Store.Blocks;

namespace Gache.Store.Paging;

/// <summary>Loads the next records of a walk, over as many trees as it takes. See DESIGN.md, "Walks".</summary>
/// <param name="records">The most records.</param>
/// <param name="bytes">Their most bytes.</param>
/// <param name="withValues">True to load large values, too, as far as their leaves are in memory.</param>
/// <param name="isGuess">See <see cref="Paging.Loads.IsGuess"/>.</param>
internal struct WalkAhead(long records, long bytes, bool withValues, bool isGuess)
{
    /// <summary>A slice of a walk brings at most about so much into memory. That takes one or two milliseconds.</summary>
    public const int SliceBytes = 1 << 20;

    /// <summary>The first leaves of so many trees have about <see cref="SliceBytes"/>.</summary>
    public const int SliceTrees = SliceBytes / BlockSizes.MaxBytes;

    /// <summary>The reads.</summary>
    public Loads Loads = new(isGuess);

    private BlockForest.LeafSpan left = new() { Records = records, Bytes = bytes, HasValues = withValues };

    /// <summary>True if enough is loaded.</summary>
    public readonly bool IsFull => left.IsOver || Loads.IsCut;

    /// <summary>Loads the records of a tree from a key on, as far as they begin with a prefix.</summary>
    public void Add(BlockForest forest, int tree, ReadOnlySpan<byte> from, ReadOnlySpan<byte> prefix = default)
    {
        if (!IsFull) forest.LoadPrefix(tree, from, prefix, ref left, ref Loads);
    }
}
