namespace Gache.Node.Requests;

/// <summary>Limits the tries that are under way for each key. Others wait in their order. Any thread may use it.</summary>
/// <remarks>A connection has at most one place in a queue, which bounds the queues (P10).</remarks>
/// <param name="router">Has the clock, and continues the next try.</param>
/// <param name="maxRunning">The most tries for one key.</param>
internal sealed class KeyedSemaphore<TKey>(Router router, int maxRunning)
    where TKey : notnull
{
    private readonly Lock gate = new();
    private readonly Dictionary<TKey, Tries> queues = [];

    /// <summary>Waits until a try may begin. Call <see cref="Leave"/> after that try.</summary>
    /// <param name="key">Chooses the queue.</param>
    /// <param name="timeout">How long it may wait.</param>
    /// <param name="ends">End the waiting.</param>
    /// <returns>False if the try must not begin.</returns>
    public async ValueTask<bool> EnterAsync(TKey key, TimeSpan timeout, CancellationToken[] ends)
    {
        LinkedListNode<TaskCompletionSource<bool>> place;
        lock (gate)
        {
            if (!queues.TryGetValue(key, out Tries? tries)) queues.Add(key, tries = new Tries());
            if (tries.Running < maxRunning)
            {
                tries.Running++;
                return true;
            }

            place = tries.Waiting.AddLast(new TaskCompletionSource<bool>());
        }

        using var timer = new CancellationTokenSource(timeout, router.Time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource([timer.Token, .. ends]);
        ended.Token.UnsafeRegister(_ => GiveUp(place), null);
        bool mayBegin = await place.Value.Task.ConfigureAwait(false);
        await router.Yield(); // this thread has the reply of another try to send
        return mayBegin;
    }

    /// <summary>Tells that a try has ended. The next one for its key takes its place.</summary>
    public void Leave(TKey key)
    {
        TaskCompletionSource<bool>? next;
        lock (gate)
        {
            Tries tries = queues[key];
            if ((next = tries.Waiting.First?.Value) is not null) tries.Waiting.RemoveFirst();
            else if (--tries.Running == 0) queues.Remove(key);
        }

        next?.SetResult(true);
    }

    private void GiveUp(LinkedListNode<TaskCompletionSource<bool>> place)
    {
        lock (gate)
        {
            if (place.List is null) return;
            place.List.Remove(place);
        }

        place.Value.SetResult(false);
    }

    private sealed class Tries
    {
        public int Running { get; set; }

        public LinkedList<TaskCompletionSource<bool>> Waiting { get; } = [];
    }
}
