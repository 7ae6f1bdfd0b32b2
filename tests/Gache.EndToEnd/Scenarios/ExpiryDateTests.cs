using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>A date of expiry is a date: the time in which no node runs counts for it.</summary>
public sealed class ExpiryDateTests
{
    private const long Soon = 2_000;
    private const long Hour = 3_600_000;
    private const long ClockSteps = 50; // a node may read its clock a little before it runs a command

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Keys_whose_date_passes_while_all_nodes_are_down_are_never_seen_again(int size)
    {
        await using Shard shard = await Shard.StartAsync(size);
        using var client = new RedisCaller(shard.Nodes[^1]);
        long soon = Now + Soon, later = Now + Hour;
        await client.RepeatAsync(
            $"SET token v PXAT {soon}", "HSET offer price 1", $"PEXPIREAT offer {soon}", "SET kept v", $"PEXPIREAT kept {later}",
            "SET counter 1", $"PEXPIREAT counter {soon}");
        await Task.WhenAll(shard.Nodes.Select(static node => node.Process.KillAsync()));
        long killed = Now;
        await Wait.UntilAsync("the date has passed", () => Now > Math.Max(soon, killed + (2 * ClockSteps)));

        // The client does not wait until the nodes are ready. The very first answer must be right.
        foreach (Node node in shard.Nodes) node.Start();
        Assert.Equal(["nil", "[]", ":-2"], await client.RepeatAsync("GET token", "HGETALL offer", "PTTL counter"));
        long before = Now;
        long left = long.Parse((await client.RepeatAsync("PTTL kept"))[0][1..], CultureInfo.InvariantCulture);
        Assert.InRange(left, later - Now - ClockSteps, later - before + ClockSteps);
        Assert.Null(await shard.ReadAsync(shard.First, "token"));
        Assert.Equal("v", await shard.ReadAsync(shard.First, "kept"));
    }
}
