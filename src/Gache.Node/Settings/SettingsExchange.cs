using Gache.Cluster.Slots;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Node.Settings;

/// <summary>Brings the cluster's settings to all nodes and shards. Both ends of <see cref="NodeQuestion.MergeSettings"/>.</summary>
/// <remarks>
/// The question is the caller's settings. The reply is the receiver's shard (16 bytes), whether its log has them (1), and the
/// receiver's settings. See DESIGN.md.
/// </remarks>
internal sealed class SettingsExchange : IDisposable
{
    /// <summary>A node compares its settings with the same partner once in so many ticks.</summary>
    private const int TicksBetweenComparisons = 10;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan UpgradeTimeout = TimeSpan.FromSeconds(2);

    private readonly LiveSettings live;
    private readonly Router router;
    private readonly AllNodes nodes;
    private readonly Func<IShard?> shard;
    private ITimer? timer;
    private (NodeId Partner, ClusterSettings Sent, int TicksLeft) compared;

    /// <summary>Creates the exchange, and replies to other nodes from now on.</summary>
    /// <param name="live">This node's settings.</param>
    /// <param name="router">Knows the shards and their leaders.</param>
    /// <param name="nodes">Asks other nodes.</param>
    /// <param name="shard">Returns this node's shard, or null while the node starts.</param>
    public SettingsExchange(LiveSettings live, Router router, AllNodes nodes, Func<IShard?> shard)
    {
        (this.live, this.router, this.nodes, this.shard) = (live, router, nodes, shard);
        Options = new OptionComparison(live, router, shard);
        Capacity = new StoreCapacity(live, nodes);
        Overflow = new OverflowChange(live, router, nodes, shard);
        nodes.ReplyLaterTo(NodeQuestion.MergeSettings, ReplyAsync);
    }

    /// <summary>Compares the options of the nodes.</summary>
    public OptionComparison Options { get; }

    /// <summary>Finds the nodes that cannot hold a limit of the store.</summary>
    public StoreCapacity Capacity { get; }

    /// <summary>Keeps <c>--overflow</c> on while the data needs it.</summary>
    public OverflowChange Overflow { get; }

    /// <summary>A node is not ready before it has the settings of its cluster, so it asks for them sooner.</summary>
    private TimeSpan NextTick => live.AwaitsCluster ? RetryPause : Tick;

    /// <summary>Begins to compare settings with other nodes. So a node or a shard gets those that it has missed.</summary>
    /// <param name="isLone">True if no other node can reach this one.</param>
    public void Start(bool isLone)
    {
        timer = router.Time.CreateTimer(
            state => _ = isLone ? LogOverflowAsync() : CompareAsync(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        timer.Change(NextTick, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Changes settings at all living nodes, and in the logs of all shards.</summary>
    /// <param name="changes">The new values. A setting without a value goes back to each node's option.</param>
    /// <param name="timeLeft">Returns how long this may still take.</param>
    /// <returns>False if a shard has not confirmed them in time. They may be in force all the same.</returns>
    public async Task<bool> ChangeAsync(ClusterSettings changes, Func<TimeSpan> timeLeft)
    {
        Set(changes);
        if (!await SpreadAsync(timeLeft).ConfigureAwait(false)) return false;
        if (live.Known.Cluster.HasValuesOf(changes)) return true;

        // An earlier value had a higher version: this node had missed it, and clocks differ. All earlier versions are known now.
        Set(changes);
        return await SpreadAsync(timeLeft).ConfigureAwait(false);
    }

    /// <summary>Gives an upgraded cluster the defaults of a new one, except for its Redis mode and a refusal to flush.</summary>
    /// <param name="settings">The options of this node, which leads a shard that was upgraded.</param>
    /// <returns>False if the log of this node's shard does not have the change yet.</returns>
    public async Task<bool> UpgradeDefaultsAsync(ApiSettings settings)
    {
        if (live.Stored.Kept is not null) return true;
        if (live.Values.Kept is null)
        {
            // An option that only this node has says nothing about the other nodes.
            SettingValues own = live.Values;
            SettingValues shared = settings.IsJoinable ? ClusterOption.Take(new(), ClusterOption.All, live.Known.Cluster) : own;
            bool showsCluster = settings.ShowsRedisCluster || (settings.IsJoinable && !shared.ShowsOneServer);
            KeptDefaults mode = showsCluster ? KeptDefaults.ClusterMode : KeptDefaults.None;
            live.Merge(ClusterSettings.OfDefaults(own.MayFlush && shared.MayFlush ? mode : mode | KeptDefaults.FlushRefusal));
        }

        long began = router.Time.GetTimestamp();
        return await SpreadAsync(() => UpgradeTimeout - router.Time.GetElapsedTime(began)).ConfigureAwait(false)
            || live.Stored.Kept is not null;
    }

    /// <inheritdoc/>
    public void Dispose() => timer?.Dispose();

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private void Set(ClusterSettings changes)
    {
        ulong date = (ulong)router.Time.GetUtcNow().ToUnixTimeMilliseconds();
        live.Merge(live.Known.Cluster.WithAll(changes, date));
    }

    /// <summary>Brings all that this node knows to the living nodes and the logs. Returns false if a shard has not confirmed it.</summary>
    public async Task<bool> SpreadAsync(Func<TimeSpan> timeLeft)
    {
        ReadOnlyMemory<byte> question = WriteKnown(new ByteWriter());
        HashSet<ShardId> confirmed = [];
        while (timeLeft() is { Ticks: > 0 } left)
        {
            ShardId[] shards = [.. Shards()]; // first: a node that knows none yet also knows no node to ask
            Task<NodeReply[]> asking = nodes.AskAsync(NodeQuestion.MergeSettings, question, Shorter(left / 2, AllNodes.Timeout));
            await ((Task)asking.WaitAsync(left, router.Time)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!asking.IsCompleted) return false;
            foreach (NodeReply reply in await asking.ConfigureAwait(false))
                if (Take(reply) is { } keeper) confirmed.Add(keeper);

            if (shards.Length > 0 && shards.All(confirmed.Contains)) return true;
            await Task.Delay(Shorter(timeLeft(), RetryPause), router.Time).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>Merges the settings of a reply. Returns the sender's shard if its log has the settings of the question.</summary>
    private ShardId? Take(NodeReply reply)
    {
        var reader = new ByteReader(reply.Body.Span);
        (ShardId sender, bool isStored) = (new ShardId(reader.ReadUInt128()), reader.ReadBoolean());
        if (ClusterSettings.ReadFrom(ref reader) is not { } theirs) return null;
        live.Merge(theirs);
        return isStored ? sender : null;
    }

    private async Task<ReadOnlyMemory<byte>> ReplyAsync(ReadOnlyMemory<byte> question)
    {
        var reader = new ByteReader(question.Span);
        if (ClusterSettings.ReadFrom(ref reader) is not { } theirs) return default;
        live.Merge(theirs);
        bool isStored = live.Stored.Includes(theirs) || await TryStoreAsync().ConfigureAwait(false);
        var reply = new ByteWriter();
        reply.WriteUInt128(shard()?.Status.Shard.Value ?? UInt128.Zero);
        reply.WriteBoolean(isStored);
        return WriteKnown(reply);
    }

    /// <summary>The replica would propose the settings by itself. A write wakes it, and tells when they are committed.</summary>
    private async Task<bool> TryStoreAsync()
    {
        if (shard() is not { Status.Role: ReplicaRole.Leader } own) return false;
        byte[] command = live.Known.EncodeCommand();
        Task<WriteAnswer> write = own.WriteAsync(Grant.Open.Present, command).AsTask();
        await ((Task)write.WaitAsync(AllNodes.Timeout / 2, router.Time)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await router.Yield();
        return write.IsCompleted && (await write.ConfigureAwait(false)).Refusal is null;
    }

    private ReadOnlyMemory<byte> WriteKnown(ByteWriter writer)
    {
        live.Known.Cluster.WriteTo(writer);
        return writer.WrittenMemory;
    }

    /// <summary>Returns the shards that own slots, in the order of those, and this node's shard.</summary>
    private IEnumerable<ShardId> Shards() =>
        (router.Cluster?.Map.OwnersOf(0, Slot.Count - 1) ?? []).Append(shard()?.Status.Shard ?? default).Where(static one => !one.IsNone);

    /// <summary>A lone node shares no option. But a later start, a recovery and a backup need its <c>--overflow</c>.</summary>
    private async Task LogOverflowAsync()
    {
        bool isDue = shard()?.Status is { HasCaughtUp: true } && !await Overflow.MustKeepOptionAsync().ConfigureAwait(false);
        if (isDue) live.Publish([ClusterOption.Overflow], router.Time.GetUtcNow());
        else timer!.Change(Tick, Timeout.InfiniteTimeSpan);
    }

    private async Task CompareAsync()
    {
        Options.PublishAgreed(kept: await Overflow.MustKeepOptionAsync().ConfigureAwait(false) ? ClusterOption.Overflow : null);
        if (FindPartner() is { } peer && IsDue(peer))
        {
            ClusterSettings sent = live.Known.Cluster;
            NodeReply reply =
                await nodes.AskAsync(peer, NodeQuestion.MergeSettings, WriteKnown(new()), AllNodes.Timeout).ConfigureAwait(false);
            if (Take(reply) is not null)
            {
                compared = (peer.Node, sent, TicksBetweenComparisons);
                live.Learn(live.Known.Cluster);
            }
        }

        timer!.Change(NextTick, Timeout.InfiniteTimeSpan);
    }

    private bool IsDue(ClusterPeer peer) =>
        peer.Node != compared.Partner || live.Known.Cluster != compared.Sent || --compared.TicksLeft <= 0;

    /// <summary>Returns the leader of the first other shard. A follower has the log, and needs its leader only to hand over news.</summary>
    private ClusterPeer? FindPartner()
    {
        if (!router.CanCall || shard()?.Status is not { } own) return null;
        if (own.Role is ReplicaRole.Leader or ReplicaRole.Outside)
        {
            return Shards().Where(one => one != own.Shard)
                .Select(one => router.Cluster?.LeaderOf(one))
                .FirstOrDefault(static leader => leader is not null);
        }

        bool hasNews = live.AwaitsCluster || !live.Stored.Includes(live.Known.Cluster);
        return hasNews && own.LeaderApi is { } address ? router.NodeAt(address) : null;
    }
}
