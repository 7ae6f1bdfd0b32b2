using System.Collections.Concurrent;
using System.Text;
using Gache.Node.Requests;
using Gache.Node.Top;
using Gache.Redis.Metrics;
using Gache.Store;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Server.Tests.Top;

/// <summary>Checks that sampling has bounds in memory, work and time (P10).</summary>
public sealed class SamplingTests
{
    [Fact]
    public void A_key_that_becomes_hot_late_is_found_among_many_others()
    {
        var table = new HeavyHitters();
        for (int i = 0; i < 10_000; i++) Add($"old{i % 500}");
        for (int i = 0; i < 50_000; i++) Add(i % 100 == 0 ? "hot" : $"cold{i}");

        Assert.InRange(table.Rows().Length, 1, HeavyHitters.Capacity);
        TopRow first = TopRow.Heaviest(table.Rows())[0];
        Assert.Equal("hot", NameOf(first));
        Assert.InRange(first.Figures.Requests, 450, 500);

        void Add(string name) => table.Add(Encoding.ASCII.GetBytes(name), new TopFigures(Requests: 1));
    }

    [Fact]
    public async Task A_walk_in_bounded_slices_counts_each_key_once()
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Shard.LooksAtKeys = true;
        node.Shard.Fill([.. Enumerable.Range(0, 3_000).SelectMany(static i => (string[])[$"{{one-slot}}/{i}", $"u:{i}:x"]), "\0gache/own"]);
        var slice = new SizeSlice();
        var census = new SizeCensus(Scope.Ordinary);

        while (!slice.Next.IsEnd)
        {
            Assert.Null((await node.Served.InspectOwnAsync(TestNode.Free, (store, _) => store.ReadSizes(slice))).Refusal);
            Assert.InRange(slice.Count, 1, SizeSlice.MaxKeys);
            census.Add(slice);
        }

        TopReport report = census.AddTo(new TopReport());
        Assert.Equal(["{one-slot}/ 3000", "u: 3000"], report.Prefixes[..2].Select(row => $"{NameOf(row)} {row.Figures.Count}"));
        Assert.Equal((Slot.Count, 6_000L), (report.MeasuredSlots, Assert.Single(report.Databases).Figures.Count));
    }

    [Fact]
    public async Task Rates_cover_the_last_seconds_and_sampling_ends_when_nobody_asks()
    {
        var clock = new TimerClock();
        var router = new Router(clock, Router.ToThreadPool, TimeSpan.FromSeconds(1));
        var top = new NodeTop("here", router, static () => null, Scope.Ordinary);
        top.Report();
        for (int i = 0; i < 40; i++) top.Sample!.CountKey(0, "key"u8.ToArray(), isWrite: false);

        clock.Now += NodeTop.Window;
        Assert.Equal(40 / NodeTop.Window.TotalSeconds, Assert.Single(top.Report().HotKeys).Figures.Requests);
        clock.Now += NodeTop.Window;
        Assert.Empty(top.Report().HotKeys);

        clock.Fire(NodeTop.Lease / 2);
        await Polling.UntilAsync(() => !clock.Timers.IsEmpty);
        Assert.NotNull(top.Sample);
        clock.Fire(NodeTop.Lease / 2);
        await Polling.UntilAsync(() => top.Sample is null);
        Assert.Empty(clock.Timers);
    }

    [Fact]
    public async Task The_walks_of_several_applications_together_take_as_much_of_a_leader_as_one()
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Shard.LooksAtKeys = true;
        var clock = new TimerClock();
        var top = new NodeTop("here", new Router(clock, Router.ToThreadPool, TimeSpan.FromSeconds(1)), () => node.Served, Scope.Ordinary);

        for (int id = 1; id <= 3; id++)
        {
            top.Of(Scope.Of(id)).Report();
            await Polling.UntilAsync(() => clock.Delays.Count == 2 * id); // its lease, and the pause after a slice
        }

        Assert.Equal([8, 16, 24], clock.Delays.Where(static one => one < NodeTop.Lease).Select(static one => one.TotalMilliseconds));
    }

    [Fact]
    public void A_report_after_a_pause_does_not_show_the_load_before_it()
    {
        var clock = new TimerClock();
        var router = new Router(clock, Router.ToThreadPool, TimeSpan.FromSeconds(1));
        var top = new NodeTop("here", router, static () => null, Scope.Ordinary);
        top.Report();
        top.Sample!.CountKey(0, "key"u8.ToArray(), isWrite: false);

        clock.Now += TimeSpan.FromSeconds(5);

        Assert.Empty(top.Report().HotKeys);
        Assert.Single(clock.Timers);
    }

    [Theory]
    [InlineData("celery-task-meta-5b1c9e0a-77aa-4c3e-9d21-0c8f1e2d3b4a", "celery-task-meta-")]
    [InlineData("laravel_cache_front_page", "laravel_cache_")]
    [InlineData("laravel_database_queues:default", "laravel_database_queues:")]
    [InlineData("app.sessions.17", "app.sessions.")]
    [InlineData("user_17:profile", "user_")]
    [InlineData("shop2.v2/cart", "shop2.v2/")]
    [InlineData("my_queue", "")]
    [InlineData("", "")]
    public void A_prefix_ends_at_a_colon_or_slash_or_before_an_id(string name, string prefix) =>
        Assert.Equal(prefix, name[..KeyPrefixes.LengthIn(Encoding.ASCII.GetBytes(name))]);

    [Fact]
    public void The_sizes_of_a_deposed_leader_do_not_count()
    {
        TopReport sum = TopReport.Sum([Leader("a", 1, 100), Leader("a", 2, 10), Leader("b", 1, 1)]);

        Assert.Equal(11, Assert.Single(sum.Databases).Figures.Count);

        static TopReport Leader(string shard, ulong term, long keys) =>
            TopReport.Parse(new TopReport { Shard = shard, Term = term, Databases = [new([0], new(Count: keys))] }.Encode().Span)!;
    }

    [Fact]
    public void A_slow_script_comes_before_the_commands_that_waited_for_it()
    {
        IEnumerable<SlowCommand> waiting = Enumerable.Range(1, 50).Select(static i => Call("get", 61, i));

        TopSlowCall[] shown = RedisSampling.Condense([.. waiting, Call("EVAL", 60, 70), Call("GET", 1, 90)]);

        Assert.Equal(["EVAL 70", "GET 50", "GET 90"], shown.Select(static call => $"{call.Command} {call.Microseconds}"));

        static SlowCommand Call(string name, long second, long took) => new(0, second, took, [Encoding.ASCII.GetBytes(name)], 1, "", "");
    }

    internal static string NameOf(TopRow row) => Encoding.UTF8.GetString(row.Name);

    private sealed class TimerClock : TimeProvider
    {
        public TimeSpan Now { get; set; }

        public ConcurrentQueue<Action> Timers { get; } = new();

        public ConcurrentQueue<TimeSpan> Delays { get; } = new();

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Now.Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Timers.Enqueue(() => callback(state));
            Delays.Enqueue(dueTime);
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }

        public void Fire(TimeSpan after)
        {
            Now += after;
            Assert.True(Timers.TryDequeue(out Action? timer));
            timer();
        }
    }
}
