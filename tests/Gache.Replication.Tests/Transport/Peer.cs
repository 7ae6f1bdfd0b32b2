using System.Diagnostics;
using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Raft.Log;
using Gache.Raft.Messages;
using Gache.Replication.Transport;
using Gache.Tests;
using Xunit;
using Xunit.Sdk;

namespace Gache.Replication.Tests.Transport;

/// <summary>One node of a test: a transport on a free loopback port, and a record of the calls to its replica.</summary>
internal sealed class Peer : IDisposable
{
    public static readonly ShardId Shard = new(7);
    public static readonly ClusterId Cluster = new(77);
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private static ulong greetings;

    /// <summary>Starts a node. The default address has a port that stays free for the test when the node has ended.</summary>
    public Peer(uint id, ulong nonce = 1, ShardId? shard = null, ClusterId? cluster = null, string? listen = null, bool keepsMessages = true,
        ClusterKey? key = null, bool allowsClearText = false, ClusterKeys? keys = null, NameResolver? names = null)
    {
        Replica = new RecordingReplica { KeepsMessages = keepsMessages };
        Identity = new PeerIdentity(new NodeId(id), shard ?? Shard, cluster ?? Cluster, nonce, "unknown:1", $"127.0.0.1:{8000 + id}");
        Transport = new TcpTransport(new TcpTransportOptions
        {
            ListenAddress = listen ?? $"127.0.0.1:{Ports.Free()}", Identity = Identity, Logger = Log, Names = names ?? NameResolver.Shared,
            Keys = keys ?? (key is null ? null : new ClusterKeys(key)), AllowClearText = allowsClearText,
        });
        Identity = Identity with { RaftAddress = Transport.ListenEndPoint.ToString() };
        Transport.SetIdentity(Identity);
        Transport.Start(Replica);
    }

    /// <summary>Returns the identity of a process that cannot be called back.</summary>
    public static PeerIdentity Stranger(uint id, ulong nonce = 1) =>
        new(new NodeId(id), Shard, Cluster, nonce, "127.0.0.1:1", "127.0.0.1:2");

    public RecordingReplica Replica { get; }

    public RecordingLogger Log { get; } = new();

    public TcpTransport Transport { get; }

    public PeerIdentity Identity { get; private set; }

    public NodeId Id => Identity.Node;

    public PeerAddress Address => new(Id, Identity.RaftAddress);

    public int Port => Transport.ListenEndPoint.Port;

    /// <summary>True if this peer has closed a connection for its silence. Messages may get lost then.</summary>
    private bool HasTimedOut => Log.Lines.Any(static log => log.Line.Contains("the peer sent nothing for", StringComparison.Ordinal));

    /// <summary>Returns two peers that are connected in both directions. Both have accepted the other's connections, so no message gets lost.</summary>
    public static (Peer A, Peer B) Pair(bool keepsMessages = true, ClusterKey? key = null)
    {
        Peer a = new(1, keepsMessages: keepsMessages, key: key), b = new(2, keepsMessages: keepsMessages, key: key);
        a.Transport.SetPeers([b.Address]);
        b.Transport.SetPeers([a.Address]);
        Until(() => a.Replica.IsConnected(b.Id) && b.Replica.IsConnected(a.Id), "both are connected");
        a.Reach(b);
        b.Reach(a);
        return (a, b);
    }

    /// <summary>Runs a check with a pair. By default, its only time limit is the silence that ends a connection.</summary>
    public static void WithPair(Action<Peer, Peer> check, bool keepsMessages = true, ClusterKey? key = null, TimeSpan? limit = null) =>
        StallMeter.Round(limit ?? TransportTimes.Silence, () =>
    {
        (Peer a, Peer b) = Pair(keepsMessages, key);
        using (a)
        using (b)
        {
            try
            {
                check(a, b);
            }
            catch (XunitException failure) when (a.HasTimedOut || b.HasTimedOut)
            {
                throw new TimeLimitException($"a silent connection was closed: {failure.Message}", failure);
            }
        }
    });

    /// <summary>
    /// Greets another peer until a greeting has arrived over each of the two connections. A single message may get lost: the other end drops a new
    /// connection if it is too busy to accept it in time.
    /// </summary>
    public void Reach(Peer other)
    {
        ulong number = Interlocked.Increment(ref greetings);
        PeerMessage control = new SnapshotChunkAnswer { To = other.Id, From = Id, Term = 1, SnapshotIndex = number, NextOffset = 0, IsRefused = false };
        PeerMessage bulk = new SnapshotChunk { To = other.Id, From = Id, Term = 1, SnapshotIndex = number, SnapshotTerm = 1, Offset = 0, TotalLength = 1, Bytes = new byte[1] };
        Until(() =>
        {
            Transport.Send(control);
            Transport.Send(bulk);
            return other.Replica.Greetings.Contains((false, number)) && other.Replica.Greetings.Contains((true, number));
        }, $"{other.Id} is reached over both connections");
    }

    public static void Until(Func<bool> condition, string what, TimeSpan? within = null)
    {
        long begin = Stopwatch.GetTimestamp();
        while (!condition())
        {
            Assert.True(Stopwatch.GetElapsedTime(begin) < (within ?? Patience), $"timed out waiting until {what}");
            Thread.Sleep(1);
        }
    }

    /// <summary>Probes another peer, which must answer.</summary>
    public Task<PeerIdentity> ProbeAsync(Peer other) => StallMeter.ResultAsync(TransportTimes.Probe, async () =>
        await Transport.ProbeAsync(other.Identity.RaftAddress) ?? throw new TimeLimitException("the probe was not answered"));

    public void ChangeIdentity(Func<PeerIdentity, PeerIdentity> change)
    {
        Identity = change(Identity);
        Transport.SetIdentity(Identity);
    }

    public CoreMessage Heartbeat(NodeId to, ulong round = 0) => new()
    {
        To = to,
        Message = new Message { Kind = MessageKind.Heartbeat, From = Id, To = to, Term = 1, Round = round },
    };

    public CoreMessage Append(NodeId to, int entryCount, int payloadLength, ulong previousIndex = 0)
    {
        var entries = new Entry[entryCount];
        for (int i = 0; i < entryCount; i++)
        {
            byte[] payload = new byte[payloadLength];
            payload.AsSpan().Fill((byte)(i + 1));
            entries[i] = new Entry(previousIndex + (ulong)i + 1, 1, EntryKind.Command, payload);
        }

        return new CoreMessage
        {
            To = to,
            Message = new Message { Kind = MessageKind.Append, From = Id, To = to, Term = 1, LogIndex = previousIndex, Entries = entries },
        };
    }

    public void Dispose() => Transport.Dispose();
}
