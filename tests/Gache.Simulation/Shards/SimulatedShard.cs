using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Simulation.Checker;
using Gache.Simulation.Invariants;
using Gache.Simulation.Nodes;
using Gache.Store;
using Gache.Store.Slots;

namespace Gache.Simulation.Shards;

/// <summary>One shard of a world: its machines, and the checks among its replicas after every event.</summary>
internal sealed class SimulatedShard
{
    private readonly World world;
    private readonly Dictionary<NodeId, RaftCore> cores = []; // the present or last core of each node
    private readonly ElectionSafety elections = new();
    private readonly CommittedLog committed = new();
    private readonly List<TimeSpan> commitTimes = []; // of each entry, from index 1 on
    private readonly StateChecksums checksums = new();
    private readonly RefusedProposals refused;

    /// <summary>Creates a shard without machines.</summary>
    public SimulatedShard(World world, int number, SlotSet slots)
    {
        (this.world, Number, Slots) = (world, number, slots);
        refused = new RefusedProposals(committed);
    }

    /// <summary>The lost shard from whose last folder this one is made; null for a shard that is founded.</summary>
    public SimulatedShard? Predecessor { get; init; }

    /// <summary>The ids of all lost shards from which this one descends.</summary>
    public IReadOnlyList<ShardId> RecoveredFrom => Predecessor is null ? [] : [Predecessor.Id, .. Predecessor.RecoveredFrom];

    /// <summary>The content of the folder from which this shard was made; null before the operator has read it.</summary>
    public RecoveryView? Inheritance { get; set; }

    /// <summary>The number of the shard, starting with 1. The first founds the cluster.</summary>
    public int Number { get; }

    /// <summary>The slots with which the shard is founded (<c>--cluster-slot</c>).</summary>
    public SlotSet Slots { get; }

    /// <summary>The shard's machines in the order of their creation. The first one founds the shard.</summary>
    public List<Machine> Machines { get; } = [];

    /// <summary>The shard's id; none before it is founded.</summary>
    public ShardId Id { get; set; }

    /// <summary>The number of terms that had a leader.</summary>
    public int LedTerms => elections.LedTerms;

    /// <summary>The highest term that had a leader.</summary>
    public ulong LastLedTerm { get; private set; }

    /// <summary>The highest index that any of the replicas called committed.</summary>
    public ulong LastCommitted => committed.LastIndex;

    /// <summary>The machine that believes to lead the shard; null if none does.</summary>
    public Machine? Leader => Machines.FirstOrDefault(m => m.IsLeader);

    /// <summary>
    /// Called when a machine has loaded the data of a member. The first one names the shard, and all others must agree (P8).
    /// </summary>
    public void SeeOpened(Machine machine, FolderIdentity who, KeyValueStore store)
    {
        if (IsFounded && who.Shard != Id)
        {
            string list = string.Join(',', machine.Run?.JoinList ?? []);
            world.Fail(new("a second shard", $"{machine.Name} with the list {list} is in shard {who.Shard}, and not in {Id}"));
        }

        if (IsFounded) return;
        Id = who.Shard;
        if (Predecessor is { } lost) world.SeeRecovered(lost, this, Inheritance!, store);
    }

    /// <summary>Returns true if a log with this last entry has everything that was ever committed in this shard.</summary>
    public bool HasAllCommitted(ulong lastTerm, ulong lastIndex) =>
        committed.TermAt(committed.LastIndex) is ulong term && (lastTerm, lastIndex).CompareTo((term, committed.LastIndex)) >= 0;

    /// <summary>Starts the machines after a disaster. The one that has the last folder makes the shard, and the others join it.</summary>
    public void Return()
    {
        foreach (Machine machine in Machines.Where(machine => machine.IsGone))
        {
            machine.IsGone = false;
            machine.Start();
        }
    }

    /// <summary>True once the shard was founded.</summary>
    public bool IsFounded => !Id.IsNone;

    /// <summary>True from a disaster until the first member of the new shard has loaded its data.</summary>
    public bool IsToBeRecovered => !IsFounded && Predecessor is not null;

    /// <summary>
    /// Returns true if the shard can spare this machine's data. All machines must be up and reachable, be voters, follow one leader, and
    /// have applied everything that is committed. No proposal may be pending that only this machine has acknowledged, and no other disk may
    /// be damaged.
    /// </summary>
    public bool MayLoseFolder(Machine machine) =>
        IsWhole() && !Machines.Exists(other => other.IsSpoilt) && !machine.IsLeader && Leader!.Run!.Core is { } core
            && core.LastIndex == core.CommitIndex;

    /// <summary>
    /// Returns true if the members of a leader's configuration are exactly these machines, and all have applied what the leader has
    /// committed. All but spares must vote, and the voters must be at least the shard's size.
    /// </summary>
    public bool IsWhole()
    {
        if (Machines.FirstOrDefault(m => m.IsLeader && m.Process!.IsRunning) is not { Run.Core: RaftCore leader }) return false;
        Configuration configuration = leader.Configuration;
        return !leader.IsConfigurationChanging && leader.HasCommittedInTerm && configuration.Members.Length == Machines.Count
            && configuration.Voters.Length >= configuration.Size
            && configuration.Members.All(member => member.IsSpare || configuration.IsVoter(member.Id))
            && Machines.All(m =>
                m is { Folder: not null, Process.IsRunning: true, Run: { Core: RaftCore core, Store: KeyValueStore store } }
                && configuration.Find(m.Folder.Node) is not null && core.Term == leader.Term
                && store.AppliedIndex == leader.CommitIndex);
    }

    /// <summary>Called when a client was told that the write of this value was surely not applied.</summary>
    public Violation? SeeRefused(long value) => refused.Refused(value);

    /// <summary>Called when apply refused the write of this value.</summary>
    public void SeeRefusedByApply(long value) => refused.RefusedByApply(value);

    /// <summary>Called when apply declined an attempt of a write that keeps waiting.</summary>
    public void SeeDeclinedTry(Entry entry) => refused.DeclinedByApply(entry);

    /// <summary>Returns true if this entry was committed.</summary>
    public bool HasCommitted(ulong index, ulong term) => committed.TermAt(index) == term;

    /// <summary>Returns the time at which a replica first called an entry committed.</summary>
    public TimeSpan CommitTimeOf(ulong index) => commitTimes[(int)index - 1];

    /// <summary>Checks a state that was replayed from a member's past, as if a replica had it.</summary>
    public void SeeReplayed(KeyValueStore store, string member)
    {
        string who = $"the past of {member}";
        if ((checksums.See(store, who) ?? committed.SeeApplied(store.AppliedIndex, who)) is Violation wrong) world.Fail(wrong);
    }

    /// <summary>Compares the logs of two live replicas.</summary>
    public Violation? SampleLogs(SeededRandom random)
    {
        List<RaftCore> living = [.. Machines.Where(m => m.IsUp && m.Run!.Core is not null).Select(m => m.Run!.Core!)];
        return living.Count >= 2 ? LogMatching.Check(random.Pick(living), random.Pick(living)) : null;
    }

    /// <summary>Checks a replica after an event of its process.</summary>
    public void See(SimulatedNode run, RaftCore core)
    {
        SimulatedMember.Seen seen = run.Member!.LastSeen;
        var now =
            new SimulatedMember.Seen(core.Role, core.Term, core.CommitIndex, run.Replica!.AppliedIndex, core.LastIndex, core.DurableIndex);
        if (now.Commit == seen.Commit && LeaseSafety.See(run.Machine, LastCommitted) is Violation late) world.Fail(late);
        if (run.Member.LeaseWaits.See(run, core) is Violation held) world.Fail(held);
        if (now == seen) return;
        run.Member.LastSeen = now;
        cores[core.Id] = core;
        if (DurableAnswers.See(core, run.Disk!, run.Process.Name) is Violation early) world.Fail(early);
        if (core.CommitIndex < seen.Commit)
            world.Fail(new("commit never goes back", $"{run.Process.Name} went from {seen.Commit} to {core.CommitIndex}"));
        if (core.Role == Role.Leader && (seen.Role != Role.Leader || seen.Term != core.Term))
        {
            world.Trace?.Add(run.Process.Name, $"leads term {core.Term}");
            LastLedTerm = Math.Max(LastLedTerm, core.Term);
            if (elections.See(core) is Violation twice) world.Fail(twice);
            if (committed.SeeNewLeader(core) is Violation lost) world.Fail(lost);
        }

        if (core.Role == Role.Leader) SeeProposals(run.Machine, core, seen.Last);
        if (world.Logged is not null) Tell(core, seen.Last, world.Logged);
        if (core.CommitIndex > seen.Commit)
        {
            // A leader commits an entry of an earlier term only through an entry of its own term (thesis §3.6.2).
            if (core.Role == Role.Leader
                && seen.Role == Role.Leader
                && seen.Term == core.Term
                && core.TermAt(core.CommitIndex) != core.Term)
                world.Fail(new(
                    "an old term's entry committed by counting",
                    $"{run.Process.Name} leads term {core.Term} and commits {core.CommitIndex} of term {core.TermAt(core.CommitIndex)}"));
            if (committed.See(core, seen.Commit + 1) is Violation different) world.Fail(different);
            while ((ulong)commitTimes.Count < LastCommitted) commitTimes.Add(world.Scheduler.Now);
            foreach (Machine machine in Machines)
                if (LeaseSafety.See(machine, LastCommitted) is Violation outlived) world.Fail(outlived);

            if (core.Role == Role.Leader
                && CommittedLog.SeeQuorum(core, core.CommitIndex, id => cores.GetValueOrDefault(id)) is Violation thin)
            {
                world.Fail(thin);
            }
        }

        if (run.Store!.FeatureLevel > run.KnownLevel)
            world.Fail(new(
                "a member got commands that it cannot apply",
                $"{run.Process.Name} knows level {run.KnownLevel}, and the shard is at {run.Store.FeatureLevel}"));
        ulong applied = now.Applied;
        if (applied > core.DurableIndex && applied > core.SnapshotIndex)
            world.Fail(new("applied before it was durable", $"{run.Process.Name} applied {applied} and has {core.DurableIndex} on disk"));
        if (run.Store.Pager.Failure is not null) return; // the node ends, perhaps in the middle of an entry
        if (applied != seen.Applied && !run.Replica.IsLoading && checksums.See(run.Store, run.Process.Name) is Violation diverged)
            world.Fail(diverged);
        if (applied != seen.Applied && committed.SeeApplied(applied, run.Process.Name) is Violation torn) world.Fail(torn);
    }

    /// <summary>Returns the state of the machines in words.</summary>
    public string Describe() => string.Join("; ", Machines.Select(m => m switch
    {
        { IsUp: false } => $"{m.Name} is down",
        { Run.Core: RaftCore core } =>
            $"{m.Name} {core.Role} term {core.Term} commit {core.CommitIndex} last {core.LastIndex} applied {m.Run!.Replica!.AppliedIndex} "
            + $"{core.Configuration}"
            + string.Concat(core.Followers.Select(follower => $" {follower}")),
        _ => $"{m.Name} is {m.Run!.Shard?.State}: {m.Run.Shard?.Status.Alarms[0].Text}",
    }));

    private static void Tell(RaftCore core, ulong after, Action<Entry> logged)
    {
        for (ulong index = after + 1; index <= core.LastIndex; index++)
        {
            if (core.TryGetCached(index, out Entry entry)) logged(entry);
        }
    }

    private void SeeProposals(Machine machine, RaftCore leader, ulong after)
    {
        for (ulong index = after + 1; index <= leader.LastIndex; index++)
        {
            if (!leader.TryGetCached(index, out Entry entry)) continue;
            refused.See(entry);
            if (entry.Kind == EntryKind.Configuration && SafeRepairs.See(leader, entry, cores.GetValueOrDefault) is Violation rash)
                world.Fail(rash);
            world.SeeProposal(this, entry);
            world.Past?.See(machine, entry);
        }
    }
}
