using System.Collections.Concurrent;
using Gache.Replication.Reads;

namespace Gache.Replication.Requests;

/// <summary>A request whose answer is ready.</summary>
public interface IAnswered
{
    /// <summary>The thread that has made the request; null unless it takes answers back.</summary>
    CallerThread? Caller { get; }

    /// <summary>Gives the answer. The code that awaits it runs on this thread.</summary>
    void Complete();
}

/// <summary>A thread that makes requests for many clients, and takes their answers back.</summary>
/// <remarks>
/// Giving an answer includes sending it, which costs more than anything in the step. A thread that hands a batch of answers back is free
/// for the next sync, and each connection stays in the cache of one processor.
/// </remarks>
public abstract class CallerThread
{
    /// <summary>This many answers are given at once. Waking their callers' threads would take longer.</summary>
    private const int FewAnswers = 4;

    /// <summary>The answer to more commands is always handed back, so that the next rehearsal runs while its replies are written.</summary>
    private const int FewCommands = 64;

    [ThreadStatic]
    private static CallerThread? current;

    private readonly ConcurrentQueue<IAnswered> answered = new();
    private readonly ConcurrentQueue<Action> deferred = new();
    private readonly ConcurrentQueue<Action> postponed = new();
    private bool isWoken; // by HandBack, since the thread last looked for answers

    /// <summary>The object that stands for this thread; null on other threads. The thread sets it when it starts.</summary>
    public static CallerThread? Current
    {
        get => current;
        protected set => current = value;
    }

    /// <summary>True if answers are queued.</summary>
    protected bool HasAnswers => !answered.IsEmpty;

    /// <summary>True if deferred work is queued.</summary>
    protected bool HasDeferred => !deferred.IsEmpty;

    /// <summary>True if work waits for the thread's next poll. That poll must end after a millisecond.</summary>
    protected bool HasPostponed => !postponed.IsEmpty;

    /// <summary>Gives a batch of answers, or hands them back to their callers. Do not touch the requests afterwards.</summary>
    public static void Give(IReadOnlyList<IAnswered> batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        CallerThread? own = current;
        own?.BeginAnswers();
        try
        {
            Give(batch, own);
        }
        finally
        {
            own?.EndAnswers();
        }
    }

    /// <summary>Hands one answer back to this thread. Any thread may call it.</summary>
    public void HandBack(IAnswered request)
    {
        answered.Enqueue(request);
        if (current != this && !Interlocked.Exchange(ref isWoken, true)) Wake();
    }

    /// <summary>Lets this thread continue a method, together with its next answers. Any thread may call it.</summary>
    public void HandBack(Action continuation) => HandBack(new Continuation(this, continuation));

    /// <summary>Lets the thread do some work after it has made the requests that have arrived. Any thread may call it.</summary>
    /// <param name="work">It may block. Its owner must call <see cref="Replace"/> if that lasts.</param>
    public void Defer(Action work)
    {
        deferred.Enqueue(work);
        if (current != this) Wake();
    }

    /// <summary>Defers work again when requests or answers have arrived, or after a millisecond. Call it in deferred work.</summary>
    public void Postpone(Action work) => postponed.Enqueue(work);

    /// <summary>Lets a new thread take this one's place, if this one is in deferred work. Any thread may call it.</summary>
    public abstract void Replace();

    /// <summary>Makes the thread give its answers and do its deferred work soon. Any thread may call it.</summary>
    protected abstract void Wake();

    /// <summary>Tells that the calling thread gives several answers now. It may send them together, by <see cref="EndAnswers"/>.</summary>
    protected abstract void BeginAnswers();

    /// <summary>Tells that the calling thread has given its answers, and may block next.</summary>
    protected abstract void EndAnswers();

    /// <summary>Takes the oldest deferred work, or returns null.</summary>
    protected Action? TakeDeferred() => deferred.TryDequeue(out Action? work) ? work : null;

    /// <summary>Defers the work that was postponed. Call it after a poll.</summary>
    protected void ResumePostponed()
    {
        while (postponed.TryDequeue(out Action? work)) deferred.Enqueue(work);
    }

    /// <summary>Gives queued answers, the oldest first.</summary>
    protected void GiveAnswers(int most)
    {
        Interlocked.Exchange(ref isWoken, false);
        BeginAnswers();
        for (; most > 0 && answered.TryDequeue(out IAnswered? request); most--) request.Complete();
        EndAnswers();
    }

    private static void Give(IReadOnlyList<IAnswered> batch, CallerThread? own)
    {
        List<CallerThread>? callers = null;
        for (int i = 0, count = batch.Count; i < count; i++)
        {
            IAnswered request = batch[i];
            bool isQuick = count <= FewAnswers && request is not (Operation { Count: > FewCommands } and not KeyReadsOperation);
            if (isQuick || request.Caller is not { } caller || caller == own)
            {
                request.Complete();
                continue;
            }

            caller.answered.Enqueue(request);
            if (!(callers ??= []).Contains(caller)) callers.Add(caller);
        }

        callers?.ForEach(static caller => caller.Wake());
    }

    private sealed record Continuation(CallerThread Caller, Action Resume) : IAnswered
    {
        public void Complete() => Resume();
    }
}
