using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using Gache.Cli.Terminals;
using Gache.Client;
using Gache.Primitives;

namespace Gache.Cli.Locking;

/// <summary>Takes a lock, and runs a command while the client renews it. Ends the command before anyone else can get the lock.</summary>
/// <remarks>A paused process cannot end its command. So whatever the command changes elsewhere should carry the fencing token.</remarks>
internal sealed class LockRun(LockOptions options, Terminal terminal)
{
    /// <summary>The environment variable that gives the command its fencing token.</summary>
    public const string TokenVariable = "GACHE_FENCING_TOKEN";

    private static readonly TimeSpan ToFailOver = TimeSpan.FromSeconds(1); // the least time for other nodes, also with --wait 0
    private static readonly TimeSpan ToEnd = TimeSpan.FromSeconds(5); // the kernel may need this long after SIGKILL
    private static readonly TimeSpan ToNotice = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Glance = TimeSpan.FromMilliseconds(20);

    private bool mayReportRetry = options.Wait > ToFailOver;

    /// <summary>Takes the lock, runs the command and gives the lock back.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync()
    {
        using var signals = new PassedSignals();
        int code = await RunAsync(signals).ConfigureAwait(false);

        // A shell script continues after Ctrl-C, unless it sees that the signal itself ended the program. So let the signal end this
        // process. The command has the signal, too, and may have ended before this process noticed its own.
        if (signals.Which == 0 && code == 128 + Signal.Interrupt)
            await Task.Delay(ToNotice, signals.Came).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (signals.Which == Signal.Interrupt && code == 128 + Signal.Interrupt) KernelAction.Take(Signal.Interrupt);
        return code;
    }

    private async Task<int> RunAsync(PassedSignals signals)
    {
        string command = options.Command[0];
        if (Job.Find(command) is not { } path) return terminal.Refuse(ToolExitCode.NotFound, $"{command}: there is no such command");
        if (!Job.MayRun(path)) return terminal.Refuse(ToolExitCode.CannotRun, $"{command}: this file is not executable");
        using var client = new GacheClient(new GacheClientOptions
        {
            Addresses = string.Join(',', options.Servers),
            WrapHandler = options.Login is { } login ? login.Over : null,
            Application = options.Application,
            UsesOnlyGivenAddresses = true,
            Timeout = ToFailOver,
            OnRetry = ReportRetry,
        });
        (IGacheLock? held, int code) = await TakeAsync(client, signals).ConfigureAwait(false);
        if (held is null) return code;
        signals.HoldLock();
        Job job;
        try
        {
            job = Job.Start(options.Command, TokenVariable, held.Token.ToString(CultureInfo.InvariantCulture));
        }
        catch (Win32Exception failure)
        {
            await ReleaseAsync(held).ConfigureAwait(false);
            return terminal.Refuse(ToolExitCode.CannotRun, $"{command}: {failure.Message}");
        }

        using (job)
        {
            signals.PassOnTo(job);
            int end = await WatchAsync(held, job, signals).ConfigureAwait(false);
            signals.PassOnToNobody();
            if (job.IsOver) await ReleaseAsync(held).ConfigureAwait(false);
            else Say($"the command could not be killed, so the lock '{options.Name}' was not released; it expires by itself");
            return end;
        }
    }

    private async Task<(IGacheLock? Held, int Code)> TakeAsync(GacheClient client, PassedSignals signals)
    {
        string notHad = $"could not get the lock '{options.Name}' within {options.Wait.TotalSeconds:0.###} s";
        var lease = new GacheLockOptions { Ttl = options.Ttl, Margin = options.Margin + options.Grace };
        try
        {
            IGacheLock? held = await client.TryLockAsync(options.Name, options.Wait, lease, signals.Came).ConfigureAwait(false);
            if (held is null) notHad += await DescribeHoldAsync(client, signals.Came).ConfigureAwait(false);
            if (signals.Which == 0) return (held, held is null ? terminal.Refuse(ToolExitCode.NotHad, notHad) : 0);
            if (held is not null) await ReleaseAsync(held).ConfigureAwait(false);
        }
        catch (GacheException error) when (signals.Which == 0)
        {
            return (null, error.Status switch
            {
                307 or 429 or 503 or 507 or 508 => terminal.Refuse(ToolExitCode.NotHad, $"{notHad}: {error.Message}"),
                0 or 408 or >= 500 => terminal.Refuse(ToolExitCode.Unreachable, error.Message),
                _ => terminal.Refuse(ToolExitCode.Failed, error.Message),
            });
        }
        catch (Exception failure) when (failure is GacheException or OperationCanceledException)
        {
            // A signal has ended the wait.
        }
        finally
        {
            mayReportRetry = false;
        }

        return (null, 128 + signals.Which);
    }

    /// <summary>Says how long the lock is still held. Returns an empty text if that is not known.</summary>
    private async Task<string> DescribeHoldAsync(GacheClient client, CancellationToken cancel)
    {
        mayReportRetry = false;
        try
        {
            return await client.GetAsync(options.Name, cancel).ConfigureAwait(false) switch
            {
                null => "",
                { ExpiresIn: { } left } => $": it is held for another {left.TotalSeconds:0.#} s, unless its holder renews or releases it",
                _ => ": its key has no TTL, so it is held until somebody deletes the key",
            };
        }
        catch (GacheException)
        {
            return "";
        }
    }

    /// <summary>Says once why the wait for the lock may be in vain.</summary>
    private void ReportRetry(GacheException error)
    {
        if (!mayReportRetry || (error.Status != 0 && error.Outcome != GacheOutcome.Unknown)) return;
        mayReportRetry = false;
        Say($"{error.Message}; retrying until --wait runs out");
    }

    /// <summary>Waits until the command has ended or the lock is lost.</summary>
    private async Task<int> WatchAsync(IGacheLock held, Job job, PassedSignals signals)
    {
        var left = new LeftRunning(options, job, signals, terminal);
        long collected = Stopwatch.GetTimestamp();
        bool wasStopped = false;
        while (!left.IsOver())
        {
            bool isStopped = job.SharesTerminal && job.IsStopped;
            if (isStopped && (signals.TakeStop() || !wasStopped)) await StopAsync(held, job).ConfigureAwait(false);
            wasStopped = isStopped;
            if (held.Lost.IsCancellationRequested && !job.IsOver) return await EndAsync(held, job).ConfigureAwait(false);
            if (Stopwatch.GetElapsedTime(collected) >= options.Ttl / 3)
            {
                _ = job.Running(); // also collects orphans that have ended
                collected = Stopwatch.GetTimestamp();
            }

            Task look = Task.Delay(job.Ended.IsCompleted ? left.Pause : Look, held.Lost);
            await Task.WhenAny(job.Ended.IsCompleted ? look : job.Ended, look).ConfigureAwait(false);
        }

        return job.Code;
    }

    /// <summary>Stops this process too after Ctrl-Z, because the shell waits for that. Returns when it is continued.</summary>
    /// <remarks>Nobody renews the lock in this time, so it gets a longer time to live first.</remarks>
    private async Task StopAsync(IGacheLock held, Job job)
    {
        await held.RenewAsync(LockOptions.StoppedTtl).ConfigureAwait(false);
        if (job.IsStopped) KernelAction.Take(Signal.TerminalStop); // otherwise it was already continued
        await held.RenewAsync(options.Ttl).ConfigureAwait(false);
    }

    /// <summary>Ends the command because the lock is lost. If the lease still runs, the command ends before it does.</summary>
    private async Task<int> EndAsync(IGacheLock held, Job job)
    {
        bool isSent = job.Send(Signal.Terminate, isForAll: true);
        long began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < options.Grace && held.TimeLeft > options.Margin && !job.IsOver)
            await Task.Delay(Glance).ConfigureAwait(false);
        for (began = Stopwatch.GetTimestamp(); !job.IsOver && Stopwatch.GetElapsedTime(began) < ToEnd;)
        {
            isSent &= job.Send(Signal.Kill, isForAll: true); // repeated, because a process may have started another one just before
            Task pause = job.Ended.IsCompleted ? Task.Delay(Glance) : job.Ended.WaitAsync(Glance);
            await pause.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        string except = isSent ? "" : ", except processes that this user has no permission to kill";
        return terminal.Refuse(
            ToolExitCode.LockLost, $"the lock '{options.Name}' is lost, so the command was killed{except}: {held.LostReason}");
    }

    private async Task ReleaseAsync(IGacheLock held)
    {
        if (await held.ReleaseAsync().ConfigureAwait(false)) return;
        string expiry = $"the lock expires within {options.Ttl.TotalSeconds:0.###} s";
        Say($"could not release the lock '{options.Name}', because the release was refused or not answered; {expiry}");
    }

    private void Say(string message) => terminal.Errors.WriteLine(Printable.Line($"gache: {message}"));
}
