using System.Text.Json;
using Gache.Compare.Subjects;

namespace Gache.Compare.Network.Clusters;

/// <summary>Three nodes of gache with default settings, but for the given options. Clients use the Redis protocol.</summary>
internal sealed class GacheOnHosts(Workbench bench, string program, TimeSpan roundTrip, params string[] options)
    : NetworkCluster(bench, "gache", roundTrip)
{
    public override int Port => 8000;

    public override async Task StartAsync(CancellationToken stop)
    {
        string all = string.Join(',', AllHosts.Select(ApiOf));
        foreach (int host in AllHosts)
        {
            Run(
                host, program, [
                    "--raft-addr", $"{AddressOf(host)}:7000", "--raft-dir", FolderOf(host), "--raft-join", all,
                    "--listen", "0.0.0.0", "--insecure-cluster", "--redis-mode", "standalone", .. options]);
        }

        foreach (int host in AllHosts)
            await UntilAsync("three nodes vote", attempt => SeesThreeVotersAsync(host, attempt), stop).ConfigureAwait(false);
    }

    protected override async Task<bool> LeadsAsync(int host, CancellationToken stop) =>
        (await ShardAsync(host, stop).ConfigureAwait(false)).GetProperty("leader").GetString() == ApiOf(host);

    private string ApiOf(int host) => $"{AddressOf(host)}:{Port}";

    private async Task<bool> SeesThreeVotersAsync(int host, CancellationToken stop)
    {
        JsonElement members = (await ShardAsync(host, stop).ConfigureAwait(false)).GetProperty("members");
        return members.EnumerateArray().Count(member => member.GetProperty("role").GetString() is "leader" or "voter") == AllHosts.Count;
    }

    private async Task<JsonElement> ShardAsync(int host, CancellationToken stop)
    {
        var shards = JsonElement.Parse(await Http.GetStringAsync(new Uri($"http://{ApiOf(host)}/cluster"), stop).ConfigureAwait(false));
        return shards.GetArrayLength() > 0 ? shards[0] : throw new CompareException($"{ApiOf(host)} is in no shard");
    }
}
