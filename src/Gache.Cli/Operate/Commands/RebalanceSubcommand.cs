using System.CommandLine;
using System.Globalization;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Balance;
using Gache.Cli.Operate.View;
using Gache.Primitives;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster rebalance</c>.</summary>
internal static class RebalanceSubcommand
{
    private const int MaxWeight = 1_000;
    private const int MaxRanges = 8;
    private const int RangesOfScattered = 8; // ranges per shard, on average
    private const int UnevenPercent = 30; // between the fullest and the emptiest shard

    public static Command Create(ClusterCommand common)
    {
        var drain = new Option<string[]>("--drain")
        {
            HelpName = "SHARD",
            Description = "Moves all slots away from this shard. To remove the shard, see gache cluster retire. You can repeat this option",
        };
        var weight = new Option<string[]>("--weight")
        {
            HelpName = "SHARD=N",
            Description = $"Sets this shard's weight, from 0 to {MaxWeight}. "
                + "The default is 1, and a shard with weight 2 gets twice the share. You can repeat this option",
        };
        weight.Validators.Add(result =>
        {
            foreach (var token in result.Tokens)
                if (!TryParse(token.Value, out _, out _)) result.AddError($"--weight '{token.Value}' is not valid: give SHARD=N, with N from 0 to {MaxWeight}");
        });
        var tidy = new Option<bool>("--tidy")
        {
            Description = "Gives each shard one contiguous range of slots, even if that takes many moves",
        };
        var keepLeaders = new Option<bool>("--keep-leaders") { Description = "Does not spread the leaders over the hosts" };
        var by = new Option<string?>("--by")
        {
            HelpName = "slots|memory",
            Description = "What to balance: the number of slots (the default), or the percentage of memory that each shard uses",
        };
        Option<bool> split = MoveSubcommand.SplitOption();
        Command command = common.Acting(
            "rebalance",
            "Spreads the slots evenly over the shards, and the leaders over the hosts. It moves as few slots as possible. "
            + "--weight applies only to this run",
            async (parse, client, view) =>
            {
                (view, SlotSurvey survey) =
                    await SlotSurvey.AwaitAsync(client, view, common.Clock, IsWhole, static _ => true).ConfigureAwait(false);
                int moving = (await ClusterCommand.MovesAsync(client).ConfigureAwait(false))?.Left ?? 0;
                SpreadGoal goal = parse.GetValue(tidy) ? SpreadGoal.Ranges : GoalOf(parse.GetValue(by))!.Value;
                string[] drained = parse.GetValue(drain) ?? [], weighted = parse.GetValue(weight) ?? [];
                Plan plan = Rebalance(view, survey, moving, drained, weighted, goal, parse.GetValue(split));
                plan = MoveSubcommand.Review(view, survey, plan);
                return parse.GetValue(keepLeaders) ? plan : await LeaderSpread.AddAsync(client, view, plan).ConfigureAwait(false);
            },
            by, drain, weight, tidy, split, keepLeaders);
        command.Validators.Add(result =>
        {
            SpreadGoal? goal = GoalOf(result.GetResult(by)?.Tokens is [.., var token] ? token.Value : null);
            if (goal is null) result.AddError("--by must be slots or memory");
            else if (goal == SpreadGoal.Memory && result.GetResult(tidy) is { Implicit: false })
                result.AddError("--tidy balances the number of slots, so it cannot be combined with --by memory");
        });
        return command;
    }

    private static SpreadGoal? GoalOf(string? text) => TypedText.Clean(text ?? "slots").ToUpperInvariant() switch
    {
        "SLOTS" => SpreadGoal.Slots,
        "MEMORY" => SpreadGoal.Memory,
        _ => null,
    };

    /// <summary>Returns true if all slots have an owner and all shards a leader. A node that has just started knows only a part.</summary>
    private static bool IsWhole(ClusterView view) => !view.Owners().Contains(null) && view.Shards.All(shard => shard.Leader.Length > 0);

    /// <summary>Returns the plan that gives each shard its share.</summary>
    private static Plan Rebalance(
        ClusterView view, SlotSurvey survey, int onTheirWay, string[] drained, string[] weighted, SpreadGoal goal, bool splits)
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
                return Plan.Refused($"shard {ClusterView.Name(shard)} has no leader now, so its slots cannot be moved: start its nodes. "
                    + "If all their data directories are lost, see gache cluster adopt --help");
            weights[shard.Shard] = 0;
        }

        ShardLoad[] loads =
        [
            .. view.Shards.Except(leaderless).Select(shard => new ShardLoad(shard.Shard, weights[shard.Shard], ClusterView.SlotsOf(shard))
            {
                LimitBytes = survey.ReportOf(shard.Shard)?.MaxStoreBytes ?? 0,
            }),
        ];
        if (loads.All(load => load.Weight == 0)) return Plan.Refused($"no shard would be left to own the slots{(leaderless.Length > 0 ? $"; {WordsOfLeaderless(leaderless)}" : "")}");

        if (goal == SpreadGoal.Memory && Array.Find(loads, load => load.LimitBytes == 0) is { } silent)
        {
            return Plan.Refused(survey.WhyFailed(silent.Id)
                ?? $"shard {ClusterView.Short(silent.Id)} does not report the memory of its slots");
        }

        SlotSpread spread = SlotSpread.Plan(loads, splits ? [] : survey.Required, goal, survey.BytesOf, survey.ApplicationSlots);
        IReadOnlyList<PlannedMove> transfers = spread.Moves;
        string[] linked = [.. LinkText.OfLeft(spread, survey)];
        if (transfers.Count == 0 && spread.Stuck.Count > 0)
        {
            const string Words = "nothing was moved, because commands that use several slots would fail after the move. "
                + "Give the keys of each such command the same {tag}, or add --split";
            return Plan.Refused(Words) with { Findings = linked };
        }

        int[] holes = [.. view.Owners().Index().Where(slot => slot.Item is null).Select(slot => slot.Index)];
        string unowned = string.Create(
            CultureInfo.InvariantCulture, $"slots {SlotRanges.Text(holes, MaxRanges)} ({holes.Length}) have no owner and cannot be moved: start a new shard with them (--cluster-slot)");
        string? scattered = goal != SpreadGoal.Slots ? null : WordsOfScattered(loads, survey.ApplicationSlots.Count);
        if (transfers.Count == 0)
        {
            string even = holes.Length == 0
                ? $"every shard has its share{(goal == SpreadGoal.Memory ? " of the memory, to the nearest slot" : "")}: "
                    + "there is nothing to move"
                : $"every shard has its share of the assigned slots: there is nothing to move; {unowned}";
            if (leaderless.Length > 0) even = $"{WordsOfLeaderless(leaderless)}; apart from that, {even}";
            if (onTheirWay > 0) even = $"{even}; {WordsOfMoves(onTheirWay)}";
            if (goal != SpreadGoal.Memory && IsMemoryUneven(loads, survey)) even = $"{even}; memory is uneven, so try --by memory";
            if (scattered is not null) even = $"{even}; {scattered}";

            // The missing part of the cluster may need moves, so a script must not take this for success.
            return (IsWhole(view) ? Plan.Nothing(even) : Plan.Refused(even)) with { Findings = linked };
        }

        int[] shares = [.. loads.Select(load => load.Slots.Count + transfers.Sum(move => GainOf(load.Id, move)))];
        IEnumerable<string> before = loads.Select((load, i) =>
            string.Create(CultureInfo.InvariantCulture, $"shard {ClusterView.Short(load.Id)} has {load.Slots.Count} slots and will have {shares[i]}"));
        if (weighted.Length + drained.Length > 0) before = before.Append("--weight and --drain apply only to this run: the next rebalance without them spreads the slots evenly again");
        if (leaderless.Length > 0) before = before.Append(WordsOfLeaderless(leaderless));
        if (onTheirWay > 0) before = before.Append(WordsOfMoves(onTheirWay));
        if (holes.Length > 0) before = before.Append(unowned);
        if (scattered is not null) before = before.Append(scattered);
        return MoveSubcommand.Carry(view, [.. transfers], before.Concat(linked));
    }

    private static int GainOf(string shard, PlannedMove move) =>
        move.To == shard ? move.Slots.Count : move.From == shard ? -move.Slots.Count : 0;

    private static bool IsMemoryUneven(ShardLoad[] loads, SlotSurvey survey)
    {
        IEnumerable<SlotReportJson> reports = loads.Select(load => survey.ReportOf(load.Id)).OfType<SlotReportJson>();
        long[] percents = [.. reports.Select(report => ShardMemory.PercentOf(report.StoreBytes, report))];
        return percents.Length > 0 && percents.Max() - percents.Min() >= UnevenPercent;
    }

    private static string WordsOfMoves(int count) => string.Create(
        CultureInfo.InvariantCulture, $"{count} {(count == 1 ? "slot is" : "slots are")} moving to another shard: rebalance again when gache cluster show lists no moving slots");

    private static string WordsOfLeaderless(ShardJson[] leaderless) =>
        string.Join("; ", leaderless.Select(shard => $"shard {ClusterView.Name(shard)} has no leader now and is left out: "
            + "rebalance again when it has a leader"));

    /// <summary>Returns a line that says what scattered slots cost and how to tidy them, or null if they are not scattered.</summary>
    private static string? WordsOfScattered(ShardLoad[] loads, int applications)
    {
        int ranges = RebalancePlanner.RangesOf(loads);
        int ofApplications = 2 * Math.Min(applications, SlotSpread.MaxWeighed); // each may cut a range
        if (ranges - ofApplications <= RangesOfScattered * loads.Length) return null;
        int moves = RebalancePlanner.Tidy(loads).Sum(transfer => transfer.Slots.Count);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"the slots are scattered: {loads.Length} shards have {ranges} slot ranges, which slows down listings and watches of many "
            + $"keys. To give each shard one range, run gache cluster rebalance --tidy, which moves {moves} slots");
    }

    private static bool TryParse(string text, out string shard, out int weight)
    {
        int equals = text.LastIndexOf('=');
        shard = equals > 0 ? text[..equals] : "";
        weight = 0;
        return equals > 0 && int.TryParse(text.AsSpan(equals + 1), NumberStyles.None, CultureInfo.InvariantCulture, out weight) && weight <= MaxWeight;
    }
}
