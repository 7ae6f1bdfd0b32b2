using Gache.Primitives;
using Gache.Replication.Transport.Peers;
using Gache.Replication.Transport.Wire;

namespace Gache.Replication.Transport.Outbound;

/// <summary>The two connections that this node dials to one peer.</summary>
/// <param name="Address">The address that is dialled.</param>
/// <param name="Control">The link for small and urgent messages.</param>
/// <param name="Bulk">The link for entries and snapshots.</param>
internal sealed record LinkPair(string Address, PeerLink Control, PeerLink Bulk)
{
    /// <summary>True if the node is not a configured peer, but dialled this node and was accepted. This node then dials back to be able to answer.</summary>
    public bool IsDialBack => Control.IsDialBack;

    /// <summary>Makes the node a configured peer.</summary>
    public void BecomePeer() => Control.IsDialBack = Bulk.IsDialBack = false;
}

/// <summary>The links to all nodes that this node dials: the configured peers, and nodes that dialled it and were accepted, as long as their connection exists.</summary>
/// <remarks>Without dialling back, a learner that has no configuration yet could not answer the leader that sends it one.</remarks>
internal sealed class PeerLinks(TransportEnvironment environment, PeerProcesses processes)
{
    private readonly Lock gate = new();
    private readonly Dialler dialler = new(environment);
    private volatile Dictionary<NodeId, LinkPair> pairs = []; // replaced as a whole, never changed, so that senders need no lock

    /// <summary>The pairs of the cluster's key that the present connections use; null for one that is down or in clear text.</summary>
    public IEnumerable<string?> PairsInUse => pairs.Values.SelectMany(pair => new[] { pair.Control.PairInUse, pair.Bulk.PairInUse });

    public LinkPair? Find(NodeId peer) => pairs.GetValueOrDefault(peer);

    /// <summary>Stops the links to removed peers, starts links to new ones, and keeps the rest.</summary>
    public void Set(IReadOnlyCollection<PeerAddress> peers)
    {
        HashSet<NodeId> removed = [];
        List<LinkPair> stopping = [];
        lock (gate)
        {
            NodeId self = environment.Identity.Node;
            var next = new Dictionary<NodeId, LinkPair>();
            foreach (PeerAddress peer in peers)
            {
                if (peer.Node == self) continue;
                if (pairs.TryGetValue(peer.Node, out LinkPair? known) && known.Address == peer.RaftAddress) known.BecomePeer();
                else known = Start(peer, isDialBack: false);
                next[peer.Node] = known;
            }

            foreach ((NodeId node, LinkPair pair) in pairs)
            {
                if (next.TryGetValue(node, out LinkPair? kept))
                {
                    if (kept != pair) stopping.Add(pair);
                }
                else if (pair.IsDialBack && processes.HasAccepted(node))
                {
                    next[node] = pair;
                }
                else
                {
                    stopping.Add(pair);
                    removed.Add(node);
                }
            }

            pairs = next;
        }

        // Close all connections of a peer at once, before its links stop. The peer closes the others as soon as it sees one closed, and that would be reported.
        processes.CloseQuietly(c => removed.Contains(c.Peer.Node), "that node is no longer a peer");
        foreach (LinkPair pair in stopping) Stop(pair);
    }

    /// <summary>Replaces the connections whose pair of the cluster's key is not the newest.</summary>
    public void Renew()
    {
        foreach (LinkPair pair in pairs.Values)
        {
            pair.Control.Renew();
            pair.Bulk.Renew();
        }
    }

    /// <summary>Dials a node whose control connection was accepted.</summary>
    public void DialBack(PeerIdentity peer)
    {
        lock (gate)
        {
            if (environment.Stopped.IsCancellationRequested || pairs.ContainsKey(peer.Node) || peer.Node == environment.Identity.Node) return;
            LinkPair pair = Start(new PeerAddress(peer.Node, peer.RaftAddress), isDialBack: true);
            pairs = new Dictionary<NodeId, LinkPair>(pairs) { [peer.Node] = pair };
        }
    }

    /// <summary>Stops dialling back when an accepted control connection of this node has ended.</summary>
    public void EndDialBack(NodeId peer)
    {
        lock (gate)
        {
            if (!pairs.TryGetValue(peer, out LinkPair? pair) || !pair.IsDialBack || processes.HasAccepted(peer)) return;
            Stop(pair);
            var next = new Dictionary<NodeId, LinkPair>(pairs);
            next.Remove(peer);
            pairs = next;
        }
    }

    private LinkPair Start(PeerAddress peer, bool isDialBack)
    {
        var pair = new LinkPair(peer.RaftAddress,
            new PeerLink(environment, processes, dialler, peer, ConnectionKind.Control) { IsDialBack = isDialBack },
            new PeerLink(environment, processes, dialler, peer, ConnectionKind.Bulk) { IsDialBack = isDialBack });
        pair.Control.Start();
        pair.Bulk.Start();
        return pair;
    }

    private static void Stop(LinkPair pair)
    {
        pair.Control.Stop();
        pair.Bulk.Stop();
    }
}
