using System.Diagnostics;
using Gache.Client.Transport;
using Gache.Client.Wire;

namespace Gache.Client.Locks;

/// <summary>Renews a lock, and says that it is lost before anybody else can have it.</summary>
/// <remarks>
/// The lease counts from the moment when the last confirmed renewal was <em>sent</em>. The cluster counts from a later moment, so the
/// lock never expires earlier there.
/// </remarks>
internal sealed class HeldLock : IGacheLock
{
    /// <summary>Timers stand still while the machine sleeps, so the clock is checked this often.</summary>
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private readonly LockRequests requests;
    private readonly Lock gate = new();

    // The lock never disposes these two, because callers may use it after its release. They hold no timer and no handle.
    private readonly CancellationTokenSource lost = new();
    private readonly SemaphoreSlim renewing = new(1);
    private readonly Lazy<Task<bool>> release;
    private readonly ITimer timer;
    private TimeSpan leaseEnd;
    private TimeSpan nextRenewal;

    public HeldLock(LockRequests requests, ulong token, TimeSpan sent)
    {
        (this.requests, Token) = (requests, token);
        (leaseEnd, nextRenewal) = (sent + requests.Ttl, sent + requests.RenewEvery);
        release = new Lazy<Task<bool>>(() => requests.ReleaseAsync(token));
        timer = requests.Sender.Clock.CreateTimer(_ => Tick(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Schedule();
    }

    public ulong Token { get; }

    public CancellationToken Lost
    {
        get
        {
            IsHeld(); // after a pause of the process, the caller may run before the timer does
            return lost.Token;
        }
    }

    public string? LostReason { get; private set; }

    public TimeSpan TimeLeft
    {
        get
        {
            lock (gate) return TimeMath.Max(leaseEnd - requests.Now, TimeSpan.Zero);
        }
    }

    public async Task<bool> RenewAsync(TimeSpan ttl)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(ttl, requests.Ttl);
        await renewing.WaitAsync().ConfigureAwait(false);
        return await RenewAndLeaveAsync(ttl).ConfigureAwait(false);
    }

    public Task<bool> ReleaseAsync()
    {
        IsHeld();
        End(reason: null, isGone: true);
        return release.Value;
    }

    public async ValueTask DisposeAsync() => await ReleaseAsync().ConfigureAwait(false);

    private void Tick()
    {
        if (!IsHeld()) return;
        bool isDue;
        lock (gate) isDue = requests.Now >= nextRenewal;
        Activity.Current = null; // renewals do not belong to the trace that took the lock
        if (isDue && renewing.Wait(0)) _ = RenewAndLeaveAsync(requests.Ttl);
        Schedule();
    }

    private void Schedule()
    {
        lock (gate)
        {
            if (lost.IsCancellationRequested) return;
            TimeSpan now = requests.Now;
            TimeSpan due = TimeMath.Min(CheckEvery, leaseEnd - requests.Margin - now);
            if (renewing.CurrentCount > 0) due = TimeMath.Min(due, nextRenewal - now);
            timer.Change(TimeMath.Max(due, TimeSpan.FromMilliseconds(1)), Timeout.InfiniteTimeSpan);
        }
    }

    private bool IsHeld()
    {
        if (requests.Sender.Disposed.IsCancellationRequested) End("the client was disposed", isGone: false);
        else if (TimeLeft <= requests.Margin) End("it could not be renewed in time", isGone: false);
        return !lost.IsCancellationRequested;
    }

    /// <summary>Makes one renewal. The caller has entered <see cref="renewing"/>.</summary>
    private async Task<bool> RenewAndLeaveAsync(TimeSpan ttl)
    {
        try
        {
            // An earlier renewal that arrives late would shorten a longer time to live again.
            if (!IsHeld() || (ttl > requests.Ttl && requests.HasUnansweredRenewal)) return false;
            TimeSpan sent = requests.Now;
            lock (gate) leaseEnd = TimeMath.Min(leaseEnd, sent + ttl); // it may shorten the lease even if its answer is lost
            GacheException? error = await requests.RenewAsync(Token, ttl, lost.Token).ConfigureAwait(false);
            if (error is not null && ApiErrors.IsDeclined(error)) End("it has expired, or was deleted or replaced", isGone: true);
            else if (error is { Status: 401 or 403 }) End(error.Message, isGone: false);
            else if (error is not null) requests.Sender.ReportRetry(error);

            lock (gate)
            {
                if (lost.IsCancellationRequested) return false;
                if (error is null) leaseEnd = sent + ttl;
                nextRenewal = error is null ? sent + requests.RenewEvery : requests.Now + PauseAfter(error);
                return error is null;
            }
        }
        catch (Exception failure) when (failure is OperationCanceledException or ObjectDisposedException)
        {
            return false; // the lock or the client has ended
        }
        finally
        {
            renewing.Release();
            Schedule();
        }
    }

    /// <summary>Returns the pause after a failed renewal. A proxy gets its wait, unless the lock would be lost by then.</summary>
    private TimeSpan PauseAfter(GacheException error)
    {
        if (error.ProxyWait is not { } wait || (error.Status != 429 && requests.Sender.AddressCount > 1)) return RetryPause;
        TimeSpan left = TimeLeft - requests.Margin;
        return TimeMath.Max(RetryPause, wait + RetryPause < left ? wait : left / 2);
    }

    /// <param name="reason">Why the lock is lost; null for a release.</param>
    /// <param name="isGone">True if somebody else may have the lock already.</param>
    private void End(string? reason, bool isGone)
    {
        lock (gate)
        {
            if (isGone) leaseEnd = TimeSpan.Zero;
            if (lost.IsCancellationRequested) return;
            LostReason = reason;
            timer.Dispose();
            _ = lost.CancelAsync(); // the token is cancelled at once, and the callers' callbacks run on the thread pool
        }

        if (reason is not null) ClientTelemetry.LostLocks.Add(1);
    }
}
