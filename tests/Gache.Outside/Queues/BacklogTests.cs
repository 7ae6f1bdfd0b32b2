using Gache.EndToEnd.Harness;
using Gache.Outside.Libraries;

namespace Gache.Outside.Queues;

/// <summary>Each queue recovers from a large backlog at a follower, while leaders are killed. DESIGN.md describes the trial.</summary>
public sealed class BacklogTests
{
    private const string Python = "/usr/bin/python3";

    private static readonly string Sources = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Queues");

    [Fact(Explicit = true)]
    public async Task Sidekiq_recovers_from_a_backlog()
    {
        string program = Path.Combine(Sources, "sidekiq/backlog.rb");
        await using BacklogTrial trial = await BacklogTrial.StartAsync("Sidekiq", "/usr/bin/ruby", program);
        trial.StartWorker("/usr/bin/sidekiq", "-r", program);
        await trial.PauseAsync();
        await trial.FillAsync();
        trial.StartWorker("/usr/bin/sidekiq", "-r", program); // a quiet process never works again
        await trial.ResumeAsync();
        await trial.RetryAsync();
        await trial.CleanAsync();
    }

    /// <summary>Celery keeps no failed jobs, so each job asks for its own retry.</summary>
    [Fact(Explicit = true)]
    public async Task Celery_recovers_from_a_backlog()
    {
        const int Workers = 4;
        await using BacklogTrial trial = await BacklogTrial.StartAsync("Celery", Python, "-m", "backlog");
        trial.Variables["WORKERS"] = $"{Workers}";
        trial.Variables["PYTHONPATH"] = Path.Combine(Sources, "celery");
        trial.Variables["PYTHONDONTWRITEBYTECODE"] = "1";
        trial.Variables["NO_COLOR"] = "1"; // Celery refuses the value that xunit may set
        for (int n = 0; n < Workers; n++) trial.StartWorker(Python, "-m", "celery", "-A", "backlog", "worker", "-P", "solo", "-n", $"w{n}");
        await trial.PauseAsync();
        await trial.FillAsync();
        await trial.ResumeAsync();
        await trial.CleanAsync();
    }

    [Fact(Explicit = true)]
    public async Task BullMQ_recovers_from_a_backlog()
    {
        string program = Path.Combine(Sources, "bullmq/backlog.js");
        await using BacklogTrial trial = await BacklogTrial.StartAsync("BullMQ", "node", program);
        trial.Variables["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(Path.Combine(Sources, "bullmq"));
        trial.StartWorker("node", program, "work");
        await trial.PauseAsync();
        await trial.FillAsync();
        await trial.ResumeAsync();
        await trial.RetryAsync();
        await trial.CleanAsync();
    }

    /// <summary>Hangfire has no command to pause, so its workers start late.</summary>
    [Fact(Explicit = true)]
    public async Task Hangfire_recovers_from_a_backlog()
    {
        string program = ServerBinary.BuiltWithThis("tests/programs/Gache.RedisLibraries", "Gache.RedisLibraries");
        await using BacklogTrial trial = await BacklogTrial.StartAsync("Hangfire", program, "hangfire-backlog");
        trial.Variables["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0"; // spinning threads would take the processors of the nodes
        await trial.FillAsync();
        trial.StartWorker(program, "hangfire-backlog", "work");
        await trial.ResumeAsync();
        await trial.RetryAsync();
        await trial.CleanAsync();
    }
}
