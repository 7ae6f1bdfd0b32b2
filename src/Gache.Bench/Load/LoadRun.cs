using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;
using Gache.Bench.Measure;
using Gache.Bench.Wire;

namespace Gache.Bench.Load;

/// <summary>Runs callers against servers for a certain time, and counts the results. One separate thread keeps the time for all callers.</summary>
internal sealed class LoadRun(LoadPlan plan, Owners owners)
{
    /// <summary>How long a caller rests after a refusal or a missing answer. Without a rest it would ask a dead server in a tight loop.</summary>
    private static readonly TimeSpan RestAfterFailure = TimeSpan.FromMilliseconds(10);

    /// <summary>How often the run looks for requests that take too long.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The longest sleep of the thread that keeps the time.</summary>
    private static readonly TimeSpan LongestSleep = TimeSpan.FromMilliseconds(2);

    /// <summary>How many callers connect at once. A listening socket has a short queue, and a client that is turned away waits a second.</summary>
    private const int OpenAtOnce = 64;

    /// <summary>The distance between the callers' random seeds. It keeps them different even if two runs have neighbouring seeds.</summary>
    private const int CallersApart = 1_000_003;

    /// <summary>How long the run waits at most for all callers to connect. A server needs seconds to accept thousands of connections.</summary>
    private static readonly TimeSpan LongestConnecting = TimeSpan.FromSeconds(30);

    private readonly ConcurrentQueue<(LoadClient Caller, long Until)> resting = new();
    private readonly PriorityQueue<LoadClient, long> backingOff = new(); // guarded by its own lock; the priority is the time when the caller continues
    private readonly Counts counts = new();
    private long measuredFrom = long.MaxValue;
    private long end = long.MaxValue;
    private int running;
    private volatile bool hasBegun;
    private volatile Pace? pace;
    private volatile Exception? fault;

    /// <summary>The plan of the run.</summary>
    public LoadPlan Plan => plan;

    /// <summary>The servers.</summary>
    public Owners Owners => owners;

    /// <summary>Runs the load.</summary>
    /// <param name="watch">Receives the figures a few times per second, and learns when measuring begins. May be null.</param>
    /// <param name="stop">Ends the run early. The figures until then count.</param>
    /// <remarks>Never runs on the caller's thread. That may be one of the runtime's socket threads, and then the load would wait for itself.</remarks>
    public Task<LoadResult> RunAsync(ILoadWatch? watch, CancellationToken stop) =>
        Task.Factory.StartNew(() => Run(watch, stop), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private LoadResult Run(ILoadWatch? watch, CancellationToken stop)
    {
        PreciseSleep.Prepare();
        LoadClient[] callers = [.. Enumerable.Range(0, plan.Callers).Select(n => new LoadClient(this, n, plan.KeysOf(n), unchecked((plan.Seed * CallersApart) + n)))];
        running = callers.Length;
        try
        {
            foreach (LoadClient[] batch in callers.Chunk(OpenAtOnce))
            {
                foreach (LoadClient caller in batch) caller.Drive();
                if (callers.Length > OpenAtOnce) PreciseSleep.For(LongestSleep);
            }

            // Each caller enters this queue once, connected or not, and continues when the time begins.
            for (long limit = Now() + Ticks(LongestConnecting); resting.Count < callers.Length && Now() < limit && !stop.IsCancellationRequested && fault is null;)
                PreciseSleep.For(LongestSleep);

            long begin = Now();
            long from = begin + Ticks(plan.WarmUp);
            long until = plan.Duration is { } duration ? from + Ticks(duration) : long.MaxValue;
            counts.Begin(from, plan.Duration is { } time ? time + plan.Timeout : null);
            Volatile.Write(ref end, until);
            Volatile.Write(ref measuredFrom, from);
            if (plan.Rate is { } rate) pace = new Pace(rate, begin);
            hasBegun = true;
            KeepTime(callers, from, until, watch, stop);
            if (fault is { } cause) ExceptionDispatchInfo.Throw(cause);
            until = Volatile.Read(ref end); // earlier if the run was stopped
            return counts.Result(plan, plan.Duration is null ? counts.LastAnswer : Math.Max(counts.LastAnswer, until), pace?.NotSent(until) ?? 0);
        }
        finally
        {
            foreach (LoadClient caller in callers) caller.Dispose();
        }
    }

    /// <summary>Returns the current time, in ticks of the stopwatch. All callers use this clock.</summary>
#pragma warning disable CA1822 // an instance method, so that no caller uses its own clock
    public long Now() => Stopwatch.GetTimestamp();
#pragma warning restore CA1822

    /// <summary>Returns true if a caller should send now, and since when that request is due. If false, the caller has finished or will be called later.</summary>
    public bool TryBegin(LoadClient caller, out long due)
    {
        due = Now();
        if (!hasBegun)
        {
            // This caller connected early. Nothing is sent before all callers have had a chance to connect.
            resting.Enqueue((caller, due));
            return false;
        }

        if (due >= Volatile.Read(ref end))
        {
            Finished();
            return false;
        }

        return pace is not { } steps || steps.TryTake(caller, due, out due);
    }

    /// <summary>Notes that a caller has finished.</summary>
    public void Finished() => Interlocked.Decrement(ref running);

    /// <summary>Lets a caller continue after a short rest. If callers respect <c>Retry-After</c>, the rest is as long as the answer said.</summary>
    public void Rest(LoadClient caller, TimeSpan? told = null)
    {
        if (!plan.BacksOff || told is not { } time || time <= RestAfterFailure)
        {
            resting.Enqueue((caller, Now() + Ticks(RestAfterFailure)));
            return;
        }

        lock (backingOff) backingOff.Enqueue(caller, Now() + Ticks(time));
    }

    /// <summary>Ends the run because of a fault in this program.</summary>
    public void Break(Exception cause) => fault ??= cause;

    /// <summary>Counts an answer.</summary>
    /// <param name="verdict">The judgement of the answer.</param>
    /// <param name="ask">The request.</param>
    /// <param name="due">When the request was due.</param>
    /// <param name="began">When the caller began to wait for the server.</param>
    /// <param name="reason">A reason why the answer is wrong, in addition to its own.</param>
    /// <param name="answer">The answer.</param>
    public void Count(Verdict verdict, in Ask ask, long due, long began, string? reason, IAnswerReader answer) =>
        counts.Add(verdict, ask, due, began, Now(), IsMeasured(due), reason, answer);

    /// <summary>Counts a request that was redirected.</summary>
    public void CountRedirect(long due)
    {
        if (IsMeasured(due)) counts.AddRedirect();
    }

    /// <summary>Counts a request without an answer.</summary>
    public void CountUnanswered(long due, in Ask ask, Endpoint to, SocketError error)
    {
        if (IsMeasured(due)) counts.AddUnanswered(ask, to, error);
    }

    private static long Ticks(TimeSpan time) => (long)(time.TotalSeconds * Stopwatch.Frequency);

    private bool IsMeasured(long due) => due >= Volatile.Read(ref measuredFrom);

    private void KeepTime(LoadClient[] callers, long from, long until, ILoadWatch? watch, CancellationToken stop)
    {
        long sample = Ticks(counts.SampleInterval);
        long nextSample = from + sample;
        long nextLook = Now();
        // Look at least four times per timeout, so that a short timeout is exact to a quarter.
        long look = Ticks(LookInterval < plan.Timeout / 4 ? LookInterval : plan.Timeout / 4);
        bool isMeasured = false;
        while (Volatile.Read(ref running) > 0 && fault is null)
        {
            long now = Now();
            if (stop.IsCancellationRequested) Volatile.Write(ref end, until = Math.Min(until, now));
            if (!isMeasured && now >= from)
            {
                isMeasured = true;
                counts.BeginProcessorTime();
                watch?.Begin();
            }

            WakeRested(now);
            if (pace is { } steps)
            {
                while (steps.TakeIdle(Math.Min(now, until - 1), out long due) is { } caller) caller.Drive(due);
                if (now >= until) foreach (LoadClient caller in steps.TakeAllIdle()) caller.Drive(); // they find out that the run is over
            }

            if (now >= nextLook)
            {
                nextLook = now + look;
                foreach (LoadClient caller in callers)
                {
                    if (caller.WaitingSince is var since and not 0 && now - since > Ticks(plan.Timeout)) caller.Abort();
                }

                // A run without a duration could otherwise go on forever. If nobody answers, it gets more time, because callers may still try another server.
                long patience = Ticks(plan.Timeout) * (counts.LastAnswer > counts.LastRight ? 1 : 3);
                if (plan.Duration is null && now - Math.Max(from, counts.LastRight) > patience) Volatile.Write(ref end, now);
            }

            if (now >= nextSample)
            {
                nextSample += sample;
                counts.Sample(now);
                watch?.Show(counts);
            }

            PreciseSleep.For(UntilNext(Now(), until));
        }

        counts.Sample(Now());
        watch?.Show(counts);
    }

    /// <summary>
    /// Returns how long the thread may sleep. In an open loop with idle callers, it must wake when the next request is due. Busy callers find due
    /// requests on their own.
    /// </summary>
    private TimeSpan UntilNext(long now, long until)
    {
        if (pace is not { HasIdle: true } steps || now >= until) return LongestSleep;
        TimeSpan left = TimeSpan.FromSeconds((steps.NextDue - now) / (double)Stopwatch.Frequency);
        return left < LongestSleep ? left : LongestSleep;
    }

    /// <summary>Returns the next caller whose rest is over. At the end of the run, returns all of them, one by one, so that they can finish.</summary>
    private LoadClient? TakeBackingOff(long now)
    {
        lock (backingOff) return backingOff.TryPeek(out _, out long until) && (until <= now || now >= Volatile.Read(ref end)) ? backingOff.Dequeue() : null;
    }

    private void WakeRested(long now)
    {
        while (resting.TryPeek(out (LoadClient Caller, long Until) first) && first.Until <= now && resting.TryDequeue(out first)) first.Caller.Drive();
        while (plan.BacksOff && TakeBackingOff(now) is { } rested) rested.Drive();
    }
}
