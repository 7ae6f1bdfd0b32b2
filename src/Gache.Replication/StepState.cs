using Gache.Log;
using Gache.Log.Files;
using Gache.Raft;
using Gache.Replication.Clocks;
using Gache.Replication.Transport;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Time;
using Microsoft.Extensions.Logging;

namespace Gache.Replication;

/// <summary>The state that all parts of a replica share: their tools, and the progress of the replica. Owned by the step.</summary>
/// <param name="parts">The arguments of the replica.</param>
/// <param name="post">Queues an action for the step. Any thread may call it.</param>
/// <param name="fail">Ends the node because of a fault. Called in the step.</param>
/// <param name="end">Ends the node. Called in the step.</param>
internal sealed class StepState(ReplicaParts parts, Action<Action> post, Action<Exception> fail, Action<NodeEnd> end)
{
    private readonly List<Action> atNextTick = [];
    private long nowTick;
    private volatile bool hasEnded;

    public PeerIdentity Identity { get; } = parts.Identity;

    public RaftCore Core { get; } = parts.Core;

    public WriteAheadLog Log { get; } = parts.Log;

    public KeyValueStore Store { get; } = parts.Store;

    public IBackground Background { get; } = parts.Background;

    public ITransport Transport { get; } = parts.Transport;

    public ReplicaOptions Options { get; } = parts.Options;

    /// <summary>The settings in force at this node.</summary>
    public LiveSettings Settings { get; } = parts.Options.Settings ?? new(new());

    /// <summary>Removes keys when memory is short; null while no key may go.</summary>
    public Space.Evictor? Evictor { get; set; }

    /// <summary>How long a long request may wait, and how long it may then take.</summary>
    public long LongRequestTicks => Options.LongRequestTicks(Settings.Values.MaxCommandTime);

    public ILogger Logger { get; } = parts.Logger;

    public ReplicaCounters Counters { get; } = new();

    /// <summary>The forwarded requests that this leader must refuse.</summary>
    public Proposals.ClosedRequests Closed { get; } = new();

    public StoreClock Clock { get; } = new(parts.Time, parts.Store);

    /// <summary>The number of ticks since the process began. Any thread may read it.</summary>
    public long NowTick => Volatile.Read(ref nowTick);

    /// <summary>The index of the last entry that was applied to the store.</summary>
    public ulong AppliedIndex { get; set; } = parts.Store.AppliedIndex;

    /// <summary>The index of the last applied entry that began a flush or a deletion by prefix; 0 for none.</summary>
    public ulong MassDeletionIndex { get; set; }

    /// <summary>True while a snapshot replaces the store. Do not read from the store then.</summary>
    public bool IsLoading { get; set; }

    /// <summary>True while a large command is rehearsed, replicated or applied here. Other requests wait.</summary>
    public bool IsBusyWithLargeCommand { get; set; }

    /// <summary>True once the node hands over its lead and its vote, because it will stop. It still takes requests.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>True once the replica takes no more requests, because the node stops.</summary>
    public bool IsStopping { get; set; }

    /// <summary>True once the replica has ended. Any thread may read it.</summary>
    public bool HasEnded => hasEnded;

    /// <summary>Why this replica takes no more writes. Null while it takes them.</summary>
    public Alarm? ReadOnlyBecause { get; private set; }

    /// <summary>The answer to writes while there is a <see cref="ReadOnlyBecause"/>.</summary>
    public Refusal? NoWrites { get; private set; }

    /// <summary>Makes this replica read-only for good, and returns <see cref="NoWrites"/>.</summary>
    public Refusal BecomeReadOnly(Alarm why)
    {
        ReadOnlyBecause = why;
        return NoWrites = new Refusal(RefusalCode.NotServing, why.Text);
    }

    /// <summary>True if this replica leads its shard, as far as it knows.</summary>
    public bool IsLeader => Core.Role == Role.Leader;

    /// <summary>True if the shard has other voters than this node.</summary>
    public bool HasOtherVoters => Core.Configuration.Voters.Any(voter => voter != Identity.Node);

    /// <summary>The API address of the leader, or null if it is unknown.</summary>
    public string? LeaderApi => Core.Configuration.Find(Core.Leader)?.ApiAddress;

    /// <summary>The time in the store, as exactly as this replica knows it.</summary>
    public ulong StoreTime => IsLeader ? Clock.Now() : Clock.HeardMilliseconds;

    /// <summary>The time in the store and the date, as exactly as this replica knows them.</summary>
    public Moment Now => Clock.At(StoreTime);

    /// <summary>True if an entry of the present term is applied, and so all that earlier leaders left.</summary>
    public bool IsTermApplied => AppliedIndex > 0 && Core.TermAt(AppliedIndex) == Core.Term;

    /// <summary>True if this replica has applied all downtime before the present term. Its running time is right only then.</summary>
    public bool KnowsDowntime => IsTermApplied && (Store.FeatureLevel < FeatureGates.RunningTtls || Store.Downtime.Term == Core.Term);

    /// <summary>True if actions wait for the next tick.</summary>
    public bool IsAnythingDue => atNextTick.Count > 0;

    /// <summary>Returns how many ticks have passed since a tick.</summary>
    public long Since(long tick) => NowTick - tick;

    /// <summary>Advances the time by one tick.</summary>
    public void Tick() => Volatile.Write(ref nowTick, nowTick + 1);

    /// <summary>Runs an action in the first step after the next tick.</summary>
    public void AtNextTick(Action action) => atNextTick.Add(action);

    /// <summary>Runs the actions that waited for this tick. They may add others for the next one.</summary>
    public void RunDue()
    {
        if (atNextTick.Count == 0) return;
        Action[] due = [.. atNextTick];
        atNextTick.Clear();
        foreach (Action action in due) action();
    }

    /// <summary>Runs an action in the step. Any thread may call this.</summary>
    public void Post(Action action) => post(action);

    /// <summary>Starts a step on another thread. Any thread may call it.</summary>
    /// <remarks>The many threads that wait for the disk must not run it. Each would keep a stack and pooled buffers for that.</remarks>
    public Action Wake { get; } = WakeThrough(parts.HandOver, post);

    /// <summary>Ends the node because of a fault.</summary>
    public void Fail(Exception failure) => fail(failure);

    /// <summary>Ends the node, or restarts it as another member.</summary>
    public void End(NodeEnd how) => end(how);

    /// <summary>Notes that the replica has ended.</summary>
    public void NoteEnd() => hasEnded = true;

    /// <summary>Writes a small file on the background thread.</summary>
    public void WriteInBackground(Action write) => Background.Run(() =>
    {
        try
        {
            write();
        }
        catch (FileFailedException)
        {
            // the log's next write reports what is wrong with the disk
        }
        catch (Exception e)
        {
            Post(() => Fail(e)); // otherwise the background thread would end the process without a message
        }
    });

    private static Action WakeThrough(Action<Action> handOver, Action<Action> post)
    {
        int isWaking = 0;
        Action wake = () =>
        {
            Interlocked.Exchange(ref isWaking, 0);
            post(static () => { });
        };
        return () =>
        {
            if (Interlocked.Exchange(ref isWaking, 1) == 0) handOver(wake);
        };
    }
}
