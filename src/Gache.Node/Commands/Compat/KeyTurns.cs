namespace Gache.Node.Commands.Compat;

/// <summary>
/// Lets computed commands that change the same key take turns at this node. Otherwise each of them would change the revision that all
/// others compare, and most of them would fail.
/// </summary>
/// <remarks>
/// This only saves useless tries; the comparison of revisions keeps the changes correct. A command waits for one turn at most, so commands
/// cannot block each other. A connection has one such command at a time, so the limit on connections also limits the queues (P10).
/// </remarks>
/// <param name="handOver">Runs the next command on another thread.</param>
internal sealed class KeyTurns(Action<Action> handOver)
{
    private readonly Lock gate = new();
    private readonly Dictionary<int, LinkedList<TaskCompletionSource>> taken = []; // keys with the same hash share their turns

    /// <summary>Waits for the turn of a key. Call <see cref="Give"/> after the command.</summary>
    /// <param name="key">The key's hash.</param>
    /// <param name="timeout">The longest wait.</param>
    /// <param name="time">Measures the wait.</param>
    /// <returns>False if the turn did not come in time.</returns>
    public async ValueTask<bool> TakeAsync(int key, TimeSpan timeout, TimeProvider time)
    {
        LinkedListNode<TaskCompletionSource> place;
        lock (gate)
        {
            if (taken.TryAdd(key, [])) return true;
            place = taken[key].AddLast(new TaskCompletionSource());
        }

        await place.Value.Task.WaitAsync(timeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (gate)
        {
            if (place.List is null) return true;
            place.List.Remove(place);
            return false;
        }
    }

    /// <summary>Gives the turn to the command that has waited longest.</summary>
    public void Give(int key)
    {
        lock (gate)
        {
            LinkedList<TaskCompletionSource> waiting = taken[key];
            if (waiting.First is not { } next)
            {
                taken.Remove(key);
                return;
            }

            waiting.RemoveFirst();
            handOver(next.Value.SetResult);
        }
    }
}
