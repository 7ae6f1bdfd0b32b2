using System.Collections.Concurrent;
using Gache.Primitives;
using Gache.Replication.Transport;

namespace Gache.Replication.Tests.Transport;

/// <summary>Takes the place of the replica. It records the transport's calls and gives the answers that a test chose.</summary>
internal sealed class RecordingReplica : ITransportEvents
{
    private long arrivedCount;

    public ConcurrentQueue<(PeerMessage Message, NodeId From, ulong Order)> Arrived { get; } = new();

    public ConcurrentQueue<(NodeId Peer, bool IsConnected, long Timestamp)> News { get; } = new();

    public ConcurrentQueue<(PeerIdentity Dialler, NodeId Expected)> Judged { get; } = new();

    /// <summary>The greetings of <see cref="Peer.Reach"/>. They count as no messages.</summary>
    public ConcurrentQueue<(bool IsBulk, ulong Number)> Greetings { get; } = new();

    public Func<PeerIdentity, NodeId, string?> Verdict { get; set; } = (_, _) => null;

    public Action<PeerMessage>? OnArrival { get; set; }

    /// <summary>Called for a message of the core whose call may wait for the disk.</summary>
    public Action? OnLoneArrival { get; set; }

    /// <summary>Whether messages are kept. If not, they are only counted.</summary>
    public bool KeepsMessages { get; init; } = true;

    public long ArrivedCount => Volatile.Read(ref arrivedCount);

    public void MessageArrived(PeerMessage message, NodeId from, ulong order)
    {
        switch (message)
        {
            case SnapshotChunkAnswer greeting:
                Greetings.Enqueue((false, greeting.SnapshotIndex));
                return;
            case SnapshotChunk greeting:
                Greetings.Enqueue((true, greeting.SnapshotIndex));
                return;
        }

        if (KeepsMessages) Arrived.Enqueue((message, from, order));
        Interlocked.Increment(ref arrivedCount);
        OnArrival?.Invoke(message);
    }

    public void LoneBulkMessageArrived(PeerMessage message, NodeId from, ulong order)
    {
        if (message is CoreMessage) OnLoneArrival?.Invoke();
        MessageArrived(message, from, order);
    }

    public void PeerConnected(NodeId peer) => News.Enqueue((peer, true, TimeProvider.System.GetTimestamp()));

    public void PeerDisconnected(NodeId peer) => News.Enqueue((peer, false, TimeProvider.System.GetTimestamp()));

    public ConcurrentQueue<(NodeId Dialler, NodeId Former)> Claims { get; } = new();

    public void Claimed(PeerIdentity dialler, NodeId former) => Claims.Enqueue((dialler.Node, former));

    public string? Judge(PeerIdentity dialler, NodeId expectedReceiver)
    {
        Judged.Enqueue((dialler, expectedReceiver));
        return Verdict(dialler, expectedReceiver);
    }

    public int Connects(NodeId peer) => News.Count(n => n.Peer == peer && n.IsConnected);

    public int Disconnects(NodeId peer) => News.Count(n => n.Peer == peer && !n.IsConnected);

    /// <summary>Returns whether the latest report says that the peer is connected.</summary>
    public bool IsConnected(NodeId peer) => News.LastOrDefault(n => n.Peer == peer).IsConnected;

    /// <summary>
    /// Returns whether the latest report says that the peer is disconnected. On a busy machine it may have been lost and found several
    /// times before.
    /// </summary>
    public bool IsDisconnected(NodeId peer) => Disconnects(peer) > 0 && !IsConnected(peer);
}
