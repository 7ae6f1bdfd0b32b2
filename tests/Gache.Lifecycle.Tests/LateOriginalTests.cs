using Gache.Lifecycle.Tests.Bootstrap;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Replication;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>
/// Checks a copy of a member's folder that starts while the member stands still, so that the copy's first question gets no answer.
/// </summary>
public sealed class LateOriginalTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_copy_ends_as_soon_as_the_member_answers(bool isAlone)
    {
        Configuration configuration = isAlone ? new Configuration([OldMember.Three.Members[1]], [new NodeId(2)]) : OldMember.Three;
        await using var world = new ListedWorld(3, seed: 1);
        world.Put(1, OldMember.Disk(2, 2, configuration: configuration));
        world.Put(2, OldMember.Disk(2, 2, configuration: configuration));
        world.Start(2);
        world.Until("the member runs", () => world.Node(2).Replica is { Status: var status } && status.IsLeaderHeard == isAlone);
        world.Cut.Add((1, 2));
        world.Start(1);
        world.Until("the copy runs", () => world.Node(1).Replica is not null);
        world.Pass(TimeSpan.FromSeconds(5));
        world.Cut.Clear();

        world.Until("one of them ends", () => world.Node(1).Ended.IsCompleted || world.Node(2).Ended.IsCompleted);
        Assert.False(world.Node(2).Ended.IsCompleted);
        NodeEnd end = await world.Node(1).Ended;
        Assert.Equal(NodeEndReason.FolderNotUsable, end.Reason);
        Assert.Contains("already runs at n2:8000, and /data is a copy", end.Detail, StringComparison.Ordinal);
    }

    /// <summary>The member moved from n3 to n1. Then the old machine starts again, and its folder says that the member is there.</summary>
    [Fact]
    public async Task The_old_folder_of_a_member_that_has_moved_ends_although_its_address_is_the_one_that_it_knows()
    {
        Member leader = OldMember.Three.Members[1], moved = OldMember.Three.Members[2];
        var old = new Configuration([leader, moved], [leader.Id], learners: [moved.Id]);
        var now = new Configuration([leader, new Member(moved.Id, "n1:7000", "n1:8000")], [leader.Id], learners: [moved.Id]);
        await using var world = new ListedWorld(3, seed: 1);
        world.Put(2, OldMember.Disk(2, 2, configuration: now));
        world.Put(1, OldMember.Disk(1, 3, configuration: now));
        world.Put(3, OldMember.Disk(3, 3, configuration: old));
        foreach (int node in new[] { 2, 1, 3 }) world.Start(node);
        world.Until("the old folder ends", () => world.Node(3).Ended.IsCompleted);
        Assert.Contains("already runs at n1:8000, and /data is a copy", (await world.Node(3).Ended).Detail, StringComparison.Ordinal);
        world.Pass(TimeSpan.FromSeconds(10));
        Assert.False(world.Node(1).Ended.IsCompleted || world.Node(2).Ended.IsCompleted);
    }

    /// <summary>
    /// The only member of a shard moved from n2 to n1 by a copy of its folder. Then its old machine starts again by itself.
    /// </summary>
    [Fact]
    public async Task An_old_machine_that_starts_again_does_not_end_the_lone_member_that_moved()
    {
        var alone = new Configuration([OldMember.Three.Members[1]], [new NodeId(2)]);
        await using var world = new ListedWorld(2, seed: 1);
        world.Put(1, OldMember.Disk(2, 2, configuration: alone));
        world.Put(2, OldMember.Disk(2, 2, configuration: alone));
        world.Start(1);
        world.Until("it leads at its new address", () => world.Node(1).Status.IsLeaderHeard);
        world.Pass(TimeSpan.FromSeconds(5));
        world.Start(2);
        world.Until("the old one leads, too", () => world.Node(2).Status.IsLeaderHeard);
        world.Pass(TimeSpan.FromMinutes(1));
        Assert.False(world.Node(1).Ended.IsCompleted);
    }
}
