using Gache.Cluster.Routing;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Xunit;

namespace Gache.Node.Tests.Requests;

/// <summary>All slots of a node's own shard go one way, even those that only gossip knows of (P14).</summary>
public sealed class OwnLeaderTests
{
    [Theory]
    [InlineData(ReplicaRole.Follower, RouteKind.Elsewhere, true)]
    [InlineData(ReplicaRole.Follower, RouteKind.NoLeader, true)]
    [InlineData(ReplicaRole.Candidate, RouteKind.Elsewhere, true)]
    [InlineData(ReplicaRole.Learner, RouteKind.Elsewhere, true)]
    [InlineData(ReplicaRole.Leader, RouteKind.NoLeader, false)]
    [InlineData(ReplicaRole.Outside, RouteKind.Elsewhere, false)]
    public void A_slot_that_the_log_lacks_goes_where_the_other_slots_of_the_shard_go(ReplicaRole role, RouteKind kind, bool isOwn)
    {
        ReplicaStatus status = Statuses.Leading() with { Role = role };
        Assert.Equal(isOwn, Router.GoesToOwnLeader(new SlotRoute(kind, null, status.Shard.ToString()), status));
        Assert.False(Router.GoesToOwnLeader(new SlotRoute(kind, null, new ShardId(6).ToString()), status));
    }
}
