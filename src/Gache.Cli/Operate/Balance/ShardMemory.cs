using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Primitives;

namespace Gache.Cli.Operate.Balance;

/// <summary>The memory of a shard before and after some moves.</summary>
/// <param name="Shard">The id of the shard.</param>
/// <param name="Report">Its report; null if it has none.</param>
/// <param name="AddedBytes">The bytes that it gains; negative for a loss, and null if a giver has no report.</param>
/// <param name="Takes">True if it gets slots.</param>
internal sealed record ShardMemory(string Shard, SlotReportJson? Report, long? AddedBytes, bool Takes)
{
    /// <summary>A shard takes slots only below this part of its limit.</summary>
    private const int MaxPercent = 90;

    /// <summary>A shard with <c>--evict</c> evicts keys from this part of its limit on.</summary>
    private const int EvictionPercent = 80;

    /// <summary>True if the moves would stand still, because the shard is too full.</summary>
    public bool Overflows => OverflowsStore || (AddedIndexBytes > 0 && IndexBytesAfter >= Report?.MaxIndexBytes / 100 * MaxPercent);

    /// <summary>The part of <see cref="AddedBytes"/> that search indexes use.</summary>
    private long AddedIndexBytes { get; init; }

    private bool OverflowsStore => Report is { Evicts: false } && Reaches(MaxPercent);

    private long IndexBytesAfter => (Report?.IndexBytes ?? 0) + AddedIndexBytes;

    private long BytesAfter => Report!.StoreBytes + (AddedBytes ?? 0);

    /// <summary>Returns the memory of each shard that gives or gets slots.</summary>
    /// <param name="view">The cluster before the moves.</param>
    /// <param name="goal">The target shard of each slot that moves.</param>
    /// <param name="survey">The reports.</param>
    public static ShardMemory[] Of(ClusterView view, IReadOnlyDictionary<int, string> goal, SlotSurvey survey)
    {
        ShardJson?[] owners = view.Owners();
        ILookup<string, int> arriving = goal.ToLookup(move => move.Value, move => move.Key);
        ILookup<string, int> leaving = goal.Keys.ToLookup(slot => owners[slot]!.Shard);
        IEnumerable<string> shards = view.Shards.Select(shard => shard.Shard);
        return
        [
            .. shards.Where(id => arriving.Contains(id) || leaving.Contains(id)).Select(id => new ShardMemory(
                id,
                survey.ReportOf(id),
                arriving[id].Any(slot => survey.ReportOf(owners[slot]!.Shard) is null) ? null
                    : arriving[id].Sum(survey.BytesOf) - leaving[id].Sum(survey.BytesOf),
                arriving.Contains(id))
            {
                AddedIndexBytes = arriving[id].Sum(IndexBytesOf) - leaving[id].Sum(IndexBytesOf),
            }),
        ];

        // The size of a slot includes its share of the indexes.
        long IndexBytesOf(int slot) => survey.ReportOf(owners[slot]!.Shard) is { StoreBytes: > 0 } giver
            ? (long)((double)survey.BytesOf(slot) * giver.IndexBytes / giver.StoreBytes)
            : 0;
    }

    /// <summary>Returns how full a shard is, in percent.</summary>
    public static long PercentOf(long bytes, SlotReportJson report) => 100 * bytes / Math.Max(1, report.MaxStoreBytes);

    /// <summary>Returns the lines for a plan.</summary>
    public IEnumerable<string> Lines()
    {
        string name = ClusterView.Short(Shard);
        if (Report is null)
        {
            yield return $"shard {name} does not report its memory use or which slots are used together. "
                + "The shard has no leader now";
            yield break;
        }

        string after = AddedBytes is null ? "an unknown amount more" : Describe(Math.Max(0, BytesAfter));
        yield return $"shard {name} uses {Describe(Report.StoreBytes)} of {ByteSize.Describe(Report.MaxStoreBytes)}, and will use {after}";
        if (Report.Evicts && Reaches(EvictionPercent))
        {
            yield return $"WARNING: shard {name} will evict keys to stay below {EvictionPercent} % of its memory limit. "
                + $"The moves stall if non-evictable keys reach {MaxPercent} % of that limit";
        }
    }

    /// <summary>Says why the moves do not fit.</summary>
    public string WhyNot() => OverflowsStore ? WhyStoreOverflows() :
        $"the slots do not fit: the search indexes of shard {ClusterView.Short(Shard)} would use {ByteSize.Describe(IndexBytesAfter)} "
        + $"of {ByteSize.Describe(Report!.MaxIndexBytes ?? 0)}. A shard accepts slots only while they use less than {MaxPercent} %. "
        + "Nothing was moved. Give the shard's nodes more memory, drop an index, or move fewer slots to it";

    private string WhyStoreOverflows() =>
        "the slots do not fit: "
        + $"shard {ClusterView.Short(Shard)} would use {Describe(BytesAfter)} of {ByteSize.Describe(Report!.MaxStoreBytes)}. "
        + $"A shard accepts slots only while it is less than {MaxPercent} % full. Nothing was moved. Raise the shard's --max-memory "
        + "or --max-data, delete keys, or move fewer slots to it. To balance memory use, run gache cluster rebalance --by memory";

    private bool Reaches(int percent) => Takes && PercentOf(BytesAfter, Report!) >= percent;

    private string Describe(long bytes) => $"{ByteSize.Describe(bytes)} ({PercentOf(bytes, Report!)} %)";
}
