using System.Globalization;
using Gache.Compare.Network.Clusters;
using Gache.Compare.Network.Hosts;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Web;

/// <summary>Compares the time of a web request in three zones with Valkey's, also with closer zones and with a slower disk.</summary>
internal static class WebMode
{
    private static readonly string[] Names = ["stale", "limit", "leases", "local", "profile", "defaults"];

    private static readonly Variant[] Variants =
    [
        new("disk", "zones 1 ms apart", TimeSpan.FromMilliseconds(1), HasSlowDisk: false),
        new("slowdisk", "2 ms more for each fsync", TimeSpan.FromMilliseconds(1), HasSlowDisk: true),
        new("near", "zones 0.5 ms apart", TimeSpan.FromMilliseconds(0.5), HasSlowDisk: false),
    ];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        NetworkHost.CheckMachine();
        options.CheckWorks([.. Variants.Select(static variant => variant.Name)]);
        if (options.Only?.Except(Names).FirstOrDefault() is { } unknown)
            throw new CompareException($"web has no contestant \"{unknown}\". Choose from {string.Join(", ", Names)}");

        string circumstances = bench.Circumstances(options);
        List<(string Variant, WebTrial[] Trials)> results = [];
        List<string> roundTrips = [];
        foreach ((string name, string title, TimeSpan roundTrip, bool hasSlowDisk) in Variants)
        {
            if (options.Works?.Contains(name) is false) continue;

            // Carrying a packet takes time, too. The network holds each packet for that much less.
            TimeSpan overhead = await MeasureRoundTripAsync(roundTrip, stop).ConfigureAwait(false) - roundTrip;
            TimeSpan delay = roundTrip - (overhead < roundTrip / 2 ? overhead : roundTrip / 2);
            TimeSpan measured = await MeasureRoundTripAsync(delay, stop).ConfigureAwait(false);
            roundTrips.Add(measured.TotalMilliseconds.ToString("0.00", CultureInfo.InvariantCulture));

            if (hasSlowDisk) bench.SlowDownSyncs();
            results.Add((title, await MeasureAsync(bench, options, delay, stop).ConfigureAwait(false)));
            bench.Launcher = [];
        }

        if (options.Other is not null) // Its figures are only printed.
        {
            Console.WriteLine($"{RequestTable(results)}\n{CommandTable(results[0].Trials)}");
            results = [.. results.Select(static each => (each.Variant, each.Trials[..^1]))];
        }

        var others = Spread.Of(results.SelectMany(static each => each.Trials).SelectMany(static trial => trial.OtherRates));
        string load = $"Measured round trips: {string.Join(", ", roundTrips)} ms. "
            + $"Other clients send {others.Show("N0")} commands a second.";
        PerformancePage.Write(bench, options, "web", $"{circumstances} {load}\n\n{RequestTable(results)}");
        PerformancePage.Write(bench, options, "web", $"{CommandTable(results[0].Trials)}", PerformancePage.Zones);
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
        using LimitOnHosts? limit = options.Wants("limit") ? new(bench, delay) : null;
        using GacheOnHosts? leases = options.Wants("leases") ? new(bench, own, delay, GacheNodes.FollowerLeases) : null;
        using GacheOnHosts? profile =
            options.Wants("profile") || options.Wants("local") ? new(bench, own, delay, GacheNodes.RedisProfile) : null;
        using GacheOnHosts? defaults = options.Wants("defaults") ? new(bench, own, delay) : null;
        using GacheOnHosts? other = options.Other is null ? null : new(bench, options.Other, delay, GacheNodes.FollowerLeases);
        NetworkCluster?[] clusters = [valkey, limit, leases, profile, defaults, other];
        await Task.WhenAll(clusters.OfType<NetworkCluster>().Select(cluster => StartAsync(cluster, stop))).ConfigureAwait(false);

        List<WebTrial> trials = [new(peer.Title, valkey, WebRoute.Leader)];
        if (options.Wants("stale")) trials.Add(new($"{peer.Title}, stale reads at the local replica", valkey, WebRoute.LocalReads));
        if (limit is not null) trials.Add(new("minimal baseline, stale reads at the local node", limit, WebRoute.Local));
        if (leases is not null) trials.Add(new("gache, `follower-lease`, at the local node", leases, WebRoute.Local));
        if (options.Wants("local")) trials.Add(new("gache, `lease`, at the local node", profile!, WebRoute.Local));
        if (options.Wants("profile")) trials.Add(new("gache, `lease`, at the leader", profile!, WebRoute.Leader));
        if (defaults is not null) trials.Add(new("gache, `quorum`, at the leader", defaults, WebRoute.Leader));
        if (other is not null) trials.Add(new("the other build, `follower-lease`, at the local node", other, WebRoute.Local));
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
        await AppClient.SetKeysAsync(connection, stop).ConfigureAwait(false);
        await connection.AskAsync(["WAIT", "2", "30000"], stop).ConfigureAwait(false); // a stale read must find its key, too
    }

    private static MarkdownTable RequestTable(List<(string Variant, WebTrial[] Trials)> results)
    {
        (string first, WebTrial[] trials) = results[0];
        var requests = new MarkdownTable(
        [
            $"the web request, {first}", "ms in the leader's zone", "ms in another zone", "mean of three zones, relative",
            .. results[1..].Select(static result => $"with {result.Variant}"),
        ]);
        foreach ((int row, WebTrial trial) in trials.Index())
        {
            IEnumerable<string> ratios = results.Select(result => row == 0 ? "1" : Ratio(result.Trials[row], result.Trials[0]));
            requests.Add([trial.Title, Time(trial, WebWork.Request, ..1), Time(trial, WebWork.Request, 1..), .. ratios]);
        }

        return requests;
    }

    private static MarkdownTable CommandTable(WebTrial[] trials)
    {
        WebWork[] commands = [.. WebWork.All.Where(static work => work != WebWork.Request)];
        var times = new MarkdownTable(["ms in the leader's zone; in another zone", .. commands.Select(static work => work.Title)]);
        foreach (WebTrial trial in trials)
            times.Add([trial.Title, .. commands.Select(work => $"{Time(trial, work, ..1)}; {Time(trial, work, 1..)}")]);

        return times;
    }

    private static string Ratio(WebTrial trial, WebTrial peer) =>
        Spread.OfRatios(trial.Milliseconds(WebWork.Request, ..), peer.Milliseconds(WebWork.Request, ..)).Show("0.00");

    private static string Time(WebTrial trial, WebWork work, Range zones) =>
        Spread.Of(trial.Milliseconds(work, zones)).ShowMedian(work == WebWork.Request ? "0.0" : "0.00");

    private sealed record Variant(string Name, string Title, TimeSpan RoundTrip, bool HasSlowDisk);
}
