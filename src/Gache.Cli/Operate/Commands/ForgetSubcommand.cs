using System.CommandLine;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster forget NODE</c>.</summary>
internal static class ForgetSubcommand
{
    public static Command Create(ClusterCommand common)
    {
        var node = new Argument<string>("NODE")
        {
            Description = "A node that is permanently gone. If no shard lists the node, give its full id",
        };
        return common.Acting(
            "forget", "Makes the cluster forget a node that is permanently gone",
            (parse, _, view) => Forget(view, parse.GetRequiredValue(node)), node);
    }

    private static Plan Forget(ClusterView view, string name)
    {
        string? unknown = view.Find(name, out (ShardJson Shard, MemberJson Member) node);
        if (unknown is not null && !ClusterView.IsId(name)) return Plan.Refused(unknown);

        string id = unknown is null ? node.Member.Id : name;
        string who = unknown is null ? ClusterView.Name(node.Member) : id;
        List<string> does = [$"makes every node forget the addresses and the state of node {who}, and stop trying to reach it"];
        if (unknown is null)
            does.Add($"the node stays a member of shard {ClusterView.Name(node.Shard)}: to remove it, see gache cluster remove --help");
        if (unknown is null && node.Member.Reachable is true)
            does.Add("the node is reachable now, so it will announce itself to the cluster again");
        if (unknown is null && node.Shard.Slots.Length > 0 && node.Shard.Members.All(member => member.Reachable is false))
            does.Add($"all nodes of shard {ClusterView.Name(node.Shard)} are down, so the cluster may also forget which slots it owns. "
                + "First give those slots to another shard: see gache cluster adopt --help");
        return new Intention
        {
            Does = does,
            Needs = ["the node must be stopped. A running node announces itself to the cluster again"],
            Requests = [Request.Post("/cluster/forget", new ForgetRequest(id), Wire.Default.ForgetRequest)],
        };
    }
}
