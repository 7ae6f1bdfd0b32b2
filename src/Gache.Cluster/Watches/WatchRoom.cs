using Gache.Primitives;

namespace Gache.Cluster.Watches;

/// <summary>The memory for everything in flight to the watchers of a node (P10). A watcher that finds none waits in a queue, and holds nothing meanwhile.
/// <see cref="ByteBudget"/> has no queue, because requests are refused at once.</summary>
/// <param name="most">The limit, in bytes. A larger reservation is granted when nothing else is reserved.</param>
internal sealed class WatchRoom(long most)
{
    private readonly Lock gate = new();
    private readonly LinkedList<(ReadReservation Reservation, long Bytes, long Since)> waiting = new();
    private readonly Dictionary<ReadReservation, LinkedListNode<(ReadReservation Reservation, long Bytes, long Since)>> places = []; // the places in the queue; each watcher has one at most
    private long held;

    /// <summary>The bytes that are reserved now.</summary>
    public long Held
    {
        get
        {
            lock (gate) return held;
        }
    }

    /// <summary>The tick since which the first watcher in the queue waits. Null if none waits.</summary>
    public long? WaitingSince
    {
        get
        {
            lock (gate) return waiting.First?.Value.Since;
        }
    }

    /// <summary>Reserves memory. If there is not enough, returns false and puts the watcher into the queue. <see cref="ReadReservation.Grant"/> tells it when its turn comes.</summary>
    public bool TryTake(ReadReservation reservation, long bytes, long tick)
    {
        lock (gate)
        {
            if (waiting.Count == 0 && HasRoom(bytes))
            {
                held += bytes;
                return true;
            }

            places[reservation] = waiting.AddLast((reservation, bytes, tick));
            return false;
        }
    }

    /// <summary>Adds to a reservation, but never waits. A watcher that holds memory must not wait for more, because others in the queue would wait for it.</summary>
    public bool TryAdd(long bytes)
    {
        lock (gate)
        {
            if (waiting.Count > 0 || held + bytes > most) return false;
            held += bytes;
            return true;
        }
    }

    /// <summary>Returns true if a watcher may read so many bytes ahead of its client. Half of the memory stays for the others.</summary>
    public bool HasSpare(long bytes)
    {
        lock (gate) return waiting.Count == 0 && held + bytes <= most / 2;
    }

    /// <summary>Reserves memory if <see cref="HasSpare"/> allows it. Never waits.</summary>
    public bool TryTakeSpare(long bytes)
    {
        lock (gate) return HasSpare(bytes) && TryAdd(bytes);
    }

    /// <summary>Releases memory, and gives it to watchers that wait.</summary>
    public void Release(long bytes)
    {
        if (bytes > 0) Give(bytes);
    }

    /// <summary>Releases the memory and the place in the queue of a watcher that has ended.</summary>
    public void Leave(ReadReservation reservation, long bytes)
    {
        lock (gate)
        {
            if (places.Remove(reservation, out LinkedListNode<(ReadReservation Reservation, long Bytes, long Since)>? place)) waiting.Remove(place);
            else if (bytes == 0) return;
        }

        Give(bytes); // the watchers behind it may need less, so this can help them even without bytes
    }

    private void Give(long bytes)
    {
        var granted = new List<(ReadReservation Reservation, long Bytes)>();
        do
        {
            lock (gate)
            {
                held -= bytes;
                while (waiting.First is { } first && HasRoom(first.Value.Bytes))
                {
                    (ReadReservation reservation, long room, _) = first.Value;
                    waiting.RemoveFirst();
                    places.Remove(reservation);
                    held += room;
                    granted.Add((reservation, room));
                }
            }

            bytes = 0;
            foreach ((ReadReservation reservation, long room) in granted)
            {
                if (!reservation.Grant(room)) bytes += room; // the watcher was just ending
            }

            granted.Clear();
        }
        while (bytes > 0);
    }

    private bool HasRoom(long bytes) => held == 0 || held + bytes <= most;
}
