extern alias client;

using client::Gache.Client;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Holds P13 for <c>--requirepass</c> with real processes.</summary>
public sealed class PasswordChangeTests
{
    private const string Old = "old sesame", New = "new:sesame";

    [Fact]
    public async Task A_running_shard_gets_replaces_and_loses_a_password()
    {
        using var folder = new TestFolder();
        await using var first = new Node("node1", folder["node1"], null, "--access-log");
        await using var second = new Node("node2", folder["node2"], first.Api, "--access-log");
        await using var third = new Node("node3", folder["node3"], second.Api, "--access-log");
        List<Node> nodes = [first, second];
        foreach (Node node in nodes) await node.StartReadyAsync();
        long count = 0;

        await RollAsync($"{Old}\nnopass", ofClients: null);
        await RollAsync($"{Old}\n{New}", ofClients: Old);
        Assert.Equal(401, (await second.Client.SendAsync(HttpMethod.Get, second.Key("count"))).Status);

        await SetAsync(third, "wrong");
        third.Start();
        await Wait.UntilAsync("the node says why it cannot join", () => third.Process.Log.Contains("a different password"));
        await third.StopAsync();
        await SetAsync(third, New);
        await third.StartReadyAsync();
        nodes.Add(third);
        Assert.Equal(0, await ReadWithToolAsync(New));
        Assert.Equal(1, await ReadWithToolAsync(Old));

        foreach (Node node in nodes)
        {
            await SetAsync(node, $"{New}\nnopass");
            await Wait.UntilAsync($"{node.Name} has read its file again", () => node.Process.Log.Contains("password file has changed"));
        }

        await RollAsync(null, ofClients: null);

        Task SetAsync(Node node, string? lines)
        {
            string file = folder[$"password of {node.Name}"];
            node.More = lines is null ? [] : ["--requirepass-file", file];
            return File.WriteAllTextAsync(file, lines, TestContext.Current.CancellationToken);
        }

        async Task RollAsync(string? lines, string? ofClients)
        {
            foreach (Node node in nodes)
            {
                await node.StopAsync();
                Assert.False(node.Process.Log.Contains("sesame"), "the log shows a password");
                await SetAsync(node, lines);
                await node.StartReadyAsync();
                foreach (Node asked in nodes)
                {
                    var options = new GacheClientOptions { Addresses = asked.Api, Password = ofClients, UsesOnlyGivenAddresses = true };
                    using var gache = new GacheClient(options);
                    Assert.Equal(++count, (await gache.AddAsync("count", cancel: TestContext.Current.CancellationToken)).Sum);
                }
            }
        }

        async Task<int> ReadWithToolAsync(string password)
        {
            var environment = new Dictionary<string, string> { ["GACHE_PASSWORD"] = password };
            await using var tool = new ChildProcess("get", ServerBinary.Cli, ["get", "count", "--at", third.Api], folder.Path, environment);
            return await tool.ExitAsync(Wait.Deadline);
        }
    }
}
