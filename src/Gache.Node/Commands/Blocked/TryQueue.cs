using Gache.Node.Requests;
using Gache.Primitives;

namespace Gache.Node.Commands.Blocked;

/// <summary>Limits the tries of blocking commands that a node has under way. Any thread may use it.</summary>
/// <remarks>
/// All waits at a leader end together, and their tries would take the places of other clients' requests. Each shard has its own queue, so
/// a shard without a leader delays no other. A connection has at most one place in a queue, which bounds them (P10).
/// </remarks>
/// <param name="router">Has the clock, and continues the next try.</param>
internal sealed class TryQueue(Router router)
{
    /// <summary>The most tries that are under way for one shard.</summary>
    public const int MaxRunning = 256;

    private readonly Lock gate = new();
    private readonly Dictionary<ShardId, Tries> shards = [];

    /// <summary>Waits until a try may begin. Call <see cref="Leave"/> after that try.</summary>
    /// <param name="shard">The shard of its keys.</param>
    /// <param name="timeout">How long it may wait.</param>
    /// <param name="ends">End the waiting.</param>
    /// <returns>False if the try must not begin.</returns>
    public async ValueTask<bool> EnterAsync(ShardId shard, TimeSpan timeout, CancellationToken[] ends)
    {
        LinkedListNode<TaskCompletionSource<bool>> place;
        lock (gate)
        {
            if (!shards.TryGetValue(shard, out Tries? tries)) shards.Add(shard, tries = new Tries());
            if (tries.Running < MaxRunning)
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

    /// <summary>Tells that a try has ended. The next one for its shard takes its place.</summary>
    public void Leave(ShardId shard)
    {
        TaskCompletionSource<bool>? next;
        lock (gate)
        {
            Tries tries = shards[shard];
            if ((next = tries.Waiting.First?.Value) is not null) tries.Waiting.RemoveFirst();
            else if (--tries.Running == 0) shards.Remove(shard);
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
