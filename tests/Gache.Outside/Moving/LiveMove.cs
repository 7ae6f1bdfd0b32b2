using Gache.EndToEnd.Harness;

namespace Gache.Outside.Moving;

/// <summary>Runs <c>gache import</c> between a server and some nodes.</summary>
internal sealed class LiveMove(int sourcePort, IEnumerable<Node> nodes, TestFolder folder) : IAsyncDisposable
{
    /// <summary>Long enough for a million keys.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(15);

    private readonly List<ChildProcess> processes = [];

    public string Source => $"redis://127.0.0.1:{sourcePort}";

    /// <summary>Variables for the tool, such as its login.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>Starts Debian's server, or the one that <c>GACHE_FOLLOW_SERVER</c> names.</summary>
    public static RealRedis StartSource(TestFolder folder, params string[] options) => new(
        folder.Path, ["--repl-diskless-sync-delay", "0", "--repl-backlog-size", "256mb", "--dbfilename", $"{Guid.NewGuid()}", .. options],
        Environment.GetEnvironmentVariable("GACHE_FOLLOW_SERVER") ?? "redis-server");

    public static async Task EndsAsync(ChildProcess tool, int exitCode, string message)
    {
        int code = await tool.ExitAsync(Timeout);
        Assert.True(code == exitCode && tool.Log.Contains(message), $"expected {exitCode} and '{message}', but got {code}:\n{tool.Log}");
    }

    /// <summary>Waits for a condition, and fails as soon as the tool has ended.</summary>
    public static Task WhileRunningAsync(ChildProcess tool, string what, Func<Task<bool>> isTrue) => Wait.UntilAsync(what, () =>
    {
        Assert.False(tool.HasExited, $"the tool has ended before {what}:\n{tool.Log}");
        return isTrue();
    }, Timeout);

    /// <summary>Waits until gache has all that the source has now.</summary>
    public static async Task CatchUpAsync(ChildProcess tool, RespClient source, RespClient gache, string key = "probe")
    {
        string value = Guid.NewGuid().ToString();
        Assert.Equal("OK", await source.AskAsync("SET", key, value));
        await WhileRunningAsync(tool, "gache has caught up", async () => await gache.AskAsync("GET", key) == $"\"{value}\"");

        // The first value may have come within a snapshot.
        await source.AskAsync("APPEND", key, "!");
        await WhileRunningAsync(tool, "gache follows", async () => await gache.AskAsync("GET", key) == $"\"{value}!\"");
    }

    public ChildProcess Start(params string[] args)
    {
        string[] all = [.. args, "--at", string.Join(',', nodes.Select(static node => node.Api))];
        processes.Add(new ChildProcess(args[0], ServerBinary.Cli, all, folder.Path, Variables));
        return processes[^1];
    }

    public ChildProcess Follow(params string[] options) => Start(["import", "--from", Source, "--follow", .. options]);

    public Task ImportAsync(int exitCode, string message, params string[] args) => EndsAsync(Start(["import", .. args]), exitCode, message);

    public async Task FinishAsync(ChildProcess following, params string[] options)
    {
        await ImportAsync(0, "gache has all changes", ["--finish", .. options]);
        await EndsAsync(following, 0, "the import is finished");
    }

    public Task VerifyAsync(params string[] options) => ImportAsync(0, " equal", [Source, "--mirror", "--verify", .. options]);

    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess process in processes) await process.DisposeAsync();
    }
}
