using Gache.Compare.Network.Clusters;
using Gache.Compare.Network.Hosts;
using Gache.Compare.Report;
using Gache.Compare.Subjects;

namespace Gache.Compare.Network;

/// <summary>Compares gache, etcd and Redis with Sentinel on three hosts with a delay between them.</summary>
internal static class NetworkMode
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromMilliseconds(300);

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        NetworkHost.CheckMachine();
        List<NetworkContestant> contestants = NetworkContestant.Select(bench, options);
        var report = new NetworkReport(bench.Circumstances(options), contestants, options.RoundTrips);
        foreach (TimeSpan roundTrip in options.RoundTrips)
        {
            Console.Error.WriteLine($"bench/compare: speed with round trips of {roundTrip.TotalMilliseconds:0} ms");
            Entrant[] entrants = [.. contestants.Select(contestant => new Entrant(contestant, roundTrip))];
            await WithClustersAsync(entrants, clusters => MeasureSpeedAsync(clusters, options, report, stop), stop).ConfigureAwait(false);
        }

        for (int round = 0; round < options.Rounds; round++)
        {
            Console.Error.WriteLine($"bench/compare: failover, round {round + 1} of {options.Rounds}");
            foreach (LeaderFault fault in Enum.GetValues<LeaderFault>())
            {
                // Clusters that fail over at once delay each other. So no program shares the processors with another.
                foreach (NetworkContestant contestant in contestants)
                {
                    Entrant[] entrants = [.. options.RoundTrips.Select(roundTrip => new Entrant(contestant, roundTrip))];
                    await WithClustersAsync(entrants, clusters => FailOverAsync(clusters, fault, report, stop), stop).ConfigureAwait(false);
                }
            }
        }

        PerformancePage.Write(bench, options, "network", report.ToString());
    }

    /// <summary>Starts new clusters, measures when all are ready, and removes them. So no start or end disturbs a measurement.</summary>
    private static async Task WithClustersAsync(
        Entrant[] entrants, Func<Dictionary<Entrant, NetworkCluster>, Task> measure, CancellationToken stop)
    {
        var clusters = new Dictionary<Entrant, NetworkCluster>();
        try
        {
            await Task.Run(() =>
            {
                foreach (Entrant entrant in entrants) clusters.Add(entrant, entrant.Contestant.Create(entrant.RoundTrip));
                return Task.WhenAll(clusters.Values.Select(cluster => cluster.StartAsync(stop)));
            }, stop).ConfigureAwait(false);
            await measure(clusters).ConfigureAwait(false);
        }
        finally
        {
            await Task.WhenAll(clusters.Values.Select(cluster => Task.Run(cluster.Dispose, CancellationToken.None))).ConfigureAwait(false);
        }
    }

    /// <summary>Measures one trial at a time, in interleaved rounds.</summary>
    private static async Task MeasureSpeedAsync(
        Dictionary<Entrant, NetworkCluster> clusters, CompareOptions options, NetworkReport report, CancellationToken stop)
    {
        DelayedNetwork network = clusters.Values.First().Network;
        report.AddMeasuredRoundTrip(network.RoundTrip, await network.MeasureRoundTripAsync(stop).ConfigureAwait(false));
        (string Title, SpeedTrial Trial)[] trials =
        [
            .. from each in clusters
               from row in each.Key.Contestant.Operations
               select (row.Title, new SpeedTrial(each.Value, row.Operation)),
        ];
        await Task.WhenAll(trials.Select(each => each.Trial.RunAsync(NetworkReport.Callers, WarmUp, stop))).ConfigureAwait(false);
        for (int round = 0; round < options.Rounds; round++)
        {
            foreach ((string title, SpeedTrial trial) in trials)
            {
                (double milliseconds, _) = await trial.RunAsync(1, options.Duration / 4, stop).ConfigureAwait(false);
                (_, double perSecond) = await trial.RunAsync(NetworkReport.Callers, options.Duration, stop).ConfigureAwait(false);
                report.AddSpeed(title, network.RoundTrip, milliseconds, perSecond);
            }
        }
    }

    private static Task FailOverAsync(
        Dictionary<Entrant, NetworkCluster> clusters, LeaderFault fault, NetworkReport report, CancellationToken stop) =>
        Task.WhenAll(clusters.Select(async each =>
        {
            FailoverResult result = await new FailoverTrial(each.Value, fault).RunAsync(stop).ConfigureAwait(false);
            report.AddFailover(each.Key.Contestant.Title, fault, each.Key.RoundTrip, result);
        }));

    private sealed record Entrant(NetworkContestant Contestant, TimeSpan RoundTrip);
}
