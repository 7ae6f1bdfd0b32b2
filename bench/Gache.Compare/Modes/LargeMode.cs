using System.Diagnostics;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Measures single commands on many items and on a tenth of them, beside Valkey. Both servers sync each write.</summary>
internal static class LargeMode
{
    private const int Survivors = 1_000;
    private const int NameBytes = 16;
    private const int JobBytes = 1_000;
    private const int MembersAtOnce = 500;
    private const int BitsPerItem = 80; // 10 MB for a million

    private const string MoveJobs = "for _, job in ipairs(redis.call('ZRANGE', KEYS[1], 0, '+inf', 'BYSCORE')) do "
        + "redis.call('RPUSH', KEYS[2], job) end return redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, '+inf')";

    /// <summary>Prepares the data on an empty server, and returns the milliseconds of the command.</summary>
    private delegate Task<double> Trial(Server server, int items);

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        RedisProgram peer = RedisProgram.FindFirst();
        GacheNodes node = await GacheNodes.StartAsync(bench, Contestants.One, 1, stop).ConfigureAwait(false);
        (MeasuredServer process, int port) = await peer.StartAsync(bench, [], stop).ConfigureAwait(false);
        Server ours = new(node.Addresses[0], node.Processes[0], stop), theirs = new(Workbench.Local(port), process, stop);
        (string Title, Trial Run)[] rows =
        [
            ($"`ZREMRANGEBYSCORE`, {Survivors:N0} stay", static (server, items) => RemoveAsync(server, items, items - Survivors)),
            ("the same, half stay", static (server, items) => RemoveAsync(server, items, items / 2)),
            ("`ZUNIONSTORE` of two halves", UniteAsync),
            ($"a script moves {options.Items / 10:N0} jobs of 1 kB", MoveJobsAsync),
            ($"1,000 `SETBIT`s in {options.Items / 8 * BitsPerItem:N0} bytes, {LoadProgram.Clients} clients",
                (server, items) => server.SetBitsAsync(items * BitsPerItem, options.Duration)),
        ];

        var table = new MarkdownTable(
            $"one node, {options.Items:N0} items", "gache, ms", $"{peer.Title}, ms", "ratio", "gache, by its time for a tenth");
        foreach ((string title, Trial run) in rows)
        {
            Console.Error.WriteLine($"bench/compare: {title}");
            List<double> large = [], other = [], small = [];
            (Server, int, List<double>)[] cases =
                [(ours, options.Items / 10, small), (ours, options.Items, large), (theirs, options.Items, other)];
            for (int turn = 0; turn < options.Rounds * cases.Length; turn++)
            {
                (Server server, int items, List<double> times) = cases[(turn + (turn / cases.Length)) % cases.Length];
                times.Add(await run(server, items).ConfigureAwait(false));
                await server.ClearAsync().ConfigureAwait(false);
            }

            table.Add(title, Spread.Of(large).Show("0.0"), Spread.Of(other).Show("0.0"), Ratio(large, other), Ratio(large, small));
        }

        PerformancePage.Write(bench, options, "large", $"{circumstances}\n\n{table}");
    }

    private static string Ratio(List<double> times, List<double> others) =>
        Spread.Of(times.Zip(others, static (one, other) => one / other)).Show("0.00");

    private static async Task<double> RemoveAsync(Server server, int items, int removed)
    {
        await server.FillAsync("a", 0, items, NameBytes).ConfigureAwait(false);
        return await server.TimeAsync(["ZREMRANGEBYSCORE", "a", "0", $"({removed}"], removed).ConfigureAwait(false);
    }

    private static async Task<double> UniteAsync(Server server, int items)
    {
        await server.FillAsync("a", 0, items / 2, NameBytes).ConfigureAwait(false);
        await server.FillAsync("b", items / 2, items, NameBytes).ConfigureAwait(false);
        return await server.TimeAsync(["ZUNIONSTORE", "c", "2", "a", "b"], items).ConfigureAwait(false);
    }

    private static async Task<double> MoveJobsAsync(Server server, int items)
    {
        await server.FillAsync("a", 0, items / 10, JobBytes).ConfigureAwait(false);
        return await server.TimeAsync(["EVAL", MoveJobs, "2", "a", "b"], items / 10).ConfigureAwait(false);
    }

    private sealed class Server(string address, MeasuredServer process, CancellationToken stop)
    {
        private static readonly TimeSpan QuietTime = TimeSpan.FromMilliseconds(200);

        private Task rest = Task.CompletedTask; // gache begins no long command for as long as the last one took

        public async Task FillAsync(string key, int first, int end, int nameBytes)
        {
            using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
            foreach (int[] numbers in Enumerable.Range(first, end - first).Chunk(MembersAtOnce))
            {
                IEnumerable<string> members = numbers.SelectMany(n => (string[])[$"{n}", $"{n}:".PadRight(nameBytes, 'x')]);
                await connection.AskAsync(["ZADD", key, .. members], stop).ConfigureAwait(false);
            }
        }

        public async Task<double> TimeAsync(string[] command, int expected)
        {
            using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
            await Task.WhenAll(rest, SettleAsync(connection)).ConfigureAwait(false);
            long began = Stopwatch.GetTimestamp();
            string reply = await connection.AskAsync(command, stop).ConfigureAwait(false);
            TimeSpan time = Stopwatch.GetElapsedTime(began);
            rest = Task.Delay(time, stop);
            return reply == $":{expected}\r\n" ? time.TotalMilliseconds
                : throw new CompareException($"{process.Name} answers {command[0]} with {reply.Trim()} instead of {expected}");
        }

        /// <summary>Returns the milliseconds for 1000 commands. Each flips a bit, because Valkey logs no bit that stays.</summary>
        public async Task<double> SetBitsAsync(int bits, TimeSpan duration)
        {
            const int PieceBytes = 10_000;
            const long Stride = 1_000_003; // a prime, so that each pass meets every bit once
            using RespConnection filler = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
            for (int bytes = 0; bytes < bits / 8; bytes += PieceBytes)
                await filler.AskAsync(["APPEND", "a", new string('U', PieceBytes)], stop).ConfigureAwait(false); // the odd bits
            await SettleAsync(filler).ConfigureAwait(false);

            long sent = 0;
            var clock = Stopwatch.StartNew();
            await Task.WhenAll(Enumerable.Range(0, LoadProgram.Clients).Select(_ => SendAsync())).ConfigureAwait(false);
            return 1_000 * clock.Elapsed.TotalMilliseconds / sent;

            async Task SendAsync()
            {
                using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
                while (clock.Elapsed < duration)
                {
                    long number = Interlocked.Increment(ref sent) - 1, offset = number * Stride % bits, pass = number / bits;
                    await connection.AskAsync(["SETBIT", "a", $"{offset}", $"{(offset + pass + 1) % 2}"], stop).ConfigureAwait(false);
                }
            }
        }

        public async Task ClearAsync()
        {
            using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
            await connection.AskAsync(["DEL", "a", "b", "c"], stop).ConfigureAwait(false);
            await SettleAsync(connection).ConfigureAwait(false);
        }

        /// <summary>Waits for the end of snapshots, rewrites and deletions in the background.</summary>
        private Task SettleAsync(RespConnection connection) => Workbench.UntilAsync($"{process.Name} is idle", process, async () =>
        {
            TimeSpan before = process.ProcessorTime;
            await Task.Delay(QuietTime, stop).ConfigureAwait(false);
            string state = await connection.AskAsync(["INFO", "persistence"], stop).ConfigureAwait(false);
            return process.ProcessorTime - before < QuietTime / 10 && !state.Contains("rewrite_in_progress:1", StringComparison.Ordinal);
        }, stop);
    }
}
