using Gache.Raft.Tests.Harness;
using Xunit;

namespace Gache.Raft.Tests;

/// <summary>Election times follow the round trip, and two nodes that miss the leader together do not split the votes.</summary>
public sealed class SlowNetworkTests
{
    private const int Seeds = 60;

    [Theory]
    [InlineData(3, 16, false)]
    [InlineData(3, 32, false)]
    [InlineData(5, 32, false)]
    [InlineData(3, 16, true)]
    [InlineData(3, 32, true)]
    [InlineData(5, 32, true)]
    public void A_lost_leader_is_replaced_within_eight_round_trips(int nodes, int roundTripTicks, bool isKilled)
    {
        for (int seed = 1; seed <= Seeds; seed++)
        {
            var network = new DelayedGroup(nodes, roundTripTicks, new RaftOptions(), seed);
            int ticks = network.Replace(network.Settle(), isKilled);
            Assert.True(ticks <= (isKilled ? 5 : 8) * roundTripTicks, $"seed {seed} took {ticks} ticks");
        }
    }

    [Theory]
    [InlineData(2, 20)]
    [InlineData(32, 64)]
    [InlineData(36, 72)]
    public void All_nodes_wait_two_round_trips_or_the_least_time(int roundTripTicks, int expectedTicks)
    {
        var network = new DelayedGroup(3, roundTripTicks, new RaftOptions(), seed: 1);
        network.Settle();
        Assert.All(network.Group.Nodes, node => Assert.Equal(expectedTicks, node.Up.MinElectionTicks));
    }

    [Fact]
    public void The_times_return_to_the_least_when_the_network_is_quick_again()
    {
        var network = new DelayedGroup(3, roundTripTicks: 32, new RaftOptions(), seed: 1);
        network.Settle();
        network.RoundTripTicks = 2;
        network.Run(100);
        Assert.All(network.Group.Nodes, node => Assert.Equal((20, 40), (node.Up.MinElectionTicks, node.Up.MaxElectionTicks)));
    }

    [Fact]
    public void A_longer_least_time_lets_a_leader_be_silent_for_longer()
    {
        var network = new DelayedGroup(3, roundTripTicks: 2, new RaftOptions().WithElectionTicks(150), seed: 1);
        Assert.InRange(network.Replace(network.Settle(), isKilled: false), 130, 320);
    }

    /// <summary>A group whose messages take half a round trip, and whose disks take no time.</summary>
    private sealed class DelayedGroup
    {
        private readonly PriorityQueue<Parcel, (int Tick, int Order)> underWay = new();
        private int now;
        private int sent;

        public DelayedGroup(int nodes, int roundTripTicks, RaftOptions options, int seed)
        {
            (RoundTripTicks, Group) = (roundTripTicks, new Group(nodes, options, number => new Random((seed * 10) + number)));
            Group.FastDisks.UnionWith(Group.Nodes);
            Group.Found(nodes);
        }

        public Group Group { get; }

        public int RoundTripTicks { get; set; }

        private IEnumerable<GroupNode> Live => Group.Nodes.Where(node => node.Core is not null);

        private GroupNode? Leader => Live.FirstOrDefault(node => node.Up.HasCommittedInTerm);

        /// <summary>Returns the leader, after it has measured the network. No node knows the round trip at first.</summary>
        public GroupNode Settle()
        {
            RunUntilLed();
            Run(3 * RoundTripTicks);
            RunUntilLed();
            Group.Do(Leader!, core => core.Propose(new byte[] { 1 })); // ends its rest
            Run((2 * RoundTripTicks) + 10);
            return Leader!;
        }

        /// <summary>Ends the leader, and returns the ticks until another has committed an entry.</summary>
        public int Replace(GroupNode leader, bool isKilled)
        {
            int began = now;
            Group.Crash(leader);
            Run(RoundTripTicks / 2);
            foreach (GroupNode node in Live.Where(_ => isKilled)) Group.Do(node, core => core.PeerDisconnected(leader.Id));
            RunUntilLed();
            return now - began;
        }

        public void Run(int ticks)
        {
            for (int end = now + ticks; now < end;)
            {
                foreach (Parcel parcel in Group.Pool) underWay.Enqueue(parcel, (now + (RoundTripTicks / 2), sent++));
                Group.Pool.Clear();
                now++;
                foreach (GroupNode node in Live) Group.Do(node, core => core.Tick());
                while (underWay.TryPeek(out _, out (int Tick, int) due) && due.Tick <= now) Group.Deliver(underWay.Dequeue());
            }
        }

        private void RunUntilLed()
        {
            for (int end = now + 5_000; Leader is null; Run(1)) Assert.True(now < end, "no leader was elected");
        }
    }
}
