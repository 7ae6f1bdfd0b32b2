using Gache.EndToEnd.Harness;
using Gache.Outside.Libraries;

namespace Gache.Outside.Queues;

/// <summary>The processes of one queue or writer, in a folder of their own, and their journal.</summary>
internal sealed class RunningQueue : IAsyncDisposable
{
    private const int LongestBacklog = 300;
    private const string Python = "/usr/bin/python3";

    private static readonly string Sources = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Queues");

    private readonly TestFolder folder = new();
    private readonly ChildProcess[] processes;

    private RunningQueue(string name, Dictionary<string, string> environment, params string[][] commands)
    {
        Name = name;
        Journal = new JobJournal(folder["journal"]);
        processes = [.. commands.Select(command => new ChildProcess(name, command[0], command[1..], folder.Path, environment))];
    }

    public string Name { get; }

    public JobJournal Journal { get; }

    /// <summary>The lines in which the programs or their libraries report an error.</summary>
    public IEnumerable<string> Errors => processes.SelectMany(process => process.Log.Lines)
        .Where(line => line.Contains("error", StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns the variables that all programs read.</summary>
    public static Dictionary<string, string> VariablesOf(IEnumerable<string> addresses, int pauseMilliseconds, string password) =>
        new() { ["ADDRESSES"] = string.Join(',', addresses), ["PAUSE_MS"] = $"{pauseMilliseconds}", ["PASSWORD"] = password };

    /// <summary>Starts the workers and the producers of all queues.</summary>
    /// <param name="addresses">One server, or several Sentinels.</param>
    /// <param name="pauseMilliseconds">The pause of a producer after each job.</param>
    /// <param name="password">The password of the servers and the Sentinels; empty for none.</param>
    /// <param name="celeryOptions">Further options of Celery's worker.</param>
    public static Task<RunningQueue[]> StartAllAsync(
        IEnumerable<string> addresses, int pauseMilliseconds, string password = "", params string[] celeryOptions) =>
        StartAsync(["Sidekiq", "Celery", "BullMQ", "Hangfire"], VariablesOf(addresses, pauseMilliseconds, password), celeryOptions);

    /// <summary>Starts the workers and the producers of the queues with these names.</summary>
    public static async Task<RunningQueue[]> StartAsync(string[] names, Dictionary<string, string> variables, params string[] celeryOptions)
    {
        var environment = new Dictionary<string, string>(variables)
        {
            ["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(Path.Combine(Sources, "bullmq")),
            ["PYTHONPATH"] = Path.Combine(Sources, "celery"),
            ["PYTHONDONTWRITEBYTECODE"] = "1",
            ["NO_COLOR"] = "1", // Celery refuses the value that xunit may set
        };
        string ruby = Path.Combine(Sources, "sidekiq/jobs.rb");
        string dotnet = ServerBinary.BuiltWithThis("tests/programs/Gache.RedisLibraries", "Gache.RedisLibraries");
        var commands = new Dictionary<string, string[][]>
        {
            ["Sidekiq"] = [["/usr/bin/sidekiq", "-r", ruby], ["/usr/bin/ruby", ruby]],
            ["Celery"] = [[Python, "-m", "celery", "-A", "jobs", "worker", .. celeryOptions], [Python, "-m", "jobs"]],
            ["BullMQ"] = [["node", Path.Combine(Sources, "bullmq/jobs.js")]],
            ["Hangfire"] = [[dotnet, "hangfire"]],
        };
        return [.. names.Select(name => new RunningQueue(name, environment, commands[name]))];
    }

    /// <summary>Starts a writer for each client library. It adds numbers to the set that has its name.</summary>
    public static async Task<RunningQueue[]> StartWritersAsync(
        IEnumerable<string> addresses, int pauseMilliseconds, string password, int timeoutSeconds)
    {
        Dictionary<string, string> environment = VariablesOf(addresses, pauseMilliseconds, password);
        environment["TIMEOUT"] = $"{timeoutSeconds}";
        environment["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(Path.Combine(Sources, "../Libraries/node"));
        string writer = Path.Combine(Sources, "../Sentinel/writer");
        return
        [
            Start("redis-py", Python, $"{writer}.py"),
            Start("redis-rb", "/usr/bin/ruby", $"{writer}.rb"),
            Start("ioredis", "node", $"{writer}.js"),
            Start("node-redis", "node", $"{writer}.js"),
            Start("StackExchange.Redis-3", Built("Gache.StackExchangeRedis")),
            Start("StackExchange.Redis-2", Built("Gache.StackExchangeRedis2")),
        ];

        RunningQueue Start(string name, params string[] command) => new(name, environment, [[.. command, name]]);

        static string Built(string program) => ServerBinary.BuiltWithThis($"tests/programs/{program}", program);
    }

    /// <summary>Reads the journal, holds the producer back if the workers are far behind, and returns the count of jobs done.</summary>
    /// <exception cref="InvalidOperationException">A process has failed.</exception>
    public int Poll()
    {
        ChildProcess? ended = processes.FirstOrDefault(process => process.HasExited);
        Journal.Refresh();
        if (ended is not null && !Journal.IsFinished) throw new InvalidOperationException($"a process of {Name} has ended:\n{ended.Log}");
        if (Journal.Acknowledged - Journal.Done > LongestBacklog) File.WriteAllText(folder["wait"], "");
        else File.Delete(folder["wait"]);
        return Journal.Done;
    }

    /// <summary>Tells the producer to send no more jobs.</summary>
    public void Finish() => File.WriteAllText(folder["finish"], "");

    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess process in processes) await process.DisposeAsync();
        Journal.Dispose();
        folder.Dispose();
    }
}
