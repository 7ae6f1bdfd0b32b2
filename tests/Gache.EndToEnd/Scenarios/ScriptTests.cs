using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>No script harms a shard (P10), and a script outlives the leader that knew it.</summary>
public sealed class ScriptTests
{
    private static readonly string[] Harmful =
    [
        "while true do end",
        "local s = 'x' while true do s = s .. s end",
        "string.find(string.rep('a', 5000), string.rep('.-', 20) .. 'b')",
        "local function f() return 1 + f() end while true do pcall(f) end",
        "local t = {} for i = 1, 1e9 do t = {t} end",
    ];

    /// <summary>A collection of a script's garbage stops the leader for a moment. Beside other tests that moment takes seconds.</summary>
    [Fact(DisableParallelization = true)]
    public async Task Harmful_scripts_end_with_an_error_and_cause_no_election()
    {
        await using Shard shard = await Shard.StartAsync(3, [.. Shard.Steady, "--max-command-time", "500ms"]);
        Node leader = await shard.LeaderAsync();
        string term = await shard.TermAsync();
        using RespClient client = await RespClient.OpenAsync(leader.Port);
        foreach (string rest in Harmful)
        {
            string reply = await client.AskAsync("EVAL", $"redis.call('SET', 'k', 1) {rest}", "0");
            Assert.Matches("^-ERR (the script .* has changed nothing|this call needs more memory .* nothing was done)", reply);
        }

        Assert.Equal(("nil", term), (await client.AskLineAsync("GET k"), await shard.TermAsync()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_follower_kills_the_script_that_runs_at_the_leader(bool hasClusterPorts)
    {
        await using Shard shard = await (hasClusterPorts ? Shard.StartOfClusterAsync(3, Shard.Steady) : Shard.StartAsync(3, Shard.Steady));
        Node leader = await shard.LeaderAsync();
        Node[] others = [.. shard.Nodes.Where(node => node != leader)];
        using RespClient runner = await RespClient.OpenAsync(others[0].Port), killer = await RespClient.OpenAsync(others[1].Port);
        Assert.StartsWith("-NOTBUSY", await killer.AskLineAsync("SCRIPT KILL"), StringComparison.Ordinal);

        Task<string> running = RunAsync();
        await Wait.UntilAsync("a kill meets a script", async () => await killer.AskLineAsync("SCRIPT KILL") == "OK" || running.IsCompleted);
        string reply = await running;
        Assert.StartsWith("-ERR Script killed by user", reply, StringComparison.Ordinal);
        Assert.Equal("nil", await killer.AskLineAsync("GET k"));

        // An endless script also ends by itself. The next one follows then, so that a kill can meet one.
        async Task<string> RunAsync()
        {
            string last;
            do last = await runner.AskAsync("EVAL", "redis.call('SET', 'k', 1) while true do end", "0");
            while (last.StartsWith("-ERR the script takes too long", StringComparison.Ordinal));
            return last;
        }
    }

    [Fact]
    public Task A_connection_that_outlives_a_failover_sees_no_missing_script_and_counts_once() =>
        StallMeter.RoundWithDiskAsync(Shard.LeaderTimeout, async () =>
    {
        await using Shard shard = await Shard.StartAsync(3, "--request-timeout", "60s");
        Node leader = await shard.LeaderAsync();
        Node[] others = [.. shard.Nodes.Where(node => node != leader)];
        using RespClient first = await RespClient.OpenTimedAsync(others[0].Port);
        using RespClient second = await RespClient.OpenTimedAsync(others[1].Port);
        string hash = (await first.AskAsync("SCRIPT", "LOAD", "return redis.call('INCR', 'count')")).Trim('"');
        Task? killing = null;
        for (int count = 1; count < 200 || killing is not { IsCompleted: true };)
        {
            if (count == 20) killing ??= leader.Process.KillAsync();
            string reply = await (count % 2 == 0 ? first : second).AskAsync("EVALSHA", hash, "0");
            Assert.Equal($":{count++}", reply);
        }
    });
}
