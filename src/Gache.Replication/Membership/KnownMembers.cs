using Gache.Primitives;
using Gache.Raft.Membership;

namespace Gache.Replication.Membership;

/// <summary>A member's last knowledge about its shard.</summary>
/// <param name="Term">The term at that time.</param>
/// <param name="Configuration">The members.</param>
internal sealed record KnownMembers(ulong Term, Configuration Configuration)
{
    /// <summary>Returns true if there are other voters, which may have the data that this member cannot read.</summary>
    public bool HasOtherVoters(NodeId own) => Configuration.Voters.Any(voter => voter != own);
}
