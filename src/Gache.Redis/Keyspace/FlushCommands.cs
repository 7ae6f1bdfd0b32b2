using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Commands.Types;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Commands.FlowControl;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Node.Scans;
using Gache.Primitives;
using Gache.Redis.Search;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Slots;
using static Gache.Redis.Acl.ApplicationUse;
using static Gache.Redis.CommandOutcome;

namespace Gache.Redis.Keyspace;

/// <summary>Commands that empty databases. They check rights and options, and start a <see cref="FlushRun"/>.</summary>
/// <remarks>A flush goes on if its client leaves, as in Redis. <see cref="RedisSession.FindKeys"/> says which shards it covers.</remarks>
internal static class FlushCommands
{
    private const string OfAll = "FLUSHALL";

    private static readonly RespError NotAllowed = new(
        ErrorKind.Flush,
        "ERR refused: database 0 also holds the keys of HTTP clients. To allow flushing it, start all nodes with --redis-flush. "
        + "Or use FLUSHDB in another database");

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("FLUSHDB", "removes all keys of the database; `--redis-flush=false` protects database 0"),
        Of(OfAll, "removes all keys of all databases; `--redis-flush=false` refuses it"),
    ];

    /// <summary>Lets a node learn of the flushes at other nodes.</summary>
    public static void Serve(RedisHost host) => host.AllNodes.ReplyTo(NodeQuestion.Flushed, body =>
    {
        var reader = new ByteReader(body.Span);
        (ShardId shard, Scope scope) = (new(reader.ReadUInt128()), reader.Remaining > 0 ? Scope.Read(ref reader) : Scope.Ordinary);
        host.Tracking.AnnounceFlush(isOfOtherShard: !shard.IsNone && host.Router.IsOtherShard(shard), scope);
        return default;
    });

    /// <summary>Returns true for a flush with valid arguments.</summary>
    public static bool IsFlush(in Invocation call) => call.Row is RedisCommand { Flushes: true } && IsValid(call.Args);

    /// <summary>Checks rights and options for the flush of a transaction. Returns the flush, or the error.</summary>
    public static async Task<(CheckedFlush? Flush, RespError? Error)> CheckQueuedAsync(RedisSession session, Invocation call)
    {
        (CheckedFlush? flush, RespError? error) = await CheckAsync(session, call.Row.Name, call.Database).ConfigureAwait(false);
        if (flush is null) return (null, error);
        if (flush.Wanted.Slots.Count == 0) return (null, ShardFlushCommand.SpansShards);

        // A node that replays its log, or that joins, still has an earlier level than its shard.
        bool isBehind = flush.Own.Status is { HasCaughtUp: false, FeatureLevel: < FeatureGates.FlushInTransaction };
        if (isBehind && session.Host.Router.Cluster is not { RoutesOnly: true }) return (null, RedisErrors.Starting);

        // A node that only routes has no level of its own. Its flush covers all slots, so only the shard of any one can take it.
        uint? level = session.Host.Router.Cluster is { RoutesOnly: true, Map: var map }
            ? map.LeaderOf(map.OwnerOf(0).Shard)?.FeatureLevel
            : flush.Own.Status.FeatureLevel;
        if (level is null) return (null, new(ErrorKind.Unavailable, "TRYAGAIN the shard has no known leader; nothing was changed"));
        return level < FeatureGates.FlushInTransaction ? (null, ShardFlushCommand.NeedsUpgrade) : (flush, null);
    }

    /// <summary>Does what follows a flush of a transaction, and writes its reply. It does not wait for a sweep.</summary>
    public static void EndQueued(RedisSession session, CheckedFlush flush, long removed, RespWriter reply)
    {
        Report(session, flush, removed, isExact: true);
        reply.Ok();
    }

    private static RedisCommand Of(string name, string summary) => new(name, CommandGroup.Keys, "[ASYNC \\| SYNC]", -1, summary)
    {
        Applications = ForApplications,
        Access = KeyAccess.Write, Needs = Rights.Write, NeedsInManual = "`--write ''`", Flushes = true,
        Traits = CommandTraits.Removes | CommandTraits.Dangerous,
        Later = (session, args, reply) => AnswerAsync(session, name, args, reply),
    };

    private static bool IsValid(in RespArgs args) =>
        args.Count == 1 || (args.Count == 2 && (args.Is(1, "SYNC"u8) || args.Is(1, "ASYNC"u8)));

    private static async Task AnswerAsync(RedisSession session, string name, RespArgs args, RespWriter reply)
    {
        CommandOutcome outcome = IsValid(args)
            ? await FlushAsync(session, name, waitsForSweep: args.Count == 1 || args.Is(1, "SYNC"u8)).ConfigureAwait(false)
            : OfError(CommandErrors.Syntax);
        if (outcome.Error is null) reply.Ok();
        else reply.Error(outcome.Error, outcome.Kind == CommandOutcomeKind.Unknown);
    }

    /// <summary>Checks rights and options, and finds the databases and slots. Returns the flush, or the error.</summary>
    private static async Task<(CheckedFlush? Flush, RespError? Error)> CheckAsync(RedisSession session, string name, int database)
    {
        RedisHost host = session.Host;
        (int first, int last) = name == OfAll
            ? (Databases.Of(session.Application, 0), Databases.Of(session.Application, Databases.Count - 1))
            : (database, database);
        session.Login.Identify(out Grant grant);
        if (grant.For(Rights.Write, []) is not { } permit) return (null, RedisErrors.Of(Refused.OfKeys(grant, Rights.Write)));
        bool followsCluster = first == 0 && host.Settings.Live is { Values.AllowsFlush: null };
        if (followsCluster && !await session.AwaitSettingsAsync().ConfigureAwait(false)) return (null, RedisErrors.Starting);
        if (first == 0 && !host.Settings.AllowsRedisFlush) return (null, NotAllowed);
        if (session.FindKeys(grant, out bool isOfAllShards, out RespError none) is not { } own) return (null, none);

        Inspected<SlotSet> slots = grant.Scope.Slot is { } only ? new Inspected<SlotSet>(SlotSet.Of(only, only), null)
            : isOfAllShards || host.Router.Cluster is null ? new Inspected<SlotSet>(SlotSet.All, null)
            : await own.InspectOwnAsync(permit, static (store, _) => store.ServedSlots()).ConfigureAwait(false);
        if (slots.Refusal is { } refusal) return (null, RedisErrors.Of(Declined.Of(refusal)));
        return (new CheckedFlush(new DatabaseFlush(first, last, slots.Seen!), grant, permit, own, isOfAllShards), null);
    }

    private static async Task<CommandOutcome> FlushAsync(RedisSession session, string name, bool waitsForSweep)
    {
        RedisHost host = session.Host;
        (CheckedFlush? flush, RespError? error) = await CheckAsync(session, name, session.Database).ConfigureAwait(false);
        if (flush is null) return OfError(error!);
        if (!session.Deadline.MayStart()) return OfError(RedisErrors.Late); // the client may have written new keys
        ShardGate gate = session.Turns.Gates.Own;
        var run = new FlushRun(session, flush.Permit, host.Work, flush.Own);
        CommandOutcome outcome;
        using (Turn turn = await session.Turns.BeginAsync(gate, gate.Flushes).ConfigureAwait(false))
        {
            if (!turn.IsHeld)
                return OfError(new(ErrorKind.Overloaded, "TRYAGAIN too many flushes are running on this node; nothing was changed"));

            session.Deadline.Start(); // the time of the first shard begins here
            await host.Router.Yield(); // a lone member returns pages at once, and other clients need this thread
            outcome = await run.RunAsync(flush.Wanted).ConfigureAwait(false);
            if (outcome.Error is not null && outcome.Kind != CommandOutcomeKind.Unknown) return outcome;
            gate.Flushes.Window.NoteProgress(host.NowMilliseconds);
            Report(session, flush, run.Removed, isExact: outcome.Error is null && !run.HasLostSlice);
        }

        if (outcome.Error is not null) return outcome;
        if (!run.HasDroppedIndexes && await DropIndexesAsync(session, flush).ConfigureAwait(false) is { } failed)
            return OfError(failed, isUnknown: true);

        // Other flushes need not wait for the sweep, so it has no turn.
        if (waitsForSweep) await run.WaitForSweepsAsync(flush.Wanted).ConfigureAwait(false);
        return outcome;
    }

    /// <summary>Tells the tracking clients and the log of a flush that has taken effect.</summary>
    private static void Report(RedisSession session, CheckedFlush flush, long removed, bool isExact)
    {
        (RedisHost host, DatabaseFlush wanted) = (session.Host, flush.Wanted);
        Announce(host, flush.IsOfAllShards ? default : flush.Own.Status.Shard, session.Scope);
        string name = wanted.First == wanted.Last ? $"FLUSHDB of database {Databases.NumberOf(wanted.First)}" : OfAll;
        string? user = flush.Grant.IsOpen ? null : AccessLog.NameOf(flush.Grant);
        DeletionLog.Write(host.Node.Log, name, user, session.Details.Address, removed, isExact);
    }

    /// <summary>Drops all search indexes, below <see cref="FeatureGates.FlushDropsIndexes"/>. Returns the error, or null.</summary>
    private static async Task<RespError?> DropIndexesAsync(RedisSession session, CheckedFlush flush)
    {
        if (!StoredCatalog.IsDroppedBy(flush.Wanted) || !session.Host.HasJson) return null;
        if (session.Login.Scope.IsApplication) return null; // it can have none at that level
        return await new ClusterCatalog(session, flush.Permit).ClearAsync().ConfigureAwait(false) is { } error
            ? RedisErrors.UnknownBecause($"the keys were removed, but search indexes may remain ({error.Text})")
            : null;
    }

    /// <summary>Tells the tracking clients of all nodes. The shard is none after a flush of all shards.</summary>
    /// <remarks>It waits for no other node. One that misses the message still gets the removed keys from the leaders.</remarks>
    private static void Announce(RedisHost host, ShardId shard, Scope scope)
    {
        host.Tracking.AnnounceFlush(isOfOtherShard: false, scope); // the leaders may report the keys only after the reply
        var body = new ByteWriter(16);
        body.WriteUInt128(shard.Value);
        if (scope.IsApplication) scope.WriteTo(body);
        foreach (ClusterPeer peer in host.AllNodes.Others())
            _ = host.AllNodes.AskAsync(peer, NodeQuestion.Flushed, body.WrittenMemory, AllNodes.Timeout);
    }
}

/// <summary>A flush that its client may send.</summary>
/// <param name="Wanted">The databases and slots.</param>
/// <param name="Grant">The client's rights.</param>
/// <param name="Permit">The right to write all keys.</param>
/// <param name="Own">This node's shard.</param>
/// <param name="IsOfAllShards">False if the flush covers only that shard.</param>
internal sealed record CheckedFlush(DatabaseFlush Wanted, Grant Grant, Permit Permit, IShard Own, bool IsOfAllShards);
