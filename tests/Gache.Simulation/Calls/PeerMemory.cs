using Gache.Cluster.Gossip.Peers;
using Gache.Primitives;

namespace Gache.Simulation.Calls;

/// <summary>The state of a machine's gossip that survives restarts of its process.</summary>
internal sealed class PeerMemory : IPeerStore
{
    private ulong generation;
    private ClusterId cluster;
    private IReadOnlyList<string> members = [];
    private IReadOnlyList<SavedPeer> peers = [];

    /// <inheritdoc/>
    public ulong ReadGeneration() => generation;

    /// <inheritdoc/>
    public void SaveGeneration(ulong generation) => this.generation = generation;

    /// <inheritdoc/>
    public IReadOnlyList<SavedPeer> ReadPeers() => peers;

    /// <inheritdoc/>
    public void SavePeers(IReadOnlyList<SavedPeer> peers) => this.peers = [.. peers];

    /// <inheritdoc/>
    public ClusterId ReadCluster() => cluster;

    /// <inheritdoc/>
    public IReadOnlyList<string> ReadMembers() => members;

    /// <inheritdoc/>
    public void SaveCluster(ClusterId cluster, IReadOnlyList<string> members) => (this.cluster, this.members) = (cluster, members);
}
