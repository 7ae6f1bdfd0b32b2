using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Node.Steps;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Store;

namespace Gache.Server.Resp;

/// <summary>Executes the commands on keys that a connection has sent together, and writes their replies.</summary>
internal sealed class Pipeline : IDisposable
{
    private const int LeastShare = 16 * 1024;

    /// <summary>The store copies values up to this size for a plain read. Larger ones stay in its own memory.</summary>
    private const int MaxCopyBytes = 2 * 1024;

    private static readonly PipelinePlan None = new(null!);

    private readonly RedisSession session;
    private readonly RedisServer server;
    private readonly RespWriter reply;
    private readonly LateReplies late;
    private readonly Func<ValueTask> flush;
    private readonly PlainCommands plain;
    private readonly BudgetShare share; // for replies that wait for the client
    private readonly BudgetShare copying; // while the replica or the leader reads
    private PipelinePlan plan = None; // only while there are commands
    private Script? found; // for the first command of the next plan; the cache may have no memory for it
    private long? blockingTimeout; // if the plan is one command that may wait for items
    private long latest; // the time after which no command is sent to another node
    private bool isWatched; // the running commands have late replies
    private int waits; // how often the connection had waited for the client when the rights were checked again

    /// <summary>Creates the pipeline of a connection.</summary>
    /// <param name="session">The connection.</param>
    /// <param name="reply">Writes the replies.</param>
    /// <param name="late">Answers if the commands take too long.</param>
    /// <param name="flush">Sends the written replies.</param>
    public Pipeline(RedisSession session, RespWriter reply, LateReplies late, Func<ValueTask> flush)
    {
        (this.session, server, this.reply, this.late, this.flush) = (session, session.Server, reply, late, flush);
        plain = new PlainCommands(session);
        share = new BudgetShare(server.Answers);
        copying = new BudgetShare(server.Running);
    }

    /// <summary>True if there is something to run.</summary>
    public bool IsPlanned => plan != None;

    /// <summary>True if replies wait for the client to read them.</summary>
    public bool HoldsAnswers => share.Bytes > 0;

    /// <summary>The most bytes of values that wait here for their replies (P10).</summary>
    private int MaxHeldBytes => server.Settings.MaxReplyBytes;

    /// <summary>The number of reads whose copies need no budget.</summary>
    private int FewReads => server.FlushAt / MaxCopyBytes;

    private long Timeout => (long)server.Settings.RedisPatience.TotalMilliseconds;

    private bool IsLate => Environment.TickCount64 > latest;

    /// <summary>Takes commands until one is not on keys, or needs a script that is not at hand. It takes refused commands, too.</summary>
    /// <param name="calls">The commands that have arrived.</param>
    /// <param name="from">The first one.</param>
    /// <returns>The number of commands that were taken.</returns>
    public int Plan(List<RespArgs> calls, int from)
    {
        string? unknown = session.Identify(out Grant grant);
        plan = server.Plans.Get();
        if (unknown is null && plain.TryTake(calls, from) && TryPlanPlain(grant)) return plan.Plain.Count;
        CallOptions options = server.OptionsFor(reply);
        RedisCommand? command = null;
        int at = from;
        for (; at < calls.Count; at++)
        {
            RespArgs args = calls[at];
            if (at == from || !args.Span(0).SequenceEqual(calls[at - 1].Span(0))) command = RedisCommands.Find(args.Span(0));
            string? error = command is null ? MissingCommands.ErrorOf(args)
                : !command.Takes(args.Count) ? command.WrongCount
                : session.OnlyReceives ? SubscribeCommands.ErrorWhileReceiving(command)
                : null;
            if (error is null && (!command!.IsOnKeys || session.Queue is not null)) break;
            Invocation invocation = session.InvocationOf(command!, args);
            Permit? permit = (error ??= unknown) is null ? RedisSession.Judge(grant, invocation, out error) : null;
            if (error is null && server.Settings.MovesRedisClients && !session.IsStandalone && (command!.IsWrite || !session.ReadsStale))
                error = server.MovedTo(invocation);

            if (error is null && command!.Script != ScriptArgument.None)
            {
                Script? script = (at == from ? found : null) ?? ScriptCommand.FindQuickly(server.Scripts, invocation);
                if (script is null) break;
                (invocation, error) = (invocation with { Script = script }, script.Error);
            }

            if (error is null)
            {
                long? timeout = command!.Blocking?.TimeoutOf(args);
                if (timeout is not null && at > from) break;
                CallOptions ofCall = command.ReachOf is null ? options : options with { Rights = grant.KeyRights };
                plan.Add(invocation, permit!, ofCall, session.Watch.MissingKeysOf(invocation));
                if ((blockingTimeout = timeout) is null) continue;
                at++;
                break;
            }

            session.IsQueueBroken |= session.Queue is not null;
            plan.Commands.Add(new PlannedCommand(command, args, null, error));
        }

        found = null;
        if (plan.Commands.Count == 0) End();
        return at - from;
    }

    /// <summary>Finds the script of the command at which <see cref="Plan"/> has stopped, for the next plan.</summary>
    public async ValueTask FindScriptAsync(RedisCommand command, RespArgs args) =>
        found = await ScriptCommand.FindAsync(session, new Invocation(command, args)).ConfigureAwait(false);

    /// <summary>Executes the planned commands, and writes their replies.</summary>
    public ValueTask RunAsync() => plan.Commands.Count == 0 ? RunPlainAsync() : RunStepsAsync(firstRoundBegan: null);

    /// <summary>Returns true if a planned command was refused, and has surely changed nothing.</summary>
    /// <param name="command">The index of the command in the plan.</param>
    public bool IsRefused(int command) =>
        command < plan.Commands.Count && plan.Commands[command] is { IsDone: true } one && (one.Error ?? one.Step!.Error) is { } error
        && !RedisErrors.IsUnknown(error);

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (CommandStep step in plan.Steps) step.Release(); // if the connection ended in the middle
        share.Dispose();
        copying.Dispose();
    }

    private bool TryPlanPlain(Grant grant)
    {
        PlainRun run = plan.Plain;
        if (plain.TryAddTo(run, grant) && (run.HasWrites || TryReserveCopies(run.Count))) return true;
        run.Forget();
        return false;
    }

    /// <summary>Executes plain commands. They get steps only if something is unusual.</summary>
    private async ValueTask RunPlainAsync()
    {
        long began = server.Requests.Begin();
        PlainRun run = plan.Plain;
        BeginRound();
        await Watch(plain.RunAsync(run, copying), first: 0).ConfigureAwait(false);
        bool isUsual = run.HasGoneWell(server.FlushAt);
        if (isUsual && isWatched) isUsual = (run.HasWrites || await plain.Permit.HoldsAsync().ConfigureAwait(false)) && late.TryEnd();
        if (isUsual)
        {
            plain.Reply(run, reply, server.Requests.Since(began));
            if (copying.Bytes > 0) copying.Become(0);
            End();
            return;
        }

        plain.MakeSteps(plan, server.OptionsFor(reply));
        run.End(plan.Steps, MaxHeldBytes);
        if (!plan.Steps[0].IsDone) await Watch(RunElsewhereAsync(plain.Own, plan.Steps), first: 0).ConfigureAwait(false);
        HoldReplies(plan.Steps);
        await RunStepsAsync(began).ConfigureAwait(false);
    }

    /// <summary>Executes the steps in rounds, and writes their replies.</summary>
    /// <param name="firstRoundBegan">When the first round began, if it is over and only its replies are left; else null.</param>
    private async ValueTask RunStepsAsync(long? firstRoundBegan)
    {
        bool isBlocking = blockingTimeout is not null, hasRun = firstRoundBegan is not null;
        if (blockingTimeout is { } timeout) await BlockAsync(timeout).ConfigureAwait(false);
        long began = firstRoundBegan ?? server.Requests.Begin();

        // A client that was disconnected may have written newer values.
        for (int next = 0; next < plan.Commands.Count && (hasRun || !session.IsEnding); hasRun = false)
        {
            if (!hasRun) BeginRound();
            if (!hasRun && ChooseSteps() is ({ } own, { } open))
            {
                if (plan.Local.LevelOf(own, open, mayBeStale: session.ReadsStale && !plan.HasWrites) is { } level)
                    await Watch(plan.Local.RunAsync(own, open, level, copying, MaxHeldBytes), next).ConfigureAwait(false);

                if (!open[0].IsDone) await Watch(RunElsewhereAsync(own, open), next).ConfigureAwait(false);
                HoldReplies(open);
            }

            if (isWatched)
            {
                await BatchStep.JudgeAsync(plan.Steps).ConfigureAwait(false);
                if (!await late.EndAsync().ConfigureAwait(false))
                {
                    for (; next < plan.Commands.Count; next++) End(plan.Commands[next], RedisErrors.Unknown, began);
                    break;
                }

                await CheckRightsAgainAsync().ConfigureAwait(false);
            }

            reply.BeginMany();
            for (; next < plan.Commands.Count && plan.Commands[next].IsDone; next++)
            {
                bool isWritten = TryReply(plan.Commands[next], began);
                if (isWritten && reply.Unflushed < server.FlushAt) continue;
                if (!isWritten) await ReplyInPiecesAsync(plan.Commands[next], began).ConfigureAwait(false);
                if (reply.Unflushed >= server.FlushAt) await flush().ConfigureAwait(false);
                await CheckRightsAgainAsync().ConfigureAwait(false);
            }

            reply.EndMany();
        }

        // The client got an item that was taken for it. Its later commands have waited, and it may have written newer values.
        if (isBlocking && session.Connection!.RequestAborted.IsCancellationRequested) session.IsEnding = true;
        End();
        if (share.Bytes > 0) share.Become(0);
    }

    /// <summary>Runs the plan's blocking command. It needs no late reply, and the time of its wait does not count as slow.</summary>
    private async ValueTask BlockAsync(long timeout)
    {
        blockingTimeout = null;
        if (reply.Unflushed > 0) await flush().ConfigureAwait(false);
        await BlockedClient.RunAsync(session, plan.Steps[0], timeout).ConfigureAwait(false);
        HoldReplies(plan.Steps);
    }

    private void BeginRound()
    {
        latest = Environment.TickCount64 + (Timeout * 13 / 16); // a little more than the wait for a leader
        isWatched = false;
    }

    /// <summary>Prepares the late replies of the commands from the given one on, if the run has to wait. Returns the run.</summary>
    private ValueTask Watch(ValueTask run, int first)
    {
        if (run.IsCompletedSuccessfully || isWatched) return run;
        isWatched = true;
        if (plan.Commands.Count == 0) plain.AddLateReplies(late);
        for (int i = first; i < plan.Commands.Count; i++)
        {
            PlannedCommand one = plan.Commands[i];
            if (one.Error is { } known) late.Add(known);
            else late.Add(one.Command!, one.Args, mayChange: one.Command!.IsWrite);
        }

        late.Begin();
        server.Watch();
        return run;
    }

    /// <summary>Refuses the remaining steps whose right has ended, if the connection has waited for the client meanwhile (P13).</summary>
    private ValueTask CheckRightsAgainAsync()
    {
        if (session.Connection!.Waits == waits) return default;
        waits = session.Connection.Waits;
        return BatchStep.JudgeAsync(plan.Steps);
    }

    private void End()
    {
        server.Plans.Return(plan);
        plan = None;
    }

    private void End(in PlannedCommand one, string? error, long began)
    {
        session.Ended(one.Command, one.Args, error, server.Requests.Since(began));
        if (one.Step is not { } step) return;
        if (error is null) server.Lookups.Count(one.Command!, one.Args, step.Result);
        if (step.Call is { Watched.Count: > 0 } && (step.Result.HasWatchedChanged || (error is not null && RedisErrors.IsUnknown(error))))
            session.Watch.Break();

        step.Release();
    }

    /// <summary>Writes the reply of a command that was executed or refused.</summary>
    /// <returns>False if the reply is so large that <see cref="ReplyInPiecesAsync"/> must write it.</returns>
    private bool TryReply(in PlannedCommand one, long began)
    {
        int errors = reply.Errors;
        string? error = one.Error ?? one.Step!.Error;
        if (error is not null) reply.Error(RedisErrors.For(one.Command, one.Args, error));
        else if (!IsLarge(one.Step!.Result)) one.Step.WriteReply(reply);
        else return false;
        End(one, error ?? (reply.Errors > errors ? reply.LastError : null), began);
        return true;

        bool IsLarge(in StepEnd end) =>
            end.Value.Length > server.FlushAt && (end.Kind == StepEndKind.Replied || !PackedValue.Is(end.Value.Span));
    }

    /// <summary>Sends a large reply in pieces, so that a slow client needs no copy of it in memory.</summary>
    private async ValueTask ReplyInPiecesAsync(PlannedCommand one, long began)
    {
        StepEnd end = one.Step!.Result;
        if (end.Kind == StepEndKind.Read) reply.BeginBulk(end.Value.Length);
        await session.Connection!.SendAsync(end.Value).ConfigureAwait(false);
        if (end.Kind == StepEndKind.Read) reply.Raw("\r\n"u8);
        End(one, error: null, began);
    }

    /// <summary>Returns the open steps that may run next, and this node's shard; null if there are none.</summary>
    private (IShard Own, List<CommandStep> Open)? ChooseSteps()
    {
        List<CommandStep> open = plan.Steps;
        if (open.Exists(static step => step.IsDone)) open = open.FindAll(static step => !step.IsDone);
        if (open.Count == 0) return null;
        if (server.Shard is not { } own)
        {
            foreach (CommandStep step in open) step.Fail(ProblemTable.NotServing, "the node is starting");
            return null;
        }

        return (own, plan.HasWrites || TryReserveCopies(open.Count) ? open : open.GetRange(0, FewReads));
    }

    /// <summary>Reserves the most that reads can copy. A replica serves all clients before any counts its copies (P10).</summary>
    private bool TryReserveCopies(int reads) => reads <= FewReads || copying.TryGrow((long)reads * MaxCopyBytes);

    /// <summary>Executes open steps at their leaders, or refuses them. At least the first one is done afterwards.</summary>
    private async ValueTask RunElsewhereAsync(IShard own, List<CommandStep> open)
    {
        // Calls end shortly before LateReplies answers all commands. So a silent leader costs only its own commands their outcome.
        long leftMilliseconds = Math.Max(1, latest + (Timeout * 3 / 32) - Environment.TickCount64);
        using var gone = new CancellationTokenSource(TimeSpan.FromMilliseconds(leftMilliseconds));
        bool hasMemory = TryReserve(LeastShare);
        if (hasMemory && MayGoOn()) await server.Runner.RunAsync(own, open, MayGoOn, gone.Token).ConfigureAwait(false);

        // The replies of later commands may fill the memory. They cannot be sent before that of the first one.
        if (hasMemory && !open[0].IsDone && !IsLate)
            await server.Runner.RunAsync(own, [open[0]], () => !IsLate, gone.Token).ConfigureAwait(false);

        if (gone.IsCancellationRequested || !open[0].IsDone)
        {
            // Slots may keep moving, and a leader may stay silent. After the timeout the outcome of the rest would be "unknown".
            foreach (CommandStep step in plan.Steps.Where(static step => !step.IsDone))
            {
                if (step.WaitsBecause is { } why) step.Fail(why.Problem, why.Detail);
                else if (hasMemory) step.Fail(ProblemTable.QueueTimeout, RedisErrors.LateDetail);
                else step.Fail(ProblemTable.Overloaded, "this node is forwarding too many large values at once");
            }
        }
    }

    /// <summary>Reserves memory for the replies until the client has read them (P10). If there is none, drops those of reads.</summary>
    /// <param name="open">The steps that were executed last.</param>
    private void HoldReplies(List<CommandStep> open)
    {
        if (copying.Bytes > 0) copying.Become(0);
        long held = HeldBytes();
        if (share.Bytes > held) share.Become(held);
        if (held <= server.FlushAt || TryReserve(held)) return;

        // The last reads run again when the client has read the replies before them. A read before a write could not (P14).
        for (int i = open.Count - 1; i > 0 && held > server.FlushAt && (open[i].IsRead || !open[i].IsDone); i--)
        {
            held -= open[i].CopiedBytes;
            open[i].Reopen();
        }

        if (open[0].IsRead && open[0].CopiedBytes > server.FlushAt) open[0].End(StepEnd.Error(RedisErrors.TooManyValues));
        share.Become(HeldBytes());
    }

    /// <summary>Returns true if there is time and memory for further steps. Reserves the memory for the replies so far (P10).</summary>
    private bool MayGoOn() => !IsLate && HeldBytes() is var held && held <= MaxHeldBytes && TryReserve(LeastShare + held);

    private bool TryReserve(long bytes)
    {
        if (bytes <= share.Bytes || share.TryGrow(bytes - share.Bytes)) return true;
        server.Clients.MakeRoom(server.Answers);
        return false;
    }

    private long HeldBytes()
    {
        long bytes = 0;
        foreach (CommandStep step in plan.Steps) bytes += step.CopiedBytes;
        return bytes;
    }
}
