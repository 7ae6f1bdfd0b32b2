using System.Diagnostics;
using Gache.Compare.Network.Clusters;
using Gache.Compare.Report;

namespace Gache.Compare.Network;

/// <summary>The request of the callers in a <see cref="SpeedTrial"/>. All but a write and a read need the Redis protocol.</summary>
internal enum LoadOperation
{
    Write,
    WriteAndWait,
    Read,
    Script,
    Push,
}

/// <summary>Callers on the leader's own host. Each sends its next request when it has verified the last answer.</summary>
internal sealed class SpeedTrial(NetworkCluster cluster, LoadOperation operation)
{
    private const int KeysPerCaller = 160;
    private const int MinRequests = 3;
    private const string Script = "return redis.call('INCR', KEYS[1])";

    private static readonly TimeSpan AnswerDeadline = TimeSpan.FromMinutes(1);

    /// <summary>Returns the value of 100 bytes that belongs to a key.</summary>
    public static string ValueOf(string key) => key.PadRight(100, '.');

    /// <summary>Returns the median latency in milliseconds, and the requests per second.</summary>
    /// <exception cref="CompareException">An answer was wrong or missing, so no figure counts.</exception>
    public async Task<(double Milliseconds, double PerSecond)> RunAsync(int callers, TimeSpan duration, CancellationToken stop)
    {
        int leader = await cluster.LeaderAsync(NetworkCluster.AllHosts, stop).ConfigureAwait(false);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
        deadline.CancelAfter(duration + AnswerDeadline);
        string run = $"{Random.Shared.Next():x8}";
        try
        {
            IEnumerable<Task<List<double>>> calls = Enumerable.Range(0, callers).Select(number =>
                Task.Run(() => CallAsync(leader, number, $"{run}:{number}", duration, deadline.Token), stop));
            List<double>[] latencies = await Task.WhenAll(calls).ConfigureAwait(false);
            if (await cluster.LeaderAsync(NetworkCluster.AllHosts, stop).ConfigureAwait(false) != leader)
                Console.Error.WriteLine($"bench/compare: {cluster} changed its leader without a fault");

            // Each caller has its own rate, so a round trip that the end of the trial cuts in two does not bend the sum.
            return (Spread.Of(latencies.SelectMany(each => each)).Median, latencies.Sum(each => 1_000 / each.Average()));
        }
        catch (Exception fault) when (NetworkCluster.IsFailedRequest(fault))
        {
            stop.ThrowIfCancellationRequested();
            throw new CompareException($"{cluster}: {operation} with {callers} callers failed: {fault.Message}");
        }
    }

    /// <summary>Runs one caller, and returns the milliseconds from each answer to the next.</summary>
    private async Task<List<double>> CallAsync(int leader, int number, string ownKey, TimeSpan duration, CancellationToken stop)
    {
        using IKeyClient client = await cluster.ConnectAsync(cluster.Network.Servers[leader], leader, stop).ConfigureAwait(false);
        string value = ValueOf(ownKey);
        async Task ReadAsync()
        {
            bool isRight = await client.HasAsync(ownKey, value, stop).ConfigureAwait(false);
            if (!isRight) throw new CompareException($"{ownKey} has a wrong value");
        }

        // The first request is not measured. It opens the connection, and gives a reader its key.
        await client.WriteAsync(ownKey, value, stop).ConfigureAwait(false);
        var latencies = new List<double>();
        var clock = Stopwatch.StartNew();
        for (TimeSpan last = default; last < duration || latencies.Count < MinRequests;)
        {
            int count = latencies.Count + 1;
            string key = $"key:{number}:{count % KeysPerCaller}";
            Task request = operation switch
            {
                LoadOperation.Write => client.WriteAsync(key, value, stop),
                LoadOperation.WriteAndWait => ((RespKeyClient)client).WriteAndWaitAsync(key, value, stop),
                LoadOperation.Read => ReadAsync(),
                LoadOperation.Script => ((RespKeyClient)client).ExpectAsync(count, ["EVAL", Script, "1", $"count:{ownKey}"], stop),
                _ => ((RespKeyClient)client).ExpectAsync(count, ["LPUSH", $"list:{ownKey}", value], stop),
            };
            await request.ConfigureAwait(false);
            TimeSpan now = clock.Elapsed;
            latencies.Add((now - last).TotalMilliseconds);
            last = now;
        }

        return latencies;
    }
}
