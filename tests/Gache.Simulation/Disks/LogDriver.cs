using Gache.Log;
using Gache.Replication;
using Gache.Simulation.Clock;
using Gache.Simulation.Invariants;

namespace Gache.Simulation.Disks;

/// <summary>
/// Replaces the thread of the log writer. It takes the waiting writes, writes them, and syncs them. Each step is an event of its own, so
/// that a crash can happen between any two. Writes that arrive meanwhile go into the next round.
/// </summary>
internal sealed class LogDriver
{
    private readonly SimulatedProcess process;
    private readonly DiskSpeed speed;
    private readonly WriteAheadLog log;
    private readonly SyncedLog disk;
    private readonly TimeSpan idleHeadAfter;
    private SimulatedEvent? idle;
    private Replica? replica;
    private LogBatch? unsynced;
    private bool isBusy;
    private bool hasEnded;

    /// <summary>Creates a driver. Call <see cref="Start"/> in the same event as the first write, or before.</summary>
    public LogDriver(SimulatedProcess process, DiskSpeed speed, WriteAheadLog log, SyncedLog disk, LogOptions options)
    {
        (this.process, this.speed, this.log, this.disk) = (process, speed, log, disk);
        idleHeadAfter = options.IdleHeadAfter;
    }

    /// <summary>Starts to report to a replica.</summary>
    public void Start(Replica driven)
    {
        replica = driven;
        if (!isBusy) WaitForIdle();
    }

    /// <summary>Finishes the round that is running, and closes the log.</summary>
    public void Close()
    {
        Guard(() =>
        {
            if (replica is null) return;
            if (unsynced is { } batch) log.Sync(batch);
            log.CloseCleanly();
        });
        hasEnded = true;
        log.Dispose();
    }

    /// <summary>Accepts a write, and starts a round if none is running.</summary>
    public void Submit(LogWrite write)
    {
        if (hasEnded) return;
        disk.Submitted(write);
        log.Submit(write);
        if (isBusy) return;
        isBusy = true;
        if (idle is not null) EventScheduler.Cancel(idle);
        process.After(speed.DrawWrite(), Write);
    }

    private void Write() => Guard(() =>
    {
        if (!log.TryTake(out LogBatch batch))
        {
            isBusy = false;
            WaitForIdle();
            return;
        }

        log.Write(batch);
        unsynced = batch;
        process.After(speed.DrawSync(), () => Sync(batch));
    });

    private void Sync(LogBatch batch) => Guard(() =>
    {
        unsynced = null;
        Durable durable = log.Sync(batch);
        disk.Synced(durable.Write);
        process.After(speed.DrawWrite(), Write);
        if (log.NeedsPreparing) process.After(speed.DrawBackground(), () => Guard(Prepare));
        replica!.LogCompleted(durable);
    });

    private void Prepare()
    {
        if (log.NeedsPreparing) log.PrepareAhead();
    }

    private void WaitForIdle() => idle = process.After(idleHeadAfter, () => Guard(() =>
    {
        if (!isBusy) log.WriteIdleHead();
    }));

    private void Guard(Action step)
    {
        if (hasEnded) return;
        try
        {
            step();
        }
        catch (LogFailedException failure)
        {
            hasEnded = true; // P3: write nothing more, whatever the disk does later
            replica!.LogFailed(failure);
        }
    }
}
