using Gache.Cluster.Slots;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;

namespace Gache.Node.Requests;

/// <summary>The outcome of one try of a request.</summary>
/// <param name="Result">The result of the request, unless another try follows.</param>
/// <param name="WantsRetry">True if another try is safe (P11), and may succeed in a moment.</param>
/// <param name="MadeProgress">True if the timeout starts again.</param>
internal readonly record struct Attempt<T>(T Result, bool WantsRetry = false, bool MadeProgress = false);

/// <summary>Tries a request once. <paramref name="isLast"/> is true if its timeout is over.</summary>
internal delegate ValueTask<Attempt<T>> TryOnce<T>(bool isLast);

/// <summary>Says why no leader has executed a request.</summary>
/// <param name="Declined">The reason for the client.</param>
/// <param name="IsTransient">True if the request may succeed in a moment, when the slot's owner or its leader is found.</param>
/// <param name="Refusal">The refusal of the node that was asked; null if none was.</param>
internal sealed record RequestFailure(Declined Declined, bool IsTransient = false, Refusal? Refusal = null)
{
    /// <summary>Returns the failure for a slot without a known leader. No request waits for a slot that no shard owns.</summary>
    public static RequestFailure OfNoLeader(Declined nowhere) => new(nowhere, nowhere.Problem != ProblemTable.SlotsUnassigned);

    /// <summary>Returns the failure for a refusal. It is final unless the caller may ask another node.</summary>
    public static RequestFailure Of(Refusal refusal, bool mayAskAnother) =>
        new(Declined.Of(refusal), mayAskAnother && ShardResult.Refused(refusal).MayGoElsewhere, refusal);
}

/// <summary>The only loop in which requests wait for a leader and try again. See DESIGN.md, "The request loop".</summary>
internal sealed class RequestLoop(Router router, Action<Action> handOver)
{
    /// <summary>The most requests that wait for a leader at once, beside Redis commands. Others get their error immediately.</summary>
    public const int MaxWaiting = 4_096;

    /// <summary>The time between two tries. All waiting requests share one timer.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private readonly Lock gate = new();
    private List<Action> waiting = [];
    private int limited; // the waiting requests that count towards the limit
    private ITimer? poll;

    /// <summary>Executes a request here or at the leader of its slot. No try begins after its right has ended.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="permit">The permit for the request.</param>
    /// <param name="slot">The slot.</param>
    /// <param name="ask">Asks a peer, or this node's replica if the peer is null.</param>
    /// <param name="followsLeader">False if a refusal of this node's replica is final, because the client is redirected.</param>
    /// <param name="gone">Cancelled when the client has gone.</param>
    public ValueTask<(T? Answer, RequestFailure? Failure)> AskLeaderAsync<T>(
        IShard own, Permit permit, int slot, Func<ClusterPeer?, Task<Inspected<T>>> ask, bool followsLeader, CancellationToken gone)
        where T : class
    {
        return RunAsync<(T?, RequestFailure?)>(TryAsync, gone);

        async ValueTask<Attempt<(T?, RequestFailure?)>> TryAsync(bool _)
        {
            (ClusterPeer? peer, Declined? nowhere) = router.Find(own, slot);
            if (!await permit.HoldsAsync().ConfigureAwait(false)) return Failed(new RequestFailure(EndedRights.Of(permit)));
            if (nowhere is not null) return Failed(RequestFailure.OfNoLeader(nowhere));
            (T? answer, Refusal? refusal) = await ask(peer).ConfigureAwait(false);
            return refusal is null ? new((answer, null)) : Failed(RequestFailure.Of(refusal, followsLeader || peer is not null));
        }

        static Attempt<(T?, RequestFailure?)> Failed(RequestFailure failure) => new((null, failure), failure.IsTransient);
    }

    /// <summary>Looks for a leader or an owner until it is found, or the time is over. Returns the last result.</summary>
    public ValueTask<T> PollAsync<T>(Func<T> find, Func<T, bool> isFound, CancellationToken gone) =>
        RunAsync<T>(_ =>
        {
            T result = find();
            return new(new Attempt<T>(result, WantsRetry: !isFound(result)));
        }, gone);

    /// <summary>Tries a request until it wants no retry, or <see cref="Router.LeaderTimeout"/> is over. Returns the last result.</summary>
    /// <param name="tryOnce">Makes one try.</param>
    /// <param name="gone">Cancelled when the client has gone. No retry begins then, because the client may have gone on.</param>
    /// <param name="first">The first try and the timestamp of its start, if the caller has made it itself.</param>
    /// <param name="isLimited">False for Redis commands. The limit of connections bounds them, and they must not be refused.</param>
#pragma warning disable CA1068 // Most callers end with the token.
    public async ValueTask<T> RunAsync<T>(
        TryOnce<T> tryOnce, CancellationToken gone, (Attempt<T>, long)? first = null, bool isLimited = true)
#pragma warning restore CA1068
    {
        long began = router.Time.GetTimestamp();
        (Attempt<T> attempt, began) = first ?? (await tryOnce(isLast: false).ConfigureAwait(false), began);
        for (bool isLast = false; attempt.WantsRetry; attempt = await tryOnce(isLast).ConfigureAwait(false))
        {
            if (attempt.MadeProgress) (began, isLast) = (router.Time.GetTimestamp(), false);
            if (isLast || (isLimited && Volatile.Read(ref limited) >= MaxWaiting)) break;

            // One more try follows the timeout: a paused leader may have used up the time before it refused, and another one leads since.
            isLast = router.Time.GetElapsedTime(began) >= router.LeaderTimeout;
            if (isLimited) Interlocked.Increment(ref limited);
            await PauseAsync();
            if (isLimited) Interlocked.Decrement(ref limited);
            if (gone.IsCancellationRequested) break;
        }

        return attempt.Result;
    }

    /// <summary>Waits until the next tries are due, for <see cref="PollInterval"/> at most.</summary>
    public HandOver PauseAsync() => new(ResumeAtNextPoll);

    private void ResumeAtNextPoll(Action request)
    {
        lock (gate)
        {
            waiting.Add(request);
            poll ??= router.Time.CreateTimer(static loop => ((RequestLoop)loop!).Poll(), this, PollInterval, Timeout.InfiniteTimeSpan);
        }
    }

    private void Poll()
    {
        List<Action> due;
        lock (gate)
        {
            poll!.Dispose();
            (due, waiting, poll) = (waiting, [], null);
        }

        foreach (Action request in due) handOver(request);
    }
}
