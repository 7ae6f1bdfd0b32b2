using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.Commands;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Act;

/// <summary>The removal of a member.</summary>
/// <param name="Shard">The id of its shard.</param>
/// <param name="Member">The member as it was last seen.</param>
/// <param name="Request">The request that removes it. It may be repeated.</param>
/// <param name="Staying">The API addresses of the members that stay.</param>
internal sealed record Removal(string Shard, MemberJson Member, Request Request, IReadOnlyList<string> Staying)
{
    /// <summary>Creates the removal of <paramref name="member"/>. The request names the shard, because a node of another shard may no longer know its members.</summary>
    public static Removal Of(ShardJson shard, MemberJson member) => new(
        shard.Shard,
        member,
        Request.Post(MemberSubcommands.Path, new MembersRequest(Remove: member.Id, Shard: shard.Shard), Wire.Default.MembersRequest),
        [.. shard.Members.Where(other => other.Id != member.Id && other.Api is { Length: > 0 }).Select(other => other.Api!)]);

    /// <summary>The member's name for the user.</summary>
    public string Name => ClusterView.Name(Member);
}
