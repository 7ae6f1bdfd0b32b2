namespace Gache.Outside;

/// <summary>Sends the same small and large flushes to gache and to a real <c>redis-server</c>, also in transactions.</summary>
public sealed class FlushComparisonTests
{
    /// <summary>A flush of so many keys leaves tombstones.</summary>
    private const int ManyKeys = 4_200;

    private static readonly string[] Keys = ["k0", "k1", "k2", "{k0}a", "{k0}b"];
    private static readonly string[] Fill = ["MSET", .. Enumerable.Range(0, ManyKeys).SelectMany(static i => (string[])[$"k{i}", "1"])];

    private int queuedLeft = -1; // outside a transaction

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public Task Commands_around_flushes_are_answered_as_a_real_server_does(int seed) =>
        RedisComparison.RunAsync(seed, Next, static (_, reply) => reply);

    private string[] Next(Random random)
    {
        if (queuedLeft >= 0 && queuedLeft-- == 0) return ["EXEC"];
        if (queuedLeft < 0 && random.Next(10) == 0)
        {
            queuedLeft = random.Next(1, 12);
            return ["MULTI"];
        }

        string key = Pick(Keys);
        return random.Next(24) switch
        {
            0 => [Pick("FLUSHDB", "FLUSHDB", "FLUSHALL"), .. random.GetItems(["ASYNC", "ASYNC", "sync", "now"], random.Next(2))],
            1 when random.Next(12) == 0 => Fill,
            2 => ["SELECT", Pick("0", "0", "1")],
            3 or 4 => ["SET", key, Pick("1", new string('v', 3_000)), .. random.GetItems(["NX", "XX", "GET"], random.Next(2))],
            5 or 6 => ["RPUSH", key, .. Enumerable.Repeat(new string('e', 100), random.Next(1, 150))],
            7 => ["HSET", key, Pick("a", "b"), "1"],
            8 => ["RENAME", key, Pick(Keys)],
            9 => ["MOVE", key, Pick("0", "1")],
            10 => ["COPY", key, $"{key}copy", "DB", Pick("0", "1"), "REPLACE"],
            11 => ["EXPIRE", key, "100000"],
            < 16 => ["DBSIZE"],
            _ => [Pick("GET", "INCR", "DEL", "EXISTS", "TYPE", "LLEN", "LPOP", "HLEN", "PERSIST"), key],
        };

        string Pick(params string[] from) => from[random.Next(from.Length)];
    }
}
