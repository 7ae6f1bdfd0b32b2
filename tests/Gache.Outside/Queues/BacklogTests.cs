using Gache.EndToEnd.Harness;
using Gache.Outside.Libraries;

namespace Gache.Outside.Queues;

/// <summary>Each queue drains a backlog at a follower, while leaders are killed (P10). DESIGN.md describes the trial.</summary>
public sealed class BacklogTests
{
    private static readonly string Sources = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Queues");

    /// <summary>Has Celery and RQ from conda-forge, because Debian's are old.</summary>
    private static string Python
    {
        get
        {
            string python = Path.Combine(ReleasedProgram.CacheFolder(), "gache/queues/bin/python");
            Assert.True(File.Exists(python), $"Celery and RQ are missing at {python}. Run .ci/run outside");
            return python;
        }
    }

    [Theory]
    [InlineData(BacklogLimit.Memory)]
    [InlineData(BacklogLimit.Disk)]
    [InlineData(BacklogLimit.Quota)]
    [InlineData(BacklogLimit.Sessions, Explicit = true)]
    [InlineData(BacklogLimit.None, Explicit = true)]
    [InlineData(BacklogLimit.Overflow, Explicit = true)]
    [InlineData(BacklogLimit.OverflowOfApplication, Explicit = true)]
    public async Task Sidekiq_recovers_from_a_backlog(BacklogLimit limit)
    {
        string program = Path.Combine(Sources, "sidekiq/backlog.rb");
        await using BacklogTrial trial = await BacklogTrial.StartAsync("Sidekiq", limit, "/usr/bin/ruby", program);
        trial.StartWorker("/usr/bin/sidekiq", "-r", program);
        await trial.PauseAsync();
        await trial.FillAsync();
        trial.StartWorker("/usr/bin/sidekiq", "-r", program); // a quiet process never works again
        await trial.ResumeAsync(jobsInProgress: 25);
        await trial.RetryAsync();
        await trial.CleanAsync();
    }

    /// <summary>Celery keeps no failed jobs, so each job asks for its own retry.</summary>
    [Theory]
    [InlineData(BacklogLimit.Memory)]
    [InlineData(BacklogLimit.Disk)]
    [InlineData(BacklogLimit.Quota)]
    [InlineData(BacklogLimit.Sessions)]
    [InlineData(BacklogLimit.None, Explicit = true)]
    [InlineData(BacklogLimit.Overflow, Explicit = true)]
    [InlineData(BacklogLimit.OverflowOfApplication, Explicit = true)]
    public async Task Celery_recovers_from_a_backlog(BacklogLimit limit)
    {
        const int Workers = 4;
        await using BacklogTrial trial = await BacklogTrial.StartAsync("Celery", limit, Python, "-m", "backlog");
        trial.Variables["WORKERS"] = $"{Workers}";
        trial.Variables["PYTHONPATH"] = Path.Combine(Sources, "celery");
        trial.Variables["PYTHONDONTWRITEBYTECODE"] = "1";
        trial.Variables["NO_COLOR"] = "1"; // Celery refuses the value that xunit may set
        for (int n = 0; n < Workers; n++) trial.StartWorker(Python, "-m", "celery", "-A", "backlog", "worker", "-P", "solo", "-n", $"w{n}");
        await trial.PauseAsync();
        await trial.FillAsync();
        await trial.ResumeAsync(jobsInProgress: Workers);
        await trial.CleanAsync();
    }

    [Theory]
    [InlineData(BacklogLimit.Memory)]
    [InlineData(BacklogLimit.Disk)]
    [InlineData(BacklogLimit.Quota)]
    [InlineData(BacklogLimit.Sessions, Explicit = true)]
    [InlineData(BacklogLimit.None, Explicit = true)]
    [InlineData(BacklogLimit.Overflow, Explicit = true)]
    [InlineData(BacklogLimit.OverflowOfApplication, Explicit = true)]
    public async Task BullMQ_recovers_from_a_backlog(BacklogLimit limit)
    {
        string program = Path.Combine(Sources, "bullmq/backlog.js");
        await using BacklogTrial trial = await BacklogTrial.StartAsync("BullMQ", limit, "node", program);
        trial.Variables["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(Path.Combine(Sources, "bullmq"));
        trial.StartWorker("node", program, "work");
        await trial.PauseAsync();
        await trial.FillAsync();
        await trial.ResumeAsync(jobsInProgress: 100);
        await trial.RetryAsync();
        await trial.CleanAsync();
    }

    [Theory]
    [InlineData(BacklogLimit.Memory)]
    [InlineData(BacklogLimit.Disk)]
    [InlineData(BacklogLimit.Quota)]
    [InlineData(BacklogLimit.Sessions)]
    [InlineData(BacklogLimit.Overflow, Explicit = true)]
    [InlineData(BacklogLimit.OverflowOfApplication, Explicit = true)]
    public async Task RQ_recovers_from_a_backlog(BacklogLimit limit)
    {
        await using BacklogTrial trial = await BacklogTrial.StartAsync("RQ", limit, Python, "-m", "backlog");
        trial.Variables["PYTHONPATH"] = Path.Combine(Sources, "rq");
        trial.Variables["PYTHONDONTWRITEBYTECODE"] = "1";
        await trial.PauseAsync();
        await trial.FillAsync();
        int workers = trial.IsOnDisk ? 24 : 2; // each job waits for a dozen replies, one after the other
        for (int n = 0; n < workers; n++) trial.StartWorker(Python, "-m", "backlog", "work");
        await trial.ResumeAsync(jobsInProgress: workers);
        await trial.RetryAsync();
        await trial.CleanAsync(deletesBacklog: false);
    }

    /// <summary>Hangfire has no command to pause, so its workers start late.</summary>
    [Theory]
    [InlineData(BacklogLimit.Memory)]
    [InlineData(BacklogLimit.Disk)]
    [InlineData(BacklogLimit.Quota)]
    [InlineData(BacklogLimit.Sessions, Explicit = true)]
    [InlineData(BacklogLimit.None, Explicit = true)]
    [InlineData(BacklogLimit.Overflow, Explicit = true)]
    public async Task Hangfire_recovers_from_a_backlog(BacklogLimit limit)
    {
        string program = ServerBinary.BuiltWithThis("tests/programs/Gache.RedisLibraries", "Gache.RedisLibraries");
        await using BacklogTrial trial = await BacklogTrial.StartAsync("Hangfire", limit, program, "hangfire-backlog");
        trial.Variables["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0"; // spinning threads would take the processors of the nodes
        await trial.FillAsync();
        trial.StartWorker(program, "hangfire-backlog", "work");
        await trial.ResumeAsync(jobsInProgress: 24);
        await trial.RetryAsync();
        await trial.CleanAsync();
    }
}
