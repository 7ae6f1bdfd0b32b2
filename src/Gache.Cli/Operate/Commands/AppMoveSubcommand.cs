using System.CommandLine;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Balance;
using Gache.Cli.Operate.View;
using Gache.Cli.Terminals;
using Gache.Primitives;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache app move NAME SHARD</c>: moves the one slot of an application.</summary>
internal static class AppMoveSubcommand
{
    public static Command Create(Terminal terminal, TimeProvider clock)
    {
        var name = new Argument<string>("NAME") { Description = "The name of the application" };
        var shard = new Argument<string>("SHARD")
        {
            Description = "The shard that gets it: the first digits of its id, or an API address",
        };
        Option<bool> split = MoveSubcommand.SplitOption();
        return new ClusterCommand(terminal, clock).Acting(
            "move", "Moves an application to another shard. Its clients go on during the move",
            async (parse, client, view) =>
            {
                string wanted = TypedText.Clean(parse.GetRequiredValue(name)), to = parse.GetRequiredValue(shard);
                if (view.Find(to, out ShardJson _) is { } unknown) return Plan.Refused(unknown);
                (view, SlotSurvey survey) = await SlotSurvey
                    .AwaitAsync(client, view, clock, static now => now.Shards.All(HasLeader), static _ => true).ConfigureAwait(false);
                return PlanOf(view, survey, wanted, to, parse.GetValue(split));
            },
            name, shard, split);
    }

    private static bool HasLeader(ShardJson shard) => shard.Leader.Length > 0;

    private static Plan PlanOf(ClusterView view, SlotSurvey survey, string name, string to, bool splits)
    {
        if (survey.Applications.FirstOrDefault(one => one.Name == name) is not { } application)
        {
            return Plan.Refused(view.Shards.Select(shard => survey.WhyFailed(shard.Shard)).OfType<string>().FirstOrDefault()
                ?? (view.Shards.Any(HasLeader) ? $"there is no application '{Printable.Line(name)}'. Run gache app list"
                    : "no shard has a leader now: start the nodes, and run the command again"));
        }

        if (application.Slot is not { } slot)
        {
            return Plan.Refused(
                $"{name} cannot move as a whole, because its keys are spread over the slots. gache cluster rebalance moves those");
        }

        Plan plan = MoveSubcommand.Move(view, [slot], to);
        if (plan.Intention is null) return plan.IsRefused ? plan : Plan.Nothing($"{name} is in that shard already: there is nothing to do");

        // Without its leader, the shard cannot tell which other keys are in the slot.
        ShardJson?[] owners = view.Owners();
        if (owners[slot] is { } giver && !HasLeader(giver))
            return Plan.Refused($"shard {ClusterView.Name(giver)} has no leader now, so {name} cannot be moved: start its nodes");

        SlotGroup[] parted =
        [
            .. survey.Required.Where(group => !splits && group.Slots.Contains(slot) && group.Slots.Count(IsInSameShard) > 1),
        ];
        if (parted.Length == 0) return MoveSubcommand.Review(view, survey, plan);
        string why = $"nothing was moved, because other keys share slot {slot} with {name}, "
            + "and commands on them would fail after the move. To move it anyway, add --split";
        return Plan.Refused(why) with { Findings = [.. LinkText.OfCause(parted, survey)] };

        bool IsInSameShard(int other) => owners[other] == owners[slot];
    }
}
