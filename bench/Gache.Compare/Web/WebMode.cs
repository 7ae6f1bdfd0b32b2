using System.Globalization;
using Gache.Compare.Loads;
using Gache.Compare.Network;
using Gache.Compare.Network.Clusters;
using Gache.Compare.Network.Hosts;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Web;

/// <summary>Compares the time of a web request in three zones with Valkey's, on this disk and on a slower one.</summary>
internal static class WebMode
{
    private const string SlowDisk = "slowdisk";

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(1);
    private static readonly string[] Names = ["profile", "defaults", "local"];
    private static readonly (string Name, string Title)[] Disks = [("disk", "this disk"), (SlowDisk, "2 ms more for each fsync")];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        NetworkHost.CheckMachine();
        options.CheckWorks([.. Disks.Select(static disk => disk.Name)]);
        if (options.Only?.Except(Names).FirstOrDefault() is { } unknown)
            throw new CompareException($"web has no contestant \"{unknown}\". Choose from {string.Join(", ", Names)}");

        string circumstances = bench.Circumstances(options);

        // Carrying a packet takes time, too. The network holds each packet for that much less.
        TimeSpan overhead = await MeasureRoundTripAsync(RoundTrip, stop).ConfigureAwait(false) - RoundTrip;
        TimeSpan delay = RoundTrip - (overhead < RoundTrip / 2 ? overhead : RoundTrip / 2);
        TimeSpan measured = await MeasureRoundTripAsync(delay, stop).ConfigureAwait(false);

        List<(string Disk, WebTrial[] Trials)> results = [];
        foreach ((string name, string title) in Disks.Where(disk => options.Works?.Contains(disk.Name) ?? true))
        {
            if (name == SlowDisk) bench.SlowDownSyncs();
            results.Add((title, await MeasureAsync(bench, options, delay, stop).ConfigureAwait(false)));
        }

        if (options.Other is not null) // Its figures are only printed.
            Console.WriteLine(Tables([.. results.Select(static each => (each.Disk, new[] { each.Trials[0], each.Trials[^1] }))]));

        var others = Spread.Of(results.SelectMany(static each => each.Trials).SelectMany(static trial => trial.OtherRates));
        string load = string.Create(
            CultureInfo.InvariantCulture,
            $"The round trip is {measured.TotalMilliseconds:0.00} ms. Other clients send {others.Show("N0")} commands a second.");
        string tables = Tables([.. results.Select(each => (each.Disk, options.Other is null ? each.Trials : each.Trials[..^1]))]);
        PerformancePage.Write(bench, options, "web", $"{circumstances} {load}\n\n{tables}");
    }

    private static async Task<TimeSpan> MeasureRoundTripAsync(TimeSpan delay, CancellationToken stop)
    {
        using var network = new DelayedNetwork(delay);
        return TimeSpan.FromMilliseconds(await network.MeasureRoundTripAsync(stop).ConfigureAwait(false));
    }

    /// <summary>Starts new clusters, and returns their trials after all rounds. Valkey is the first, and another build the last.</summary>
    private static async Task<WebTrial[]> MeasureAsync(Workbench bench, CompareOptions options, TimeSpan delay, CancellationToken stop)
    {
        RedisProgram peer = RedisProgram.FindFirst();
        string own = Workbench.Built("GACHE_COMPARE_NODE");
        using var valkey = new ReplicasOnHosts(bench, peer.File, delay, "everysec");
        using GacheOnHosts? profile =
            options.Wants("profile") || options.Wants("local") ? new(bench, own, delay, GacheNodes.RedisProfile) : null;
        using GacheOnHosts? defaults = options.Wants("defaults") ? new(bench, own, delay) : null;
        using GacheOnHosts? other = options.Other is null ? null : new(bench, options.Other, delay);
        NetworkCluster?[] clusters = [valkey, profile, defaults, other];
        await Task.WhenAll(clusters.OfType<NetworkCluster>().Select(cluster => StartAsync(cluster, stop))).ConfigureAwait(false);

        List<WebTrial> trials = [new(peer.Title, valkey, usesLocalNode: false)];
        if (options.Wants("profile")) trials.Add(new("gache's leader with the profile", profile!, usesLocalNode: false));
        if (defaults is not null) trials.Add(new("the leader without the profile", defaults, usesLocalNode: false));
        if (options.Wants("local")) trials.Add(new("the local node with the profile", profile!, usesLocalNode: true));
        if (other is not null) trials.Add(new("the other build's leader", other, usesLocalNode: false));
        for (int round = 0; round <= options.Rounds; round++)
        {
            Console.Error.WriteLine(round == 0 ? "bench/compare: warming up" : $"bench/compare: round {round} of {options.Rounds}");
            TimeSpan duration = round == 0 ? options.Duration / 4 : options.Duration;
            for (int i = 0; i < trials.Count; i++)
                await trials[(i + round) % trials.Count].RunAsync(duration, counts: round > 0, stop).ConfigureAwait(false);
        }

        return [.. trials];
    }

    private static async Task StartAsync(NetworkCluster cluster, CancellationToken stop)
    {
        await cluster.StartAsync(stop).ConfigureAwait(false);
        NetworkHost leader = cluster.Network.Servers[await cluster.LeaderAsync(NetworkCluster.AllHosts, stop).ConfigureAwait(false)];
        using var connection = new RespConnection(await leader.ConnectAsync(leader.Address, cluster.Port, stop).ConfigureAwait(false));
        await connection.SetAsync(AppClient.KeyCount, static n => (RedisWork.KeyOf(n), SpeedTrial.ValueOf(RedisWork.KeyOf(n))), stop)
            .ConfigureAwait(false);
    }

    private static string Tables(List<(string Disk, WebTrial[] Trials)> results)
    {
        string[] titles = [.. results[0].Trials.Select(static trial => trial.Title)];
        var ratios = new MarkdownTable(
            ["the web request, mean of three zones", $"{titles[0]}, ms", .. titles[1..].Select(static title => $"{title}, relative")]);
        var times = new MarkdownTable(["ms in the leader's zone; in another zone", .. titles]);
        foreach ((string disk, WebTrial[] trials) in results)
        {
            double[] peer = [.. trials[0].Milliseconds(WebWork.Request, ..)];
            IEnumerable<Spread> relative = trials[1..].Select(trial =>
                Spread.Of(trial.Milliseconds(WebWork.Request, ..).Zip(peer, static (mine, theirs) => mine / theirs)));
            ratios.Add([disk, Spread.Of(peer).ShowMedian("0.0"), .. relative.Select(static ratio => ratio.Show("0.00"))]);
        }

        // Only the web request has a row for each disk.
        foreach (WebWork work in WebWork.All)
        {
            foreach ((string disk, WebTrial[] trials) in work == WebWork.Request ? results : results[..1])
                times.Add([$"{work.Title}, {disk}", .. trials.Select(trial => $"{Time(trial, work, ..1)}; {Time(trial, work, 1..)}")]);
        }

        return $"{ratios}\n{times}";
    }

    private static string Time(WebTrial trial, WebWork work, Range zones) =>
        Spread.Of(trial.Milliseconds(work, zones)).ShowMedian(work == WebWork.Request ? "0.0" : "0.00");
}
