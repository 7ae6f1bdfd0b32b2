using System.Collections.Concurrent;
using System.Diagnostics;
using Gache.Compare.Network.Clusters;

namespace Gache.Compare.Network;

/// <summary>The fault that the leader meets in a <see cref="FailoverTrial"/>.</summary>
internal enum LeaderFault
{
    Killed,
    CutOff,
}

/// <summary>The result of a <see cref="FailoverTrial"/>.</summary>
/// <param name="GapMilliseconds">The longest time between two acknowledged writes. It is infinite if writes did not resume.</param>
/// <param name="Acknowledged">The number of acknowledged writes that were read back.</param>
/// <param name="Lost">The number of those that the new leader does not have.</param>
internal readonly record struct FailoverResult(double GapMilliseconds, int Acknowledged, int Lost);

/// <summary>Writes new keys at a fixed rate while the leader fails, and then reads the acknowledged ones back.</summary>
/// <remarks>A write does not wait for earlier ones, and the client leaves the leader at the fault. So no timeout is in the gap.</remarks>
internal sealed class FailoverTrial(NetworkCluster cluster, LeaderFault fault)
{
    public static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(10);

    private const int Readers = 64;

    private static readonly TimeSpan Before = TimeSpan.FromSeconds(1);

    private readonly Stopwatch clock = Stopwatch.StartNew();
    private readonly ConcurrentQueue<(string Key, TimeSpan At)> acknowledged = new();
    private readonly ConcurrentQueue<IKeyClient>[] idleClients =
        [.. NetworkCluster.AllHosts.Select(_ => new ConcurrentQueue<IKeyClient>())];
    private readonly TaskCompletionSource resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The hosts that get the writes in turn: first the leader, after the fault the two others.</summary>
    private volatile int[] targets = [];

    /// <summary>Returns how long a trial waits for writes to resume.</summary>
    public static TimeSpan Deadline(TimeSpan roundTrip) => TimeSpan.FromSeconds(20) + (25 * roundTrip);

    public async Task<FailoverResult> RunAsync(CancellationToken stop)
    {
        targets = [await cluster.LeaderAsync(NetworkCluster.AllHosts, stop).ConfigureAwait(false)];
        using var writing = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task writer = WriteAtFixedRateAsync(writing.Token);
        TimeSpan faultAt;
        try
        {
            faultAt = await FailLeaderAsync(stop).ConfigureAwait(false);
            await resumed.Task.WaitAsync(Deadline(cluster.Network.RoundTrip), stop).ConfigureAwait(false);

            // A second election would follow soon, and belongs to the result.
            await Task.Delay(TimeSpan.FromSeconds(1) + (3 * cluster.Network.RoundTrip), stop).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return new FailoverResult(double.PositiveInfinity, 0, 0);
        }
        finally
        {
            await writing.CancelAsync().ConfigureAwait(false);
            await writer.ConfigureAwait(false);
        }

        TimeSpan[] times = [.. acknowledged.Select(write => write.At).Order()];
        TimeSpan gap = times.Zip(times[1..]).Where(pair => pair.Second > faultAt).Max(pair => pair.Second - pair.First);
        return new FailoverResult(gap.TotalMilliseconds, times.Length, await CountLostAsync(stop).ConfigureAwait(false));
    }

    /// <summary>Causes the fault under load, and returns its time.</summary>
    private async Task<TimeSpan> FailLeaderAsync(CancellationToken stop)
    {
        await cluster.UntilAsync("a write is acknowledged", _ => Task.FromResult(!acknowledged.IsEmpty), stop).ConfigureAwait(false);

        // The random part keeps the fault from always meeting the same phase of a heartbeat.
        var random = TimeSpan.FromSeconds(Random.Shared.NextDouble());
        await Task.Delay(Before + (3 * cluster.Network.RoundTrip) + random, stop).ConfigureAwait(false);
        int leader = await cluster.LeaderAsync(NetworkCluster.AllHosts, stop).ConfigureAwait(false);
        TimeSpan faultAt = clock.Elapsed;
        if (fault == LeaderFault.Killed) await Task.Run(() => cluster.Kill(leader), stop).ConfigureAwait(false);
        else cluster.Network.CutOff(leader);
        targets = [.. NetworkCluster.AllHosts.Except([leader])];
        return faultAt;
    }

    private async Task WriteAtFixedRateAsync(CancellationToken stop)
    {
        var writes = new List<Task>();
        using var timer = new PeriodicTimer(WriteInterval);
        while (await timer.WaitForNextTickAsync(CancellationToken.None).ConfigureAwait(false) && !stop.IsCancellationRequested)
        {
            int[] hosts = targets;
            writes.Add(WriteAsync(hosts[writes.Count % hosts.Length], $"write:{writes.Count}", isAfterFault: hosts.Length > 1, stop));
        }

        await Task.WhenAll(writes).ConfigureAwait(false);
        foreach (IKeyClient client in idleClients.SelectMany(clients => clients)) client.Dispose();
    }

    private async Task WriteAsync(int host, string key, bool isAfterFault, CancellationToken stop)
    {
        // The timeout only bounds the open connections. Later writes are on their way long before it.
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        timeout.CancelAfter(TimeSpan.FromSeconds(2) + (10 * cluster.Network.RoundTrip));
        IKeyClient? client = null;
        try
        {
            if (!idleClients[host].TryDequeue(out client))
                client = await cluster.ConnectAsync(cluster.Network.Client, host, timeout.Token).ConfigureAwait(false);
            await client.WriteAsync(key, SpeedTrial.ValueOf(key), timeout.Token).ConfigureAwait(false);
            acknowledged.Enqueue((key, clock.Elapsed));
            idleClients[host].Enqueue(client);
            if (isAfterFault) resumed.TrySetResult();
        }
        catch (Exception failure) when (NetworkCluster.IsFailedRequest(failure))
        {
            client?.Dispose();
        }
    }

    private async Task<int> CountLostAsync(CancellationToken stop)
    {
        int lost = 0;
        async Task ReadBackAsync((string Key, TimeSpan At)[] writes)
        {
            int next = 0;
            await cluster.UntilAsync("the acknowledged writes are read back", async attempt =>
            {
                int leader = await cluster.LeaderAsync(targets, attempt).ConfigureAwait(false);
                using IKeyClient client = await cluster.ConnectAsync(cluster.Network.Client, leader, attempt).ConfigureAwait(false);
                for (; next < writes.Length; next++)
                {
                    string key = writes[next].Key;
                    bool isKept = await client.HasAsync(key, SpeedTrial.ValueOf(key), attempt).ConfigureAwait(false);
                    if (!isKept) Interlocked.Increment(ref lost);
                }

                return true;
            }, stop).ConfigureAwait(false);
        }

        await Task.WhenAll(acknowledged.Chunk((acknowledged.Count / Readers) + 1).Select(ReadBackAsync)).ConfigureAwait(false);
        return lost;
    }
}
