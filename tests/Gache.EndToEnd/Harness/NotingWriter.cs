using System.Globalization;

namespace Gache.EndToEnd.Harness;

/// <summary>Adds a number to a key of each type, in one transaction.</summary>
internal sealed class NotingWriter(Node node, string tag) : IDisposable
{
    private readonly RedisCaller caller = new(node, null);
    private readonly List<(DateTimeOffset Began, DateTimeOffset? Acknowledged)> notes = [];

    public int Count => notes.Count;

    public async Task<bool> WriteAsync()
    {
        if (!await caller.TryConnectAsync()) return false;
        (int n, DateTimeOffset began) = (notes.Count, DateTimeOffset.UtcNow);
        string[] replies = await caller.AskAsync(
            "MULTI", $"APPEND {tag}t x", $"HSET {tag}h {n} 1", $"RPUSH {tag}l {n}", $"SADD {tag}s {n}", $"ZADD {tag}z 1 {n}",
            $"XADD {tag}x * n {n}", "EXEC");
        bool isAcknowledged = replies[^1][0] == '[';
        notes.Add((began, isAcknowledged ? DateTimeOffset.UtcNow : null));
        return isAcknowledged;
    }

    /// <summary>A state must have each transaction that was acknowledged by one time, and none that began after another.</summary>
    public async Task CheckAsync(RespClient redis, DateTimeOffset least, DateTimeOffset moment)
    {
        string list = await redis.AskLineAsync($"LRANGE {tag}l 0 -1");
        string[] numbers = list.Split(['[', ']', '"', ' '], StringSplitOptions.RemoveEmptyEntries);
        HashSet<int> there = [.. numbers.Select(static number => int.Parse(number, CultureInfo.InvariantCulture))];
        string[] sizes = await redis.AskLinesAsync($"STRLEN {tag}t", $"HLEN {tag}h", $"SCARD {tag}s", $"ZCARD {tag}z", $"XLEN {tag}x");
        Assert.All(sizes, size => Assert.Equal($":{there.Count}", size));
        foreach ((int n, (DateTimeOffset began, DateTimeOffset? acknowledged)) in notes.Index())
        {
            bool isWrong = there.Contains(n) ? began > moment : acknowledged <= least;
            if (isWrong) Assert.Fail($"{moment:O} is wrong about {tag} {n}, which began at {began:O} and ended at {acknowledged:O}");
        }
    }

    public void Dispose() => caller.Dispose();
}
