using System.CommandLine;
using System.Globalization;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Gache.Primitives;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommands <c>gache cluster add</c> and <c>remove</c>, which change the members of a shard.</summary>
internal static class MemberSubcommands
{
    /// <summary>The API path for both.</summary>
    public const string Path = "/cluster/members";

    /// <summary>Describes what a node needs before it can become a member.</summary>
    public const string WaitingNode =
        "a new node running at this address. Start it with an empty data directory. "
        + "Set --raft-addr to this address, and --raft-join to the address of a live member";

    public static Command Add(ClusterCommand common)
    {
        Argument<string> address = Address.Argument("HOST:RAFTPORT", "Raft address of the new member");
        var to = new Option<string?>("--to") { HelpName = "SHARD", Description = "The shard that gets the new member [the shard of the node at --at]" };
        return common.Acting(
            "add", "Adds a member to a shard",
            (parse, at, view) => Add(view, at, parse.GetRequiredValue(address), parse.GetValue(to)), address, to);
    }

    public static Command Remove(ClusterCommand common)
    {
        Argument<string> node = NodeArgument("The member to remove");
        return common.Acting("remove", "Removes a member from its shard", (parse, _, view) => Remove(view, parse.GetRequiredValue(node)), node);
    }

    /// <summary>Returns the argument that names the member to remove.</summary>
    public static Argument<string> NodeArgument(string description) => new("NODE") { Description = description };

    private static Plan Add(ClusterView view, string at, string address, string? to)
    {
        string where = $"the shard of the node at {at}";
        string? named = null;
        ShardJson shard;
        if (to is not null)
        {
            if (view.Find(to, out shard) is { } unknown) return Plan.Refused(unknown);
            if (shard.Leader.Length == 0) return Plan.Refused($"shard {ClusterView.Name(shard)} has no leader now, so it cannot add a member: start its nodes, or wait until it has a leader");
            (where, named) = ($"shard {ClusterView.Name(shard)}", shard.Shard);
        }
        else if (view.Find(view.Source?.Api ?? at, out shard) is null)
        {
            where = $"shard {ClusterView.Name(shard)}";
        }

        if (view.Members.FirstOrDefault(pair => pair.Member.Raft == address) is { Member: { } known } found)
            return Plan.Refused($"{address} is {ClusterView.Name(known)}, already a member of shard {ClusterView.Name(found.Shard)}. To put a new node in its place, see gache cluster replace --help");
        return new Intention
        {
            Does =
            [
                $"adds the node at {address} to {where} as a learner. "
                + "The node becomes a voter when it has caught up, unless it was started with --spare",
            ],
            Needs = [WaitingNode, "a majority of the current voters, to commit the change"],
            Requests = [Request.Post(Path, new MembersRequest(Add: address, Shard: named), Wire.Default.MembersRequest)],
        };
    }

    private static Intention RemoveDropped(ShardJson shard, NodeId node) => new()
    {
        Does =
        [
            $"removes former member {node} from shard {ClusterView.Name(shard)}. "
            + "That member cannot rejoin, and its address can be used again",
        ],
        Needs = ["the id must belong to a member that this shard has already dropped as unresponsive"],
        Requests = [Request.Post(Path, new MembersRequest(Remove: node.ToString(), Shard: shard.Shard), Wire.Default.MembersRequest)],
    };

    private static Plan Remove(ClusterView view, string name)
    {
        if (view.Find(name, out (ShardJson Shard, MemberJson Member) node) is { } unknown)
        {
            return NodeId.TryParse(name, out NodeId id) && view.Source?.Api is { } at && view.Find(at, out ShardJson own) is null
                ? RemoveDropped(own, id)
                : Plan.Refused(unknown);
        }

        string who = $"{ClusterView.Name(node.Member)}, {ClusterView.RoleOf(node.Member)}";
        List<string> does = [$"removes {who}, from shard {ClusterView.Name(node.Shard)}; that node is then no longer a replica"];
        int voters = node.Shard.Members.Count(IsVoter);
        if (voters > 1 && node.Member.Api is { Length: > 0 } api && api == node.Shard.Leader)
            does.Add("this member is the leader, so it first transfers leadership to another voter. The new leader then removes it. "
                + "Requests wait during the transfer");
        if (IsVoter(node.Member)) does.Add(Left(voters - 1, voters));
        foreach (MemberJson silent in node.Shard.Members.Where(one => IsVoter(one) && one.Reachable == false && one.Id != node.Member.Id))
            does.Add($"voter {ClusterView.Name(silent)} does not answer, so the shard already has a failed voter");
        int members = node.Shard.Members.Count(static one => IsVoter(one) || one.Reachable != false);
        if (IsVoter(node.Member) && node.Shard.Size is { } size) does.Add(DescribeSize(size, members - 1));
        List<string> needs = ["a majority of the current voters, and a majority of the voters that remain"];
        if (IsVoter(node.Member) && voters == 1)
        {
            needs.Add("another voter, because the shard would be lost without its only voter. "
                + "Add a member first, or move the shard's slots away (rebalance --drain) and stop the node");
        }
        return new Intention { Does = does, Needs = needs, Requests = [], Removal = Removal.Of(node.Shard, node.Member) };
    }

    private static string DescribeSize(int size, int membersLeft) => membersLeft < size
        ? "the shard's target number of voters is reduced, so this member will not be replaced"
        : string.Create(CultureInfo.InvariantCulture, $"the target stays at {size} voters. If a voter is missing, a spare is promoted");

    /// <summary>Returns a line that says how many voters are left, and how many of them may fail.</summary>
    public static string Left(int voters, int before) => string.Create(
        CultureInfo.InvariantCulture, $"{voters} voter{(voters == 1 ? " remains" : "s remain")}; "
            + $"{Failures(voters)} of {voters} can fail without an outage (currently {Failures(before)} of {before})");

    /// <summary>Returns true if the member votes.</summary>
    public static bool IsVoter(MemberJson member) => member.Role is not ("learner" or "outside" or "");

    /// <summary>Returns how many of these voters may fail while a majority remains.</summary>
    private static int Failures(int voters) => Math.Max(0, (voters - 1) / 2);
}
