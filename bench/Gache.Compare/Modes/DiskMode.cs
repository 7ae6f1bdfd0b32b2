using System.Diagnostics;
using System.Globalization;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Compares one node with one Valkey: the bytes that reach the disk for a write, and the time of a restart.</summary>
internal static class DiskMode
{
    private const int Keys = 1_000_000;
    private const int ValueBytes = 200;
    private const int SectorBytes = 512;

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string circumstances = bench.Circumstances(options);
        RedisProgram peer = RedisProgram.FindFirst();
        (MeasuredServer server, int port) = await peer.StartAsync(bench, [], stop).ConfigureAwait(false);
        GacheNodes node = await GacheNodes.StartAsync(bench, "own", 1, stop).ConfigureAwait(false);
        Contestant own = new(node.Processes[0], node.Addresses[0]), other = new(server, Workbench.Local(port));

        // Valkey compresses its snapshots, so one repeated letter would cost it next to nothing.
        string value = new Random(1).GetString("abcdefghijklmnopqrstuvwxyz0123456789", ValueBytes);
        foreach (Contestant one in (Contestant[])[own, other])
        {
            using RespConnection connection = await RespConnection.OpenAsync(one.Address, stop).ConfigureAwait(false);
            await connection.SetAsync(Keys, n => (RedisWork.KeyOf(n), value), stop).ConfigureAwait(false);
            await one.RestartAsync(bench, stop).ConfigureAwait(false); // ends a snapshot, which would count for the other one
        }

        for (int round = 0; round < 2 * options.Rounds; round++)
            await (round % 2 == 0 ? own : other).MeasureAsync(bench, value, options.Duration, stop).ConfigureAwait(false);

        var table = new MarkdownTable("a million keys", "gache", peer.Title, "ratio");
        Add($"bytes written for a `SET` of {ValueBytes} bytes", own.Bytes, other.Bytes, "N0");
        Add("seconds from `kill -9` to the first read", own.Seconds, other.Seconds, "0.0");
        PerformancePage.Write(bench, options, "disk", $"{circumstances} {LoadProgram.Clients} clients.\n\n{table}");

        void Add(string title, List<double> mine, List<double> theirs, string format) => table.Add(
            title, Spread.Of(mine).Show(format), Spread.Of(theirs).Show(format),
            Spread.Of(mine.Zip(theirs, static (a, b) => a / b)).Show("0.00"));
    }

    /// <summary>Returns the device's own counter. It includes the file system's records, and the writes of all other programs.</summary>
    public static long WrittenBytes(Workbench bench)
    {
        Workbench.FirstLine("sync", "--file-system", bench.Folder);
        string device = Workbench.FirstLine("findmnt", "--noheadings", "--output", "MAJ:MIN", "--target", bench.Folder);
        string file = $"/sys/dev/block/{device}/stat";
        if (!File.Exists(file)) throw new CompareException($"{bench.Folder} is on no block device. Clone the repository to ext4 or XFS");
        string sectors = File.ReadAllText(file).Split(' ', StringSplitOptions.RemoveEmptyEntries)[6];
        return SectorBytes * long.Parse(sectors, CultureInfo.InvariantCulture);
    }

    private sealed class Contestant(MeasuredServer process, string address)
    {
        private RedisBenchmarkLoad? load;

        public string Address => address;

        public List<double> Bytes { get; } = [];

        public List<double> Seconds { get; } = [];

        public async Task MeasureAsync(Workbench bench, string value, TimeSpan duration, CancellationToken stop)
        {
            if (load is null)
            {
                var work = new RedisWork("set", "", "SET", "key:__rand_int__", value) { Keys = Keys };
                load = new RedisBenchmarkLoad(RedisBenchmarkLoad.FindTool(), address, work);
                await load.RunAsync(TimeSpan.FromSeconds(5), stop).ConfigureAwait(false); // finds the rate
            }

            long before = WrittenBytes(bench);
            (long requests, _) = await load.RunAsync(duration, stop).ConfigureAwait(false);
            Bytes.Add((WrittenBytes(bench) - before) / (double)requests);
            await RestartAsync(bench, stop).ConfigureAwait(false);
            Seconds.Add(Stopwatch.GetElapsedTime(process.StartedAt).TotalSeconds);
        }

        public Task RestartAsync(Workbench bench, CancellationToken stop)
        {
            process = bench.Restart(process);
            return Workbench.UntilAsync($"{process.Name} has its keys again", process, async () =>
            {
                using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
                try
                {
                    return await connection.AskAsync(["EXISTS", RedisWork.KeyOf(0)], stop).ConfigureAwait(false) == ":1\r\n";
                }
                catch (CompareException)
                {
                    return false; // the server is loading
                }
            }, stop);
        }
    }
}
