using System.CommandLine;
using System.Globalization;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Balance;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster rebalance</c>.</summary>
internal static class RebalanceSubcommand
{
    private const int MaxWeight = 1_000;
    private const int MaxRanges = 8;
    private const int RangesOfScattered = 8; // ranges per shard, on average

    public static Command Create(ClusterCommand common)
    {
        var drain = new Option<string[]>("--drain") { HelpName = "SHARD", Description = "Moves all slots away from this shard. To remove it, see gache cluster retire. You can repeat this option" };
        var weight = new Option<string[]>("--weight")
        {
            HelpName = "SHARD=N",
            Description = $"Gives this shard N times the share of a shard without a weight. N is 0 to {MaxWeight}. You can repeat this option",
        };
        weight.Validators.Add(result =>
        {
            foreach (var token in result.Tokens)
                if (!TryParse(token.Value, out _, out _)) result.AddError($"--weight '{token.Value}' is not valid: give SHARD=N, with N from 0 to {MaxWeight}");
        });
        var tidy = new Option<bool>("--tidy") { Description = "Gives each shard its share in one range of slots, even if that takes many moves" };
        var keepLeaders = new Option<bool>("--keep-leaders") { Description = "Does not spread the leaders over the hosts" };
        return common.Acting(
            "rebalance",
            "Spreads the slots evenly over the shards, with as few moves as possible, and the leaders over the hosts. "
            + "The cluster does not remember weights",
            async (parse, client, view) =>
            {
                int moving = (await ClusterCommand.MovesAsync(client).ConfigureAwait(false))?.Left ?? 0;
                Plan plan = Rebalance(view, moving, parse.GetValue(drain) ?? [], parse.GetValue(weight) ?? [], parse.GetValue(tidy));
                plan = await MoveSubcommand.WarnAsync(client, view, plan).ConfigureAwait(false);
                return parse.GetValue(keepLeaders) ? plan : await LeaderSpread.AddAsync(client, view, plan).ConfigureAwait(false);
            },
            drain, weight, tidy, keepLeaders);
    }

    /// <summary>Returns the plan that gives each shard its share.</summary>
    private static Plan Rebalance(ClusterView view, int onTheirWay, string[] drained, string[] weighted, bool tidies)
    {
        // A shard without a leader neither gives nor receives slots. Moves planned for it would wait, perhaps forever.
        ShardJson[] leaderless = [.. view.Shards.Where(shard => shard.Leader.Length == 0)];
        var weights = view.Shards.ToDictionary(shard => shard.Shard, _ => 1);
        foreach (string text in weighted)
        {
            if (!TryParse(text, out string name, out int weight)) return Plan.Refused($"'{text}' is not a valid weight: give SHARD=N");
            if (view.Find(name, out ShardJson shard) is { } unknown) return Plan.Refused(unknown);
            weights[shard.Shard] = weight;
        }

        foreach (string name in drained)
        {
            if (view.Find(name, out ShardJson shard) is { } unknown) return Plan.Refused(unknown);
            if (shard.Leader.Length == 0)
                return Plan.Refused($"shard {ClusterView.Name(shard)} has no leader now, so its slots cannot leave it: start its nodes. If all their folders are lost, see gache cluster adopt --help");
            weights[shard.Shard] = 0;
        }

        ShardLoad[] loads = [.. view.Shards.Except(leaderless).Select(shard => new ShardLoad(shard.Shard, weights[shard.Shard], ClusterView.SlotsOf(shard)))];
        if (loads.All(load => load.Weight == 0)) return Plan.Refused($"no shard would be left to own the slots{(leaderless.Length > 0 ? $"; {WordsOfLeaderless(leaderless)}" : "")}");

        IReadOnlyList<PlannedMove> transfers = tidies ? RebalancePlanner.Tidy(loads) : RebalancePlanner.Plan(loads);
        int[] holes = [.. view.Owners().Index().Where(slot => slot.Item is null).Select(slot => slot.Index)];
        string unowned = string.Create(
            CultureInfo.InvariantCulture, $"slots {SlotRanges.Text(holes, MaxRanges)} ({holes.Length}) have no owner and cannot be moved: start a new shard with them (--cluster-slot)");
        string? scattered = tidies ? null : WordsOfScattered(loads);
        if (transfers.Count == 0)
        {
            string even = holes.Length == 0
                ? "every shard has its share: there is nothing to move"
                : $"every shard has its share of the slots that are owned: there is nothing to move; {unowned}";
            if (leaderless.Length > 0) even = $"{WordsOfLeaderless(leaderless)}; apart from that, {even}";
            if (onTheirWay > 0) even = $"{even}; {WordsOfMoves(onTheirWay)}";
            return Plan.Nothing(scattered is null ? even : $"{even}; {scattered}");
        }

        int[] shares = RebalancePlanner.Shares(loads);
        IEnumerable<string> before = loads.Select((load, i) =>
            string.Create(CultureInfo.InvariantCulture, $"shard {ClusterView.Short(load.Id)} has {load.Slots.Count} slots and will have {shares[i]}"));
        if (weighted.Length + drained.Length > 0) before = before.Append("--weight and --drain count this time only: the next rebalance without them spreads the slots evenly again");
        if (leaderless.Length > 0) before = before.Append(WordsOfLeaderless(leaderless));
        if (onTheirWay > 0) before = before.Append(WordsOfMoves(onTheirWay));
        if (holes.Length > 0) before = before.Append(unowned);
        if (scattered is not null) before = before.Append(scattered);
        return MoveSubcommand.Carry(view, [.. transfers], before);
    }

    private static string WordsOfMoves(int count) => string.Create(
        CultureInfo.InvariantCulture, $"{count} {(count == 1 ? "slot is" : "slots are")} moving to another shard: rebalance again when gache cluster show lists no moving slots");

    private static string WordsOfLeaderless(ShardJson[] leaderless) =>
        string.Join("; ", leaderless.Select(shard => $"shard {ClusterView.Name(shard)} has no leader now and is left out: rebalance again when it has one"));

    /// <summary>Returns a line that says what scattered slots cost and how to tidy them, or null if they are not scattered.</summary>
    private static string? WordsOfScattered(ShardLoad[] loads)
    {
        int ranges = RebalancePlanner.RangesOf(loads);
        if (ranges <= RangesOfScattered * loads.Length) return null;
        int moves = RebalancePlanner.Tidy(loads).Sum(transfer => transfer.Slots.Count);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"the slots are scattered: {loads.Length} shards have them in {ranges} ranges, which makes listings and watches of many keys slower; gache cluster rebalance --tidy gives each shard one range, and moves {moves} slots");
    }

    private static bool TryParse(string text, out string shard, out int weight)
    {
        int equals = text.LastIndexOf('=');
        shard = equals > 0 ? text[..equals] : "";
        weight = 0;
        return equals > 0 && int.TryParse(text.AsSpan(equals + 1), NumberStyles.None, CultureInfo.InvariantCulture, out weight) && weight <= MaxWeight;
    }
}
