using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Shards;

/// <summary>A cluster of Valkey or Redis. Each primary has two replicas.</summary>
internal sealed class ValkeyCluster(Workbench bench, RedisProgram peer) : MeasuredCluster(bench)
{
    private readonly List<string> addresses = [];
    private string firstBusPort = "";

    public override async Task AddShardAsync(CancellationToken stop)
    {
        for (int n = 0; n < ShardSize; n++) await StartAsync(stop).ConfigureAwait(false);
        string primary = addresses[^ShardSize];
        if (Leaders.Count == 0) await AskAsync(primary, ["CLUSTER", "ADDSLOTSRANGE", "0", "16383"], stop).ConfigureAwait(false);
        Leaders.Add(primary);
        await AllShowAsync(static nodes => !nodes.Contains("handshake", StringComparison.Ordinal), stop).ConfigureAwait(false);

        string id = (await AskAsync(primary, ["CLUSTER", "MYID"], stop).ConfigureAwait(false)).Split("\r\n")[1];
        foreach (string replica in addresses[^(ShardSize - 1)..])
            await AskAsync(replica, ["CLUSTER", "REPLICATE", id], stop).ConfigureAwait(false);
        await AllShowAsync(nodes => nodes.AsSpan().Count($"slave {id}") == ShardSize - 1, stop).ConfigureAwait(false);
        await Workbench.UntilAsync($"the replicas of {peer.Title} follow", null, async () =>
        {
            string replication = await AskAsync(primary, ["INFO", "replication"], stop).ConfigureAwait(false);
            string cluster = await AskAsync(primary, ["CLUSTER", "INFO"], stop).ConfigureAwait(false);
            return replication.AsSpan().Count("state=online") == ShardSize - 1 && cluster.Contains("state:ok", StringComparison.Ordinal);
        }, stop).ConfigureAwait(false);
    }

    protected override string[] RebalanceCommand() =>
    [
        Path.Combine(Path.GetDirectoryName(peer.File)!, $"{peer.Name}-cli"),
        "--cluster", "rebalance", Leaders[0], "--cluster-use-empty-masters",
    ];

    private async Task StartAsync(CancellationToken stop)
    {
        string busPort = $"{Bench.FreePort()}";

        // Without the last setting, replicas would leave a primary that has no slots yet.
        string[] options =
        [
            "--cluster-enabled", "yes", "--cluster-port", busPort, "--repl-diskless-sync-delay", "0",
            "--cluster-allow-replica-migration", "no",
        ];
        (MeasuredServer process, int port) = await peer.StartAsync(Bench, options, stop).ConfigureAwait(false);
        Processes.Add(process);
        addresses.Add(Workbench.Local(port));
        if (addresses.Count == 1) firstBusPort = busPort;
        else await AskAsync(addresses[^1], ["CLUSTER", "MEET", .. addresses[0].Split(':'), firstBusPort], stop).ConfigureAwait(false);
    }

    /// <summary>Waits until each server lists all servers, and its list meets a condition.</summary>
    private async Task AllShowAsync(Func<string, bool> isMet, CancellationToken stop)
    {
        foreach (string address in addresses)
        {
            using RespConnection connection = await RespConnection.OpenAsync(address, stop).ConfigureAwait(false);
            await Workbench.UntilAsync($"the servers of {peer.Title} know each other", null, async () =>
            {
                string nodes = await connection.AskAsync(["CLUSTER", "NODES"], stop).ConfigureAwait(false);
                return nodes.AsSpan().Count(" connected") == addresses.Count && isMet(nodes);
            }, stop).ConfigureAwait(false);
        }
    }
}
