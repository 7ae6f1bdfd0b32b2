using Gache.Log;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Replication.Membership;
using Gache.Replication.Node.Founding;
using Gache.Replication.Node.Recovery;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Transport;
using Gache.Store;
using Microsoft.Extensions.Logging;

namespace Gache.Replication.Node;

/// <summary>
/// Runs one node of one shard, from its folder to its end. The node founds a shard, joins one, or continues with its data. It rejoins empty when its
/// data was lost.
/// </summary>
public sealed class ShardNode : IShard, ITransportEvents, IAsyncDisposable
{
    private static readonly ReplicaCounters NothingCounted = new();

    private readonly ShardNodeOptions options;
    private readonly ILogger logger;
    private readonly DataFolder folder;
    private readonly ITransport transport;
    private readonly WaitingReason waiting;
    private readonly ShardSeeker seeker;
    private readonly ulong nonce;
    private readonly long started;
    private readonly CancellationTokenSource stopping = new();
    private readonly TaskCompletionSource<NodeEnd> ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly object gate = new();
    private volatile RunningMember? member;
    private PeerIdentity? claimant; // a member of another shard that looked for one of its own at this address before this node had a replica
    private volatile string? foreign; // why this node serves nothing: its address or its shard belongs to others
    private volatile Announcement? announcement;
    private volatile RecoveryRun? recovering; // null unless the folder's data is to become a new shard
    private volatile ShardLineage? lineage; // null until this node belongs to a shard
    private volatile Successor? successor; // the shard that replaced this node's shard
    private readonly bool beganMute; // the member had lost data before this process, and says nothing about its shard
    private PeerIdentity identity;
    private Task life = Task.CompletedTask;
    private Task watching = Task.CompletedTask;

    /// <summary>Opens the folder and starts to listen. <see cref="Start"/> does the rest.</summary>
    /// <exception cref="FileFailedException">The folder cannot be used.</exception>
    /// <exception cref="MemberRemovedException">An operator removed the member that this folder belongs to.</exception>
    public ShardNode(ShardNodeOptions options)
    {
        this.options = options;
        logger = options.Loggers.CreateLogger("gache.replica");
        folder = new DataFolder(options.Files, options.Folder);
        waiting = new WaitingReason(options.Time, logger);
        seeker = new ShardSeeker(options, folder, waiting, logger);
        started = options.Time.GetTimestamp();
        nonce = (ulong)options.Random.NextInt64(1, long.MaxValue);
        FolderIdentity? who = folder.ReadIdentity();
        if (who is not null && new RecoveryFiles(folder).IsWanted(who)) recovering = new RecoveryRun(options, folder, who, nonce, waiting.Tell, logger);
        else if (who is not null && folder.IsRemoved(who.Node)) throw new MemberRemovedException(RemovedMember.Words(who.Node, who.Shard));
        beganMute = who is not null && folder.ReadMute(who.Node) != 0;
        identity = WhoAmI();
        transport = options.Transport(identity, this);
    }

    /// <summary>Completes when the node must end by itself, with the reason.</summary>
    public Task<NodeEnd> Ended => ended.Task;

    /// <summary>The data folder.</summary>
    public DataFolder Folder => folder;

    /// <summary>The replica; null until the node belongs to a shard.</summary>
    public Replica? Replica => member?.Replica;

    /// <inheritdoc/>
    public ReplicaCounters Counters => Replica?.Counters ?? NothingCounted;

    /// <inheritdoc/>
    public StageTimes? Stages => Replica?.Stages;

    /// <inheritdoc/>
    public LogWriterCounters? LogCounters => member?.LogCounters;

    /// <inheritdoc/>
    public TransportCounters? Peers => (transport as TcpTransport)?.Counters;

    /// <summary>The lost shards that this node's shard has replaced: it was recovered from them, or took over their slots.</summary>
    public IReadOnlyList<ShardId> Succeeds => HasGivenWay ? [] : [.. Succeeded.Select(old => old.Shard)];

    /// <summary>The shards of <see cref="Succeeds"/> whose data this node's shard was recovered from.</summary>
    public IReadOnlyList<ShardId> RecoveredFrom => HasGivenWay ? [] : [.. Succeeded.Where(old => !old.IsAdopted).Select(old => old.Shard)];

    /// <summary>True if this node's shard takes no more writes, because a shard that it was recovered from is still serving.</summary>
    public bool HasGivenWay => lineage?.Predecessors?.Stopped is not null;

    private IReadOnlyList<SucceededShard> Succeeded => lineage?.Succeeded ?? [];

    /// <summary>
    /// Notes an API address of a shard that claims to have replaced this node's shard, or one that this node's shard has replaced. The node asks there
    /// which of them continues.
    /// </summary>
    public void MetSuccessor(string apiAddress)
    {
        if (lineage is not { } own || member is null) return;
        own.Successors.Met(apiAddress);
        own.Predecessors?.Meet(apiAddress);
    }

    /// <summary>
    /// Remembers that this node's shard has replaced a lost one. Other members reported it, and this node did not know it.
    /// </summary>
    public void HearSucceeded(ShardId lost)
    {
        if (lineage is { } own && member is not null) RememberAdopted(own, lost);
    }

    /// <inheritdoc/>
    public ReplicaStatus Status
    {
        get
        {
            if (Replica is not { } replica) return StatusOutside();
            ReplicaStatus status = replica.Status;
            (string? announced, string? succeeded) = (announcement?.Words, lineage?.Successors.Words);
            if (announced is null && succeeded is null) return status; // each request reads this, so it must not allocate
            return status with { Alarms = [.. status.Alarms, .. new[] { announced, succeeded }.OfType<string>()] };
        }
    }

    /// <summary>Starts to found a shard, to join one, or to continue with the data in the folder.</summary>
    /// <exception cref="LogDamagedException">The data is damaged. <see cref="ReplicaStart.Open"/> lists the other exceptions.</exception>
    public void Start()
    {
        if (recovering is { } recovery) life = EndWithNodeAsync(RecoverAsync(recovery));
        else if (folder.ReadIdentity() is { } who)
        {
            if (new RecoveryFiles(folder).ReadSuccessor(who.Shard) is { } taken)
            {
                successor = taken;
                Retire(taken);
                life = EndWithNodeAsync(ReturnAsync(taken, who, MembersFile.Read(folder, who.Node)?.Configuration.Members.Select(member => member.ApiAddress) ?? []));
                return;
            }

            RunningMember opened = Open(who);
            if (options.FindSuccessor is not null || opened.Replica.Status.Members.Any(member => member.ApiAddress != options.ApiAddress || member.RaftAddress != identity.RaftAddress)) life = EndWithNodeAsync(LookAndBeginAsync(opened, who));
            else
            {
                Begin(opened, who);
                life = EndWithNodeAsync(AnnounceAsync(who));
            }
        }
        else if (folder.ReadJoining() is { } joining) life = EndWithNodeAsync(JoinAsync(joining with { ApiAddresses = Addresses(joining.ApiAddresses) }, folder.ReadFormerShard()));
        else if (options.JoinAddresses.Count > 0) life = EndWithNodeAsync(JoinAsync(NewJoining(options.JoinAddresses)));
        else if (folder.FindOrphan(options.Log) is { } orphan) throw new LogDamagedException(
            folder.IdentityPath, 0, $"the file is missing, but the folder has the data of node {orphan}, so no new shard is founded there. Restore the file from a copy of the folder, or make a database from that data with ./gache cluster recover --raft-dir {options.Folder} --apart NEW");
        else if (options.RoutesOnly) waiting.Words = "it only forwards requests (it has no --cluster-slot and no --raft-join)";
        else life = EndWithNodeAsync(FoundAsync());
    }

    /// <inheritdoc/>
    public FolderReport Report()
    {
        PeerIdentity now = identity;
        string? first = options.JoinAddresses is [string one, ..] ? one : null;
        ReplicaStatus? status = Replica?.Status;
        return new FolderReport(now.Node, options.ApiAddress, seeker.HeardWords is null, now.Shard, first)
        {
            Objection = now.Shard.IsNone ? seeker.Objection : null, Consent = seeker.Consent, Process = nonce, Up = options.Time.GetElapsedTime(started), Clock = options.Time.GetUtcNow(),
            Succeeds = Succeeded, Stopped = lineage?.Predecessors?.Stopped, StoppedFor = lineage?.Predecessors?.StoppedFor ?? default, SucceededBy = successor, Outlived = lineage?.Successors.Outlived ?? [], Recovers = recovering?.Claim, Leader = lineage?.Successors.Times ?? LeaderTimes.None, IsLeaderHeard = status is { IsLeaderHeard: true }, IsSilent = status?.IsSilent ?? beganMute, Conflict = status?.Conflict, LastTerm = status?.LastTerm ?? 0, LastIndex = status?.LastIndex ?? 0,
            Members = status is null ? [] : [.. status.Members.Select(member => (member.Node, member.ApiAddress))],
        };
    }

    /// <inheritdoc/>
    public FolderReport Agree(FoundingConsent wanted)
    {
        ArgumentNullException.ThrowIfNull(wanted);
        try
        {
            return seeker.Agree(wanted, Report);
        }
        catch (Exception failure)
        {
            End(Describe(failure));
            return FolderReport.Unclear;
        }
    }

    /// <inheritdoc/>
    public bool IsFull => Replica is { IsFull: true };

    /// <inheritdoc/>
    public Together Gather(bool onlyWrites) => Replica?.Gather(onlyWrites) ?? default;

    /// <inheritdoc/>
    public ValueTask<WriteAnswer> WriteAsync(Permit permit, byte[] command) => Replica is { } replica ? replica.WriteAsync(command) : new(new WriteAnswer(Outside()));

    /// <inheritdoc/>
    public ValueTask<WriteAnswer> WriteUnlessAbandonedAsync(Permit permit, byte[] command, CancellationToken abandoned) =>
        Replica is { } replica ? replica.WriteUnlessAbandonedAsync(command, abandoned) : new(new WriteAnswer(Outside()));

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
    public ValueTask<WriteAnswer> WriteAsync(Permit permit, byte[] command, TimeSpan wait, CancellationToken gone) =>
        Replica is { } replica ? replica.WriteAsync(permit, command, wait, gone) : new(new WriteAnswer(Outside()));

    /// <inheritdoc/>
    public ValueTask<ReadAnswer> ReadAsync(Permit permit, ReadOnlyMemory<byte> key, ReadTerms terms, CancellationToken gone) =>
        Replica is { } replica ? replica.ReadAsync(key, terms, gone) : new(new ReadAnswer(Outside()));

    /// <inheritdoc/>
    public Task<Inspected<T>> InspectLatestAsync<T>(Permit permit, Func<KeyValueStore, T> look) =>
        Replica is { } replica ? replica.InspectLatestAsync(look) : Task.FromResult(new Inspected<T>(default, Outside()));

    /// <inheritdoc/>
    public async Task<Inspected<T>> InspectOwnAsync<T>(Permit permit, Func<KeyValueStore, ulong, T> look)
    {
        if (Replica is not { } replica) return new Inspected<T>(default, Outside());
        if (!replica.Status.MayServe) return new Inspected<T>(default, new Refusal(RefusalCode.NotServing, "this node may not serve; its /readyz says why", RetryAfter: TimeSpan.FromSeconds(1)));
        try
        {
            return new Inspected<T>(await replica.InspectAsync(store => look(store, replica.StoreTimeMilliseconds)).ConfigureAwait(false), null);
        }
        catch (OperationCanceledException)
        {
            return new Inspected<T>(default, new Refusal(RefusalCode.NotServing, "this node is loading a snapshot or stopping. Ask another node", RetryAfter: TimeSpan.FromSeconds(1)));
        }
    }

    /// <inheritdoc/>
    public Task<JoinAnswer> JoinAsync(JoinRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (!request.Shard.IsNone && request.Shard != identity.Shard && request.ApiAddress is { } api) MetSuccessor(api);
        return Replica is { } replica ? replica.JoinAsync(request) : Task.FromResult(new JoinAnswer(NotYet(), JoinRefusal.None, NotYet().Detail));
    }

    /// <inheritdoc/>
    public Task<MemberAnswer> RemoveMemberAsync(NodeId node) => Replica is { } replica ? replica.RemoveMemberAsync(node) : Task.FromResult(MemberAnswer.Not(Outside()));

    /// <inheritdoc/>
    public Task<MemberAnswer> TransferLeadershipAsync(NodeId to) => Replica is { } replica ? replica.TransferLeadershipAsync(to) : Task.FromResult(MemberAnswer.Not(Outside()));

    /// <inheritdoc/>
    public Task<LevelAnswer> UpgradeAsync() => Replica is { } replica ? replica.UpgradeAsync() : Task.FromResult(new LevelAnswer(Outside(), 0, 0));

    /// <summary>Hands leadership over at once and keeps answering until <see cref="StopAsync"/>. See <see cref="Replica.HandOverAsync"/>.</summary>
    public async Task HandOverAsync(TimeSpan within)
    {
        if (Replica is { } replica && !ended.Task.IsCompleted)
            await replica.HandOverAsync((int)(within / ReplicaOptions.Tick)).WaitAsync(within).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Refuses new requests, lets pending ones commit, hands leadership over, and closes the log.</summary>
    public async Task StopAsync(TimeSpan within)
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        if (member is { } running && !ended.Task.IsCompleted) await running.StopAsync(within).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await life.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        transport.Dispose();
        member?.Dispose();
        stopping.Dispose();
    }

    /// <inheritdoc/>
    public void MessageArrived(PeerMessage message, NodeId from, ulong order) => Replica?.MessageArrived(message, from, order);

    /// <inheritdoc/>
    public void PeerConnected(NodeId peer) => Replica?.PeerConnected(peer);

    /// <inheritdoc/>
    public void PeerDisconnected(NodeId peer) => Replica?.PeerDisconnected(peer);

    /// <inheritdoc/>
    public string? Judge(PeerIdentity dialler, NodeId expectedReceiver)
    {
        bool isOfRecovered = recovering is { } recovery && recovery.TryMeet(dialler);
        if (Succeeded.Any(old => old.Shard == dialler.Shard)) lineage?.Predecessors?.Meet(dialler.ApiAddress);
        else if (!isOfRecovered && !dialler.Shard.IsNone && dialler.Shard != identity.Shard) NoticeForeign(dialler);
        if (Replica is { } replica) return replica.Judge(dialler, expectedReceiver);
        if (foreign is not null) return foreign;
        return identity.Shard.IsNone
            ? $"node {identity.Node} at {identity.RaftAddress} belongs to no shard yet; node {expectedReceiver} is not here"
            : $"node {identity.Node} at {identity.RaftAddress} is still starting";
    }

    /// <summary>
    /// Handles a call from a member of another shard that looks for one of its own members at this address. A node that is about to found a shard, or
    /// is still the only voter of the shard that it founded, must not serve then. The operator meant the existing shard.
    /// </summary>
    private void NoticeForeign(PeerIdentity dialler)
    {
        Interlocked.Exchange(ref claimant, dialler); // before the look: a member that begins meanwhile sees it
        if (Replica is { } replica)
        {
            Interlocked.Exchange(ref claimant, null);
            StandBack(replica, dialler);
            return;
        }

        seeker.Meet(dialler);
        if (foreign is not null || recovering is not null || options.JoinAddresses.Count > 0) return; // with a list, the seeker founds nothing now, and asks the caller's address as well
        foreign = ClaimOf(dialler);
        logger.AddressBelongsToAnotherShard(foreign);
    }

    private void StandBack(Replica replica, PeerIdentity dialler)
    {
        string words = ClaimOf(dialler);
        replica.StandBackIfAlone(words, () => logger.AddressBelongsToAnotherShard(words));
    }

    private string ClaimOf(PeerIdentity dialler) =>
        $"this address ({identity.RaftAddress}) belongs to shard {dialler.Shard}: its member {dialler.Node} at {dialler.RaftAddress} looks for another member here. "
        + $"If that member is out of use, stop it: this node then serves. To rejoin its shard instead, start this node with --raft-join {dialler.ApiAddress} and an empty data folder";

    private PeerIdentity WhoAmI()
    {
        string raft = options.RaftAddress ?? "";
        if (recovering is null && folder.ReadIdentity() is { } who) return new PeerIdentity(who.Node, who.Shard, who.Cluster, nonce, raft, options.ApiAddress);
        NodeId node = folder.ReadJoining()?.Node ?? NodeId.New(options.Random);
        return new PeerIdentity(node, default, default, nonce, raft, options.ApiAddress);
    }

    /// <summary>Makes a new shard from the folder's data, unless the old shard is alive. After a stop, the next start begins the recovery again.</summary>
    private async Task RecoverAsync(RecoveryRun recovery)
    {
        FolderIdentity who = await recovery.RunAsync(stopping.Token).ConfigureAwait(false);
        Begin(Open(who), who);
        recovering = null;
        await AnnounceAsync(who).ConfigureAwait(false);
    }

    private async Task FoundAsync()
    {
        if (await seeker.FoundAsync(identity, stopping.Token).ConfigureAwait(false) is not { } who) return; // the node keeps running and reports why it does not serve
        Begin(Open(who), who);
        logger.Founded(who.Shard, who.Cluster, who.Node);
    }

    /// <summary>Joins a shard, or founds one with the other nodes of the list. After a stop, the next start continues the join, because the folder says so.</summary>
    /// <param name="joining">The join.</param>
    /// <param name="was">The shard of which the node was a member until now. It joins no other one.</param>
    private async Task JoinAsync(FolderJoining joining, ShardId was = default)
    {
        joining = seeker.BeginJoin(joining);
        identity = identity with { Node = joining.Node, Shard = default, Cluster = default };
        transport.SetIdentity(identity);
        (FolderIdentity who, bool hasFounded) = await seeker.JoinAsync(identity, joining.ApiAddresses, was, stopping.Token).ConfigureAwait(false);
        Begin(Open(who), who);
        if (hasFounded) logger.Founded(who.Shard, who.Cluster, who.Node);
        else logger.Joined(who.Shard, who.Cluster, who.Node);
    }

    private async Task AnnounceAsync(FolderIdentity who)
    {
        var request = new JoinRequest(identity.RaftAddress, who.Node, identity.ApiAddress, who.Cluster, who.Shard);
        var telling = new Announcement(options, new ListedNodes(options.JoinClient), who, nonce, request, logger) { Succeeded = Succeeded };
        announcement = telling;
        try
        {
            await telling.RunAsync(() => identity.Node == who.Node ? Replica?.Status : null, stopping.Token).ConfigureAwait(false);
        }
        finally
        {
            announcement = null; // the shard knows the address, or this node is another member by now
        }
    }

    private RunningMember Open(FolderIdentity who)
    {
        seeker.HearOfShard();
        lock (gate)
        {
            var own = new ShardLineage(options, folder, who, nonce, waiting.Tell, logger);
            lineage = own; // before the identity: whoever hears of the shard also hears which lost ones it has replaced
            identity = identity with { Node = who.Node, Shard = who.Shard, Cluster = who.Cluster };
            return new RunningMember(options, folder, who, identity, transport, lost => RememberAdopted(own, lost), how => _ = Task.Run(() => OnEndAsync(how)), logger);
        }
    }

    private void RememberAdopted(ShardLineage own, ShardId lost)
    {
        lock (gate)
        {
            if (identity.Node != own.Who.Node || !own.TryRemember(lost)) return;
        }

        options.Changed();
    }

    private void Begin(RunningMember opened, FolderIdentity who)
    {
        lock (gate)
        {
            // Requests reach the replica as soon as `member` is set, so it must know before what it has to refuse.
            if (lineage!.Predecessors?.Stopped is { } why) opened.Replica.StopWrites(why);
            HearClaimant();
            member = opened;
            transport.SetIdentity(identity);
            HearClaimant(); // one that has called meanwhile, and saw no replica
            foreign = null;
            opened.Start(options.Time);
        }

        watching = Task.WhenAll(
            WatchAsync(lineage!),
            lineage.Predecessors is { } old ? EndWithNodeAsync(old.RunAsync(() => identity.Node == who.Node ? Replica : null, stopping.Token)) : Task.CompletedTask);

        void HearClaimant()
        {
            if (Interlocked.Exchange(ref claimant, null) is { } dialler && Succeeded.All(old => old.Shard != dialler.Shard)) StandBack(opened.Replica, dialler);
        }
    }

    /// <summary>Starts the member, unless another shard replaced this one while the node was away. Asks about that before the member can vote.</summary>
    private async Task LookAndBeginAsync(RunningMember opened, FolderIdentity who)
    {
        string[] members = [.. opened.Replica.Status.Members.Select(member => member.ApiAddress)];
        if (await BeginUnlessReplacedAsync(opened, who).ConfigureAwait(false) is not { } found) return;
        Retire(found);
        await ReturnAsync(found, who, members).ConfigureAwait(false);
    }

    private async Task<Successor?> BeginUnlessReplacedAsync(RunningMember opened, FolderIdentity who)
    {
        bool isBegun = false;
        try
        {
            waiting.Words = "asking the other members whether the shard was recovered without this node";
            if (options.FindSuccessor is { } find && await find(who.Shard, stopping.Token).ConfigureAwait(false) is { } claimant && !lineage!.Successors.Outlived.Contains(claimant.Shard)) lineage.Successors.Met(claimant.ApiAddress);
            Successor? found = await lineage!.Successors.LookFirstAsync(opened.Replica.Status, stopping.Token).ConfigureAwait(false);
            if (found is not null) return found;
            await ListenAtNewAddressAsync(opened.Replica.Status).ConfigureAwait(false);
            isBegun = true;
            Begin(opened, who);
            await AnnounceAsync(who).ConfigureAwait(false);
            return null;
        }
        finally
        {
            if (!isBegun) opened.Dispose();
        }
    }

    /// <summary>Listens as before a founding, if the only voter of a shard has another raft address than before, as after a restore. Members of another
    /// shard may be looking for one of theirs at this address, and so may their clients. This node must not answer them.</summary>
    private async Task ListenAtNewAddressAsync(ReplicaStatus status)
    {
        if (options.RaftAddress is null || status.Members.Where(member => member.Role != "learner").ToArray() is not [{ } only] || only.Node != identity.Node || only.RaftAddress == options.RaftAddress) return;
        waiting.Words = "listening whether this address belongs to another shard";
        await AwakeDelay.WaitAsync(ShardSeeker.Listen, options.Time, stopping.Token).ConfigureAwait(false);
    }

    private async Task WatchAsync(ShardLineage own)
    {
        Task<Successor?> looks = own.Successors.RunAsync(() => identity.Node == own.Who.Node ? Replica?.Status : null, stopping.Token);
        await EndWithNodeAsync(looks).ConfigureAwait(false);
        if (!looks.IsCompletedSuccessfully || looks.Result is not { } found) return;
        if (member is not { } old || identity.Node != own.Who.Node) return; // it has begun anew meanwhile
        life = EndWithNodeAsync(Task.Run(async () =>
        {
            string[] members = [.. old.Replica.Status.Members.Select(one => one.ApiAddress)];
            member = null;
            Retire(found);
            old.Dispose();
            transport.SetPeers([]);
            await ReturnAsync(found, own.Who, members).ConfigureAwait(false);
        }));
        await life.ConfigureAwait(false);
    }

    /// <summary>Awaits work of the node. If the work fails, the node ends. If it was cancelled, the node was stopped.</summary>
    private async Task EndWithNodeAsync(Task work)
    {
        try
        {
            await work.ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // Stopped.
        }
        catch (Exception failure)
        {
            End(Describe(failure));
        }
    }

    /// <summary>Retires the member because another shard replaced its own. It no longer votes or serves, and says why.</summary>
    private void Retire(Successor found)
    {
        if (successor != found) new RecoveryFiles(folder).WriteSuccessor(identity.Shard, found);
        successor = found;
        foreign = $"{(found.IsAdopter ? $"shard {identity.Shard} was declared lost, and shard {found.Shard} at {found.ApiAddress} has taken slots of it over" : $"shard {identity.Shard} was recovered without this node and continues as shard {found.Shard} at {found.ApiAddress}")}. To join it, move {folder.Location} away and start this node with --raft-join {found.ApiAddress}. That folder may have data that no other node has. To see it, stop this node and run ./gache cluster recover --raft-dir {folder.Location} --apart NEW";
        logger.WasSucceeded(foreign);
    }

    /// <summary>
    /// Lets a retired member return if its shard continues after all: others of its members still served when the other shard was recovered, and were cut off
    /// from it.
    /// </summary>
    /// <param name="found">The other shard.</param>
    /// <param name="who">The member.</param>
    /// <param name="members">The API addresses of all members of its shard.</param>
    private async Task ReturnAsync(Successor found, FolderIdentity who, IEnumerable<string> members)
    {
        ShardLineage own = lineage ?? new ShardLineage(options, folder, who, nonce, waiting.Tell, logger);
        await own.Successors.AwaitReturnAsync(found, [.. members], stopping.Token).ConfigureAwait(false);

        new RecoveryFiles(folder).EndSuccessor();
        (successor, foreign) = (null, null);
        logger.Returns(who.Shard, found.Shard);
        await LookAndBeginAsync(Open(who), who).ConfigureAwait(false);
    }

    private async Task OnEndAsync(NodeEnd how)
    {
        if (how.Reason == NodeEndReason.Removed) how = RememberRemoved(how);
        if (how.Reason == NodeEndReason.Rejoin && options.JoinAddresses.Count == 0 && OwnPlace() is { } place && place.RaftAddress != identity.RaftAddress)
            how = Describe(ForeignFolderException.OfReplaced(folder.Location, place, how.ApiAddresses)); // an old copy: nobody asked for a voter at this address
        if (how.Reason != NodeEndReason.Rejoin)
        {
            End(how);
            return;
        }

        logger.BeginsAnew(how.Detail, options.Folder);
        RunningMember? old = member;
        member = null;
        try
        {
            FolderJoining joining = NewJoining(Addresses(how.ApiAddresses));
            ShardId was = identity.Shard;
            folder.BeginAnew(joining);
            old?.Dispose();
            transport.SetPeers([]);
            life = EndWithNodeAsync(JoinAsync(joining, was));
            await life.ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            End(Describe(failure));
        }
    }

    /// <summary>Returns this member as its own log has it; null if the log does not have it.</summary>
    private MemberStatus? OwnPlace() => Replica?.Status.Members.FirstOrDefault(one => one.Node == identity.Node);

    private NodeEnd RememberRemoved(NodeEnd how)
    {
        try
        {
            folder.WriteRemoved(identity.Node);
            return how;
        }
        catch (Exception failure)
        {
            return Describe(failure); // the member learns of its removal again at the next start
        }
    }

    private FolderJoining NewJoining(IReadOnlyList<string> addresses) =>
        new(member is null && identity.Shard.IsNone ? identity.Node : NodeId.New(options.Random), addresses);

    private List<string> Addresses(IEnumerable<string> known) => [.. options.JoinAddresses.Union(known)];

    private void End(NodeEnd how) => ended.TrySetResult(how);

    private Refusal Outside() => new(RefusalCode.NotServing, foreign ?? $"this node belongs to no shard yet: {(options.FoundingWaits?.Invoke() is { Length: > 0 } words ? words : waiting.Words)}", RetryAfter: TimeSpan.FromSeconds(1));

    /// <summary>
    /// Returns the refusal for a joiner. It leaves out what this node waits for, because two nodes that ask each other would repeat each other's
    /// words.
    /// </summary>
    private Refusal NotYet() => new(RefusalCode.NotServing, foreign ?? $"the node at {identity.ApiAddress} belongs to no shard yet", RetryAfter: TimeSpan.FromSeconds(1));

    private static NodeEnd Describe(Exception failure) => failure switch
    {
        LogDamagedException or LogFormatException => new NodeEnd(NodeEndReason.Damaged, failure.Message),
        FoundingRefusedException or NodeMisconfiguredException => new NodeEnd(NodeEndReason.Misconfigured, failure.Message),
        LogForeignException or ForeignFolderException => new NodeEnd(NodeEndReason.FolderNotUsable, failure.Message),
        FileFailedException or LogFailedException => new NodeEnd(NodeEndReason.DiskFailed, failure.Message),
        _ => new NodeEnd(NodeEndReason.Broken, $"{failure.GetType().Name}: {failure.Message}"),
    };

    private ReplicaStatus StatusOutside() => ReplicaStatus.Outside(identity.Node, Outside().Detail, options.Replica.MaxStoreBytes) with
    {
        Cluster = recovering?.Cluster ?? default, // known from the folder, even if no node of --cluster-members answers
    };
}
