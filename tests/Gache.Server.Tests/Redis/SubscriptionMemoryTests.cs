using System.Collections;
using System.Text;
using Gache.Commands.Channels;
using Gache.EndToEnd.Harness;
using Gache.Node.Channels;
using Gache.Primitives;
using Gache.Server.Hosting;
using Gache.Server.Options;
using Gache.Store;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The number of subscriptions follows the node's memory (P10).</summary>
public sealed class SubscriptionMemoryTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_of_4_GiB_has_memory_for_a_million_channels_and_50_000_patterns(bool isContainer)
    {
        MemoryPlan plan = MemoryPlan.Of(4L << 30, CommandLine.Read([], new Hashtable(), "1.2.3").Options!, isContainer);
        var requests = new ByteBudget(plan.RequestBytes);
        var connections = new ByteBudget(plan.ConnectionHeapBytes);
        var budget = new SubscriptionBudget(requests, connections.Part(MemoryBudgets.BorrowedConnections));
        int channel = BytesOf(TopicKind.Channel, $"devices/{Guid.Empty}");
        int pattern = BytesOf(TopicKind.Pattern, $"devices/{Guid.Empty}/*/set");
        int[] all = [.. Enumerable.Repeat(channel, 1_000_000), .. Enumerable.Repeat(pattern, 50_000)];

        Assert.True(Array.TrueForAll(all, bytes => budget.TryTake(bytes)));
        foreach (int bytes in all) budget.Return(bytes);
        Assert.Equal((0, 0), (requests.Taken, connections.Taken));

        static int BytesOf(TopicKind kind, string name) =>
            new Subscription(
                new(static () => { }), Topics.Of(kind, Encoding.ASCII.GetBytes(name), Scope.Ordinary), [default, default, default]).Bytes;
    }

    [Fact]
    public void An_application_leaves_half_of_the_memory_to_the_others()
    {
        var budget = new SubscriptionBudget(new ByteBudget(0), new ByteBudget(1_000));
        (Scope shop, Scope blog) = (Scope.Of(1), Scope.Of(2));
        Assert.Equal((true, false, true), (budget.TryTake(500, shop), budget.TryTake(1, shop), budget.TryTake(300, blog)));
        budget.Return(100, shop);
        Assert.Equal((true, false, true), (budget.TryTake(100, shop), budget.TryTake(1, shop), budget.TryTake(200, Scope.Ordinary)));
    }

    [Fact]
    public async Task A_connection_gets_the_memory_that_subscriptions_have_returned()
    {
        await using TestNode node = await TestNode.StartAsync(
            static settings => settings with { ConnectionMemory = new ByteBudget(2 * MemoryPlan.HeapOfConnection(settings.BufferBytes)) });
        var budget = new SubscriptionBudget(new ByteBudget(0), node.Host.Parts.SpareMemory);
        long half = node.Host.Settings.ConnectionMemory!.LimitBytes / 2;
        Assert.True(budget.TryTake(half));
        Assert.False(budget.TryTake(100));

        using RespClient first = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await first.AskAsync("SET", "k", "v"));
        Assert.Contains("limit is about 1.", $"{node.Host.Parts.Connections.Alarm}", StringComparison.Ordinal);
        Assert.Equal(503, (await node.AskAsync("GET", "/key/k")).Status);
        budget.Return(half);
        Assert.Equal(200, (await node.AskAsync("GET", "/key/k")).Status);
        await Polling.UntilAsync(() => node.Host.Settings.ConnectionMemory.Taken == half);
    }
}
