using System.Collections.Concurrent;
using System.Text;

namespace Gache.EndToEnd.Harness;

/// <summary>Clients that write through all nodes while a test runs, and remember every answer.</summary>
internal sealed class Writers : IAsyncDisposable
{
    private readonly CancellationTokenSource stop = new();
    private readonly ClientSpeed speed = new();
    private readonly Client client;
    private readonly IReadOnlyList<Node> nodes;
    private readonly Task[] tasks;
    private int attempts;

    public Writers(IReadOnlyList<Node> nodes, int count = 6, int valueBytes = 100, string? token = null)
    {
        client = new Client(token: token);
        this.nodes = nodes;
        tasks = [.. Enumerable.Range(0, count).Select(writer => Task.Run(() => RunAsync(writer, valueBytes)))];
    }

    /// <summary>
    /// Acknowledged writes: each key is written once, with this value. Copy it with <c>ToArray</c> while writers run; a spread counts first
    /// and fails if a write arrives meanwhile.
    /// </summary>
    public ConcurrentDictionary<string, string> Acknowledged { get; } = new();

    /// <summary>Keys whose only write was answered with <c>not-applied</c>, and that answer.</summary>
    public ConcurrentDictionary<string, string> NotApplied { get; } = new();

    /// <summary>Keys whose write got no answer, or the answer "unknown".</summary>
    public ConcurrentDictionary<string, string> Unknown { get; } = new();

    public int Attempts => Volatile.Read(ref attempts);

    /// <summary>Waits until this many more writes are acknowledged, which shows that the system still works.</summary>
    public async Task GoOnAsync(int more = 50, TimeSpan? within = null)
    {
        int goal = Acknowledged.Count + more;
        await speed.HurryUntilAsync(
            $"{more} more writes are acknowledged", () => Task.FromResult(Acknowledged.Count >= goal), within ?? TimeSpan.FromMinutes(2));
    }

    public async Task StopAsync()
    {
        await stop.CancelAsync();
        await Task.WhenAll(tasks);
    }

    /// <summary>
    /// Stops the writers and reads all keys. Acknowledged writes must be there, "not applied" ones must not, and all replicas must agree.
    /// </summary>
    public async Task VerifyAsync(Shard shard) => await VerifyAsync(shard, await shard.LeaderAsync(), shard.Nodes);

    /// <summary>Does the same for a shard whose members have changed.</summary>
    public async Task VerifyAsync(Shard shard, Node leader, IReadOnlyList<Node> replicas)
    {
        await StopAsync();
        Assert.NotEmpty(Acknowledged);

        await Parallel.ForEachAsync(Acknowledged, Reads, async (write, _) =>
            Assert.Equal($"{write.Key}={write.Value}", $"{write.Key}={await shard.ReadAsync(leader, write.Key)}"));
        await Parallel.ForEachAsync(NotApplied, Reads, async (write, _) =>
        {
            string? value = await shard.ReadAsync(leader, write.Key);
            Assert.True(value is null, $"{write.Key} was answered \"{write.Value}\", but it exists: {value}");
        });
        await ReplicasAgreeAsync(replicas);
    }

    /// <summary>
    /// Stops the writers and reads all keys through all nodes in turn, as <c>curl -L</c> does. Acknowledged writes must be there, and "not
    /// applied" ones must not.
    /// </summary>
    public Task VerifyThroughAsync(ShardedCluster cluster) => VerifyThroughAsync(cluster.Nodes, cluster.ReadAsync);

    /// <summary>Does the same through these nodes.</summary>
    public async Task VerifyThroughAsync(IReadOnlyList<Node> readers, Func<Node, string, Task<string?>> read)
    {
        await StopAsync();
        Assert.NotEmpty(Acknowledged);
        int turn = 0;
        await Parallel.ForEachAsync(Acknowledged, Reads, async (write, _) =>
        {
            Node node = readers[Interlocked.Increment(ref turn) % readers.Count];
            Assert.Equal($"{write.Key}={write.Value}", $"{write.Key}={await read(node, write.Key)}");
        });
        await Parallel.ForEachAsync(NotApplied, Reads, async (write, _) =>
        {
            string? value = await read(readers[0], write.Key);
            Assert.True(value is null, $"{write.Key} was answered \"{write.Value}\", but it exists: {value}");
        });
    }

    /// <summary>Waits until every running node has the same value, in its own state, for every key that was ever written.</summary>
    public async Task ReplicasAgreeAsync(IReadOnlyList<Node> replicas)
    {
        string[] keys = [.. Acknowledged.Keys.Concat(NotApplied.Keys).Concat(Unknown.Keys)];
        await Parallel.ForEachAsync(keys, Reads, async (key, _) =>
        {
            string seen = "";
            await Wait.UntilAsync($"all replicas show the same for {key}", async () =>
            {
                string[] values = await Task.WhenAll(replicas.Select(async node =>
                {
                    Answer answer = await client.SendAsync(HttpMethod.Get, node.Key(key) + "?level=stale");
                    return answer.Status is 200 or 404 ? $"{answer.Status} {answer.ETag} {(answer.Status == 200 ? answer.Text : "")}" : $"{node.Name}: {answer}";
                }));
                seen = string.Join("; ", values);
                return values.Distinct().Count() == 1;
            });
            Assert.DoesNotContain("no answer", seen, StringComparison.Ordinal);
        });
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        stop.Dispose();
        client.Dispose();
    }

    private static ParallelOptions Reads => new() { MaxDegreeOfParallelism = 16, CancellationToken = TestContext.Current.CancellationToken };

    private async Task RunAsync(int writer, int valueBytes)
    {
        for (int n = 0; !stop.IsCancellationRequested; n++)
        {
            string key = $"w{writer}-{n}";
            string value = $"{key}:".PadRight(valueBytes, 'x');
            Interlocked.Increment(ref attempts);
            Answer answer = await client.FollowAsync(HttpMethod.Post, nodes[(writer + n) % nodes.Count].Key(key), Encoding.UTF8.GetBytes(value));
            switch (answer.Outcome)
            {
                case RequestOutcome.Done:
                    Acknowledged[key] = value;
                    break;
                case RequestOutcome.NotApplied:
                    NotApplied[key] = answer.ToString();
                    break;
                default:
                    Unknown[key] = answer.ToString();
                    break;
            }

            // A stopped node refuses at once. Wait a little, so that the retries leave the processors to the others.
            if (answer.Outcome != RequestOutcome.Done) await Task.Delay(TimeSpan.FromMilliseconds(5));
            await speed.RestAsync();
        }
    }
}
