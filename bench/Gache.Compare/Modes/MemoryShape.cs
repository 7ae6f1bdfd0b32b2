namespace Gache.Compare.Modes;

/// <summary>Data of one shape, for <see cref="MemoryMode"/>.</summary>
/// <param name="Name">Its name in <c>--works</c>.</param>
/// <param name="Title">Its name in the table.</param>
/// <param name="Commands">Returns the commands that store it, given their source of random values.</param>
internal sealed record MemoryShape(string Name, string Title, Func<Random, IEnumerable<string[]>> Commands)
{
    private const long FirstTime = 1_790_000_000_000;

    /// <summary>Shapes that applications often have. The table gives their geometric mean.</summary>
    public static MemoryShape[] Usual { get; } =
    [
        new("sets", "300,000 sets of 20 small numbers", r => Keys(300_000, "SADD", 20, _ => [$"{r.Next(30_000)}"])),
        new("zsets", "200,000 sorted sets of 20 short members, with times as scores", r => Keys(200_000, "ZADD", 20, _ => Timed(r))),
        new("stream", "a stream of a million entries with three short fields", r => Enumerable.Range(0, 1_000_000).Select(_ => Entry(r))),
        new("hashes300", "10,000 hashes of 300 short fields", r => Keys(10_000, "HSET", 300, i => Field(r, i))),
        new("list", "a list of three million items of 30 bytes", r => OneKey(3_000_000, "RPUSH", _ => [Text(r, 30)])),
        new("hashes10", "300,000 hashes of 10 short fields", r => Keys(300_000, "HSET", 10, i => Field(r, i))),
        new("sessions", "500,000 sessions of 200 bytes with an expiry", r => Keys(500_000, "SETEX", 1, _ => ["86400", Text(r, 200)])),
        new("zset", "a sorted set of two million", r => OneKey(2_000_000, "ZADD", i => [$"{r.Next(1_000_000)}", $"player:{i}"])),
        new("hashes1k", "100,000 hashes with a field of 1 kB", r => Keys(100_000, "HSET", 1, _ => ["body", Text(r, 1_000)])),
        new("counters", "a million counters", r => Keys(1_000_000, "INCRBY", 1, _ => [$"{r.Next(1, 100_000)}"])),
    ];

    /// <summary>Other sizes, text in place of numbers and numbers in place of text, and churn.</summary>
    public static MemoryShape[] Others { get; } =
    [
        new("textsets", "100,000 sets of 20 short texts", r => Keys(100_000, "SADD", 20, _ => [Text(r, 10)])),
        new("sets500", "30,000 sets of 500 small numbers", r => Keys(30_000, "SADD", 500, _ => [$"{r.Next(30_000)}"])),
        new("sets1000", "1,000 sets of 1,000 numbers", r => Keys(1_000, "SADD", 1_000, _ => [$"{r.Next(10_000_000)}"])),
        new("set", "a set of a million short texts", r => OneKey(1_000_000, "SADD", _ => [Text(r, 10)])),
        new("zsets120", "10,000 sorted sets of 120 members of 36 bytes", r => Keys(10_000, "ZADD", 120, i => [$"{i}", Text(r, 36)])),
        new("churn", "50,000 sorted sets of 20, after each member was replaced", Churn),
        new("numbers", "30,000 hashes of 100 counters", r => Keys(30_000, "HSET", 100, i => [$"field{i}", $"{r.Next(1_000)}"])),
        new("hashes400", "3,000 hashes of 400 values of 16 bytes", r => Keys(3_000, "HSET", 400, i => [$"field{i}", Text(r, 16)])),
        new("streams", "50,000 streams of 10 entries", r => Enumerable.Range(0, 500_000).Select(i => Entry(r, $"key:{i / 10}"))),
        new("lists", "100,000 lists of 20 short texts", r => Keys(100_000, "RPUSH", 20, _ => [Text(r, 10)])),
        new("idlists", "50,000 lists of 100 numbers", r => Keys(50_000, "RPUSH", 100, _ => [$"{r.Next(10_000_000)}"])),
        new("texts", "a list of three million texts of 10 bytes", r => OneKey(3_000_000, "RPUSH", _ => [Text(r, 10)])),
        new("ids", "a list of three million numbers", r => OneKey(3_000_000, "RPUSH", _ => [$"{r.Next(10_000_000)}"])),
    ];

    private static IEnumerable<string[]> Keys(int keys, string command, int items, Func<int, string[]> item) =>
        Enumerable.Range(0, keys).Select(key => (string[])[command, $"key:{key}", .. Enumerable.Range(0, items).SelectMany(item)]);

    private static IEnumerable<string[]> OneKey(int items, string command, Func<int, string[]> item) =>
        Enumerable.Range(0, items).Chunk(100).Select(some => (string[])[command, "key", .. some.SelectMany(item)]);

    private static IEnumerable<string[]> Churn(Random random) => Enumerable.Range(0, 6)
        .SelectMany(round => Keys(50_000, "ZADD", round == 0 ? 20 : 4, i => [$"{FirstTime + (20 * round) + i}", Text(random, 10)]))
        .SelectMany(static add => (string[][])[add, ["ZREMRANGEBYRANK", add[1], "0", "-21"]]);

    private static string[] Timed(Random random) => [$"{FirstTime + random.Next()}", $"item:{random.Next(100_000)}"];

    private static string[] Field(Random random, int number) => [$"field{number}", Text(random, 10)];

    private static string[] Entry(Random random, string key = "key") =>
        ["XADD", key, "*", "sensor", $"s{random.Next(1_000)}", "value", $"{random.Next(100_000)}", "status", Text(random, 8)];

    private static string Text(Random random, int length) => random.GetString("abcdefghijklmnopqrstuvwxyz", length);
}
