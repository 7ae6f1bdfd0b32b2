using Gache.Log;

namespace Gache.Replication.Proposals;

/// <summary>Lets the log writer wait briefly after a sync, until enough writes have gathered for the next batch.</summary>
/// <remarks>Clients that were answered together come back together, and one sync for all of them is worth a short wait. A lone client never waits.</remarks>
internal sealed class Pacer
{
    private const int Plenty = 256; // with so many writes a sync costs each of them little, and a longer wait would leave the disk idle

    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(1);

    private readonly object gate = new(); // a monitor: nothing to dispose
    private volatile int lastBatch;
    private volatile bool isPacing;
    private bool isGathered;
    private int waiting; // writes queued and not proposed
    private int wakeAt;  // the log writer waits for this many writes; 0 while it does not wait

    /// <summary>True while the log writer waits. The next batch is proposed after that. Any thread may read it.</summary>
    public bool IsPacing => isPacing;

    /// <summary>Records that writes were queued. Any thread may call it.</summary>
    public void Arrived(int count)
    {
        int now = Interlocked.Add(ref waiting, count);
        int wanted = Volatile.Read(ref wakeAt);
        if (wanted == 0 || now < wanted) return;
        lock (gate)
        {
            isGathered = true;
            Monitor.Pulse(gate);
        }
    }

    /// <summary>Records that a batch was proposed.</summary>
    /// <param name="left">How many writes are still queued.</param>
    /// <param name="batch">How many writes the batch has.</param>
    public void Taken(int left, int batch)
    {
        Volatile.Write(ref waiting, left);
        lastBatch = batch;
    }

    /// <summary>Forgets the last batch. Nothing waits before there is another one.</summary>
    public void Rest() => lastBatch = 0;

    /// <summary>Tells the replica that a write to the log is durable, and waits for the next batch to gather. Called by the log writer, on its thread.</summary>
    public void Complete(Replica replica, Durable durable)
    {
        isPacing = true;
        replica.LogCompleted(durable);
        Wait(enough: Math.Min(lastBatch * 7 / 8, Plenty));
        isPacing = false;
        replica.ProposeNow();
    }

    private void Wait(int enough)
    {
        if (enough == 0 || Volatile.Read(ref waiting) >= enough) return;
        lock (gate)
        {
            isGathered = false;
            Volatile.Write(ref wakeAt, enough);
            Interlocked.MemoryBarrier(); // a write that arrives from here on sees it; earlier ones are counted below
            if (Volatile.Read(ref waiting) < enough && !isGathered) Monitor.Wait(gate, LongestWait);
            Volatile.Write(ref wakeAt, 0);
        }
    }
}
