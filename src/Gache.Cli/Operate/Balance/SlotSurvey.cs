using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Store.Links;

namespace Gache.Cli.Operate.Balance;

/// <summary>Slots that clients have used together.</summary>
/// <param name="Slots">The slots, in ascending order.</param>
/// <param name="IsGrowing">True if the names of their keys keep changing, so that the next one may be in any slot of the shard.</param>
/// <param name="Commands">Some of their commands.</param>
/// <param name="Prefixes">The beginnings of some of their keys.</param>
internal sealed record SlotGroup(int[] Slots, bool IsGrowing, string[] Commands, string[] Prefixes)
{
    /// <summary>The applications whose keys they are.</summary>
    public string[] Applications { get; init; } = [];
}

/// <summary>The memory and the links of the slots, as the leaders of all shards report them.</summary>
internal sealed class SlotSurvey
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly long[] slotBytes = new long[SlotRanges.Count];
    private readonly Dictionary<string, (Reply Reply, MovesJson? Moves)> answers;

    private SlotSurvey(ClusterView view, Dictionary<string, (Reply Reply, MovesJson? Moves)> answers)
    {
        this.answers = answers;
        foreach (ShardJson shard in view.Shards)
        {
            if (ReportOf(shard.Shard) is not { } report) continue;
            foreach (int slot in SlotRanges.Slots(shard.Slots)) slotBytes[slot] = report.SlotBytes.ElementAtOrDefault(slot);
        }

        // A shard remembers links after their slots have left it, so the groups of all shards count.
        GroupJson[] groups = [.. view.Shards.SelectMany(shard => ReportOf(shard.Shard)?.Groups ?? [])];
        (Required, Atomic) = (Merge(groups.Where(group => group.Required)), Merge(groups.Where(group => !group.Required)));
        Applications = [.. view.Shards.SelectMany(shard => ReportOf(shard.Shard)?.Applications ?? []).DistinctBy(one => one.Name)];
    }

    /// <summary>The applications.</summary>
    public IReadOnlyList<PlacedAppJson> Applications { get; }

    /// <summary>The slots that hold a whole application.</summary>
    public IReadOnlySet<int> ApplicationSlots => Applications.Select(one => one.Slot).OfType<int>().ToHashSet();

    /// <summary>The groups whose commands fail across shards.</summary>
    public IReadOnlyList<SlotGroup> Required { get; }

    /// <summary>The groups of <c>MSET</c>s, which are atomic only within a shard.</summary>
    public IReadOnlyList<SlotGroup> Atomic { get; }

    /// <summary>True if the user may not see the prefixes of keys.</summary>
    public bool HidesPrefixes { get; private init; }

    /// <summary>Takes a survey. Repeats it for up to ten seconds while the cluster is not ready, or a leader says "not now".</summary>
    /// <param name="client">Reaches the cluster.</param>
    /// <param name="view">The cluster as it was seen last.</param>
    /// <param name="clock">The clock for the wait.</param>
    /// <param name="isReady">Returns true if a view has the owners and leaders that the plan needs.</param>
    /// <param name="isNeeded">Returns true for a shard that may give or get slots.</param>
    /// <returns>The latest view, and its survey. Ask <see cref="WhyFailed"/> before you rely on it.</returns>
    public static async Task<(ClusterView View, SlotSurvey Survey)> AwaitAsync(
        ClusterClient client, ClusterView view, TimeProvider clock, Func<ClusterView, bool> isReady, Func<ShardJson, bool> isNeeded)
    {
        long began = clock.GetTimestamp();
        while (true)
        {
            bool isLate = clock.GetElapsedTime(began) >= MaxWait;
            if (isLate || isReady(view))
            {
                SlotSurvey survey = await TakeAsync(client, view).ConfigureAwait(false);
                bool mayImprove = view.Shards.Where(isNeeded)
                    .Any(shard => survey.answers.GetValueOrDefault(shard.Shard).Reply is { IsForNow: true });
                if (isLate || !mayImprove) return (view, survey);
            }

            await Task.Delay(PollInterval, clock).ConfigureAwait(false);
            Reply reply = await client.GetAsync("/cluster", CancellationToken.None).ConfigureAwait(false);
            if (reply.IsSuccess && reply.Read(Wire.Default.ShardJsonArray) is { } shards) view = new ClusterView(shards);
        }
    }

    /// <summary>Says why the leader of a shard has not answered. Returns null if it has, or if the shard has no leader.</summary>
    public string? WhyFailed(string shard) => answers.GetValueOrDefault(shard) is ({ } reply, null)
        ? "nothing was moved, "
            + $"because shard {ClusterView.Short(shard)} does not report its memory use or which slots are used together: {reply.Words}"
        : null;

    /// <summary>Asks the shards that have a leader.</summary>
    private static async Task<SlotSurvey> TakeAsync(ClusterClient client, ClusterView view)
    {
        string[] shards = [.. view.Shards.Where(shard => shard.Leader.Length > 0).Select(shard => shard.Shard)];
        Dictionary<string, (Reply, MovesJson?)> answers = [];
        bool hidesPrefixes = false;
        foreach (string shard in shards)
        {
            Reply reply = await AskAsync(shard, "&report=true&prefixes=true").ConfigureAwait(false);
            hidesPrefixes |= reply.Status == 403;
            if (reply.Status == 403) reply = await AskAsync(shard, "&report=true").ConfigureAwait(false);
            answers[shard] = (reply, reply.IsSuccess ? reply.Read(Wire.Default.MovesJson) : null);
        }

        return new SlotSurvey(view, answers) { HidesPrefixes = hidesPrefixes };

        Task<Reply> AskAsync(string shard, string more) => client.GetAsync($"/cluster/moves?shard={shard}{more}", CancellationToken.None);
    }

    /// <summary>Returns the report of a shard; null if it has no leader, or does not answer.</summary>
    public SlotReportJson? ReportOf(string shard) => answers.GetValueOrDefault(shard).Moves?.Report;

    /// <summary>Returns the memory of a slot in bytes; 0 if its owner has no report.</summary>
    public long BytesOf(int slot) => slotBytes[slot];

    private static SlotGroup[] Merge(IEnumerable<GroupJson> reported)
    {
        var merged = new SlotGroups();
        List<(int First, GroupJson Group)> parts = [];
        foreach (GroupJson group in reported)
        {
            int[] slots = [.. SlotRanges.Slots(group.Slots)];
            foreach (int slot in slots) merged.Unite(slots[0], slot);
            if (slots.Length > 0) parts.Add((slots[0], group));
        }

        ILookup<int, GroupJson> byRoot = parts.ToLookup(part => merged.RootOf(part.First), part => part.Group);
        return
        [
            .. merged.Groups().Select(slots => new SlotGroup(
                slots,
                byRoot[slots[0]].Any(part => part.Growing),
                [.. byRoot[slots[0]].SelectMany(part => part.Commands ?? [])],
                [.. byRoot[slots[0]].SelectMany(part => part.Prefixes ?? [])])
            {
                Applications = [.. byRoot[slots[0]].Select(part => part.Application).OfType<string>()],
            }),
        ];
    }
}
