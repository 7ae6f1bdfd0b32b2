using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Primitives;

namespace Gache.Cli.Operate.Balance;

/// <summary>Tells an operator what a plan means for commands on several slots.</summary>
internal static class LinkText
{
    private const int MaxNamed = 8;
    private const int MaxRanges = 4;

    /// <summary>Returns the lines about the linked slots that a rebalance leaves where they are.</summary>
    public static IEnumerable<string> OfLeft(SlotSpread spread, SlotSurvey survey)
    {
        if (spread.Left.Count == 0) yield break;
        yield return $"does not move {Describe(spread.Left, survey)}";
        foreach (string shard in spread.Stuck)
        {
            string kept = spread.Moves.Any(move => move.From == shard) ? "all its other slots" : "all its slots";
            yield return $"WARNING: shard {ClusterView.Short(shard)} keeps {kept}, because too many of them are used together";
        }

        yield return $"{Cure(spread.Left)}. With --split, these slots move anyway, and such commands then FAIL";
    }

    /// <summary>Returns the lines about the groups that keep a slot from moving.</summary>
    public static IEnumerable<string> OfCause(IReadOnlyList<SlotGroup> groups, SlotSurvey survey) =>
        [$"the move would separate {Describe(groups, survey)}", Cure(groups)];

    /// <summary>Returns the warnings about the linked slots that a plan moves.</summary>
    /// <param name="view">The cluster before the moves.</param>
    /// <param name="goal">The target shard of each slot that moves.</param>
    /// <param name="survey">The links.</param>
    public static IEnumerable<string> OfMoved(ClusterView view, IReadOnlyDictionary<int, string> goal, SlotSurvey survey)
    {
        ShardJson?[] owners = view.Owners();
        ShardJson[] givers = [.. goal.Keys.Select(slot => owners[slot]).OfType<ShardJson>().Distinct()];
        HashSet<string?> divided = [.. givers.Where(giver => EndApart(ClusterView.SlotsOf(giver))).Select(giver => giver.Shard)];
        SlotGroup[] parted = [.. survey.Required.Where(IsParted)];
        SlotGroup[] whole = [.. survey.Required.Where(group => !IsParted(group) && PartsOf(group).Any(part => part.Any(goal.ContainsKey)))];
        HashSet<string?> homes = [.. parted.SelectMany(PartsOf).Select(part => part.Key)];
        int[] leaving = [.. goal.Keys.Where(slot => homes.Contains(owners[slot]?.Shard))];
        if (parted.Length > 0 && survey.ApplicationSlots.IsSupersetOf(leaving) && !parted.SelectMany(PartsOf).Any(EndApart))
        {
            yield return $"WARNING: {Describe(parted, survey)} stay together. But about {leaving.Length} in 16,384 of their future keys "
                + "will be in the slots that move, and commands on those keys FAIL";
        }
        else if (parted.Length > 0)
        {
            yield return $"WARNING: this plan separates {Describe(parted, survey)}. Such commands FAIL from then on";
        }

        if (whole.Length > 0)
        {
            yield return $"WARNING: this plan moves {Describe(whole, survey)}. Slots that are used together move to the same shard, "
                + "but one at a time. Such commands FAIL until all of these slots have moved. First stop the clients that send them";
        }

        if (parted.Length + whole.Length > 0) yield return Cure([.. parted, .. whole]);
        if (survey.Atomic.Where(IsParted).ToArray() is { Length: > 0 } sets)
        {
            yield return $"WARNING: MSETs lose their atomicity, because this plan separates {Describe(sets, survey)}. "
                + "These MSETs still work, but are atomic only within each shard. Keys with the same {tag} always stay together";
        }

        IEnumerable<IGrouping<string?, int>> PartsOf(SlotGroup group) =>
            group.Slots.GroupBy(slot => owners[slot]?.Shard).Where(part => part.Count() > 1);

        bool IsParted(SlotGroup group) => PartsOf(group).Any(part => group.IsGrowing ? divided.Contains(part.Key) : EndApart(part));

        bool EndApart(IEnumerable<int> slots) => slots.Select(slot => goal.GetValueOrDefault(slot)).Distinct().Count() > 1;
    }

    private static string Describe(IReadOnlyList<SlotGroup> groups, SlotSurvey survey)
    {
        int[] slots = [.. groups.SelectMany(group => group.Slots).Order()];
        SlotGroup[] largest = [.. groups.OrderByDescending(group => group.Slots.Length)];
        string prefixes = survey.HidesPrefixes ? "shown only to a user who may read all keys"
            : List(largest.SelectMany(group => group.Prefixes).Select(prefix => $"\"{prefix}\""));
        string[] applications = [.. largest.SelectMany(group => group.Applications).Select(Printable.Line)];
        string keys = applications.Length == 0 ? $"key prefixes: {prefixes}"
            : $"applications: {List(applications)}{(largest.Any(group => group.Prefixes.Length > 0) ? $"; key prefixes: {prefixes}" : "")}";
        return $"{slots.Length} slots that multi-key commands have used together in the last month ({SlotRanges.Text(slots, MaxRanges)}; "
            + $"commands: {List(largest.SelectMany(group => group.Commands))}; {keys})";
    }

    private static string Cure(IReadOnlyList<SlotGroup> groups) =>
        (groups.Any(group => group.IsGrowing) ? "These commands keep using new key names, so their next key may be in any slot. " : "")
        + "To fix this, give the keys of one command the same {tag}, as in {jobs}:waiting and {jobs}:17. "
        + "Job queues and session stores have a setting for such a prefix. New key names without a tag can still land in different shards";

    private static string List(IEnumerable<string> names) => names.Distinct().ToArray() switch
    {
        [] => "not recorded",
        var all => string.Join(", ", all.Take(MaxNamed)) + (all.Length > MaxNamed ? " and more" : ""),
    };
}
