using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.Outside.Libraries;

/// <summary>Upstash's libraries use <c>/redis</c> at the two followers of a shard with a password, while its leader is killed.</summary>
public sealed class UpstashTests
{
    private const string Password = "a-password-for-upstash";

    private static readonly string Sources = Path.Combine(ServerBinary.Root, "tests/Gache.Outside/Libraries/upstash");
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    /// <summary>Two applications use the same names meanwhile. A call that reached another login would spoil its counts.</summary>
    [Fact]
    public Task The_client_works_unchanged_and_the_limiters_count_exactly_through_a_killed_leader() =>
        StallMeter.RoundWithDiskAsync(Shard.LeaderTimeout, PlayAsync);

    private static async Task PlayAsync()
    {
        var environment = new Dictionary<string, string> { ["NODE_PATH"] = await NpmPackages.FindOrInstallAsync(Sources) };
        await using Shard shard = await Shard.StartWithPasswordAsync(Password, "--request-timeout", "30s");
        Node leader = await shard.LeaderAsync();
        string[] followers = [.. shard.Nodes.Where(one => one != leader).Select(one => one.Api)];
        string[] passwords = await shard.AddTwinsAsync();
        await using ChildProcess ordinary = Start(passwords[0]), shop = Start(passwords[1]), twin = Start(passwords[2]);
        ChildProcess[] programs = [ordinary, shop, twin];
        await Wait.UntilAsync("the limiters count", () => Task.FromResult(programs.All(HasStarted)), Long);

        await shard.TransferToAsync(leader); // a busy machine may have caused an election
        await leader.Process.KillAsync();
        await shard.LeaderAsync();
        await File.WriteAllTextAsync(shard.Folder["finish"], "", TestContext.Current.CancellationToken);

        foreach (ChildProcess program in programs)
        {
            int code = await program.ExitAsync(Long);
            TimeLimitException.ThrowIf(code != 0 && RespClient.NamesTimeout($"{program.Log}"), $"{program.Log}");
            Assert.True(code == 0 && program.Output.Contains("passed"), $"{program.Log}");
            TestContext.Current.SendDiagnosticMessage(string.Join("; ", program.Output.Lines));
        }

        ChildProcess Start(string password) =>
            new("node", "node", [Path.Combine(Sources, "main.js"), password, .. followers], shard.Folder.Path, environment);

        static bool HasStarted(ChildProcess program) => program.HasExited || program.Output.Contains("started");
    }
}
