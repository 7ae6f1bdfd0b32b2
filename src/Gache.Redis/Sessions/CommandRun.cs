using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Commands;
using Gache.Node.Commands.Blocked;
using Gache.Node.Commands.FlowControl;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Redis.Acl;
using Gache.Redis.Scripts;
using Gache.Redis.Transactions;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Store;

namespace Gache.Redis.Sessions;

/// <summary>The commands on keys that a session executes together, from their checks to their replies. Sessions reuse the object.</summary>
internal sealed class CommandRun(RedisHost host, RunPool pool) : IDisposable
{
    private const int LeastShare = 16 * 1024;

    /// <summary>The store copies values up to this size for a plain read. Larger ones stay in its own memory.</summary>
    private const int MaxCopyBytes = 2 * 1024;

    private readonly PlainRun plain = new(host, pool.KeptCommands);
    private readonly CallRun calls = new(host, pool.KeptCommands); // of the commands that are not refused, unless they are plain
    private readonly List<PlannedCommand> commands = []; // empty on the shortcut, which needs no operations
    private readonly List<CommandOperation> operations = []; // one for each call
    private readonly HashSet<int> queued = []; // the arrived commands of whole transactions, without their EXEC
    private readonly List<CommandOperation> keptOperations = []; // the first ones are in use
    private readonly BudgetShare copying = new(host.Running); // while the replica or the leader reads
    private RedisSession session = null!;
    private Permit permit = null!; // for all commands
    private Turn turn; // of the first request to this node's shard; the runner takes all later ones
    private int first, end; // the commands among those that have arrived
    private bool isPlain;
    private bool isShortcut; // also after the commands have left it
    private bool isDeadlineStarted; // by the search for the first command's script, or by the wait for the turn
    private int droppedBytes; // of a forwarded reply that has found no memory
    private BlockingStart? blocking; // of the first command, if all are blocking ones
    private bool mayWait; // the only command is a blocking one, and no try on the shortcut has ended it
    private long began; // on the host's timer
    private (IShard Own, List<CommandOperation> Open)? round; // the last request of the general route
    private Func<bool>? mayGoOn;
    private int waits; // how often the connection had waited for the client when the rights were checked

    /// <summary>Takes the run back when its commands have ended.</summary>
    public RunPool Pool => pool;

    private PlannedCommand NextCommand => commands[session.Next - first];

    /// <summary>Takes a session's next commands until one is not on keys, or needs a script that is not at hand.</summary>
    /// <param name="owner">The session.</param>
    /// <param name="ownTurn">The turn of the commands, if they have one. The run owns it from here on.</param>
    /// <param name="foundScript">The script of the first command, if the session has looked for it.</param>
    /// <param name="hasWaited">True if the commands have waited for their turn. They have missed it if it is not held.</param>
    /// <returns>False if it has taken none. It takes refused commands, too.</returns>
    public bool TryPlan(RedisSession owner, Turn ownTurn, Script? foundScript, bool hasWaited)
    {
        (session, turn, first, waits) = (owner, ownTurn, owner.Next, owner.Connection.Waits);
        isDeadlineStarted = hasWaited || foundScript is { Error: null };
        bool isLate = hasWaited && !turn.IsHeld;
        string? unknown = session.Login.Identify(out Grant grant);
        isPlain = unknown is null && !isLate && session.RowAt(first) is { IsPlain: true } row
            && plain.CountCandidates(session, row) is > 0 and var count
            && plain.TryTake(session, plain.HasWrites ? count : ReserveCopies(count), grant);
        permit = isPlain ? plain.Permit : grant.Present; // it ends if a right is lost during the checks
        if (!isPlain) Plan(grant, unknown, foundScript, isLate);
        isShortcut = isPlain || MayCallsTakeShortcut();
        if (!isShortcut) PlanGeneralRoute();
        end = first + (isPlain ? plain.Count : isShortcut ? calls.Count + queued.Count : commands.Count);
        if (isLate) operations.ForEach(static one => one.FailAsLate());
        if (host.Monitor.IsOn) ShowToMonitors();
        return end > first;
    }

    /// <summary>Sends the first request. Call <see cref="EndAsync"/> when the task has completed.</summary>
    /// <remarks>The connection awaits this request itself, because each async method that waits costs about as much as a command.</remarks>
    public ValueTask BeginAsync()
    {
        began = host.Timer.Now;
        if (!isShortcut) return !mayWait && NeedsRound() ? BeginRoundAsync() : default;
        StartDeadline();
        if (!isPlain) return blocking is null ? ArmIfWaiting(calls.RunAsync(permit)) : calls.RunAsync(permit);
        if (plain.HasWrites) session.Written.AddOwn();
        return ArmIfWaiting(plain.RunAsync(copying));
    }

    /// <summary>Executes the rest, writes the replies, and gives the run back. Plain reads may be left for the next run.</summary>
    public ValueTask EndAsync()
    {
        if (!isShortcut) return RunRoundsAsync(hasRun: round is not null);
        bool isUsual = isPlain ? plain.HasGoneWell() : calls.TakeResults(session);
        if (blocking is not null) (end, mayWait) = (first + calls.Count, calls.HasEmptyTry);
        if (isUsual) turn.End(hasProgress: true);
        if (isPlain) session.Turns.Costs.ForgetReplies();
        isUsual = isUsual && ((isPlain && plain.HasWrites) || permit.SurelyHolds);
        if (!isUsual || (session.Deadline.IsArmed && !session.Deadline.TryDisarm())) return LeaveShortcutAsync();
        if (isPlain) plain.Reply(session, host.Timer.Now - began);
        else calls.Reply(session, host.Timer.Now - began);
        Finish();
        return default;
    }

    /// <summary>Returns the error of an arrived command of this run that was refused when it was planned; else null.</summary>
    public RespError? RefusalOf(int index) => isShortcut ? null : commands[index - first].Error;

    /// <summary>Returns true if an arrived command belongs to a <see cref="WholeTransaction"/> of this run, and is not its EXEC.</summary>
    public bool IsQueued(int index) => queued.Count > 0 && queued.Contains(index);

    /// <summary>Returns true if an arrived command belongs to this run, got an error, and has surely changed nothing.</summary>
    public bool HasFailed(int index) => commands.ElementAtOrDefault(index - first)
        is { Error: not null } or { Operation: { IsDone: true, IsUnknown: false, Error: not null, Result.HasChanged: false } };

    /// <summary>Forgets the commands, and frees their turn and their memory.</summary>
    public void Clear()
    {
        turn.Dispose();
        calls.Clear(mayBeReused: operations.TrueForAll(static one => one.HasFinishedItsCall));
        foreach (CommandOperation operation in operations) operation.Forget();
        operations.Clear();
        commands.Clear();
        queued.Clear();
        plain.Clear();
        ReleaseCopies();
        (session, permit, turn, round, blocking, mayWait, droppedBytes) = (null!, null!, default, null, null, false, 0);
        int kept = pool.KeptCommands;
        if (keptOperations.Count > kept) keptOperations.RemoveRange(kept, keptOperations.Count - kept);
        if (commands.Capacity > kept) (operations.Capacity, commands.Capacity, keptOperations.Capacity) = (0, 0, kept);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        turn.Dispose();
        foreach (CommandOperation operation in operations) operation.Release();
        calls.Dispose();
        copying.Dispose();
    }

    private void ShowToMonitors()
    {
        for (int at = Math.Max(first, session.Monitored); at < end; session.Monitored = ++at)
            if (RefusalOf(at) is null || commands[at - first].HasWrongScript)
                session.ShowToMonitors(session.RowAt(at)!, session.Arrived[at], session.Database);
    }

    private void Plan(Grant grant, string? unknown, Script? foundScript, bool isLate)
    {
        ReleaseCopies(); // of a shortcut that was not taken
        CallOptions options = session.ReadOptions;
        for (int at = first; at < session.TurnEnd; at++)
        {
            ref readonly RespArgs args = ref session.ArgsAt(at);
            RedisCommand? command = session.RowAt(at);
            if (blocking is not null && !(turn.IsHeld && BlockedClient.IsBlockingPop(command, args))) return;
            RespError? error = session.ErrorOfForm(command, args);
            if (error is null && (!command!.IsOnKeys || session.Queue is not null))
            {
                if (unknown is not null || WholeTransaction.EndOf(session, at, command) is not { } exec) return;
                if (exec >= session.TurnEnd || !TryPlanTransaction(at, exec, grant, isLate)) return;
                for (; at < exec; at++) queued.Add(at);
                continue;
            }

            if (error is not null && command?.Has(CommandTraits.RunsTransaction) is true)
            {
                if (at > first) return; // the earlier commands still use the watched keys
                error = TransactionCommands.Abort(session, error);
            }

            Invocation invocation = session.InvocationOf(command!, args);
            error ??= unknown ?? Check(grant, invocation);
            if (error is null && command!.Script != ScriptArgument.None)
            {
                if (ScriptOf(invocation, at, foundScript) is not { } script) return;
                (invocation, error) = (invocation with { Script = script }, script.Error);
            }

            if (error is not null)
            {
                if (blocking is not null) return;
                session.Queue?.IsBroken = true;
                AddOperations(); // of the commands before it
                commands.Add(new PlannedCommand(command, null, error) { HasWrongScript = invocation.Script?.Error?.IsTemporary is false });
                continue;
            }

            if (blocking is null && command!.Blocking?.TimeoutOf(args) is { } timeout)
            {
                if (at > first) return;
                (blocking, options) = (host.Runner.Blocking.Arrive(timeout), session.Options);
            }

            if (command!.ReachOf is null) Add(invocation, options);
            else Add(invocation, options with { Rights = grant.KeyRights });
        }
    }

    /// <summary>Adds the call of a whole transaction. Returns false if it needs a queue: for an error, or to find a script.</summary>
    /// <remarks>After a missed turn it is refused anyway, and needs no script. In a queue it would get a second deadline.</remarks>
    private bool TryPlanTransaction(int multi, int exec, Grant grant, bool isLate)
    {
        var inside = new Invocation[exec - multi - 1];
        CallOptions options = session.ReadOptions;
        for (int at = multi; at <= exec; at++)
        {
            RedisCommand row = session.RowAt(at)!;
            Invocation command = session.InvocationOf(row, session.ArgsAt(at));
            if ((session.ErrorOfForm(row, command.Args) ?? Check(grant, command)) is not null) return false;
            if (at == multi || at == exec) continue;
            if (row.Script != ScriptArgument.None) command = command with { Script = ScriptLookup.FindQuickly(host.Scripts, command) };
            if (!row.IsOnKeys || (row.Script != ScriptArgument.None && command.Script is not { Error: null } && !isLate)) return false;
            if (row.ReachOf is not null) options = options with { Rights = grant.KeyRights };
            inside[at - multi - 1] = command;
        }

        calls.AddTransaction(inside, options);
        return true;
    }

    /// <summary>Returns the error if the client may not send a command, or not to this node; else null.</summary>
    private RespError? Check(Grant grant, in Invocation invocation)
    {
        var command = (RedisCommand)invocation.Row;
        RedisLogin.Authorize(grant, invocation, out RespError? error);
        error ??= session.MovedTo(invocation);
        return error is null && command.Applications.Level > 0 ? command.Applications.ErrorOfLevel(session, command) : error;
    }

    /// <summary>Returns true if no command is refused, and if this node's replica may get all their calls at once.</summary>
    private bool MayCallsTakeShortcut() => calls.Count > 0 && commands.Count == 0 && turn.IsHeld && permit.SurelyHolds
        && calls.TryTake(session, areTries: blocking is not null) && (calls.HasWrites || ReserveCopies(calls.Count) == calls.Count);

    /// <summary>Gives the calls their operations. A blocking command runs alone here, and takes a turn for each try.</summary>
    private void PlanGeneralRoute()
    {
        mayWait = blocking is not null;
        if (mayWait)
        {
            calls.KeepFirst(1);
            turn.Dispose();
        }

        AddOperations();
    }

    /// <summary>Returns the script of an arrived command, if it is at hand.</summary>
    private Script? ScriptOf(in Invocation command, int at, Script? ofFirst) =>
        ofFirst is not null && (at == first || ScriptLookup.CallSameFunction(command, new(session.RowAt(first)!, session.ArgsAt(first))))
            ? ofFirst
            : ScriptLookup.FindQuickly(host.Scripts, command);

    private void Add(in Invocation command, in CallOptions options) => calls.Add(command, options, session.Watch.MissingKeysOf(command));

    /// <summary>Gives an operation to each call that has none.</summary>
    private void AddOperations()
    {
        for (int i = operations.Count; i < calls.Count; i++)
        {
            if (i == keptOperations.Count) keptOperations.Add(new CommandOperation());
            (CommandOperation operation, CommandCall call) = (keptOperations[i], calls[i]);
            operation.Deadline = session.Deadline;
            operations.Add(operation);
            if (call.IsTransaction)
            {
                operation.Begin(permit, call);
                for (int left = call.Commands.Length + 2; left > 0; left--) // with MULTI and EXEC
                    commands.Add(new PlannedCommand(session.RowAt(first + commands.Count), operation, null));
            }
            else commands.Add(new PlannedCommand((RedisCommand)call.Commands[0].Row, operation.BeginCommand(permit, call), null));
        }
    }

    private void StartDeadline()
    {
        if (!isDeadlineStarted) session.Deadline.Start();
        isDeadlineStarted = false;
    }

    /// <summary>Gives the commands their operations, and joins the general route, because something is unusual.</summary>
    private async ValueTask LeaveShortcutAsync()
    {
        (IShard own, ReadLevel? again) = isPlain ? HandOverPlain() : HandOverCalls();
        if (!mayWait && !operations[0].IsDone) await ExecuteAsync(own, operations, again).ConfigureAwait(false);
        turn.End(operations[0].Result.ShowsProgress);
        if (mayWait) await ShardOperation.AuthorizeAsync(operations).ConfigureAwait(false); // as the runner does after a try
        else HoldReplies(operations);
        await RunRoundsAsync(hasRun: !mayWait).ConfigureAwait(false);
    }

    /// <summary>Gives the results to operations. Returns the shard, and a level if its replica must be asked again.</summary>
    private (IShard Own, ReadLevel? Again) HandOverPlain()
    {
        for (int i = first; i < end; i++) Add(plain.InvocationOf(session.Arrived[i]), session.ReadOptions);
        AddOperations();
        ReadLevel? again = plain.LevelForItems;
        plain.End(operations);
        return (plain.Own, again);
    }

    /// <inheritdoc cref="HandOverPlain"/>
    private (IShard Own, ReadLevel? Again) HandOverCalls()
    {
        AddOperations();
        calls.End(operations);
        return (calls.Own, operations[0].LacksMemory ? calls.LevelFor(session, calls.Own) : null); // the runner waits for memory
    }

    /// <summary>Sends the open operations that may run next, and notes them as the <see cref="round"/>.</summary>
    private ValueTask BeginRoundAsync()
    {
        if ((round = ChooseOperations()) is not ({ } own, { } open)) return default;
        StartDeadline();
        bool overtakes = Planted.Is(PlantedFault.WriteOvertakesLocalRead) && host.Router.ReadsAsFollower(own)
            && open is [{ Command.Row.IsWrite: false }, { Command.Row.IsWrite: true }, ..];
        return overtakes ? OvertakeAsync(own, open) : SendAsync(own, open, calls.LevelFor(session, own));
    }

    /// <summary>A planted fault: executes the first operation, which is a read, after the others.</summary>
    private async ValueTask OvertakeAsync(IShard own, List<CommandOperation> open)
    {
        await ExecuteAsync(own, open[1..], level: null).ConfigureAwait(false);
        round = (own, open[..1]);
        await SendAsync(own, round.Value.Open, session.LevelOfReads(own)).ConfigureAwait(false);
    }

    /// <summary>The general route. A round executes open operations, and writes the replies up to the first that is still open.</summary>
    /// <param name="hasRun">True if the request of the first round is answered.</param>
    private async ValueTask RunRoundsAsync(bool hasRun)
    {
        RespWriter reply = session.Reply;
        if (mayWait) // its wait has no deadline, and does not count as slow
        {
            await BlockedClient.RunAsync(session, operations[0], blocking!.Value).ConfigureAwait(false);
            HoldReplies(operations);
            began = host.Timer.Now;
        }

        for (; hasRun || NeedsRound(); hasRun = false)
        {
            if (!hasRun) await BeginRoundAsync().ConfigureAwait(false);
            if (round is ({ } own, { } open))
            {
                await SettleFirstAsync(own, open).ConfigureAwait(false);
                HoldReplies(open);
            }

            turn.Dispose(); // if nothing has run. No client may hold a turn while the node waits for it

            // A right may also end while this thread stands still, and so sees no wait (P13). A blocking command checks its own.
            if (!mayWait) await ShardOperation.AuthorizeAsync(operations).ConfigureAwait(false);
            if (session.Deadline.IsArmed)
            {
                if (await session.Deadline.DisarmAsync().ConfigureAwait(false)) await CheckRightsAgainAsync().ConfigureAwait(false);
                else while (session.Next < end) EndNext(session.LateOutcomeOf(session.Next));
            }

            reply.BeginMany();
            while (session.Next < end && NextCommand.Operation is null or { IsDone: true })
            {
                bool isWritten = TryReply();
                if (isWritten && (reply.Unflushed < host.FlushAt || Planted.Is(PlantedFault.SlowReaderNotAwaited))) continue;
                if (!isWritten) await ReplyInPiecesAsync().ConfigureAwait(false);
                if (reply.Unflushed >= host.FlushAt) await session.Connection.FlushAsync().ConfigureAwait(false);
                await CheckRightsAgainAsync().ConfigureAwait(false);
            }

            reply.EndMany();
        }

        if (session.ReplyMemory.Bytes > 0) session.ReplyMemory.Become(0);
        Finish();
    }

    private void Finish()
    {
        // The client got an item that was taken for it. Its later commands have waited, and it may have written newer values.
        if (blocking is not null && session.Connection.RequestAborted.IsCancellationRequested) session.IsEnding = true;
        session.EndRun();
    }

    private bool NeedsRound()
    {
        if (session.Next == end || session.IsEnding) return false; // a client that was disconnected may have written newer values

        // Plain reads that are all open take the shortcut again in the next run, because it copies no large values.
        return !isPlain || calls.HasWrites || operations.FindIndex(session.Next - first, static one => one.IsDone) >= 0;
    }

    /// <summary>Returns the open operations that may run next, and this node's shard; null if there are none.</summary>
    private (IShard Own, List<CommandOperation> Open)? ChooseOperations()
    {
        List<CommandOperation> open =
            operations.Exists(static one => one.IsDone) ? operations.FindAll(static one => !one.IsDone) : operations;
        if (open.Count == 0) return null;
        if (host.Shard is { } own)
            return (own, !calls.HasWrites && ReserveCopies(open.Count) is var reads && reads < open.Count ? open[..reads] : open);

        foreach (CommandOperation operation in open) operation.Fail(new(ProblemTable.NotServing, "the node is starting"));
        return null;
    }

    /// <summary>Executes open operations, or refuses them. At least the first one is done afterwards.</summary>
    private async ValueTask ExecuteAsync(IShard own, List<CommandOperation> open, ReadLevel? level)
    {
        await SendAsync(own, open, level).ConfigureAwait(false);
        await SettleFirstAsync(own, open).ConfigureAwait(false);
    }

    /// <summary>Gives open operations to the runner. All may stay open.</summary>
    private ValueTask SendAsync(IShard own, List<CommandOperation> open, ReadLevel? level)
    {
        var options = new RunOptions(mayGoOn ??= MayGoOn)
        {
            Level = level, IsStaleWithoutLeader = !calls.HasWrites && session.AcceptsStaleReads, ReplyMemory = session.ReplyMemory,
            Turn = turn,
        };
        long expectedBytes = Math.Max(droppedBytes, ExpectedForwardedBytes(own, open[0]));
        droppedBytes = 0;
        return ArmIfWaiting(session.ReserveReply(expectedBytes) is null
            ? host.Runner.RunAsync(own, open, options)
            : RunWhenMemoryIsFreeAsync(own, open[0], expectedBytes, options));
    }

    /// <summary>Follows <see cref="SendAsync"/>. At least the first operation is done afterwards.</summary>
    private ValueTask SettleFirstAsync(IShard own, List<CommandOperation> open) =>
        open[0].IsDone && !session.Deadline.HasEndedCalls ? default : ArmIfWaiting(RetryOrFailAsync(own, open));

    private async ValueTask RetryOrFailAsync(IShard own, List<CommandOperation> open)
    {
        CommandDeadline deadline = session.Deadline;

        // The replies of later commands may fill the memory. They cannot be sent before that of the first one.
        if (!open[0].IsDone && deadline.MayStart())
        {
            if (open[0].LacksMemory) session.ReplyMemory.Become(DropLastReads(open[0], HeldBytes(), keptBytes: 0));
            await host.Runner.RunAsync(own, [open[0]], new(deadline.MayStart) { Level = null }).ConfigureAwait(false);
        }

        // Slots may keep moving, and a leader may stay silent. After the deadline the outcome of the rest would be "unknown".
        if (open[0].IsDone && !deadline.HasEndedCalls) return;
        foreach (CommandOperation operation in operations.Where(static one => !one.IsDone)) operation.FailAsLate();
    }

    /// <summary>Returns the likely size of a reply that another node will send; 0 if this node makes it, within its own budget.</summary>
    private long ExpectedForwardedBytes(IShard own, CommandOperation operation) =>
        session.Turns.Costs.ReplyBytes > host.FlushAt && !operation.Key.IsEmpty
        && (host.Router.IsOfOtherShard(operation.Slot) || (calls.HasWrites && own.Status.Role != ReplicaRole.Leader))
            ? session.Turns.Costs.ReplyBytes
            : 0;

    /// <summary>Gives up the turn and the replies behind the operation first. Otherwise clients would wait for each other.</summary>
    private async ValueTask RunWhenMemoryIsFreeAsync(IShard own, CommandOperation head, long bytes, RunOptions options)
    {
        turn.Dispose();
        session.ReplyMemory.Become(DropLastReads(head, HeldBytes(), keptBytes: 0));
        bool hasMemory = await session.ReserveReplyAsync(bytes).ConfigureAwait(false);
        if (hasMemory) await host.Runner.RunAsync(own, [head], options).ConfigureAwait(false);
        else head.Fail(Declined.Of(RedisErrors.NoReplyMemory));
    }

    /// <summary>Returns true if there is time and memory for further operations. Reserves memory for the replies so far (P10).</summary>
    private bool MayGoOn() => session.Deadline.MayStart()
        && HeldBytes() is var held && held <= host.Settings.MaxHeldBytes && session.TryReserve(LeastShare + held);

    private ValueTask ArmIfWaiting(ValueTask work)
    {
        if (!work.IsCompletedSuccessfully && !session.Deadline.IsArmed) session.Deadline.Arm(end - session.Next);
        return work;
    }

    /// <summary>Refuses the remaining operations whose right has ended, if the connection has waited for the client (P13).</summary>
    private ValueTask CheckRightsAgainAsync()
    {
        if (session.Connection.Waits == waits) return default;
        waits = session.Connection.Waits;
        return ShardOperation.AuthorizeAsync(operations);
    }

    /// <summary>Writes the next reply. Returns false if it is so large that <see cref="ReplyInPiecesAsync"/> must write it.</summary>
    private bool TryReply()
    {
        if (IsQueued(session.Next))
        {
            WholeTransaction.Confirm(session);
            return true;
        }

        (RedisCommand? command, CommandOperation? operation, RespError? error) = NextCommand;
        RespWriter reply = session.Reply;
        int errors = reply.Errors;
        bool isUnknown = (error ??= operation!.Error) is not null && operation is { IsUnknown: true };
        if (error is not null) reply.Error(isUnknown ? RedisErrors.OfUnknown(command!, session.ArgsAt(session.Next), error) : error);
        else if (!IsLarge(operation!.Result)) operation.WriteReply(reply);
        else return false;
        CommandOutcome outcome = reply.Errors == errors ? OutcomeOf(operation!.Result)
            : operation is { Result.HasChanged: true } && !isUnknown ? new(CommandOutcomeKind.Failed, error) // a script picks its own text
            : CommandOutcome.OfError(error ?? reply.LastError!, isUnknown);
        EndNext(outcome);
        return true;

        bool IsLarge(in ShardResult result) =>
            result.Value.Length > host.FlushAt && (result.Kind == ShardResultKind.Replied || !PackedValue.Is(result.Value.Span));
    }

    /// <summary>Sends a large reply in pieces, so that a slow client needs no copy of it in memory.</summary>
    private async ValueTask ReplyInPiecesAsync()
    {
        ShardResult result = NextCommand.Operation!.Result;
        if (result.Kind == ShardResultKind.Read) session.Reply.BeginBulk(result.Value.Length);
        await session.SendAsync(result.Value).ConfigureAwait(false);
        if (result.Kind == ShardResultKind.Read) session.Reply.Raw("\r\n"u8);
        EndNext(OutcomeOf(result));
    }

    private static CommandOutcome OutcomeOf(in ShardResult result) =>
        result.Kind == ShardResultKind.Read ? CommandOutcome.OfRead(result.Answer.Existed)
        : new(CommandOutcomeKind.Done, Reply: result.Value);

    private void EndNext(in CommandOutcome outcome)
    {
        (RedisCommand? command, CommandOperation? operation, _) = NextCommand;
        if (outcome.IsQueued) operation = null; // it belongs to the EXEC
        if (outcome.Error is null && operation?.Call is { IsTransaction: true } call)
            WholeTransaction.EndCommands(session, call, operation.Result);

        session.RunMicroseconds = operation?.Call?.RunMicroseconds ?? 0;
        session.HasRunAtFollower = operation?.Call is { HasRunAtFollower: true };
        session.End(command, session.ArgsAt(session.Next), outcome, outcome.IsQueued ? 0 : host.Timer.Now - began);
        bool mayBreakWatch = operation is { Result.HasWatchedChanged: true } || outcome.Kind == CommandOutcomeKind.Unknown;
        if (mayBreakWatch && operation is { Call.Watched.Length: > 0 }) session.Watch.Break();
        session.Tracking?.Ended(operation);
        session.Written.Add(operation);
        operation?.Release();
    }

    /// <summary>Reserves the most that reads can copy. A replica serves all clients before any counts its copies (P10).</summary>
    /// <returns>The number of reads that may run. A few need no budget.</returns>
    private int ReserveCopies(int reads)
    {
        int few = host.FlushAt / MaxCopyBytes;
        return reads <= few || copying.TryGrow((long)reads * MaxCopyBytes) ? reads : few;
    }

    private void ReleaseCopies()
    {
        if (copying.Bytes > 0) copying.Become(0);
    }

    /// <summary>Reserves memory for the replies until the client has read them (P10). If there is none, drops those of reads.</summary>
    /// <param name="open">The operations that were executed last.</param>
    private void HoldReplies(List<CommandOperation> open)
    {
        ReleaseCopies();
        foreach (CommandOperation operation in open) operation.CopyIfListed();
        long held = HeldBytes();
        if (session.ReplyMemory.Bytes > held) session.ReplyMemory.Become(held);
        if (held <= host.FlushAt || session.TryReserve(held)) return;

        held = DropLastReads(open[0], held, host.FlushAt);

        // A reply that this node has made had its memory a moment ago. A copy of the shortcut, or a leader's reply, never had any.
        CommandOperation head = open[0];
        bool isUncounted = head.WasForwarded || head.Result.Kind == ShardResultKind.Read;
        bool mayRunAgain = head.IsRead && blocking is null && !open.Skip(1).Any(static one => one.IsDone);
        if (isUncounted && mayRunAgain && head.CopiedBytes > host.FlushAt)
        {
            (held, droppedBytes, isPlain) = (held - head.CopiedBytes, head.WasForwarded ? head.CopiedBytes : 0, false);
            head.Reopen();
        }

        session.ReplyMemory.Become(held);
    }

    /// <summary>Lets the last reads run again after the given operation. A read before a write could not (P14).</summary>
    /// <returns>The bytes of the remaining replies.</returns>
    private long DropLastReads(CommandOperation head, long held, long keptBytes)
    {
        for (int i = operations.Count - 1; operations[i] != head && held > keptBytes; i--)
        {
            if (operations[i] is { IsRead: false, IsDone: true }) break;
            held -= operations[i].CopiedBytes;
            operations[i].Reopen();
        }

        return held;
    }

    private long HeldBytes()
    {
        long bytes = 0;
        foreach (CommandOperation operation in operations) bytes += operation.CopiedBytes;
        return bytes;
    }

    /// <summary>A command with its operation, or with the error that refuses it. An unknown command has no row.</summary>
    private readonly record struct PlannedCommand(RedisCommand? Row, CommandOperation? Operation, RespError? Error)
    {
        /// <summary>True if its script is missing or does not compile. For MONITOR it has run and failed.</summary>
        public bool HasWrongScript { get; init; }
    }
}
