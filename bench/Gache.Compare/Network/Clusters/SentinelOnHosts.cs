using Gache.Compare.Network.Hosts;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Network.Clusters;

/// <summary>A primary and two replicas of Redis or Valkey, with a sentinel on each host.</summary>
internal sealed class SentinelOnHosts(Workbench bench, string program, TimeSpan roundTrip, bool waitsForSync)
    : NetworkCluster(bench, Path.GetFileName(program), roundTrip)
{
    /// <summary>The settings for failover. With the defaults it takes 30 seconds, and six minutes more after a split vote.</summary>
    public const string Settings =
        "Sentinel has a quorum of 2, `down-after-milliseconds` of 1 s (or four round trips if that is more), "
        + "and a `failover-timeout` of twice that. After a split vote it waits for two such timeouts.";

    private const int Port = 6379;
    private const int SentinelPort = 26379;

    public override async Task StartAsync(CancellationToken stop)
    {
        foreach (int host in AllHosts)
        {
            string[] role = host == 0 ? [] : ["--replicaof", AddressOf(0), $"{Port}"];
            Run(
                host, program, [
                    "--bind", AddressOf(host), "--protected-mode", "no", "--dir", FolderOf(host), "--save", "",
                    "--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0", .. role]);
        }

        foreach (int host in AllHosts.Skip(1))
            await UntilInfoAsync(host, Port, ["master_link_status:up", "aof_rewrite_in_progress:0"], stop).ConfigureAwait(false);

        // A sentinel asks for the replicas when it starts, and then only every ten seconds.
        await UntilInfoAsync(0, Port, ["connected_slaves:2"], stop).ConfigureAwait(false);
        foreach (int host in AllHosts) StartSentinel(host);
        foreach (int host in AllHosts) await UntilInfoAsync(host, SentinelPort, ["slaves=2,sentinels=3"], stop).ConfigureAwait(false);
    }

    public override async Task<IKeyClient> ConnectAsync(NetworkHost from, int host, CancellationToken stop) =>
        new RespKeyClient(new RespConnection(await from.ConnectAsync(AddressOf(host), Port, stop).ConfigureAwait(false)), waitsForSync);

    protected override Task<bool> LeadsAsync(int host, CancellationToken stop) => InfoHasAsync(host, Port, ["role:master"], stop);

    private void StartSentinel(int host)
    {
        int downAfterMilliseconds = Math.Max(1_000, 4 * (int)Network.RoundTrip.TotalMilliseconds);
        string file = Path.Combine(FolderOf(host), "sentinel.conf");
        File.WriteAllText(file, $"""
            bind {AddressOf(host)}
            port {SentinelPort}
            protected-mode no
            sentinel monitor primary {AddressOf(0)} {Port} 2
            sentinel down-after-milliseconds primary {downAfterMilliseconds}
            sentinel failover-timeout primary {2 * downAfterMilliseconds}

            """);
        Run(host, program, file, "--sentinel");
    }

    private Task UntilInfoAsync(int host, int port, string[] texts, CancellationToken stop) =>
        UntilAsync($"{AddressOf(host)}:{port} says {texts[0]}", attempt => InfoHasAsync(host, port, texts, attempt), stop);

    private async Task<bool> InfoHasAsync(int host, int port, string[] texts, CancellationToken stop)
    {
        // The request starts on the server's own host, where a long reply comes in one piece.
        NetworkHost own = Network.Servers[host];
        using var connection = new RespConnection(await own.ConnectAsync(own.Address, port, stop).ConfigureAwait(false));
        string[] command = port == SentinelPort ? ["INFO", "sentinel"] : ["INFO", "replication", "persistence"];
        string info = await connection.AskAsync(command, stop).ConfigureAwait(false);
        return texts.All(text => info.Contains(text, StringComparison.Ordinal));
    }
}
