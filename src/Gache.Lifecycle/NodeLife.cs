using Gache.Lifecycle.Bootstrap;
using Gache.Lifecycle.Recovery;
using Gache.Log;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Membership;
using Gache.Replication.Node.Founding;
using Gache.Replication.Node.Recovery;
using Gache.Replication.Paging;
using Gache.Replication.Transport;
using Gache.Store.Paging;
using Gache.Store.Settings;
using Microsoft.Extensions.Logging;

namespace Gache.Lifecycle;

/// <summary>Does the work of each <see cref="NodeState"/>, and takes the node from one state to the next.</summary>
internal sealed class NodeLife : IAsyncDisposable
{
    private readonly ShardNodeOptions options;
    private readonly ILogger logger;
    private readonly NodeStateMachine states;
    private readonly OptionsFile? optionsFile;
    private readonly CancellationTokenSource stopping = new();
    private readonly CancellationTokenSource seeking; // ends the first bootstrap or join: at a stop, or for a restore
    private readonly TaskCompletionSource<NodeEnd> ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock gate = new(); // held while a member is opened or begun, and while its lineage changes
    private Claim? claimant; // a member of another shard that dialled before this node had a replica
    private volatile Standing standing;
    private volatile Alarm? otherCluster;
    private Task work = Task.CompletedTask;
    private Task watching = Task.CompletedTask;

    /// <summary>Reads the folder. Nothing else happens before <see cref="Listen"/> and <see cref="Start"/>.</summary>
    public NodeLife(ShardNodeOptions options)
    {
        this.options = options;
        logger = options.Loggers.CreateLogger("gache.replica");
        Folder = new DataFolder(options.Files, options.Folder);
        Waiting = new WaitingReason(options.Time, logger);
        LiveSettings? settings = options.CallAddress is null ? null : options.Replica.Settings;
        optionsFile = settings is null ? null : OptionsFile.Open(Folder, settings, options.Threads);
        Seeker = new ShardSeeker(options, Folder, Waiting, logger) { OptionsFile = optionsFile };
        Restore = new RestoreTarget(options, this);
        seeking = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token);
        ulong nonce = (ulong)options.Random.NextInt64(1, long.MaxValue);
        FolderIdentity? who = Folder.ReadIdentity();
        RecoveryRun? recovery = null;
        if (who is not null && new RecoveryFiles(Folder).IsWanted(who))
            recovery = new RecoveryRun(options, Folder, who, nonce, Waiting.Report, logger);
        else if (who is not null && Folder.IsRemoved(who.Node))
            throw new MemberRemovedException(RemovedMember.Words(who.Node, who.Shard));
        BeganSilent = who is not null && Folder.ReadMute(who.Node) != 0;
        states = new NodeStateMachine(recovery);
        if (who is null || recovery is not null)
        {
            NodeId node = Restore.Pending?.Who.Node ?? Folder.ReadJoining()?.Node ?? NodeId.New(options.Random);
            who = new FolderIdentity(node, default, default);
        }

        var first = new PeerIdentity(who.Node, who.Shard, who.Cluster, nonce, options.RaftAddress ?? "", options.ApiAddress)
        {
            FeatureLevel = options.KnownLevel,
            Zone = options.Zone,
            IsSpare = options.IsSpare,
            Options = OptionTexts.WithTaken(options.Shared, settings?.Own.Taken ?? []),
            Priority = options.Priority,
            Voters = ShardSize.IsValid(options.Voters) ? options.Voters : 0,
        };
        standing = new Standing(first, Lineage: null);
    }

    /// <summary>The data folder.</summary>
    public DataFolder Folder { get; }

    /// <summary>Says what a node without a replica waits for.</summary>
    public WaitingReason Waiting { get; }

    /// <summary>Brings a node without a shard into one.</summary>
    public ShardSeeker Seeker { get; }

    /// <summary>Takes a restored shard.</summary>
    public RestoreTarget Restore { get; }

    /// <summary>The transport, after <see cref="Listen"/>.</summary>
    public ITransport Transport { get; private set; } = null!;

    /// <summary>True if the member had lost data before this process began.</summary>
    public bool BeganSilent { get; }

    /// <summary>The node's present identity.</summary>
    public PeerIdentity Identity => standing.Identity;

    /// <summary>The lineage of the last member that was opened or found retired; null before the first.</summary>
    public ShardLineage? Lineage => standing.Lineage;

    /// <summary>The lost shards that the node's shard has replaced.</summary>
    public IReadOnlyList<SucceededShard> Succeeded => Lineage?.Succeeded ?? [];

    /// <summary>The present phase.</summary>
    public NodeStateMachine.Phase Phase => states.Current;

    /// <summary>The present state. A stop and an end can follow every other state.</summary>
    public NodeState State =>
        ended.Task.IsCompleted ? NodeState.Ended
        : stopping.IsCancellationRequested ? NodeState.Stopping
        : Phase.Member is { } member ? NodeStateMachine.OfMember(member.Replica.Status)
        : Phase.State;

    /// <summary>Completes when the node must end by itself.</summary>
    public Task<NodeEnd> Ended => ended.Task;

    /// <summary>True if this node's options create a cluster in an empty folder, without asking any other node.</summary>
    public bool WouldCreateCluster => options is { JoinAddresses: [], Plan: null, HasClusterMembers: false, RoutesOnly: false };

    /// <summary>Says that a lone member does not begin because its list has another cluster; else null.</summary>
    public Alarm? OtherCluster => otherCluster;

    /// <summary>The list of a node that would create a cluster with it, or consent to that. See <see cref="FounderGuard"/>.</summary>
    private IReadOnlyList<string>? GuardedList =>
        WouldCreateCluster ? []
        : options.ClusterCreator is null ? null
        : options.BootstrapList.Take(FounderGuard.MaxAddresses).Any(IsOwnAddress) ? options.BootstrapList
        : null;

    private bool IsMeantToJoin => options.JoinAddresses.Count > 0 || options.Plan is { IsUnlisted: true };

    /// <summary>Returns the end of a node that a failure causes.</summary>
    public static NodeEnd EndOf(Exception failure) => failure switch
    {
        LogDamagedException or LogFormatException => new NodeEnd(NodeEndReason.Damaged, failure.Message),
        FoundingRefusedException or NodeMisconfiguredException => new NodeEnd(NodeEndReason.Misconfigured, failure.Message),
        LogForeignException or ForeignFolderException => new NodeEnd(NodeEndReason.FolderNotUsable, failure.Message),
        FileFailedException or LogFailedException => new NodeEnd(NodeEndReason.DiskFailed, failure.Message),
        ScratchFailedException scratch => PagerWatch.EndOf(scratch),
        _ => new NodeEnd(NodeEndReason.Broken, $"{failure.GetType().Name}: {failure.Message}"),
    };

    /// <summary>Opens the transport. Its events may arrive before this returns.</summary>
    public void Listen(ITransportEvents events) => Transport = options.Transport(Identity, events);

    /// <summary>Leaves <see cref="NodeState.Starting"/> for the state that the folder and the options ask for.</summary>
    public void Start()
    {
        // An operator may have corrected --shards or the list. The addresses of the earlier start may then be those of another shard.
        bool followsPlan = options.Plan is not null && Folder.IsEmpty;
        if (Phase.Recovery is { } recovery) Run(RecoverAsync(recovery));
        else if (Folder.ReadIdentity() is { } who) Resume(who);
        else if (Restore.Pending is { } attempt) EnterRestoring(attempt);
        else if (!followsPlan && Folder.ReadJoining() is { } joining) ResumeJoin(joining, Folder.ReadFormerShard());
        else if (IsMeantToJoin) ResumeJoin(new FolderJoining(Identity.Node, []), default);
        else if (Folder.FindOrphan(options.Log) is { } orphan) throw Orphaned(orphan);
        else if (options.RoutesOnly) RouteOnly();
        else Run(BootstrapAsync());
    }

    /// <summary>Returns identity, lineage and phase as they were at one moment. Takes no lock: a member may take long to open.</summary>
    public (PeerIdentity Identity, ShardLineage? Lineage, NodeStateMachine.Phase Phase) Look()
    {
        while (true)
        {
            Standing seen = standing;
            NodeStateMachine.Phase phase = Phase;
            if (ReferenceEquals(seen, standing)) return (seen.Identity, seen.Lineage, phase);
        }
    }

    /// <summary>Says how to finish a restore. It advises to give up only if this node has no data that clients may have changed.</summary>
    public static string DescribeRestore(RestoreAttempt attempt, bool isCommitted = false) =>
        $"a restore from {attempt.Source} is not finished. "
        + "If the restore was interrupted, repeat the same gache cluster init --from command"
        + (isCommitted ? "" : ". To abandon the restore, stop all nodes and empty their data directories");

    /// <summary>Ends a bootstrap or a join for a restore. Returns why that is not possible, or null.</summary>
    public string? TryEnterRestoring(RestoreAttempt attempt)
    {
        if (Seeker.YieldToRestore(DescribeRestore(attempt), seeking) is { } veto) return veto;
        EnterRestoring(attempt);
        return null;
    }

    /// <summary>Makes this node the only member of a restored shard, whose snapshot and log are in the folder.</summary>
    public void CommitRestore(FolderIdentity who)
    {
        options.Replica.Settings?.Learn(ClusterSettings.OfDefaults(KeptDefaults.None));
        if (!options.JoinsCluster) optionsFile?.Publish(options.Time.GetUtcNow());
        Folder.WriteIdentity(who);
        Seeker.NoteShard();
        if (options.Plan is not null) options.BeginGossip(); // as a start with this folder does
        Waiting.Report("loading the restored data");
        Run(options.Threads.RunAsync(() => BeginAloneAsync(Open(who))).Unwrap());
    }

    /// <summary>Ends the node because of a failure.</summary>
    public void Fail(Exception failure) => ended.TrySetResult(EndOf(failure));

    /// <summary>Remembers that a member's shard took over slots of a lost shard.</summary>
    public void RememberAdopted(ShardLineage own, ShardId lost)
    {
        lock (gate)
        {
            if (Identity.Node != own.Who.Node || !own.TryRemember(lost)) return;
        }

        options.Changed();
    }

    /// <summary>
    /// Handles a member of another shard that looks for one of its own members at this address. A node that is about to create a shard,
    /// or is still its only voter, must not serve then. The operator meant the existing shard.
    /// </summary>
    /// <param name="dialler">The member that calls.</param>
    /// <param name="former">The node that was here.</param>
    /// <param name="isReplaced">True if its shard has already replaced it.</param>
    public void NoteClaim(PeerIdentity dialler, NodeId former, bool isReplaced = false)
    {
        var claim = new Claim(dialler.Shard, isReplaced ? ClaimOf(dialler, former) : ClaimOf(dialler), options.Time.GetTimestamp());
        Interlocked.Exchange(ref claimant, claim); // first, so that a member that begins meanwhile sees it
        if (Phase.Member is { } member)
        {
            Interlocked.Exchange(ref claimant, null);
            member.Replica.StandBackIfAlone(claim.Advice);
            return;
        }

        Seeker.Meet(dialler, former);
        if (IsMeantToJoin) return; // the seeker creates no shard now, and asks the caller's address as well
        states.TryNoteClaim(claim.Advice);
    }

    /// <summary>Cancels the work of the present state, and stops a running member in good order.</summary>
    public Task StopAsync(TimeSpan within)
    {
        stopping.Cancel();
        return Phase.Member is { } member && !ended.Task.IsCompleted ? member.StopAsync(within) : Task.CompletedTask;
    }

    /// <summary>Closes the transport and the member.</summary>
    public void Close()
    {
        Transport.Dispose();
        Restore.Dispose();
        Phase.Member?.Dispose();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        Restore.Dispose(); // a commit that runs now adds work
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Close();
        seeking.Dispose();
        stopping.Dispose();
    }

    private bool IsOwnAddress(string apiAddress) => BootstrapRule.Same(apiAddress, options.ApiAddress);

    private void RouteOnly()
    {
        states.Enter(NodeState.RoutingOnly);
        Waiting.Text = "this node only forwards requests (it has no --cluster-slot and no --raft-join)";
    }

    private void EnterRestoring(RestoreAttempt attempt)
    {
        Seeker.NoteRestore(DescribeRestore(attempt));
        if (Phase.State != NodeState.Restoring) states.Enter(NodeState.Restoring);
        Waiting.Report(DescribeRestore(attempt));

        // Gossip finds the new cluster before the commit, and an earlier id would stay there as a dead node.
        standing = standing with { Identity = Identity with { Node = attempt.Who.Node } };
        Transport.SetIdentity(Identity);
    }

    private async Task BootstrapAsync()
    {
        states.Enter(NodeState.Bootstrapping);
        if (await Seeker.BootstrapAsync(Identity, seeking.Token).ConfigureAwait(false) is not { } who)
        {
            states.Enter(NodeState.Blocked); // the node keeps running, and reports why it does not serve
            return;
        }

        RunningMember member = Open(who);
        Begin(member);
        logger.Founded(who.Shard, who.Cluster, who.Node);
        await AnnounceAsync(member, loaded: null).ConfigureAwait(false);
    }

    private void ResumeJoin(FolderJoining joining, ShardId former)
    {
        states.Enter(former.IsNone ? NodeState.Joining : NodeState.Rejoining);
        Run(JoinAsync(joining with { ApiAddresses = WithListed(joining.ApiAddresses) }, former, seeking.Token));
    }

    /// <summary>Joins a shard, or creates one with the nodes of the list. After a stop, the folder makes the next start continue.</summary>
    /// <param name="joining">The join.</param>
    /// <param name="former">The shard of which the node was a member until now. It joins no other one.</param>
    /// <param name="stop">Ends the search for a shard.</param>
    private async Task JoinAsync(FolderJoining joining, ShardId former, CancellationToken stop)
    {
        joining = Seeker.BeginJoin(joining);
        standing = standing with { Identity = Identity with { Node = joining.Node, Shard = default, Cluster = default } };
        Transport.SetIdentity(Identity);
        (FolderIdentity who, bool hasCreated) =
            await Seeker.JoinAsync(Identity, joining.ApiAddresses, former, stop).ConfigureAwait(false);
        RunningMember member = Open(who);
        Begin(member);
        bool mayWait = options.IsSpare || options.Voters > 1;
        if (hasCreated) logger.Founded(who.Shard, who.Cluster, who.Node);
        else logger.Joined(who.Shard, who.Cluster, who.Node, mayWait ? "the shard needs it" : "it has caught up");
        await AnnounceAsync(member, loaded: null).ConfigureAwait(false);
    }

    /// <summary>Makes a new shard from the folder's data. After a stop, the next start begins the recovery again.</summary>
    private async Task RecoverAsync(RecoveryRun recovery) =>
        await BeginAloneAsync(Open(await recovery.RunAsync(stopping.Token).ConfigureAwait(false))).ConfigureAwait(false);

    /// <summary>Begins the only member of a shard that was just recovered or restored.</summary>
    private async Task BeginAloneAsync(RunningMember member)
    {
        try
        {
            await AwaitOwnListAsync(member).ConfigureAwait(false);
        }
        catch
        {
            member.Dispose();
            throw;
        }

        await BeginAndAnnounceAsync(member).ConfigureAwait(false);
    }

    /// <summary>Continues with the data in the folder.</summary>
    private void Resume(FolderIdentity who)
    {
        if (new RecoveryFiles(Folder).ReadSuccessor(who.Shard) is { } successor)
        {
            ShardLineage own = CreateLineage(who);
            standing = standing with { Lineage = own };
            EnterRetired(successor);
            string[] members = [.. MembersFile.Read(Folder, who.Node)?.Configuration.Members.Select(one => one.ApiAddress) ?? []];
            Run(AwaitReturnAsync(own, successor, members));
            return;
        }

        RunningMember member = Open(who);
        bool isAlone = LoneMemberCheck.IsAlone(who, member.Replica.Status);
        if (isAlone && !options.IsGossiping()) optionsFile?.Publish(options.Time.GetUtcNow());
        bool knowsOtherAddresses =
            member.Replica.Status.Members.Any(one => one.ApiAddress != options.ApiAddress || one.RaftAddress != Identity.RaftAddress);
        if (knowsOtherAddresses || options.FindSuccessor is not null || (isAlone && options.JoinAddresses.Count > 0))
        {
            states.Enter(NodeState.Checking);
            Run(CheckAsync(member));
            return;
        }

        Run(BeginAndAnnounceAsync(member));
    }

    /// <summary>Begins the member, unless another shard replaced its own while the node was away.</summary>
    private async Task CheckAsync(RunningMember member)
    {
        string[] members = member.ApiAddresses;
        Successor? successor;
        bool mayBegin = false;
        try
        {
            successor = await FindSuccessorAsync(member).ConfigureAwait(false);
            if (successor is null) await ListenAtNewAddressAsync(member.Replica.Status).ConfigureAwait(false);
            if (successor is null) await AwaitOwnListAsync(member).ConfigureAwait(false);
            mayBegin = successor is null;
        }
        finally
        {
            if (!mayBegin) member.Dispose();
        }

        if (successor is null)
        {
            await BeginAndAnnounceAsync(member).ConfigureAwait(false);
            return;
        }

        Retire(successor);
        await AwaitReturnAsync(member.Lineage, successor, members).ConfigureAwait(false);
    }

    private async Task<Successor?> FindSuccessorAsync(RunningMember member)
    {
        SuccessorWatch watch = member.Lineage.Successors;
        Waiting.Text = "asking the other members whether the shard was recovered without this node";
        Claimant? other = options.FindSuccessor is { } find ? await find(member.Who.Shard, stopping.Token).ConfigureAwait(false) : null;
        if (other is not null && !watch.Outlived.Contains(other.Shard)) watch.Met(other.ApiAddress);
        return await watch.CheckFirstAsync(member.Replica.Status, stopping.Token).ConfigureAwait(false);
    }

    /// <summary>
    /// Listens as before a bootstrap, if the only voter of a shard has another raft address than before, as after a restore. Members of
    /// another shard may be looking for one of theirs at this address, and so may their clients. This node must not answer them.
    /// </summary>
    private async Task ListenAtNewAddressAsync(ReplicaStatus status)
    {
        if (options.RaftAddress is null || status.Members.Where(static member => member.IsVoter).ToArray() is not [{ } only]) return;
        if (only.Node != Identity.Node || only.RaftAddress == options.RaftAddress) return;
        Waiting.Text = "checking whether this address belongs to another shard";
        await AwakeDelay.WaitAsync(ShardSeeker.Listen, options.Time, stopping.Token).ConfigureAwait(false);
    }

    /// <summary>Holds the only member of a shard back while its list has another cluster. Clients of that list would meet both.</summary>
    private async Task AwaitOwnListAsync(RunningMember member)
    {
        if (options.JoinAddresses.Count == 0 || !LoneMemberCheck.IsAlone(member.Who, member.Replica.Status)) return;
        Waiting.Text = "asking the nodes in --raft-join whether they belong to another cluster";
        var check = new LoneMemberCheck(options, member.Who, Succeeded);
        await check.AwaitAsync(alarm => otherCluster = alarm, stopping.Token).ConfigureAwait(false);
        otherCluster = null;
    }

    private ShardLineage CreateLineage(FolderIdentity who) => new(options, Folder, who, Identity.Nonce, Waiting.Report);

    private RunningMember Open(FolderIdentity who)
    {
        Seeker.NoteShard();
        lock (gate)
        {
            ShardLineage own = CreateLineage(who);
            standing = new Standing(Identity with { Node = who.Node, Shard = who.Shard, Cluster = who.Cluster }, own);
            return new RunningMember(options, Folder, own, Identity, Transport, lost => RememberAdopted(own, lost), OnEnd, logger);
        }

        void OnEnd(RunningMember member, NodeEnd how) => _ = options.Threads.RunAsync(() => HandleEnd(member, how));
    }

    private void Begin(RunningMember member)
    {
        PredecessorWatch? predecessors = member.Lineage.Predecessors;
        lock (gate)
        {
            // Requests reach the replica as soon as the state changes, so it must know before what it has to refuse.
            if (predecessors?.Stopped is { } why) member.Replica.StopWrites(why);
            Seeker.FirstVoters.NoteStart();
            TakeClaim();
            states.EnterMember(member);
            Transport.SetIdentity(Identity);
            TakeClaim(); // of a node that has called meanwhile, and saw no replica
            member.Start();
        }

        watching = Task.WhenAll(
            WatchForSuccessorAsync(member),
            EndOnFailureAsync(WatchReplacementsAsync(member)),
            predecessors is null ? Task.CompletedTask : EndOnFailureAsync(predecessors.RunAsync(() => ReplicaOf(member), stopping.Token)));

        void TakeClaim()
        {
            if (Interlocked.Exchange(ref claimant, null) is not { } claim || Succeeded.Any(old => old.Shard == claim.Shard)) return;
            if (options.Time.GetElapsedTime(claim.Timestamp) < ForeignDiallers.Memory) member.Replica.StandBackIfAlone(claim.Advice);
        }
    }

    /// <summary>Returns a member's replica; null once the member has left.</summary>
    private Replica? ReplicaOf(RunningMember member) => Phase.Member == member ? member.Replica : null;

    private Task BeginAndAnnounceAsync(RunningMember member)
    {
        ReplicaStatus loaded = member.Replica.Status;
        Begin(member);
        return AnnounceAsync(member, loaded);
    }

    /// <inheritdoc cref="Announcement.RunAsync"/>
    private Task AnnounceAsync(RunningMember member, ReplicaStatus? loaded)
    {
        FolderIdentity who = member.Who;
        var request = new JoinRequest(Identity.RaftAddress, who.Node, Identity.ApiAddress, who.Cluster, who.Shard);
        var listed = new ListedNodes(options.JoinClient, options.ApiAddress);
        member.Announcement = new Announcement(options, listed, who, Identity.Nonce, request, logger) { Succeeded = Succeeded };
        return member.Announcement.RunAsync(loaded, () => ReplicaOf(member)?.Status, stopping.Token);
    }

    /// <summary>Looks after what replaced members leave behind: a free address, and a shorter past.</summary>
    private async Task WatchReplacementsAsync(RunningMember member)
    {
        if (options.RaftAddress is null || options.Replica.Settings is not { } live) return;
        var guard = new FounderGuard(live, options.Time, GuardedList, Transport.Claim);
        Task asking = Task.CompletedTask; // a silent member must not hold up the guard
        CancellationToken stop = stopping.Token;
        while (ReplicaOf(member)?.Status is { } status)
        {
            guard.Check(status);
            if (asking.IsCompleted)
                asking = EndOnFailureAsync(member.Past.RefreshAsync(status, api => options.JoinClient.ReportAsync(api, stop)));
            await Task.Delay(ShardSeeker.Listen / 3, options.Time, stop).ConfigureAwait(false);
        }
    }

    private async Task WatchForSuccessorAsync(RunningMember member)
    {
        Task<Successor?> watch = member.Lineage.Successors.RunAsync(() => ReplicaOf(member)?.Status, stopping.Token);
        await EndOnFailureAsync(watch).ConfigureAwait(false);
        if (!watch.IsCompletedSuccessfully || watch.Result is not { } successor) return;
        await EndOnFailureAsync(options.Threads.RunAsync(() => RetireAsync(member, successor)).Unwrap()).ConfigureAwait(false);
    }

    private Task RetireAsync(RunningMember member, Successor successor)
    {
        string[] members = member.ApiAddresses;
        if (!states.TryLeave(member, NodeState.Retiring)) return Task.CompletedTask; // it rejoins meanwhile
        Retire(successor);
        member.Dispose();
        Transport.SetPeers([]);
        return work = AwaitReturnAsync(member.Lineage, successor, members);
    }

    private void Retire(Successor successor)
    {
        new RecoveryFiles(Folder).WriteSuccessor(Identity.Shard, successor);
        EnterRetired(successor);
    }

    private void EnterRetired(Successor successor)
    {
        (ShardId shard, string api) = (successor.Shard, successor.ApiAddress);
        string what = successor.IsAdopter
            ? $"shard {Identity.Shard} was retired or declared lost, and shard {shard} at {api} has taken over some of its slots"
            : $"shard {Identity.Shard} was recovered without this node and continues as shard {shard} at {api}";
        string advice = $"{what}. To join shard {shard}, move {Folder.Location} away and start this node with --raft-join {api}. "
            + "Unless gache cluster retire emptied the old shard, that directory may have the only copy of some data. "
            + $"To inspect the data, stop this node and run gache cluster recover --raft-dir {Folder.Location} --apart NEW";
        states.EnterRetired(successor, advice);
    }

    /// <summary>
    /// Lets a retired member return if its shard continues after all: others of its members still served when the other shard was
    /// recovered, and were cut off from it.
    /// </summary>
    /// <param name="own">The member's lineage.</param>
    /// <param name="successor">The other shard.</param>
    /// <param name="members">The API addresses of all members of its shard.</param>
    private async Task AwaitReturnAsync(ShardLineage own, Successor successor, string[] members)
    {
        await own.Successors.AwaitReturnAsync(successor, members, stopping.Token).ConfigureAwait(false);
        new RecoveryFiles(Folder).EndSuccessor();
        states.Enter(NodeState.Checking);
        logger.Returns(own.Who.Shard, successor.Shard);
        await CheckAsync(Open(own.Who)).ConfigureAwait(false);
    }

    /// <summary>Handles the end of a replica. The node ends with it, or rejoins its shard.</summary>
    private void HandleEnd(RunningMember member, NodeEnd how)
    {
        try
        {
            if (how.Reason == NodeEndReason.Removed) Folder.WriteRemoved(member.Who.Node); // if this fails, it is told again later
            if (how.Reason == NodeEndReason.Rejoin) Rejoin(member, how);
            else ended.TrySetResult(how);
        }
        catch (Exception failure)
        {
            Fail(failure);
        }
    }

    private void Rejoin(RunningMember member, NodeEnd how)
    {
        // The folder is an old copy if nobody asked for a voter at this address.
        MemberStatus? place = member.Replica.Status.Members.FirstOrDefault(one => one.Node == member.Who.Node);
        if (options.JoinAddresses.Count == 0 && place is not null && place.RaftAddress != Identity.RaftAddress)
            throw ForeignFolderException.OfReplaced(Folder.Location, place, how.ApiAddresses);

        if (!states.TryLeave(member, NodeState.Rejoining)) return; // it retires meanwhile
        logger.BeginsAnew(how.Detail, options.Folder);
        var joining = new FolderJoining(NodeId.New(options.Random), WithListed(how.ApiAddresses));
        Folder.BeginAnew(joining);
        member.Dispose();
        Transport.SetPeers([]);
        Run(JoinAsync(joining, member.Who.Shard, stopping.Token));
    }

    private string ClaimOf(PeerIdentity dialler, NodeId replaced) =>
        $"this address ({Identity.RaftAddress}) belongs to shard {dialler.Shard}, "
        + "which is still running and has replaced the member that used this address. "
        + $"To rejoin that shard, move this node's data directory away, and start it with --raft-join {dialler.ApiAddress}. To use "
        + $"this address for another database, run gache cluster remove {replaced} --at {dialler.ApiAddress}, and start this node again";

    private string ClaimOf(PeerIdentity dialler) =>
        $"this address ({Identity.RaftAddress}) belongs to shard {dialler.Shard}. "
        + $"Member {dialler.Node} at {dialler.RaftAddress} is trying to reach another member of that shard at this address. "
        + "If that shard is no longer needed, stop its nodes. This node then starts serving. "
        + $"To rejoin that shard instead, move this node's data directory away, and start it with --raft-join {dialler.ApiAddress}";

    private LogDamagedException Orphaned(NodeId node) => new(
        Folder.IdentityPath,
        0,
        $"the file is missing. The directory has the data of node {node}, so gache does not create a new shard in it. "
        + "Restore the file from a copy of the directory, or turn the data into a separate database with gache cluster recover "
        + $"--raft-dir {options.Folder} --apart NEW. If gache restore was interrupted, empty the directory and run that command again");

    private List<string> WithListed(IEnumerable<string> known) => [.. options.JoinAddresses.Union(known)];

    private void Run(Task next) => work = EndOnFailureAsync(next);

    private async Task EndOnFailureAsync(Task task)
    {
        try
        {
            await task.ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The node was stopped.
        }
        catch (Exception failure)
        {
            Fail(failure);
        }
    }

    private sealed record Claim(ShardId Shard, string Advice, long Timestamp);

    /// <summary>One value, because others must hear of a shard together with the lost ones that it has replaced.</summary>
    private sealed record Standing(PeerIdentity Identity, ShardLineage? Lineage);
}
