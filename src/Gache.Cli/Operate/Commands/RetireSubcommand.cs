using System.CommandLine;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Balance;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster retire SHARD</c>. It keeps no state: each run takes its stage from the cluster.</summary>
/// <remarks>
/// While the shard runs, its slots move away. After its nodes have stopped, another shard adopts it. To forget its nodes is not enough: the
/// first shard's log names the shard for ever, and a later adoption would wait for its answer.
/// </remarks>
internal static class RetireSubcommand
{
    public static Command Create(ClusterCommand common)
    {
        var shard = new Argument<string>("SHARD")
        {
            Description = "The shard to retire. If the cluster does not list the shard any more, give its full id",
        };
        Option<bool> split = MoveSubcommand.SplitOption();
        return common.Acting(
            "retire",
            "Takes a shard out of the cluster.\n"
            + "The first run moves all its slots to the other shards. Then stop the shard's nodes, and run the command again.",
            (parse, client, view) => PlanAsync(client, view, common.Clock, parse.GetRequiredValue(shard), parse.GetValue(split)),
            shard, split);
    }

    private static async Task<Plan> PlanAsync(ClusterClient client, ClusterView view, TimeProvider clock, string name, bool splits)
    {
        SlotSurvey? survey = null; // only while the shard has slots
        if (view.Find(name, out ShardJson giver) is null && giver.Slots.Length > 0)
        {
            (view, survey) = await SlotSurvey.AwaitAsync(
                client, view, clock, now => now.Shards.Any(one => one.Shard == giver.Shard && one.Leader.Length > 0), static _ => true)
                .ConfigureAwait(false);
        }

        if (view.Find(name, out ShardJson shard) is { } unknown)
        {
            if (!ClusterView.IsId(name)) return Plan.Refused(unknown);
            shard = new ShardJson { Shard = name }; // gossip drops stopped nodes after a while
        }

        ShardJson[] others = [.. view.Shards.Where(other => other.Shard != shard.Shard)];
        ShardJson[] takers = [.. others.Where(other => other.Leader.Length > 0).OrderByDescending(other => other.Founding)];
        if (WhyNever(shard, others) is { } reason) return Plan.Refused(reason);
        if (takers.Length == 0) return Plan.Refused("no other shard has a leader now: start their nodes, and run the command again");

        MovesJson? all = await ClusterCommand.MovesAsync(client).ConfigureAwait(false);
        if (all?.Moves.FirstOrDefault(move => move.To == shard.Shard && move.State != "cleaning") is { } arriving)
        {
            return Plan.Refused($"slots such as {arriving.Slot} are moving to shard {ClusterView.Short(shard.Shard)}: "
                + "wait until the moves are done, or stop them with gache cluster move SLOTS --abort");
        }

        var retirement = new Retirement(shard.Shard, NextSteps(shard, takers[0]));
        if (shard.Leader.Length > 0) return await EmptyAsync(client, view, survey, shard, takers, retirement, splits).ConfigureAwait(false);
        if (shard.Slots.Length > 0)
        {
            return Plan.Refused($"shard {ClusterView.Name(shard)} has no leader now, so its slots cannot be moved: start its nodes. "
                + "If all their data directories are lost, see gache cluster adopt --help");
        }

        return shard.Members.Any(member => member.Reachable is not false)
            ? StillRunning(retirement, shard)
            : Remove(view, shard, takers[0]);
    }

    private static string? WhyNever(ShardJson shard, ShardJson[] others)
    {
        string name = ClusterView.Short(shard.Shard);
        if (others.Length == 0) return $"shard {name} is the only shard, so its keys would have nowhere to go. Add another shard first";
        return shard.Founding
            ? $"shard {name} is the cluster's first shard, and no new shard can join without it. Retire another shard. "
                + "To free the machines of the first shard, replace its members: see gache cluster replace --help"
            : null;
    }

    /// <summary>Returns the plan for a shard that has a leader: its slots leave, or it waits for those that are leaving.</summary>
    private static async Task<Plan> EmptyAsync(
        ClusterClient client, ClusterView view, SlotSurvey? survey, ShardJson shard, ShardJson[] takers, Retirement retirement, bool splits)
    {
        string name = ClusterView.Short(shard.Shard);
        (MovesJson? moves, Reply reply) = await RetireProgress.MovesOfAsync(client, shard.Shard, default).ConfigureAwait(false);
        if (moves is null)
            return Plan.Refused($"shard {name} does not report its slot moves: {reply.Words}. "
                + "If you have just stopped its nodes, wait ten seconds");
        if (moves.Left > 0)
        {
            return new Intention
            {
                Does = [$"waits until the running moves of {moves.Left} slots out of shard {name} are done"],
                Needs = ["a leader in this shard, and in the shards that get its slots"],
                Requests = [],
                Retirement = retirement,
            };
        }

        if (survey is null || shard.Slots.Length == 0) return StillRunning(retirement, shard);
        ShardLoad[] loads =
        [
            new(shard.Shard, 0, ClusterView.SlotsOf(shard)),
            .. takers.Select(taker => new ShardLoad(taker.Shard, 1, ClusterView.SlotsOf(taker))
            {
                Pinned = ClusterView.SlotsOf(taker).ToHashSet(), LimitBytes = survey.ReportOf(taker.Shard)?.MaxStoreBytes ?? 0,
            }),
        ];
        string summary = $"empties shard {name}. Any users and scripts that the shard stores are moved too. "
            + "Keep the shard's nodes running until the moves are done";
        Plan even = PlanBy(SpreadGoal.Slots);
        return even.IsRefused && loads.Skip(1).All(load => load.LimitBytes > 0) ? PlanBy(SpreadGoal.Memory) : even;

        Plan PlanBy(SpreadGoal goal)
        {
            IReadOnlyList<PlannedMove> planned =
                SlotSpread.Plan(loads, splits ? [] : survey.Required, goal, survey.BytesOf, survey.ApplicationSlots).Moves;
            return MoveSubcommand.Review(view, survey, MoveSubcommand.Carry(view, planned, [summary]) with { Retirement = retirement });
        }
    }

    /// <summary>Returns the plan for a shard without slots whose nodes have stopped.</summary>
    private static Plan Remove(ClusterView view, ShardJson shard, ShardJson successor)
    {
        // An adoption would let such slots begin empty.
        int[] holes = [.. view.Owners().Index().Where(slot => slot.Item is null).Select(slot => slot.Index)];
        string name = ClusterView.Short(shard.Shard);
        if (holes.Length > 0)
        {
            return Plan.Refused($"slots {SlotRanges.Text(holes, 8)} have no known owner, and shard {name} may have their keys. "
                + $"Start the nodes of shard {name}, or of the shard that owns these slots");
        }

        return new Intention
        {
            Does =
            [
                $"removes shard {name}, which has no slots, from the cluster. The removal is recorded in shard "
                    + ClusterView.Short(successor.Shard),
                .. shard.Members.Select(member => $"makes every node forget node {ClusterView.Name(member)}"),
            ],
            Needs = ["a leader in every other shard"],
            Requests =
            [
                Request.Post("/cluster/adopt", new AdoptRequest(shard.Shard, successor.Shard), Wire.Default.AdoptRequest),
                .. shard.Members.Select(
                    member => Request.Post("/cluster/forget", new ForgetRequest(member.Id), Wire.Default.ForgetRequest)),
            ],
            Afterwards = _ => $"done: shard {name} is retired. "
                + "Its data directories have the only copy of its history, for point-in-time recovery (--as-of with --raft-dir). "
                + "Keep one of these directories for the time set by --keep-log (one day by default). You can delete the others",
        };
    }

    private static Plan StillRunning(Retirement retirement, ShardJson shard) => Plan.Refused(
        $"shard {ClusterView.Short(retirement.Shard)} has no slots, but cannot be removed yet, because its nodes still seem to be running. "
        + retirement.Advise(shard));

    private static string NextSteps(ShardJson shard, ShardJson staying) =>
        "Remove the shard's addresses from your clients and from --cluster-members. "
        + $"Stop its nodes: {string.Join(", ", shard.Members.Select(ClusterView.Name))}. "
        + $"Ten seconds later, run: gache cluster retire {shard.Shard} --at {staying.Leader}";
}
