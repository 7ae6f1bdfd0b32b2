using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using Gache.Compare.Loads;
using Gache.Compare.Subjects;
using Gache.Compare.Web;
using Gache.Compare.Wires;

namespace Gache.Compare.Leases;

/// <summary>The failure of a follower that serves reads.</summary>
internal enum HolderFault
{
    None,
    Killed,
    Paused,
    SlowDisk,
}

/// <summary>The figures of one round of writes beside reads.</summary>
/// <param name="Milliseconds">The time of each write, in rising order.</param>
/// <param name="PerSecond">The writes a second.</param>
/// <param name="ReadsPerSecond">The rate that the readers of one healthy follower have reached.</param>
internal sealed record WriteRound(double[] Milliseconds, double PerSecond, double ReadsPerSecond)
{
    public double P99 => Milliseconds[(int)(Milliseconds.Length * 0.99)];
}

/// <summary>Three nodes on loopback, with writers at the leader and a fixed rate of reads at both followers.</summary>
internal sealed class LeasedShard(Workbench bench, GacheNodes nodes, bool leasesFollowers)
{
    public const int SlowSyncMilliseconds = 20;

    private const int NodeCount = 3;
    private const int Readers = 8;
    private const double ReadsPerSecond = 1_000;

    private static readonly TimeSpan WarmUp = TimeSpan.FromMilliseconds(300);
    private static readonly byte[] Ok = "+OK\r\n"u8.ToArray();

    private static readonly byte[][] Sets =
        [.. Enumerable.Range(0, AppClient.KeyCount).Select(static n => Encoding.ASCII.GetBytes(AppClient.SetOf(RedisWork.KeyOf(n))))];

    public static async Task<LeasedShard> StartAsync(Workbench bench, bool leasesFollowers, CancellationToken stop)
    {
        (string name, string[] options) = leasesFollowers ? ("holders", GacheNodes.FollowerLeases) : ("lease", GacheNodes.RedisProfile);
        string program = Workbench.Built("GACHE_COMPARE_NODE");
        GacheNodes nodes = await GacheNodes.StartAsync(bench, name, program, NodeCount, stop, options: options).ConfigureAwait(false);
        using RespConnection connection = await RespConnection.OpenAsync(nodes.Addresses[0], stop).ConfigureAwait(false);
        await AppClient.SetKeysAsync(connection, stop).ConfigureAwait(false);
        return new LeasedShard(bench, nodes, leasesFollowers);
    }

    /// <summary>Returns the address of a follower.</summary>
    public async Task<string> FollowerAsync(CancellationToken stop) =>
        nodes.Addresses[(await nodes.LeaderAsync(stop).ConfigureAwait(false) + 1) % NodeCount];

    /// <summary>Measures writes. The fault strikes one follower as they begin, and is repaired afterwards.</summary>
    public async Task<WriteRound> RunAsync(int writers, HolderFault fault, TimeSpan duration, CancellationToken stop)
    {
        int leader = await nodes.LeaderAsync(stop).ConfigureAwait(false);
        (int holder, int healthy) = ((leader + 1) % NodeCount, (leader + 2) % NodeCount);
        if (fault == HolderFault.SlowDisk)
        {
            bench.SlowDownSyncs(SlowSyncMilliseconds);
            await nodes.StartAsync(holder, stop).ConfigureAwait(false);
            bench.Launcher = [];
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task atHolder = ReadAsync(holder, end.Token);
        Task<double[]> atHealthy = ReadAsync(healthy, end.Token);
        await Task.Delay(WarmUp, stop).ConfigureAwait(false);
        if (leasesFollowers) await HoldsLeaseAsync(holder, stop).ConfigureAwait(false);

        var clock = Stopwatch.StartNew();
        Task<List<double>[]> writes = Task.WhenAll(Enumerable.Range(0, writers).Select(_ => WriteAsync(leader, duration, stop)));
        await Task.Delay(duration / 10, stop).ConfigureAwait(false);
        if (fault == HolderFault.Killed) nodes.Processes[holder].Kill();
        if (fault == HolderFault.Paused) nodes.Processes[holder].Signal("STOP");
        List<double>[] times = await writes.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        double perSecond = times.Sum(static some => some.Count) / clock.Elapsed.TotalSeconds;
        await end.CancelAsync().ConfigureAwait(false);

        if (fault == HolderFault.Paused) nodes.Processes[holder].Signal("CONT");
        bool losesClients = fault is HolderFault.Killed or HolderFault.Paused;
        await atHolder.ConfigureAwait(losesClients ? ConfigureAwaitOptions.SuppressThrowing : ConfigureAwaitOptions.None);
        double[] reads = await atHealthy.ConfigureAwait(false);
        if (fault is HolderFault.Killed or HolderFault.SlowDisk) await nodes.StartAsync(holder, stop).ConfigureAwait(false);
        await nodes.VotersAsync(stop).ConfigureAwait(false);
        return new WriteRound([.. times.SelectMany(static some => some).Order()], perSecond, reads.Sum());
    }

    private Task<double[]> ReadAsync(int node, CancellationToken end)
    {
        var server = IPEndPoint.Parse(nodes.Addresses[node]);
        return Task.WhenAll(Enumerable.Range(0, Readers).Select(_ => AppClient.RunAsync(
            () => new AppClient(host: null, server, server),
            client => client.SendAtRate(ReadsPerSecond / Readers, shareOfWrites: 0, end))));
    }

    private async Task<List<double>> WriteAsync(int node, TimeSpan duration, CancellationToken stop)
    {
        using RespConnection connection = await RespConnection.OpenAsync(nodes.Addresses[node], stop).ConfigureAwait(false);
        List<double> times = [];
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < duration;)
        {
            TimeSpan before = clock.Elapsed;
            await connection.ExpectAsync(Sets[Random.Shared.Next(Sets.Length)], Ok, stop).ConfigureAwait(false);
            times.Add((clock.Elapsed - before).TotalMilliseconds);
        }

        return times;
    }

    /// <summary>Waits until a follower reads under a lease. After an earlier fault it may get none, and would delay no write.</summary>
    private async Task HoldsLeaseAsync(int node, CancellationToken stop)
    {
        double before = await CountAsync().ConfigureAwait(false);
        await Workbench.UntilAsync(
            "a follower holds a lease", nodes.Processes[node], async () => await CountAsync().ConfigureAwait(false) > before, stop)
            .ConfigureAwait(false);

        async Task<double> CountAsync()
        {
            string page = await bench.Http.GetStringAsync(new Uri($"http://{nodes.Addresses[node]}/metrics"), stop).ConfigureAwait(false);
            return page.Split('\n').Where(static line => line.StartsWith("gache_server_leased_reads_total", StringComparison.Ordinal))
                .Sum(static line => double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture));
        }
    }
}
