namespace Gache.Cli.Playground;

/// <summary>Divides the slots among the shards of a new playground.</summary>
internal static class SlotSplit
{
    /// <summary>The number of slots in a cluster.</summary>
    private const int SlotCount = 16_384;

    /// <summary>The three ranges of docs/running.md. They are slightly uneven, so that <c>gache cluster rebalance</c> has something to do.</summary>
    private static readonly (int First, int Last)[] Three = [(0, 5_000), (5_001, 10_000), (10_001, SlotCount - 1)];

    /// <summary>Returns one range per shard. Together they contain all slots.</summary>
    public static IReadOnlyList<(int First, int Last)> Of(int shards) => shards == Three.Length
        ? Three
        : [.. Enumerable.Range(0, shards).Select(shard => (shard * SlotCount / shards, ((shard + 1) * SlotCount / shards) - 1))];
}
