using Gache.Compare.Network.Hosts;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Network.Clusters;

/// <summary>A primary and two replicas of Redis or Valkey, with a sentinel on each host.</summary>
internal sealed class SentinelOnHosts(Workbench bench, string program, TimeSpan roundTrip, bool waitsForSync)
    : ReplicasOnHosts(bench, program, roundTrip, "always")
{
    /// <summary>The settings for failover. With the defaults it takes 30 seconds, and six minutes more after a split vote.</summary>
    public const string Settings =
        "Sentinel has a quorum of 2, `down-after-milliseconds` of 1 s (or four round trips if that is more), "
        + "and a `failover-timeout` of twice that. After a split vote it waits for two such timeouts.";

    private const int SentinelPort = 26379;

    public override async Task StartAsync(CancellationToken stop)
    {
        // A sentinel asks for the replicas when it starts, and then only every ten seconds.
        await base.StartAsync(stop).ConfigureAwait(false);
        foreach (int host in AllHosts) StartSentinel(host);
        foreach (int host in AllHosts) await UntilInfoAsync(host, SentinelPort, ["slaves=2,sentinels=3"], stop).ConfigureAwait(false);
    }

    public override async Task<IKeyClient> ConnectAsync(NetworkHost from, int host, CancellationToken stop) =>
        new RespKeyClient(new RespConnection(await from.ConnectAsync(AddressOf(host), Port, stop).ConfigureAwait(false)), waitsForSync);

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
        Run(host, Program, file, "--sentinel");
    }
}
