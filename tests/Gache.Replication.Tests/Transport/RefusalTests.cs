using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Replication.Transport;
using Gache.Replication.Transport.Wire;
using Gache.Tests;
using Xunit;

namespace Gache.Replication.Tests.Transport;

public sealed class RefusalTests
{
    private const int RefusedDialler = 303;
    private const int DialFailed = 304;

    /// <summary>A keep-alive may be this late before its sender counts as silent.</summary>
    private static readonly TimeSpan KeepAliveMargin = TransportTimes.Replaceable - TransportTimes.KeepAlive;

    [Fact]
    public void The_last_fault_of_a_peer_is_known_until_it_is_connected()
    {
        using Peer a = new(1);
        int free = Ports.Free();
        a.Transport.SetPeers([new PeerAddress(new NodeId(2), $"127.0.0.1:{free}")]);
        Peer.Until(() => a.Transport.FaultOf(new NodeId(2)) is { Length: > 0 }, "the dial fails");
        Assert.Null(a.Transport.FaultOf(new NodeId(3)));
        using Peer b = new(2, listen: $"127.0.0.1:{free}");
        b.Transport.SetPeers([a.Address]);
        Peer.Until(() => a.Transport.FaultOf(b.Id) is null, "it is connected");
    }

    [Fact]
    public void Foreign_shard_is_refused_naming_both_and_logged_once_at_each_end()
    {
        using Peer a = new(1), foreign = new(2, shard: new ShardId(8));
        foreign.Transport.SetPeers([a.Address]);
        Peer.Until(() => foreign.Transport.Counters.Refusals >= 8, "it was tried four times on both connections");

        string said = Assert.Single(a.Log.Lines, l => l.Event == RefusedDialler).Line;
        Assert.Contains(Peer.Shard.ToString(), said);
        Assert.Contains(new ShardId(8).ToString(), said);
        Assert.Contains(foreign.Id.ToString(), said);
        Assert.Single(foreign.Log.Lines, l => l.Event == DialFailed && l.Line.Contains(Peer.Shard.ToString(), StringComparison.Ordinal)); // a busy node may also have answered too late
        Assert.Empty(a.Replica.News);
        Assert.Empty(foreign.Replica.News);
        Assert.Contains(a.Replica.Judged, j => j.Dialler == foreign.Identity && j.Expected == a.Id); // the replica is asked nevertheless
    }

    [Fact]
    public void Foreign_cluster_is_refused_naming_both()
    {
        using Peer a = new(1), foreign = new(2, cluster: new ClusterId(78));
        foreign.Transport.SetPeers([a.Address]);
        Peer.Until(() => a.Log.Lines.Any(l => l.Event == RefusedDialler), "it is refused");
        string said = a.Log.Lines.First(l => l.Event == RefusedDialler).Line;
        Assert.Contains(Peer.Cluster.ToString(), said);
        Assert.Contains(new ClusterId(78).ToString(), said);
    }

    [Fact]
    public void Another_node_than_the_expected_is_refused_naming_both()
    {
        using Peer a = new(1), b = new(2);
        a.Transport.SetPeers([new PeerAddress(new NodeId(3), b.Identity.RaftAddress)]);
        Peer.Until(() => a.Log.Lines.Any(NamesB), "the caller reports which node answered");
        Assert.Contains(new NodeId(3).ToString(), a.Log.Lines.First(NamesB).Line);
        Assert.Equal(0, a.Transport.Counters.ConnectedPeers);

        bool NamesB((int Event, string Line) log) => log.Event == DialFailed && log.Line.Contains(b.Id.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_replicas_refusal_reaches_the_dialler()
    {
        using Peer a = new(1), b = new(2);
        a.Replica.Verdict = (_, _) => "this node lost its data";
        using var dialler = new RawPeer(a);
        PreambleAnswer answer = dialler.Introduce(b.Identity, a.Id);
        Assert.Equal("this node lost its data", answer.Refusal);
        Assert.Equal(a.Identity, answer.Acceptor);
        Peer.Until(dialler.IsClosed, "the connection is closed");
    }

    [Fact]
    public void Newer_of_two_live_processes_with_one_id_is_refused_until_the_older_is_silent()
    {
        Peer.WithPair(RefusesNewer, limit: KeepAliveMargin);

        using var c = new Peer(3);
        using var silent = new RawPeer(c);
        Assert.Null(silent.Introduce(Peer.Stranger(2), c.Id).Refusal);
        Peer.Until(() =>
        {
            using var newer = new RawPeer(c);
            return newer.Introduce(Peer.Stranger(2, nonce: 2), c.Id).Refusal is null;
        }, "the newer process is accepted after a second of silence from the older one");
        Peer.Until(() => c.Replica.Disconnects(new NodeId(2)) >= 1, "the older process is dropped");
        Peer.Until(silent.IsClosed, "the older's connection is closed");
    }

    [Fact]
    public void A_process_without_messages_still_counts_as_alive() => Peer.WithPair(static (a, b) =>
    {
        long start = TimeProvider.System.GetTimestamp();
        while (TimeProvider.System.GetElapsedTime(start) < 2 * TransportTimes.Replaceable) RefusesNewer(a, b);
    }, limit: KeepAliveMargin);

    [Fact]
    public void A_connection_without_a_shard_is_replaced_when_the_node_has_one()
    {
        using Peer leader = new(1), joiner = new(2, shard: default(ShardId), cluster: default(ClusterId));
        joiner.Transport.SetPeers([leader.Address]);
        leader.Transport.SetPeers([joiner.Address]);
        Peer.Until(() => joiner.Replica.Connects(leader.Id) >= 1, "the joiner is connected");

        joiner.ChangeIdentity(i => i with { Shard = Peer.Shard, Cluster = Peer.Cluster });
        Peer.Until(() => leader.Replica.Judged.Any(j => j.Dialler == joiner.Identity), "the leader hears of the joiner's shard");
        Peer.Until(() => joiner.Transport.Counters.ConnectedPeers == 1 && leader.Transport.Counters.ConnectedPeers == 1, "both are connected");
    }

    [Fact]
    public void A_dialler_that_leaves_before_its_answer_does_not_count_as_a_lost_connection()
    {
        using var a = new Peer(1);
        PeerIdentity b = Peer.Stranger(2);
        using (var hasty = new RawPeer(a)) hasty.Send(new Preamble(ConnectionKind.Control, b, a.Id).Encode());
        Peer.Until(() => !a.Replica.Judged.IsEmpty, "it was judged");
        using (var next = new RawPeer(a)) next.Introduce(b, a.Id);
        Peer.Until(() => a.Replica.Disconnects(b.Node) == 1, "the open connection is lost");
        Assert.Single(a.Replica.News);
    }

    private static void RefusesNewer(Peer a, Peer b)
    {
        using var newer = new RawPeer(a);
        string? refusal = newer.Introduce(b.Identity with { Nonce = 2 }, a.Id).Refusal;
        TimeLimitException.ThrowIf(refusal is null, "the older process was silent for so long that it was replaced");
        Assert.Contains("another process", refusal);
    }
}
