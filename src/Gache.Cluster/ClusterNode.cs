using Gache.Cluster.Calls;
using Gache.Cluster.Founding;
using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Moves;
using Gache.Cluster.Routing;
using Gache.Cluster.Slots;
using Gache.Cluster.Watches;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node.Recovery;
using Gache.Store.Slots;

namespace Gache.Cluster;

/// <summary>One node's part in the cluster. It gossips, knows where slots are, grants and moves them, and answers other nodes.</summary>
/// <remarks>
/// Driven by <see cref="Tick"/> and by calls. The simulation runs the same code under virtual time. Its knowledge of other nodes only serves to route
/// requests. The shards' logs decide who owns a slot (P9).
/// </remarks>
public sealed class ClusterNode : ICallHandler, IShardFinder
{
    private const int MostQuietTicks = 5; // a quarter of a second: half of what gossip counts as a pause
    private const int RedialEveryTicks = 5;
    private const int MaxRedialled = 8;
    private const int LookForOwnersEveryTicks = 20;

    private readonly ClusterNodeOptions options;
    private readonly Lock gate = new(); // gossip has one owner at a time
    private readonly OwnRecord own;
    private readonly SlotSource source;
    private readonly SlotTarget target;
    private readonly StuckImports stuckImports;
    private readonly GrantKeeper grants;
    private readonly LearntSlots learnt = new();
    private bool hasLearnt; // of an owner that the map lacks
    private readonly SlotClaims claims;
    private readonly Strangers strangers;
    private readonly PasswordCheck password;
    private readonly OldPeers oldPeers;
    private readonly RecentAlarms ofGossip = new();
    private volatile Gossiper gossip;
    private NodeId gossipsAs;
    private bool hasDiskFailed; // the node is ending, and no tick may repeat the write (P3)
    private readonly ContestedSlots contested = new();
    private bool hasWoken;
    private long tick;
    private ulong mappedView = ulong.MaxValue;
    private volatile SlotMap map;
    private volatile SlotMap former;
    private SlotMap next; // the next former one
    private volatile bool awaitsOthers; // the map may lack slots that gossip is about to learn
    private volatile bool hasCompared; // see HasCompared
    private volatile bool hasComparedAsMember;
    private bool comparesSoon = true; // because not all others had been heard
    private readonly bool knewOthers; // when this node started
    private volatile GossipView view;
    private volatile StrangerCall? stranger;
    private volatile int quietTicks = 1;
    private volatile bool isRoused;

    /// <summary>Creates the node's part. It calls no other node before its first tick, or before another node calls it.</summary>
    public ClusterNode(ClusterNodeOptions options)
    {
        this.options = options;
        ReplicaStatus status = options.Status();
        gossipsAs = status.Node;
        password = new PasswordCheck(options);
        oldPeers = new OldPeers(options.Calls);
        own = new OwnRecord(options, gate, TellSlots, () => hasCompared);
        gossip = CreateGossip(status);
        view = gossip.View;
        map = former = next = new SlotMap(view);
        awaitsOthers = knewOthers = gossip.AwaitsOthers;
        hasCompared = !knewOthers;
        source = new SlotSource(options.Replica, options.Calls, this, options.Moves, Learn, options.Logger)
        {
            IsOutdated = IsOutdated, ShowConfirmed = ShowLearnt,
        };
        target = new SlotTarget(options.Replica, options.RecoveredFrom, shard => !map.SuccessorOf(shard).IsNone, options.Logger)
        {
            BundleBytes = options.Moves.BundleBytes,
        };
        stuckImports = new StuckImports(options.Replica, options.RecoveredFrom, options.Calls, this, () => gossip.TellsLost && map.Shards.All(shard => map.LeaderOf(shard) is not null), options.Logger);
        Watches = new NodeWatches(new WatchesOptions
        {
            Status = options.Status, Replica = options.Replica, Calls = options.Calls, Map = () => map, View = () => view, Run = options.Run, Rouse = Rouse,
            MaxInFlightBytes = options.WatchBytes,
        });
        claims = new SlotClaims(options.Replica, options.HasGivenWay, source.ForgetAnswers, options.Calls, Recall, options.ClusterAddress);
        grants = new GrantKeeper(options.Replica, () => view, options.Logger);
        strangers = new Strangers(options.ClusterAddress);
    }

    /// <summary>The watches at this node.</summary>
    public NodeWatches Watches { get; }

    /// <summary>The nodes that gossip knows.</summary>
    public GossipView View => view;

    /// <summary>Cluster addresses at which there may be nodes that gossip has lost. Any thread may set them.</summary>
    public IReadOnlyList<string> Hints { get; set; } = [];

    /// <summary>Where the slots are, as far as is known.</summary>
    public SlotMap Map => map;

    /// <summary>The map of one to two seconds ago. When a slot moves, its old owner may stop announcing it a moment before the new one begins. Meanwhile the old
    /// one knows where the slot is.</summary>
    public SlotMap Former => former;

    /// <summary>Returns the slots that had no known owner in the last second.</summary>
    public SlotSet Unassigned()
    {
        SlotSet slots = map.Unassigned();
        if (slots.Count > 0) slots.Keep(former.Unassigned());
        return slots;
    }

    /// <summary>Returns the slots of shards without a known live leader, and those of <see cref="Unassigned"/>.</summary>
    public SlotSet Unreachable()
    {
        SlotSet slots = map.Unreachable();
        slots.Add(Unassigned());
        return slots;
    }

    /// <summary>The number of slots that this node, as a source, is working on.</summary>
    public int SlotsUnderWay => source.Running;

    /// <summary>The number of slots that this node has moved to other shards since it started.</summary>
    public long SlotsMoved => source.Moved;

    /// <summary>True once this node has compared the slots of its shard with those of others. Its folder may be an old copy, so it serves only stale reads before.</summary>
    public bool HasCompared => hasCompared;

    /// <summary>
    /// True once <see cref="Outdated"/> rests on a comparison. <see cref="HasCompared"/> is also true for an empty folder, but the shard
    /// that it joins may run from old copies. A learner compares as a voter does.
    /// </summary>
    public bool HasComparedAsMember => hasComparedAsMember;

    /// <summary>
    /// True while no request may reach the replica, because this node has not compared its slots and would carry the request out. A member without a
    /// leader counts, too: it keeps requests until the election ends, and it may win.
    /// </summary>
    public bool IsComparing => !hasCompared && options.Status() is { Role: ReplicaRole.Leader } or { Members.Count: 1 } or { MayServe: true, IsLeaderHeard: false };

    /// <inheritdoc cref="ContestedSlots.Outdated"/>
    public SlotSet? Outdated => contested.Outdated;

    /// <inheritdoc cref="SlotSource.KeptCopies"/>
    public IReadOnlyList<(int Slot, ulong Epoch)> KeptCopies => source.KeptCopies;

    /// <summary>Counters of gossip since the node started, or since it started again under another id. May be slightly out of date.</summary>
    public GossipCounters GossipCounters => gossip.Counters;

    /// <inheritdoc cref="PasswordCheck.IsAdmitted"/>
    public bool IsAdmitted => password.IsAdmitted;

    /// <summary>The alarms: moves that stand still, slots with two owners, other clusters, passwords, and the problems of gossip.</summary>
    public IReadOnlyList<Alarm> Alarms
    {
        get
        {
            long now = Interlocked.Read(ref tick);
            Alarm[] ofMembers = WrongMembers is { Length: > 0 } text ? [new Alarm(AlarmCode.OtherCluster, text)] : [];
            return
            [
                .. source.Troubles, .. contested.Alarms, .. ofMembers, .. strangers.Alarms(view.Cluster, now), .. password.Alarms,
                .. ofGossip.At(now), .. oldPeers.Alarms,
            ];
        }
    }

    /// <summary>
    /// Problems with <c>--cluster-members</c>, for the operator: why this node has not found its cluster, or which member belongs to another cluster.
    /// Empty if all is well.
    /// </summary>
    public string MembersText
    {
        get
        {
            lock (gate) return gossip.SearchWords;
        }
    }

    /// <summary>The identity that this node shows when it calls others or is called. A node without a shard belongs to the cluster that it found.</summary>
    public ClusterIdentity Identity
    {
        get
        {
            ReplicaStatus status = options.Status();
            return new ClusterIdentity(status.Node, status.Cluster.IsNone ? view.Cluster : status.Cluster, options.ProcessNonce) { Members = options.Members };
        }
    }

    /// <summary>True if the node belongs to no shard and is not meant to.</summary>
    public bool RoutesOnly => options.RoutesOnly && options.Replica() is null;

    /// <summary>A node of an existing cluster that called while this node belonged to no cluster. Null if there was no such call.</summary>
    public Caller? Stranger => stranger?.Caller;

    /// <summary>Returns where a request for a slot belongs.</summary>
    /// <param name="slot">0 to 16,383.</param>
    /// <param name="isStaleRead">True if any member may answer, with old data.</param>
    public SlotRoute RouteOf(int slot, bool isStaleRead = false)
    {
        ReplicaStatus status = options.Status();
        bool isMember = status.Role != ReplicaRole.Outside && status.AppliedIndex >= OwnRecord.FoundingEntries;
        bool mayLack = awaitsOthers; // read this before the map
        bool waits = !isStaleRead && IsComparing; // read this before the outdated slots
        SlotPhase? phase = IsOutdated(slot) ? SlotPhase.None : isMember ? options.Replica()?.SlotPhaseOf(slot) : null;
        if (waits && phase?.IsServed() is true) phase = null;
        return SlotRouting.Decide(slot, status, phase, map, former, mayLack);
    }

    /// <inheritdoc/>
    public ClusterPeer? LeaderOf(ShardId shard) => map.LeaderOf(shard);

    /// <inheritdoc/>
    public bool Knows(ShardId shard) => view.Nodes.Any(node => node.Record.Shard == shard);

    /// <inheritdoc cref="Replica.HasSlowedWritersOf"/>
    public bool HasSlowedWritersOf(int slot) => options.Replica()?.HasSlowedWritersOf(slot) is true;

    /// <inheritdoc cref="SlotSender.Hold"/>
    public void HoldMoves(TimeSpan time) => source.Hold(time);

    /// <summary>Returns the highest feature level that a node of a shard announces, or 0 if none does.</summary>
    public uint LevelOf(ShardId shard) =>
        view.Nodes.Where(node => node.Record.Shard == shard).Select(node => node.Record.FeatureLevel).DefaultIfEmpty().Max();

    /// <summary>True if <see cref="Map"/> has lost shards, too; see <see cref="Gossiper.TellsLost"/>.</summary>
    public bool TellsLost => gossip.TellsLost;

    /// <summary>Returns true if this node's shard was recovered from another one, with its data.</summary>
    public bool WasRecoveredFrom(ShardId shard) => options.RecoveredFrom().Contains(shard);

    /// <summary>
    /// Returns the shard that was recovered from another one, or that replaced it, even if nobody of that shard is alive. Returns none if there is no such shard. No slot
    /// may go to the old one: it stops as soon as both meet.
    /// </summary>
    public ShardId RivalOf(ShardId shard) => view.Nodes.FirstOrDefault(node => node.Record.Shard != shard && node.Record.Succeeds.Contains(shard))?.Record.Shard ?? default;

    /// <inheritdoc/>
    public ShardId SuccessorOf(ShardId shard) => map.SuccessorOf(shard);

    /// <inheritdoc/>
    public (ShardId Shard, ulong Epoch) OwnerOf(int slot) => map.OwnerOf(slot);

    /// <summary>Finds a live leader of a shard, for a node that means to recover that shard. Waits until the others are heard, and their shards have leaders.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <returns>The leader's API address, or null if none is known.</returns>
    public async Task<string?> FindLeaderAsync(ShardId shard, TimeProvider time, CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(time);
        long began = time.GetTimestamp();
        while (true)
        {
            (GossipView all, IReadOnlyDictionary<int, (ShardId, ulong)> own) = Recall();
            var known = new SlotMap(all, own);
            bool isAnybodyHeard = all.Nodes.Any(node => node.IsAlive && node.Record.ClusterAddress != options.ClusterAddress);
            bool areOthersLed = known.Shards.All(other => other == shard || known.LeaderOf(other) is not null || known.SlotsOf(other).Count == 0);
            if (time.GetElapsedTime(began) >= (!knewOthers || (isAnybodyHeard && areOthersLed) ? ClusterTimes.LookAround : ClusterTimes.LongestLookAround) && !awaitsOthers) break;
            await Task.Delay(ClusterTimes.Tick, time, cancel).ConfigureAwait(false);
        }

        string? leader = map.LeaderOf(shard)?.ApiAddress;
        return leader == options.ApiAddress ? null : leader; // this node itself led a moment ago
    }

    /// <inheritdoc cref="SlotClaims.AskAsync"/>
    public Task<RecoverySight> AskForSlotsAsync(ShardId lost, TimeProvider time, CancellationToken cancel) => claims.AskAsync(lost, time, cancel);

    /// <summary>
    /// Finds a node that claims to have replaced a shard. A member of that shard calls this before it serves again or is recovered. Waits a short
    /// time for another node to be heard.
    /// </summary>
    /// <param name="shard">The shard.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <returns>The node, or null if none claims the shard.</returns>
    public async Task<Claimant?> FindSuccessorAsync(ShardId shard, TimeProvider time, CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(time);
        long began = time.GetTimestamp();
        while (knewOthers && time.GetElapsedTime(began) < ClusterTimes.LookForSuccessor && !view.Nodes.Any(node => node.Record.ClusterAddress != options.ClusterAddress))
            await Task.Delay(ClusterTimes.Tick, time, cancel).ConfigureAwait(false);
        return Recall().View.Nodes.FirstOrDefault(node => node.Record.Succeeds.Contains(shard))?.Record is { } found ? new Claimant(found.Node, found.Shard, found.ApiAddress) : null; // whether it is alive is known only later
    }

    /// <summary>How many ticks may pass before <see cref="Tick"/> must be called again. Any thread may read this. <see cref="Hurry"/> says when to read it again.</summary>
    public int QuietTicks => quietTicks;

    /// <summary>
    /// Called when <see cref="QuietTicks"/> has become smaller, by any thread, perhaps with locks held. It must neither block nor call
    /// back.
    /// </summary>
    public Action Hurry { get; set; } = static () => { };

    /// <summary>Makes the next tick come soon. Called when something happened that others must hear of or that a tick must look at.</summary>
    public void Rouse()
    {
        isRoused = true;
        Interlocked.MemoryBarrier(); // a tick that ends now sees `isRoused`, or this thread sees how long the tick means to rest
        if (quietTicks == 1) return;
        quietTicks = 1;
        Hurry();
    }

    /// <summary>Advances the clock and does what is due. Only one thread at a time may call this.</summary>
    /// <param name="passed">How many times <see cref="ClusterTimes.Tick"/> has passed: one, or up to <see cref="QuietTicks"/>.</param>
    public void Tick(int passed = 1)
    {
        try
        {
            if (!hasDiskFailed) Advance(passed);
        }
        catch (IOException failure)
        {
            hasDiskFailed = true;
            options.Fail(failure);
        }
    }

    private void Advance(int passed)
    {
        isRoused = false;
        Interlocked.MemoryBarrier(); // the end of this tick sees every call of `Rouse` from here on, whatever was read before
        long before = tick;
        tick += passed;
        ReplicaStatus status = options.Status();
        Replica? toRead;
        lock (gate)
        {
            if (status.Node != gossipsAs) BeginAnew(status);
            toRead = own.Publish(status, gossip);
            if (HasPassed(RedialEveryTicks)) gossip.Seek([.. UnknownMembers(status), .. Hints]);
            gossip.Tick();
            TakeWhatWoke();
        }

        if (HasPassed(LookForOwnersEveryTicks))
        {
            (former, next) = (next, map);
        }

        // Do this outside the gate. A thread that asks a replica may have to run its step, and then also the code that waits for its answers.
        if (toRead is not null) _ = own.ReadSlotsAsync(toRead);
        if (HasPassed(RedialEveryTicks) && !status.Cluster.IsNone) RedialLost();
        oldPeers.Check(view);
        source.Tick(passed);
        stuckImports.Tick(passed);
        Watches.Tick(passed);
        if (HasPassed(LookForOwnersEveryTicks) || comparesSoon) Compare(status);
        if (HasPassed(LookForOwnersEveryTicks))
        {
            HearOfSucceeded(status);
            MeetRelatives(status);
        }

        quietTicks = IsCalm(status) ? MostQuietTicks : 1;
        Interlocked.MemoryBarrier();
        if (isRoused) quietTicks = 1;

        bool HasPassed(int every) => tick / every != before / every;
    }

    /// <summary>Looks whether this shard serves slots that others own.</summary>
    private void Compare(ReplicaStatus status)
    {
        bool mayLack = awaitsOthers; // read this before the map
        // Without a leader and all entries, this node may not know yet that a slot has left, or may be unable to commit it.
        bool isBehind = status.AppliedIndex < status.ShardCommitIndexSecondAgo;
        bool isReady = status.Shard.IsNone || (status is { IsLeaderHeard: true, HasCaughtUp: true } && !isBehind && (own.HasReadSlots || options.Replica() is null));
        if (!isReady || own.IsNewLeader(status)) return;
        contested.Look(status.Shard, own.Slots, Serves, RecallMap(), former, mayLack);
        if (status.Shard.IsNone) return;
        (comparesSoon, hasComparedAsMember) = (mayLack, true);
        if (hasCompared) return;
        hasCompared = true;
        lock (gate) TellSlots();
    }

    /// <summary>Makes all nodes forget a node. Called when an operator says that the node is gone for good.</summary>
    public ForgetOutcome Forget(NodeId node)
    {
        lock (gate)
        {
            ForgetOutcome outcome = gossip.Forget(node);
            TakeWhatWoke();
            return outcome;
        }
    }

    /// <inheritdoc/>
    public void Met(Caller who)
    {
        if (who.Cluster.IsNone || who.Cluster == view.Cluster) return;
        strangers.Hear(who, Interlocked.Read(ref tick));
        if (options.Status().Cluster.IsNone) stranger ??= new StrangerCall(who);
    }

    /// <inheritdoc/>
    public bool IsTooOld(Caller who) => oldPeers.IsRefused(who.Node);

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        ArgumentNullException.ThrowIfNull(answer);
        Met(from);
        switch (kind)
        {
            case CallKind.GossipDigest or CallKind.GossipDelta:
                byte[]? said;
                lock (gate)
                {
                    said = gossip.Handle(from, kind, body.Span);
                    TakeWhatWoke();
                }

                if (said is not null) answer(said);
                break;
            case CallKind.FolderState:
                answer(new FolderAnswer(MayBeFoundedBy(from.Node), options.Status().Cluster).Encode());
                break;
            case CallKind.Grant:
                grants.Handle(body, answer);
                break;
            case CallKind.ImportBegin or CallKind.ImportChunk or CallKind.ImportOwn or CallKind.ImportDrop:
            case CallKind.ImportBundle or CallKind.ImportLinks:
                target.Handle(kind, body, answer);
                break;
            case CallKind.SlotLeft:
                _ = stuckImports.AnswerAsync(body, answer);
                break;
            case CallKind.SlotClaims:
                _ = claims.AnswerAsync(body, answer);
                break;
            default:
                if (!Watches.TryHandle(kind, body, answer)) options.Requests.Handle(from, kind, body, answer, abandoned);
                break;
        }
    }

    private bool MayBeFoundedBy(NodeId founder)
    {
        try
        {
            return options.IsFolderEmpty() && options.ConsentsTo(founder, Identity.Node);
        }
        catch (IOException)
        {
            return false; // a folder that cannot be read may have data, and the founder asks again
        }
    }

    /// <summary>Describes the members that belong to another cluster than this node. Empty if there are none.</summary>
    private string WrongMembers => view.Cluster.IsNone ? "" : MembersText;

    private Gossiper CreateGossip(ReplicaStatus status)
    {
        Gossiper created = options.Gossip(own.Describe(status), Wake);
        created.AlarmRaised += alarm => ofGossip.Note(alarm, Interlocked.Read(ref tick));
        return created;
    }

    private void Wake()
    {
        if (gate.IsHeldByCurrentThread)
        {
            hasWoken = true; // the thread that holds the gate looks again before it leaves
            return;
        }

        lock (gate)
        {
            gossip.TakeResults();
            TakeWhatWoke();
        }
    }

    private void TakeWhatWoke()
    {
        while (hasWoken)
        {
            hasWoken = false;
            gossip.TakeResults();
        }

        GossipView now = gossip.View;
        if (now.Number != mappedView && password.Admits(now))
        {
            (mappedView, view) = (now.Number, now);
            Remap();
        }

        awaitsOthers = gossip.AwaitsOthers; // set this after the map
        if (!gossip.IsCalm) Rouse();
    }

    /// <summary>Returns true if nothing is going on that a tick would look at. Gossip slows down then as well.</summary>
    private bool IsCalm(ReplicaStatus status)
    {
        bool isSettled = RoutesOnly || (status.Role != ReplicaRole.Outside && status.IsLeaderHeard);
        lock (gate) return isSettled && gossip.IsCalm && !own.IsReadingSlots && source.IsCalm && Watches.IsCalm;
    }

    /// <summary>Tells the shard of all nodes whose shards were recovered from the same data, or replaced this one. Only one of them may continue.</summary>
    private void MeetRelatives(ReplicaStatus status)
    {
        HashSet<ShardId> family = [status.Shard, .. options.RecoveredFrom()];
        foreach (NodeView node in view.Nodes.Where(node => node.IsAlive && node.Record.Role != NodeRole.Outside && node.Record.Shard != status.Shard && node.Record.Succeeds.Append(node.Record.Shard).Any(family.Contains))
            .OrderBy(node => node.Record.Succeeds.Contains(status.Shard))) options.MetSuccessor(node.Record.ApiAddress);
    }

    /// <summary>Returns all nodes that this node knows or remembers, and the owners that it knows from its own moves.</summary>
    private (GossipView View, IReadOnlyDictionary<int, (ShardId Shard, ulong Epoch)> Learnt) Recall()
    {
        lock (gate)
        {
            GossipView all = gossip.Recall(); // a slot may have gone to a shard that has been silent for days
            return (all, new Dictionary<int, (ShardId, ulong)>(learnt.Unknown(all)));
        }
    }

    /// <summary>Returns the map with the slots of shards that are down or starting, too.</summary>
    private SlotMap RecallMap()
    {
        (GossipView all, IReadOnlyDictionary<int, (ShardId, ulong)> owners) = Recall();
        return ReferenceEquals(all.Nodes, view.Nodes) ? map : new SlotMap(all, owners);
    }

    private void Remap()
    {
        (map, hasLearnt) = (new SlotMap(view, learnt.Unknown(view)), false);

        // The map of a second ago may lack slots that this node has just heard of, and they may move at once.
        if (former.Unassigned().Count is > 0 and int lacking && map.Unassigned().Count < lacking) former = next = map;
    }

    /// <summary>Notes that the target of a move confirmed that it owns the slot. The map then knows it before gossip does.</summary>
    private void Learn(int slot, ShardId shard, ulong epoch)
    {
        lock (gate)
        {
            learnt.Add(slot, shard, epoch);
            hasLearnt = true;
        }
    }

    /// <summary>Brings the confirmed owners into the map. A convoy confirms many, and one new map is enough for them.</summary>
    private void ShowLearnt()
    {
        lock (gate)
        {
            if (hasLearnt) Remap();
        }
    }

    private void BeginAnew(ReplicaStatus status)
    {
        (gossipsAs, hasComparedAsMember) = (status.Node, false);
        own.Forget();
        gossip = CreateGossip(status);
    }

    private void TellSlots()
    {
        gossip.Update(own.Describe(options.Status()));
        TakeWhatWoke();
    }

    private bool IsOutdated(int slot) => contested.Outdated?.Contains(slot) is true;

    private bool Serves(int slot) => options.Replica()?.SlotPhaseOf(slot).IsServed() is true;

    /// <summary>Returns the raft addresses of members of this shard that gossip does not know. The raft port takes the same calls, so members find each
    /// other without <c>--cluster-members</c>.</summary>
    private string[] UnknownMembers(ReplicaStatus status) =>
        [.. status.Members.Where(member => member.RaftAddress.Length > 0 && view.Find(member.Node) is null).Select(member => member.RaftAddress)];

    /// <summary>
    /// Learns from other members which lost shards this shard has replaced. The log says it too, but a member that started from a snapshot has only
    /// gossip.
    /// </summary>
    private void HearOfSucceeded(ReplicaStatus status)
    {
        if (status.Shard.IsNone) return;
        IReadOnlyList<ShardId> known = options.Succeeds();
        if (known.Count >= SucceededShard.Most) return; // the other members have dropped older ones too
        foreach (ShardId lost in view.Nodes.Where(node => node.Record.Shard == status.Shard).SelectMany(node => node.Record.Succeeds).Except(known).ToArray()) options.HeardSucceeded(lost);
    }

    /// <summary>Calls addresses at which members of this cluster were or should be. If a node there lost its folder and is about to found a cluster, it
    /// hears in time that there is one.</summary>
    private void RedialLost()
    {
        GossipView known = view;
        IEnumerable<string> alive = known.Nodes.Where(node => node.IsAlive).Select(node => node.Record.ClusterAddress);
        IEnumerable<string> founders = known.Nodes.Where(node => node is { IsAlive: false, Record.IsFoundingShard: true }).Select(node => node.Record.ClusterAddress);
        foreach (string address in founders.Concat(options.Members).Except(alive).Where(address => address != options.ClusterAddress).Take(MaxRedialled))
            options.Calls.Call(address, default, CallKind.FolderState, default, ClusterTimes.Ask, static _ => { });
    }

    private sealed record StrangerCall(Caller Caller);
}
