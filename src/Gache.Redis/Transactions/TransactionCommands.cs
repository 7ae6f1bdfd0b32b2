using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Commands.Types;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Redis.Acl;
using Gache.Redis.Keyspace;
using Gache.Redis.Scripts;
using Gache.Replication.Node;
using Gache.Store;
using static Gache.Commands.CommandTraits;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Transactions;

/// <summary>Commands that combine several commands into one transaction.</summary>
internal static class TransactionCommands
{
    /// <summary>A transaction with more commands and watched keys, or more KiB, does not begin on the socket's thread.</summary>
    private const int SmallCount = 1_024;

    private static readonly RespError LeftOut =
        new(ErrorKind.ReplyTooLarge, "ERR the transaction's replies are too long, so this command was skipped");

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("MULTI", "", 1, "begins a transaction: the following commands are queued until EXEC", Fast) with
        {
            Answer = static (RedisSession session, in RespArgs _, RespWriter reply) =>
            {
                if (session.Queue is not null)
                {
                    reply.Error("ERR MULTI calls can not be nested");
                    return;
                }

                RedisHost host = session.Host;
                session.Queue = new CommandQueue(host.Queued, host.HeldScripts, host.Settings.MaxCommandBytes, session.Database);
                reply.Ok();
            },
        },
        Of("EXEC", "", 1, "runs the transaction, unless a watched key has changed", RunsTransaction | EndsTransaction) with
        {
            Later = ExecuteAsync, HasCondition = static _ => true,
        },
        Of("DISCARD", "", 1, "discards the queued commands of the transaction", Fast | EndsTransaction) with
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
        new RedisCommand(WatchCommand.Row) { Applications = ForApplications, IsNeverQueued = true, Later = WatchAsync },
        Of("UNWATCH", "", 1, "stops watching all keys", Fast) with
        {
            IsNeverQueued = false,
            Answer = static (RedisSession session, in RespArgs _, RespWriter reply) =>
            {
                session.Watch.Clear();
                reply.Ok();
            },
        },
    ];

    /// <summary>Ends the transaction of a refused EXEC, and returns its reply. The client takes the transaction for ended.</summary>
    public static RespError Abort(RedisSession session, RespError refusal)
    {
        session.EndTransaction();
        return refusal with { Text = $"EXECABORT Transaction discarded because of:{refusal.Text[refusal.Code.Length..]}" };
    }

    private static RedisCommand Of(string name, string syntax, int arity, string summary, CommandTraits traits = default) =>
        new(name, CommandGroup.Transactions, syntax, arity, summary)
        {
            Applications = ForApplications,
            Traits = traits,
            IsNeverQueued = true,
        };

    private static async Task WatchAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (session.Queue is not null)
        {
            reply.Error("ERR WATCH inside MULTI is not allowed");
            return;
        }

        if (session.Watch.ErrorOf(args) is { } tooMany)
        {
            reply.Error(tooMany);
            return;
        }

        session.Login.Identify(out Grant grant);
        Invocation watch = session.InvocationOf(session.Host.Rows.Find("WATCH"u8)!, args);
        if (RedisLogin.Authorize(grant, watch, out RespError? error) is { } permit)
        {
            // A key that is watched already goes along. So the shard refuses keys that no transaction could compare together.
            var call = new CommandCall([watch], [.. session.Watch.All.Take(1)]) { Options = session.ReadOptions };
            CommandOperation operation = await session.CallAsync(permit, call).ConfigureAwait(false);
            error = operation.Error;
            if (error is null) await session.Host.TakeMemory(session.Host.Queued, TryAdd).ConfigureAwait(false);

            bool TryAdd() => (error = session.Watch.Add(watch, WatchCommand.VersionsOf(operation.Result.Value.Span))) is null;
        }

        reply.OkOr(error);
    }

    private static async Task ExecuteAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (session.Queue is not { } queue) reply.Error("ERR EXEC without MULTI");
        else if (queue.IsBroken) reply.Error("EXECABORT Transaction discarded because of previous errors.");
        else if (session.Watch.State == WatchState.Intact) await ExecuteAsync(session, queue, reply).ConfigureAwait(false);
        else if (session.Watch is { State: not WatchState.Hopeless, Count: > 0 }) reply.NullArray(); // the client repeats the transaction
        else reply.Error("EXECABORT Transaction discarded because an earlier WATCH was refused.");
        if (session.Queue is not null) session.EndTransaction(); // keeps its memory reserved until here
    }

    private static async Task ExecuteAsync(RedisSession session, CommandQueue queue, RespWriter reply)
    {
        if (queue.Calls.Count + session.Watch.Count + (queue.Bytes / 1_024) > SmallCount) await session.Host.Router.Yield();
        RespError? error = await queue.FindScriptsAsync(session).ConfigureAwait(false);
        if (error is null && queue.HasFlush) error = await queue.CheckFlushesAsync(session).ConfigureAwait(false);
        if (error is not null || Authorize(session, queue, out Grant grant, out error) is not { } permit)
        {
            reply.Error(error ?? RedisErrors.NoLogin);
            return;
        }

        Invocation[] onKeys = [.. queue.Calls.Where(IsForShard).Select(call => queue.AtShard(call, session.Host.Settings.Renamed))];
        var result = new ShardResult(ShardResultKind.Replied, Value: "*0\r\n"u8.ToArray());
        CommandOperation? operation = null;
        if (session.Watch.Count == 0) ShowToMonitors(session, queue); // before the commands of their scripts
        if (onKeys.Length + session.Watch.Count > 0)
        {
            CallOptions options = session.ReadOptions;
            if (Array.Exists(onKeys, static call => call.Row.ReachOf is not null)) options = options with { Rights = grant.KeyRights };
            var call = new CommandCall(onKeys, [.. session.Watch.All]) { IsTransaction = true, Options = options };
            operation = await session.CallAsync(permit, call).ConfigureAwait(false);
            if (onKeys.Length < queue.Calls.Count) await session.Host.Router.Yield(); // the other commands must not hold the step's thread
            result = operation.Result;
            if (operation.Error is not null || operation.Result.HasWatchedChanged)
            {
                if (operation.Error is { } refused) reply.Error(refused, operation.IsUnknown);
                else reply.NullArray();
                session.Tracking?.Ended(operation);
                return;
            }
        }

        if (session.Watch.Count > 0) ShowToMonitors(session, queue); // only now is it sure that they have run
        await WriteRepliesAsync(session, queue, result, reply).ConfigureAwait(false);
        session.Tracking?.Ended(operation); // after a CLIENT CACHING among the commands
    }

    /// <summary>Shows the commands on keys, also those whose script is missing. The others are shown when they are answered.</summary>
    private static void ShowToMonitors(RedisSession session, CommandQueue queue)
    {
        if (!session.Host.Monitor.IsOn) return;
        foreach (Invocation one in queue.Calls)
            if (one.Row.Run is not null || IsForShard(one)) session.ShowToMonitors((RedisCommand)one.Row, one.Args, one.Database);
    }

    /// <summary>Checks the rights again, because they may have ended since the commands were queued.</summary>
    private static Permit? Authorize(RedisSession session, CommandQueue queue, out Grant grant, out RespError? error)
    {
        error = session.Login.Identify(out grant);
        Permit? permit = null;
        foreach (Invocation command in queue.Calls)
            if (error is null && RedisLogin.Authorize(grant, command, out error) is { } given)
                permit ??= given;

        foreach (WatchedKey watched in session.Watch.All) // the answer tells whether they have changed
        {
            if (error is not null) break;
            if (grant.For(Rights.Read, Databases.NameOf(watched.Key.Span)) is { } given) permit ??= given;
            else error = RedisErrors.Of(Refused.OfKeys(grant, Rights.Read));
        }

        return error is null ? permit ?? grant.For(Rights.None) : null;
    }

    /// <summary>Answers the commands that use no keys, and puts their replies between those of the shard.</summary>
    private static async Task WriteRepliesAsync(RedisSession session, CommandQueue queue, ShardResult result, RespWriter reply)
    {
        (ReadOnlyMemory<byte> ofShard, int place) = (result.Value, 0);
        long maxBytes = (long)ofShard.Length + session.Host.Settings.MaxHeldBytes;
        if (ofShard.Length > session.Host.FlushAt) reply.EnsureCapacity(ofShard.Length);
        ofShard = ofShard[(ofShard.Span.IndexOf((byte)'\n') + 1)..]; // the head of the array
        reply.Array(queue.Calls.Count);
        foreach (Invocation call in queue.Calls)
        {
            ReadOnlySpan<byte> rest = ofShard.Span;
            ReadOnlyMemory<byte> next = ofShard[..(IsForShard(call) ? Replies.Take(ref rest).Length : 0)];
            ofShard = ofShard[next.Length..];
            (RedisCommand command, int errors) = ((RedisCommand)call.Row, reply.Errors);
            if (queue.FlushOf(call) is { } flush) FlushCommands.EndQueued(session, flush, NumberIn(next.Span), reply);
            else if (IsForShard(call)) reply.Raw(next.Span);
            else if (call.Script?.Error is { } ofScript) reply.Error(ofScript);
            else if (reply.Unflushed > maxBytes) reply.Error(LeftOut);
            else if (command.AnswersAtOnce(call.Args)) command.Answer!(session, call.Args, reply);
            else await command.Later!(session, call.Args, reply).ConfigureAwait(false);
            RespError? error = reply.Errors > errors ? reply.LastError : result.ErrorAt(place, next.Span);
            if (IsForShard(call)) place++;
            if (error is null && !IsForShard(call)) session.ShowToMonitors(command, call.Args, call.Database);
            session.Host.EndedInTransaction(session, call, error, next);
        }
    }

    private static long NumberIn(ReadOnlySpan<byte> reply) => Replies.TakeHead(ref reply);

    private static bool IsForShard(Invocation call) =>
        call.Script is { } script ? script.Error is null : call.Row.Run is not null || FlushCommands.IsFlush(call);
}

/// <summary>The commands of a transaction that was not carried out yet.</summary>
/// <param name="budget">Limits the memory of all large transactions together (P10).</param>
/// <param name="scripts">Counts the memory of their compiled scripts.</param>
/// <param name="maxBytes">The most bytes of the commands.</param>
/// <param name="database">The database of the connection.</param>
internal sealed class CommandQueue(ByteBudget budget, HeldScripts scripts, int maxBytes, int database) : IDisposable
{
    /// <summary>A transaction that is larger than this takes its memory from the budget.</summary>
    public const int SmallBytes = 16 * 1024;

    private const int CommandBytes = 72; // what a command takes beside its own bytes
    private const int ArgumentBytes = 8;

    private static readonly RespError NoMemory =
        new(ErrorKind.Overloaded, "TRYAGAIN too many large transactions are waiting for EXEC on this node");

    private static readonly CommandRow ReadingScript = CommandTable.Find("EVAL_RO"u8)!;
    private static readonly ReadOnlyMemory<byte>[] ScriptOfOneCommand =
        ["EVAL_RO"u8.ToArray(), "return redis.pcall(unpack(ARGV))"u8.ToArray(), "0"u8.ToArray()];

    private readonly List<Invocation> calls = [];
    private readonly BudgetShare share = new(budget);
    private HashSet<Script>? heldScripts;
    private Dictionary<(string Command, int Database), CheckedFlush>? flushes;
    private long heldBytes;

    /// <summary>The bytes of the commands.</summary>
    public long Bytes { get; private set; }

    /// <summary>The bytes that count for the budget.</summary>
    public long ReservedBytes => share.Bytes;

    /// <summary>The commands.</summary>
    public IReadOnlyList<Invocation> Calls => calls;

    /// <summary>The database of the next command. A SELECT in the transaction changes it.</summary>
    public int Database { get; private set; } = database;

    /// <summary>The rights that the commands need together.</summary>
    public Rights Needs { get; private set; }

    /// <summary>True if a command is a flush.</summary>
    public bool HasFlush { get; private set; }

    /// <summary>True if a command was refused, so that none is executed.</summary>
    public bool IsBroken { get; set; }

    /// <summary>Returns a queued command as its shard gets it. There, only a script can list keys.</summary>
    public Invocation AtShard(in Invocation call, RenamedCommands? renamed) =>
        FlushOf(call) is { } flush ? ShardFlushCommand.QueuedOf(flush.Wanted) with { Database = call.Database }
        : ((RedisCommand)call.Row).IsScriptInTransaction ? AsScript(call, renamed)
        : call;

    /// <summary>Returns the flush that <see cref="CheckFlushesAsync"/> has found for a command; null for any other.</summary>
    public CheckedFlush? FlushOf(in Invocation call) =>
        flushes is not null && FlushCommands.IsFlush(call) ? flushes[(call.Row.Name, call.Database)] : null;

    /// <summary>Checks the flushes. Returns the error if the transaction cannot run; else null.</summary>
    public async Task<RespError?> CheckFlushesAsync(RedisSession session)
    {
        flushes = [];
        foreach (Invocation call in calls)
        {
            if (!FlushCommands.IsFlush(call) || flushes.ContainsKey((call.Row.Name, call.Database))) continue;
            (CheckedFlush? flush, RespError? error) = await FlushCommands.CheckQueuedAsync(session, call).ConfigureAwait(false);
            if (flush is null) return error;
            flushes[(call.Row.Name, call.Database)] = flush;
        }

        return null;
    }

    /// <summary>Adds a copy of a command, and confirms that. Returns the error if it cannot; else null.</summary>
    public async ValueTask<RespError?> AddAsync(Invocation invocation, RedisSession session)
    {
        (RedisCommand command, RespArgs args) = ((RedisCommand)invocation.Row, invocation.Args);
        if (command.Group == CommandGroup.Search)
        {
            const string Cure = "Use a plain pipeline, such as redis-py's pipeline(transaction=False)";
            return new(ErrorKind.Unsupported, $"ERR {command.Name} is not supported inside MULTI. {Cure}");
        }

        if (command.IsForAll || command is { Run: null, Answer: null, IsScriptInTransaction: false, Flushes: false })
            return new(ErrorKind.Unsupported, $"ERR {command.Name} is not supported inside MULTI");

        Bytes += args.Length;
        if (Count(args.Length + CommandBytes + ((long)args.Count * ArgumentBytes)) is { } tooLarge) return tooLarge;
        if (!TryReserve() && !await session.Host.TakeMemory(budget, TryReserve).ConfigureAwait(false)) return NoMemory;
        calls.Add(invocation with { Args = args.Keep() });
        if (command.Has(SelectsDatabase) && CommandErrors.OfDatabase(args.Span(1), Database, out int chosen) is null) Database = chosen;
        HasFlush |= command.Flushes;
        Needs |= command.IsScriptInTransaction ? Rights.Read : command.NeedsWith(args);
        session.Reply.Raw(WholeTransaction.QueuedReply);
        return null;
    }

    /// <summary>Gives the commands their scripts. A script that is wrong or unknown fails only its own command.</summary>
    /// <returns>The error if the transaction cannot run; else null.</returns>
    public async Task<RespError?> FindScriptsAsync(RedisSession session)
    {
        // The node's cache may be too small for these scripts. Each call would then hold a compiled copy of its own (P10).
        Dictionary<ScriptArgument, Dictionary<ReadOnlyMemory<byte>, Script>>? found = null;
        for (int i = 0; i < calls.Count; i++)
        {
            Invocation call = AtShard(calls[i], session.Host.Settings.Renamed);
            if (call.Row.Script == ScriptArgument.None) continue;
            if (found is null) await session.Host.Router.Yield(); // many texts take long together
            if (!(found ??= []).TryGetValue(call.Row.Script, out var known)) found[call.Row.Script] = known = new(ByteKeys.Instance);
            Script script = known.GetValueOrDefault(call.Args[1]) ?? await ScriptLookup.FindAsync(session, call).ConfigureAwait(false);
            if (script != Script.Missing) known[call.Args[1]] = script; // a later EVAL may bring a missing one
            if (script.Error is { IsTemporary: true } error) return error;
            if (Hold(script) is { } noMemory) return noMemory;
            calls[i] = calls[i] with { Script = script };
        }

        return null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        share.Dispose();
        if (heldScripts is null) return;
        foreach (Script script in heldScripts) scripts.Release(script);
        heldScripts = null;
    }

    /// <summary>Reserves the memory of a script, once. Returns the error if the transaction may not hold it; else null.</summary>
    private RespError? Hold(Script script)
    {
        if ((heldScripts ??= []).Contains(script)) return null;
        if (Count(script.Bytes) is { } tooLarge) return tooLarge;
        if (!scripts.TryHold(script)) return NoMemory;
        heldScripts.Add(script);
        return null;
    }

    /// <summary>Counts more memory. Returns the error if the transaction is too large even for an idle node; else null.</summary>
    private bool TryReserve() => heldBytes <= SmallBytes || share.TryGrow(heldBytes - share.Bytes);

    private RespError? Count(long bytes)
    {
        heldBytes += bytes;
        if (Bytes > maxBytes || heldBytes > budget.LimitBytes - (budget.LimitBytes / WatchedKeys.ShareOfBudget))
        {
            return new(
                ErrorKind.TransactionTooLarge,
                "ERR the transaction is too large. "
                + $"The limit is {maxBytes} bytes (less if it has many short commands) {RedisErrors.ByMemory}");
        }

        return null;
    }

    private static Invocation AsScript(Invocation call, RenamedCommands? renamed)
    {
        ReadOnlyMemory<byte> name = renamed?.SentNameOf(call.Args.Span(0)) ?? call.Args[0]; // a script must use the client's name
        IEnumerable<ReadOnlyMemory<byte>> arguments = Enumerable.Range(1, call.Args.Count - 1).Select(i => call.Args[i]);
        return call with { Row = ReadingScript, Args = RespArgs.Of([.. ScriptOfOneCommand, name, .. arguments]) };
    }
}
