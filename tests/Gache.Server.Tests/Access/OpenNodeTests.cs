using Gache.EndToEnd.Harness;
using Gache.Server.Hosting;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>P13: a node without a password in a cluster that demands one.</summary>
public sealed class OpenNodeTests
{
    private static readonly string[] Password = ["--requirepass", "sesame"];

    [Fact]
    public async Task A_new_node_without_the_password_ends_in_any_role_and_joins_with_it()
    {
        await using var nodes = new ServerGroup();
        await nodes.Start(0, ["--raft-addr", nodes.Raft(0), .. Password]).IsReadyAsync();
        string[] newShard = ["--cluster-slot", "none"], member = ["--raft-addr", nodes.Raft(2), "--raft-join", nodes.Api(0)];
        for (int start = 0; start < 2; start++) // a service manager starts them again, with what they have left in their folders
        {
            ProcessTests.Run[] refused = [nodes.Start(1, newShard), nodes.Start(2, member), nodes.Start(3)];
            await Polling.UntilAsync(() => Array.TrueForAll(refused, static run => run.Ended.IsCompleted));
            foreach (ProcessTests.Run run in refused) Assert.Equal(ServerExitCode.Usage, await run.Ended);
        }

        using RespClient first = await nodes.ConnectAsync(0);
        Assert.Equal("OK", await first.AskLineAsync("AUTH sesame"));
        Assert.Contains("cluster_known_nodes:1\r", await first.AskLineAsync("CLUSTER INFO"), StringComparison.Ordinal);
        await nodes.Start(1, [.. newShard, .. Password]).IsReadyAsync();
    }

    [Fact]
    public async Task A_password_is_added_node_by_node_and_an_alarm_names_the_nodes_that_are_left()
    {
        await using var nodes = new ServerGroup();
        ProcessTests.Run first = nodes.Start(0), second = nodes.Start(1, "--cluster-slot", "none"), router = nodes.Start(2);
        await Task.WhenAll(first.IsReadyAsync(), second.IsReadyAsync(), router.IsReadyAsync());
        await Task.WhenAll(first.StopAsync(), second.StopAsync());
        (first, second) = (nodes.Start(0, Password), nodes.Start(1));
        first.Client.DefaultRequestHeaders.Authorization = new("Bearer", "sesame");
        foreach (ProcessTests.Run run in new[] { first, second, router })
        {
            await run.IsReadyAsync();
            await Polling.UntilAsync(async () => await NamesAsync(run, 1) && await NamesAsync(run, 2));
        }

        await second.StopAsync();
        await nodes.Start(1, Password).IsReadyAsync();
        await Polling.UntilAsync(async () => !await NamesAsync(first, 1) && await NamesAsync(first, 2));

        async Task<bool> NamesAsync(ProcessTests.Run run, int open)
        {
            using HttpResponseMessage answer = await run.Client.GetAsync("/readyz", TestContext.Current.CancellationToken);
            string[] lines = (await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)).Split('\n');
            return lines.Any(line =>
                line.Contains("--requirepass", StringComparison.Ordinal) && line.Contains(nodes.Api(open), StringComparison.Ordinal));
        }
    }
}
