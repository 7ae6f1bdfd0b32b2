using Gache.Cluster.Calls;
using Gache.Commands;
using Gache.Node.Channels;
using Gache.Node.Commands;
using Gache.Node.Commands.Blocked;
using Gache.Node.Requests;
using Gache.Node.Steps;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Simulation.Clock;
using Gache.Simulation.Nodes;
using Gache.Simulation.Watching;
using Microsoft.Extensions.Logging;

namespace Gache.Simulation.Redis;

/// <summary>The way of Redis commands in one process. It replaces only the protocol and the loop of a pipeline.</summary>
internal sealed class RedisPart : ICallHandler
{
    /// <summary>The options of all commands. Two of the largest values fit into an entry of the simulated log.</summary>
    public static readonly CallOptions Options =
        new(IsVersion3: false, MaxValueBytes: 3_000, MaxReplyBytes: 1 << 20) { Rights = KeyRights.All };

    // The defaults of a server.
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Timeout = RequestTimeout * 4 / 5;

    private readonly SimulatedNode node;
    private readonly ByteBudget memory = new(64 << 20);
    private readonly RemoteSubscribers reports;
    private readonly Router router;
    private readonly CommandRunner runner;
    private readonly RequestHandler requests;
    private readonly WaitHandler waits;
    private readonly ManyHandler batches;
    private IShard? shard;

    /// <summary>Creates the router, the runner and the handlers of a process.</summary>
    public RedisPart(World world, SimulatedNode node, SeededRandom random)
    {
        this.node = node;
        var lasting = new ByteBudget(8 << 20); // for what stays when no command runs
        var faults = new FaultLog(world);
        var parts = new CommandParts(lasting, faults) { Random = random };
        router = new Router(node.Time, node.Run, RequestTimeout) { LeaderTimeout = Router.LeaderTimeoutFor(RequestTimeout) };
        runner = new CommandRunner(router, Timeout * 15 / 16, memory, parts);
        requests = new RequestHandler(() => shard, router, memory, parts);
        waits = new WaitHandler(() => shard, router, parts);
        reports = new RemoteSubscribers(router, parts.Subscribers, lasting.Part(1 << 20));
        Channels = new ChannelHub(router, () => node.Cluster?.Watches, parts.Subscribers, lasting, faults);
        batches = new ManyHandler(
            () => shard, router, memory, () => router.Cluster?.Outdated, () => router.Cluster is { IsComparing: true });
    }

    /// <summary>The process.</summary>
    public SimulatedProcess Process => node.Process;

    /// <summary>The subscriptions. Only a node of a cluster has the watches that they need.</summary>
    public ChannelHub Channels { get; }

    /// <summary>The machine on which it runs.</summary>
    public Machine Machine => node.Machine;

    /// <summary>The bytes that commands have reserved and not given back.</summary>
    public long ReservedBytes => memory.Taken;

    /// <summary>Begins to serve, after the node has started.</summary>
    public void Serve()
    {
        IShard started = shard = node.Shard!;
        router.Attach(node.Cluster, node.Calls, () => started.Status);
    }

    /// <inheritdoc/>
    public void Handle(Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer)
    {
        if (kind == CallKind.Commands) requests.Handle(from, kind, body, answer);
        else if (kind == CallKind.AwaitItems) waits.Handle(from, kind, body, answer);
        else if (kind == CallKind.Subscribers) reports.Handle(from, kind, body, answer);
        else batches.Handle(from, kind, body, answer);
    }

    /// <summary>Executes commands that a client sent together: on the fast path if that is possible, else through the runner.</summary>
    public async Task<RedisReply[]> RunAsync(Invocation[] pipeline)
    {
        if (shard is not { } own) return [.. pipeline.Select(static _ => RedisReply.Error(RedisErrors.Starting))];
        List<CommandStep> steps = [.. pipeline.Select(static one => new CommandStep().Begin(SimulatedPermit.Lasting, one, Options))];
        var local = new LocalRun(router, runner);
        using var copies = new BudgetShare(memory);
        while (steps.FindAll(static step => !step.IsDone) is [var first, ..] open)
        {
            long began = router.Time.GetTimestamp();
            if (local.LevelOf(own, open, mayBeStale: false) is { } level)
                await local.RunAsync(own, open, level, copies, Options.MaxReplyBytes).ConfigureAwait(false);

            if (!first.IsDone) await RouteAsync(own, open, began, Timeout / 2).ConfigureAwait(false);
        }

        RedisReply[] replies = [.. steps.Select(ReplyOf)];
        local.Plain.Clear();
        return replies;
    }

    /// <summary>Executes a transaction or a <c>WATCH</c>.</summary>
    public async Task<RedisReply[]> RunAsync(CommandCall call)
    {
        if (shard is not { } own) return [RedisReply.Error(RedisErrors.Starting)];
        CommandStep step = new CommandStep().Begin(SimulatedPermit.Lasting, call);
        await RouteAsync(own, [step], router.Time.GetTimestamp(), Timeout * 3 / 4).ConfigureAwait(false);
        return [ReplyOf(step)];
    }

    /// <summary>Executes a blocking command with its waits. In a pipeline it would only be tried.</summary>
    public async Task<RedisReply[]> BlockAsync(Invocation command)
    {
        if (shard is not { } own) return [RedisReply.Error(RedisErrors.Starting)];
        CommandStep step = new CommandStep().Begin(SimulatedPermit.Lasting, command, Options);
        long timeout = command.Row.Blocking!.TimeoutOf(command.Args)!.Value;
        await runner.Blocking.RunAsync(own, step, timeout, static () => default, CancellationToken.None).ConfigureAwait(false);
        if (!step.IsDone) step.End(StepEnd.Error(RedisErrors.Starting));
        return [ReplyOf(step)];
    }

    private static RedisReply ReplyOf(CommandStep step)
    {
        var bytes = new ByteWriter();
        if (step.Error is { } error) new RespWriter(bytes).Error(error);
        else step.WriteReply(new RespWriter(bytes));
        step.Release();
        return RedisReply.Of(bytes.Written);
    }

    /// <summary>Gives steps to the runner. If the time is over or the first step stays open, all open steps are refused.</summary>
    private async Task RouteAsync(IShard own, List<CommandStep> steps, long began, TimeSpan latestStart)
    {
        TimeSpan left = (Timeout * 7 / 8) - router.Time.GetElapsedTime(began);
        using var gone = new CancellationTokenSource(left > TimeSpan.Zero ? left : TimeSpan.FromMilliseconds(1), router.Time);
        if (MayGoOn()) await runner.RunAsync(own, steps, MayGoOn, gone.Token).ConfigureAwait(false);
        if (steps[0].IsDone && !gone.IsCancellationRequested) return;
        foreach (CommandStep step in steps.Where(static step => !step.IsDone)) step.End(StepEnd.Error(RedisErrors.Late));

        bool MayGoOn() => router.Time.GetElapsedTime(began) <= latestStart;
    }

    /// <summary>Ends the world if a command's function throws. A node only logs that.</summary>
    private sealed class FaultLog(World world) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            world.Fail(new("a command threw", $"{exception}"));
    }
}
