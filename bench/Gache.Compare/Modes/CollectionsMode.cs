using System.Buffers.Text;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Gache.Bench.Keys;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Measures what many items cost a collection in speed and memory, and the way to a blocked client.</summary>
internal static class CollectionsMode
{
    private const int Clients = 64;
    private const int FewItems = 1_000;
    private const int ItemsToPop = 200_000; // for each second
    private const int ItemsOfMemory = 1_000_000;
    private const int Blocked = 10_000;
    private const int Pushes = 500;

    /// <summary>Each command gets other digits in place of these.</summary>
    private const string Number = "000000000000";

    private const string Name = $"item{Number}";

    // A stream has no command that adds many entries.
    private const string AddEntries = "for i = 1, #ARGV do redis.call('XADD', KEYS[1], '*', 'field', ARGV[i]) end";

    private static readonly string Value = new('v', 100);

    private static readonly Kind[] Types =
    [
        new("hash", ["HSET", "KEY"], [Name, Value], [["HSET", "KEY", Name, Value]]),
        new("list", ["RPUSH", "KEY"], [Value], [["LPUSH", "KEY", Value], ["RPOP", "KEY"]]),
        new("set", ["SADD", "KEY"], [Name], [["SADD", "KEY", Name]]),
        new("sorted set", ["ZADD", "KEY"], [Number, Name], [["ZADD", "KEY", Number, Name]]),
        new("stream", ["EVAL", AddEntries, "1", "KEY"], [Value], [["XADD", "KEY", "*", "field", Value]]),
    ];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        Console.WriteLine(bench.Circumstances(options));
        RedisProgram peer = RedisProgram.FindFirst();
        CompareOptions some = options with { Only = [Contestants.One, Contestants.Three, peer.Name] };
        var contestants = new Contestants(bench, some, new KeySpace("gache:8000", "", Value.Length), FewItems);
        Dictionary<string, WireSubject> subjects =
            (await contestants.StartAsync(stop).ConfigureAwait(false)).Cast<WireSubject>().ToDictionary(static one => one.Name);
        string gache = subjects[Contestants.One].Addresses[0], redis = subjects[peer.Name].Addresses[0];
        List<double> delays = await WakeAsync(subjects[Contestants.Three].Addresses, stop).ConfigureAwait(false);
        Console.WriteLine($"ms from a push to a client at another node, beside {Blocked} blocked ones: {Spread.Of(delays).Show("0.0")}\n");

        var speeds = new MarkdownTable("command", $"with {options.MostKeys} items, by that with few");
        var sizes = new MarkdownTable("type", "bytes of an item", $"by {peer.Title}", "slowest SET while the large one is deleted, ms");
        foreach (Kind type in Types)
        {
            double theirs = await MeasureMemoryAsync(redis, type, stop).ConfigureAwait(false);
            await FillAsync(redis, type, "large", 0, stop).ConfigureAwait(false);
            double ours = await MeasureMemoryAsync(gache, type, stop).ConfigureAwait(false);
            await FillAsync(gache, type, "large", options.MostKeys, stop).ConfigureAwait(false);
            foreach (string[] command in type.Commands)
            {
                int few = command[0] == "RPOP" ? (int)(ItemsToPop * options.Duration.TotalSeconds) : FewItems;
                (string Key, List<double> Rates)[] cases = [("few", []), ("large", [])];
                for (int turn = 0; turn < options.Rounds * cases.Length; turn++)
                {
                    (string key, List<double> rates) = cases[(turn + (turn / cases.Length)) % cases.Length];
                    if (key == "few") await FillAsync(gache, type, key, few, stop).ConfigureAwait(false);
                    rates.Add(await MeasureAsync(gache, Template.Of(command, key), options.Duration, stop).ConfigureAwait(false));
                }

                speeds.Add(command[0], Ratio(cases[1].Rates, cases[0].Rates));
            }

            double slowest = await DeleteLargeAsync(gache, stop).ConfigureAwait(false);
            sizes.Add(type.Name, Show(ours, "0"), Show(ours / theirs, "0.00"), Show(slowest, "0"));
        }

        Console.WriteLine(speeds);
        Console.WriteLine(sizes);
    }

    private static string Show(double number, string format) => number.ToString(format, CultureInfo.InvariantCulture);

    private static string Ratio(List<double> rates, List<double> others) =>
        Spread.Of(rates.Zip(others, static (mine, theirs) => mine / theirs)).Show("0.00");

    /// <summary>Replaces a key by a collection of this many items.</summary>
    private static async Task FillAsync(string address, Kind type, string key, int items, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        await connection.AskAsync(["DEL", key], stop).ConfigureAwait(false);
        var adding = Template.Of([.. type.Adding, .. Enumerable.Repeat(type.Item, FewItems).SelectMany(static item => item)], key);
        for (int added = 0; added < items; added += FewItems)
        {
            await connection.SendAsync(adding.Next(), stop).ConfigureAwait(false);
            await connection.ReceiveAsync(stop).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the bytes that an item takes, as <c>INFO</c> tells them.</summary>
    private static async Task<double> MeasureMemoryAsync(string address, Kind type, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        await FillAsync(address, type, "large", ItemsOfMemory, stop).ConfigureAwait(false);
        await Task.Delay(TimeSpan.FromSeconds(2), stop).ConfigureAwait(false); // for snapshots and rewrites, which hold memory
        long before = await connection.ReadInfoAsync("memory", "used_memory", stop).ConfigureAwait(false);
        await DeleteLargeAsync(address, stop).ConfigureAwait(false);
        return (before - await connection.ReadInfoAsync("memory", "used_memory", stop).ConfigureAwait(false)) / (double)ItemsOfMemory;
    }

    /// <summary>Deletes the large collection, and sets a key until the memory stops shrinking. Returns the slowest SET in ms.</summary>
    private static async Task<double> DeleteLargeAsync(string address, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
        await connection.AskAsync(["DEL", "large"], stop).ConfigureAwait(false);
        double slowest = 0;
        for (long before = long.MaxValue, now = before - 1; now < before;)
        {
            for (var period = Stopwatch.StartNew(); period.ElapsedMilliseconds < 500;)
            {
                long began = Stopwatch.GetTimestamp();
                await connection.AskAsync(["SET", "other", "value"], stop).ConfigureAwait(false);
                slowest = Math.Max(slowest, Stopwatch.GetElapsedTime(began).TotalMilliseconds);
            }

            (before, now) = (now, await connection.ReadInfoAsync("memory", "used_memory", stop).ConfigureAwait(false) >> 20);
        }

        return slowest;
    }

    private static async Task<double> MeasureAsync(string address, Template command, TimeSpan duration, CancellationToken stop)
    {
        var clock = Stopwatch.StartNew();
        long[] done = await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => SendAsync(command.Copy()))).ConfigureAwait(false);
        return done.Sum() / clock.Elapsed.TotalSeconds;

        async Task<long> SendAsync(Template own)
        {
            using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
            long sent = 0;
            for (; clock.Elapsed < duration; sent++)
            {
                await connection.SendAsync(own.Next(), stop).ConfigureAwait(false);
                ReadOnlyMemory<byte> reply = await connection.ReceiveAsync(stop).ConfigureAwait(false);
                if (reply.Span.StartsWith("$-1"u8)) throw new CompareException($"{address} has no more items to pop");
            }

            return sent;
        }
    }

    /// <summary>Pushes at one node to a client that is blocked at another. Returns the milliseconds until it had each item.</summary>
    private static async Task<List<double>> WakeAsync(IReadOnlyList<string> nodes, CancellationToken stop)
    {
        using RespConnection producer = await RespConnection.OpenAsync(nodes[0], stop).ConfigureAwait(false);
        List<RespConnection> blocked = [];
        List<double> delays = [];
        try
        {
            while (blocked.Count <= Blocked)
            {
                blocked.Add(await RespConnection.OpenAsync(nodes[^1], stop).ConfigureAwait(false));
                await blocked[^1].SendAsync(Template.Of(["BLPOP", "KEY", "0"], $"queue{blocked.Count}").Next(), stop).ConfigureAwait(false);
            }

            byte[] push = Template.Of(["RPUSH", "KEY", Value], "queue1").Next(), pop = Template.Of(["BLPOP", "KEY", "0"], "queue1").Next();
            await Task.Delay(TimeSpan.FromSeconds(3), stop).ConfigureAwait(false);
            while (delays.Count < Pushes)
            {
                long began = Stopwatch.GetTimestamp();
                await producer.SendAsync(push, stop).ConfigureAwait(false);
                await blocked[0].ReceiveAsync(stop).ConfigureAwait(false);
                delays.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
                await producer.ReceiveAsync(stop).ConfigureAwait(false);
                await blocked[0].SendAsync(pop, stop).ConfigureAwait(false);
                await Task.Delay(TimeSpan.FromMilliseconds(10), stop).ConfigureAwait(false); // so that it waits again
            }
        }
        finally
        {
            blocked.ForEach(static one => one.Dispose());
        }

        return delays;
    }

    /// <summary>A type of collection.</summary>
    /// <param name="Name">Its name in the table.</param>
    /// <param name="Adding">The beginning of a command that adds many items.</param>
    /// <param name="Item">The arguments of one of these items.</param>
    /// <param name="Commands">The measured commands.</param>
    private sealed record Kind(string Name, string[] Adding, string[] Item, string[][] Commands);

    /// <summary>An encoded command, and the places that get random digits before it is sent.</summary>
    private sealed class Template(byte[] bytes, int[] places)
    {
        public static Template Of(string[] args, string key)
        {
            string text = RespConnection.Encode([.. args.Select(arg => arg == "KEY" ? key : arg)]);
            List<int> places = [];
            for (int at = 0; (at = text.IndexOf(Number, at, StringComparison.Ordinal)) >= 0; at += Number.Length) places.Add(at);
            return new Template(Encoding.ASCII.GetBytes(text), [.. places]);
        }

        public Template Copy() => new([.. bytes], places);

        public byte[] Next()
        {
            const long Least = 100_000_000_000;
            foreach (int at in places) Utf8Formatter.TryFormat(Random.Shared.NextInt64(Least, 10 * Least), bytes.AsSpan(at), out _);
            return bytes;
        }
    }
}
