using Gache.Compare.Loads;

namespace Gache.Compare.Neighbours;

/// <summary>An application that asks much. Each connection sends its pipeline, reads all replies, and starts again.</summary>
/// <param name="Name">Its name in <c>--works</c> and in the table.</param>
/// <param name="Connections">The number of its connections.</param>
/// <param name="Depth">The number of commands in a pipeline.</param>
/// <param name="CommandOf">Returns the command for a connection's number and a position in its pipeline.</param>
internal sealed record Neighbour(string Name, int Connections, int Depth, Func<int, int, string[]> CommandOf)
{
    /// <summary>A script that computes for a millisecond, and then writes its key.</summary>
    public const string MillisecondScript = "local deadline = os.clock() + 0.001 redis.call('GET', KEYS[1]) "
        + "repeat local sum = 0 for n = 1, 2000 do sum = sum + n end until os.clock() >= deadline return redis.call('INCR', KEYS[1])";

    /// <summary>A script that reads its key for as many seconds as its argument says.</summary>
    public const string ReportScript = "local stop = os.clock() + ARGV[1] repeat redis.call('GET', KEYS[1]) until os.clock() >= stop";

    private static readonly Neighbour DeepWrites = new("deep-writes", 50, 1_000, static (c, i) => ["SET", $"w:{c}:{i}", LoadProgram.Value]);

    /// <summary>All neighbours, in the order of the table.</summary>
    public static IReadOnlyList<Neighbour> All { get; } =
    [
        new("idle", 0, 0, static (_, _) => []),
        DeepWrites,
        new("deep-hsets", 50, 1_000, static (c, i) => ["HSET", $"wh:{c}:{i}", "f", LoadProgram.Value]),
        new("deep-reads", 50, 1_000, static (c, i) => ["EXISTS", $"w:{c}:{i}"]) { SetUp = DeepWrites.Pipelines.SelectMany(static p => p) },
        new("deep-scripts", 50, 16, static (c, _) => ["EVAL", MillisecondScript, "1", $"n:{c}"]),

        // Without ASYNC, the reply waits until all keys are deleted. So the round covers the whole sweep.
        new("flush", 1, 2, static (_, i) => i == 0 ? ["SELECT", "1"] : ["FLUSHDB"]) { SetUp = FillCache(), RunsOnce = true },
        new("long-script", 1, 1, static (_, _) => ["EVAL", ReportScript, "1", "report", "0.2"]),
        new("endless-script", 1, 1, static (_, _) => ["EVAL", ReportScript, "1", "report", "6"]),
        new("large-hash", 1, 1, static (_, _) => ["HGETALL", "large"]) { SetUp = FillHash("large", 1_000_000) },
        new("medium-hash", 1, 1, static (_, _) => ["HGETALL", "medium"]) { SetUp = FillHash("medium", 100_000) },
        new("small-hash", 1, 1, static (_, _) => ["HGETALL", "small"]) { SetUp = FillHash("small", 10_000) },
    ];

    /// <summary>The commands that store its data. Their replies must be short.</summary>
    public IEnumerable<string[]> SetUp { get; init; } = [];

    /// <summary>True if it destroys its data, as a flush does. Then each round sets the data up, and sends the pipeline once.</summary>
    public bool RunsOnce { get; init; }

    /// <summary>True if the bystander is at all nodes, and each round sends the load to the next one.</summary>
    public bool VisitsAllNodes => Connections == 1;

    /// <summary>The commands of each connection.</summary>
    public IEnumerable<IEnumerable<string[]>> Pipelines =>
        Enumerable.Range(0, Connections).Select(c => Enumerable.Range(0, Depth).Select(i => CommandOf(c, i)));

    private static IEnumerable<string[]> FillHash(string key, int fields) => Enumerable.Range(0, fields).Chunk(500)
        .Select(part => (string[])["HSET", key, .. part.SelectMany(static i => (string[])[$"order:{i}", $"paid:{i}"])]);

    /// <summary>Returns the commands that store a million keys in database 1.</summary>
    private static IEnumerable<string[]> FillCache()
    {
        yield return ["SELECT", "1"];
        for (int first = 0; first < 1_000_000; first += 500)
            yield return ["MSET", .. Enumerable.Range(first, 500).SelectMany(static i => (string[])[$"page:{i}", "x"])];
    }
}
