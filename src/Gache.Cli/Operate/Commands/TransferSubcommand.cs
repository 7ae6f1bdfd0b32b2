using System.CommandLine;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster transfer SHARD [--to NODE]</c>.</summary>
internal static class TransferSubcommand
{
    public static Command Create(ClusterCommand common)
    {
        var shard = new Argument<string>("SHARD") { Description = "The shard that gets a new leader" };
        var to = new Option<string?>("--to") { HelpName = "NODE", Description = "The member that becomes the leader [the member with the longest log]" };
        return common.Acting(
            "transfer", "Makes another member the leader of a shard",
            (parse, _, view) => Transfer(view, parse.GetRequiredValue(shard), parse.GetValue(to)), shard, to);
    }

    private static Plan Transfer(ClusterView view, string name, string? to)
    {
        if (view.Find(name, out ShardJson shard) is { } unknown) return Plan.Refused(unknown);
        string successor = "the member with the longest log";
        string? id = null;
        if (to is not null)
        {
            if (view.Find(to, out (ShardJson Shard, MemberJson Member) node) is { } nobody) return Plan.Refused(nobody);
            if (node.Shard.Shard != shard.Shard) return Plan.Refused($"{ClusterView.Name(node.Member)} is a member of shard {ClusterView.Name(node.Shard)}, not of shard {ClusterView.Name(shard)}");
            if (node.Member.Api == shard.Leader) return Plan.Nothing($"{ClusterView.Name(node.Member)} is the leader already: there is nothing to do");
            (successor, id) = (ClusterView.Name(node.Member), node.Member.Id);
        }

        string leader = shard.Leader.Length > 0 ? $"The current leader is {shard.Leader}" : "The shard has no leader now";
        return new Intention
        {
            Does =
            [
                $"makes {successor} the leader of shard {ClusterView.Name(shard)}. {leader}. Requests wait during the transfer",
            ],
            Needs =
            [
                "a leader in the shard. The new leader must be a voter, and must catch up within an election timeout. "
                + "Otherwise nothing changes",
            ],
            Requests = [Request.Post("/cluster/transfer", new TransferRequest(shard.Shard, id), Wire.Default.TransferRequest)],
        };
    }
}
