using System.Runtime.InteropServices;
using Gache.Commands;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Redis.Transactions;
using Gache.Replication.Node;
using Gache.Replication.Reads;

namespace Gache.Redis.Sessions;

/// <summary>The calls of a run. If this node's replica takes them all, they take the shortcut, as one request.</summary>
/// <remarks>
/// If all goes well, they need no <see cref="CommandOperation"/>, which would cost more than most commands do.
/// Its owner can use the object again.
/// </remarks>
internal sealed class CallRun(RedisHost host, int keptCommands) : IDisposable
{
    private readonly List<CommandCall> kept = []; // the first ones are in use
    private readonly BudgetShare replies = new(host.Answers); // while the replica makes them
    private CommandCall[] sent = []; // the first kept calls. Most pipelines are as long as the last one
    private ShardResult[] ends = [];
    private ShardRequest? request;
    private bool hasTransaction; // its call cannot be used again

    /// <summary>The number of calls.</summary>
    public int Count { get; private set; }

    /// <summary>True if a command may change keys.</summary>
    public bool HasWrites { get; private set; }

    /// <summary>True if the only call is a try that has taken nothing. Its result may still be final, such as an error.</summary>
    public bool HasEmptyTry => request is { HasFirstTries: true } && !HasEnded(ends[0]);

    /// <summary>The shard that executes the calls on the shortcut.</summary>
    public IShard Own { get; private set; } = null!;

    /// <summary>Returns a call.</summary>
    public CommandCall this[int index] => kept[index];

    /// <summary>Adds the call of one command.</summary>
    /// <param name="command">The command.</param>
    /// <param name="options">The options of its connection.</param>
    /// <param name="watched">The watched keys among the command's keys; null for none.</param>
    public void Add(in Invocation command, in CallOptions options, WatchedKey[]? watched)
    {
        if (Count == kept.Count) kept.Add(new CommandCall([command], watched) { Options = options });
        else kept[Count].Renew(command, options, watched);
        Count++;
        HasWrites |= command.Row.IsWrite;
    }

    /// <summary>Adds the call of a <see cref="WholeTransaction"/>.</summary>
    public void AddTransaction(Invocation[] commands, in CallOptions options)
    {
        kept.Insert(Count++, new CommandCall(commands) { IsTransaction = true, Options = options });
        (sent, hasTransaction) = ([], true);
        HasWrites |= Array.Exists(commands, static command => command.Row.IsWrite);
    }

    /// <summary>Returns the promise that the reads among the calls need at the moment.</summary>
    public ReadLevel LevelFor(RedisSession session, IShard own) => HasWrites ? ReadLevel.Linearizable : session.LevelOfReads(own);

    /// <summary>Prepares the shortcut. Returns false if a call is not for this node, or if the session needs to know its keys.</summary>
    /// <param name="session">The session.</param>
    /// <param name="areTries">True if all calls are the first tries of blocking commands.</param>
    public bool TryTake(RedisSession session, bool areTries)
    {
        if (session is not { IsEnding: false, IsTracking: false, Watch.Count: 0 } || host.Shard is not { } own) return false;
        ReadOnlySpan<CommandCall> calls = CollectionsMarshal.AsSpan(kept)[..Count];
        bool onlyReads = true;
        foreach (CommandCall call in calls) onlyReads &= call.IsReadOnly;
        if (host.Router.LevelHere(own, onlyReads, LevelFor(session, own)) is not { } here) return false;
        foreach (CommandCall call in calls)
            if (!host.Runner.IsForOwnReplica(call, here)) return false;

        if (sent.Length != Count) (sent, ends) = (calls.ToArray(), new ShardResult[Count]);
        CancellationToken gone = areTries ? session.TooLateToTry : default;
        request = host.Runner.RequestOf(sent, replies, here, isLong: false, session.Deadline, gone, ends);
        (Own, request.HasFirstTries) = (own, areTries);
        return true;
    }

    /// <summary>Drops all but the first calls. The next run plans the others again.</summary>
    public void KeepFirst(int count)
    {
        if (count >= Count) return;
        kept.RemoveRange(count, Count - count);
        (sent, ends) = request is null ? ([], []) : (sent[..count], ends[..count]);
        Count = count;
    }

    /// <summary>Executes the calls. Then call <see cref="TakeResults"/>, and <see cref="Reply"/> or <see cref="End"/>.</summary>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public ValueTask RunAsync(Permit permit) => request!.RunAsync(Own, permit);

    /// <summary>Takes the results. Returns true if each call has a reply that is no error, and all fit into one flush.</summary>
    /// <remarks>It drops the first try that has taken nothing, and all later ones. The first call always stays.</remarks>
    public bool TakeResults(RedisSession session)
    {
        ends = request!.End();
        if (replies.Bytes > 0) replies.Become(0);
        session.Turns.Costs.Learn(sent, ends);
        int firstEmptyTry = request.HasFirstTries ? Array.FindIndex(ends, static end => !HasEnded(end)) : -1;
        if (firstEmptyTry >= 0) KeepFirst(Math.Max(1, firstEmptyTry));
        if (firstEmptyTry == 0) return false;
        int freeBytes = host.FlushAt;
        foreach (ref readonly ShardResult end in ends.AsSpan())
        {
            if (end.Kind != ShardResultKind.Replied || end.Value.Span is [(byte)'-', ..]) return false;
            if ((freeBytes -= end.Value.Length) < 0) return false;
        }

        return true;
    }

    /// <summary>Writes the replies, and ends the commands.</summary>
    public void Reply(RedisSession session, long microseconds)
    {
        RespWriter reply = session.Reply;
        reply.BeginMany();
        for (int i = 0; i < ends.Length; i++)
        {
            ref readonly ShardResult end = ref ends[i];
            CommandCall call = sent[i];
            if (call.IsTransaction)
            {
                for (int queued = 0; queued <= call.Commands.Length; queued++) WholeTransaction.Confirm(session);
                WholeTransaction.EndCommands(session, call, end);
            }

            reply.Raw(end.Value.Span);
            if (end.HasChanged) session.Written.AddOwn();
            session.RunMicroseconds = call.RunMicroseconds;
            RedisCommand? row = call.IsTransaction ? session.RowAt(session.Next) : (RedisCommand)call.Commands[0].Row;
            session.End(row, session.ArgsAt(session.Next), new(CommandOutcomeKind.Done, Reply: end.Value), microseconds);
        }

        reply.EndMany();
    }

    /// <summary>Gives the results to operations. Those that stay open were not executed (P14).</summary>
    /// <param name="operations">An open operation for each call.</param>
    public void End(List<CommandOperation> operations)
    {
        CommandRunner.EndAtOwnReplica(operations, ends);
        (sent, ends, request) = ([], [], null); // or it would keep the replies that the operations release (P10)
    }

    /// <summary>Forgets the calls and their results.</summary>
    /// <param name="mayBeReused">False if a request that has failed may still refer to a call.</param>
    public void Clear(bool mayBeReused)
    {
        if (Count == 0) return;
        if (request is not null) Array.Clear(ends);
        if (mayBeReused && !hasTransaction && kept.Count <= keptCommands)
        {
            foreach (CommandCall call in CollectionsMarshal.AsSpan(kept)[..Count]) call.Forget();
        }
        else
        {
            kept.RemoveRange(0, Count);
            if (kept.Capacity > keptCommands) kept.TrimExcess();
            (sent, ends) = ([], []);
        }

        (Count, HasWrites, hasTransaction, Own, request) = (0, false, false, null!, null);
    }

    /// <inheritdoc/>
    public void Dispose() => replies.Dispose();

    private static bool HasEnded(in ShardResult firstTry) => firstTry.HasTakenItems || firstTry.IsUnknown;
}
