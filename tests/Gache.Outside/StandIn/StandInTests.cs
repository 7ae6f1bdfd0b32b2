using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Outside.Libraries;

namespace Gache.Outside.StandIn;

/// <summary>Real tools start gache through a link named redis-server, also on the files of a real Redis.</summary>
public sealed class StandInTests : IDisposable
{
    private const string Ready = "Ready to accept connections";

    private readonly TestFolder folder = new();
    private readonly Dictionary<string, string> environment = [];
    private readonly string link;

    public StandInTests()
    {
        link = File.CreateSymbolicLink(folder["redis-server"], ServerBinary.Path).FullName;
        environment["TMPDIR"] = Directory.CreateDirectory(folder["tmp"]).FullName;
    }

    private string[] TemporaryFolders => Directory.GetDirectories(folder["tmp"], "gache-*");

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task The_npm_package_redis_memory_server_runs_on_the_link()
    {
        string sources = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/StandIn/node");
        environment["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(sources);
        environment["REDISMS_SYSTEM_BINARY"] = link;

        Assert.Contains("passed", await RunAsync(0, "node", Path.Combine(sources, "memory-server.js")), StringComparison.Ordinal);
        Assert.Empty(TemporaryFolders);
    }

    [Fact]
    public async Task A_temporary_node_is_small_and_clears_up_after_a_killed_one_but_not_after_a_living_one()
    {
        string port = $"{Ports.Free()}", gache = ServerBinary.Path;
        string[] onSocket = ["--temporary", "--unix-socket", "s"];
        await using ChildProcess killed = await StartAsync(gache, [.. onSocket, "-p", port]);
        string own = Assert.Single(TemporaryFolders);
        Assert.Equal("OK", await AskAsync("SET a 1"));
        Assert.InRange(int.Parse((await RunAsync(0, "du", "-sk", own)).Split('\t')[0], CultureInfo.InvariantCulture), 1, 4_000);
        Assert.Equal("600", await RunAsync(0, "stat", "-c", "%a", "s"));
        await RunAsync(0, gache, "ready", "--at", $"127.0.0.1:{port}");

        Assert.Contains("the socket is in use", await RunAsync(69, gache, [.. onSocket, "-p", "0"]), StringComparison.Ordinal);
        Assert.Equal([own], TemporaryFolders);
        Assert.Equal("1", await RunAsync(0, "curl", "-s", "--noproxy", "*", "--unix-socket", "s", "http://localhost/key/a"));

        await killed.KillAsync();
        await RunAsync(1, gache, "ready", "--at", $"127.0.0.1:{port}");
        await using ChildProcess next = await StartAsync(gache, [.. onSocket, "-p", "0"]);
        Assert.Equal("0", await AskAsync("DBSIZE"));
        Assert.Contains("cannot SAVE", await AskAsync("SHUTDOWN SAVE"), StringComparison.Ordinal);
        Assert.Equal(("", 0), (await AskAsync("SHUTDOWN"), await next.ExitAsync()));
        Assert.Empty(TemporaryFolders);
        Assert.False(File.Exists(folder["s"]));
    }

    [Fact]
    public async Task An_ordinary_node_has_no_shutdown()
    {
        await using var node = new ChildProcess("node", ServerBinary.Path, ["-p", "0", "--unix-socket", "s"], folder.Path);
        await Wait.UntilAsync("the node serves", () => node.HasExited || node.Log.Contains("serving on"));

        Assert.Contains("unknown command", await AskAsync("SHUTDOWN"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("no")]
    [InlineData("yes")]
    public async Task The_files_of_Redis_go_to_gache_and_back(string appendOnly)
    {
        string[] args = ["--port", "0", "--unixsocket", "s", "--appendonly", appendOnly];
        await ServeAsync("redis-server", args, ("MSET a 1 b 2", "OK"), ("-n 3 RPUSH list x", "1"));
        await ServeAsync(link, args, ("GET a", "1"), ("-n 3 LPOP list", "x"), ("DEL b", "1"));
        await ServeAsync("redis-server", args, ("INCR b", "1"));
        await ServeAsync(link, args, ("GET b", "1"));
    }

    [Fact]
    public async Task Files_that_are_not_loaded_stop_the_start()
    {
        string[] args = ["--port", "0", "--unixsocket", "s"];
        await ServeAsync("redis-server", [.. args, "--appendonly", "yes"], ("SET a 1", "OK"));
        Assert.Contains("appendonly yes", await RunAsync(73, link, args), StringComparison.Ordinal);

        Directory.Delete(folder["appendonlydir"], recursive: true);
        await RunAsync(0, "truncate", "-s", "-9", "dump.rdb");
        Assert.Contains("cannot be loaded", await RunAsync(65, link, args), StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(folder["gache-dump"]));
    }

    [Fact]
    public async Task A_daemon_takes_its_settings_from_stdin_and_stops_only_with_the_password()
    {
        const string Settings = "daemonize yes\nport 0\nunixsocket s\nsave ''\npidfile pid\nlogfile log\nrequirepass \"é'x\"";
        await RunAsync(0, "sh", "-c", "printf %s \"$1\" | \"$0\" -", link, Settings);
        using var daemon = System.Diagnostics.Process.GetProcessById(
            int.Parse(await RunAsync(0, "cat", "pid"), CultureInfo.InvariantCulture));
        try
        {
            Assert.Contains("NOAUTH", await AskAsync("SHUTDOWN"), StringComparison.Ordinal);
            Assert.Equal("", await AskAsync("--no-auth-warning -a é'x SHUTDOWN"));
            Assert.False(File.Exists(folder["pid"]));
            Assert.Contains(Ready, await RunAsync(0, "cat", "log"), StringComparison.Ordinal);
        }
        finally
        {
            daemon.Kill();
        }
    }

    private async Task ServeAsync(string program, string[] args, params (string Command, string Reply)[] steps)
    {
        await using ChildProcess server = await StartAsync(program, args);
        foreach ((string command, string reply) in steps) Assert.Equal(reply, await AskAsync(command));
        Assert.Equal(("", 0), (await AskAsync("SHUTDOWN"), await server.ExitAsync()));
    }

    private async Task<ChildProcess> StartAsync(string program, string[] args)
    {
        var server = new ChildProcess("server", program, args, folder.Path, environment);
        await Wait.UntilAsync("the server is ready", () => server.HasExited || server.Output.Contains(Ready));
        Assert.False(server.HasExited, $"{server.Log}");
        return server;
    }

    private Task<string> AskAsync(string command) => RunAsync(0, "redis-cli", ["-s", "s", .. command.Split(' ')]);

    private async Task<string> RunAsync(int exitCode, string program, params string[] args)
    {
        await using var tool = new ChildProcess("tool", program, args, folder.Path, environment);
        int code = await tool.ExitAsync(Wait.Deadline);
        Assert.True(code == exitCode, $"{program} ended with {code}: {tool.Log}");
        return $"{tool.Output}\n{tool.Errors}".Trim();
    }
}
