using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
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

/// <summary>Measures one client in each zone in turn, while other clients of all zones send commands at a fixed rate.</summary>
/// <param name="title">The title of its column.</param>
/// <param name="cluster">The servers.</param>
/// <param name="usesLocalNode">True if each client connects to the server of its zone, and false if all connect to the leader.</param>
internal sealed class WebTrial(string title, NetworkCluster cluster, bool usesLocalNode)
{
    private const int OtherCommandsPerSecond = 1_500;
    private const int OtherClients = 18;
    private const int MinRepeats = 3;

    /// <summary>For each round and work, the median milliseconds of each zone. The leader's zone is the first.</summary>
    private readonly List<Dictionary<WebWork, double[]>> rounds = [];
    private readonly List<double> otherRates = [];

    public string Title => title;

    /// <summary>The commands a second that the other clients have reached in each round.</summary>
    public IReadOnlyList<double> OtherRates => otherRates;

    /// <summary>Returns the milliseconds of each round as the mean of some zones. Zone 0 is the leader's.</summary>
    public IEnumerable<double> Milliseconds(WebWork work, Range zones) => rounds.Select(round => round[work][zones].Average());

    /// <summary>Runs one round. The figures are kept if it counts.</summary>
    /// <exception cref="CompareException">An answer was wrong or missing, so no figure counts.</exception>
    public async Task RunAsync(TimeSpan duration, bool counts, CancellationToken stop)
    {
        int leader = await cluster.LeaderAsync(NetworkCluster.AllHosts, stop).ConfigureAwait(false);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task<double>[] others = [.. Enumerable.Range(0, OtherClients).Select(n => OnThread(() => SendOthers(leader, n, end.Token)))];
        Task<Dictionary<WebWork, double[]>> measured = OnThread(() => Measure(leader, duration, stop));
        await Task.WhenAny(measured).ConfigureAwait(false);
        await end.CancelAsync().ConfigureAwait(false);
        try
        {
            await Task.WhenAll([measured, .. others]).ConfigureAwait(false);
        }
        catch (SocketException fault)
        {
            throw new CompareException($"{title}: a command failed: {fault.Message}");
        }

        if (await cluster.LeaderAsync(NetworkCluster.AllHosts, stop).ConfigureAwait(false) != leader)
            Console.Error.WriteLine($"bench/compare: {title} changed its leader without a fault");

        if (!counts) return;
        rounds.Add(await measured.ConfigureAwait(false));
        otherRates.Add((await Task.WhenAll(others).ConfigureAwait(false)).Sum());
    }

    private static Task<T> OnThread<T>(Func<T> run) =>
        Task.Factory.StartNew(run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private Dictionary<WebWork, double[]> Measure(int leader, TimeSpan duration, CancellationToken stop)
    {
        int zones = NetworkCluster.AllHosts.Count;
        Dictionary<WebWork, double[]> medians = WebWork.All.ToDictionary(static work => work, _ => new double[zones]);
        for (int zone = 0; zone < zones; zone++)
        {
            using AppClient client = Connect(leader, zone);
            foreach (WebWork work in WebWork.All)
            {
                List<double> times = [];
                for (var clock = Stopwatch.StartNew(); clock.Elapsed < duration * work.Share / zones || times.Count < MinRepeats;)
                {
                    stop.ThrowIfCancellationRequested();
                    TimeSpan before = clock.Elapsed;
                    work.Run(client);
                    times.Add((clock.Elapsed - before).TotalMilliseconds);
                }

                medians[work][zone] = Spread.Of(times).Median;
            }
        }

        return medians;
    }

    /// <summary>Sends the mix of a web request at random times, and returns the commands a second.</summary>
    private double SendOthers(int leader, int number, CancellationToken end)
    {
        using AppClient client = Connect(leader, number);
        var clock = Stopwatch.StartNew();
        int count = 0;
        for (TimeSpan due = default; !end.IsCancellationRequested; count++)
        {
            // The times do not depend on the replies, so a slow server gets as many commands as a fast one.
            due += TimeSpan.FromSeconds(2 * Random.Shared.NextDouble() * OtherClients / OtherCommandsPerSecond);
            if (due - clock.Elapsed is { Ticks: > 0 } wait) Thread.Sleep(wait); // paces the load
            if (Random.Shared.Next(AppClient.ReadsPerWrite + 1) == 0) client.Set();
            else client.Get();
        }

        return count / clock.Elapsed.TotalSeconds;
    }

    private AppClient Connect(int leader, int zonesAfterLeader)
    {
        int host = (leader + zonesAfterLeader) % NetworkCluster.AllHosts.Count;
        var server = IPAddress.Parse(cluster.Network.Servers[usesLocalNode ? host : leader].Address);
        return new AppClient(cluster.Network.Servers[host], new IPEndPoint(server, cluster.Port));
    }
}
