using Gache.Cluster.Calls;
using Gache.Cluster.Watches;
using Gache.Replication.History;
using Gache.Simulation.Watching;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Cluster.Tests.Watches;

/// <summary>Checks which member a watch reads from, when a history may be reported as gone, and what watches cost other requests.</summary>
public sealed class WatchesTests
{
    private const long SmallMemory = 4 << 20; // its history gets an eighth of this

    private const int Filling = 120; // the number of values, of 6 kB each

    private readonly WatchedShard shard = new();

    /// <summary>A member that is away or slow may still have the history.</summary>
    [Fact]
    public void A_history_counts_as_gone_only_after_every_member_that_may_have_it_has_answered()
    {
        WatchingNode router = shard.Add(hasReplica: false);
        WatchingNode leader = shard.Add(maxStoreBytes: SmallMemory);
        WatchingNode follower = shard.Add();
        string cursor = LoseHistory(router, leader, follower);

        follower.Answers = false;
        Assert.Equal(WatchRefusal.HistoryUnreachable, router.Begin(cursor).Why);
        follower.Answers = true;
        Listener goesOn = router.Watch(cursor);
        Assert.Equal(Filling, goesOn.Told.Count);

        (follower.Answers, follower.IsAlive) = (false, false);
        shard.Tell();
        Assert.Equal(WatchRefusal.HistoryUnreachable, router.Begin(cursor).Why);
        shard.Pass(WatchBounds.Missed);
        Assert.Equal(WatchRefusal.Compacted, router.Begin(cursor).Why);

        (follower.Answers, follower.IsAlive) = (true, true); // it was unreachable for that long
        shard.Tell();
        Assert.Equal(Filling, router.Watch(cursor).Told.Count);
    }

    [Fact]
    public void A_history_counts_as_gone_when_all_present_members_have_answered()
    {
        WatchingNode router = shard.Add(hasReplica: false);
        WatchingNode leader = shard.Add(maxStoreBytes: SmallMemory);
        WatchingNode follower = shard.Add(maxStoreBytes: SmallMemory);
        string cursor = LoseHistory(router, leader, follower);
        Assert.Equal(WatchRefusal.Compacted, router.Begin(cursor).Why);
        Assert.Equal(WatchRefusal.Compacted, leader.Begin(cursor).Why);
    }

    /// <summary>Gossip may not have told it about the others yet.</summary>
    [Fact]
    public void A_node_that_has_just_started_does_not_say_that_a_history_is_gone()
    {
        WatchingNode leader = shard.Add(maxStoreBytes: SmallMemory);
        leader.Leads = true;
        shard.Tell();
        string cursor = leader.Watch().Cursor;
        Fill(leader);
        Assert.Equal(WatchRefusal.HistoryUnreachable, leader.Begin(cursor).Why);
        shard.Pass(WatchBounds.Begin);
        Assert.Equal(WatchRefusal.Compacted, leader.Begin(cursor).Why);
    }

    [Fact]
    public void Ticks_are_needed_while_somebody_watches_here_or_elsewhere()
    {
        WatchingNode router = shard.Add(hasReplica: false);
        WatchingNode leader = shard.Add();
        leader.Leads = true;
        shard.Tell();
        shard.Pass(WatchBounds.Begin + TimeSpan.FromSeconds(1));
        Assert.True(leader.Watches.IsCalm && router.Watches.IsCalm);

        Listener listener = router.Watch();
        Assert.False(router.Watches.IsCalm);
        shard.Until("the leader has been asked for news", () => !leader.Watches.IsCalm);

        listener.Watcher!.Dispose();
        shard.Until("they are no longer needed", () => leader.Watches.IsCalm && router.Watches.IsCalm);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_watch_does_not_wait_for_a_paused_leader_that_was_replaced(bool hasBegun)
    {
        WatchingNode paused = shard.Add(), next = shard.Add(), router = shard.Add(hasReplica: false);
        paused.Leads = true;
        shard.Tell();
        Listener? listener = hasBegun ? router.Watch() : null;
        shard.Pass(ClusterTimes.Tick);
        router.Held = [];
        shard.Write("a", "1", paused, next);
        Task<SlotPlace[]?> places = router.Watches.FindPlacesAsync(WatchFilter.Messages, CancellationToken.None);
        shard.Pass(ClusterTimes.Tick);

        (router.Held, paused.Leads, paused.IsAlive, next.Leads) = (null, false, false, true);
        shard.Tell();
        shard.Pass(4 * ClusterTimes.Tick);
        Assert.True(listener is null ? places.IsCompleted : listener.Told is ["a"]);
        Assert.NotNull(shard.Result(places));
    }

    [Theory]
    [InlineData("a")]
    [InlineData("other")]
    public void A_watch_reaches_the_leaders_place_as_soon_as_its_replica_has_applied_it(string key)
    {
        WatchingNode follower = shard.Add(), leader = shard.Add();
        leader.Leads = true;
        shard.Tell();
        Watcher watcher = follower.Begin(cursor: null, prefix: "a").Watcher!;
        var listener = new Listener { Watcher = watcher };
        listener.End = watcher.RunAsync(listener);
        shard.Write(key, "1", leader);
        SlotPlace[] places = shard.Result(leader.Watches.FindPlacesAsync(watcher.Filter, CancellationToken.None))!;

        Task<bool> reached = watcher.ReachAsync(places);
        shard.Pass(2 * ClusterTimes.Tick);
        Assert.False(reached.IsCompleted);

        shard.Write(key, "1", follower);
        Assert.True(reached.IsCompleted && shard.Result(reached));
        Assert.Equal(key == "a" ? 1 : 0, listener.Told.Count);
    }

    [Fact]
    public void A_watch_does_not_wait_for_a_local_replica_that_has_stopped_following()
    {
        WatchingNode cutOff = shard.Add();
        WatchingNode leader = shard.Add();
        leader.Leads = true;
        shard.Tell();
        Listener listener = cutOff.Watch();
        shard.Write("a", "1", cutOff, leader);
        Assert.Equal(["a"], listener.Told);

        cutOff.Follows = false;
        shard.Write("b", "1", leader);
        shard.Pass(WatchBounds.Behind + TimeSpan.FromSeconds(1));
        Assert.Equal(["a", "b"], listener.Told);

        shard.Write("c", "1", leader);
        shard.Pass(TimeSpan.FromMilliseconds(500));
        Assert.Equal(["a", "b", "c"], listener.Told);

        shard.Write("b", "1", cutOff);
        shard.Write("c", "1", cutOff);
        cutOff.Follows = true;
        shard.Pass(TimeSpan.FromSeconds(1));
        shard.Write("d", "1", cutOff, leader);
        shard.Pass(TimeSpan.FromSeconds(1));
        Assert.Equal(["a", "b", "c", "d"], listener.Told);
        Assert.Null(listener.Why);
    }

    [Fact]
    public void A_watch_without_news_of_a_shard_ends_with_its_cursor()
    {
        WatchingNode cutOff = shard.Add();
        WatchingNode leader = shard.Add();
        leader.Leads = true;
        shard.Tell();
        Listener listener = cutOff.Watch();
        shard.Write("a", "1", cutOff, leader);

        cutOff.Follows = false;
        (leader.IsAlive, leader.Answers) = (false, false); // as this node sees it
        shard.Tell();
        shard.Write("b", "1", leader);
        shard.Pass(TimeSpan.FromSeconds(20));
        Assert.Null(listener.Why);
        shard.Pass(WatchBounds.Unheard - TimeSpan.FromSeconds(15));
        Assert.Equal(WatchEnd.Unheard, listener.Why);
        Assert.Equal(["a"], listener.Told);
        Assert.Equal(["b"], leader.Watch(listener.Cursor).Told);
    }

    /// <summary>The watch never reached the newest change, so it never waited for news.</summary>
    [Fact]
    public void A_watch_without_answers_ends_with_its_cursor()
    {
        WatchingNode router = shard.Add(hasReplica: false);
        WatchingNode leader = shard.Add();
        leader.Leads = true;
        shard.Tell();
        Listener before = router.Watch();
        before.Watcher!.GiveUp();
        Fill(leader);
        shard.Pass(TimeSpan.FromSeconds(1));
        Listener listener = router.Watch(new Listener { Pieces = 1 }, before.Cursor);
        (leader.IsAlive, leader.Answers) = (false, false);
        shard.Tell();
        listener.TakePiece();
        shard.Pass(TimeSpan.FromSeconds(20));
        Assert.Null(listener.Why);
        shard.Pass(WatchBounds.Unheard - TimeSpan.FromSeconds(15));
        Assert.Equal(WatchEnd.Unheard, listener.Why);
        Assert.InRange(listener.Told.Count, 1, Filling - 1);
    }

    /// <summary>A member that has fallen behind has less history than others may have.</summary>
    [Fact]
    public void A_node_without_peers_says_that_a_history_is_gone_only_while_it_leads()
    {
        WatchingNode node = shard.Add(maxStoreBytes: SmallMemory, hasClusterPort: false);
        node.Leads = true;
        string cursor = node.Watch().Cursor;
        Listener running = node.Watch(new Listener { Pieces = 1 });
        Fill(node);
        (node.Leads, node.Follows) = (false, false);
        Assert.Equal(WatchRefusal.NoPlace, node.Begin(cursor).Why);
        running.TakePiece();
        running.Pieces = 0;
        shard.Pass(WatchBounds.Unheard / 2);
        Assert.Null(running.Why);
        shard.Pass(WatchBounds.Unheard);
        Assert.Equal(WatchEnd.Unheard, running.Why);

        node.Leads = true;
        Assert.Equal(WatchRefusal.Compacted, node.Begin(cursor).Why);
    }

    [Fact]
    public void A_node_without_peers_waits_a_moment_to_become_leader()
    {
        WatchingNode node = shard.Add(hasClusterPort: false);
        node.Leads = true;
        string cursor = node.Watch().Cursor;
        (node.Leads, node.Follows) = (false, false);
        Task<WatchStart> begins = node.Watches.BeginAsync(new SimulatedPermit(), WatchFilter.OfPrefix([]), cursor, TestContext.Current.CancellationToken);
        shard.Pass(WatchBounds.Doubt / 2);
        Assert.False(begins.IsCompleted);
        node.Leads = true;
        Assert.Equal(WatchRefusal.None, shard.Result(begins).Why);
    }

    [Fact]
    public void Nobody_is_asked_for_news_of_a_shard_that_no_watch_needs()
    {
        WatchingNode router = shard.Add(hasReplica: false);
        WatchingNode leader = shard.Add();
        leader.Leads = true;
        shard.Tell();
        ShardFeed feed = router.Watches.FeedOf(leader.Status.Shard);
        using var gone = new Watcher(router.Watches, WatchFilter.OfPrefix([]), []);
        Assert.Equal(RestAnswer.Behind, feed.TryRest(gone.Schedule, default, 0));
        shard.Pass(TimeSpan.FromSeconds(10));
        Assert.Equal(0, router.AskedForNews);
    }

    [Fact]
    public void A_watch_is_not_ended_while_its_shard_is_merely_quiet()
    {
        WatchingNode router = shard.Add(hasReplica: false);
        WatchingNode leader = shard.Add();
        leader.Leads = true;
        shard.Tell();
        Listener far = router.Watch();
        Listener near = leader.Watch();
        shard.Pass(WatchBounds.Unheard * 3);
        Assert.Null(far.Why);
        Assert.Null(near.Why);
    }

    /// <summary>
    /// P10: the changes in flight to all watchers together are bounded. The slowest watchers are cut off, and nobody misses a change.
    /// </summary>
    [Fact]
    public void The_memory_of_all_watchers_is_limited_and_the_slowest_are_cut_off()
    {
        const long Bound = 64 * 1024;
        WatchingNode leader = shard.Add(maxInFlightBytes: Bound);
        leader.Leads = true;
        shard.Tell();
        Listener[] slow = [.. Enumerable.Range(0, 20).Select(_ => leader.Watch(isSlow: true))];
        Listener[] fast = [.. Enumerable.Range(0, 5).Select(_ => leader.Watch())];
        long most = 0;
        for (int i = 0; i < 40; i++)
        {
            shard.Write($"k{i}", new string('v', 6_000), leader);
            most = Math.Max(most, leader.Watches.Room.Held);
        }

        shard.Until("every listener that reads has all changes", () =>
        {
            most = Math.Max(most, leader.Watches.Room.Held);
            return fast.All(listener => listener.Told.Count == 40);
        });
        Assert.InRange(most, 1, Bound);
        Assert.Contains(slow, listener => listener.IsAborted);
        Assert.All(fast, listener => Assert.Equal(Enumerable.Range(0, 40).Select(i => $"k{i}"), listener.Told));
        Assert.All(fast, listener => Assert.False(listener.IsAborted));

        // The others stay until they leave. Then all memory is free.
        foreach (Listener listener in slow) listener.Abort();
        shard.Until("the others have ended", () => slow.All(listener => listener.End!.IsCompleted));
        Assert.Equal(0, leader.Watches.Room.Held);
        Assert.Equal(5, leader.Watches.Count);
    }

    [Fact]
    public void A_slow_client_keeps_its_watch_while_there_is_enough_memory()
    {
        WatchingNode leader = shard.Add();
        leader.Leads = true;
        shard.Tell();
        Listener slow = leader.Watch(isSlow: true);
        Listener fast = leader.Watch();
        shard.Write("k", "v", leader);
        shard.Pass(TimeSpan.FromMinutes(2));
        Assert.False(slow.IsAborted);
        Assert.Equal(["k"], fast.Told);
    }

    /// <summary>The last cursor is still valid for a client that gets the right again.</summary>
    [Fact]
    public void A_watch_ends_with_the_right_to_its_keys_and_can_continue_later()
    {
        WatchingNode leader = shard.Add();
        leader.Leads = true;
        shard.Tell();
        var permit = new SimulatedPermit();
        var listener = new Listener();
        listener.End = shard.Result(leader.Watches.BeginAsync(permit, WatchFilter.OfPrefix([]), null, TestContext.Current.CancellationToken)).Watcher!.RunAsync(listener);
        leader.Apply(Command.EncodeSet("a"u8, "v"u8));
        shard.Settle();
        permit.End();
        leader.Apply(Command.EncodeSet("b"u8, "v"u8));
        shard.Settle();

        Assert.Equal(WatchEnd.AccessChanged, shard.Result(listener.End));
        Assert.Equal(["a"], listener.Told);
        Assert.Equal(["b"], leader.Watch(listener.Cursor).Told);
        Assert.Equal(WatchEnd.AccessChanged, shard.Result(shard.Result(leader.Watches.BeginAsync(permit, WatchFilter.OfPrefix([]), null, TestContext.Current.CancellationToken)).Watcher!.RunAsync(new Listener())));
    }

    /// <summary>The thread that runs the step must answer writes, and the thread that delivers calls has more of them to deliver.</summary>
    [Fact]
    public void Threads_that_write_or_receive_calls_do_no_work_for_watches()
    {
        WatchingNode router = shard.Add(hasReplica: false);
        WatchingNode leader = shard.Add();
        leader.Leads = true;
        shard.Tell();
        Listener far = router.Watch();
        Listener near = leader.Watch();
        Task<WatchStart> begins = leader.Watches.BeginAsync(new SimulatedPermit(), WatchFilter.OfPrefix([]), null, TestContext.Current.CancellationToken);
        leader.Work(); // confirmed by the step, and no more than that
        Assert.False(begins.IsCompleted);

        leader.Apply(Command.EncodeSet("k"u8, "v"u8));
        Assert.Empty(near.Told);
        bool isAnswered = false;
        Assert.True(leader.Watches.TryHandle(
            CallKind.WatchRead, WatchWire.AskRead(leader.Status.Shard, WatchFilter.OfPrefix([]), [new SlotPlace(0, 16_383, 1, 0)], 1), _ => isAnswered = true));
        Assert.False(isAnswered);

        shard.Settle();
        Assert.True(isAnswered);
        Assert.True(begins.IsCompleted);
        shard.Pass(TimeSpan.FromSeconds(1));
        Assert.Equal(["k"], near.Told);
        Assert.Equal(["k"], far.Told);
    }

    [Fact]
    public void The_previous_release_gets_no_changes_from_which_it_would_make_notifications_of_its_own()
    {
        WatchingNode leader = shard.Add();
        leader.Leads = true;
        leader.Apply(Command.EncodeSet("k"u8, "v"u8));
        byte[] question = WatchWire.AskRead(leader.Status.Shard, WatchFilter.OfPrefix([]), [new SlotPlace(0, 16_383, 1, 0)], 1);
        const int Flags = 16 + 1 + 2 + 3; // behind the shard and the filter
        Assert.Equal(0xE4, question[Flags]); // as 0.8.0 sends and expects them
        Assert.False(Answer().Changes.IsEmpty);

        question[Flags] = 0xEC;
        Assert.True(Answer().Changes.IsEmpty);
        Assert.Equal(1ul, Assert.Single(Answer().Pieces).RevisionAfter); // its first real notification waits for that

        HistoryAnswer Answer()
        {
            byte[] body = [];
            Assert.True(leader.Watches.TryHandle(CallKind.WatchRead, question, answer => body = answer.ToArray()));
            shard.Settle();
            return WatchWire.ReadOf(new CallResult(CallOutcome.Answered, body, ""))!;
        }
    }

    private static void Fill(WatchingNode node)
    {
        for (int i = 0; i < Filling; i++) node.Apply(Command.EncodeSet("k"u8, new byte[6_000]));
    }

    /// <summary>Returns a cursor that is older than the history of a node with little memory.</summary>
    private string LoseHistory(WatchingNode router, params WatchingNode[] members)
    {
        members[0].Leads = true;
        shard.Tell();
        string cursor = router.Watch().Cursor;
        foreach (WatchingNode member in members) Fill(member);
        shard.Pass(WatchBounds.Begin + TimeSpan.FromSeconds(1));
        return cursor;
    }
}
