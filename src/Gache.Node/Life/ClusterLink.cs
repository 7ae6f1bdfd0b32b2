using Gache.Cluster;
using Gache.Cluster.Calls;
using Gache.Cluster.Founding;
using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Peers;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Moves;
using Gache.Cluster.Watches;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Life;

/// <summary>The options of a node that has a cluster port.</summary>
/// <param name="Address">The advertised cluster address.</param>
/// <param name="Members">The cluster addresses that the operator named.</param>
/// <param name="Calls">Calls to other nodes.</param>
/// <param name="ProcessNonce">Differs between two processes of one node.</param>
internal sealed record ClusterLinkOptions(string Address, IReadOnlyList<string> Members, ICalls Calls, ulong ProcessNonce)
{
    /// <summary>The limits of slot moves.</summary>
    public MoveOptions Moves { get; init; } = new();

    /// <summary>How the node treats its clients.</summary>
    public NodeTraits Traits { get; init; }
}

/// <summary>Connects a <see cref="ShardNode"/> with its <see cref="ClusterNode"/>. Each asks the other, so this takes two steps.</summary>
internal sealed partial class ClusterLink
{
    private const string PeersFile = "peers";

    private readonly ClusterLinkOptions options;
    private readonly ClusterFounding bootstrap;
    private readonly ILogger logger;
    private ClusterNode? cluster;

    /// <summary>Prepares the link. Create the node with <see cref="NodeOptions"/>, call <see cref="Attach"/>, then start it.</summary>
    public ClusterLink(ClusterLinkOptions options, ShardNodeOptions node)
    {
        this.options = options;
        logger = node.Loggers.CreateLogger("gache.cluster");
        bootstrap = new ClusterFounding(
            options.Members, options.Address, node.Slots ?? SlotSet.All, options.Calls, () => cluster, node.Time, node.Random, logger);
        NodeOptions = node with
        {
            Founding = bootstrap.AwaitAsync,
            FoundingWaits = () => bootstrap.Waiting,
            FindLeader = (shard, cancel) => cluster!.FindLeaderAsync(shard, node.Time, cancel),
            AskForSlots = (shard, cancel) => cluster!.AskForSlotsAsync(shard, node.Time, cancel),
            FindSuccessor = (shard, cancel) => cluster!.FindSuccessorAsync(shard, node.Time, cancel),
            Changed = () => cluster?.Rouse(),
        };
    }

    /// <summary>The node's options, with its questions to the cluster.</summary>
    public ShardNodeOptions NodeOptions { get; }

    /// <summary>
    /// Refuses a cluster's node without its cluster port. It would not know the other shards, and they would not find it.
    /// </summary>
    /// <exception cref="NodeMisconfiguredException">The folder lists peers of a cluster.</exception>
    public static void CheckThatNoneIsNeeded(ShardNode node)
    {
        if (node.Folder.Read(PeersFile) is null) return;
        throw new NodeMisconfiguredException(
            $"{node.Folder.Location} belongs to a node of a cluster: start it with its earlier --cluster-port. "
            + $"If the node should no longer belong to a cluster, delete the file {PeersFile} there");
    }

    /// <summary>Creates the node's part in the cluster. The caller passes calls to it, and lets it tick.</summary>
    /// <param name="node">The node.</param>
    /// <param name="requests">Handles forwarded requests.</param>
    /// <param name="watchBytes">The most bytes that all watchers together may have in flight.</param>
    public ClusterNode Attach(ShardNode node, ICallHandler requests, long watchBytes = WatchBounds.MaxInFlightBytesOfAll)
    {
        var saved = new FilePeerStore(
            () => node.Folder.Read(PeersFile),
            bytes => node.Folder.Replace(PeersFile, bytes),
            NodeOptions.Threads.Run,
            failure => LogPeersNotSaved(logger, failure.Message));
        return cluster = new ClusterNode(new ClusterNodeOptions
        {
            Status = () => node.Status,
            Replica = () => node.Replica,
            Succeeds = () => node.Succeeds,
            RecoveredFrom = () => node.RecoveredFrom,
            HasGivenWay = () => node.HasGivenWay,
            MetSuccessor = node.MetSuccessor,
            HeardSucceeded = node.NoteSucceeded,
            IsFolderEmpty = () => node.Folder.IsEmpty,
            ConsentsTo = bootstrap.ConsentsTo,
            Calls = options.Calls,
            Requests = requests,
            WatchBytes = watchBytes,
            Gossip = (first, wake) => CreateGossip(first, wake, node.Folder, saved),
            Members = options.Members,
            ProcessNonce = options.ProcessNonce,
            RoutesOnly = NodeOptions.RoutesOnly,
            Traits = options.Traits,
            Refuse = why => node.Fail(new NodeMisconfiguredException(why)),
            ApiAddress = NodeOptions.ApiAddress,
            RaftAddress = NodeOptions.RaftAddress ?? "",
            ClusterAddress = options.Address,
            Moves = options.Moves,
            Run = NodeOptions.Threads.Run,
            Logger = logger,
        });
    }

    private Gossiper CreateGossip(NodeRecord first, Action wake, DataFolder folder, FilePeerStore saved)
    {
        var gossipOptions = new GossipOptions
        {
            Node = first.Node,
            ProcessNonce = options.ProcessNonce,
            Seeds = options.Members,
            Cluster = folder.ReadIdentity()?.Cluster ?? default, // the same while a new shard is made from the folder's data
            Wake = wake,
        };
        return new Gossiper(first, gossipOptions, options.Calls, NodeOptions.Time, NodeOptions.Random, saved);
    }

    [LoggerMessage(EventId = 520, Level = LogLevel.Warning, Message =
        "could not save the list of known nodes ({Why}); after a restart this node finds the cluster only through --cluster-members")]
    private static partial void LogPeersNotSaved(ILogger log, string why);
}
