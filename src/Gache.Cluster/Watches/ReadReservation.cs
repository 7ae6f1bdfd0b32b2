using Gache.Primitives;

namespace Gache.Cluster.Watches;

/// <summary>The memory that a watch reserves for its next read (P10). It is for one shard, or for the search in all of them.</summary>
/// <param name="room">The memory that all watches share.</param>
/// <param name="granted">Called when memory is granted that the watch waited for.</param>
internal sealed class ReadReservation(WatchRoom room, Action granted)
{
    private readonly Lock gate = new();
    private readonly Dictionary<ShardId, long> larger = []; // what the next read of a shard reserves, because its last answer did not fit
    private long bytes;
    private bool isQueued;
    private bool hasLeft;

    /// <summary>The bytes that are reserved now.</summary>
    public long Bytes => Volatile.Read(ref bytes);

    /// <summary>True while the watch waits for memory.</summary>
    public bool IsQueued => Volatile.Read(ref isQueued);

    /// <summary>True after <see cref="TryLeave"/>.</summary>
    public bool HasLeft => Volatile.Read(ref hasLeft);

    /// <summary>The shard for which memory was last reserved or waited for. None for the search.</summary>
    public ShardId Reader { get; private set; }

    /// <summary>Returns true if memory is reserved for the next read. If not, the watch joins the queue and is told when it gets some.</summary>
    public bool TryTake(ShardId reader, long tick, long leastBytes = WatchBounds.MaxInFlightBytes)
    {
        long wanted;
        lock (gate)
        {
            if (bytes > 0 || isQueued) return bytes > 0;
            (isQueued, Reader) = (true, reader); // set this before the watch joins the queue: its turn may come at once
            wanted = larger.GetValueOrDefault(reader, leastBytes);
        }

        if (!room.TryTake(this, wanted, tick)) return Bytes > 0;
        lock (gate) (isQueued, bytes) = (false, wanted);
        return true;
    }

    /// <summary>Returns true if memory is reserved for a read ahead of the client. The watch never joins the queue for that.</summary>
    public bool TryTakeSpare(ShardId reader)
    {
        if (Bytes > 0) return true;
        long wanted = larger.GetValueOrDefault(reader, WatchBounds.MaxInFlightBytes);
        if (!room.TryTakeSpare(wanted)) return false;
        lock (gate) (Reader, bytes) = (reader, wanted);
        return true;
    }

    /// <summary>Changes the reservation to the size of an answer. If there is not enough memory, releases all of it and reserves the full size the next time.</summary>
    public bool TryFit(long answerBytes)
    {
        long needed = Reader.IsNone ? Math.Max(answerBytes, bytes) : answerBytes; // the search continues with this reservation
        long more = needed - bytes;
        if (more > 0 && !room.TryAdd(more))
        {
            larger[Reader] = needed;
            Release();
            return false;
        }

        larger.Remove(Reader);
        lock (gate) bytes = needed;
        if (more < 0) room.Release(-more);
        return true;
    }

    /// <summary>Releases the memory after a read.</summary>
    public void Release() => room.Release(HandOver());

    /// <summary>Ends the reservation, and returns its bytes. The caller must release them.</summary>
    public long HandOver()
    {
        long left;
        lock (gate) (left, bytes) = (bytes, 0);
        return left;
    }

    /// <summary>Takes the memory that the watch waits for. Called by the thread that released some.</summary>
    /// <returns>False if the watch has ended. It does not take the memory then.</returns>
    public bool Grant(long reserved)
    {
        lock (gate)
        {
            if (hasLeft) return false;
            (isQueued, bytes) = (false, reserved);
        }

        granted();
        return true;
    }

    /// <summary>Releases the memory and the place in the queue for good. Returns false if that was already done.</summary>
    public bool TryLeave()
    {
        long left;
        lock (gate)
        {
            if (hasLeft) return false;
            hasLeft = true;
            (left, bytes) = (bytes, 0);
        }

        room.Leave(this, left);
        return true;
    }
}
