using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Access;
using Gache.Server.Http.Many;
using Gache.Store.Slots;
using Gache.Store.Transactions;

namespace Gache.Server.Redis;

/// <summary>Commands that combine several commands into one transaction.</summary>
internal static class TransactionCommands
{
    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("MULTI", "", 1, "begins a transaction: the next commands wait for EXEC") with
        {
            Answer = static (RedisSession session, in RespArgs _, RespWriter reply) =>
            {
                if (session.Queue is not null)
                {
                    reply.Error("ERR MULTI calls can not be nested");
                    return;
                }

                session.Queue = new CommandQueue(session.Server.Queued);
                reply.Ok();
            },
        },
        Of("EXEC", "", 1, "runs the transaction, unless a watched key has changed") with
        {
            Later = ExecuteAsync, HasCondition = static _ => true,
        },
        Of("DISCARD", "", 1, "drops the transaction") with
        {
            Answer = static (RedisSession session, in RespArgs _, RespWriter reply) =>
            {
                if (session.Queue is null)
                {
                    reply.Error("ERR DISCARD without MULTI");
                    return;
                }

                session.EndTransaction();
                reply.Ok();
            },
        },
        Of("WATCH", "key…", -2, "cancels the next transaction if one of the keys changes before it") with { Needs = Rights.Read, Keys = KeyWords.All, Later = WatchAsync },
        Of("UNWATCH", "", 1, "forgets the watched keys") with
        {
            Answer = static (RedisSession session, in RespArgs _, RespWriter reply) =>
            {
                session.Unwatch();
                reply.Ok();
            },
        },
    ];

    private static RedisCommand Of(string name, string words, int arity, string does) =>
        new(name, CommandGroup.Transactions, words, arity, does) { IsNeverQueued = name != "UNWATCH" };

    private static async Task WatchAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (session.Queue is not null)
        {
            reply.Error("ERR WATCH inside MULTI is not allowed");
            return;
        }

        if (session.Watched.Count + args.Count - 1 > TxnCommand.MaxOperations)
        {
            reply.Error($"ERR at most {TxnCommand.MaxOperations} keys can be watched");
            return;
        }

        int slot = Slot.Of(session.Watched.Count > 0 ? session.Watched.First().Key.Span : args.Span(1));
        for (int i = 1; i < args.Count; i++)
        {
            if (Slot.Of(args.Span(i)) == slot) continue;
            reply.Error(RedisErrors.CrossSlot);
            return;
        }

        session.Identify(out Grant grant);
        if (RedisSession.Judge(grant, CommandTable.Find("WATCH"u8)!, args, out string? error) is { } permit)
        {
            using var run = new ComputedRun(session, permit);
            (RedisStep[] reads, error) = await run.LookAsync(Enumerable.Range(1, args.Count - 1).Select(i => (ReadOnlyMemory<byte>)args[i].ToArray())).ConfigureAwait(false);
            error ??= session.Watch(reads);
        }

        if (error is null) reply.Ok();
        else reply.Error(error);
    }

    private static async Task ExecuteAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (session.Queue is not { } queue) reply.Error("ERR EXEC without MULTI");
        else if (session.IsQueueBroken) reply.Error("EXECABORT Transaction discarded because of previous errors.");
        else if (session is { IsWatchLost: true, IsWatchHopeless: false, Watched.Count: > 0 }) reply.NullArray(); // a client that uses WATCH repeats the transaction
        else if (session.IsWatchLost) reply.Error("EXECABORT Transaction discarded because an earlier WATCH was refused.");
        else await ExecuteAsync(session, queue, reply).ConfigureAwait(false);
        if (session.Queue is not null) session.EndTransaction(); // keeps its memory reserved until here
    }

    private static async Task ExecuteAsync(RedisSession session, CommandQueue queue, RespWriter reply)
    {
        // The rights may have ended since the commands were queued.
        string? error = session.Identify(out Grant grant);
        Permit? permit = null;
        foreach (RespArgs call in queue.Calls)
        {
            if (error is null && RedisSession.Judge(grant, CommandTable.Find(call.Span(0))!, call, out error) is { } given) permit ??= given;
        }

        foreach (ReadOnlyMemory<byte> key in session.Watched.Keys) // the answer tells whether they have changed
        {
            if (error is not null) break;
            if (grant.For(Rights.Read, key.Span) is { } given) permit ??= given;
            else error = RedisErrors.Of(Refused.OfKeys(grant, Rights.Read));
        }

        if (error is not null)
        {
            reply.Error(error);
            return;
        }

        var watched = new Dictionary<ReadOnlyMemory<byte>, ulong>(session.Watched, KeyBytes.Comparer); // the transaction may have an UNWATCH
        permit ??= grant.For(Rights.None);
        if (permit is null)
        {
            reply.Error(RedisErrors.NoLogin);
            return;
        }

        using var run = new ComputedRun(session, permit);
        if (!await run.RunAsync(queue.Calls, reply, isTransaction: true, watched).ConfigureAwait(false)) reply.NullArray();
    }
}

/// <summary>The commands of a transaction that was not carried out yet.</summary>
/// <param name="budget">Limits the memory of all large transactions together (P10).</param>
internal sealed class CommandQueue(ByteBudget budget) : IDisposable
{
    /// <summary>A transaction that is larger than this takes its memory from the budget.</summary>
    public const int SmallBytes = 16 * 1024;

    private const int CommandBytes = 96; // what a command takes beside its own bytes

    private readonly List<RespArgs> calls = [];
    private readonly BudgetShare share = new(budget);
    private long bytes;

    /// <summary>The commands.</summary>
    public IReadOnlyList<RespArgs> Calls => calls;

    /// <summary>The rights that the commands need together.</summary>
    public Rights Needs { get; set; }

    /// <summary>Adds a copy of a command.</summary>
    /// <returns>The error if there are too many, or if they are too long; else null.</returns>
    public string? Add(in RespArgs args)
    {
        if (calls.Count == ManyLimits.MaxLines || (bytes += args.Length) > TxnCommand.MaxBytes) return $"ERR a transaction has at most {ManyLimits.MaxLines} commands and {TxnCommand.MaxBytes} bytes";
        long held = bytes + ((calls.Count + 1L) * CommandBytes);
        if (held > SmallBytes && !share.TryGrow(held - share.Bytes)) return "TRYAGAIN too many large transactions wait for their EXEC at this node";
        calls.Add(args.Keep());
        return null;
    }

    /// <inheritdoc/>
    public void Dispose() => share.Dispose();
}
