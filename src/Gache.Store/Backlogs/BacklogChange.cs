namespace Gache.Store.Backlogs;

/// <summary>What one command does to the keys of <c>--overflow</c>. From that gache tells a producer from a worker.</summary>
/// <param name="GrowthBytes">The net growth of these keys.</param>
/// <param name="AddsItems">True if their lists, sorted sets and streams have more items afterwards, taken together.</param>
/// <param name="HasExpiry">True if one of the changed keys expires.</param>
/// <param name="Removes">True if the command also removes a key or an item.</param>
public readonly record struct BacklogChange(long GrowthBytes, bool AddsItems, bool HasExpiry, bool Removes)
{
    /// <summary>A producer is refused from this share of the memory limit on, in percent.</summary>
    public const int ProducerPercent = 85;

    /// <summary>A change whose limit is at least this high is a worker's, and may use the reserve of a disk.</summary>
    private const int WorkerPercent = 88;

    private const int SmallBytes = 4_096;
    private const int TinyBytes = 256;

    /// <summary>True if their lists have more items afterwards, taken together. A worker only moves or removes such items.</summary>
    public bool Pushes { get; init; }

    /// <summary>The net growth of the large values that may leave memory. It is a part of <see cref="GrowthBytes"/>.</summary>
    public long OverflowBytes { get; init; }

    /// <summary>The growth that meets the memory limit. A large value that goes frees no memory for small ones.</summary>
    public long CountedBytes => GrowthBytes - Math.Min(0, OverflowBytes);

    /// <summary>The share of the memory limit up to which the command may run, in percent.</summary>
    /// <remarks>
    /// Workers write, too: they register, take locks and store results. No sign is proof, because a producer may trim a stream of
    /// events, or give its job a TTL. So each sign opens a further part of the reserve, and producers stop before workers do.
    /// </remarks>
    public int LimitPercent => ProducerPercent + (Removes ? 1 : 0) + (HasExpiry ? 2 : 0) + PercentOfSize;

    /// <summary>True if the command shows enough signs of a worker.</summary>
    /// <remarks>This is stricter than the limit of the memory, because a disk has no further limit for such commands.</remarks>
    public bool IsOfWorker => LimitPercent >= WorkerPercent && !Pushes && (HasExpiry || Removes || GrowthBytes <= TinyBytes);

    private int PercentOfSize => GrowthBytes > SmallBytes ? 0 : AddsItems ? 1 : GrowthBytes > TinyBytes ? 3 : 7;
}
