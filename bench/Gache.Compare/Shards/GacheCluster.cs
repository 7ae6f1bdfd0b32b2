using System.Text.Json;
using Gache.Compare.Subjects;

namespace Gache.Compare.Shards;

/// <summary>Shards of gache, started as docs/grow.md says.</summary>
internal sealed class GacheCluster(Workbench bench) : MeasuredCluster(bench)
{
    private readonly string program = Workbench.Built("GACHE_COMPARE_NODE");

    public override async Task AddShardAsync(CancellationToken stop)
    {
        string[] addresses = [.. Enumerable.Range(0, ShardSize).Select(_ => Bench.FreeAddress())];
        string[] role = Leaders.Count == 0 ? ["--routing", "redirect"] : ["--add-to", Leaders[0]];
        Processes.AddRange(addresses.Select(address => Bench.Start(
            "gache", program,
            ["-p", address.Split(':')[1], "--raft-addr", Bench.FreeAddress(), "--raft-dir", "data", "--log-level", "warn",
                "--raft-join", string.Join(',', addresses), .. role])));
        foreach ((MeasuredServer process, string address) in Processes[^ShardSize..].Zip(addresses))
            await Bench.AnswersAsync(process, $"http://{address}/readyz", stop).ConfigureAwait(false);

        string leader = "";
        await Workbench.UntilAsync("all nodes vote", null, async () =>
        {
            var page = new Uri($"http://{Leaders.FirstOrDefault(addresses[0])}/cluster");
            using JsonDocument cluster = JsonDocument.Parse(await Bench.Http.GetStringAsync(page, stop).ConfigureAwait(false));
            leader = cluster.RootElement.EnumerateArray()
                .Where(static shard => shard.TryGetProperty("failuresTolerated", out JsonElement count) && count.GetInt32() == 1)
                .Select(static shard => shard.GetProperty("leader").ToString()).FirstOrDefault(addresses.Contains, "");
            return leader.Length > 0;
        }, stop).ConfigureAwait(false);
        Leaders.Add(leader);
    }

    protected override string[] RebalanceCommand() => [program, "cluster", "rebalance", "--yes", "--at", Leaders[0]];
}
