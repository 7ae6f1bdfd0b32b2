using System.Collections.Concurrent;
using System.Globalization;

namespace Gache.EndToEnd.Harness;

/// <summary>One collection of each type, in one slot. Each transaction adds the same number to all, so they must always agree.</summary>
/// <param name="tag">The tag of the keys, without braces.</param>
/// <param name="token">The token to log in with; null for none.</param>
internal sealed class GrowingCollections(string tag, string? token)
{
    private const int FirstNumbers = 300; // far beyond the packed form

    private readonly ConcurrentQueue<int> acknowledged = new();
    private int numbers;

    /// <summary>Creates the collections. The hash gets a time to live, and the stream a group with a pending entry.</summary>
    public static async Task<GrowingCollections> CreateAsync(Node node, string tag = "collections", string? token = null)
    {
        var created = new GrowingCollections(tag, token);
        using var caller = new RedisCaller(node, token);
        await Wait.UntilAsync("the collections are created", () => created.TryAddAsync(caller, FirstNumbers));
        await caller.RepeatAsync($"EXPIRE {{{tag}}}hash 86400", $"XGROUP CREATE {{{tag}}}stream g 0");
        await caller.RepeatAsync($"XCLAIM {{{tag}}}stream g worker 0 0-1 FORCE");
        return created;
    }

    /// <summary>Adds new numbers in one transaction. Returns false if it is not acknowledged.</summary>
    public async Task<bool> TryAddAsync(RedisCaller caller, int count = 1)
    {
        if (!await caller.TryConnectAsync()) return false;
        int[] added = [.. Enumerable.Range(Interlocked.Add(ref numbers, count) - count, count)];
        string[] replies = await caller.AskAsync(["MULTI", .. added.SelectMany(AdditionsOf), "EXEC"]);
        if (replies.Any(static reply => RedisCaller.IsRefusal(reply) || RedisCaller.IsUnknown(reply))) return false;
        Assert.Matches(@"^\[(:\d+ :1 :1 :1 ""0-\d+"" ?)+\]$", replies[^1]);
        foreach (int number in added) acknowledged.Enqueue(number);
        return true;
    }

    /// <summary>Checks that a node has the acknowledged numbers once in each collection, and that it can add more.</summary>
    public async Task VerifyAsync(Node node)
    {
        using var caller = new RedisCaller(node, token);
        await Wait.UntilAsync($"{node.Name} adds to the collections", () => TryAddAsync(caller));
        string[] replies = await caller.RepeatAsync(
            $"LRANGE {{{tag}}}list 0 -1", $"HKEYS {{{tag}}}hash", $"SMEMBERS {{{tag}}}set", $"ZRANGE {{{tag}}}zset 0 -1",
            $"XRANGE {{{tag}}}stream - +", $"XPENDING {{{tag}}}stream g", $"TTL {{{tag}}}hash");
        int[] list = NumbersIn(replies[0]);
        Assert.Empty(acknowledged.Except(list));
        Assert.Equal(list, NumbersIn(replies[1]));
        Assert.Equal(list.Order(), NumbersIn(replies[2]).Order());
        Assert.Equal(list.Order(), NumbersIn(replies[3]));
        Assert.Equal(list, NumbersIn(replies[4]));
        Assert.Equal("[:1 \"0-1\" \"0-1\" [[\"worker\" \"1\"]]]", replies[5]);
        Assert.InRange(int.Parse(replies[6][1..], CultureInfo.InvariantCulture), 80_000, 86_400);
    }

    private static int[] NumbersIn(string reply) => [.. reply.Split('"')
        .Where(static part => part.Length > 0 && part.All(char.IsAsciiDigit))
        .Select(static part => int.Parse(part, CultureInfo.InvariantCulture))];

    private string[] AdditionsOf(int number) =>
    [
        $"RPUSH {{{tag}}}list {number}", $"HSET {{{tag}}}hash {number} v", $"SADD {{{tag}}}set {number}",
        $"ZADD {{{tag}}}zset {number} {number}", $"XADD {{{tag}}}stream 0-* n {number}",
    ];
}
