namespace Gache.Store.Paging;

/// <summary>The sizes of a <see cref="Pager"/> beside its budget, in bytes. Tests make them small.</summary>
public sealed record PagerSizes
{
    /// <summary>The buffers of reads. They hold the leaves of all keys that one entry may expire.</summary>
    public int ReadBytes { get; init; } = 6 << 20;

    /// <summary>A batch of writes takes nothing more from this size on. There are two at most.</summary>
    public int WriteBytes { get; init; } = 1 << 20;

    /// <summary>The smallest scratch file; a multiple of 512.</summary>
    public int LeastFileBytes { get; init; } = 16 << 20;
}
