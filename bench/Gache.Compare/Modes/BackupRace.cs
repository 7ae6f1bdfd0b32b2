using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Modes;

/// <summary>Compares a backup with <c>valkey-cli --rdb</c>, and its restore with Valkey's start on that dump.</summary>
internal sealed class BackupRace(Workbench bench, CompareOptions options, CancellationToken stop)
{
    private const int ValueBytes = 1_000;
    private const int Writers = 4;

    private readonly RedisProgram valkey = RedisProgram.FindFirst();
    private readonly string gache = Workbench.Built("GACHE_COMPARE_NODE");
    private readonly string backup = Path.Combine(bench.Folder, "race.gache");
    private readonly string dump = Path.Combine(bench.Folder, "dump.rdb");

    public async Task RunAsync()
    {
        string circumstances = bench.Circumstances(options).Split(';')[0];
        var table = new MarkdownTable("one node, seconds", "gache", valkey.Title, "ratio");
        await BackUpAsync(table).ConfigureAwait(false);
        await RestoreAsync(table).ConfigureAwait(false);
        PerformancePage.Write(bench, options, "backup", string.Create(
            CultureInfo.InvariantCulture,
            $"{circumstances}; medians of {options.Rounds} interleaved rounds [least-most]. {options.Items:N0} keys; "
            + $"the backup has {new FileInfo(backup).Length / 1e6:N0} MB, the dump {new FileInfo(dump).Length / 1e6:N0} MB.\n\n{table}"));
    }

    private static string KeyOf(int number) => string.Create(CultureInfo.InvariantCulture, $"key:{number}");

    private static string NewValue(Random random)
    {
        Span<byte> bytes = stackalloc byte[ValueBytes / 4 * 3];
        random.NextBytes(bytes);
        return Convert.ToBase64String(bytes);
    }

    private static void AddRow(MarkdownTable table, string name, List<(double Own, double Other)> rounds) => table.Add(
        name,
        Spread.Of(rounds.Select(static round => round.Own)).Show("0.00"),
        Spread.Of(rounds.Select(static round => round.Other)).Show("0.00"),
        Spread.Of(rounds.Select(static round => round.Own / round.Other)).Show("0.00"));

    private async Task BackUpAsync(MarkdownTable table)
    {
        string folder = Path.Combine(bench.Folder, "race"), cli = valkey.File[..^"server".Length] + "cli";
        Server own = await StartGacheAsync(folder).ConfigureAwait(false), other = await StartValkeyAsync().ConfigureAwait(false);
        foreach (Server server in (Server[])[own, other])
        {
            Console.Error.WriteLine($"bench/compare: {server.Process.Name}: setting the keys");
            var random = new Random(1);
            using RespConnection connection = await RespConnection.OpenAsync(server.Address, stop).ConfigureAwait(false);
            await connection.SetAsync(options.Items, number => (KeyOf(number), NewValue(random)), stop).ConfigureAwait(false);
        }

        List<(double, double)> times = [], waits = [];
        for (int round = 0; round < options.Rounds; round++)
        {
            var first = await TimeBesideWritesAsync(own, gache, "backup", backup, "--at", own.Address).ConfigureAwait(false);
            var second = await TimeBesideWritesAsync(other, cli, "-u", $"redis://{other.Address}", "--rdb", dump).ConfigureAwait(false);
            times.Add((first.Seconds, second.Seconds));
            waits.Add((first.LongestWrite, second.LongestWrite));
            Console.Error.WriteLine($"bench/compare: backups took {times[^1]} s, and their longest writes {waits[^1]} s");
        }

        AddRow(table, "backup", times);
        AddRow(table, "longest write meanwhile", waits);
        bench.Remove(own.Process);
        bench.Remove(other.Process);
        Directory.Delete(folder, recursive: true);
    }

    private async Task RestoreAsync(MarkdownTable table)
    {
        string folder = Path.Combine(bench.Folder, "race-restored");
        List<(double, double)> times = [], copies = [];
        for (int round = 0; round < options.Rounds; round++)
        {
            double restore = await BackupMode.TimeAsync(gache, ["restore", backup, "--raft-dir", folder], stop).ConfigureAwait(false);
            double start = await CheckAndEndAsync(await StartGacheAsync(folder).ConfigureAwait(false)).ConfigureAwait(false);
            Directory.Delete(folder, recursive: true);
            times.Add((restore + start, await CheckAndEndAsync(await StartValkeyAsync().ConfigureAwait(false)).ConfigureAwait(false)));
            Console.Error.WriteLine($"bench/compare: restores took {times[^1]} s, of which gache's start took {start:0.0} s");
            string[] copy = [$"if={backup}", $"of={folder}", "bs=1M", "conv=fdatasync", "status=none"];
            copies.Add((await BackupMode.TimeAsync("dd", copy, stop).ConfigureAwait(false) + start, times[^1].Item2));
            File.Delete(folder);
        }

        AddRow(table, "restore until the first read", times);
        AddRow(table, "the same, if the restore were only `dd` with a sync", copies);
    }

    /// <summary>Checks that a server has all keys, and ends it. Returns the seconds that its start took.</summary>
    private async Task<double> CheckAndEndAsync(Server server)
    {
        using RespConnection connection = await RespConnection.OpenAsync(server.Address, stop).ConfigureAwait(false);
        string keys = await connection.AskAsync(["DBSIZE"], stop).ConfigureAwait(false);
        bench.Remove(server.Process);
        return keys == $":{options.Items}\r\n" ? server.StartSeconds : throw new CompareException($"{server.Process.Name} has {keys} keys");
    }

    private async Task<(double Seconds, double LongestWrite)> TimeBesideWritesAsync(Server server, string program, params string[] line)
    {
        Task<double> running = BackupMode.TimeAsync(program, line, stop);
        double[] waits = await Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => WriteAsync())).ConfigureAwait(false);
        return (await running.ConfigureAwait(false), waits.Max());

        async Task<double> WriteAsync()
        {
            using RespConnection connection = await RespConnection.OpenAsync(server.Address, stop).ConfigureAwait(false);
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(Writers)); // both servers get the same load
            double longest = 0;
            while (!running.IsCompleted && await pace.WaitForNextTickAsync(stop).ConfigureAwait(false))
            {
                string[] set = ["SET", KeyOf(Random.Shared.Next(options.Items)), NewValue(Random.Shared)];
                long sent = Stopwatch.GetTimestamp();
                await connection.AskAsync(set, stop).ConfigureAwait(false);
                longest = Math.Max(longest, Stopwatch.GetElapsedTime(sent).TotalSeconds);
            }

            return longest;
        }
    }

    private Task<Server> StartGacheAsync(string folder) => StartAsync(Contestants.One, gache, "--raft-dir", folder, "-p");

    private Task<Server> StartValkeyAsync() => StartAsync(
        valkey.Name, valkey.File, "--bind", "127.0.0.1", "--dir", bench.Folder, "--save", "", "--repl-diskless-sync-delay", "0", "--port");

    /// <summary>Starts a server with a free port as its last argument, and waits until it answers a read.</summary>
    private async Task<Server> StartAsync(string name, string program, params string[] arguments)
    {
        string address = bench.FreeAddress();
        MeasuredServer process = bench.Start(name, program, [.. arguments, address.Split(':')[1]]);
        byte[] read = Encoding.ASCII.GetBytes(RespConnection.Encode("GET", KeyOf(0))), reply = new byte[2 * ValueBytes];
        await Workbench.UntilAsync($"{name} answers a read", process, async () =>
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(IPEndPoint.Parse(address), stop).ConfigureAwait(false);
            await socket.SendAsync(read, stop).ConfigureAwait(false);
            return await socket.ReceiveAsync(reply, stop).ConfigureAwait(false) > 0 && reply[0] == '$';
        }, stop).ConfigureAwait(false);
        return new Server(process, address, Stopwatch.GetElapsedTime(process.StartedAt).TotalSeconds);
    }

    private sealed record Server(MeasuredServer Process, string Address, double StartSeconds);
}
