using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>All clients of an upgrade test: HTTP clients, and in a cluster with users also Redis clients and an administrator.</summary>
internal sealed class UpgradeLoad(IReadOnlyList<Node> nodes, UpgradeUsers? users) : IAsyncDisposable
{
    private readonly Writers writers = new(nodes, count: 2, token: users?.WriterToken);
    private readonly MixedLoad mixed = new(nodes, clients: 4, users?.WriterToken);
    private readonly RedisLoad? redis = users is null ? null : new RedisLoad(nodes, users.WriterToken);
    private QueueLoad? queues;

    /// <summary>The Redis clients that count; null without users.</summary>
    public CountingLoad? Counting { get; } = users is null ? null : new(nodes, clientsPerNode: 1, spansSlots: false, users.WriterToken);

    /// <summary>The Redis clients that look for stale reads; null without users.</summary>
    public FreshReadLoad? Fresh { get; } = users is null ? null : new(nodes, users.WriterToken);

    /// <summary>Adds scripts, collections, blocked workers and subscribers. They need users and feature level 3.</summary>
    public async Task AddQueuesAsync() => queues ??= await QueueLoad.StartAsync(nodes, users!.WriterToken);

    /// <summary>Waits until each client has made more progress, which shows that the system still works.</summary>
    public Task GoOnAsync() => Task.WhenAll(
        writers.GoOnAsync(10), mixed.GoOnAsync(4), redis?.GoOnAsync() ?? Task.CompletedTask, Counting?.GoOnAsync() ?? Task.CompletedTask,
        queues?.GoOnAsync() ?? Task.CompletedTask, Fresh?.GoOnAsync() ?? Task.CompletedTask);

    /// <summary>Changes the users through each node, if the cluster has users. All nodes must run.</summary>
    public Task ChangeUsersAsync() => users?.ChangeAsync(nodes) ?? Task.CompletedTask;

    /// <summary>Stops all clients. The Redis clients then check their keys.</summary>
    public async Task StopAsync()
    {
        await writers.StopAsync();
        await mixed.StopAsync();
        if (Fresh is not null) await Fresh.StopAsync();
        if (redis is not null) await redis.VerifyAsync();
        if (Counting is not null) await Counting.VerifyAsync();
        if (queues is not null) await queues.VerifyAsync();
    }

    /// <summary>Checks that <paramref name="stored"/> matches all answers that the HTTP clients got.</summary>
    public void IsAllThere(Dictionary<string, KeyAtNode> stored)
    {
        Assert.NotEmpty(writers.Acknowledged);
        string[] wrong =
        [
            .. writers.Acknowledged.Where(write => ValueOf(write.Key) != write.Value)
                .Select(write => $"{write.Key} was acknowledged, and is lost"),
            .. writers.NotApplied.Where(write => stored.ContainsKey(write.Key))
                .Select(write => $"{write.Key} was answered {write.Value}, and is there"),
            .. mixed.Expected.Where(write => ValueOf(write.Key) != write.Value)
                .Select(write => $"{write.Key} should be {write.Value ?? "gone"}, and is {ValueOf(write.Key) ?? "gone"}"),
        ];
        Assert.True(wrong.Length == 0, string.Join('\n', wrong));

        string? ValueOf(string key) => stored.GetValueOrDefault(key)?.Value;
    }

    public override string ToString() =>
        $"{writers.Acknowledged.Count} writes and {mixed.Rounds} rounds of mixed writes, {mixed.Repeats} requests repeated, "
        + $"{Counting?.Added ?? 0} additions of Redis clients, {queues?.Jobs ?? 0} jobs, {Fresh?.Reads ?? 0} fresh reads";

    public async ValueTask DisposeAsync()
    {
        await writers.DisposeAsync();
        await mixed.DisposeAsync();
        if (Fresh is not null) await Fresh.DisposeAsync();
        if (redis is not null) await redis.DisposeAsync();
        if (Counting is not null) await Counting.DisposeAsync();
        if (queues is not null) await queues.DisposeAsync();
    }
}
