using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Queues;

/// <summary>Three nodes with default limits, and the steps of one queue through a backlog. DESIGN.md describes the steps.</summary>
internal sealed class BacklogTrial : IAsyncDisposable
{
    private static readonly int Jobs =
        int.Parse(Environment.GetEnvironmentVariable("GACHE_BACKLOG_JOBS") ?? "200000", CultureInfo.InvariantCulture);

    private static readonly TimeSpan StepTimeout = Wait.Deadline + TimeSpan.FromMilliseconds(30L * Jobs);

    private readonly string name;
    private readonly string[] program;
    private readonly Shard shard;
    private readonly JobJournal journal;
    private readonly List<ChildProcess> workers = [];
    private readonly Stopwatch clock = Stopwatch.StartNew();

    private BacklogTrial(string name, string[] program, Shard shard)
    {
        (this.name, this.program, this.shard) = (name, program, shard);
        journal = new JobJournal(shard.Folder["journal"]);
        Variables = new() { ["ADDRESS"] = Follower.Api, ["JOBS"] = $"{Jobs}" };
    }

    /// <summary>The environment of the queue's processes.</summary>
    public Dictionary<string, string> Variables { get; }

    private Node Follower => shard.Nodes[^1];

    /// <summary>Starts the nodes. <paramref name="program"/> is the command that takes the name of a step as its last argument.</summary>
    public static async Task<BacklogTrial> StartAsync(string name, params string[] program)
    {
        Assert.True(Jobs > 0 && Jobs % 10 == 0, "GACHE_BACKLOG_JOBS must be a multiple of 10");
        return new BacklogTrial(name, program, await Shard.StartAsync(3, "--redis-mode", "standalone"));
    }

    public void StartWorker(params string[] command) => workers.Add(Start(command));

    public Task PauseAsync() => RunAsync("pause", _ => Task.CompletedTask);

    public async Task FillAsync()
    {
        await RunAsync("fill", KillOnRequestAsync);
        journal.Refresh();
        Assert.Equal(0, journal.Done);
    }

    public Task ResumeAsync() => RunAsync("resume", async step =>
    {
        await WaitForJobsAsync(Jobs / 3, step);
        await KillLeaderAsync();
        await WaitForJobsAsync(Jobs / 10 * 9, step);
    });

    public Task RetryAsync() => RunAsync("retry", step => WaitForJobsAsync(Jobs, step));

    /// <summary>Waits for the last job, runs the last step, and checks the journal and the nodes.</summary>
    public async Task CleanAsync()
    {
        await WaitForJobsAsync(Jobs, null);
        await RunAsync("clean", KillOnRequestAsync);
        journal.Refresh();
        Report($"{journal.Done} done, {journal.Retried} retried, {journal.DoneTwice} done twice; term {await shard.TermAsync()}");
        Assert.Equal((Jobs, Jobs / 10), (journal.Done, journal.Retried));
        foreach (Node node in shard.Nodes) await node.ReadyAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess worker in workers) await worker.DisposeAsync();
        journal.Dispose();
        await shard.DisposeAsync();
    }

    private static async Task AssertSuccessAsync(ChildProcess step) =>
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
