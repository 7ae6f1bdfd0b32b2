using Gache.Cluster.Calls;
using Gache.Commands;
using Gache.Commands.Scripts.Functions;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Commands.Blocked;
using Gache.Node.Requests;
using Gache.Node.Sessions;
using Gache.Node.Tracking;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Simulation.Clock;
using Gache.Simulation.Nodes;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Simulation.Redis;

/// <summary>Hosts the sessions of one process, and answers the calls of other nodes.</summary>
internal sealed class RedisPart : SessionHost, ICallHandler
{
    /// <summary>The options of all commands. Two of the largest values fit into an entry of the simulated log.</summary>
    public static readonly CallOptions Options =
        new(IsVersion3: false, MaxValueBytes: 3_000, MaxReplyBytes: 1 << 20) { Rights = KeyRights.All };

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5); // the default of a server

    private static readonly RedisCommand FlushRow =
        new("FLUSHDB", CommandGroup.Keys, "", 1, "") { Access = KeyAccess.Write, Later = FlushAsync };

    private static readonly RedisCommand LoadRow =
        new("FUNCTION", CommandGroup.Scripts, "", 2, "") { Access = KeyAccess.Write, Later = LoadLibraryAsync };

    private static readonly RedisCommand ClientRow = new("CLIENT", CommandGroup.Connection, "", -3, "")
    {
        WaitsIf = static args => args.Is(1, "TRACKING"u8), Later = TrackingCommands.SwitchAsync,
        Answer = static (RedisSession session, in RespArgs args, RespWriter reply) =>
            reply.Bulk(TrackingCommands.ChooseCaching(session, args) ?? "OK"),
    };

    private static readonly CommandIndex<RedisCommand> AllRows =
        new([.. CommandTable.All.Select(static row => new RedisCommand(row)), .. TransactionCommands.All, FlushRow, LoadRow, ClientRow]);

    private readonly SimulatedNode node;
    private readonly RemoteSubscribers reports;
    private readonly RequestHandler requests;
    private readonly WaitHandler waits;
    private readonly ManyHandler batches;
    private readonly AllNodes questions;
    private IShard? shard;

    private RedisPart(SimulatedNode node, ApiSettings settings, Router router, CommandParts parts, ByteBudget lasting, FaultLog faults)
        : base(settings, router, parts, new RequestTimer(settings, static () => { }, static () => 0), AllRows)
    {
        (this.node, ByteBudget memory) = (node, settings.Memory);
        requests = new RequestHandler(() => shard, router, memory, parts);
        questions = new AllNodes(router, node.Machine.ApiAddress);
        router.OtherShards = new OtherShardWrites(router, questions, () => shard);
        waits = new WaitHandler(() => shard, router, parts);
        reports = new RemoteSubscribers(router, parts.Subscribers, lasting.Part(1 << 20));
        Channels = new ChannelHub(router, () => node.Cluster?.Watches, parts.Subscribers, lasting, faults);
        batches = new ManyHandler(
            () => shard, router, memory, () => router.Cluster?.Outdated, () => router.Cluster is { IsComparing: true });
    }

    /// <summary>The process.</summary>
    public SimulatedProcess Process => node.Process;

    /// <summary>The subscriptions. Only a node of a cluster has the watches that they need.</summary>
    public override ChannelHub Channels { get; }

    /// <inheritdoc/>
    public override Redirects Redirects => throw new NotSupportedException("simulated clients do not redirect");

    /// <summary>The machine on which it runs.</summary>
    public Machine Machine => node.Machine;

    /// <summary>The bytes that commands have reserved and not given back.</summary>
    public long ReservedBytes => Settings.Memory.Taken;

    /// <inheritdoc/>
    public override IShard? Shard => shard;

    /// <inheritdoc/>
    public override long NowMilliseconds => (long)node.Time.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>Creates the router, the runner and the handlers of a process.</summary>
    public static RedisPart Of(World world, SimulatedNode node, SeededRandom random)
    {
        var lasting = new ByteBudget(8 << 20); // for what stays when no command runs
        var faults = new FaultLog(world);
        var settings = new ApiSettings { AdvertisedApi = "", MaxValueBytes = Options.MaxValueBytes, Memory = new(64 << 20) };
        var router = new Router(node.Time, node.Run, RequestTimeout)
        {
            LeaderTimeout = Router.LeaderTimeoutFor(RequestTimeout),
            AfterOthers = next => node.Process.After(TimeSpan.FromMilliseconds(random.Next(5)), next), // few clients share requests, too
        };
        var parts = new CommandParts(lasting, faults) { Random = random, AllowsLongStrings = true };
        return new RedisPart(node, settings, router, parts, lasting, faults) { Channels = { Events = world.KeyEvents } };
    }

    /// <summary>Begins to serve, after the node has started.</summary>
    public void Serve()
    {
        IShard started = shard = node.Shard!;
        Router.Attach(node.Cluster, node.Calls, () => started.Status);
    }

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        if (kind is CallKind.Commands or CallKind.LongCommands) requests.Handle(from, kind, body, answer, abandoned);
        else if (kind == CallKind.AwaitItems) waits.Handle(from, kind, body, answer, abandoned);
        else if (kind == CallKind.Subscribers) reports.Handle(from, kind, body, answer, abandoned);
        else if (kind == CallKind.ChangedKeys) new ChangedKeysHandler(Router, () => shard).Handle(from, kind, body, answer, abandoned);
        else if (kind == CallKind.Question) questions.Handle(from, kind, body, answer, abandoned);
        else batches.Handle(from, kind, body, answer, abandoned);
    }

    /// <inheritdoc/>
    public override void Ended(
        RedisSession session, RedisCommand? command, in RespArgs args, in CommandOutcome outcome, long microseconds) =>
        ((SimulatedSession)session.Connection).Outcomes.Add(outcome.Kind);

    /// <inheritdoc/>
    public override void EndedInTransaction(in Invocation command, in CommandOutcome outcome)
    {
    }

    /// <inheritdoc/>
    public override void FreeReplyMemory()
    {
    }

    private static async Task LoadLibraryAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        Invariant.Holds(Registration.Describe(SampleScripts.Library, out LibraryEntry entry) is null, "the sample library is wrong");
        Invocation keeping = StoredLibraries.Keeping(LibraryPolicy.Replace, [entry], [SampleScripts.Library.Text]);
        CommandOperation done = await ScriptLookup.RunAsync(session, keeping).ConfigureAwait(false);
        if (done.Error is null) reply.Ok();
        else reply.Error(done.Error, done.IsUnknown);
    }

    private static async Task FlushAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        CommandOutcome outcome = session.Host.Shard is not { } own ? CommandOutcome.OfError(RedisErrors.Starting)
            : await new FlushRun(session, Grant.Open.Present, new ManyWork(session.Host.Router, RequestTimeout), own)
                .RunAsync(new(session.Database, session.Database, SlotSet.All)).ConfigureAwait(false);
        if (outcome.Error is null) reply.Ok();
        else reply.Error(outcome.Error, outcome.Kind == CommandOutcomeKind.Unknown);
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
