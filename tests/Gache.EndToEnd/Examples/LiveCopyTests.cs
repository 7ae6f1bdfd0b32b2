using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Examples;

/// <summary>The Python program that keeps a live copy of a prefix.</summary>
public sealed class LiveCopyTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly string[] Keys = ["app/user", "app/password", "app/host"];

    [Fact]
    public Task The_copy_never_has_half_a_transaction() => FollowAsync(kills: 1);

    [Fact(Explicit = true)]
    public Task The_copy_never_has_half_a_transaction_through_ten_killed_leaders() => FollowAsync(kills: 10);

    private static async Task FollowAsync(int kills)
    {
        await using Shard shard = await Shard.StartAsync(3, "--routing", "proxy");
        await using var program = new ChildProcess(
            "live-copy.py", "python3", [Path.Combine(ServerBinary.Root, "examples", "python", "live-copy.py"), "app/"], shard.Folder.Path,
            new Dictionary<string, string> { ["GACHE"] = string.Join(',', shard.Nodes.Select(node => node.Api)) });
        int written = 0;
        Task faults = KillAsync();
        while (!faults.IsCompleted) await WriteAsync();
        await faults;
        await Wait.UntilAsync("the copy has the last write", () => Task.FromResult(program.Output.Contains($"\"{written}\"")), Timeout);

        Assert.All(program.Output.Lines.SkipWhile(line => line == "{}"), line =>
        {
            JsonElement copy = JsonElement.Parse(line);
            Assert.Single(Keys.Select(key => copy.GetProperty(key).GetString()).Distinct());
        });

        async Task WriteAsync()
        {
            string sets = string.Join(',', Keys.Select(key => $$"""{"op":"set","key":"{{key}}","value":"{{written + 1}}"}"""));
            byte[] body = Encoding.UTF8.GetBytes($$"""{"then":[{{sets}}]}""");
            Answer answer = await Wait.ForAnswerAsync(
                () => shard.Client.FollowAsync(HttpMethod.Post, $"{shard.Running.First().Url}/txn", body));
            Assert.Equal(200, answer.Status);
            written++;
            await Task.Delay(10, TestContext.Current.CancellationToken); // leaves the processors to other tests
        }

        async Task KillAsync()
        {
            for (int i = 0; i < kills; i++)
            {
                await SeeMoreAsync();
                Node leader = await shard.LeaderAsync();
                await leader.Process.KillAsync();
                await SeeMoreAsync();
                if (i < kills - 1) await leader.StartReadyAsync();
            }
        }

        Task SeeMoreAsync()
        {
            int enough = program.Output.Lines.Count + 20;
            return Wait.UntilAsync("the copy changes", () => Task.FromResult(program.Output.Lines.Count >= enough), Timeout);
        }
    }
}
