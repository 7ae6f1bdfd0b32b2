using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Examples;

/// <summary>The shell examples, with tests for errors that only they can make.</summary>
public sealed partial class ExamplesTests
{
    public static TheoryData<string> Languages => ["shell"];

    [Fact]
    public async Task Lock_of_the_shell_is_held_until_background_processes_have_ended()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await using ChildProcess holder = Run(
            shard, "shell", [("TTL", "15")], "lock", "a", "sh", "-c",
            "(while kill -0 $$ 2>/dev/null; do sleep 0.05; done; echo >alone; while [ -e alone ] && ! [ -e go ]; do sleep 0.05; done) & exit 4");
        await Wait.UntilAsync("the command has ended", () => Task.FromResult(File.Exists(shard.Folder["alone"])), Long);
        int last = int.MaxValue;
        await Wait.UntilAsync("the lock is still renewed", async () =>
        {
            Answer held = await Wait.ForAnswerAsync(() => shard.Client.FollowAsync(HttpMethod.Get, shard.First.Key("a")));
            Assert.Equal(200, held.Status);
            int before = last;
            last = int.Parse(held.Headers["Gache-Expires-In"], CultureInfo.InvariantCulture);
            return last > before;
        });
        await File.WriteAllTextAsync(shard.Folder["go"], "", TestContext.Current.CancellationToken);
        Assert.Equal(4, await holder.ExitAsync(Long));
        Assert.Null(await shard.ReadAsync(shard.First, "a"));
    }

    [Fact]
    public async Task Shell_and_Python_log_in_and_exit_if_that_is_refused()
    {
        const string Password = "a \"b\\ c";
        await using Shard shard = await Shard.StartWithPasswordAsync("root", Shard.Steady);
        using RespClient admin = await RespClient.OpenAsync(shard.First.Port);
        await admin.AskLineAsync("AUTH root");
        Assert.Equal("OK", await admin.AskAsync("ACL", "SETUSER", "app", "on", $">{Password}", "~*", "+@all"));
        await shard.WriteAsync(shard.First, "config", "a=1");
        foreach (string[] line in (string[][])[["config", "config"], ["leader", "boss", "me"]])
        {
            await using ChildProcess stranger = Run(shard, "shell", line[0], line[1..]);
            Assert.Equal(77, await stranger.ExitAsync(Long));
            Assert.Contains("refused with 401", stranger.Errors.ToString(), StringComparison.Ordinal);
        }

        await using ChildProcess config = Run(shard, "shell", [("GACHE_USER", "app"), ("GACHE_PASSWORD", Password)], "config", "config");
        await Wait.UntilAsync("it is printed", () => Task.FromResult(config.Output.Contains("a=1")), Long);

        await using ChildProcess wrong = Discovery("wrong", "follow", "web");
        Assert.Equal(77, await wrong.ExitAsync(Long));
        await using ChildProcess follower = Discovery(Password, "follow", "web"), instance = Discovery(Password, "register", "web", "h:80");
        await Wait.UntilAsync("it is found", () => Task.FromResult(follower.Output.Contains("h:80")), Long);
        await instance.KillAsync();
        await Wait.UntilAsync("it expires", () => Task.FromResult(follower.Output.Lines[^1] == "[]"), Long);

        ChildProcess Discovery(string password, params string[] arguments) => new(
            "discovery.py", "python3", [Path.Combine(ServerBinary.Root, "examples", "python", "discovery.py"), .. arguments],
            shard.Folder.Path,
            new Dictionary<string, string>
            {
                ["GACHE"] = shard.First.Api, ["GACHE_USER"] = "app", ["GACHE_PASSWORD"] = password, ["TTL"] = "2",
            });
    }

    /// <summary>After a mistyped address the program waits. It must say what it waits for.</summary>
    [Theory]
    [InlineData("lock", "nightly", "true")]
    [InlineData("leader", "boss", "candidate")]
    [InlineData("config", "config")]
    [InlineData("queue", "work", "mail", "echo")]
    public async Task Shell_programs_report_missing_answers_and_continue_when_a_node_answers(string example, params string[] arguments)
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await shard.First.Process.KillAsync();
        await using ChildProcess program = Run(shard, "shell", example, arguments);
        await Wait.UntilAsync("it says so", () => Task.FromResult(program.Errors.Contains($"nobody answers at {shard.First.Api}")), Long);
        Assert.False(program.HasExited);
        await shard.First.StartReadyAsync();
        switch (example)
        {
            case "lock": Assert.Equal(0, await program.ExitAsync(Long)); break;
            case "leader": await Wait.UntilAsync("it leads", () => Task.FromResult(TermOf(program) > 0), Long); break;
            case "config":
                await shard.WriteAsync(shard.First, "config", "a=1");
                await Wait.UntilAsync("it is printed", () => Task.FromResult(program.Output.Contains("a=1")), Long);
                break;
            default:
                await using (ChildProcess add = Run(shard, "shell", "queue", "add", "mail", "job-1")) Assert.Equal(0, await add.ExitAsync(Long));
                await Wait.UntilAsync("the job is done", () => Task.FromResult(program.Output.Contains("job-1")), Long);
                break;
        }

        Assert.Single(program.Errors.Lines, line => line.Contains("nobody answers", StringComparison.Ordinal));
    }
}
