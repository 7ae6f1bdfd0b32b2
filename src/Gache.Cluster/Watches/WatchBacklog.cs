namespace Gache.Cluster.Watches;

/// <summary>The events that a watch has read and its client has not taken, with their memory. See DESIGN.md, "Slow clients".</summary>
/// <remarks>Only the running watch adds events. They reach the sink in their order, one call at a time.</remarks>
/// <param name="node">The watches of the node.</param>
/// <param name="drained">Called when a client that was slow has taken everything.</param>
/// <param name="left">Called when the client takes no more events.</param>
internal sealed class WatchBacklog(NodeWatches node, Action drained, Action left)
{
    private readonly Lock gate = new();
    private readonly Queue<(WatchBatch Batch, long Bytes)> queued = new();
    private long bytes;
    private long busySince;
    private long takenAt;
    private bool isClosed;
    private bool hasDropped;

    /// <summary>The reserved memory of all events, in bytes.</summary>
    public long Bytes => Volatile.Read(ref bytes);

    /// <summary>True while an event waits for the client.</summary>
    public bool IsBusy => BusySince != 0;

    /// <summary>The tick since which events wait for the client without a break; 0 if none waits.</summary>
    public long BusySince => Volatile.Read(ref busySince);

    /// <summary>The tick since which the client has taken nothing; 0 if no event waits.</summary>
    public long StalledSince => IsBusy ? Volatile.Read(ref takenAt) : 0;

    /// <summary>True if changes were read, but will not be sent. The watch's places are then ahead of its client.</summary>
    public bool HasDropped => Volatile.Read(ref hasDropped);

    /// <summary>Completes when the client has taken all events, or has left.</summary>
    public Task Sent { get; private set; } = Task.CompletedTask;

    private long Now => Math.Max(1, node.Clock.Now);

    /// <summary>Sends changes, or queues them behind earlier ones.</summary>
    /// <param name="sink">The client.</param>
    /// <param name="batch">The changes.</param>
    /// <param name="reserved">Their bytes in the <see cref="WatchRoom"/>. The backlog releases them.</param>
    public void Add(IWatchSink sink, WatchBatch batch, long reserved)
    {
        lock (gate)
        {
            bytes += reserved;
            hasDropped |= isClosed;
            if (isClosed) return;
            if (IsBusy)
            {
                queued.Enqueue((batch, reserved));
                return;
            }
        }

        Follow(sink, sink.SendAsync(batch), reserved);
    }

    /// <summary>Takes over a call of the sink. The backlog must not be busy.</summary>
    public void Follow(IWatchSink sink, ValueTask<bool> sending, long reserved = 0)
    {
        if (sending.IsCompleted)
        {
            Release(reserved);
            if (!sending.Result) left();
            return;
        }

        NoteTaken();
        Volatile.Write(ref busySince, Now);
        Sent = SendAllAsync(sink, sending, reserved);
    }

    /// <summary>Notes that the client has taken something at this tick, or now.</summary>
    public void NoteTaken(long? tick = null) => Volatile.Write(ref takenAt, Math.Max(1, tick ?? Now));

    /// <summary>Drops the queued changes, and all later ones. Those that are being sent go on. Any thread may call it.</summary>
    public void Close()
    {
        long dropped;
        lock (gate)
        {
            (isClosed, dropped) = (true, queued.Sum(static one => one.Bytes));
            hasDropped |= queued.Count > 0;
            queued.Clear();
            bytes -= dropped; // under this lock, or the end of the watch could release them, too
        }

        node.Room.Release(dropped);
    }

    /// <summary>Waits until the sink is no longer in use, and releases all memory.</summary>
    public async Task EndAsync()
    {
        Close();
        try
        {
            await Sent.ConfigureAwait(false);
        }
        finally
        {
            Release(Bytes);
        }
    }

    private async Task SendAllAsync(IWatchSink sink, ValueTask<bool> sending, long reserved)
    {
        bool isTaken = false;
        try
        {
            while (true)
            {
                bool hasWaited = !sending.IsCompleted;
                if (!await sending.ConfigureAwait(false)) return;
                NoteTaken();
                if (hasWaited) await node.Options.ElsewhereAsync().ConfigureAwait(false); // this thread has other clients' bytes to send
                Release(reserved);
                if (!TryTakeNext(out WatchBatch? next, out reserved)) break;
                sending = sink.SendAsync(next!);
            }

            isTaken = true;
        }
        finally
        {
            (isTaken ? drained : left)();
        }
    }

    private bool TryTakeNext(out WatchBatch? batch, out long reserved)
    {
        lock (gate)
        {
            bool hasNext = queued.TryDequeue(out (WatchBatch Batch, long Bytes) next);
            (batch, reserved) = next;
            if (hasNext) return true;
            queued.TrimExcess();
            Volatile.Write(ref busySince, 0);
            return false;
        }
    }

    private void Release(long reserved)
    {
        lock (gate) bytes -= reserved;
        node.Room.Release(reserved);
    }
}
