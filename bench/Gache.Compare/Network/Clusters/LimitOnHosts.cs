using Gache.Compare.Subjects;

namespace Gache.Compare.Network.Clusters;

/// <summary>Three processes of the minimal baseline for the web request. The first one always leads.</summary>
internal sealed class LimitOnHosts(Workbench bench, TimeSpan roundTrip) : NetworkCluster(bench, Name, roundTrip)
{
    private const string Name = "limit-zone";

    public override int Port => 6379;

    public override async Task StartAsync(CancellationToken stop)
    {
        string program = Workbench.Built("GACHE_COMPARE_BARE");
        foreach (int host in AllHosts)
            Run(host, program, [Name, Path.Combine(FolderOf(host), "entries"), AddressOf(host), .. AllHosts.Select(AddressOf)]);

        // The leader listens only after it has reached both followers.
        await UntilAsync("the leader listens", async attempt =>
        {
            using IKeyClient client = await ConnectAsync(Network.Servers[0], 0, attempt).ConfigureAwait(false);
            return true;
        }, stop).ConfigureAwait(false);
    }

    protected override Task<bool> LeadsAsync(int host, CancellationToken stop) => Task.FromResult(host == 0);
}
