using Gache.Lifecycle;
using Gache.Log;
using Gache.Raft;
using Gache.Replication;
using Gache.Replication.Proposals;
using Gache.Simulation.Clock;
using Gache.Simulation.Disks;
using Gache.Simulation.Invariants;

namespace Gache.Simulation.Nodes;

/// <summary>Runs the work of a member's threads as events of its process, and shows the member's insides to the invariants.</summary>
internal sealed class SimulatedMember : IMemberThreads
{
    private readonly EventScheduler scheduler;
    private readonly SimulatedNode node;
    private readonly NodeBackground background;
    private readonly LogDriver writer;
    private SimulatedTicker? ticker;
    private bool isDisposed;

    /// <summary>Takes over a member's data. Nothing ticks before <see cref="Start"/>.</summary>
    public SimulatedMember(EventScheduler scheduler, SimulatedNode node, ReplicaStart loaded)
    {
        (this.scheduler, this.node, Loaded) = (scheduler, node, loaded);
        Disk = new SyncedLog(loaded.Recovered);
        LastSeen = new Seen(Role.Follower, 0, loaded.Core.CommitIndex, loaded.Store.AppliedIndex, loaded.Core.LastIndex, 0);
        background = new NodeBackground(node.Process, node.Machine.Speed);
        writer = new LogDriver(node.Process, node.Machine.Speed, loaded.Log, Disk, NodeSizes.Log);
    }

    /// <summary>Called when the member begins to run.</summary>
    public required Action<SimulatedMember> Started { get; init; }

    /// <summary>Called when the node closes the member.</summary>
    public required Action Closed { get; init; }

    /// <summary>The member's core, log and store.</summary>
    public ReplicaStart Loaded { get; }

    /// <summary>The replica; null before the member runs.</summary>
    public Replica? Replica { get; private set; }

    /// <summary>The content of the log in stable storage, as an observer sees it.</summary>
    public SyncedLog Disk { get; }

    /// <summary>The state of the replica when the invariants were last checked.</summary>
    public Seen LastSeen { get; set; }

    /// <summary>Times this member's waits for the holders of leases.</summary>
    public LeaseWaits LeaseWaits { get; } = new();

    /// <inheritdoc/>
    public IBackground Background => background;

    /// <summary>A pacer that never waits, because no log writer uses it.</summary>
    public Pacer Pacer { get; } = new();

    /// <inheritdoc/>
    public LogWriterCounters? LogCounters => null;

    /// <summary>Zero, because no other thread can run a step meanwhile.</summary>
    public TimeSpan CloseTimeout => TimeSpan.Zero;

    /// <inheritdoc/>
    public void Submit(LogWrite write) => writer.Submit(write);

    /// <summary>Starts the ticks as in a real node. Ticks at which nothing is due are counted by the next step.</summary>
    public void Start(Replica replica)
    {
        (int passed, int sleep, bool isHurried, bool isLookDue) = (0, 1, false, false);
        Replica = replica;
        replica.TryDeclined = node.Machine.Shard.SeeDeclinedTry;
        replica.TakePassedTicks = Take;
        replica.Hurry = () =>
        {
            isHurried = true;
            LookSoon();
        };
        writer.Start(replica);
        ticker = new SimulatedTicker(scheduler, node.Machine.Clock, node.Process, ReplicaOptions.Tick, () =>
        {
            if (isHurried) sleep = replica.QuietTicks;
            if (replica.IsHurried) sleep = 1;
            isHurried = false;
            if (++passed < sleep) return;
            replica.TickBriefly(Take());
            sleep = replica.QuietTicks;
        });
        Started(this);

        void LookSoon()
        {
            if (isLookDue || !replica.IsHurried) return;
            isLookDue = true;
            node.Process.After(TimeSpan.FromMilliseconds(1), () =>
            {
                isLookDue = false;
                if (!isDisposed) replica.Look(); // it hurries again if it still waits
            });
        }

        int Take()
        {
            int taken = passed;
            (passed, sleep) = (0, sleep - taken); // a step in between does not delay the ticker
            return taken;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        isDisposed = true;
        ticker?.Dispose();
        writer.Close();
        background.Close();
        Closed();
    }

    /// <summary>The state of a replica, as far as the invariants depend on it.</summary>
    internal readonly record struct Seen(Role Role, ulong Term, ulong Commit, ulong Applied, ulong Last, ulong Durable);
}
