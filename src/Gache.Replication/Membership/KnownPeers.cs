using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Transport;

namespace Gache.Replication.Membership;

/// <summary>The processes of this shard's nodes: which ones dialled this node, and where they are reached. Owned by the step.</summary>
internal sealed class KnownPeers(RaftCore core, ITransport transport, PeerIdentity identity, LostMembers lost, Action<Action> post)
{
    private const int MaxMet = 256;
    private const int SilentTicks = 40;        // one election timeout
    private const int GoneTicks = 300;         // 3 s
    private const long AllStartedTicks = 3_000; // 30 s

    private readonly bool hasMoved = core.Configuration.Find(identity.Node) is { } own && own.RaftAddress != identity.RaftAddress;
    private readonly Dictionary<NodeId, PeerIdentity> met = [];
    private volatile bool haveAllStarted;
    private long nowTick;

    /// <summary>True if a member may be accepted at a new address. Any thread may read it.</summary>
    /// <remarks>When all nodes are started, copies of their folders may already run at other addresses, while the members themselves are not there
    /// yet. If the copies were accepted as members, there would be two majorities of the same ids. So this node first waits for the members at their
    /// old addresses. If this node itself has moved, it does not wait, because all may have moved.</remarks>
    public bool TakesMoves => hasMoved || haveAllStarted;

    /// <summary>The nodes that dialled this one.</summary>
    public IEnumerable<NodeId> Ids => met.Keys;

    /// <summary>Returns the latest process of a node that dialled this one, or null if there is none.</summary>
    public PeerIdentity? Find(NodeId node) => met.GetValueOrDefault(node);

    /// <summary>Returns the latest process of a member, which may be this node. Null if it is not known.</summary>
    public PeerIdentity? ProcessOf(NodeId member) => member == identity.Node ? identity : Find(member);

    /// <summary>Returns the priority that a member's latest process has stated.</summary>
    public int PriorityOf(NodeId member) => ProcessOf(member)?.Priority ?? PeerIdentity.DefaultPriority;

    /// <summary>Advances the clock.</summary>
    public void Tick(long tick)
    {
        nowTick = tick;
        if (tick >= AllStartedTicks) haveAllStarted = true;
    }

    /// <summary>Records the address of a node of this shard that dialled this one. The configurations that this node has may not contain that address.</summary>
    public void Meet(PeerIdentity dialler)
    {
        if (met.TryGetValue(dialler.Node, out PeerIdentity? known) && known == dialler) return;
        if (known is null) MakeRoom();
        met[dialler.Node] = dialler;
        Connect();
    }

    /// <summary>Returns the latest feature level that a member's program knows. Null if none of its processes has dialled since this process began.</summary>
    public uint? LevelOf(NodeId member) => ProcessOf(member)?.FeatureLevel;

    /// <summary>Returns a member with the zone that its latest process has stated.</summary>
    public Member WithPresentZone(Member member) =>
        ProcessOf(member.Id) is { } process && process.Zone != member.Zone
            ? member with { Zone = process.Zone } : member;

    /// <summary>Describes the members that cannot apply commands of a level, or of which it is unknown.</summary>
    public IEnumerable<string> WithoutLevel(uint level) =>
        from member in core.Configuration.Members
        let known = LevelOf(member.Id)
        where known is null || known < level
        select $"node {member.Id} at {member.ApiAddress} {(known is null ? "has not responded since the leader started" : "runs an earlier version")}";

    /// <summary>Returns true if a member was heard a moment ago.</summary>
    public bool IsAlive(NodeId member) => member == identity.Node || core.FindFollower(member) is { } follower && follower.SilentTicks < SilentTicks;

    /// <summary>Returns true if another process with a member's id was heard in the last seconds. That one may only stand still for a moment, and then does not
    /// answer at its address either.</summary>
    public bool HearsAnother(PeerIdentity process) =>
        core.FindFollower(process.Node) is { SilentTicks: < GoneTicks } && Find(process.Node) is { } latest && latest.Nonce != process.Nonce;

    /// <summary>
    /// Handles a node of this shard that looks for another node at this one's address. It uses a very old configuration, perhaps from
    /// before the shard was recovered on one member, and must stop using it. If it is not a member, this node tells it so.
    /// </summary>
    public void MeetMistaken(PeerIdentity dialler)
    {
        if (core.Role != Role.Leader || core.Configuration.Find(dialler.Node) is not null || lost.Contains(dialler.Node)) return;
        TellRemoved(dialler);
    }

    /// <summary>Tells a node that is no longer a member so, even if this node did not know its address.</summary>
    public void TellRemoved(PeerIdentity stranger)
    {
        if (!met.ContainsKey(stranger.Node)) MakeRoom();
        met[stranger.Node] = stranger;
        lost.TellRemoved(stranger.Node, nowTick);
    }

    /// <summary>
    /// Handles a member's changed address while there is no leader, perhaps because all members have moved. This node connects to the process that
    /// really answers there, so that a leader can be elected. Only that leader changes the configuration.
    /// </summary>
    public void HearOfMove(JoinRequest request)
    {
        if (request.Shard != identity.Shard || request.Node == identity.Node || core.Configuration.Find(request.Node) is not { } member) return;
        if (AddressOf(member) == request.RaftAddress || !TakesMoves) return;
        Probe(request.RaftAddress, found => IfNobodyIsAt(AddressOf(member), found, () =>
        {
            if (found!.Node == request.Node && found.Shard == identity.Shard) Meet(found);
        }));
    }

    /// <summary>Asks which process answers at a raft address. Continues in the step.</summary>
    public void Probe(string address, Action<PeerIdentity?> then) => transport.ProbeAsync(address).ContinueWith(
        probe => post(() => then(probe.Status == TaskStatus.RanToCompletion ? probe.Result : null)),
        CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    /// <summary>Checks whether another process with the same id answers at the node's old address. If so, the process at the new address runs from a
    /// copy of the node's folder, and must not take its place.</summary>
    /// <param name="address">The node's old address.</param>
    /// <param name="found">The process that answers at the new address. If it is null, nothing happens.</param>
    /// <param name="then">Called if no other process answers.</param>
    /// <param name="otherwise">Called if one does.</param>
    public void IfNobodyIsAt(string address, PeerIdentity? found, Action then, Action? otherwise = null)
    {
        if (found is null) return;
        Probe(address, there =>
        {
            if (there is null || there.Node != found.Node || there.Nonce == found.Nonce) then();
            else otherwise?.Invoke();
        });
    }

    /// <summary>Returns the text for a member that is still expected at its old address.</summary>
    public static string NotMovedYet(PeerIdentity moved, string address) =>
        $"the new address of node {moved.Node} is not accepted yet, because that node may still start at its old address ({address}). "
        + "After a restart, a member waits 30 seconds before it accepts new addresses. "
        + $"If the node at {moved.RaftAddress} runs from a copy of its data directory, stop it";

    /// <summary>Returns the text for a node whose program does not know all commands in this shard's log.</summary>
    public static string TooOld(PeerIdentity node) =>
        $"node {node.Node} at {node.RaftAddress} runs an earlier version of gache, "
        + "which does not support all commands in this shard's log. Upgrade that node";

    /// <summary>Tells the transport which nodes to dial, and where.</summary>
    public void Connect()
    {
        Configuration present = core.Configuration;
        bool isMember = present.Find(identity.Node) is not null;
        var peers = new Dictionary<NodeId, string>();
        foreach ((NodeId node, string address) in lost.Removed) peers[node] = address;
        foreach (Member member in present.Members) peers[member.Id] = member.RaftAddress;
        foreach ((NodeId node, PeerIdentity peer) in met)
        {
            // The configuration here may be old, or missing. So a node that dialled this one is reached at the address that it told. Once this node
            // is a member, it leaves out nodes that are none.
            if (peers.ContainsKey(node) || !isMember || lost.Contains(node)) peers[node] = peer.RaftAddress;
        }

        peers.Remove(identity.Node);
        transport.SetOptionalPeers([.. peers.Keys.Where(node => present.Find(node)?.IsSpare ?? isMember)]);
        transport.SetPeers([.. peers.Select(p => new PeerAddress(p.Key, p.Value))]);
    }

    /// <summary>Forgets a node that is no member if the table is full. Each replaced machine leaves one behind.</summary>
    private void MakeRoom()
    {
        if (met.Count >= MaxMet) met.Remove(met.Keys.Where(node => core.Configuration.Find(node) is null).MinBy(lost.Contains));
    }

    private string AddressOf(Member member) => met.TryGetValue(member.Id, out PeerIdentity? known) ? known.RaftAddress : member.RaftAddress;
}
