using System.Text;
using Gache.Cluster.Watches;
using Gache.Log;
using Gache.Replication.History;
using Gache.Simulation.Watching;
using Gache.Store.Scans;
using Xunit;

namespace Gache.Cluster.Tests.Watches;

/// <summary>Checks that writes to other keys do not end the watch of a slow client, and that its backlog is bounded (P10).</summary>
public sealed class SlowWatcherTests
{
    private const long MaxStoreBytes = 8 << 20; // the history has an eighth

    private readonly WatchedShard shard = new() { Log = new LogOptions() };

    [Fact]
    public void A_slow_client_gets_its_changes_although_other_writes_have_replaced_the_history()
    {
        WatchingNode leader = Leader();
        Listener slow = Watch(leader, "own/", new Listener { Pieces = 1 });
        string[] keys = [.. Enumerable.Range(0, 4).Select(static i => $"own/{i}")];
        foreach (string key in keys)
        {
            shard.Write(key, "v", leader);
            FillHistory(leader);
        }

        TakeUntil(slow, () => slow.Told.Count == keys.Length || slow.End!.IsCompleted);
        Assert.Equal(keys, slow.Told);
        Assert.Null(slow.Why);
        Assert.Equal(0, leader.Watches.Room.Held);
    }

    /// <summary>A slow client makes the listing long. So does a leader that needs time for each page.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Initial_values_get_ready_although_other_writes_have_replaced_the_history(bool isClientSlow)
    {
        WatchingNode leader = Leader();
        shard.Pass(TimeSpan.FromSeconds(6)); // a new process never says that changes are lost
        var pages = new Queue<(ScanMerge Page, TaskCompletionSource<bool> Read)>();
        Listener client = Watch(leader, "own/", new Listener { Pieces = isClientSlow ? 1 : 0 }, new(Filter("own/"), (page, _) =>
        {
            pages.Enqueue((page, new TaskCompletionSource<bool>()));
            return new(pages.Last().Read.Task);
        }));
        for (int i = 0; i < 60; i++)
        {
            if (i % 20 == 0) shard.Write($"own/{i}", "v", leader);
            Write(leader, "other", 100_000);
            if (pages.TryDequeue(out (ScanMerge Page, TaskCompletionSource<bool> Read) asked)) asked.Read.SetResult(true);
        }

        TakeUntil(client, () =>
        {
            if (pages.TryDequeue(out (ScanMerge Page, TaskCompletionSource<bool> Read) asked)) Finish(asked.Page, asked.Read);
            return client.Cursor.Length > 0 || client.End!.IsCompleted;
        });
        Assert.Null(client.Why);
        Assert.Equal(["own/0+", "own/20+", "own/40+"], client.Told);
    }

    [Fact]
    public void A_backlog_leaves_half_of_the_memory_to_others_and_its_client_learns_what_it_has_missed()
    {
        const long Bound = 400_000;
        WatchingNode leader = Leader(Bound);
        Listener slow = Watch(leader, "own/", new Listener { Pieces = 1 });
        Listener quick = Watch(leader, "own/", new Listener());
        for (int i = 0; i < 200; i++)
        {
            Write(leader, $"own/{i}", 10_000);
            Assert.InRange(leader.Watches.Room.Held, 1, Bound / 2);
        }

        Assert.Equal(200, quick.Told.Count);
        TakeUntil(slow, () => slow.End!.IsCompleted);
        Assert.Equal((WatchEnd.Compacted, false), (slow.Why, slow.IsAborted));
        Assert.InRange(slow.Told.Count, 10, 20);
        Assert.Equal(quick.Told.Take(slow.Told.Count), slow.Told);
        Assert.Equal(0, leader.Watches.Room.Held);
    }

    [Fact]
    public void The_backlog_of_a_client_that_reads_nothing_gives_way_to_a_slow_client()
    {
        WatchingNode leader = Leader(maxInFlightBytes: 400_000);
        Listener stuck = Watch(leader, "large/", new Listener { IsSlow = true });
        Listener slow = Watch(leader, "own/", new Listener { Pieces = 1 });
        for (int i = 0; i < 60; i++) Write(leader, $"large/{i}", 10_000);
        Assert.False(stuck.IsAborted);

        foreach (string key in (string[])["own/a", "own/b"]) shard.Write(key, "v", leader);
        FillHistory(leader);
        TakeUntil(slow, () => slow.Told.Count == 2 || slow.End!.IsCompleted);
        Assert.Equal(["own/a", "own/b"], slow.Told);
        Assert.True(stuck.IsAborted);
    }

    [Fact]
    public void A_node_that_stops_drops_the_backlog_and_its_client_resumes_without_a_gap()
    {
        WatchingNode leader = Leader(), follower = shard.Add();
        Listener slow = Watch(leader, "", new Listener { Pieces = 1 });
        foreach (string key in (string[])["a", "b", "c"])
        {
            shard.Write(key, "v", leader, follower);
            shard.Pass(TimeSpan.FromSeconds(1));
        }

        leader.Watches.Stop();
        TakeUntil(slow, () => slow.End!.IsCompleted);
        Assert.Equal((WatchEnd.ShuttingDown, ""), (slow.Why, slow.Cursor)); // the client keeps the id of its last change
        Assert.Equal(["a"], slow.Told);
        Assert.Equal(["b", "c"], follower.Watch(slow.Cursors[^1]).Told);
    }

    private static WatchFilter Filter(string prefix) => WatchFilter.OfPrefix(Encoding.UTF8.GetBytes(prefix));

    private static void Finish(ScanMerge page, TaskCompletionSource<bool> read)
    {
        page.PassTo(ScanPosition.End);
        read.SetResult(true);
    }

    private Listener Watch(WatchingNode node, string prefix, Listener listener, InitialValues? initial = null)
    {
        listener.Watcher = shard.Result(node.Watches.BeginAsync(new SimulatedPermit(), Filter(prefix), cursor: null)).Watcher;
        listener.End = listener.Watcher!.RunAsync(listener, initial);
        shard.Settle();
        return listener;
    }

    private void Write(WatchingNode leader, string key, int bytes)
    {
        shard.Write(key, new string('v', bytes), leader);
        shard.Pass(ClusterTimes.Tick);
    }

    private void FillHistory(WatchingNode leader)
    {
        for (int i = 0; i < 100; i++) Write(leader, "other", 20_000);
    }

    private void TakeUntil(Listener listener, Func<bool> isDone) => shard.Until("the client has taken everything", () =>
    {
        listener.TakePiece();
        shard.Settle();
        return isDone();
    });

    private WatchingNode Leader(long maxInFlightBytes = WatchBounds.MaxInFlightBytesOfAll)
    {
        WatchingNode leader = shard.Add(maxStoreBytes: MaxStoreBytes, maxInFlightBytes: maxInFlightBytes);
        leader.Leads = true;
        shard.Tell();
        return leader;
    }
}
