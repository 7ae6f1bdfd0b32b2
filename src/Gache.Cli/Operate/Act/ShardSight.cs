using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;

namespace Gache.Cli.Operate.Act;

/// <summary>Looks at one shard through any node that answers, because the node that the user named may be the one that is removed.</summary>
/// <param name="named">The client of the node that the user named.</param>
/// <param name="shard">The id of the shard.</param>
/// <param name="staying">The API addresses of the members that stay.</param>
internal sealed class ShardSight(ClusterClient named, string shard, IReadOnlyList<string> staying)
{
    private string? from; // the node that showed the shard last

    /// <summary>Returns the shard as its leader sees it. If the leader cannot be reached from here, returns another node's view.</summary>
    /// <returns>The shard, or null with the last answer.</returns>
    public async Task<(ShardJson? Shard, Reply Last)> LookAsync(CancellationToken end)
    {
        string first = from ?? named.At;
        (ShardJson? seen, Reply last) = await LookAtAsync(first, end).ConfigureAwait(false);
        foreach (string at in staying.Prepend(named.At).Where(at => at != first))
        {
            if (seen is not null) break;
            (seen, last) = await LookAtAsync(at, end).ConfigureAwait(false);
        }

        if (seen is null) return (null, last);
        from = last.From;
        if (seen.Leader.Length == 0 || seen.Leader == (new ClusterView([seen]).Source?.Api ?? from)) return (seen, last);
        // Only the leader knows which members it hears from, and how far each is behind.
        using ClusterClient client = named.To(from);
        ShardJson? led = (await client.ViewAtAsync(seen.Leader, end).ConfigureAwait(false))
            ?.Shards.FirstOrDefault(one => one.Shard == shard);
        return (led?.Leader == seen.Leader ? led : seen, last);
    }

    /// <summary>Sends a change to the node that showed the shard last. Any node forwards it to the leader.</summary>
    public async Task<Reply> SendAsync(Request request, CancellationToken end)
    {
        using var client = named.To(from ?? named.At);
        return await client.SendAsync(request, end).ConfigureAwait(false);
    }

    private async Task<(ShardJson? Shard, Reply Reply)> LookAtAsync(string at, CancellationToken end)
    {
        using var client = named.To(at);
        Reply reply = await client.GetAsync("/cluster", end).ConfigureAwait(false);
        return (reply.IsSuccess && reply.Read(Wire.Default.ShardJsonArray) is { } shards ? shards.FirstOrDefault(seen => seen.Shard == shard) : null, reply);
    }
}
