using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Raft.Messages;
using Gache.Raft.Quorum;
using Gache.Raft.Reads;
using Gache.Raft.Replication;

namespace Gache.Raft;

/// <summary>The leader's knowledge about a follower. The replica uses it for status and for decisions.</summary>
/// <param name="Node">The follower.</param>
/// <param name="Match">The highest index that the follower has in stable storage, as it reported in this term.</param>
/// <param name="SilentTicks">The number of ticks since the leader last heard from it.</param>
/// <param name="NeedsSnapshot">True if the follower waits for a snapshot.</param>
/// <param name="HasDenied">True if the follower keeps denying entries that it had acknowledged, which means that it lost data (P7).</param>
/// <param name="RoundTripTicks">The time between a heartbeat and its answer.</param>
public readonly record struct FollowerStatus(
    NodeId Node, ulong Match, int SilentTicks, bool NeedsSnapshot, bool HasDenied, int RoundTripTicks);

public sealed partial class RaftCore
{
    /// <summary>The most read rounds of a leader, or questions of a follower, that are under way at once.</summary>
    public const int MaxReadRounds = 8;

    private readonly Dictionary<NodeId, Progress> followers = [];
    private ReadRounds reads = new();
    private int heartbeatTicks;
    private NodeId transferTarget;
    private int transferTicks;
    private ulong firstOfTerm; // our no-op; nothing of this term is committed before it
    private ulong replicatedIndex;
    private ulong commitsInTerm; // the last term in which the owner has allowed commits
    private long uncommittedBytes;
    private ulong announcedIndex;
    private readonly Queue<(ulong Index, int Weight)> uncommitted = new();

    /// <summary>The leader's followers. Empty on other nodes.</summary>
    public IEnumerable<FollowerStatus> Followers => followers.Values.Select(Describe);

    /// <summary>True if this node leads, is not handing over leadership, and is below the limit of uncommitted bytes.</summary>
    public bool TakesProposals => role == Role.Leader && transferTarget.IsNone && uncommittedBytes < options.MaxUncommittedBytes;

    /// <summary>The size of this leader's entries that are not committed, in bytes.</summary>
    public long UncommittedBytes => uncommittedBytes;

    /// <summary>True while this node is handing over leadership.</summary>
    public bool IsTransferring => !transferTarget.IsNone;

    /// <summary>True if this node leads and has committed an entry of its own term. Its commit index is then the shard's.</summary>
    public bool HasCommittedInTerm => role == Role.Leader && commitIndex >= firstOfTerm;

    /// <summary>The term of the last entry that this node had when it last won an election.</summary>
    public ulong InheritedTerm { get; private set; }

    /// <summary>The highest index that a majority has on disk, perhaps without this leader. At least the commit index.</summary>
    public ulong ReplicatedIndex => role == Role.Leader ? Math.Max(commitIndex, replicatedIndex) : commitIndex;

    /// <summary>If true, a new leader commits nothing until <see cref="AllowCommits"/>. Its entries are sent and synced as usual.</summary>
    public bool HoldsFirstCommit { get; set; }

    /// <summary>True while this leader waits for <see cref="AllowCommits"/>.</summary>
    public bool IsCommitHeld => role == Role.Leader && HoldsFirstCommit && commitsInTerm != term;

    /// <summary>Lets this leader commit for the rest of its term. The owner knows that no lease of an earlier leader is left.</summary>
    public void AllowCommits()
    {
        Invariant.Holds(role == Role.Leader, $"{id} would commit in term {term}, which it does not lead");
        commitsInTerm = term;
        AdvanceCommit();
    }

    /// <summary>Returns what this leader knows about a follower. Null on other nodes, or if the follower is unknown.</summary>
    public FollowerStatus? FindFollower(NodeId node) => followers.TryGetValue(node, out Progress? progress) ? Describe(progress) : null;

    /// <summary>Returns true if this node leads, and the member is this node or has answered within the longest election timeout.</summary>
    public bool Hears(NodeId member) => role == Role.Leader
        && (member == id || (followers.TryGetValue(member, out Progress? f) && f.HasAnswered && f.SilentTicks < MaxElectionTicks));

    /// <summary>Appends a command to the leader's log.</summary>
    /// <returns>The index of the entry, or 0 if this node takes no proposals now.</returns>
    public ulong Propose(ReadOnlyMemory<byte> command) => TakesProposals ? AppendOwn(EntryKind.Command, command) : 0;

    /// <summary>Appends commands at consecutive indexes: all of them, even above the limit of uncommitted bytes, or none.</summary>
    /// <returns>The index of the last entry, or 0 if this node takes no proposals now.</returns>
    public ulong ProposeAll(ReadOnlySpan<byte[]> commands)
    {
        if (!TakesProposals) return 0;
        foreach (byte[] command in commands) AppendOwn(EntryKind.Command, command);
        return log.LastIndex;
    }

    /// <summary>Appends a new configuration. It is in force at once. Only one change can run at a time (thesis §4.1, §4.3).</summary>
    /// <returns>The index of the entry, or 0 if this node takes no proposals, has committed nothing in its term yet, or another change is running.</returns>
    public ulong ProposeConfiguration(Configuration next)
    {
        // First commit an entry of this term: it settles any change that an earlier leader had begun. Otherwise two changes that each differ by one voter
        // could exist side by side, and their majorities could have no member in common.
        bool isSettled = HasCommittedInTerm || (role == Role.Leader && Planted.Is(PlantedFault.VotersChangedBeforeOwnEntry));
        if (!TakesProposals || !isSettled || IsConfigurationChanging) return 0;
        Configuration present = configurations.Latest;
        bool isSingleStep = !next.IsJoint && (next.Voters.SequenceEqual(present.Voters) || present.DiffersByOneVoter(next));
        bool isStepToJoint = next.IsJoint && next.Outgoing.SequenceEqual(present.Voters);
        Invariant.Holds(isSingleStep || isStepToJoint, $"voters change without a joint configuration: {present} to {next}");
        return AppendConfiguration(next);
    }

    /// <summary>True until the latest configuration is committed and is not joint.</summary>
    public bool IsConfigurationChanging => configurations.LatestIndex > commitIndex || configurations.Latest.IsJoint;

    /// <summary>Registers a read on the leader.</summary>
    /// <returns>The number of the round that will confirm the read (<see cref="Outputs.Reads"/>), or 0 if this node does not lead.</returns>
    public ulong RequestRead() => role == Role.Leader ? reads.Register() : 0;

    /// <summary>Tells each follower at once when this entry is committed. Otherwise it may hear only with the next heartbeat.</summary>
    /// <param name="index">An entry that this leader has proposed. It replaces the one of the last call.</param>
    public void AnnounceCommitOf(ulong index) => announcedIndex = index;

    /// <summary>If true, no read round starts. Registered reads are collected for the next one.</summary>
    public bool GathersReads { get; set; }

    /// <summary>The number of the read round that this leader started last, or of this follower's last question.</summary>
    public ulong ReadRound => (role == Role.Leader ? reads : questions)?.Current ?? 0;

    /// <summary>The number of read rounds, or of questions, that are not confirmed. Reads registered now wait for a later one.</summary>
    public int ReadRoundsUnderWay => (role == Role.Leader ? reads : questions)?.UnderWay ?? 0;

    /// <summary>Hands leadership to a voter: the given one, or the one with the highest match index among those heard recently (thesis §3.10).</summary>
    /// <returns>False if this node does not lead, is already handing over, or has no suitable voter.</returns>
    public bool TransferLeadership(NodeId target = default)
    {
        if (role != Role.Leader || IsTransferring) return false;
        if (target.IsNone)
        {
            Progress? best = followers.Values.Where(f => configurations.Latest.Voters.Contains(f.Node) && f.SilentTicks < MinElectionTicks)
                .OrderByDescending(f => f.Match).ThenBy(f => f.Node).FirstOrDefault();
            if (best is null) return false;
            target = best.Node;
        }

        if (target == id || !followers.ContainsKey(target) || !configurations.Latest.IsVoter(target)) return false;
        transferTarget = target;
        transferTicks = 0;
        Rouse();
        SendHeartbeats(); // they also carry the store's time, from which the next leader continues
        TransferIfCaughtUp();
        return true;
    }

    /// <summary>
    /// Ends the leadership at once and asks a voter to stand, although it may lack uncommitted entries. Then this node stands in no
    /// election for a while, because its longer log would win.
    /// </summary>
    /// <returns>False if this node does not lead, or if the other voters that it hears are no majority without it.</returns>
    public bool Resign(NodeId heir)
    {
        if (role != Role.Leader) return false;
        VoteResult others = Majority.Count(
            configurations.Latest, node => followers.TryGetValue(node, out Progress? f) && f.SilentTicks < MaxElectionTicks);
        if (others != VoteResult.Won) return false;
        Send(new Message { Kind = MessageKind.TransferNow, From = id, To = heir, Term = term });
        BecomeFollower(term, leader: default);
        abstainTicks = Math.Max(options.AbstainTicks, 2 * MaxElectionTicks);
        return true;
    }

    /// <summary>Tells the core that a connection to this peer is open again. Messages in flight may be lost.</summary>
    public void PeerConnected(NodeId peer)
    {
        if (!followers.TryGetValue(peer, out Progress? progress)) return;
        if (progress.State != ProgressState.Probe) progress.BecomeProbe(); // a snapshot may also have been lost with the peer's process
        (progress.IsProbeOut, progress.IsCheckDue) = (false, true);
        progress.PatienceTicks = 0; // another version may now run there
        Rouse();
        SendHeartbeat(progress);
    }

    /// <summary>Takes entries that were read from disk for a follower (<see cref="Outputs.Fetches"/>). Empty if the log does not have them any more.</summary>
    public void Fetched(NodeId follower, ReadOnlyMemory<Entry> entries)
    {
        if (!followers.TryGetValue(follower, out Progress? progress) || !progress.IsFetching) return;
        progress.IsFetching = false;
        if (entries.IsEmpty || progress.State == ProgressState.Snapshot) return;
        Entry first = entries.Span[0], last = entries.Span[^1];
        // During the read, the follower or this log may have changed.
        if (first.Index != progress.Next || log.TermAt(last.Index) != last.Term || log.TermAt(first.Index) != first.Term) return;
        if (progress.State == ProgressState.Probe && progress.IsProbeOut) return;
        SendEntries(progress, entries);
    }

    /// <summary>Tells the core that a snapshot could not be sent. The leader continues with a probe.</summary>
    public void SnapshotFailed(NodeId follower)
    {
        if (followers.TryGetValue(follower, out Progress? progress) && progress.State == ProgressState.Snapshot) progress.BecomeProbe();
    }

    private static FollowerStatus Describe(Progress p) =>
        new(p.Node, p.Match, Math.Max(0, p.SilentTicks), p.State == ProgressState.Snapshot, p.HasDenied, p.RoundTrip.Ticks);

    private void BecomeLeader()
    {
        Invariant.Holds(isStanding, $"{id} would lead term {term} without standing for it");
        Invariant.Holds(AfterHardState == 0, $"{id} would lead term {term} before its vote is durable");
        isStanding = false;
        role = Role.Leader;
        leader = id;
        hasMetLeader = true;
        heartbeatTicks = 0;
        transferTarget = default;
        reads = new ReadRounds();
        followers.Clear();
        uncommitted.Clear();
        uncommittedBytes = 0;
        replicatedIndex = 0;
        FollowConfiguration();
        (firstOfTerm, InheritedTerm) = (log.LastIndex + 1, log.LastTerm);
        AppendOwn(EntryKind.NoOp, default); // allows earlier entries to be committed (thesis §3.6.2)
        SendHeartbeats();
    }

    private void ForgetFollowers()
    {
        followers.Clear();
        grants = null; // the next leader outwaits them
        transferTarget = default;
        uncommitted.Clear();
        uncommittedBytes = 0;
    }

    private ulong AppendOwn(EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        var entry = new Entry(log.LastIndex + 1, term, kind, payload);
        log.Append(entry);
        uncommitted.Enqueue((entry.Index, entry.Weight));
        uncommittedBytes += entry.Weight;
        Rouse();
        return entry.Index;
    }

    private ulong AppendConfiguration(Configuration next)
    {
        ulong index = AppendOwn(EntryKind.Configuration, next.Encode());
        configurations.Add(index, next);
        FollowConfiguration();
        AdvanceCommit(); // a smaller majority may already have everything
        if (role == Role.Leader) ConfirmReads(); // the same for a read round: the voter that had not answered may have just left
        return index;
    }

    private void FollowConfiguration()
    {
        Configuration present = configurations.Latest;
        foreach (NodeId gone in followers.Keys.Where(node => present.Find(node) is null).ToList())
        {
            followers.Remove(gone);
            if (Planted.Is(PlantedFault.RemovalEndsGrant)) grants?.NoteReceived(gone, ulong.MaxValue);
        }

        foreach (Member member in present.Members)
        {
            if (member.Id == id || followers.ContainsKey(member.Id)) continue;
            var inflight = new InflightWindow(options.MaxInflightMessages, options.MaxInflightBytes);
            followers.Add(member.Id, new Progress(member.Id, log.LastIndex + 1, inflight, new RoundTrip(RoundTripTicks)));
        }
    }

    private void TickLeader()
    {
        foreach (Progress follower in followers.Values)
        {
            follower.SilentTicks++;
            if (follower.DenyingTicks is { } ticks) follower.DenyingTicks = ticks + 1;
        }

        idleTicks++;
        leaderTick++;
        if (++heartbeatTicks >= HeartbeatInterval)
        {
            heartbeatTicks = 0;
            RestIfIdle();
            ChooseRoundTrip();
            SendHeartbeats();
        }

        // Check-quorum (thesis §6.2): a leader without answers from a majority steps down, so that clients do not wait for it.
        VoteResult heard = Majority.Count(
            configurations.Latest,
            node => node == id || (followers.TryGetValue(node, out Progress? f) && f.SilentTicks < MaxElectionTicks));
        if (heard != VoteResult.Won)
        {
            BecomeFollower(term, leader: default);
            return;
        }

        if (IsTransferring && ++transferTicks >= MaxElectionTicks) transferTarget = default;
    }

    private void StepLeader(Message message)
    {
        if (!followers.TryGetValue(message.From, out Progress? follower)) return;
        follower.HasAnswered = true;
        follower.SilentTicks = -restTicks; // a follower only answers, and the next heartbeat is that much later
        if (message.Kind == MessageKind.HeartbeatAnswer) TakeHeartbeatAnswer(follower, message);
        else if (message.IsRejected) TakeRejection(follower, message);
        else TakeAcceptance(follower, message);
    }

    private void TakeHeartbeatAnswer(Progress follower, Message message)
    {
        follower.ConfirmedRound = Math.Max(follower.ConfirmedRound, message.Round);
        follower.PatienceTicks = message.RestTicks;
        MeasureRoundTrip(follower, message);
        if (follower.IsCheckDue) CheckForLoss(follower);
        if (follower.State == ProgressState.Snapshot && message.Commit >= follower.SnapshotFloor)
        {
            // It has what it needs. Only the answer that said so was lost, or it knew no leader to answer.
            follower.BecomeProbe();
            follower.Next = Math.Min(Math.Max(message.Commit, follower.Match), log.LastIndex) + 1;
        }

        ConfirmReads();
    }

    /// <summary>Asks with an empty append whether entries were lost. On a slow link they are still under way.</summary>
    private void CheckForLoss(Progress follower)
    {
        bool isUnanswered = follower.IsProbeOut
            || (follower.State == ProgressState.Replicate && follower.Match < log.LastIndex && follower.Match == follower.MatchAtCheck);
        (follower.IsCheckDue, follower.MatchAtCheck) = (false, follower.Match);
        if (!isUnanswered) return;
        bool isCompacted = follower.Next <= log.BaseIndex; // it needs a snapshot, and unanswered messages may fill the window
        if (isCompacted || Planted.Is(PlantedFault.UnansweredEntriesRepeated)) follower.BecomeProbe();
        else SendEntries(follower, default);
    }

    private void TakeRejection(Progress follower, Message message)
    {
        if (follower.State == ProgressState.Snapshot) return;
        bool isStale = follower.State == ProgressState.Replicate
            ? message.LogIndex < follower.Match || message.LogIndex >= follower.Next // rejects a message from before the logs agreed, or from before this leader stepped back
            : message.LogIndex != follower.Next - 1;
        if (isStale) return;
        if (message.LogIndex <= follower.Match)
        {
            // The follower denies entries that it acknowledged. It lost data, and the replica must deal with that (P7). Do not retry faster than heartbeats.
            follower.DenyingTicks ??= 0;
            follower.HasDenied |= follower.DenyingTicks >= options.DenialTicks;
            follower.BecomeProbe();
            follower.IsProbeOut = true;
            return;
        }

        // Skip whole terms that cannot agree (etcd's double hint). Continue after the last entry that is not beyond the hint and whose term is not above the hint's.
        ulong agree = log.LastIndexWithTermAtMost(message.HintIndex, message.HintTerm);
        ulong next = Math.Min(agree, message.LogIndex) + 1;
        follower.BecomeProbe();
        follower.Next = Math.Max(next, follower.Match + 1);
    }

    private void TakeAcceptance(Progress follower, Message message)
    {
        if (message.LogIndex > log.LastIndex) return; // cannot be an answer of this term
        if (message.LogIndex >= follower.Match) (follower.DenyingTicks, follower.HasDenied) = (null, false);
        bool isNews = message.LogIndex > follower.Match;
        follower.Match = Math.Max(follower.Match, message.LogIndex);
        follower.Inflight.FreeTo(message.LogIndex);
        switch (follower.State)
        {
            case ProgressState.Probe: follower.BecomeReplicate(); break;
            case ProgressState.Snapshot when follower.Match >= log.BaseIndex: follower.BecomeReplicate(); break;
            case ProgressState.Snapshot when isNews: follower.BecomeProbe(); break; // the log's start has moved on, so it needs another snapshot
            case ProgressState.Replicate: follower.Next = Math.Max(follower.Next, follower.Match + 1); break;
        }

        if (!isNews) return;
        grants?.NoteReceived(follower.Node, follower.Match);
        AdvanceCommit();
        TransferIfCaughtUp();
    }

    // The followers may be a majority by themselves. But this node applies only what it has synced (P2), and a read must wait until
    // the commit index is applied. Committing ahead of the own disk would gain a write nothing, and make reads wait for that disk.
    private ulong ReadyIndex => Math.Min(replicatedIndex, durableIndex);

    private void AdvanceCommit()
    {
        replicatedIndex = Majority.Reached(configurations.Latest, node =>
            node == id ? durableIndex : followers.TryGetValue(node, out Progress? f) ? f.Match : 0);

        ulong candidate = Math.Min(ReadyIndex, grants?.CommitLimit ?? ulong.MaxValue);
        if (candidate <= commitIndex || IsCommitHeld) return;

        // An entry of an earlier term is committed only through an entry of this term (thesis §3.6.2, figure 3.7).
        if (log.TermAt(candidate) != term && !Planted.Is(PlantedFault.OldTermCommittedByCounting)) return;
        Commit(candidate);
        while (uncommitted.TryPeek(out (ulong Index, int Weight) first) && first.Index <= commitIndex)
        {
            uncommittedBytes -= first.Weight;
            uncommitted.Dequeue();
        }

        FinishConfigurationChange();
    }

    private void FinishConfigurationChange()
    {
        if (configurations.LatestIndex > commitIndex || !HasCommittedInTerm) return;
        if (configurations.Latest.IsJoint) AppendConfiguration(configurations.Latest.LeaveJoint()); // the second half of the change follows automatically (§4.3)
        else if (!configurations.Latest.IsVoter(id)) BecomeFollower(term, leader: default); // the committed change removed this leader (§4.2.2)
    }

    private void SendToFollowers(Outputs outputs)
    {
        if (HasCommittedInTerm && !GathersReads && reads.TryBegin(commitIndex))
        {
            Rouse();
            foreach (Progress follower in followers.Values) SendHeartbeat(follower);
            ConfirmReads(); // a lone voter needs no answers
        }

        foreach (Progress follower in followers.Values)
        {
            SendAppends(follower, outputs);
            if (follower.SentCommit < announcedIndex && Math.Min(commitIndex, follower.Match) >= announcedIndex) SendHeartbeat(follower);
        }
    }

    private void ConfirmReads()
    {
        if (reads.UnderWay == 0) return;
        ulong round = Majority.Reached(configurations.Latest, node =>
            node == id ? reads.Current : followers.TryGetValue(node, out Progress? f) ? Math.Min(f.ConfirmedRound, reads.Current) : 0);
        if (round <= reads.Confirmed) return;
        var confirmed = new ConfirmedReads(round, reads.Confirm(round));
        confirmedReads.Add(confirmed);
        AnswerQuestions(confirmed);
    }

    private void SendHeartbeats()
    {
        foreach (Progress follower in followers.Values)
        {
            follower.IsCheckDue = true;
            SendHeartbeat(follower);
        }
    }

    private void SendHeartbeat(Progress follower)
    {
        follower.SentCommit = Math.Min(commitIndex, follower.Match);
        Send(new Message
        {
            Kind = MessageKind.Heartbeat, From = id, To = follower.Node, Term = term, Commit = follower.SentCommit, Round = reads.Current,
            HintIndex = log.LastIndex, RestTicks = restTicks, SentTick = leaderTick, RoundTripTicks = RoundTripTicks,
        });
    }

    private void SendAppends(Progress follower, Outputs outputs)
    {
        while (follower.State != ProgressState.Snapshot && !follower.IsProbeOut && !follower.IsFetching && !follower.Inflight.IsFull)
        {
            if (follower.Next > log.LastIndex)
            {
                if (follower.State == ProgressState.Probe) SendEntries(follower, default);
                return;
            }

            if (follower.Next <= log.BaseIndex)
            {
                follower.BecomeSnapshot(floor: log.BaseIndex);
                outputs.SnapshotsWanted.Add(follower.Node);
                return;
            }

            if (!log.IsCached(follower.Next))
            {
                follower.IsFetching = true;
                ulong last = Math.Min(log.CacheFirst - 1, follower.Next + (ulong)options.MaxEntriesPerMessage - 1);
                outputs.Fetches.Add(new Fetch(follower.Node, follower.Next, last, options.MaxBytesPerMessage));
                return;
            }

            SendEntries(follower, log.Slice(follower.Next, log.LastIndex, options.MaxEntriesPerMessage, options.MaxBytesPerMessage));
        }
    }

    private void SendEntries(Progress follower, ReadOnlyMemory<Entry> entries)
    {
        ulong previous = follower.Next - 1;
        if (log.TermAt(previous) is not { } previousTerm) return; // compacted meanwhile; the next Drain requests a snapshot
        Send(new Message
        {
            Kind = MessageKind.Append, From = id, To = follower.Node, Term = term, LogIndex = previous, LogTerm = previousTerm,
            Commit = commitIndex, Entries = entries, IsForLease = grants?.IsHolder(follower.Node) is true,
        });
        follower.SentCommit = Math.Min(commitIndex, previous + (ulong)entries.Length);
        if (follower.State == ProgressState.Probe)
        {
            follower.IsProbeOut = true;
            return;
        }

        if (entries.IsEmpty) return;
        long bytes = 0;
        foreach (Entry entry in entries.Span) bytes += entry.Weight;
        follower.Next += (ulong)entries.Length;
        follower.Inflight.Add(follower.Next - 1, bytes);
    }

    private void TransferIfCaughtUp()
    {
        if (!IsTransferring || !followers.TryGetValue(transferTarget, out Progress? target) || target.Match < log.LastIndex) return;
        Send(new Message { Kind = MessageKind.TransferNow, From = id, To = transferTarget, Term = term });
    }
}
