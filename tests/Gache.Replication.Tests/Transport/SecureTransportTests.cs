using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives.Keys;
using Gache.Replication.Transport;
using Gache.Tests;
using Xunit;

namespace Gache.Replication.Tests.Transport;

/// <summary>Holds P12 at the raft port: only owners of the cluster's key connect, and nobody else can read what they say.</summary>
public sealed class SecureTransportTests
{
    private static readonly ClusterKey Key = ClusterKey.Create();

    [Fact]
    public void Messages_of_all_sizes_arrive_in_order() => Peer.WithPair((a, b) =>
    {
        long dropped = a.Transport.Counters.MessagesDropped;
        int[] sizes = [1, 200, 40_000, 10, 15_000_000, 70_000, 5];
        for (int round = 0; round < 3; round++)
        {
            foreach (int size in sizes) a.Transport.Send(a.Append(b.Id, 1, size));
            int expected = (round + 1) * sizes.Length;
            Peer.Until(() => b.Replica.ArrivedCount == expected, "all messages arrive");
        }

        Assert.Equal([.. sizes, .. sizes, .. sizes], b.Replica.Arrived.Select(m => Assert.IsType<CoreMessage>(m.Message).Message.Entries.Span[0].Payload.Length));
        Assert.Equal(dropped, a.Transport.Counters.MessagesDropped);
    }, key: Key);

    [Fact]
    public void Silent_connections_stay_and_a_peers_end_is_noticed()
    {
        Peer.WithPair(static (a, b) =>
        {
            long received = b.Transport.Counters.FramesReceived;
            Peer.Until(() => b.Transport.Counters.FramesReceived > received + 4, "keep-alives arrive");
            Assert.False(a.Replica.IsDisconnected(b.Id));
            b.Dispose();
            Peer.Until(() => a.Replica.IsDisconnected(b.Id), "the end of b is noticed");
        }, key: Key);
    }

    [Fact]
    public async Task Probe_needs_the_key()
    {
        using Peer a = new(1, key: Key), b = new(2, key: Key), stranger = new(3, key: ClusterKey.Create()), clear = new(4);

        // The first handshake of a process compiles and loads all of TLS. A probe has only a second, so it must not be that one.
        a.Transport.SetPeers([b.Address]);
        Peer.Until(() => a.Replica.IsConnected(b.Id), "a handshake has ended");
        Assert.Equal(b.Id, (await a.ProbeAsync(b)).Node);
        Assert.Null(await stranger.Transport.ProbeAsync(b.Identity.RaftAddress));
        Assert.Null(await clear.Transport.ProbeAsync(b.Identity.RaftAddress));
    }

    [Fact]
    public void Another_key_is_refused_naming_both()
    {
        ClusterKey other = ClusterKey.Create();
        using Peer a = new(1, key: Key), b = new(2, key: other);
        a.Transport.SetPeers([b.Address]);
        string words = $"the peer has another cluster's key: its key is {other.Digits[0]}, and the local key is {Key.Digits[0]}";
        Peer.Until(() => a.Log.Lines.Any(log => log.Line.Contains(words, StringComparison.Ordinal)), "the dialler says why");
        Peer.Until(() => b.Log.Lines.Any(log => log.Line.Contains("refused a connection", StringComparison.Ordinal)), "the other end says so, too");
        Assert.False(b.Replica.IsConnected(a.Id));
    }

    [Fact]
    public void Clear_text_is_refused_and_both_ends_say_what_to_do()
    {
        using Peer secure = new(1, key: Key), clear = new(2);
        clear.Transport.SetPeers([secure.Address]);
        secure.Transport.SetPeers([clear.Address]);
        foreach (Peer one in new[] { clear, secure })
            Peer.Until(() => one.Log.Lines.Any(log => log.Line.Contains("--cluster-key", StringComparison.Ordinal)), "the log names the option");
        Assert.False(secure.Replica.IsConnected(clear.Id) || clear.Replica.IsConnected(secure.Id));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void During_the_change_over_all_nodes_can_connect_to_each_other(bool hasFirstKey, bool hasSecondKey)
    {
        using Peer a = new(1, key: hasFirstKey ? Key : null, allowsClearText: true), b = new(2, key: hasSecondKey ? Key : null, allowsClearText: true);
        a.Transport.SetPeers([b.Address]);
        b.Transport.SetPeers([a.Address]);
        Peer.Until(() => a.Replica.IsConnected(b.Id) && b.Replica.IsConnected(a.Id), "both are connected");
        a.Reach(b);
    }

    /// <summary>As after a theft: a peer that has only the old key must not get another message.</summary>
    [Fact]
    public void A_key_that_is_dropped_at_once_ends_all_connections()
    {
        ClusterKeys keys = new(Key);
        using Peer a = new(1, keys: keys), b = new(2, key: Key);
        a.Transport.SetPeers([b.Address]);
        b.Transport.SetPeers([a.Address]);
        Peer.Until(() => a.Replica.IsConnected(b.Id) && b.Replica.IsConnected(a.Id), "both are connected");

        keys.Replace(ClusterKey.Create());

        Peer.Until(() => a.Transport.PairsInUse.All(pair => pair is null) && b.Replica.IsDisconnected(a.Id), "nothing is sent to b any more");
    }

    [Fact]
    public void A_rotation_moves_all_connections_to_the_new_key_and_loses_no_peer()
    {
        ClusterKey both = Key.WithNewPair(), next = both.WithLastPairOnly();
        ClusterKeys[] keys = [Rotating(), Rotating()];
        using Peer a = new(1, keys: keys[0]), b = new(2, keys: keys[1]);
        a.Transport.SetPeers([b.Address]);
        b.Transport.SetPeers([a.Address]);
        Peer.Until(() => a.Replica.IsConnected(b.Id) && b.Replica.IsConnected(a.Id), "both are connected");
        Assert.Equal(0, a.Transport.Counters.OldKeyConnections);
        foreach (ClusterKeys one in keys) one.Replace(both);
        string[] newest = [next.Digits[0], next.Digits[0]]; // of the control and the bulk connection
        Peer.Until(() => a.Transport.PairsInUse.SequenceEqual(newest) && b.Transport.PairsInUse.SequenceEqual(newest), "all connections use the new key");
        Assert.Equal((0, 0), (a.Transport.Counters.OldKeyConnections, b.Transport.Counters.OldKeyConnections));
        ReachEachOther();

        foreach (ClusterKeys one in keys) one.Replace(next);
        ReachEachOther();
        Assert.False(a.Replica.IsDisconnected(b.Id) || b.Replica.IsDisconnected(a.Id));

        // The messages that arrive come over the newest connections, so the other end has closed the older ones.
        void ReachEachOther()
        {
            a.Reach(b);
            b.Reach(a);
        }
    }

    [Fact]
    public void A_peer_with_a_dropped_key_is_cut_off()
    {
        ClusterKeys keys = Rotating();
        using Peer a = new(1, keys: keys), thief = new(2, key: Key);
        thief.Transport.SetPeers([a.Address]);
        Peer.Until(() => thief.Replica.IsConnected(a.Id), "it is connected");
        keys.Replace(ClusterKey.Create());
        Peer.Until(() => thief.Replica.IsDisconnected(a.Id), "it is cut off");
        Peer.Until(() => thief.Log.Lines.Any(log => log.Line.Contains("another cluster's key", StringComparison.Ordinal)), "it does not get in again");
    }

    private static ClusterKeys Rotating() => new(Key) { RenewAfter = TimeSpan.FromMilliseconds(100) };

    /// <remarks>The node waits only a second. So the client uses neither the thread pool nor the system's authorities.</remarks>
    [Fact(DisableParallelization = true)] // the node gives the handshake one second
    public Task A_client_without_a_certificate_learns_nothing()
    {
        Peer.WithPair(static (_, _) => { }, key: Key); // the first handshake of a process loads and compiles for longer than that
        return ShakeHandsWithoutCertificateAsync();
    }

    private static Task ShakeHandsWithoutCertificateAsync() => StallMeter.ExchangeAsync(TransportTimes.Preamble, () =>
    {
        using var node = new Peer(1, key: Key);
        using var client = new TcpClient("127.0.0.1", node.Port);
        using var tls = new SslStream(client.GetStream(), false, (_, certificate, _, _) => certificate is not null);
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        tls.AuthenticateAsClient(new SslClientAuthenticationOptions { TargetHost = "localhost", CertificateChainPolicy = policy });

        Assert.Equal(0, tls.Read(new byte[100])); // in TLS 1.3 the client's part is over before the node has judged it
        bool Says(string why) => node.Log.Lines.Any(log => log.Line.Contains(why, StringComparison.Ordinal));
        Peer.Until(() => Says("no certificate") || Says("in time"), "the log says why");
        TimeLimitException.ThrowIf(!Says("no certificate"), "the node did not wait for the end of the handshake");
        return Task.CompletedTask;
    });
}
