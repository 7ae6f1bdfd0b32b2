using Gache.Lifecycle.Bootstrap;
using Gache.Lifecycle.Recovery;
using Gache.Log;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.History;
using Gache.Replication.Membership;
using Gache.Replication.Node;
using Gache.Replication.Node.Founding;
using Gache.Replication.Node.Recovery;
using Gache.Replication.Past;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Requests;
using Gache.Replication.Transport;
using Gache.Replication.Waiting;
using Gache.Store;
using Gache.Store.Settings;
using Gache.Store.Time;

namespace Gache.Lifecycle;

/// <summary>
/// One node of one shard, as its callers see it. It passes requests to the replica, and answers them while there is none.
/// </summary>
/// <remarks><see cref="NodeLife"/> decides whether there is a replica.</remarks>
public sealed class ShardNode : IShard, ITransportEvents, IAsyncDisposable
{
    private static readonly ReplicaCounters NothingCounted = new();

    private readonly ShardNodeOptions options;
    private readonly NodeLife life;
    private readonly ForeignDiallers foreign;
    private readonly long started;

    /// <summary>Opens the folder and starts to listen. <see cref="Start"/> does the rest.</summary>
    /// <exception cref="FileFailedException">The folder cannot be used.</exception>
    /// <exception cref="MemberRemovedException">An operator removed the member that this folder belongs to.</exception>
    public ShardNode(ShardNodeOptions options)
    {
        this.options = options;
        started = options.Time.GetTimestamp();
        foreign = new ForeignDiallers(options.Time);
        life = new NodeLife(options);
        life.Listen(this);
    }

    /// <summary>The node's present state.</summary>
    public NodeState State => life.State;

    /// <summary>Completes when the node must end by itself, with the reason.</summary>
    public Task<NodeEnd> Ended => life.Ended;

    /// <summary>The data folder.</summary>
    public DataFolder Folder => life.Folder;

    /// <summary>The start options.</summary>
    internal ShardNodeOptions Options => options;

    /// <inheritdoc cref="NodeLife.Restore"/>
    internal RestoreTarget Restore => life.Restore;

    /// <summary>The replica; null until the node belongs to a shard.</summary>
    public Replica? Replica => life.Phase.Member?.Replica;

    /// <inheritdoc/>
    public ReplicaCounters Counters => Replica?.Counters ?? NothingCounted;

    /// <inheritdoc/>
    public StageTimes? Stages => Replica?.Stages;

    /// <inheritdoc/>
    public LogWriterCounters? LogCounters => life.Phase.Member?.Threads.LogCounters;

    /// <inheritdoc/>
    public TransportCounters? Peers => (life.Transport as TcpTransport)?.Counters;

    /// <summary>The lost shards that this node's shard has replaced: it was recovered from them, or took over their slots.</summary>
    public IReadOnlyList<ShardId> Succeeds => HasGivenWay ? [] : [.. life.Succeeded.Select(old => old.Shard)];

    /// <summary>The shards of <see cref="Succeeds"/> whose data this node's shard was recovered from.</summary>
    public IReadOnlyList<ShardId> RecoveredFrom =>
        HasGivenWay ? [] : [.. life.Succeeded.Where(old => !old.IsAdopted).Select(old => old.Shard)];

    /// <summary>True if this node's shard takes no more writes, because a shard that it was recovered from is still serving.</summary>
    public bool HasGivenWay => life.Lineage?.Predecessors?.Stopped is not null;

    /// <summary>
    /// Notes an API address of a shard that claims to have replaced this node's shard, or one that this node's shard has replaced. The node
    /// asks there which of them continues.
    /// </summary>
    public void MetSuccessor(string apiAddress)
    {
        if (life.Phase.Member?.Lineage is not { } own) return;
        own.Successors.Met(apiAddress);
        own.Predecessors?.Meet(apiAddress);
    }

    /// <summary>
    /// Remembers that this node's shard has replaced a lost one. Other members reported it, and this node did not know it.
    /// </summary>
    public void NoteSucceeded(ShardId lost)
    {
        if (life.Phase.Member?.Lineage is { } own) life.RememberAdopted(own, lost);
    }

    /// <inheritdoc/>
    public ReplicaStatus Status
    {
        get
        {
            NodeStateMachine.Phase phase = life.Phase;
            if (phase.Member is not { } member) return StatusOutside(phase);
            ReplicaStatus status = member.Replica.Status;
            if (life.Seeker.FirstVoters.AreLacking(status)) status = status with { Unplaced = FirstVoters.Reason };
            (Alarm? announced, Alarm? succeeded) = (member.Announcement?.Alarm, member.Lineage.Successors.Alarm);
            if (announced is null && succeeded is null) return status; // each request reads this, so it must not allocate
            return status with { Alarms = [.. status.Alarms, .. new[] { announced, succeeded }.OfType<Alarm>()] };
        }
    }

    /// <inheritdoc/>
    public IEnumerable<Alarm> FindMoreAlarms()
    {
        if (life.Phase.Member is not { } member) yield break;
        ReplicaStatus status = member.Replica.Status;
        if (member.Past.AlarmOf(status, isArchived: options.Replica.Settings?.Archives is [_, ..]) is { } past) yield return past;
        if (life.Seeker.FirstVoters.FindAlarm(status) is { } alone) yield return alone;
        if (foreign.FindAlarm(life.Identity) is { } other && !status.Has(AlarmCode.AddressClaimed)) yield return other;
    }

    /// <summary>Starts to create a shard, to join one, or to continue with the data in the folder.</summary>
    /// <exception cref="LogDamagedException">The data is damaged. <see cref="ReplicaStart.Open"/> lists the other exceptions.</exception>
    public void Start() => life.Start();

    /// <inheritdoc/>
    public FolderReport Report()
    {
        (PeerIdentity now, ShardLineage? lineage, NodeStateMachine.Phase phase) = life.Look();
        ShardSeeker seeker = life.Seeker;
        ReplicaStatus? status = phase.Member?.Replica.Status;
        string? first = options.JoinAddresses is [string one, ..] ? one : null;
        return new FolderReport(now.Node, options.ApiAddress, seeker.SignOfShard is null, now.Shard, first)
        {
            Objection = now.Shard.IsNone ? seeker.Objection : null,
            Consent = seeker.Consent,
            Waiting = status is not null ? ListedVoters.WhyNoVote(status, options)
                : phase.State == NodeState.Joining && seeker.FailedJoin is { } failure ? failure
                : WhyOutside(phase).Text,
            LacksVoters = status is null || ListedVoters.AreLacking(status, options),
            IsManual = now.Shard.IsNone && options.BootstrapsManually,
            HasInit = now.Shard.IsNone && seeker.Gate.HasInit,
            Cluster = now.Cluster,
            ShortPastDate = status is null ? 0 : phase.Member!.Past.ShortDateOf(status),
            Plan = options.Plan?.Text,
            List = FounderGuard.ChecksumOf(options.BootstrapList),
            IsFounder = now.Shard.IsNone && (options.ListsItself || life.WouldCreateCluster),
            CallAddress = options.CallAddress,
            IsGossiping = options.IsGossiping(),
            OtherShards = options.Plan is { AddTo.Count: 0 } ? options.OtherShards(now.Shard) : [],
            Settings = options.Replica.Settings?.Known.Cluster ?? ClusterSettings.None,
            Process = now.Nonce,
            Up = options.Time.GetElapsedTime(started),
            Clock = options.Time.GetUtcNow(),
            Succeeds = now.Shard.IsNone ? [] : lineage?.Succeeded ?? [], // a node that joins again has no shard to name
            Stopped = lineage?.Predecessors?.Stopped,
            StoppedFor = lineage?.Predecessors?.StoppedFor ?? default,
            Outlived = lineage?.Successors.Outlived ?? [],
            Leader = lineage?.Successors.Times ?? LeaderTimes.None,
            SucceededBy = phase.Successor,
            Recovers = phase.Recovery?.Claim,
            IsLeaderHeard = status is { IsLeaderHeard: true },
            IsSilent = status?.IsSilent ?? life.BeganSilent,
            Conflict = status?.Conflict,
            LastTerm = status?.LastTerm ?? 0,
            LastIndex = status?.LastIndex ?? 0,
            FeatureLevel = status?.FeatureLevel ?? 0,
            KnownLevel = now.FeatureLevel,
            IsStopping = status is { IsLeaving: true },
            Size = status?.Size ?? 0,
            IsSpare = options.IsSpare && status?.Role == ReplicaRole.Learner,
            Members = status is null ? [] : [.. status.Members.Select(member => (member.Node, member.ApiAddress))],
        };
    }

    /// <inheritdoc/>
    public FolderReport Agree(FoundingConsent wanted)
    {
        ArgumentNullException.ThrowIfNull(wanted);
        try
        {
            return life.Seeker.Agree(wanted, Report);
        }
        catch (Exception failure)
        {
            life.Fail(failure);
            return FolderReport.Unclear;
        }
    }

    /// <inheritdoc/>
    public async Task<InitAnswer> InitAsync(CancellationToken cancel)
    {
        InitAnswer answer = Init();
        if (answer.Cluster.IsNone) return answer;
        FolderReport own = Report() with { Cluster = answer.Cluster };
        return await ListedVoters.AskAsync(own, options, cancel).ConfigureAwait(false) is { } why ? new InitAnswer(default, why) : answer;
    }

    /// <summary>Does the part of <see cref="InitAsync"/> that asks no other node.</summary>
    public InitAnswer Init()
    {
        if (life.Restore.Attempt is { } attempt)
            return new InitAnswer(default, NodeLife.DescribeRestore(attempt, life.Restore.Pending is null)) { IsRefused = true };
        NodeStateMachine.Phase phase = life.Phase;
        ReplicaStatus status = phase.Member?.Replica.Status ?? StatusOutside(phase);
        ClusterId cluster = life.Identity.Cluster.IsNone ? status.Cluster : life.Identity.Cluster;
        if (!cluster.IsNone) return new InitAnswer(cluster, "");
        life.Seeker.Gate.NoteInit();
        string? creator = options.Plan is null or { AddTo.Count: 0 } && options.BootstrapList is [var first, _, ..] ? first : null;
        return new InitAnswer(default, WhyOutside(phase).Text)
        {
            Creator = creator is null || BootstrapRule.Same(creator, options.ApiAddress) ? null : creator,
        };
    }

    /// <inheritdoc/>
    public bool IsFullFor(long writeBytes) => Replica?.IsFullFor(writeBytes) is true;

    /// <inheritdoc/>
    public Together Gather() => Replica?.Gather() ?? default;

    /// <inheritdoc/>
    public ValueTask<WriteAnswer> WriteAsync(Permit permit, byte[] command) =>
        Replica is { } replica ? replica.WriteAsync(command) : new(new WriteAnswer(Outside()));

    /// <inheritdoc/>
    public ValueTask<WriteAnswer> WriteUnlessAbandonedAsync(
        Permit permit, byte[] command, TermTicket ticket, CancellationToken abandoned) =>
        Replica is { } replica ? replica.WriteUnlessAbandonedAsync(command, ticket, abandoned) : new(new WriteAnswer(Outside()));

    /// <inheritdoc/>
    public ValueTask WriteThroughFailoverAsync(Permit permit, KeyWrites writes)
    {
        ArgumentNullException.ThrowIfNull(writes);
        if (Replica is { } replica) return replica.WriteThroughFailoverAsync(writes);
        writes.Refuse(Outside());
        return default;
    }

    /// <inheritdoc/>
    public ValueTask RunAsync(Permit permit, StoreRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (Replica is { } replica) return replica.RunAsync(request);
        request.Refusal = Outside();
        return default;
    }

    /// <inheritdoc/>
    public ReceiptWait? ExpectReceipt(ulong term, int parts) => Replica?.ExpectReceipt(term, parts);

    /// <inheritdoc/>
    public Task<ulong> CloseRequestAsync(TermTicket ticket) => Replica?.CloseRequestAsync(ticket) ?? Task.FromResult(0UL);

    /// <inheritdoc/>
    public Receipt FindReceipt(in ForeignRequest request, out Task? later)
    {
        later = null;
        return Replica is { } replica ? replica.FindReceipt(request, out later) : default;
    }

    /// <inheritdoc/>
    public ItemWaits? ItemWaits => Replica?.ItemWaits;

    /// <inheritdoc/>
    public ChangeHistory? History => Replica?.History;

    /// <inheritdoc/>
    public ValueTask<ReadAnswer> ReadAsync(Permit permit, ReadOnlyMemory<byte> key, ReadLevel level) =>
        Replica is { } replica ? replica.ReadAsync(key, level) : new(new ReadAnswer(Outside()));

    /// <inheritdoc/>
    public ValueTask ReadAsync(Permit permit, KeyReads reads, ReadLevel level)
    {
        ArgumentNullException.ThrowIfNull(reads);
        if (Replica is { } replica) return replica.ReadAsync(reads, level);
        reads.Refuse(Outside());
        return default;
    }

    /// <inheritdoc/>
    public ValueTask<WriteAnswer> WriteAsync(Permit permit, byte[] command, TimeSpan wait, TermTicket ticket, CancellationToken gone) =>
        Replica is { } replica ? replica.WriteAsync(permit, command, wait, ticket, gone) : new(new WriteAnswer(Outside()));

    /// <inheritdoc/>
    public ValueTask<ReadAnswer> ReadAsync(Permit permit, ReadOnlyMemory<byte> key, ReadTerms terms, CancellationToken gone) =>
        Replica is { } replica ? replica.ReadAsync(key, terms, gone) : new(new ReadAnswer(Outside()));

    /// <inheritdoc/>
    public Task<Inspected<T>> InspectLatestAsync<T>(Permit permit, Func<KeyValueStore, T> look) =>
        Replica is { } replica ? replica.InspectLatestAsync(look) : Task.FromResult(new Inspected<T>(default, Outside()));

    /// <inheritdoc/>
    public async Task<Inspected<T>> InspectLatestAsync<T>(Permit permit, Func<KeyValueStore, Moment, T> look, ReadLevel level)
    {
        if (Replica is not { } replica) return new Inspected<T>(default, Outside());
        Task<Inspected<T>> answer = replica.InspectLatestAsync(look, continuesInline: true, level);
        bool waits = !answer.IsCompleted;
        Inspected<T> seen = await answer.ConfigureAwait(false);
        if (waits) await new HandOver(options.Threads.Run); // the thread that ran the step has other answers to give
        return seen;
    }

    /// <inheritdoc/>
    public Task<EntryCopies?> CountCopiesAsync(ulong index) => Replica?.CountCopiesAsync(index) ?? Task.FromResult<EntryCopies?>(null);

    /// <inheritdoc/>
    public async Task<Inspected<T>> InspectOwnAsync<T>(Permit permit, Func<KeyValueStore, ulong, T> look)
    {
        if (Replica is not { } replica) return new Inspected<T>(default, Outside());
        if (!replica.Status.MayServe)
            return new Inspected<T>(default, NotServing("this node cannot serve requests now; its /readyz says why"));
        try
        {
            T seen = await replica.InspectAsync(store => look(store, replica.StoreTimeMilliseconds)).ConfigureAwait(false);
            return new Inspected<T>(seen, null);
        }
        catch (OperationCanceledException)
        {
            return new Inspected<T>(default, NotServing("this node is loading a snapshot or stopping. Ask another node"));
        }
    }

    /// <inheritdoc/>
    public PastReader? OpenPast(Permit permit, PastMoment moment, ulong appliedIndex) => Replica?.OpenPast(moment, appliedIndex);

    /// <inheritdoc/>
    public Task<JoinAnswer> JoinAsync(JoinRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (!request.Shard.IsNone && request.Shard != life.Identity.Shard && request.ApiAddress is { } api) MetSuccessor(api);
        if (Replica is { } replica) return replica.JoinAsync(request);

        // Leave out what this node waits for, because two nodes that ask each other would repeat each other's words.
        Refusal notYet = NotServing((life.Phase.Alarm ?? life.OtherCluster)?.Text ?? $"the node at {options.ApiAddress} {DescribePlace()}");
        return Task.FromResult(new JoinAnswer(notYet, JoinRefusal.None, notYet.Detail));
    }

    /// <inheritdoc/>
    public Task<MemberAnswer> RemoveMemberAsync(NodeId node, NodeId successor = default) =>
        Replica is { } replica ? replica.RemoveMemberAsync(node, successor) : Task.FromResult(MemberAnswer.Not(Outside()));

    /// <inheritdoc/>
    public Task<MemberAnswer> TransferLeadershipAsync(NodeId to) =>
        Replica is { } replica ? replica.TransferLeadershipAsync(to) : Task.FromResult(MemberAnswer.Not(Outside()));

    /// <inheritdoc/>
    public Task<MemberAnswer> HoldRepairsAsync(TimeSpan time) =>
        Replica is { } replica ? replica.HoldRepairsAsync(time) : Task.FromResult(MemberAnswer.Not(Outside()));

    /// <inheritdoc/>
    public Task<MemberAnswer> StateSizeAsync(int voters) =>
        Replica is { } replica ? replica.StateSizeAsync(voters) : Task.FromResult(MemberAnswer.Not(Outside()));

    /// <inheritdoc/>
    public Task<LevelAnswer> UpgradeAsync() =>
        Replica is { } replica ? replica.UpgradeAsync() : Task.FromResult(new LevelAnswer(Outside(), 0, 0));

    /// <summary>
    /// Hands the lead and the vote over, and keeps answering until <see cref="StopAsync"/>. See <see cref="Replica.HandOverAsync"/>.
    /// </summary>
    public Task HandOverAsync(TimeSpan within) =>
        life.Phase.Member is { } member && !life.Ended.IsCompleted ? member.HandOverAsync(within) : Task.CompletedTask;

    /// <summary>Refuses new requests, lets pending ones commit, and hands leadership over.</summary>
    public Task StopAsync(TimeSpan within) => life.StopAsync(within);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => life.DisposeAsync();

    /// <inheritdoc/>
    public void MessageArrived(PeerMessage message, NodeId from, ulong order) => Replica?.MessageArrived(message, from, order);

    /// <inheritdoc/>
    public void LoneBulkMessageArrived(PeerMessage message, NodeId from, ulong order) =>
        Replica?.LoneBulkMessageArrived(message, from, order);

    /// <inheritdoc/>
    public void PeerConnected(NodeId peer) => Replica?.PeerConnected(peer);

    /// <inheritdoc/>
    public void PeerDisconnected(NodeId peer) => Replica?.PeerDisconnected(peer);

    /// <inheritdoc/>
    public string? Judge(PeerIdentity dialler, NodeId expectedReceiver)
    {
        PeerIdentity own = life.Identity;
        bool isOfRecovered = life.Phase.Recovery is { } recovery && recovery.TryMeet(dialler);
        if (life.Succeeded.Any(old => old.Shard == dialler.Shard)) life.Lineage?.Predecessors?.Meet(dialler.ApiAddress);
        else if (!isOfRecovered && !dialler.Shard.IsNone && dialler.Shard != own.Shard) life.NoteClaim(dialler, expectedReceiver);
        if (!own.Cluster.IsNone && !dialler.Cluster.IsNone && dialler.Cluster != own.Cluster) foreign.Note(dialler);
        if (Replica is { } replica) return replica.Judge(dialler, expectedReceiver);
        if (life.Phase.Alarm is { } alarm) return alarm.Text;
        return own.Shard.IsNone && expectedReceiver != own.Node
            ? $"node {own.Node} at {own.RaftAddress} belongs to no shard yet; node {expectedReceiver} is not at that address"
            : $"node {own.Node} at {own.RaftAddress} is still starting";
    }

    /// <inheritdoc/>
    public void Claimed(PeerIdentity dialler, NodeId former)
    {
        if (life.Phase.Recovery is not null || dialler.Cluster.IsNone || dialler.Cluster == life.Identity.Cluster) return;
        if (FounderGuard.NamesList(dialler)) life.Seeker.Gate.NoteProbe(dialler, former);
        else if (life.WouldCreateCluster) life.NoteClaim(dialler, former, isReplaced: true);
    }

    /// <summary>Closes a stopped node at once. <see cref="DisposeAsync"/> also waits for cancelled work, on the thread pool.</summary>
    internal void Close() => life.Close();

    /// <inheritdoc cref="NodeLife.Fail"/>
    internal void Fail(Exception failure) => life.Fail(failure);

    private static Refusal NotServing(string why) => new(RefusalCode.NotServing, why, RetryAfter: TimeSpan.FromSeconds(1));

    private Refusal Outside() => NotServing(WhyOutside(life.Phase).Text);

    private Alarm WhyOutside(NodeStateMachine.Phase phase)
    {
        if ((phase.Alarm ?? life.OtherCluster) is { } alarm) return alarm;
        string waiting = life.Restore.Pending is { } attempt ? NodeLife.DescribeRestore(attempt)
            : phase.State != NodeState.Restoring && options.FoundingWaits?.Invoke() is { Length: > 0 } forCluster ? forCluster
            : life.Waiting.Text;
        return new Alarm(AlarmCode.NoShard, $"this node {DescribePlace()}: {waiting}");
    }

    private string DescribePlace() =>
        life.Identity.Shard is { IsNone: false } shard ? $"belongs to shard {shard}, but does not serve yet" : "belongs to no shard yet";

    private ReplicaStatus StatusOutside(NodeStateMachine.Phase phase)
    {
        Alarm why = WhyOutside(phase);
        long limitBytes = options.Replica.Settings?.Values.MaxStoreBytes ?? options.Replica.MaxStoreBytes;
        return ReplicaStatus.Outside(life.Identity.Node, why.Text, limitBytes) with
        {
            Alarms = [why],
            Cluster = phase.Recovery?.Cluster ?? default, // known from the folder, even if no node of --cluster-members answers
        };
    }
}
