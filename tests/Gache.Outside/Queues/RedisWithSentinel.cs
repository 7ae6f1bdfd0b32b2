using System.Net.Sockets;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Queues;

/// <summary>A primary, two replicas and three Sentinels of Debian's Redis. docs/queues.md gives the reasons for the settings.</summary>
internal sealed class RedisWithSentinel : IAsyncDisposable
{
    private readonly TestFolder folder = new();
    private readonly int[] serverPorts = [Ports.Free(), Ports.Free(), Ports.Free()];
    private readonly int[] sentinelPorts = [Ports.Free(), Ports.Free(), Ports.Free()];
    private readonly Dictionary<int, ChildProcess> processOfPort = [];

    public RedisWithSentinel()
    {
        foreach (int port in serverPorts) StartServer(port, serverPorts[0]);
        foreach (int port in sentinelPorts)
        {
            Start(port, ["--sentinel"],
            [
                $"sentinel monitor queues 127.0.0.1 {serverPorts[0]} 2",
                "sentinel down-after-milliseconds queues 1000",
                "sentinel failover-timeout queues 5000",
                "sentinel parallel-syncs queues 2",
            ]);
        }
    }

    public IEnumerable<string> Sentinels => sentinelPorts.Select(port => $"127.0.0.1:{port}");

    /// <summary>Waits until both replicas follow the primary, and each Sentinel knows that and the other Sentinels.</summary>
    public Task ReadyAsync() => Wait.UntilAsync("each Sentinel could begin a failover", async () =>
    {
        foreach (int port in sentinelPorts)
        {
            string replicas = await AskAsync(port, "SENTINEL REPLICAS queues");
            if (Count(replicas, "\"flags\" \"slave\"") != 2 || Count(replicas, "\"master-link-status\" \"ok\"") != 2) return false;
            if (Count(await AskAsync(port, "SENTINEL SENTINELS queues"), "\"flags\" \"sentinel\"") != 2) return false;
        }

        return Count(await AskPrimaryAsync("INFO replication"), "state=online") == 2;

        static int Count(string text, string part) => text.AsSpan().Count(part);
    });

    /// <summary>Kills the primary, waits for the next one, and restarts the killed server as its replica.</summary>
    public async Task FailOverAsync()
    {
        int killed = await PrimaryAsync();
        processOfPort.Remove(killed, out ChildProcess? primary);
        await primary!.DisposeAsync();
        await Wait.UntilAsync("the Sentinels name a new primary", async () => await PrimaryAsync() != killed);
        StartServer(killed, await PrimaryAsync());
        await ReadyAsync();
    }

    /// <summary>Returns the primary's reply to a command whose words have no spaces.</summary>
    public async Task<string> AskPrimaryAsync(string command) => await AskAsync(await PrimaryAsync(), command);

    public async ValueTask DisposeAsync()
    {
        foreach (ChildProcess process in processOfPort.Values) await process.DisposeAsync();
        folder.Dispose();
    }

    /// <summary>Returns the reply, or nothing if the server does not listen yet.</summary>
    private static async Task<string> AskAsync(int port, string command)
    {
        try
        {
            using RespClient client = await RespClient.OpenAsync(port);
            return await client.AskLineAsync(command);
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return "";
        }
    }

    /// <summary>Waits until all Sentinels name the same primary, and returns its port.</summary>
    private async Task<int> PrimaryAsync()
    {
        string named = await Wait.ForAsync("the Sentinels agree", async () =>
        {
            string[] replies = await Task.WhenAll(sentinelPorts.Select(port => AskAsync(port, "SENTINEL GET-MASTER-ADDR-BY-NAME queues")));
            return replies.Distinct().ToArray() is [{ Length: > 0 } reply] ? reply : null;
        });
        return serverPorts.Single(port => named == $"[\"127.0.0.1\" \"{port}\"]");
    }

    private void StartServer(int port, int primary) =>
        Start(port, [], ["appendonly yes", "appendfsync always", "save \"\"", port == primary ? "" : $"replicaof 127.0.0.1 {primary}"]);

    private void Start(int port, string[] arguments, string[] settings)
    {
        string own = Directory.CreateDirectory(folder[$"{port}"]).FullName, file = Path.Combine(own, "redis.conf");
        File.WriteAllLines(file, [$"port {port}", "bind 127.0.0.1", .. settings]);
        processOfPort[port] = new ChildProcess($"redis {port}", "redis-server", [file, .. arguments], own);
    }
}
