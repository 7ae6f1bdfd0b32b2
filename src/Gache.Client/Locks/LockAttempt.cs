using Gache.Client.Transport;
using Gache.Client.Wire;

namespace Gache.Client.Locks;

/// <summary>Waits for a lock. If it gives up, it leaves no lock behind that a lost answer has hidden.</summary>
internal sealed class LockAttempt(LockRequests requests, TimeSpan wait)
{
    private static readonly TimeSpan ToSettle = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Least = TimeSpan.FromMilliseconds(1);

    private readonly TimeSpan began = requests.Now;
    private NumberedWrite? write; // null while the shard cannot keep its answer
    private TimeSpan firstSent; // of all tries of this round
    private bool mayHold; // a try of this round may have taken the lock
    private ulong? taken; // the token, if a try of this round has taken it

    private TimeSpan WaitLeft => TimeMath.Max(wait - (requests.Now - began), TimeSpan.Zero);

    /// <summary>Returns the lock, or null if somebody else holds it at the end of the wait.</summary>
    public async Task<IGacheLock?> RunAsync(CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        try
        {
            return await TakeAsync(cancel).ConfigureAwait(false);
        }
        catch (Exception failure) when (mayHold && failure is GacheException or OperationCanceledException)
        {
            write?.IsSettled = false; // the repeat may get no answer
            if (taken is { } token) await requests.ReleaseAsync(token).ConfigureAwait(false);
            else if (write is not null) await SettleAsync(write.IdempotencyKey).ConfigureAwait(false);
            throw;
        }
        finally
        {
            write?.Dispose();
        }
    }

    private void BeginRound()
    {
        write?.Dispose();
        (write, firstSent, mayHold, taken) = (requests.BeginTake(), requests.Now, false, null);
    }

    private async Task<IGacheLock?> TakeAsync(CancellationToken cancel)
    {
        // A short wait still survives a failover.
        TimeSpan timeout = TimeMath.Max(wait, requests.Sender.Timeout);
        var budget = new RetryBudget(requests.Sender, timeout);
        int refusedCertificates = 0;
        BeginRound();
        while (true)
        {
            bool mightHold = mayHold;
            mayHold = true; // if the caller cancels the try
            ApiReply reply = await requests.TakeAsync(write?.IdempotencyKey, WaitLeft, cancel).ConfigureAwait(false);
            if (reply.Error is { Code: not ApiErrors.PreconditionFailed } error)
            {
                mayHold = mightHold || error.Outcome == GacheOutcome.Unknown;
                if (error.Code == ApiErrors.IdempotencyFull && write is not null)
                {
                    // A lock is safe without an Idempotency-Key. A lost answer then blocks it until its time to live is over.
                    write.Dispose();
                    write = null;
                    continue;
                }

                bool mayRepeat = error.Code == GacheException.CertificateRefused
                    ? ++refusedCertificates < requests.Sender.AddressCount
                    : ApiErrors.IsTemporary(error);
                if (mayRepeat && await budget.PauseAsync(error, cancel).ConfigureAwait(false)) continue;
                throw error;
            }

            write?.IsSettled = !mightHold;
            taken = reply.Error is null ? reply.Revision : null;
            if (taken is { } token && await ConfirmAsync(token, cancel).ConfigureAwait(false) is { } held) return held;

            if (reply.Error is not null && WaitLeft <= Least) return null;
            BeginRound(); // the node has kept this answer, so the next round needs a new Idempotency-Key
            budget = new RetryBudget(requests.Sender, timeout - (requests.Now - began) is var left && left > Least ? left : Least);
        }
    }

    /// <summary>
    /// Returns the lock, or null if it has expired meanwhile. After a wait nobody here knows when its time to live began. One renewal
    /// starts it again at a known moment.
    /// </summary>
    private async Task<HeldLock?> ConfirmAsync(ulong token, CancellationToken cancel)
    {
        TimeSpan sent = firstSent;
        var budget = new RetryBudget(requests.Sender, requests.Ttl);
        while (requests.Now - sent >= requests.RenewEvery)
        {
            TimeSpan now = requests.Now;
            GacheException? error = await requests.RenewAsync(token, requests.Ttl, cancel).ConfigureAwait(false);
            if (error is null) sent = now;
            else if (ApiErrors.IsDeclined(error)) return null;
            else if (!ApiErrors.IsTemporary(error)) throw error;
            else if (!await budget.PauseAsync(error, cancel).ConfigureAwait(false)) return null;
        }

        cancel.ThrowIfCancellationRequested();
        return new HeldLock(requests, token, sent);
    }

    /// <summary>Repeats a try whose answer was lost. If it took the lock, releases the lock, so that it does not block others.</summary>
    private async Task SettleAsync(string id)
    {
        using var limit = new CancellationTokenSource(ToSettle, requests.Sender.Clock);
        var budget = new RetryBudget(requests.Sender, ToSettle);
        try
        {
            ApiReply reply;
            do reply = await requests.TakeAsync(id, TimeSpan.Zero, limit.Token).ConfigureAwait(false);
            while (reply.Error is { } error && ApiErrors.IsTemporary(error)
                && await budget.PauseAsync(error, limit.Token).ConfigureAwait(false));
            if (reply.Error is null) await requests.ReleaseAsync(reply.Revision!.Value).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is OperationCanceledException or ObjectDisposedException)
        {
            // If the lock was taken, it expires by itself.
        }
    }
}
