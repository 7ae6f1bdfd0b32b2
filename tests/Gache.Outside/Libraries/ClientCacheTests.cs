using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.Outside.Libraries;

/// <summary>Libraries read through their own caches at one follower, and write at the other, while leaders are killed.</summary>
/// <remarks>Two applications run node-redis too, with the same names.</remarks>
public sealed class ClientCacheTests
{
    private static readonly string Sources = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Libraries");
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    [Fact]
    public Task The_cache_of_node_redis_is_right_through_a_killed_leader() =>
        StallMeter.RoundWithDiskAsync(Shard.LeaderTimeout, () => PlayAsync(kills: 1, withPython: false));

    /// <summary>Debian's redis-py has no cache. This test needs a <c>python3</c> that finds redis-py 8, as by PYTHONPATH.</summary>
    [Fact(Explicit = true)]
    public Task The_caches_of_redis_py_and_node_redis_are_right_through_ten_killed_leaders() => PlayAsync(kills: 10, withPython: true);

    private static async Task PlayAsync(int kills, bool withPython)
    {
        await using Shard shard = await Shard.StartWithPasswordAsync("root", "--request-timeout", "30s");
        string[] passwords = await shard.AddTwinsAsync();
        var environment = new Dictionary<string, string>
        {
            ["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(Path.Combine(Sources, "node")),
            ["PYTHONDONTWRITEBYTECODE"] = "1",
        };

        // The libraries' own nodes stay alive. A new connection would empty their caches, and so hide a missed invalidation.
        Node victim = await shard.LeaderAsync();
        string[] addresses = [.. shard.Nodes.Where(one => one != victim).Select(one => one.Api)];
        await using ChildProcess node = StartNode(passwords[0]), shop = StartNode(passwords[1]), twin = StartNode(passwords[2]);
        await using ChildProcess? python = withPython ? Start("python3", "python/client_cache.py", passwords[0]) : null;
        ChildProcess[] programs = python is null ? [node, shop, twin] : [node, shop, twin, python];
        await AwaitRoundsAsync();
        for (int i = 0; i < kills; i++)
        {
            if (i > 0) await victim.StartReadyAsync();
            await shard.TransferToAsync(victim);
            await AwaitRoundsAsync();
            await victim.Process.KillAsync();
            await shard.LeaderAsync();
            await AwaitRoundsAsync();
        }

        await File.WriteAllTextAsync(shard.Folder["finish"], "", TestContext.Current.CancellationToken);
        foreach (ChildProcess program in programs)
        {
            int code = await program.ExitAsync(Long);
            TimeLimitException.ThrowIf(code != 0 && RespClient.NamesTimeout($"{program.Log}"), $"{program.Log}");
            Assert.True(code == 0, $"{program.Log}");
            TestContext.Current.SendDiagnosticMessage(program.Output.Lines[^1]);
        }

        ChildProcess StartNode(string password) => Start("node", "node/client-cache.js", password);

        ChildProcess Start(string program, string file, string password) => new(
            program, program, [Path.Combine(Sources, file), .. addresses.Select(at => $":{password}@{at}")],
            shard.Folder.Path, environment);

        async Task AwaitRoundsAsync()
        {
            foreach (ChildProcess one in programs)
            {
                int before = one.Output.Lines.Count;
                await Wait.UntilAsync("more rounds", () => Task.FromResult(one.HasExited || one.Output.Lines.Count > before), Long);
            }
        }
    }
}
