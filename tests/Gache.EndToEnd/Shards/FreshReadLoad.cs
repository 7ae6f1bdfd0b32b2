using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>P6: a Redis client for each node. It gets the node a lease, raises a counter at the next node, and reads it at once.</summary>
internal sealed class FreshReadLoad : IAsyncDisposable
{
    private readonly ClientSpeed speed = new();
    private readonly Task[] clients;
    private volatile bool isStopped;
    private int reads;

    /// <summary>Starts the clients. Two nodes must run for them to go on.</summary>
    public FreshReadLoad(IReadOnlyList<Node> nodes, string token) =>
        clients = [.. nodes.Select((node, n) => Task.Run(() => RunAsync(node, nodes[(n + 1) % nodes.Count], token)))];

    /// <summary>The number of reads that have seen the write before them.</summary>
    public int Reads => Volatile.Read(ref reads);

    /// <summary>Waits for some more of these reads.</summary>
    public Task GoOnAsync()
    {
        int goal = Reads + 10;
        return HurryUntilAsync("more reads are checked", () => Task.FromResult(Reads >= goal));
    }

    /// <summary>Waits until these nodes together have served more reads under a lease.</summary>
    public async Task UsesLeaseAsync(params Node[] nodes)
    {
        double goal = await CountAsync() + 10;
        await HurryUntilAsync("reads use a lease", async () => await CountAsync() >= goal);

        async Task<double> CountAsync() =>
            (await Task.WhenAll(nodes.Select(static node => node.CountAsync("gache_server_leased_reads_total")))).Sum();
    }

    /// <summary>Stops the clients, and fails if one has read a stale value.</summary>
    public Task StopAsync()
    {
        isStopped = true;
        return Task.WhenAll(clients);
    }

    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Returns the counter in the reply, or null if the node cannot answer now.</summary>
    private static async Task<long?> AskAsync(RedisCaller caller, string command)
    {
        string reply = await caller.TryConnectAsync() ? (await caller.AskAsync(command))[0] : RedisCaller.Lost;
        if (RedisCaller.IsRefusal(reply) || RedisCaller.IsUnknown(reply)) return null;
        return reply == "nil" ? 0 : long.Parse(reply.Trim(':', '"'), CultureInfo.InvariantCulture);
    }

    private Task HurryUntilAsync(string what, Func<Task<bool>> isTrue) => speed.HurryUntilAsync(what, async () =>
    {
        await Task.WhenAll(clients.Where(static client => client.IsFaulted));
        return await isTrue();
    });

    private async Task RunAsync(Node node, Node next, string token)
    {
        using RedisCaller reader = new(node, token), writer = new(next, token);
        string key = $"{RedisLoad.Prefix}fresh-{node.Name}";
        while (!isStopped)
        {
            await speed.RestAsync();
            for (int n = 0; n < 3; n++) await AskAsync(reader, $"GET {key}");
            if (await AskAsync(writer, $"INCR {key}") is { } written && await AskAsync(reader, $"GET {key}") is { } read)
            {
                Assert.True(read >= written, $"{node.Name} returns {read}, after {next.Name} has acknowledged {written}");
                Interlocked.Increment(ref reads);
            }
            else
            {
                await Task.Delay(20); // leaves the processors to a node that starts
            }
        }
    }
}
