using System.ComponentModel;
using System.Globalization;
using Gache.Cli.Terminals;

namespace Gache.Cli.Locking;

/// <summary>Takes a lock, runs a command, and renews the lock while the command runs. Ends the command before anyone else can get the lock.</summary>
/// <remarks>
/// This process counts the lease from the moment when it <em>sent</em> the last acknowledged renewal. The store counts from a later moment, so nobody
/// else gets the lock earlier. A paused process cannot end its command. So whatever the command changes elsewhere should carry the fencing token.
/// </remarks>
internal sealed class LockRun(LockOptions options, Terminal terminal)
{
    /// <summary>The environment variable that gives the command its fencing token.</summary>
    public const string TokenVariable = "GACHE_FENCING_TOKEN";

    private static readonly TimeSpan RetryRenewal = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Least = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan ToSettle = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ToGiveBack = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ToEnd = TimeSpan.FromSeconds(5); // the kernel may need this long after SIGKILL
    private static readonly TimeSpan ToNotice = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Glance = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestRenewal = TimeSpan.FromSeconds(2); // after that, another node is asked

    private TimeSpan leaseEnd;

    /// <summary>Takes the lock, runs the command and gives the lock back.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync()
    {
        using var signals = new PassedSignals();
        int code = await RunAsync(signals).ConfigureAwait(false);

        // A shell script continues after Ctrl-C, unless it sees that the signal itself ended the program. So let the signal end this process. The command has the
        // signal, too, and may have ended before this process noticed its own.
        if (signals.Which == 0 && code == 128 + Signal.Interrupt) await PauseAsync(ToNotice, signals.Came).ConfigureAwait(false);
        if (signals.Which == Signal.Interrupt && code == 128 + Signal.Interrupt) KernelAction.Take(Signal.Interrupt);
        return code;
    }

    private async Task<int> RunAsync(PassedSignals signals)
    {
        if (Job.Find(options.Command[0]) is not { } path) return terminal.Refuse(ToolExitCode.NotFound, $"{options.Command[0]}: there is no such command");
        if (!Job.MayRun(path)) return terminal.Refuse(ToolExitCode.CannotRun, $"{options.Command[0]}: this file is not executable");
        using var client = new LockClient(options);
        (ulong token, int code) = await TakeAsync(client, signals).ConfigureAwait(false);
        if (token == 0) return code;
        signals.HoldLock();
        Job job;
        try
        {
            job = Job.Start(options.Command, TokenVariable, token.ToString(CultureInfo.InvariantCulture));
        }
        catch (Win32Exception failure)
        {
            await GiveBackAsync(client, token).ConfigureAwait(false);
            return terminal.Refuse(ToolExitCode.CannotRun, $"{options.Command[0]}: {failure.Message}");
        }

        using (job)
        {
            signals.PassOnTo(job);
            int end = await KeepAsync(client, job, signals, token).ConfigureAwait(false);
            signals.PassOnToNobody();
            if (job.IsOver) await GiveBackAsync(client, token).ConfigureAwait(false);
            else terminal.Errors.WriteLine($"gache: the command could not be ended, so the lock '{options.Name}' was not released; it expires when its time to live is over");
            return end;
        }
    }

    private async Task<(ulong Token, int Code)> TakeAsync(LockClient client, PassedSignals signals)
    {
        TimeSpan until = LeaseClock.Now + options.Wait;
        bool mayStand = false; // an earlier request with this id may have taken the lock
        bool hasSaidSo = false;
        string id = NewId();
        TimeSpan firstSent = LeaseClock.Now;
        while (true)
        {
            TimeSpan left = Left(until);
            LockAnswer answer = await client.TakeAsync(id, left, signals.Came).ConfigureAwait(false);
            if (answer.Verdict == LockVerdict.Done && answer.Token == 0) answer = answer with { Verdict = LockVerdict.Refused, Words = "the answer has no revision, so it is not from a gache node: check --server" };
            if (answer.Verdict == LockVerdict.Done)
            {
                leaseEnd = firstSent + options.Ttl;
                if (signals.Which == 0 && await IsFreshAsync(client, answer.Token).ConfigureAwait(false)) return (answer.Token, 0);
                if (signals.Which != 0)
                {
                    await GiveBackAsync(client, answer.Token).ConfigureAwait(false);
                    return (0, 128 + signals.Which);
                }

                // The lock was ours but has expired, because the wait was long or this answer repeats an earlier one.
                (id, firstSent, mayStand) = (NewId(), LeaseClock.Now, false);
                continue;
            }

            if (answer.Verdict == LockVerdict.Unknown && !hasSaidSo && Left(until) > Least && signals.Which == 0) terminal.Errors.WriteLine($"gache: {answer.Words}; trying again until the time of --wait is over");
            hasSaidSo |= answer.Verdict == LockVerdict.Unknown;
            mayStand |= answer.Verdict == LockVerdict.Unknown;
            bool isOver = signals.Which != 0 || Left(until) <= Least;
            if (answer.Verdict == LockVerdict.Declined && !isOver)
            {
                (id, firstSent, mayStand) = (NewId(), LeaseClock.Now, false); // one request waits at most five minutes
                continue;
            }

            if (answer.Verdict == LockVerdict.Refused && mayStand) await SettleAsync(client, id).ConfigureAwait(false);
            if (answer.Verdict == LockVerdict.Refused) return (0, terminal.Refuse(ToolExitCode.Failed, answer.Words));
            if (isOver)
            {
                if (mayStand && answer.Verdict != LockVerdict.Declined) await SettleAsync(client, id).ConfigureAwait(false);
                if (signals.Which != 0) return (0, 128 + signals.Which);
                if (answer.Verdict == LockVerdict.Unknown) return (0, terminal.Refuse(ToolExitCode.Unreachable, answer.Words));
                string why = answer.Verdict == LockVerdict.NotNow ? $": {answer.Words}" : "";
                return (0, terminal.Refuse(ToolExitCode.NotHad, $"could not get the lock '{options.Name}' within {options.Wait.TotalSeconds:0.###} s{why}"));
            }

            await PauseAsync(answer.RetryAfter < Left(until) ? answer.RetryAfter : Left(until), signals.Came).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns true if the lock is still ours. After a wait, nobody here knows when its time to live began. One renewal restarts it, or shows that
    /// the lock has expired.
    /// </summary>
    private async Task<bool> IsFreshAsync(LockClient client, ulong token)
    {
        if (leaseEnd - LeaseClock.Now > options.Ttl - options.RenewEvery) return true;
        for (TimeSpan until = LeaseClock.Now + options.Ttl; LeaseClock.Now < until;)
        {
            LockAnswer answer = await RenewAsync(client, token, options.Ttl, Earlier(LongestRenewal, options.RenewEvery)).ConfigureAwait(false);
            if (answer.Verdict == LockVerdict.Done) return true;
            if (answer.Verdict is LockVerdict.Declined or LockVerdict.Refused) return false;
            await PauseAsync(RetryRenewal, CancellationToken.None).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>Repeats a request whose answer was lost. If it took the lock, gives the lock back, so that it does not block others.</summary>
    private async Task SettleAsync(LockClient client, string id)
    {
        using var patience = new CancellationTokenSource(ToSettle);
        while (!patience.IsCancellationRequested)
        {
            LockAnswer answer = await client.TakeAsync(id, TimeSpan.Zero, patience.Token).ConfigureAwait(false);
            if (answer.Verdict == LockVerdict.Done) await GiveBackAsync(client, answer.Token).ConfigureAwait(false);
            if (answer.Verdict is LockVerdict.Done or LockVerdict.Declined or LockVerdict.Refused) return;
            await PauseAsync(RetryRenewal, patience.Token).ConfigureAwait(false);
        }
    }

    private async Task<int> KeepAsync(LockClient client, Job job, PassedSignals signals, ulong token)
    {
        TimeSpan next = leaseEnd - options.Ttl + options.RenewEvery;
        Task<LockAnswer>? renewal = null;
        var left = new LeftRunning(options, job, signals, terminal);
        bool wasStopped = false;
        while (true)
        {
            if (left.IsOver()) return job.Code;
            bool isStopped = job.SharesTerminal && job.IsStopped;
            if (isStopped && (signals.TakeStop() || !wasStopped))
            {
                await StopAsync(client, job, token, renewal).ConfigureAwait(false);
                (renewal, next) = (null, LeaseClock.Now);
            }

            wasStopped = isStopped;

            // Check the clock first. Timers do not count while the machine sleeps, so each wait is short.
            TimeSpan now = LeaseClock.Now;
            TimeSpan lastMoment = leaseEnd - options.Margin - options.Grace;
            if (now >= lastMoment) return await EndAsync(job, "it could not be renewed in time", mayHaveGrace: true).ConfigureAwait(false);
            if (renewal is null && now >= next)
            {
                renewal = RenewAsync(client, token, options.Ttl, Earlier(LongestRenewal, Earlier(options.RenewEvery, lastMoment - now)));
                _ = job.Running(); // also collects orphans that have ended
            }

            Task look = Task.Delay(Earlier(job.Ended.IsCompleted ? left.Pause : Look, Earlier(lastMoment - now, renewal is null ? next - now : Look)));
            Task end = job.Ended.IsCompleted ? look : job.Ended;
            await (renewal is null ? Task.WhenAny(end, look) : Task.WhenAny(end, look, renewal)).ConfigureAwait(false);
            if (renewal is not { IsCompleted: true }) continue;
            LockAnswer answer = await renewal.ConfigureAwait(false);
            renewal = null;
            if (answer.Verdict is LockVerdict.Declined or LockVerdict.Refused && !job.IsOver) return await EndAsync(job, answer.Words, mayHaveGrace: false).ConfigureAwait(false);
            next = answer.Verdict == LockVerdict.Done ? leaseEnd - options.Ttl + options.RenewEvery : LeaseClock.Now + RetryRenewal;
        }
    }

    /// <summary>Stops this process too after Ctrl-Z stopped the command, because the shell waits for that. Returns when the process is continued.</summary>
    /// <remarks>Nobody renews the lock in this time, so it gets a longer time to live first. If that ends as well, the command is ended once it is continued.</remarks>
    private async Task StopAsync(LockClient client, Job job, ulong token, Task<LockAnswer>? renewal)
    {
        // A renewal without an answer may still be on its way. It would shorten the time to live again.
        bool isSettled = renewal is null || (await renewal.ConfigureAwait(false)).Verdict == LockVerdict.Done;
        if (isSettled) await RenewAsync(client, token, LockOptions.StoppedTtl, LongestRenewal).ConfigureAwait(false);
        if (job.IsStopped) KernelAction.Take(Signal.TerminalStop); // otherwise it was already continued
    }

    private async Task<LockAnswer> RenewAsync(LockClient client, ulong token, TimeSpan ttl, TimeSpan within)
    {
        TimeSpan sent = LeaseClock.Now;
        leaseEnd = Earlier(leaseEnd, sent + ttl); // after a stop this shortens the lease, even if the answer is lost
        LockAnswer answer = await client.RenewAsync(token, ttl, within).ConfigureAwait(false);
        if (answer.Verdict == LockVerdict.Done) leaseEnd = sent + ttl;
        return answer;
    }

    /// <summary>Ends the command because the lock is lost or about to be. If the lease still runs, the command ends before it does. Reports only afterwards.</summary>
    private async Task<int> EndAsync(Job job, string why, bool mayHaveGrace)
    {
        TimeSpan killAt = mayHaveGrace ? Earlier(LeaseClock.Now + options.Grace, leaseEnd - options.Margin) : TimeSpan.Zero;
        bool isSent = job.Send(Signal.Terminate, isForAll: true);
        while (LeaseClock.Now < killAt && !job.IsOver) await Task.Delay(Glance).ConfigureAwait(false);
        for (TimeSpan until = LeaseClock.Now + ToEnd; !job.IsOver && LeaseClock.Now < until;)
        {
            isSent &= job.Send(Signal.Kill, isForAll: true); // repeated, because a process may have started another one just before
            await Task.WhenAny(job.Ended.IsCompleted ? Task.Delay(Glance) : job.Ended, Task.Delay(Glance)).ConfigureAwait(false);
        }

        return terminal.Refuse(
            ToolExitCode.LockLost, $"the lock '{options.Name}' is lost, so the command was ended{(isSent ? "" : ", except processes that this user may not end")}: {why}");
    }

    private async Task GiveBackAsync(LockClient client, ulong token)
    {
        string id = NewId();
        for (TimeSpan until = LeaseClock.Now + ToGiveBack; LeaseClock.Now < until;)
        {
            TimeSpan left = until - LeaseClock.Now;
            LockAnswer answer = await client.GiveBackAsync(id, token, left > Least ? left : Least).ConfigureAwait(false);
            if (answer.Verdict is LockVerdict.Done or LockVerdict.Declined or LockVerdict.Refused) return; // given back, or no longer ours
            await PauseAsync(RetryRenewal, CancellationToken.None).ConfigureAwait(false);
        }

        terminal.Errors.WriteLine($"gache: could not release the lock '{options.Name}', because no node confirmed it; the lock expires within {options.Ttl.TotalSeconds:0.###} s");
    }

    private static string NewId() => Guid.NewGuid().ToString("N");

    private static TimeSpan Left(TimeSpan until) => until > LeaseClock.Now ? until - LeaseClock.Now : TimeSpan.Zero;

    private static TimeSpan Earlier(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static Task PauseAsync(TimeSpan time, CancellationToken cancel) => Task.Delay(time, cancel).ContinueWith(
        static _ => { }, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
}
