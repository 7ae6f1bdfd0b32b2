using System.Diagnostics;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using static System.FormattableString;

namespace Gache.Compare.Search;

/// <summary>Measures search: the build of an index, tag queries, indexed writes and vectors at one node, broad queries at three.</summary>
internal static class SearchMode
{
    private const int Hits = 10;
    private const int DocumentsPerVector = 20;
    private const int States = 5;
    private const int Words = 5_003;
    private const string Index = "orders";
    private const string Indexed = "doc:";
    private const string Outside = "out:";

    private static readonly string[] Create = ($"FT.CREATE {Index} ON JSON PREFIX 1 {Indexed} SCHEMA $.customer AS customer TAG "
        + "$.state AS state TAG $.total AS total NUMERIC SORTABLE $.placed AS placed NUMERIC $.note AS note TEXT").Split(' ');

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        options.CheckWorks(["build", "writes", "broad", "vectors"]);
        string circumstances = bench.Circumstances(options);
        var table = new MarkdownTable("what", "measured", "relative to", "ratio");
        int few = options.Items / 10 / Hits * Hits, many = few * 10;
        using (SearchNode small = await SearchNode.StartAsync(bench, "small", stop).ConfigureAwait(false))
        {
            await FillAsync(small, Indexed, few).ConfigureAwait(false);
            await FillAsync(small, Outside, few).ConfigureAwait(false);
            await BuildAsync(small, few).ConfigureAwait(false);
            if (Wants("build"))
            {
                using SearchNode large = await SearchNode.StartAsync(bench, "large", stop).ConfigureAwait(false);
                await MeasureBuildAsync(large, many, table).ConfigureAwait(false);
                await MeasureQueriesAsync(large, many, small, few, options, table).ConfigureAwait(false);
            }

            if (Wants("writes"))
            {
                using SearchNode plain = await SearchNode.StartAsync(bench, "plain", stop).ConfigureAwait(false);
                await FillAsync(plain, Indexed, few).ConfigureAwait(false);
                await FillAsync(plain, Outside, few).ConfigureAwait(false);
                await MeasureWritesAsync(small, plain, few, depth: 1, options, table).ConfigureAwait(false);
                await MeasureWritesAsync(small, plain, few, depth: 16, options, table).ConfigureAwait(false);
            }
        }

        if (Wants("broad"))
        {
            using SearchNode shard = await SearchNode.StartAsync(bench, "three", stop, count: 3).ConfigureAwait(false);
            await MeasureBroadQueriesAsync(shard, many, options, table).ConfigureAwait(false);
        }

        if (Wants("vectors"))
        {
            using SearchNode vectors = await SearchNode.StartAsync(bench, "vectors", stop).ConfigureAwait(false);
            await new VectorTrial(vectors, many / DocumentsPerVector).MeasureAsync(options, table).ConfigureAwait(false);
        }

        Console.WriteLine($"{circumstances}\n\n{table}");

        bool Wants(string work) => options.Works?.Contains(work) ?? true;
    }

    /// <summary>Returns the figures of each trial. Each round begins with another trial, and the first round only warms up.</summary>
    public static async Task<List<double>[]> InterleaveAsync(CompareOptions options, params Func<TimeSpan, Task<double>>[] trials)
    {
        foreach (Func<TimeSpan, Task<double>> trial in trials) await trial(options.Duration / 2).ConfigureAwait(false);
        List<double>[] figures = Array.ConvertAll(trials, static _ => new List<double>());
        for (int turn = 0; turn < options.Rounds * trials.Length; turn++)
        {
            int next = (turn + (turn / trials.Length)) % trials.Length;
            figures[next].Add(await trials[next](options.Duration).ConfigureAwait(false));
        }

        return figures;
    }

    /// <summary>Repeats a call for some time, and returns its mean in milliseconds.</summary>
    public static async Task<double> TimeAsync(TimeSpan duration, Func<Task> call)
    {
        long began = Stopwatch.GetTimestamp(), count = 0;
        for (; count == 0 || Stopwatch.GetElapsedTime(began) < duration; count++) await call().ConfigureAwait(false);
        return Stopwatch.GetElapsedTime(began).TotalMilliseconds / count;
    }

    /// <summary>Returns the cells of a row that compares two figures.</summary>
    public static string[] Row(string title, List<double> figures, string baseTitle, List<double> bases, string format) =>
    [
        title, Spread.Of(figures).Show(format), $"{baseTitle}: {Spread.Of(bases).ShowMedian(format)}",
        Spread.OfRatios(figures, bases).Show("0.00"),
    ];

    /// <summary>Returns a document with five fields. Among <paramref name="count"/> documents, each customer has ten.</summary>
    private static string DocumentOf(long number, int count) => Invariant(
        $$"""{"customer":"c{{number % (count / Hits)}}","state":"s{{number % States}}","total":{{number * 31 % 9_973}},""")
        + Invariant($"\"placed\":{number},")
        + Invariant($"\"note\":\"parcel w{number % Words} w{number * 7 % Words} w{number * 13 % Words} w{number / 3 % Words}\"}}");

    private static Task FillAsync(SearchNode node, string prefix, int count) =>
        node.FillAsync(count, number => ["JSON.SET", $"{prefix}{number}", "$", DocumentOf(number, count)]);

    private static async Task BuildAsync(SearchNode node, int count)
    {
        await node.AskAsync(Create, "+OK").ConfigureAwait(false);
        await node.AwaitIndexAsync(Index, count).ConfigureAwait(false);
    }

    private static async Task MeasureBuildAsync(SearchNode node, int count, MarkdownTable table)
    {
        Console.Error.WriteLine("bench/compare: the build of an index");
        await FillAsync(node, Indexed, count).ConfigureAwait(false);
        long dataBytes = await node.UsedBytesAsync().ConfigureAwait(false), began = Stopwatch.GetTimestamp();
        List<double> waits = await node.ProbeAsync(BuildAsync(node, count)).ConfigureAwait(false);
        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        table.Add(Invariant($"one build of an index of {count:N0} documents with five fields, s"), Invariant($"{seconds:0.0}"), "", "");
        table.Add("the longest `SET` beside it, ms", Invariant($"{waits[^1]:0.0}"), "", "");
        long indexBytes = await node.UsedBytesAsync().ConfigureAwait(false) - dataBytes;
        table.Add("its memory, bytes a document", Invariant($"{indexBytes / count}"), Invariant($"the data: {dataBytes / count}"), "");
    }

    private static async Task MeasureQueriesAsync(
        SearchNode large, int many, SearchNode small, int few, CompareOptions options, MarkdownTable table)
    {
        Console.Error.WriteLine("bench/compare: tag queries");
        await large.FillAsync(few, number => ["SET", $"text:{number}", DocumentOf(number, many)]).ConfigureAwait(false);
        List<double>[] times = await InterleaveAsync(
            options,
            duration => TimeAsync(duration, () => FindAsync(large, many)),
            duration => TimeAsync(duration, GetAsync),
            duration => TimeAsync(duration, () => FindAsync(small, few))).ConfigureAwait(false);
        table.Add(Row("a tag query with ten hits, one client, ms", times[0], "`MGET` of ten", times[1], "0.000"));
        table.Add(Row("the same", times[0], Invariant($"in {few:N0} documents"), times[2], "0.000"));

        Task GetAsync() =>
            large.AskAsync(["MGET", .. Enumerable.Range(0, Hits).Select(_ => $"text:{Random.Shared.Next(few)}")], $"*{Hits}");

        static Task FindAsync(SearchNode node, int count) =>
            node.AskAsync(["FT.SEARCH", Index, $"@customer:{{c{Random.Shared.Next(count / Hits)}}}"], $"*{1 + (2 * Hits)}\r\n:{Hits}\r\n");
    }

    private static async Task MeasureBroadQueriesAsync(SearchNode shard, int count, CompareOptions options, MarkdownTable table)
    {
        Console.Error.WriteLine("bench/compare: broad queries at three nodes");
        await FillAsync(shard, Indexed, count).ConfigureAwait(false);
        await BuildAsync(shard, count).ConfigureAwait(false);
        (string Command, string Query, int Rows, int Total)[] queries =
        [
            ("FT.SEARCH", "* LIMIT 0 10", 2 * Hits, count),
            ("FT.SEARCH", "@state:{s1}", 2 * Hits, count / States),
            ("FT.SEARCH", "@state:{s1} SORTBY total", 2 * Hits, count / States),
            ("FT.SEARCH", "parcel", 2 * Hits, count),
            ("FT.AGGREGATE", "* GROUPBY 1 @state REDUCE COUNT 0", States, States),
        ];
        foreach ((string command, string query, int rows, int total) in queries)
        {
            string[] args = [command, Index, .. query.Split(' ')];
            List<double>[] times = await InterleaveAsync(
                options,
                duration => RepeatAsync(duration, client: 0),
                duration => shard.P99Async(Task.WhenAll(RepeatAsync(duration, client: 0), RepeatAsync(duration, client: 2))),
                duration => shard.P99Async(Task.Delay(duration))).ConfigureAwait(false);
            table.Add($"three nodes: `{command} {query}`, ms", Spread.Of(times[0]).Show("0.00"), "", "");
            table.Add(Row("p99 of a lock beside two such clients, ms", times[1], "alone", times[2], "0.00"));

            Task<double> RepeatAsync(TimeSpan duration, int client) =>
                TimeAsync(duration, () => shard.AskAsync(args, $"*{1 + rows}\r\n:{total}\r\n", client));
        }
    }

    private static async Task MeasureWritesAsync(
        SearchNode indexed, SearchNode plain, int count, int depth, CompareOptions options, MarkdownTable table)
    {
        Console.Error.WriteLine($"bench/compare: writes in pipelines of {depth}");
        Func<TimeSpan, Task<double>> ofIndexed = Trial(indexed, Indexed), ofPlain = Trial(plain, Indexed);
        List<double>[] rates = await InterleaveAsync(options, ofIndexed, Trial(indexed, Outside), ofPlain).ConfigureAwait(false);
        List<double>[] waits = await InterleaveAsync(
            options,
            duration => indexed.P99Async(ofIndexed(duration)),
            duration => plain.P99Async(ofPlain(duration)),
            duration => indexed.P99Async(ofIndexed(duration), ["FT.SEARCH", Index, "*", "LIMIT", "0", "0"], $"*1\r\n:{count}\r\n"))
            .ConfigureAwait(false);
        string title = $"indexed `JSON.SET`s a second, {SearchNode.Writers} clients, pipelines of {depth}";
        table.Add(Row(title, rates[0], "no index", rates[2], "N0"));
        table.Add(Row("the same outside the index", rates[1], "no index", rates[2], "N0"));
        table.Add(Row("p99 of a lock beside the indexed writes, ms", waits[0], "no index", waits[1], "0.00"));
        table.Add("p99 of a search beside them, ms", Spread.Of(waits[2]).Show("0.00"), "", "");

        Func<TimeSpan, Task<double>> Trial(SearchNode node, string prefix)
        {
            // A key alternates between two documents, so each write changes all five fields.
            IEnumerable<string[]> commands = Enumerable.Range(0, 2 * count).Select(string[] (number) =>
                ["JSON.SET", $"{prefix}{number % count}", "$", DocumentOf((number % count) + (2 * depth) + (number / count), count)]);
            byte[][] pipelines = [.. commands.Chunk(depth).Where(some => some.Length == depth).Select(SearchNode.Encode)];
            long sent = 0;
            return async duration =>
            {
                long began = Stopwatch.GetTimestamp();
                long writes = await node.WriteAsync(Next, depth, duration).ConfigureAwait(false);
                if (node == indexed) await node.AwaitIndexAsync(Index, count).ConfigureAwait(false); // postponed work counts, too
                return writes / Stopwatch.GetElapsedTime(began).TotalSeconds;
            };

            byte[] Next() => pipelines[Interlocked.Increment(ref sent) % pipelines.Length];
        }
    }
}
