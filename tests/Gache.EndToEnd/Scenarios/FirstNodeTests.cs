using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>A shard outlives its first node, which had no <c>--raft-join</c>.</summary>
public sealed class FirstNodeTests
{
    [ThoroughFact]
    public async Task A_replaced_first_node_creates_no_database_until_an_operator_frees_its_address()
    {
        await using Shard shard = await Shard.StartAsync(3, "--replace-after", "5s");
        await shard.First.StopAsync();
        Node successor = shard.Add(new Node("next", shard.Folder["next"], shard.Nodes[1].Api) { More = ["--replace-after", "5s"] });
        await successor.StartReadyAsync();
        await Wait.UntilAsync("all have dropped the first node", async () =>
            (await Task.WhenAll(shard.Running.Select(node => node.ClusterAsync())))
            .All(seen => seen?.GetRawText().Contains(shard.First.Api) is false));

        Directory.Delete(shard.First.Folder, recursive: true);
        shard.First.Start();
        string advice = await shard.First.RaisesAsync("address-claimed");

        string[] line = advice.Split("run gache ")[1].Split(',')[0].Split(' ');
        await using var tool = new ChildProcess("tool", ServerBinary.Cli, [.. line, "--yes"], Path.GetTempPath());
        Assert.Equal(0, await tool.ExitAsync());
        await shard.First.StopAsync();
        await shard.First.StartReadyAsync();
    }
}
