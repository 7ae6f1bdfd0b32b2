using Gache.Cluster.Calls;
using Gache.EndToEnd.Harness;
using Gache.Lifecycle;
using Gache.Node.Channels;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Replication;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The subscriptions of a pipeline share their waits for the leader, and each keeps its own reply and its promise.</summary>
public sealed class SubscriptionPipelineTests
{
    private const int Count = 5_000;

    /// <summary>A pipeline may arrive in pieces, and each piece has its own rounds.</summary>
    private const int MostRounds = Count / 20;

    [Theory]
    [InlineData("", "PUBLISH")]
    [InlineData("P", "PUBLISH")]
    [InlineData("S", "SPUBLISH")]
    public async Task Thousands_take_few_rounds_and_the_leader_counts_each_confirmed_one(string letter, string publish)
    {
        await using Nodes nodes = await Nodes.StartAsync();
        using RespClient subscriber = await RespClient.OpenAsync(nodes.Follower.EndPoint);
        using RespClient publisher = await RespClient.OpenAsync(nodes.Leader.EndPoint);

        await subscriber.SendAllAsync([.. Enumerable.Range(1, Count).Select(i => RespClient.Encode($"{letter}SUBSCRIBE", $"c{i}"))]);
        List<string> messages = [];
        for (int i = 1; i <= Count; i++)
        {
            string reply;
            while ((reply = await subscriber.ReadAsync()).Contains("message", StringComparison.Ordinal)) messages.Add(reply);
            Assert.EndsWith($"subscribe\" \"c{i}\" :{i}]", reply, StringComparison.Ordinal);
            if (i % 1_000 == 0) Assert.Equal(":1", await publisher.AskAsync(publish, $"c{i}", "m"));
        }

        while (messages.Count < Count / 1_000) messages.Add(await subscriber.ReadAsync());
        for (int i = 0; i < messages.Count; i++) Assert.EndsWith($"\"c{i + 1}000\" \"m\"]", messages[i], StringComparison.Ordinal);

        string[] ended = await subscriber.AskLinesAsync([.. Enumerable.Range(1, Count).Select(i => $"{letter}UNSUBSCRIBE c{i}")]);
        Assert.EndsWith($"unsubscribe\" \"c{Count}\" :0]", ended[^1], StringComparison.Ordinal);
        Assert.Equal(":0", await publisher.AskAsync(publish, $"c{Count}", "m"));
        Assert.InRange(nodes.Rounds, 1, MostRounds);
    }

    [Fact]
    public async Task Subscriptions_that_end_at_once_take_few_rounds_too()
    {
        await using Nodes nodes = await Nodes.StartAsync();
        using RespClient subscriber = await RespClient.OpenAsync(nodes.Follower.EndPoint);

        await subscriber.AskLinesAsync([.. Enumerable.Range(0, Count).Select(static i => i % 2 == 0 ? $"SUBSCRIBE c{i}" : "UNSUBSCRIBE")]);

        Assert.InRange(nodes.Rounds, 1, MostRounds);
    }

    [Theory]
    [InlineData("", "UNSUBSCRIBE c")]
    [InlineData("P", "PUNSUBSCRIBE")]
    [InlineData("S", "SUNSUBSCRIBE c")]
    [InlineData("", "PING")]
    [InlineData("", "RESET")]
    [InlineData("", "QUIT")]
    [InlineData("", "SUBSCRIBE c", "UNSUBSCRIBE c")]
    public async Task No_reply_overtakes_an_acknowledged_message(string letter, params string[] lines)
    {
        await using Nodes nodes = await Nodes.StartAsync(new HeldTime());
        using RespClient subscriber = await RespClient.OpenAsync(nodes.Follower.EndPoint);
        using RespClient publisher = await RespClient.OpenAsync(nodes.Leader.EndPoint);
        await subscriber.AskAsync($"{letter}SUBSCRIBE", "c");
        nodes.HoldWatches();
        Assert.Equal(":1", await publisher.AskAsync(letter == "S" ? "SPUBLISH" : "PUBLISH", "c", "m"));

        int rounds = nodes.Rounds;
        await subscriber.SendAllAsync([.. lines.Select(static line => RespClient.Encode(line.Split(' ')))]);
        Task<string[]> reading = ReadAsync(subscriber, lines.Length);
        while (nodes.Rounds == rounds && !reading.IsCompleted) await Task.Yield();
        nodes.ReleaseWatches();

        Assert.Contains(await reading, static one => one.EndsWith("\"c\" \"m\"]", StringComparison.Ordinal));
        Assert.DoesNotContain("message", await subscriber.ReadAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Subscribers_share_one_round_and_get_their_replies_although_the_shard_is_silent()
    {
        await using Nodes nodes = await Nodes.StartAsync();
        RespClient[] subscribers = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => RespClient.OpenAsync(nodes.Follower.EndPoint)));
        foreach (RespClient one in subscribers) await one.AskAsync("SUBSCRIBE", "c");
        nodes.HoldWatches();
        int rounds = nodes.Rounds;

        string[][] replies = await Task.WhenAll(subscribers.Select(static one => one.AskLinesAsync("PING", "PING")));

        Assert.All(replies.SelectMany(static two => two), static reply => Assert.Contains("pong", reply, StringComparison.Ordinal));
        Assert.InRange(nodes.Rounds - rounds, 0, 1);
        nodes.ReleaseWatches();
        foreach (RespClient one in subscribers) one.Dispose();
    }

    [Fact]
    public async Task Each_command_of_a_mixed_pipeline_gets_its_own_reply_and_is_counted()
    {
        await using Nodes nodes = await Nodes.StartAsync();
        using RespClient client = await RespClient.OpenAsync(nodes.Follower.EndPoint);
        (string Line, string Reply)[] steps =
        [
            ("UNSUBSCRIBE", "[\"unsubscribe\" nil :0]"),
            ("SUBSCRIBE a", "[\"subscribe\" \"a\" :1]"),
            ("subscribe a", "[\"subscribe\" \"a\" :1]"),
            ("SSUBSCRIBE a", "[\"ssubscribe\" \"a\" :1]"),
            ("SUBSCRIBE", "-ERR wrong number"),
            ("SUBSCRIBE b", "[\"subscribe\" \"b\" :2]"),
            ($"SUBSCRIBE c {new string('c', 10_000)}", "-ERR a channel has at most"),
            ("PSUBSCRIBE *", "[\"psubscribe\" \"*\" :3]"),
            ("UNSUBSCRIBE a", "[\"unsubscribe\" \"a\" :2]"),
            ("GET a", "-ERR Can't execute 'get'"),
            ("PUNSUBSCRIBE", "[\"punsubscribe\" \"*\" :1]"),
            ("SUNSUBSCRIBE", "[\"sunsubscribe\" \"a\" :0]"),
            ("UNSUBSCRIBE", "[\"unsubscribe\" \"b\" :0]"),
        ];

        string[] replies = await client.AskLinesAsync([.. steps.Select(static step => step.Line)]);

        for (int i = 0; i < steps.Length; i++) Assert.StartsWith(steps[i].Reply, replies[i], StringComparison.Ordinal);
        Assert.Contains("cmdstat_unsubscribe:calls=3,", await client.AskLineAsync("INFO commandstats"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("PUBLISH c m")]
    [InlineData("EVAL return(redis.call('PUBLISH','c','m')) 0")]
    [InlineData("MULTI", "PUBLISH c m", "EXEC")]
    public async Task A_publisher_waits_for_a_subscription_that_its_node_has_read_before(params string[] lines)
    {
        await using Nodes nodes = await Nodes.StartAsync(new HeldTime());
        var reports = new TaskCompletionSource();
        nodes.ReportsWaitFor = reports.Task;
        using var piped = new PipedServer(nodes.Follower);
        await using PipedClient subscriber = piped.Connect(), publisher = piped.Connect(), other = piped.Connect();
        foreach (string queued in lines[..^1])
        {
            await publisher.SendAsync(RespClient.Encode(queued.Split(' ')));
            await publisher.ReadLineAsync();
        }

        await subscriber.SendAsync(RespClient.Encode("SUBSCRIBE", "c"));
        await publisher.SendAsync(RespClient.Encode(lines[^1].Split(' ')));
        await other.SendAsync(RespClient.Encode("INCR", "n"));
        Assert.Equal(":1", await other.ReadLineAsync()); // it cannot publish, so it does not wait
        reports.SetResult();

        if (lines.Length > 1) Assert.Equal("*1", await publisher.ReadLineAsync());
        Assert.Equal(":1", await publisher.ReadLineAsync());
        for (string line = ""; line != "m";) line = await subscriber.ReadLineAsync();
    }

    [Theory]
    [InlineData("POST", "/key/k", "new", true)]
    [InlineData("DELETE", "/key/k", "", true)]
    [InlineData("DELETE", "/keys?prefix=k", "", true)]
    [InlineData("POST", "/batch", """{"op":"set","key":"k","value":"new"}""", true)]
    [InlineData("POST", "/txn", """{"then":[{"op":"set","key":"k","value":"new"}]}""", true)]
    [InlineData("POST", "/redis", """["SET","k","new"]""", true)]
    [InlineData("POST", "/redis", """["EVAL","redis.call('DEL','k') redis.call('PUBLISH','c','m')","0"]""", false)]
    public async Task A_request_over_HTTP_waits_for_a_subscription_that_may_get_its_messages(
        string method, string target, string body, bool getsEvents)
    {
        const int Reads = 30;
        await using TestNode node = await TestNode.StartRealAsync(static settings => settings with { Time = new HeldTime() });
        await node.AskAsync(method, target, body: body); // compiles its code, so that it could overtake the reads below
        await node.AskAsync("POST", "/key/k", body: "old");

        Task<RawAnswer> write;
        using (node.Host.Parts.Channels.Pending.Begin(getsEvents))
        {
            if (!getsEvents) await node.AskAsync("POST", "/key/other", body: "does not wait");
            write = node.AskAsync(method, target, body: body);
            for (int i = 0; i < Reads; i++) Assert.Equal("old", (await node.AskAsync("GET", "/key/k")).Text);
        }

        Assert.InRange((await write).Status, 200, 204);
        Assert.NotEqual("old", (await node.AskAsync("GET", "/key/k")).Text);
    }

    [Fact]
    public async Task A_subscription_that_does_not_end_holds_publishers_only_for_a_moment()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient publisher = await RespClient.OpenAsync(node.EndPoint);
        using IDisposable stuck = node.Host.Parts.Channels.Pending.Begin(getsEvents: true);
        Assert.Equal([":0", "OK"], await publisher.AskLinesAsync("PUBLISH c m", "SET k v"));
    }

    private static async Task<string[]> ReadAsync(RespClient client, int count)
    {
        string[] read = new string[count];
        for (int i = 0; i < count; i++) read[i] = await client.ReadAsync();
        return read;
    }

    /// <summary>The system's clock, except that a publisher's wait, a wait for messages and a report have no time limit.</summary>
    private sealed class HeldTime : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime.TotalMilliseconds is 20 or 500 or 1_000 ? Timeout.InfiniteTimeSpan : dueTime, period);
    }

    /// <summary>A leader, and a follower that reads the leader's history and reports its subscribers there.</summary>
    private sealed class Nodes : ICalls, INodeThreads, IAsyncDisposable
    {
        private readonly LoneWatches watches;
        private readonly RemoteSubscribers counts;
        private readonly LeaderCalls commands;
        private volatile TaskCompletionSource? held;
        private int rounds;

        private Nodes(RealShard shard, TestNode leader, TestNode follower)
        {
            (Leader, Follower) = (leader, follower);
            watches = new LoneWatches(shard.Node, this, watchBytes: 1 << 20, threads: this);
            var budget = new SubscriptionBudget(new ByteBudget(long.MaxValue));
            counts = new RemoteSubscribers(TestNode.LoneRouter, leader.Host.Parts.Commands.Subscribers, budget);
            commands = LeaderCalls.Follow(follower, leader.Served, leaderParts: leader.Host.Parts.Commands);
            ReplicaStatus status = follower.Shard.Status;
            follower.Host.Parts.Router.Attach(null, this, () => status);
            follower.Host.Parts.Watch(() =>
            {
                Interlocked.Increment(ref rounds);
                return watches.Wake();
            }, watches.Stop);
        }

        public TestNode Leader { get; }

        public TestNode Follower { get; }

        /// <summary>How often the follower has asked for the leader's revision, or has reported changes.</summary>
        public int Rounds => Volatile.Read(ref rounds);

        /// <summary>The follower's reports reach the leader only after this task.</summary>
        public Task ReportsWaitFor { get; set; } = Task.CompletedTask;

        public TaskScheduler Scheduler => TaskScheduler.Default;

        public static async Task<Nodes> StartAsync(TimeProvider? time = null)
        {
            RealShard shard = await RealShard.StartAsync();
            TestNode follower = await TestNode.StartAsync(settings => settings with { Time = time ?? settings.Time });
            return new Nodes(shard, await TestNode.StartAsync(RealShard.WithLongTimeout(null), real: shard), follower);
        }

        /// <summary>Stops all work of the watches, so that the follower gets neither messages nor the leader's places.</summary>
        public void HoldWatches() => held = new TaskCompletionSource();

        public void ReleaseWatches() => held!.SetResult();

        public void Run(Action work) => _ = (held?.Task ?? Task.CompletedTask).ContinueWith(_ => work(), Scheduler);

        public void RunLong(Action work) => Run(work);

        public IDisposable StartClusterTicks(string name, Action<int> tick, Func<int> quiet, out Action hurry) =>
            SystemThreads.Instance.StartClusterTicks(name, tick, quiet, out hurry);

        public IMemberThreads CreateForMember(FolderIdentity who, ReplicaStart start, ShardNodeOptions options) =>
            throw new NotSupportedException();

        public void Call(
            string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
        {
            if (kind == CallKind.Subscribers) _ = ReportAsync(kind, body, done);
            else commands.Call(address, expectedReceiver, kind, body, timeout, done);
        }

        private async Task ReportAsync(CallKind kind, ReadOnlyMemory<byte> body, Action<CallResult> done)
        {
            await ReportsWaitFor;
            if (SubscriberReport.Read(body.Span) is { Topics.Count: > 0 }) Interlocked.Increment(ref rounds);
            counts.Handle(default, kind, body, answer => done(new CallResult(CallOutcome.Answered, answer, "")), CancellationToken.None);
        }

        public async ValueTask DisposeAsync()
        {
            await Follower.DisposeAsync();
            watches.Stop();
            watches.Dispose();
            await Leader.DisposeAsync();
        }
    }
}
