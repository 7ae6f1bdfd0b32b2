using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Queues;

/// <summary>Three nodes, and the steps of one queue through a backlog. DESIGN.md describes the steps.</summary>
internal sealed class BacklogTrial : IAsyncDisposable
{
    private const int JobsAtLimit = 400;

    private const int SmallDiskMiB = 450;

    private const int LeastMemoryBytes = 16 << 20;

    private static readonly int? ChosenJobs =
        Environment.GetEnvironmentVariable("GACHE_BACKLOG_JOBS") is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private static readonly string[] OverflowOptions = ["--max-memory", $"{LeastMemoryBytes}", "--overflow", .. Shard.Steady];

    /// <summary>So many jobs take a little more than ten times that memory. Each library adds its own fields to the payload.</summary>
    private static readonly Dictionary<string, int> JobsBeyondMemory = new()
    {
        ["Sidekiq"] = 230_000,
        ["Celery"] = 125_000,
        ["BullMQ"] = 330_000,
        ["RQ"] = 185_000,
        ["Hangfire"] = 200_000,
    };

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
    private string? term; // since the last kill
    private long peakKilobytes;

    private BacklogTrial(string name, string[] program, BacklogLimit limit, Shard shard, Node follower, string? password = null)
    {
        (this.name, this.program, this.limit, this.shard, Follower, this.password) = (name, program, limit, shard, follower, password);
        journal = new JobJournal(shard.Folder["journal"]);
        string login = password is null ? "" : $":{password}@";
        Variables = new() { ["URL"] = $"redis://{login}{Follower.Api}/0", ["JOBS"] = $"{Jobs}" };
        Variables["PAYLOAD_BYTES"] = IsOnDisk ? "300" : "1000";
        if (IsOnDisk) Variables["IS_ON_DISK"] = "1";
    }

    /// <summary>The environment of the queue's processes.</summary>
    public Dictionary<string, string> Variables { get; }

    /// <summary>True if the backlog exceeds the memory.</summary>
    public bool IsOnDisk => limit is BacklogLimit.Overflow or BacklogLimit.OverflowOfApplication;

    private Node Follower { get; }

    private bool MeetsLimit => limit != BacklogLimit.None && !IsOnDisk;

    private int Jobs => MeetsLimit ? JobsAtLimit : ChosenJobs ?? (IsOnDisk ? JobsBeyondMemory[name] : 200_000);

    private TimeSpan StepTimeout => Wait.Deadline + TimeSpan.FromMilliseconds(30L * Jobs);

    /// <summary>Starts the nodes.</summary>
    /// <param name="name">The library.</param>
    /// <param name="limit">The limit that the backlog meets.</param>
    /// <param name="program">The command that takes the name of a step as its last argument.</param>
    public static async Task<BacklogTrial> StartAsync(string name, BacklogLimit limit, params string[] program)
    {
        Assert.True(ChosenJobs is null || (ChosenJobs > 0 && ChosenJobs % 10 == 0), "GACHE_BACKLOG_JOBS must be a multiple of 10");
        if (limit is BacklogLimit.Quota or BacklogLimit.Sessions or BacklogLimit.OverflowOfApplication)
            return await StartAsApplicationAsync(name, limit, program);

        string[] options = limit switch
        {
            BacklogLimit.None => [],
            BacklogLimit.Overflow => OverflowOptions,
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
        await CheckNodesAsync();
        await RunAsync("fill", MeetsLimit ? static _ => Task.CompletedTask : KillOnRequestAsync);
        if (IsOnDisk) await CheckSizeAsync();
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
    /// <param name="deletesBacklog">False if the program lacks the step "clean".</param>
    public async Task CleanAsync(bool deletesBacklog = true)
    {
        await WaitForJobsAsync(Jobs, null);
        if (full is not null) await full.EndAsync();
        else if (deletesBacklog && limit != BacklogLimit.OverflowOfApplication) await RunAsync("clean", KillOnRequestAsync);
        await CheckNodesAsync();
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
        bool overflows = limit == BacklogLimit.OverflowOfApplication;
        Shard shard = await Shard.StartWithPasswordAsync("root", overflows ? OverflowOptions : Shard.Steady);
        try
        {
            string password = await shard.AddApplicationAsync("shop", memoryBytes: overflows ? 0 : 24 << 20);
            return new BacklogTrial(name, program, limit, shard, shard.Nodes[^1], password);
        }
        catch
        {
            await shard.DisposeAsync();
            throw;
        }
    }

    private async Task CheckSizeAsync()
    {
        double times = await Follower.CountAsync("gache_store_size_bytes") / LeastMemoryBytes;
        Report($"the jobs take {times:0.00} times the memory");
        Assert.True(ChosenJobs is not null || times >= 10, $"{Jobs} jobs take only {times:0.00} times the memory");
    }

    /// <summary>Checks that the disk has caused no election since the last kill, and reports the memory of the nodes.</summary>
    private async Task CheckNodesAsync()
    {
        if (!IsOnDisk) return;
        string now = await shard.TermAsync();
        Assert.Equal(term ??= now, now);
        peakKilobytes = Math.Max(peakKilobytes, shard.Running.Max(static node => ProcessMemory.PeakKilobytes(node.Process)));
        Report($"term {now}; no node has had more than {peakKilobytes >> 10} MiB");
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
        await CheckNodesAsync();
        Node leader = await shard.LeaderAsync();
        if (leader == Follower) await shard.TransferToAsync(leader = shard.First);
        await leader.Process.KillAsync();
        if (await shard.LeaderAsync() == Follower) await shard.TransferToAsync(shard.Running.First(node => node != Follower));
        await leader.StartReadyAsync();
        if (IsOnDisk) term = await shard.TermAsync();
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
