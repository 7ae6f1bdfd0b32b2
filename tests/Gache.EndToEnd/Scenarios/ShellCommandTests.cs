using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>The commands on keys, as a shell script uses them: with pipes, files and <c>GACHE_AT</c>.</summary>
public sealed class ShellCommandTests
{
    [Fact]
    public async Task A_watch_and_writes_go_on_through_a_killed_leader()
    {
        await using Shard shard = await Shard.StartAsync();
        await using ChildProcess watch = Run(shard, "exec \"$0\" watch app/ --count 3 --json");
        await Wait.UntilAsync("the watch has begun", () => watch.Output.Lines.Count > 0);

        await SucceedsAsync(shard, "\"$0\" set app/a 1");
        await (await shard.LeaderAsync()).Process.KillAsync();
        await SucceedsAsync(shard, "printf 2 | \"$0\" set app/b && \"$0\" del app/a");

        Assert.Equal(0, await watch.ExitAsync());
        Assert.Equal(
            ["put app/a", "put app/b", "delete app/a"],
            watch.Output.Lines.Skip(1).Select(line => JsonElement.Parse(line))
                .Select(change => $"{change.GetProperty("event")} {change.GetProperty("key")}"));
        Assert.Equal(["app/b\t2"], await SucceedsAsync(shard, "\"$0\" ls app/ --values"));
    }

    [Fact]
    public async Task Commands_share_a_file_and_end_when_their_reader_does()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);

        const string Script = """
            set -e
            "$0" set a one; "$0" set b two
            { "$0" get a; "$0" get b; echo; } >both; cat both
            { "$0" watch --json; echo "ended with $?" >ended; } |
                { head -n 1 >/dev/null; exec <&-; until [ -s ended ]; do "$0" set a again; sleep 0.1; done; }
            cat ended
            source <("$0" completion bash)
            COMP_WORDS=(gache cluster sh) COMP_CWORD=2; _gache "$0"; echo "${COMPREPLY[@]}"
            """;

        Assert.Equal(["onetwo", "ended with 0", "show"], await SucceedsAsync(shard, Script));
    }

    private static async Task<string[]> SucceedsAsync(Shard shard, string script)
    {
        await using ChildProcess shell = Run(shard, script);
        Assert.True(await shell.ExitAsync() == 0, shell.Log.ToString());
        return [.. shell.Output.Lines];
    }

    private static ChildProcess Run(Shard shard, string script) => new(
        "shell", "/bin/bash", ["-c", script, ServerBinary.Cli], shard.Folder.Path,
        new Dictionary<string, string> { ["GACHE_AT"] = string.Join(',', shard.Nodes.Select(node => node.Api)) });
}
