using System.Net;
using System.Net.Sockets;
using Gache.Cluster.Calls;
using Gache.Primitives;
using Xunit;

namespace Gache.Cluster.Tests.Calls;

/// <summary>Checks that nodes find each other by a name that they share, such as the name of a service.</summary>
public sealed class SharedNameTests
{
    private static readonly IPAddress First = IPAddress.Loopback;
    private static readonly IPAddress Second = IPAddress.Parse("127.0.0.2");
    private static readonly IPAddress Third = IPAddress.Parse("127.0.0.3");

    [Fact]
    public async Task If_a_name_leads_to_this_node_and_to_another_one_the_other_is_called()
    {
        await using var self = new Port((uint)Calling.Me.Node.Value);
        await using var other = new Port(2, port: PortOf(self), ip: Second);
        for (int calls = 0; calls < 4; calls++)
        {
            await using CallClient client = Client(First, Second);
            Assert.Equal(CallOutcome.Answered, (await client.CallAsync($"both:{PortOf(self)}", CallKind.GossipDigest, new byte[3])).Outcome);
            Assert.Equal(CallOutcome.Answered, (await client.CallAsync($"both:{PortOf(self)}", CallKind.GossipDigest, new byte[3], other.Id)).Outcome);
        }

        Assert.Empty(self.Arrived);
        Assert.Equal(8, other.Arrived.Count);
    }

    [Fact]
    public async Task If_a_name_leads_only_to_this_node_it_answers_itself()
    {
        await using var self = new Port((uint)Calling.Me.Node.Value);
        await using CallClient client = Client(First, Second); // no node listens at the second address
        Assert.Equal(CallOutcome.Answered, (await client.CallAsync($"both:{PortOf(self)}", CallKind.GossipDigest, new byte[3])).Outcome);
    }

    [Fact]
    public async Task The_expected_node_is_found_even_if_others_share_its_name()
    {
        await using var one = new Port(1);
        await using var two = new Port(2, port: PortOf(one), ip: Second);
        await using CallClient client = Client(First, Second);
        Assert.Equal(CallOutcome.Answered, (await client.CallAsync($"both:{PortOf(one)}", CallKind.Grant, new byte[3], two.Id)).Outcome);
        Assert.Empty(one.Arrived);
        CallResult nobody = await client.CallAsync($"both:{PortOf(one)}", CallKind.Forward, new byte[3], new NodeId(3));
        Assert.Equal(CallOutcome.Refused, nobody.Outcome);
    }

    [Fact]
    public async Task Nodes_of_one_name_are_met_in_turn()
    {
        var time = new ManualTime();
        await using var one = new Port(1, time: time);
        await using var two = new Port(2, port: PortOf(one), ip: Second, time: time);
        await using var three = new Port(3, port: PortOf(one), ip: Third, time: time);
        await using CallClient client = Client(time, First, Second, Third);
        for (int calls = 1; calls <= 3; calls++)
        {
            Assert.Equal(CallOutcome.Answered, (await client.CallAsync($"all:{PortOf(one)}", CallKind.GossipDigest, new byte[3])).Outcome);
            Calling.Until(() => time.TimersDueIn(CallTimes.IdleOfMany) == 1, "the connection rests");
            time.Advance(CallTimes.IdleOfMany);
            Calling.Until(() => client.Counters.DialledConnections == 0, "it is closed soon, as others have that name");
        }

        Assert.Equal((1, 1, 1), (one.Arrived.Count, two.Arrived.Count, three.Arrived.Count));
    }

    [Theory]
    [InlineData(true, true, SocketError.TryAgain, CallOutcome.Answered)]
    [InlineData(true, true, SocketError.HostNotFound, CallOutcome.Answered)]
    [InlineData(true, false, SocketError.HostNotFound, CallOutcome.NotSent)]
    [InlineData(true, false, SocketError.TryAgain, CallOutcome.Answered)] // an emptied peer must hear of the cluster
    [InlineData(false, true, SocketError.TryAgain, CallOutcome.NotSent)]
    public async Task A_member_calls_the_last_good_address_and_checks_it_first_if_the_name_is_gone(
        bool hasCluster, bool hasPeerCluster, SocketError failure, CallOutcome outcome)
    {
        await using var other = new Port(2, hasPeerCluster ? Port.Cluster : default(ClusterId));
        var time = new ManualTime();
        Task<IPAddress[]> lookUp = Task.FromResult<IPAddress[]>([First]);
        var names = new NameResolver(_ => lookUp, time);
        await names.ResolveAsync("other", NameFallback.None, NameResolver.LongestWait, TestContext.Current.CancellationToken);
        lookUp = Task.FromException<IPAddress[]>(new SocketException((int)failure));
        time.Advance(NameResolver.Grace);
        ClusterIdentity own = hasCluster ? Calling.Me : Calling.Me with { Cluster = default };
        await using var client = new CallClient(new CallClientOptions { Identity = () => own, Time = PatientTime.Instance, Names = names });

        Assert.Equal(outcome, (await client.CallAsync($"other:{PortOf(other)}", CallKind.FolderState, default)).Outcome);
        Assert.Equal(outcome == CallOutcome.Answered, other.Met.Any(caller => !caller.Cluster.IsNone));
    }

    private static int PortOf(Port port) => IPEndPoint.Parse(port.Address).Port;

    private static CallClient Client(params IPAddress[] addresses) => Client(PatientTime.Instance, addresses);

    private static CallClient Client(TimeProvider time, params IPAddress[] addresses) =>
        new(new CallClientOptions
        {
            Identity = () => Calling.Me, Time = time, Names = new NameResolver(_ => Task.FromResult(addresses), TimeProvider.System),
        });
}
