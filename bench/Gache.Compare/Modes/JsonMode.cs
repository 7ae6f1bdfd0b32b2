using System.Globalization;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Measures JSON documents at one node: beside its strings, beside a script on Valkey, and their memory.</summary>
internal static class JsonMode
{
    private const int Keys = 10_000;
    private const int Loaders = 16;
    private const string Increment = "local d = cjson.decode(redis.call('GET', KEYS[1])) d.count = d.count + 1 "
        + "redis.call('SET', KEYS[1], cjson.encode(d)) return d.count";

    private static readonly string Small = DocumentOf(1_000), Large = DocumentOf(100_000);

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        Console.WriteLine($"{bench.Circumstances(options)} {LoadProgram.Clients} clients.");
        var table = new MarkdownTable("what", "measured", "beside", "ratio");
        await MeasureCommandsAsync(bench, options, table, stop).ConfigureAwait(false);
        await MeasureMemoryAsync(bench, options.Items, table, stop).ConfigureAwait(false);
        Console.WriteLine(table);
    }

    /// <summary>Returns a cart of exactly this length. Its counter comes last, so a search must pass all of it.</summary>
    private static string DocumentOf(int bytes)
    {
        string items = string.Join(',', Enumerable.Range(0, bytes / 90).Select(static i =>
            $$"""{"id":{{i}},"name":"article number {{i}}","price":{{i % 90}}.25,"tags":["new","sale"],"ok":true}"""));
        const string End = "\",\"count\":0}";
        return $"{{\"items\":[{items}],\"note\":\"".PadRight(bytes - End.Length, 'x') + End;
    }

    private static async Task MeasureCommandsAsync(Workbench bench, CompareOptions options, MarkdownTable table, CancellationToken stop)
    {
        RedisProgram peer = RedisProgram.FindFirst();
        (MeasuredServer server, int port) = await peer.StartAsync(bench, [], stop).ConfigureAwait(false);
        GacheNodes node = await GacheNodes.StartAsync(bench, "commands", 1, stop).ConfigureAwait(false);
        (string own, string other) = (node.Addresses[0], Workbench.Local(port));
        await FillAsync(own, Keys, static key => ["SET", key, Small], stop).ConfigureAwait(false);
        await FillAsync(own, Keys, static key => ["JSON.SET", $"j{key}", "$", Small], stop).ConfigureAwait(false);
        await FillAsync(own, 1, static _ => ["JSON.SET", "large", "$", Large], stop).ConfigureAwait(false);
        await FillAsync(other, 1, static _ => ["SET", "large", Large], stop).ConfigureAwait(false);

        string[] increment = ["JSON.NUMINCRBY", "large", "$.count", "1"];
        await CompareAsync(
            "`JSON.GET` of 1 kB a second; `GET`", Load(own, "JSON.GET", "jkey:__rand_int__", "$"), Load(own, "GET", "key:__rand_int__"))
            .ConfigureAwait(false);
        await CompareAsync(
            "`JSON.SET` of 1 kB a second; `SET`", Load(own, "JSON.SET", "jkey:__rand_int__", "$", Small),
            Load(own, "SET", "key:__rand_int__", Small)).ConfigureAwait(false);
        await CompareAsync(
            $"`JSON.NUMINCRBY` in 100 kB a second; `cjson` on {peer.Title}", Load(own, increment),
            Load(other, "EVAL", Increment, "1", "large")).ConfigureAwait(false);

        // One command at a time, so that each pays for a whole entry.
        const int Increments = 200;
        using RespConnection connection = await RespConnection.OpenAsync(own, stop).ConfigureAwait(false);
        List<double> totals = [await LogBytesAsync(bench, own, stop).ConfigureAwait(false)];
        while (totals.Count <= options.Rounds)
        {
            for (int i = 0; i < Increments; i++) await connection.AskAsync(increment, stop).ConfigureAwait(false);
            totals.Add(await LogBytesAsync(bench, own, stop).ConfigureAwait(false));
        }

        Spread logged = Spread.Of(totals.Skip(1).Zip(totals, static (after, before) => (after - before) / Increments));
        table.Add("bytes of log for one such `JSON.NUMINCRBY`", logged.Show("0"), "", "");
        server.Kill();
        node.Processes[0].Kill();

        async Task CompareAsync(string title, params RedisBenchmarkLoad[] loads)
        {
            List<double>[] rates = [[], []];
            foreach (RedisBenchmarkLoad load in loads) await load.SendAsync(256, stop).ConfigureAwait(false); // finds the rate
            for (int run = 0; run < 2 * options.Rounds; run++)
                rates[run % 2].Add((await loads[run % 2].RunAsync(options.Duration, stop).ConfigureAwait(false)).PerSecond);

            string ratio = Spread.OfRatios(rates[0], rates[1]).Show("0.00");
            table.Add(title, Spread.Of(rates[0]).Show("0"), Spread.Of(rates[1]).Show("0"), ratio);
        }
    }

    private static async Task MeasureMemoryAsync(Workbench bench, int count, MarkdownTable table, CancellationToken stop)
    {
        GacheNodes node = await GacheNodes.StartAsync(bench, "memory", 1, stop).ConfigureAwait(false);
        long empty = node.Processes[0].ResidentBytes;
        await FillAsync(node.Addresses[0], count, static key => ["JSON.SET", key, "$", Small], stop).ConfigureAwait(false);
        await Task.Delay(TimeSpan.FromSeconds(5), stop).ConfigureAwait(false);
        (double grown, double text) = ((node.Processes[0].ResidentBytes - empty) / 1e6, count * (Small.Length / 1e6));
        table.Add($"resident MB for {count} documents of 1 kB; their text", Show(grown, "0"), Show(text, "0"), Show(grown / text, "0.00"));
    }

    private static RedisBenchmarkLoad Load(string address, params string[] command) =>
        new(RedisBenchmarkLoad.FindTool(), address, new RedisWork(command[0], "", command) { Keys = Keys });

    private static Task FillAsync(string address, int count, Func<string, string[]> commandOf, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, count).Chunk(1 + (count / Loaders)).Select(async numbers =>
        {
            using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
            await connection.RunAllAsync(numbers.Select(RedisWork.KeyOf).Select(commandOf), stop).ConfigureAwait(false);
        }));

    private static async Task<double> LogBytesAsync(Workbench bench, string address, CancellationToken stop)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(400), stop).ConfigureAwait(false); // the exporter keeps its last page for 300 ms
        string page = await bench.Http.GetStringAsync(new Uri($"http://{address}/metrics"), stop).ConfigureAwait(false);
        string line = page.Split('\n').Single(static one => one.StartsWith("gache_disk_wal_write_bytes_total", StringComparison.Ordinal));
        return double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }

    private static string Show(double number, string format) => number.ToString(format, CultureInfo.InvariantCulture);
}
