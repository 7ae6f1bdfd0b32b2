using System.Diagnostics;
using System.Net.Sockets;
using Gache.Compare.Network.Hosts;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;
using Grpc.Core;

namespace Gache.Compare.Network.Clusters;

/// <summary>One contestant's servers on a network of their own. Disposal removes processes, data and network.</summary>
internal abstract class NetworkCluster : IDisposable
{
    private static readonly TimeSpan WaitDeadline = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Workbench bench;
    private readonly string name;
    private readonly string folder;

    /// <summary>The processes in the order of their start. The first three are the servers of the three hosts.</summary>
    private readonly List<MeasuredServer> processes = [];

    protected NetworkCluster(Workbench bench, string name, TimeSpan roundTrip)
    {
        this.bench = bench;
        this.name = name;
        folder = Directory.CreateDirectory(Path.Combine(bench.Folder, $"{name}-data-{Guid.NewGuid():N}")).FullName;
        Network = new DelayedNetwork(roundTrip);
        Http = new HttpClient(Network.Client.CreateHttpHandler());
    }

    /// <summary>The numbers of the servers' hosts.</summary>
    public static IReadOnlyList<int> AllHosts { get; } = [.. Enumerable.Range(0, DelayedNetwork.ServerCount)];

    public DelayedNetwork Network { get; }

    /// <summary>The port for clients.</summary>
    public abstract int Port { get; }

    /// <summary>A client for requests that are not part of the load.</summary>
    protected HttpClient Http { get; }

    /// <summary>Returns whether an exception means that a server has refused a request or has not answered it.</summary>
    public static bool IsFailedRequest(Exception fault) =>
        fault is CompareException or SocketException or IOException or HttpRequestException or RpcException or OperationCanceledException;

    /// <summary>Starts the servers, and waits until the cluster can lose any of them.</summary>
    public abstract Task StartAsync(CancellationToken stop);

    /// <summary>Connects a client on one host to the server of a host. By default it speaks the Redis protocol.</summary>
    public virtual async Task<IKeyClient> ConnectAsync(NetworkHost from, int host, CancellationToken stop) => new RespKeyClient(
        new RespConnection(await from.ConnectAsync(AddressOf(host), Port, stop).ConfigureAwait(false)), waitsForSync: false);

    /// <summary>Waits until one of these hosts says that it leads, and returns it.</summary>
    public async Task<int> LeaderAsync(IReadOnlyList<int> among, CancellationToken stop)
    {
        int leader = -1;
        await UntilAsync("a server leads", async attempt =>
        {
            foreach (int host in among)
            {
                leader = host;
                if (await LeadsAsync(host, attempt).ConfigureAwait(false)) return true;
            }

            return false;
        }, stop).ConfigureAwait(false);
        return leader;
    }

    /// <summary>Ends a host's server with SIGKILL. The host itself goes on, so it refuses connections.</summary>
    public void Kill(int host) => processes[host].Kill();

    /// <summary>Polls until a condition is true. A failed request counts as false.</summary>
    /// <exception cref="CompareException">The condition did not become true in time.</exception>
    public async Task UntilAsync(string what, Func<CancellationToken, Task<bool>> isTrue, CancellationToken stop)
    {
        string lastFailure = "";
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < WaitDeadline + (50 * Network.RoundTrip);)
        {
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(stop);
            attempt.CancelAfter(AttemptTimeout + (10 * Network.RoundTrip));
            try
            {
                if (await isTrue(attempt.Token).ConfigureAwait(false)) return;
            }
            catch (Exception fault) when (IsFailedRequest(fault))
            {
                lastFailure = fault.Message;
            }

            await Task.Delay(PollInterval, stop).ConfigureAwait(false);
            if (processes.TrueForAll(process => process.HasExited)) break;
        }

        string logs = string.Join("\n\n", processes.Select(process => process.LogTail()));
        throw new CompareException($"{this}: gave up waiting until {what}. {lastFailure}\n{logs}");
    }

    public override string ToString() => $"{name} with round trips of {Network.RoundTrip.TotalMilliseconds:0.#} ms";

    public virtual void Dispose()
    {
        Http.Dispose();
        lock (bench) processes.ForEach(bench.Remove);
        Network.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    protected abstract Task<bool> LeadsAsync(int host, CancellationToken stop);

    protected string AddressOf(int host) => Network.Servers[host].Address;

    /// <summary>Returns a host's data folder, and creates it if needed.</summary>
    protected string FolderOf(int host) => Directory.CreateDirectory(Path.Combine(folder, $"{host}")).FullName;

    /// <summary>Starts a program on a host.</summary>
    protected void Run(int host, string program, params string[] arguments)
    {
        // Several clusters start at the same time, and the workbench is for one thread.
        lock (bench) processes.Add(bench.Start(name, "nsenter", [Network.Servers[host].EnterArgument, program, .. arguments]));
    }
}
