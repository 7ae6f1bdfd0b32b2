using System.Diagnostics;
using System.Globalization;
using System.Net;
using Gache.EndToEnd.Harness;
using Gache.Outside.Queues;

namespace Gache.Outside.Sentinel;

/// <summary>What happens to the machine of the master.</summary>
public enum MachineFault
{
    /// <summary>Its processes are killed.</summary>
    Killed,

    /// <summary>Its processes stand still, and it answers no packet.</summary>
    Frozen,

    /// <summary>It cannot reach the other two machines. The clients still reach it.</summary>
    CutOff,
}

/// <summary>The result of one client or queue.</summary>
/// <param name="Name">The library.</param>
/// <param name="IsWriter">False for a queue.</param>
/// <param name="Acknowledged">The writes or enqueues that succeeded.</param>
/// <param name="Lost">Those of them that the store lacks, or that no worker did.</param>
/// <param name="Errors">The writes or enqueues that ended with an error, or never.</param>
/// <param name="Pause">The longest time without a write that was kept, or a finished job.</param>
internal sealed record ClientResult(string Name, bool IsWriter, int Acknowledged, int Lost, int Errors, TimeSpan Pause)
{
    public override string ToString() =>
        $"{Name}: pause {Pause.TotalSeconds:0.00} s, {Acknowledged} acknowledged, {Lost} lost, {Errors} errors";
}

/// <summary>Runs real clients while their own machine fails. DESIGN.md describes the steps.</summary>
internal sealed class SentinelTrial(SentinelStore store) : IAsyncDisposable
{
    private const int PauseMilliseconds = 50;

    /// <summary>How long the queues get for their last jobs. Sidekiq repeats a failed one after up to ten seconds.</summary>
    private static readonly TimeSpan ForLastJobs = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan BetweenRestarts = TimeSpan.FromSeconds(8);

    /// <summary>The manual advises these. Without them a worker of Celery 5.2 may stand still after it has connected anew.</summary>
    private static readonly string[] CeleryOptions = ["--without-gossip", "--without-mingle", "--without-heartbeat"];

    private RunningQueue[] writers = [];
    private RunningQueue[] queues = [];

    private IEnumerable<RunningQueue> Clients => writers.Concat(queues);

    /// <summary>Starts the clients, and waits until all work.</summary>
    /// <param name="isLongForm">False for the writers alone, with timeouts for a busy machine.</param>
    /// <param name="balancer">Their one address; null for the Sentinels, of which the master's comes first.</param>
    public async Task StartAsync(bool isLongForm, string? balancer = null)
    {
        int master = await store.MasterAmongAsync(Machines.All);
        string[] addresses = balancer is null ? [.. Machines.All.Select(one => $"{store.Sentinels[(master + one) % 3]}")] : [balancer];
        writers = await RunningQueue.StartWritersAsync(addresses, PauseMilliseconds, SentinelStore.Password, isLongForm ? 1 : 3);
        if (isLongForm) queues = await RunningQueue.StartAllAsync(addresses, PauseMilliseconds, SentinelStore.Password, CeleryOptions);
        await WorkAsync(isLongForm ? 50 : 3);
    }

    /// <summary>Lets the master's machine fail.</summary>
    /// <param name="fault">How it fails.</param>
    /// <param name="duration">For how long; null for until all clients work again.</param>
    /// <returns>The time until both other Sentinels named the new master, and the results.</returns>
    public async Task<(TimeSpan UntilNamed, ClientResult[] Clients)> FailAsync(MachineFault fault, TimeSpan? duration)
    {
        int failed = await store.MasterAmongAsync(Machines.All);
        int[] living = [.. Machines.All.Except([failed])];
        DateTimeOffset began = DateTimeOffset.UtcNow;
        if (fault != MachineFault.Killed) await store.Machines.DropAsync(failed, isForClientsToo: fault == MachineFault.Frozen);
        if (fault != MachineFault.CutOff) store.Send(failed, fault == MachineFault.Killed ? UnixSignal.Kill : UnixSignal.Stop);
        await store.MasterAmongAsync(living);
        TimeSpan untilNamed = DateTimeOffset.UtcNow - began;
        await (duration is null ? WorkAsync(3) : UntilAsync("the fault is over", _ => DateTimeOffset.UtcNow - began > duration));

        DateTimeOffset ended = DateTimeOffset.UtcNow;
        if (fault == MachineFault.Frozen) store.Send(failed, UnixSignal.Continue);
        if (fault != MachineFault.Killed) await store.Machines.ReconnectAsync(failed);
        return (untilNamed, await FinishAsync(began, ended, fault == MachineFault.Killed ? living : Machines.All));
    }

    /// <summary>Stops and starts each machine in turn.</summary>
    public async Task<ClientResult[]> RestartEachAsync()
    {
        DateTimeOffset began = DateTimeOffset.UtcNow;
        foreach (int machine in Machines.All)
        {
            await store.StopAsync(machine);
            await store.StartAsync(machine);
            var clock = Stopwatch.StartNew();
            await UntilAsync("the next restart is due", _ => clock.Elapsed > BetweenRestarts);
        }

        return await FinishAsync(began, DateTimeOffset.UtcNow, Machines.All);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RunningQueue client in Clients) await client.DisposeAsync();
    }

    private static async Task<int[]> FindLostAsync(RunningQueue writer, IPEndPoint master)
    {
        string members = await Wait.ForAsync("the master answers", async () =>
            await SentinelStore.AskAsync(master, $"SMEMBERS {writer.Name}") is ['[', ..] reply ? reply : null);
        string[] numbers = members.Split(['[', ']', '"', ' '], StringSplitOptions.RemoveEmptyEntries);
        return [.. writer.Journal.AcknowledgedNumbers.Except(numbers.Select(text => int.Parse(text, CultureInfo.InvariantCulture)))];
    }

    private async Task<ClientResult[]> FinishAsync(DateTimeOffset began, DateTimeOffset ended, int[] living)
    {
        foreach (RunningQueue client in Clients) client.Finish();
        var clock = Stopwatch.StartNew();
        await UntilAsync("it has finished", one => (one.Journal.IsFinished && !one.Journal.Missing.Any()) || clock.Elapsed > ForLastJobs);
        IPEndPoint master = store.Servers[await store.MasterAmongAsync(living)];
        return await Task.WhenAll(Clients.Select(async client =>
        {
            (JobJournal journal, bool isWriter) = (client.Journal, writers.Contains(client));
            int[] lost = isWriter ? await FindLostAsync(client, master) : [.. journal.Missing];
            TimeSpan pause = journal.LongestStandstill(began, ended, lost);
            return new ClientResult(client.Name, isWriter, journal.Acknowledged, lost.Length, journal.RefusedSince(began), pause);
        }));
    }

    private Task WorkAsync(int count)
    {
        Dictionary<RunningQueue, int> goals = Clients.ToDictionary(client => client, client => client.Poll() + count);
        return UntilAsync("it works", client => client.Journal.Done >= goals[client]);
    }

    private async Task UntilAsync(string what, Func<RunningQueue, bool> isMet)
    {
        foreach (RunningQueue client in Clients)
        {
            await Wait.UntilAsync($"{client.Name}: {what}", () =>
            {
                foreach (RunningQueue each in Clients) each.Poll();
                return isMet(client);
            });
        }
    }
}
