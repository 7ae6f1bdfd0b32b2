using System.Net.Sockets;
using Gache.Primitives;
using Gache.Replication.Transport;
using Xunit;

namespace Gache.Replication.Tests.Transport;

public sealed class LifetimeTests
{
    /// <summary>A transport may be disposed while it connects for the first time.</summary>
    [Fact]
    public async Task Threads_can_be_waited_for_while_others_are_being_started()
    {
        for (int round = 0; round < Gache.Tests.Repeats.Of(Gache.Tests.Thorough.IsOn ? 60 : 15); round++)
        {
            var threads = new ConnectionThreads();
            Task starting = Task.Run(() =>
            {
                for (int i = 0; i < 10; i++) threads.Start("brief", static () => { });
            }, TestContext.Current.CancellationToken);
            while (!starting.IsCompleted) threads.Join(Deadline.In(TimeProvider.System, TimeSpan.FromSeconds(30)));
            await starting;
        }
    }

    [Fact]
    public void Threads_and_sockets_are_gone_after_dispose()
    {
        (Peer a, Peer b) = Peer.Pair();
        var absent = new PeerAddress(new NodeId(9), "127.0.0.1:1");
        a.Transport.SetPeers([b.Address, absent]);
        Assert.True(a.Transport.ThreadCount >= 5, $"{a.Transport.ThreadCount} threads");
        a.Dispose();
        Assert.Equal(0, a.Transport.ThreadCount);
        Peer.Until(() => b.Replica.IsDisconnected(a.Id), "b sees the connections close");
        b.Dispose();
        Assert.Equal(0, b.Transport.ThreadCount);
        using var again = new Peer(1, listen: a.Identity.RaftAddress);
        Assert.Equal(a.Port, again.Port);
    }

    /// <summary>A peer is dropped while it is being connected. The socket closes between the answer and the confirmation.</summary>
    [Fact]
    public void A_connection_that_is_cancelled_while_it_opens_is_not_a_fault()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Dispose();
        Assert.False(PeerSocket.TrySendAll(socket, [1]));
    }

    [Fact]
    public async Task Thread_of_a_probe_ends_with_it()
    {
        using Peer a = new(1), b = new(2);
        int atRest = b.Transport.ThreadCount;
        for (int i = 0; i < 20; i++) await a.ProbeAsync(b);
        Peer.Until(() => b.Transport.ThreadCount == atRest && a.Transport.ThreadCount == atRest, "no thread is left behind");
    }

    [Fact]
    public async Task A_probe_of_an_address_without_a_node_returns_null()
    {
        using var a = new Peer(1);
        Assert.Null(await a.Transport.ProbeAsync("127.0.0.1:1"));
        Assert.Null(await a.Transport.ProbeAsync("no port"));
        Assert.Null(await a.Transport.ProbeAsync("no-such-host.invalid:7001"));
    }

    [Fact]
    public void Port_in_use_is_refused_naming_the_address()
    {
        using var a = new Peer(1);
        var refused = Assert.Throws<TransportListenException>(() => new Peer(2, listen: a.Identity.RaftAddress));
        Assert.Equal(ListenFailure.AddressInUse, refused.Failure);
        Assert.Contains(a.Identity.RaftAddress, refused.Message);
    }

    [Theory]
    [InlineData("0.0.0.0:0", ListenFailure.NotLoopback)]
    [InlineData("[::]:0", ListenFailure.NotLoopback)]
    [InlineData("127.0.0.1", ListenFailure.BadAddress)]
    [InlineData("::1:7001", ListenFailure.BadAddress)]
    [InlineData("127.0.0.1:70000", ListenFailure.BadAddress)]
    [InlineData("no-such-host.invalid:7001", ListenFailure.AddressUnavailable)]
    public void An_address_that_is_not_allowed_or_not_available_is_refused(string listen, ListenFailure failure) =>
        Assert.Equal(failure, Assert.Throws<TransportListenException>(() => new Peer(1, listen: listen)).Failure);

    [Fact]
    public void An_option_allows_connections_from_other_machines()
    {
        var identity = new PeerIdentity(new NodeId(1), Peer.Shard, Peer.Cluster, 1, "a:1", "a:2");
        using var open = new TcpTransport(new TcpTransportOptions { ListenAddress = "0.0.0.0:0", Identity = identity, AllowNonLoopback = true });
        Assert.NotEqual(0, open.ListenEndPoint.Port);
    }

    [Fact]
    public void A_removed_peer_is_disconnected_and_a_new_one_connected()
    {
        (Peer a, Peer b) = Peer.Pair();
        using (a)
        using (b)
        using (var c = new Peer(3))
        {
            int lost = a.Replica.Disconnects(b.Id); // a busy machine may have cut them off from each other
            c.Transport.SetPeers([a.Address]);
            a.Replica.Verdict = (dialler, _) => dialler.Node == b.Id ? "it was removed" : null;
            a.Transport.SetPeers([c.Address]);
            Peer.Until(() => a.Replica.Connects(c.Id) >= 1, "c is connected");
            Peer.Until(() => a.Transport.Counters.ConnectedPeers == 1 && b.Transport.Counters.ConnectedPeers == 0, "b is let go");
            Assert.Equal(lost, a.Replica.Disconnects(b.Id)); // we closed it ourselves
            long dropped = a.Transport.Counters.MessagesDropped;
            a.Transport.Send(a.Heartbeat(b.Id));
            Assert.Equal(dropped + 1, a.Transport.Counters.MessagesDropped);
        }
    }
}
