using System.Net;
using System.Net.Sockets;
using Gache.Primitives;
using Gache.Replication.Transport;
using Xunit;

namespace Gache.Replication.Tests.Transport;

/// <summary>Checks whom Raft talks to at the last good address of a name that DNS no longer knows.</summary>
public sealed class EarlierAddressTests
{
    [Fact]
    public async Task The_expected_peer_is_reached_there_and_another_node_hears_no_claim()
    {
        int lookUps = 0;
        var names = new NameResolver(
            _ => Interlocked.Increment(ref lookUps) == 1
                ? Task.FromResult<IPAddress[]>([IPAddress.Loopback])
                : Task.FromException<IPAddress[]>(new SocketException((int)SocketError.HostNotFound)),
            TimeProvider.System);
        while (Volatile.Read(ref lookUps) < 2)
        {
            await names.ResolveAsync("db", NameFallback.Always, Peer.Patience, TestContext.Current.CancellationToken);
            await Task.Delay(10, TestContext.Current.CancellationToken);
        }

        using Peer a = new(1, names: names), expected = new(2), other = new(3, shard: new ShardId(8));
        var gone = new PeerAddress(new NodeId(4), $"db:{other.Port}");

        a.Transport.SetPeers([new PeerAddress(expected.Id, $"db:{expected.Port}"), gone]);

        Peer.Until(() => a.Replica.IsConnected(expected.Id), "the expected peer is connected");
        Peer.Until(() => $"{a.Transport.FaultOf(gone.Node)}".Contains("last known IP", StringComparison.Ordinal), "the other is met");
        Assert.Empty(other.Replica.Judged);
    }
}
