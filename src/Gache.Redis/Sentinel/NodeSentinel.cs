using System.Text;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Redis.Cluster;
using Gache.Replication;

namespace Gache.Redis.Sentinel;

/// <summary>Names the leader of this node's shard as the master, and announces each change. See DESIGN.md.</summary>
internal sealed class NodeSentinel(SentinelOptions options, ApiSettings settings, NodeParts node, Outage outage, Action masterChanged)
{
    /// <summary>How long <c>+switch-master</c> waits for clients that are connecting anew. It would end those of ioredis.</summary>
    public static readonly TimeSpan SwitchDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Questions wait for a leader only at the beginning of an outage. Later the client must ask another node at once.</summary>
    private static readonly TimeSpan LongestElection = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan WaitInterval = TimeSpan.FromMilliseconds(10);

    private readonly OtherSentinels others = new(node.Router);
    private (HostPort Address, long Since)? seenMaster;
    private HostPort? announcedMaster;
    private IReadOnlyList<SentinelPeer> announcedOthers = [];

    /// <summary>The name under which clients ask for the master.</summary>
    public string Name => options.Name;

    /// <summary>Tells whether the node can serve.</summary>
    public Outage Outage => outage;

    /// <summary>The subscriptions at the Sentinel port. They never meet the channels of applications.</summary>
    /// <remarks>Clients without a login must not take the memory that applications need (P10).</remarks>
    public ChannelHub Channels { get; } =
        new(node.Router, options.IsOpen ? settings.Memory.Part(MemoryBudgets.OpenSentinel) : settings.Memory, node.Log);

    /// <summary>The Sentinels of the other members.</summary>
    public IReadOnlyList<SentinelPeer> Others => others.Known;

    /// <summary>The master; null while this node cannot serve. A node that only forwards names itself.</summary>
    public SentinelPeer? Master
    {
        get
        {
            if (!outage.CanServe || node.Shard?.Status is not { } status) return null;
            bool isSelf = status.Leader == status.Node || node.Router.Cluster is { RoutesOnly: true };
            return HostPort.TryParse(isSelf ? settings.AdvertisedApi : status.LeaderApi, out HostPort address)
                ? new SentinelPeer(isSelf ? status.Node : status.Leader, address, IsDown: false)
                : null;
        }
    }

    /// <summary>Returns the master, and waits for it during an election. Many clients fail a command if no Sentinel names one.</summary>
    public async Task<SentinelPeer?> FindMasterAsync(Func<bool> mayWait)
    {
        while (true)
        {
            if (Master is { } master) return master;
            if (outage.Duration >= LongestElection || !mayWait()) return null;
            await Task.Delay(WaitInterval, node.Router.Time).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the other members of the master's shard, with their API addresses.</summary>
    public List<SentinelPeer> MembersBeside(SentinelPeer master)
    {
        List<SentinelPeer> members = [];
        foreach (MemberStatus member in node.Shard?.Status.Members ?? [])
        {
            if (member.Node == master.Node || !HostPort.TryParse(member.ApiAddress, out HostPort address)) continue;
            bool isDown = member.IsGone || Others.Any(other => other.Node == member.Node && other.IsDown);
            members.Add(new SentinelPeer(member.Node, address, isDown));
        }

        return members;
    }

    /// <summary>Announces the changes since the last call. Only one thread may call it.</summary>
    public void Poll()
    {
        if (node.Shard?.Status is { } status) others.Poll(status);
        if (Master?.Address is not { } master) return;
        Announce(master);
        if (ReferenceEquals(announcedOthers, Others)) return;
        foreach (SentinelPeer peer in Others.Except(announcedOthers))
        {
            string channel = peer.IsDown ? "+sdown" : announcedOthers.Contains(peer with { IsDown = true }) ? "-sdown" : "+sentinel";
            Publish(channel, $"sentinel {peer.RunId} {peer.Address.Host} {peer.Address.Port} @ {Name} {master.Host} {master.Port}");
        }

        announcedOthers = Others;
    }

    private void Announce(HostPort master)
    {
        if (seenMaster is not { } seen || seen.Address != master)
        {
            if (seenMaster?.Address is { } lost)
            {
                Publish("+sdown", $"master {Name} {lost.Host} {lost.Port}");
                masterChanged();
            }

            (seenMaster, announcedMaster) = ((master, node.Router.Time.GetTimestamp()), announcedMaster ?? master);
        }
        else if (announcedMaster is { } former && former != master && node.Router.Time.GetElapsedTime(seen.Since) >= SwitchDelay)
        {
            Publish("+switch-master", $"{Name} {former.Host} {former.Port} {master.Host} {master.Port}");
            announcedMaster = master;
        }
    }

    private void Publish(string channel, string text) => Channels.Publish(Encoding.UTF8.GetBytes(channel), Encoding.UTF8.GetBytes(text));
}

/// <summary>A master or a Sentinel, as clients are told of it.</summary>
/// <param name="Node">The node.</param>
/// <param name="Address">The address for clients.</param>
/// <param name="IsDown">True if it did not answer the last call.</param>
internal sealed record SentinelPeer(NodeId Node, HostPort Address, bool IsDown)
{
    /// <summary>The id that the node's INFO shows.</summary>
    public string RunId => ClusterCommands.IdOf(Node.ToString());
}
