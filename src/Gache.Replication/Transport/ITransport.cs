using Gache.Primitives;

namespace Gache.Replication.Transport;

/// <summary>Carries messages between the members of one shard, over TCP or in the simulation.</summary>
/// <remarks>
/// Sending never blocks. A message may be lost or late; the core repairs that. Messages that may be large use a connection of their own
/// (<see cref="PeerMessage.IsBulk"/>), so that they never delay a heartbeat.
/// </remarks>
public interface ITransport : IDisposable
{
    /// <summary>Queues a message. Drops it if the peer's bounded queue is full or the peer is not connected.</summary>
    /// <remarks>Do not change the message's bytes (payloads, a chunk) after this call. They may be sent later.</remarks>
    void Send(PeerMessage message);

    /// <summary>Sets the peers to stay connected to. Closes connections to others, and keeps dialling new ones until they answer.</summary>
    void SetPeers(IReadOnlyCollection<PeerAddress> peers);

    /// <summary>Sets the peers whose absence is no reason for a warning: removed members, and spares such as a replaced voter.</summary>
    void SetOptionalPeers(IReadOnlyCollection<NodeId> peers)
    {
    }

    /// <summary>Sets the identity that this node states in the preambles of new connections.</summary>
    void SetIdentity(PeerIdentity identity);

    /// <summary>Dials an address once and returns who is there. Returns null if no gache node answered in time.</summary>
    Task<PeerIdentity?> ProbeAsync(string raftAddress);

    /// <summary>Dials the address of a replaced member once. A node there gets <see cref="ITransportEvents.Claimed"/>.</summary>
    /// <param name="former">The member.</param>
    /// <param name="options">The options of that member. The probe states them in place of this node's own.</param>
    void Claim(PeerAddress former, SharedOptions options)
    {
    }

    /// <summary>Returns why the last attempt to connect to a peer failed, in words for a person. Returns null if it is connected or was not dialled yet. Any thread
    /// may call it.</summary>
    string? FaultOf(NodeId peer) => null;
}

/// <summary>The events that a transport reports to the replica. Calls come from any thread, and must not block for long.</summary>
public interface ITransportEvents
{
    /// <summary>Called when a message arrived.</summary>
    /// <param name="message">The message.</param>
    /// <param name="from">The node that sent it.</param>
    /// <param name="order">
    /// The number of the sender's process; higher for a process that was met later. A late message from an ended process may arrive after those of
    /// its successor.
    /// </param>
    void MessageArrived(PeerMessage message, NodeId from, ulong order);

    /// <summary>
    /// Called in place of <see cref="MessageArrived"/> for a small message that came alone on a bulk connection. This call may wait for
    /// the disk, because no heartbeat uses that connection.
    /// </summary>
    void LoneBulkMessageArrived(PeerMessage message, NodeId from, ulong order) => MessageArrived(message, from, order);

    /// <summary>Called when a connection to this peer's process was made, or made again. Earlier messages may be lost.</summary>
    void PeerConnected(NodeId peer);

    /// <summary>Called when the connection with this peer's process was lost. The process ended or was cut off.</summary>
    void PeerDisconnected(NodeId peer);

    /// <summary>
    /// Decides about a node that dialled to stay connected. Called before anything else from the connection is used; a probe is answered without this
    /// call. The replica checks shard, cluster, and the id that the dialler expects. Returns the text of a refusal, or null to accept.
    /// </summary>
    string? Judge(PeerIdentity dialler, NodeId expectedReceiver);

    /// <summary>Called when a node says that its shard has replaced a member at this address.</summary>
    void Claimed(PeerIdentity dialler, NodeId former)
    {
    }
}
