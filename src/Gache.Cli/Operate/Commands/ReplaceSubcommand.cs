using System.CommandLine;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Act;
using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Commands;

/// <summary>The subcommand <c>gache cluster replace NODE --with HOST:RAFTPORT</c>. It first adds a voter and then removes the old one, so there are never too few.</summary>
/// <remarks>The command stores nothing. It reads the remaining steps from the cluster, so it continues if the same line is typed again.</remarks>
internal static class ReplaceSubcommand
{
    private const string GoesOn = "time for the new member to catch up. "
        + "If this command stops early, run the same command again to continue";

    public static Command Create(ClusterCommand common)
    {
        Argument<string> node = MemberSubcommands.NodeArgument("The member to replace, running or dead");
        Option<string?> with = Address.Option("--with", "HOST:RAFTPORT", "Raft address of the new member");
        with.Required = true;
        return common.Acting(
            "replace", "Replaces a member: adds the new one, waits until it has caught up, and removes the old one",
            (parse, _, view) => Replace(view, parse.GetRequiredValue(node), parse.GetValue(with)!), node, with);
    }

    private static Plan Replace(ClusterView view, string name, string address)
    {
        (ShardJson Shard, MemberJson Member)[] there = [.. view.Members.Where(pair => pair.Member.Raft == address)];
        if (view.Find(name, out (ShardJson Shard, MemberJson Member) old) is { } unknown)
        {
            return there is [var settled] && MemberSubcommands.IsVoter(settled.Member) && !view.Members.Any(pair => ClusterView.Means(pair.Member, name))
                ? Plan.Nothing($"{address} is {ClusterView.Name(settled.Member)}, a voter of shard {ClusterView.Name(settled.Shard)}, and there is no member '{name}' any more: there is nothing to do")
                : Plan.Refused($"{unknown}. If the member has been down for a long time, only its own shard still lists it. "
                    + "In that case, use --at with a node of that shard");
        }

        (ShardJson Shard, MemberJson Member)[] others = [.. there.Where(pair => pair.Member.Id != old.Member.Id)];
        if (others.Any(pair => pair.Shard.Shard != old.Shard.Shard))
            return Plan.Refused($"{address} is {ClusterView.Name(others[0].Member)}, "
                + $"a member of shard {ClusterView.Name(others[0].Shard)}: give a node that has not joined a shard yet");
        bool isSameAddress = old.Member.Raft == address;
        if (isSameAddress && old.Member.Reachable is true)
            return Plan.Refused($"{address} is the address of the old member {ClusterView.Name(old.Member)}, which is still running. "
                + "To reuse the address, stop the old member, and start the new node with an empty data directory");

        MemberJson? present = others.FirstOrDefault().Member;
        Removal going = Removal.Of(old.Shard, old.Member);
        return new Intention
        {
            Does = [.. Steps(old.Shard, old.Member, present, address)],
            Needs =
            [
                .. present is null ? [MemberSubcommands.WaitingNode] : Array.Empty<string>(),
                "a majority of the voters at each step. To remove the old member, the other voters alone must be a majority",
                GoesOn,
            ],
            Requests = present is null ? [Request.Post(MemberSubcommands.Path, new MembersRequest(Add: address, Shard: old.Shard.Shard), Wire.Default.MembersRequest)] : [],
            Replacement = new Replacement(old.Shard.Shard, old.Member, address, going.Request, going.Staying),
        };
    }

    private static IEnumerable<string> Steps(ShardJson shard, MemberJson old, MemberJson? present, string address)
    {
        yield return present is null ? $"adds the node at {address} to shard {ClusterView.Name(shard)} as a learner; it becomes a voter when it has caught up"
            : MemberSubcommands.IsVoter(present) ? $"{address} is {ClusterView.Name(present)}, "
                + $"already a voter of shard {ClusterView.Name(shard)}"
            : present.Spare ? $"{address} is {ClusterView.Name(present)}, already a spare: it replaces the old member as a voter"
            : $"{address} is {ClusterView.Name(present)}, already a learner of shard {ClusterView.Name(shard)}. "
                + "This command waits until it is a voter";
        string what = $"removes {ClusterView.Name(old)}, {ClusterView.RoleOf(old)}, from the shard; that node is then no longer a replica";
        yield return present is not null && MemberSubcommands.IsVoter(present) ? what : $"once the new member is a voter, {what}";

        int before = shard.Members.Count(MemberSubcommands.IsVoter);
        int after = before + (present is null || !MemberSubcommands.IsVoter(present) ? 1 : 0) - (MemberSubcommands.IsVoter(old) ? 1 : 0);
        yield return MemberSubcommands.Left(after, before);
    }
}
