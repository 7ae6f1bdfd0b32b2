using System.Diagnostics;
using System.Net;
using Gache.Compare.Network.Clusters;
using Gache.Compare.Report;

namespace Gache.Compare.Web;

/// <summary>An action of the measured client, and its share of a round.</summary>
internal sealed record WebWork(string Title, double Share, Action<AppClient> Run)
{
    public static WebWork Request { get; } = new("the web request", 0.7, static client => client.ServeRequest());

    public static IReadOnlyList<WebWork> All { get; } =
    [
        new("`GET`", 0.07, static client => client.Get()),
        new("`SET`", 0.08, static client => client.Set()),
        new("`WATCH`, `GET`, `EXEC`", 0.15, static client => client.CheckAndSet()),
        Request,
    ];
}

/// <summary>The servers that an application uses.</summary>
internal enum WebRoute
{
    /// <summary>All commands go to the leader or primary.</summary>
    Leader,

    /// <summary>All commands go to the server of its zone.</summary>
    Local,

    /// <summary>Reads go to the server of its zone, and writes to the primary.</summary>
    LocalReads,
}

/// <summary>Measures one client in each zone at once, while other clients of all zones send commands at a fixed rate.</summary>
/// <param name="title">The title of its row.</param>
/// <param name="cluster">The servers.</param>
/// <param name="route">The servers that each client uses.</param>
internal sealed class WebTrial(string title, NetworkCluster cluster, WebRoute route)
{
    private const double OtherCommandsPerSecond = 1_500;
    private const double ShareOfWrites = 1.0 / (AppClient.ReadsPerWrite + 1);
    private const int OtherClients = 18;
    private const int MinRepeats = 3;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(0.3);

    /// <summary>For each round and zone, the median milliseconds of each work. The leader's zone is the first.</summary>
    private readonly List<Dictionary<WebWork, double>[]> rounds = [];
    private readonly List<double> otherRates = [];

    public string Title => title;

    /// <summary>The commands a second that the other clients have reached in each round.</summary>
    public IReadOnlyList<double> OtherRates => otherRates;

    /// <summary>Returns the milliseconds of each round as the mean of some zones. Zone 0 is the leader's.</summary>
    public IEnumerable<double> Milliseconds(WebWork work, Range zones) => rounds.Select(round => round[zones].Average(zone => zone[work]));

    /// <summary>Runs one round. The figures are kept if it counts.</summary>
    /// <exception cref="CompareException">An answer was wrong or missing, so no figure counts.</exception>
    public async Task RunAsync(TimeSpan duration, bool counts, CancellationToken stop)
    {
        int leader = await cluster.LeaderAsync(NetworkCluster.AllHosts, stop).ConfigureAwait(false);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task<double[]> others = Task.WhenAll(Enumerable.Range(0, OtherClients).Select(n => AppClient.RunAsync(
            () => Connect(leader, n), client => client.SendAtRate(OtherCommandsPerSecond / OtherClients, ShareOfWrites, end.Token))));
        Task<Dictionary<WebWork, double>[]> measured = Task.WhenAll(NetworkCluster.AllHosts.Select(zone => AppClient.RunAsync(
            () => Connect(leader, zone), client => Measure(client, duration, stop))));
        await Task.WhenAny(measured).ConfigureAwait(false);
        await end.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(measured, others).ConfigureAwait(false);

        if (await cluster.LeaderAsync(NetworkCluster.AllHosts, stop).ConfigureAwait(false) != leader)
            Console.Error.WriteLine($"bench/compare: {title} changed its leader without a fault");

        if (!counts) return;
        rounds.Add(await measured.ConfigureAwait(false));
        otherRates.Add((await others.ConfigureAwait(false)).Sum());
    }

    private static Dictionary<WebWork, double> Measure(AppClient client, TimeSpan duration, CancellationToken stop)
    {
        client.Pause = Pause;
        Dictionary<WebWork, double> medians = [];
        foreach (WebWork work in WebWork.All)
        {
            List<double> times = [];
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < duration * work.Share || times.Count < MinRepeats;)
            {
                stop.ThrowIfCancellationRequested();
                TimeSpan before = client.Waited;
                work.Run(client);
                times.Add((client.Waited - before).TotalMilliseconds);
            }

            medians[work] = Spread.Of(times).Median;
        }

        return medians;
    }

    private AppClient Connect(int leader, int zonesAfterLeader)
    {
        int zone = (leader + zonesAfterLeader) % NetworkCluster.AllHosts.Count;
        return new AppClient(
            cluster.Network.Applications[zone],
            forWrites: ServerOf(route == WebRoute.Local ? zone : leader),
            forReads: ServerOf(route == WebRoute.Leader ? leader : zone));
    }

    private IPEndPoint ServerOf(int zone) => new(IPAddress.Parse(cluster.Network.Servers[zone].Address), cluster.Port);
}
