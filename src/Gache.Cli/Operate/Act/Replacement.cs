using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Commands;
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

    /// <summary>Returns the request that removes the old member and gives its vote to a spare, in one change.</summary>
    public Request SwapWith(MemberJson spare) =>
        Request.Post(MemberSubcommands.Path, new MembersRequest(Remove: Old.Id, Shard: Shard, With: spare.Id), Wire.Default.MembersRequest);

    /// <summary>The old member's name for the user.</summary>
    public string OldName => ClusterView.Name(Old);
}
