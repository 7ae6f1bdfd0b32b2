using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Queues;

/// <summary>Three nodes, and the steps of one queue through a backlog. DESIGN.md describes the steps.</summary>
internal sealed class BacklogTrial : IAsyncDisposable
{
    private const int JobsAtLimit = 400;

    private const int SmallDiskMiB = 450;

    private static readonly int JobsWithoutLimit =
        int.Parse(Environment.GetEnvironmentVariable("GACHE_BACKLOG_JOBS") ?? "200000", CultureInfo.InvariantCulture);

    private readonly string name;
    private readonly string[] program;
    private readonly BacklogLimit limit;
    private readonly Shard shard;
    private readonly JobJournal journal;
    private readonly List<ChildProcess> workers = [];
    private readonly List<string[]> workerCommands = [];
    private readonly Stopwatch clock = Stopwatch.StartNew();
    private readonly string? password;
    private FullBacklog? full;

    private BacklogTrial(string name, string[] program, BacklogLimit limit, Shard shard, Node follower, string? password = null)
    {
        (this.name, this.program, this.limit, this.shard, Follower, this.password) = (name, program, limit, shard, follower, password);
        journal = new JobJournal(shard.Folder["journal"]);
        string login = password is null ? "" : $":{password}@";
        Variables = new() { ["URL"] = $"redis://{login}{Follower.Api}/0", ["JOBS"] = $"{Jobs}" };
    }

    /// <summary>The environment of the queue's processes.</summary>
    public Dictionary<string, string> Variables { get; }

    private Node Follower { get; }

    private bool MeetsLimit => limit is not (BacklogLimit.None or BacklogLimit.Overflow);

    private int Jobs => MeetsLimit ? JobsAtLimit : JobsWithoutLimit;

    private TimeSpan StepTimeout => Wait.Deadline + TimeSpan.FromMilliseconds(30L * Jobs);

    /// <summary>Starts the nodes.</summary>
    /// <param name="name">The library.</param>
    /// <param name="limit">The limit that the backlog meets.</param>
    /// <param name="program">The command that takes the name of a step as its last argument.</param>
    public static async Task<BacklogTrial> StartAsync(string name, BacklogLimit limit, params string[] program)
    {
        Assert.True(JobsWithoutLimit > 0 && JobsWithoutLimit % 10 == 0, "GACHE_BACKLOG_JOBS must be a multiple of 10");
        if (limit is BacklogLimit.Quota or BacklogLimit.Sessions) return await StartAsApplicationAsync(name, limit, program);
        string[] options = limit switch
        {
            BacklogLimit.None => [],
            BacklogLimit.Overflow => ["--max-memory", "16MiB", "--overflow", .. Shard.Steady],
            BacklogLimit.Disk => ["--max-memory", "32MiB", "--overflow", FullBacklog.Queue, .. Shard.Steady],
            _ => ["--max-memory", "32MiB", .. Shard.Steady],
        };
        Shard shard = await Shard.StartAsync(2, options);
        var follower = new Node("node3", shard.Folder["node3"], shard.First.Api, options) { From = shard.Folder.Path };
        var trial = new BacklogTrial(name, program, limit, shard, follower);
        try
        {
            if (limit == BacklogLimit.Disk) shard.Add(follower).StartOnSmallDisk(SmallDiskMiB);
            else shard.Add(follower).Start();
            await follower.ReadyAsync();
            await shard.VotersAsync(3);
            return trial;
        }
        catch
        {
            await trial.DisposeAsync();
            throw;
        }
    }

    public void StartWorker(params string[] command)
    {
        workerCommands.Add(command);
        workers.Add(Start(command));
    }

    public Task PauseAsync() => RunAsync("pause", _ => Task.CompletedTask);

    public async Task FillAsync()
    {
        await RunAsync("fill", MeetsLimit ? static _ => Task.CompletedTask : KillOnRequestAsync);
        if (MeetsLimit) full = await FullBacklog.StartAsync(Follower, limit, password);
        journal.Refresh();
        Assert.Equal(0, journal.Done);
        await File.WriteAllTextAsync(shard.Folder["hold"], "");
    }

    /// <summary>Lets the workers begin, restarts them once they have this many jobs in progress, and kills a leader.</summary>
    public Task ResumeAsync(int jobsInProgress) => RunAsync("resume", async step =>
    {
        await RestartWorkersAsync(jobsInProgress);
        await WaitForJobsAsync(Jobs / 3, step);
        await KillLeaderAsync();
        await WaitForJobsAsync(Jobs / 10 * 9, step);
    });

    public Task RetryAsync() => RunAsync("retry", step => WaitForJobsAsync(Jobs, step));

    /// <summary>Waits for the last job, runs the last step, and checks the journal and the nodes.</summary>
    public async Task CleanAsync()
    {
        await WaitForJobsAsync(Jobs, null);
        await (full?.EndAsync() ?? RunAsync("clean", KillOnRequestAsync));
        journal.Refresh();
        Report($"{journal.Done} done, {journal.Retried} retried, {journal.DoneTwice} done twice; term {await shard.TermAsync()}");
        Assert.Equal((Jobs, Jobs / 10), (journal.Done, journal.Retried));
        foreach (Node node in shard.Running) await node.ReadyAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess worker in workers) await worker.DisposeAsync();
        if (full is not null) await full.DisposeAsync();
        journal.Dispose();
        await shard.DisposeAsync();
    }

    private static async Task<BacklogTrial> StartAsApplicationAsync(string name, BacklogLimit limit, string[] program)
    {
        Shard shard = await Shard.StartWithPasswordAsync("root", Shard.Steady);
        try
        {
            string password = await shard.AddApplicationAsync("shop", memoryBytes: 24 << 20);
            return new BacklogTrial(name, program, limit, shard, shard.Nodes[^1], password);
        }
        catch
        {
            await shard.DisposeAsync();
            throw;
        }
    }

    private async Task AssertSuccessAsync(ChildProcess step) =>
        Assert.True(await step.ExitAsync(StepTimeout) == 0, $"a step of {step.Name} has failed:\n{step.Log}");

    private ChildProcess Start(string[] command) => new(name, command[0], command[1..], shard.Folder.Path, Variables);

    private void Report(string text) => TestContext.Current.SendDiagnosticMessage($"{name} at {clock.Elapsed.TotalSeconds:0} s: {text}");

    private async Task RunAsync(string stepName, Func<ChildProcess, Task> meanwhile)
    {
        await using ChildProcess step = Start([.. program, stepName]);
        await meanwhile(step);
        await AssertSuccessAsync(step);
        Report($"{stepName} has ended");
    }

    private async Task RestartWorkersAsync(int jobsInProgress)
    {
        await Wait.UntilAsync($"{name} has {jobsInProgress} jobs in progress", () =>
        {
            journal.Refresh();
            return Task.FromResult(journal.Held >= jobsInProgress);
        });
        await (full?.RefilledAsync() ?? Task.CompletedTask);
        workers.ForEach(static worker => worker.Send(UnixSignal.Terminate));
        File.Delete(shard.Folder["hold"]);
        foreach (ChildProcess worker in workers) await AssertSuccessAsync(worker);
        foreach (ChildProcess worker in workers) await worker.DisposeAsync();
        workers.Clear();
        workers.AddRange(workerCommands.Select(Start));
    }

    private async Task KillOnRequestAsync(ChildProcess step)
    {
        await Wait.UntilAsync(
            "the step asks for a kill",
            () => Task.FromResult(step.HasExited || step.Output.Contains("kill the leader")), StepTimeout);
        await KillLeaderAsync();
    }

    private async Task KillLeaderAsync()
    {
        Node leader = await shard.LeaderAsync();
        if (leader == Follower) await shard.TransferToAsync(leader = shard.First);
        await leader.Process.KillAsync();
        if (await shard.LeaderAsync() == Follower) await shard.TransferToAsync(shard.Running.First(node => node != Follower));
        await leader.StartReadyAsync();
    }

    /// <summary>Waits until so many jobs are done. Fails if a process fails, or if no job is done for two minutes.</summary>
    private async Task WaitForJobsAsync(int count, ChildProcess? step)
    {
        while (journal.Done < count)
        {
            int before = journal.Done;
            await Wait.UntilAsync($"{name} has done more than {before} of {Jobs} jobs", async () =>
            {
                if (step is { HasExited: true }) await AssertSuccessAsync(step);
                if (workers.Find(worker => worker.HasExited) is { } ended) Assert.Fail($"a worker has ended:\n{ended.Log}");
                journal.Refresh();
                return journal.Done > before;
            });
        }
    }
}
