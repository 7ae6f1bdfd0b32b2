using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Commands;
using Gache.Node.Commands.Blocked;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Reads;
using Gache.Store;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Checks that connections which share a follower's request get their own replies, in their own order (P10, P14).</summary>
public sealed class SharedRequestTests
{
    [Fact]
    public async Task Several_connections_need_one_call()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        List<CommandOperation>[] pipelines = [Pipeline("INCR a", "INCR a"), Pipeline("LPUSH a x"), Pipeline("SET b x", "GET b")];

        await TryTogetherAsync(node, pipelines);

        Assert.Equal([":1 :2", "-WRONGTYPE", "+OK $1"], pipelines.Select(RepliesOf));
        Assert.Equal(1, node.Leader!.Count);
    }

    [Theory]
    [InlineData("HSET doc:2 f v", 1)]
    [InlineData("EVAL return 1 doc:2", 1)]
    [InlineData("HSET lock owner me", 2)]
    [InlineData("SET doc:lock me", 2)]
    public async Task Only_other_writes_to_indexed_keys_share_a_request_that_may_wait_for_the_index(string other, int requests)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        var indexed = new Dictionary<Store.Scope, byte[][]> { [Store.Scope.Ordinary] = ["user:"u8.ToArray(), "doc:"u8.ToArray()] };
        node.Node.Shard.Status = node.Node.Shard.Status with { IndexedPrefixes = indexed };
        await TryTogetherAsync(node, [Pipeline("EVAL return 1 known")]); // the leader asks for a script's text only once
        int before = node.Leader!.Count;
        List<CommandOperation>[] pipelines = [Pipeline("INCR a", "HSET doc:1 f v"), Pipeline(other)];

        await TryTogetherAsync(node, pipelines);

        Assert.Equal(":1 :1", RepliesOf(pipelines[0]));
        Assert.True(pipelines[1][0].IsDone);
        Assert.Equal(requests, node.Leader.Count - before);
    }

    [Fact]
    public async Task A_full_request_parts_no_pipeline()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        string value = new('v', 2_000);
        List<CommandOperation>[] pipelines = [.. "abcde".Select(key => Pipeline($"SET {key} {value}", $"APPEND {key} {value}"))];

        await TryTogetherAsync(node, pipelines);

        Assert.All(pipelines, static pipeline => Assert.Equal("+OK :4000", RepliesOf(pipeline)));
        Assert.Equal(3, node.Leader!.Count);
    }

    [Fact]
    public async Task Calls_behind_a_large_reply_run_once_later_and_no_other_connection_holds_that_reply()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        await node.Shards[0].SetAsync("large"u8.ToArray(), new byte[600_000]);
        List<CommandOperation>[] pipelines = [Pipeline("INCR a"), Pipeline("GETDEL large", "INCR a"), Pipeline("INCR a")];

        CommandRunner runner = await TryTogetherAsync(node, pipelines);

        Assert.Equal([":1", "$600000 open", "open"], pipelines.Select(RepliesOf));
        Assert.True(MemoryMarshal.TryGetArray(pipelines[0][0].Result.Value, out ArraySegment<byte> held));
        Assert.InRange(held.Array!.Length, 1, 100);
        foreach (List<CommandOperation> pipeline in pipelines)
            await runner.RunAtLeadersAsync(node.Node.Shard, pipeline, null, TestContext.Current.CancellationToken);

        Assert.Equal([":1", "$600000 :2", ":3"], pipelines.Select(RepliesOf));
    }

    [Fact]
    public async Task No_connection_gets_the_error_for_the_script_of_another()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        node.Leader!.ChangeAnswer = static _ => RequestWire.ScriptsWanted;
        List<CommandOperation>[] pipelines = [Pipeline("INCR a"), Pipeline("EVAL return 1 a")];

        await TryTogetherAsync(node, pipelines);

        Assert.Equal(["open", "open"], pipelines.Select(RepliesOf));
        Assert.Equal(2, node.Leader.Count);
    }

    [Fact]
    public async Task A_full_queue_refuses_a_connection_only_if_it_came_alone()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        node.Leader!.ChangeAnswer = static _ => RequestWire.Encode(new Refusal(RefusalCode.Overloaded, "the queue is full"));
        List<CommandOperation>[] pipelines = [Pipeline("PEXPIRE lock 1000"), Pipeline($"SET bulk {new string('v', 5_000)}")];

        await TryTogetherAsync(node, pipelines);
        Assert.Equal(["open", "open"], pipelines.Select(RepliesOf));

        await TryTogetherAsync(node, pipelines[1..]);
        Assert.True(pipelines[1][0].IsRefusedForNow);
    }

    [Theory]
    [InlineData(8, 8)] // the leader holds each try until the older ones have come
    [InlineData(9, 1)]
    public async Task Woken_workers_share_a_request_if_their_queue_is_long(int jobs, int requests)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        ConcurrentQueue<Action> ready = new();
        var router = new Router(TimeProvider.System, ready.Enqueue, TimeSpan.FromMinutes(1));
        CommandRunner runner = RunnerOf(node, router);
        node.Leader!.Waits = new WaitHandler(() => node.Shards[0], router, node.Leader.Parts!);
        List<CommandOperation> pops = Pipeline([.. Enumerable.Repeat("BLPOP jobs 0", jobs)]);
        BlockedCalls calls = runner.Blocking;
        Task workers = Task.WhenAll(pops.Select(pop => new BlockedCommand(calls, node.Node.Shard, pop, calls.Arrive(0)).RunAsync()));
        await RunUntilAsync(() => node.Leader.Count == 1 + jobs); // their first tries, and a wait for each

        CommandOperation push = OperationOf($"RPUSH jobs {string.Join(' ', Enumerable.Range(1, jobs))}");
        await runner.RunHereAsync(
            node.Shards[0], TestNode.Free, [push.Call!], ReadLevel.Linearizable, isLong: false, deadline: null,
            TestContext.Current.CancellationToken);
        await Polling.UntilAsync(() => ready.Count == jobs);
        await RunUntilAsync(() => workers.IsCompleted);

        Assert.Equal(1 + jobs + requests, node.Leader.Count);

        // The order of the workers holds only while their wake-ups last. CollectionTests checks it with a clock of its own.
        Assert.Equal(
            Enumerable.Range(1, jobs).Select(static job => $"*2\r\n$4\r\njobs\r\n$1\r\n{job}\r\n"),
            pops.Select(static pop => Encoding.UTF8.GetString(pop.Result.Value.Span)).Order(StringComparer.Ordinal));

        Task RunUntilAsync(Func<bool> isDone) => Polling.UntilAsync(() =>
        {
            while (ready.TryDequeue(out Action? next)) next();
            return isDone();
        });
    }

    private static CommandRunner RunnerOf(RedisNode node, Router router)
    {
        router.Attach(null, node.Leader, () => node.Node.Shard.Status);
        var memory = new ByteBudget(1 << 30);
        return new CommandRunner(router, router.CallTimeout, memory, new CommandParts(memory, NullLogger.Instance));
    }

    private static async Task<CommandRunner> TryTogetherAsync(RedisNode node, List<CommandOperation>[] pipelines)
    {
        List<Action> sends = [];
        var router = new Router(TimeProvider.System, Router.ToThreadPool, TimeSpan.FromMinutes(1)) { AfterOthers = sends.Add };
        CommandRunner runner = RunnerOf(node, router);
        Task[] tries = [.. pipelines.Select(pipeline => runner.RunAsync(node.Node.Shard, pipeline, OneTry()).AsTask())];
        sends.ForEach(static send => send());
        await Task.WhenAll(tries);
        return runner;
    }

    /// <summary>Allows the shared request, and no round after it.</summary>
    private static RunOptions OneTry()
    {
        int asked = 0;
        return new(() => ++asked == 1);
    }

    private static List<CommandOperation> Pipeline(params string[] lines) => [.. lines.Select(OperationOf)];

    private static CommandOperation OperationOf(string line)
    {
        RespArgs args = RespArgs.Of([.. line.Split(' ').Select(Encoding.UTF8.GetBytes)]);
        CommandRow row = CommandTable.Find(args.Span(0))!;
        var scripts = new ScriptCache(new ByteBudget(1 << 20), new ByteBudget(1 << 20));
        var command =
            new Invocation(row, args) { Script = row.Script == ScriptArgument.None ? null : scripts.Load(Scope.Ordinary, args.Span(1)) };
        return new CommandOperation().Begin(TestNode.Free, command, new CallOptions(false, 1 << 20, 1 << 20));
    }

    /// <summary>Returns the first word of each reply.</summary>
    private static string RepliesOf(List<CommandOperation> pipeline) => string.Join(' ', pipeline.Select(static operation =>
        operation.IsDone ? Encoding.UTF8.GetString(operation.Result.Value.Span).Split(' ', '\r')[0] : "open"));
}
