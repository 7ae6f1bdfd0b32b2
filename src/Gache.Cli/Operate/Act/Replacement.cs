using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Act;

/// <summary>A member to remove, and the new member that takes its place.</summary>
/// <param name="Shard">The id of their shard.</param>
/// <param name="Old">The member to remove, as it was last seen.</param>
/// <param name="Address">The raft address of the new member.</param>
/// <param name="Removal">The request that removes the old member. It may be repeated.</param>
/// <param name="Staying">The API addresses of the members that stay.</param>
internal sealed record Replacement(string Shard, MemberJson Old, string Address, Request Removal, IReadOnlyList<string> Staying)
{
    /// <summary>Returns the new member, or null if it is not listed yet. It may have the old member's address, but not its id.</summary>
    public MemberJson? NewIn(ShardJson shard) => shard.Members.FirstOrDefault(member => member.Raft == Address && member.Id != Old.Id);

    /// <summary>Returns true if the old member is listed.</summary>
    public bool IsOldIn(ShardJson shard) => shard.Members.Any(member => member.Id == Old.Id);

    /// <summary>Returns why a spare cannot be the new member, and what to do instead.</summary>
    public static string DescribeSpare(MemberJson spare, MemberJson old) =>
        $"{ClusterView.Name(spare)} is a spare, and gets a vote only from its shard. Stop or remove {ClusterView.Name(old)}, and a spare "
        + "takes its place after --replace-after. Or name a node that was started without --spare";

    /// <summary>The old member's name for the user.</summary>
    public string OldName => ClusterView.Name(Old);
}
