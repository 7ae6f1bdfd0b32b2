using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Paging;
using Gache.Replication.Reads;
using Gache.Search;
using Gache.Store.Changes;
using Gache.Store.Effects;
using Gache.Store.Paging;

namespace Gache.Node.Commands.Searching;

/// <summary>The sizes of slices, in the units of <see cref="PartSearch.Work"/>. The simulation takes tiny ones, with pauses.</summary>
/// <param name="FirstUnits">The work of the command itself.</param>
/// <param name="Units">The most work of a later slice.</param>
/// <param name="Pause">The time between two slices.</param>
internal sealed record SearchPace(int FirstUnits = PendingSearch.DefaultFirstUnits, int Units = 16_384, TimeSpan Pause = default);

/// <summary>
/// Runs the searches that outlast their first slice, and large merges (P18). The replica gets one slice at a time, at the end of a step.
/// So each slice follows all other work that was queued, and the searches alternate.
/// </summary>
/// <param name="router">Has the other threads, and the clock.</param>
/// <param name="pace">The sizes of slices.</param>
/// <param name="blocking">Has the threads that may block.</param>
/// <param name="processors">The number of processors.</param>
/// <param name="requests">The node's memory for requests.</param>
/// <param name="parts">Returns the limits of commands, and logs faults.</param>
internal sealed class SearchScheduler(
    Router router, SearchPace pace, TaskScheduler blocking, int processors, ByteBudget requests, Func<CommandParts> parts)
{
    /// <summary>Each write shows its document to all running searches. Further ones are told to ask again (P10).</summary>
    private const int MaxRunning = 64;

    /// <summary>A slice reads the clock after this much work.</summary>
    private const int UnitsBetweenChecks = 256;

    /// <summary>A write needs about three steps, and each may wait for one slice.</summary>
    private static readonly TimeSpan SliceTime = TimeSpan.FromMicroseconds(500);

    /// <summary>A search waits this long for the index in one try. A forwarded one must answer within a short timeout.</summary>
    private static readonly TimeSpan LongestCatchUp = TimeSpan.FromMilliseconds(100);

    /// <summary>The search begins again at the leader. Its next slice would wait for a long read (P20).</summary>
    private static readonly Refusal Lent = new(RefusalCode.NotServing, "this member runs a long read. Ask the leader");

    private static readonly TimeSpan PauseForMemory = TimeSpan.FromMilliseconds(32);

    private static readonly RespError TooMuchTime =
        new(ErrorKind.TooMuchWork, "ERR the search takes too long. Raise --max-command-time, or make the query more selective");

    private readonly VectorScans vectors = new(router, Math.Max(1, processors / 2));
    private readonly KeyedSemaphore<int> slices = new(router, maxRunning: 1);
    private readonly KeyedSemaphore<int> merges = new(router, Math.Max(1, processors / 2));
    private readonly SearchMemory memory = new(requests);
    private int running;

    private CommandLimits? Limits => parts().Limits;

    private TimeSpan MaxWork => Limits?.LongTime ?? TimeSpan.MaxValue;

    /// <summary>The longest time with the slices of other searches. A forwarded long request has twice as much.</summary>
    private TimeSpan MaxTime => CommandLimits.TimeoutFor(Limits?.LongTime ?? TimeSpan.Zero) / 2;

    /// <summary>Begins a search.</summary>
    public PendingSearch Begin() => new(pace.FirstUnits);

    /// <summary>Waits until all changed keys are indexed. Returns false if that takes too long.</summary>
    /// <remarks>Under steady writes that state lasts only until the next entry is applied. A later retry would often miss it.</remarks>
    public async ValueTask<bool> TryCatchUpAsync(IShard own, Permit permit)
    {
        long began = router.Time.GetTimestamp();
        while (router.Time.GetElapsedTime(began) < LongestCatchUp)
        {
            await router.Yield();
            if (own.Status.IsLent || !await slices.EnterAsync(0, LongestCatchUp, []).ConfigureAwait(false)) return false;
            try
            {
                Inspected<bool> isBehind = await own.InspectOwnAsync(permit, static (store, _) =>
                {
                    store.Indexes!.Work(IndexWork.Keys);
                    if (store.Indexes.Left.HasFlag(IndexWork.Keys)) ColdDataException.ThrowIfAwaited(store.Indexes.Awaited);
                    return store.Indexes.Left.HasFlag(IndexWork.Keys);
                }).ConfigureAwait(false);
                if (isBehind.Refusal is not null || !isBehind.Seen) return isBehind.Refusal is null;
            }
            finally
            {
                slices.Leave(0);
            }
        }

        return false;
    }

    /// <summary>Does the work that a command has left. Returns its result, or null if the command must run again.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="permit">The permit of the command.</param>
    /// <param name="pending">The search, which is open.</param>
    /// <param name="notReady">The command's result so far, which tells the client's node to ask again.</param>
    /// <param name="shortTimeout">The time after which the caller must ask again in a long request; null if it waits.</param>
    /// <param name="abandoned">Cancelled when nobody needs the result.</param>
    public async ValueTask<ShardResult?> ContinueAsync(
        IShard own, Permit permit, PendingSearch pending, ShardResult notReady, TimeSpan? shortTimeout, CancellationToken abandoned)
    {
        PartSearch search = pending.Open!;
        if (search.Next == SearchStep.CompareVectors)
            return await vectors.TryFinishAsync(search.Vectors!, abandoned).ConfigureAwait(false) ? null : notReady;

        using SearchMemory.Reservation reserved = memory.Reserve();
        try
        {
            if (Interlocked.Increment(ref running) > MaxRunning) return notReady;
            for (long began = router.Time.GetTimestamp(); ;)
            {
                await router.Yield(); // this thread has run a step, and has its answers to give
                search.Digest();
                if (!reserved.TryGrow(search.HeldBytes)
                    && await RunBlockingAsync(() => reserved.GrowInFreeHeap(search.HeldBytes, Limits)).ConfigureAwait(false) is { } error)
                {
                    // Another search has the free heap, and will end. This one frees its memory, and the client's node asks again.
                    return error == RedisErrors.TooManyValues ? notReady : ShardResult.Error(error);
                }

                if (pending.IsOutdated) return notReady;
                if (search.Next != SearchStep.Slice) break;
                TimeSpan elapsed = router.Time.GetElapsedTime(began);
                if (elapsed > shortTimeout) return new ShardResult(ShardResultKind.MustRunLong);
                if (pending.Time > MaxWork || elapsed > MaxTime) return ShardResult.Error(TooMuchTime);
                if (abandoned.IsCancellationRequested || !await slices.EnterAsync(0, MaxTime, [abandoned]).ConfigureAwait(false))
                    return notReady;

                if (await RunSliceAsync(own, permit, pending).ConfigureAwait(false) is { } refusal) return ShardResult.Refused(refusal);
            }

            if (search.Next == SearchStep.Begin) return null;
            bool isLarge = search.HeldBytes > PendingSearch.MaxBytesInStep;
            byte[] reply = isLarge ? await RunBlockingAsync(pending.Finish).ConfigureAwait(false) : pending.Finish();
            if (search.Fault is ScratchFailedException failure) return ShardResult.Refused(PagerWatch.RefusalOf(failure));
            if (search.Fault is { } fault) parts().Failed(fault);
            return notReady with { Value = reply };
        }
        finally
        {
            Interlocked.Decrement(ref running);
        }
    }

    /// <summary>Merges parts on a thread of its own. Returns the error if it could not begin.</summary>
    /// <param name="merge">Gets the check of <see cref="IndexQuery.WriteReply"/>.</param>
    public async ValueTask<RespError?> MergeAsync(Action<Func<long, string?>> merge)
    {
        long began = router.Time.GetTimestamp();
        while (await merges.EnterAsync(0, MaxTime, []).ConfigureAwait(false))
        {
            try
            {
                if (await RunBlockingAsync(() => TryMerge(merge)).ConfigureAwait(false)) return null;
            }
            finally
            {
                merges.Leave(0); // smaller merges go on while this one waits
            }

            do
            {
                if (router.Time.GetElapsedTime(began) > MaxTime) return TooMuchTime;
                await Task.Delay(PauseForMemory, router.Time).ConfigureAwait(false);
            }
            while (memory.IsFreeHeapTaken);
        }

        return TooMuchTime;
    }

    /// <summary>Returns false, and has written nothing, if the merge needs the free heap while another search has it.</summary>
    private bool TryMerge(Action<Func<long, string?>> merge)
    {
        using SearchMemory.Reservation reserved = memory.Reserve();
        long began = router.Time.GetTimestamp();
        try
        {
            merge(bytes =>
            {
                if (router.Time.GetElapsedTime(began) > MaxWork) return TooMuchTime.Text;
                RespError? error = reserved.TryGrow(bytes) ? null : reserved.GrowInFreeHeap(bytes, Limits);
                return error == RedisErrors.TooManyValues ? throw new OperationCanceledException() : error?.Text;
            });
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>The thread pool has a thread for each core, and other clients need them. So long work gets a new thread.</summary>
    private Task<T> RunBlockingAsync<T>(Func<T> work) => Task.Factory.StartNew(
        work, CancellationToken.None, TaskCreationOptions.LongRunning | TaskCreationOptions.HideScheduler, blocking);

    private async Task<Refusal?> RunSliceAsync(IShard own, Permit permit, PendingSearch pending)
    {
        try
        {
            if (pace.Pause > TimeSpan.Zero) await Task.Delay(pace.Pause, router.Time).ConfigureAwait(false);
            if (own.Status.IsLent) return Lent;
            Inspected<TimeSpan> slice = await own.InspectOwnAsync(permit, (_, _) => RunSlice(pending)).ConfigureAwait(false);
            pending.Time += slice.Seen;
            return slice.Refusal;
        }
        finally
        {
            slices.Leave(0);
        }
    }

    /// <summary>Runs in the replica's step, and returns its time.</summary>
    private TimeSpan RunSlice(PendingSearch pending)
    {
        ColdDataException.ThrowIfAwaited(pending.Awaited);
        long began = router.Time.GetTimestamp();
        int left = pace.Units;
        while (pending.RunSlice(Math.Min(left, UnitsBetweenChecks)) && pending.Awaited is null)
        {
            if ((left -= UnitsBetweenChecks) <= 0 || router.Time.GetElapsedTime(began) >= SliceTime) break;
        }

        return router.Time.GetElapsedTime(began);
    }
}
