using System.Runtime.InteropServices;
using Gache.Cluster.Routing;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Server.Access;
using Gache.Server.Http.Many;
using Gache.Server.Http.Problems;
using Gache.Store.Transactions;

namespace Gache.Server.Redis;

/// <summary>Carries out commands that can be sent as steps, many at once.</summary>
/// <remarks>A stretch of only reads, or of only writes, runs at once. The next stretch begins when it has ended (P14).</remarks>
internal sealed class StepRun : IDisposable
{
    private const int LeastShare = 16 * 1024;

    /// <summary>The reply from a hash or a list of this size takes little time.</summary>
    private const int SmallBytes = 1024;

    /// <summary>A larger reply is written apart, and then sent in pieces.</summary>
    private const int LargeReplyBytes = 1024 * 1024;

    /// <summary>The store copies values up to this size for a read. Larger ones stay in its own memory.</summary>
    private const int MostCopyBytes = 2 * 1024;

    private static readonly StepPlan None = new(0);

    private readonly RedisSession session;
    private readonly RedisServer server;
    private readonly RespWriter reply;
    private readonly LateReplies late;
    private readonly Func<ValueTask> flush;
    private readonly BudgetShare share;
    private readonly BudgetShare copying; // while the replica or the leader reads
    private StepPlan plan = None; // only while there are commands
    private List<RedisStep> stretch = None.Steps; // the steps that may run now
    private int afterStretch; // the index of the first command that must wait for them
    private bool hasMissedLeader; // an earlier stretch has waited in vain, so the others do not wait again
    private long latest; // the time after which no step is sent to another node. Those that this node carries out have a little longer
    private int waits; // how often the connection had waited for the client when the rights were judged again
    private long unpacked; // bytes of hashes and lists that this thread has read for replies

    /// <summary>Creates the run of a connection.</summary>
    /// <param name="session">The connection.</param>
    /// <param name="reply">Writes the replies.</param>
    /// <param name="late">Answers if the steps take too long.</param>
    /// <param name="flush">Sends the written replies.</param>
    public StepRun(RedisSession session, RespWriter reply, LateReplies late, Func<ValueTask> flush)
    {
        (this.session, server, this.reply, this.late, this.flush) = (session, session.Server, reply, late, flush);
        share = new BudgetShare(server.Answers);
        copying = new BudgetShare(server.Running);
    }

    /// <summary>The most bytes of values that wait here for their replies. A command whose values have more is refused (P10).</summary>
    private int MostHeldBytes => server.Settings.MaxReplyBytes;

    /// <summary>The number of reads whose copies need no budget.</summary>
    private int FewReads => server.FlushAt / MostCopyBytes;

    private long Patience => (long)server.Settings.RedisPatience.TotalMilliseconds;

    /// <summary>True if there is something to run.</summary>
    public bool IsPlanned => plan != None;

    /// <summary>True if values that other nodes sent wait for the client to read them.</summary>
    public bool HoldsAnswers => share.Bytes > 0;

    /// <summary>Takes commands until one cannot be sent as steps. Commands that are refused count as steps, because they need only a reply.</summary>
    /// <param name="calls">The commands that have arrived.</param>
    /// <param name="from">The first one.</param>
    /// <returns>The number of commands that were taken.</returns>
    public int Plan(List<RespArgs> calls, int from)
    {
        string? unknown = session.Identify(out Grant grant);
        plan = server.Plans.Get();
        RedisCommand? command = null;
        int at = from;
        for (; at < calls.Count && plan.Steps.Count < ManyLimits.LinesAtOnce; at++)
        {
            RespArgs args = calls[at];
            if (at == from || !args.Span(0).SequenceEqual(calls[at - 1].Span(0))) command = CommandTable.Find(args.Span(0)); // in a pipeline, most have the same name
            string? error = command is null ? MissingCommands.ErrorOf(args)
                : !command.Takes(args.Count) ? RedisErrors.WrongCount(command.Name) : null;
            int first = plan.Steps.Count;
            if (error is null)
            {
                if (command!.Plan is null || session.Queue is not null) break;
                Permit? permit = null;
                error = unknown;
                if (error is null) permit = RedisSession.Judge(grant, command, args, out error);
                if (error is null)
                {
                    plan.Begin(permit!);
                    if (!command.Plan(plan, args)) break;
                    error = plan.Error;
                    if (error is null && server.Settings.MovesRedisClients && !(session.ReadsStale && !command.IsWrite)) error = server.MovedTo(plan.Steps[first].Slot);
                }

                if (error is not null) plan.Steps.RemoveRange(first, plan.Steps.Count - first);
            }

            session.IsQueueBroken |= session.Queue is not null;
            plan.Commands.Add(new PlannedCommand(command, args, first, plan.Steps.Count - first, error));
        }

        if (plan.Commands.Count == 0) End();
        return at - from;
    }

    /// <summary>Carries out the planned commands, and writes their replies.</summary>
    public async ValueTask RunAsync()
    {
        long began = server.Requests.Begin();
        (unpacked, afterStretch, hasMissedLeader) = (0, 0, false);
        for (int next = 0; next < plan.Commands.Count && !session.IsEnding;) // what a client that has gone sent before must not overwrite what it wrote since
        {
            latest = Environment.TickCount64 + Patience / 2;
            ValueTask run = CarryOutAsync(next);
            if (!run.IsCompletedSuccessfully)
            {
                for (int i = next; i < plan.Commands.Count; i++)
                {
                    PlannedCommand one = plan.Commands[i];
                    if (one.Error is { } known) late.Add(known);
                    else late.Add(one.Command!, one.Args, mayChange: i < afterStretch && one.Command!.IsWrite);
                }

                late.Begin();
                server.Watch();
                await run.ConfigureAwait(false);
                await BatchStep.JudgeAsync(plan.Steps).ConfigureAwait(false);
                if (!await late.EndAsync().ConfigureAwait(false))
                {
                    for (; next < plan.Commands.Count; next++) session.Ended(plan.Commands[next].Command, plan.Commands[next].Args, RedisErrors.Unknown, began);
                    foreach (RedisStep step in plan.Steps) step.Release();
                    break;
                }

                await JudgeAgainAsync().ConfigureAwait(false);
            }

            int replied = next;
            reply.BeginMany();
            for (; next < plan.Commands.Count && IsDone(plan.Commands[next]); next++)
            {
                bool isWritten = TryReply(plan.Commands[next], began);
                if (isWritten && reply.Unflushed < server.FlushAt) continue;
                if (!isWritten) await ReplyLongAsync(next, began).ConfigureAwait(false);
                if (reply.Unflushed >= server.FlushAt) await flush().ConfigureAwait(false);
                await JudgeAgainAsync().ConfigureAwait(false);
            }

            reply.EndMany();
            if (next == replied) Refuse(plan.Commands[next]); // the values of this one command exceed the limit
        }

        if (session.Watched.Count > 0) NoteKeys();
        End();
        if (share.Bytes > 0) share.Become(0);
    }

    /// <summary>Returns true if a planned command was refused, and has surely changed nothing.</summary>
    /// <param name="command">The index of the command in the plan.</param>
    public bool IsRefused(int command) =>
        command < plan.Commands.Count && IsDone(plan.Commands[command]) && ErrorOf(plan.Commands[command]) is { } error
            && !RedisErrors.IsUnknown(error);

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (RedisStep step in plan.Steps) step.Release(); // if the connection ended in the middle
        share.Dispose();
        copying.Dispose();
    }

    /// <summary>Refuses the remaining steps whose right has ended, if the client has read replies slowly since the last call (P13).</summary>
    private ValueTask JudgeAgainAsync()
    {
        if (session.Connection!.Waits == waits) return default;
        waits = session.Connection.Waits;
        return BatchStep.JudgeAsync(plan.Steps);
    }

    private void End()
    {
        server.Plans.Return(plan);
        (plan, stretch) = (None, None.Steps);
    }

    private bool IsDone(in PlannedCommand one)
    {
        for (int i = one.First; i < one.First + one.Count; i++)
            if (!plan.Steps[i].IsDone) return false;

        return true;
    }

    private string? ErrorOf(in PlannedCommand one)
    {
        string? error = one.Error;
        int refused = 0;
        for (int i = one.First; i < one.First + one.Count; i++)
        {
            // If there are several errors, the client must get the one that says that the command may have had an effect.
            if (plan.Steps[i].Error is not { } own) continue;
            refused++;
            if (error is null || RedisErrors.IsUnknown(own)) error = own;
        }

        bool isInPart = refused > 0 && refused < one.Count && one.Command!.IsWrite && !RedisErrors.IsUnknown(error!);
        return isInPart ? $"{RedisErrors.Unknown} (it was carried out for some of the keys; for others: {error})" : error;
    }

    /// <summary>Tells the session which keys exist or existed, because the client may watch them.</summary>
    private void NoteKeys()
    {
        foreach (PlannedCommand one in plan.Commands)
        {
            for (int i = one.First; i < one.First + one.Count; i++)
            {
                RedisStep step = plan.Steps[i];
                if (step.Removals is { } removals)
                {
                    for (int at = 0; at < removals.Count; at++)
                        if (removals[at].Existed) session.Met(one.Args[1 + ((i - one.First) * TxnCommand.MaxOperations) + at]);

                    continue;
                }

                if (!step.HasMetKey) continue;
                if (!step.Key.IsEmpty) session.Met(step.Key);
                else for (int at = one.Command!.Keys.First; at < one.Command.Keys.End(one.Args.Count); at += one.Command.Keys.Step) session.Met(one.Args[at]);
            }
        }
    }

    private long BytesOf(in PlannedCommand one)
    {
        long bytes = 0;
        for (int i = one.First; i < one.First + one.Count; i++) bytes += plan.Steps[i].Trim();
        return bytes;
    }

    /// <summary>Writes the reply of a command that was carried out or refused.</summary>
    /// <returns>False if the reply takes long, so that <see cref="ReplyLongAsync"/> must write it.</returns>
    private bool TryReply(in PlannedCommand one, long began)
    {
        long bytes = BytesOf(one);
        string? error = ErrorOf(one);
        if (error is null && bytes > SmallBytes && TakesLong(one, bytes)) return false;
        Reply(reply, one, bytes, error, began);
        return true;
    }

    /// <summary>Returns true if the reply is a large value, or if it comes from large hashes or lists.</summary>
    private bool TakesLong(in PlannedCommand one, long bytes)
    {
        for (int i = one.First; i < one.First + one.Count; i++)
            if (PackedItems.MayBe(plan.Steps[i].Result.Value.Span)) unpacked += plan.Steps[i].Result.Value.Length;

        return unpacked > server.FlushAt || bytes > (one.Command!.Name == "GET" ? server.FlushAt : LargeReplyBytes);
    }

    private void Reply(RespWriter to, in PlannedCommand one, long bytes, string? error, long began)
    {
        error ??= session.Connection!.TakeRoom(bytes);
        if (error is not null) to.Error(RedisErrors.For(one.Command, one.Args, error));
        else error = WriteReply(to, one);
        End(one, error, began);
    }

    private string? WriteReply(RespWriter to, in PlannedCommand one)
    {
        int errors = to.Errors;
        one.Command!.Reply!(to, CollectionsMarshal.AsSpan(plan.Steps).Slice(one.First, one.Count), one.Args);
        return to.Errors > errors ? to.LastError : null;
    }

    private void End(in PlannedCommand one, string? error, long began)
    {
        session.Ended(one.Command, one.Args, error, began);
        for (int i = one.First; i < one.First + one.Count; i++) plan.Steps[i].Release();
    }

    /// <summary>
    /// Writes a reply that takes long. Large hashes and lists are read on the thread pool, and large replies are put together there, because this thread may
    /// give the answers of a replica. A large value is sent in pieces, so that a slow client needs no copy of it in memory.
    /// </summary>
    private async ValueTask ReplyLongAsync(int command, long began)
    {
        if (unpacked > server.FlushAt)
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            unpacked = 0;
        }

        PlannedCommand one = plan.Commands[command];
        ReadOnlyMemory<byte> value = plan.Steps[one.First].Result.Value;
        if (one.Command!.Name != "GET" || value.Length <= server.FlushAt || PackedItems.Is(value.Span))
        {
            long bytes = BytesOf(one);
            string? error = session.Connection!.TakeRoom(bytes);
            if (error is not null || bytes <= LargeReplyBytes)
            {
                Reply(reply, one, bytes, error, began);
                return;
            }

            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            var written = one.Count == 1 ? new ByteWriter() : new ByteWriter((int)bytes + (32 * one.Count) + 64); // the reply has all values, unless it is a part of one
            Reply(new RespWriter(written) { IsVersion3 = reply.IsVersion3 }, one, bytes, error: null, began);
            if (share.Bytes > 0) share.Become(LeastShare + HeldBytes()); // only the copy is left of these values, and it has its own share
            await session.Connection.SendAsync(written.WrittenMemory).ConfigureAwait(false);
            return;
        }

        reply.BeginBulk(value.Length);
        await session.Connection!.SendAsync(value).ConfigureAwait(false);
        reply.Raw("\r\n"u8);
        End(plan.Commands[command], error: null, began);
    }

    /// <summary>Refuses a command that waits while the values of other commands use all memory.</summary>
    private void Refuse(in PlannedCommand one)
    {
        bool isTooLarge = BytesOf(one) > MostHeldBytes;
        for (int i = one.First; i < one.First + one.Count; i++)
        {
            if (plan.Steps[i].IsDone) continue;
            if (isTooLarge) plan.Steps[i].Fail(ProblemTable.AnswerTooLarge, $"the values have more than {MostHeldBytes} bytes together: ask for fewer keys at once");
            else plan.Steps[i].Fail(ProblemTable.QueueTimeout, "this node holds too many large values at once; nothing was changed");
        }
    }

    /// <summary>Carries out open steps, or refuses them.</summary>
    /// <param name="first">The first command that has no reply yet. At least its steps are carried out or refused.</param>
    private ValueTask CarryOutAsync(int first)
    {
        if (first >= afterStretch) BeginStretch(first);
        if (stretch.TrueForAll(static step => step.IsDone)) return default;
        if (server.Shard is { } own) return LevelHere(own) is { } level ? RunHereAsync(own, level, first) : RunElsewhereAsync(own, first);
        foreach (RedisStep step in plan.Steps) step.Fail(ProblemTable.NotServing, "the node is starting");
        return default;
    }

    /// <summary>Finds the commands from this one on that all read, or all write.</summary>
    private void BeginStretch(int first)
    {
        (stretch, afterStretch) = (plan.Steps, plan.Commands.Count);
        if (!plan.HasReads || !plan.HasWrites) return;
        if (Planted.IsInFlow(PlantedFault.ReadsBesideWrites) && !plan.Steps.Exists(static step => step.IsJoined)) return;
        int from = plan.Commands[first].First, until = from;
        while (until < plan.Steps.Count && plan.Steps[until].IsRead == plan.Steps[from].IsRead) until++;
        stretch = plan.Steps.GetRange(from, until - from);
        afterStretch = first + 1;
        while (afterStretch < plan.Commands.Count && plan.Commands[afterStretch].First < until) afterStretch++;
    }

    private async ValueTask RunElsewhereAsync(IShard own, int first)
    {
        if (share.Bytes == 0 && !share.TryGrow(LeastShare))
        {
            server.Router.Clients.MakeRoom(server.Answers);
            foreach (RedisStep step in stretch)
                if (!step.IsDone) step.Fail(ProblemTable.Overloaded, "this node is forwarding too many large values at once");

            return;
        }

        // It may be late already, because the wait here was long. If the values of later commands fill the memory, the first command is carried out alone.
        PlannedCommand one = plan.Commands[first];
        bool hasGivenUp = MayGoOn() && await PassOnAsync(own, stretch, MayGoOn).ConfigureAwait(false);
        if (!IsDone(one) && MayGoOnAlone(one))
            await PassOnAsync(own, plan.Steps.GetRange(one.First, one.Count), () => MayGoOnAlone(one)).ConfigureAwait(false);

        hasMissedLeader |= afterStretch < plan.Commands.Count && stretch.Exists(static step => RedisErrors.IsClusterDown(step.Error));
        if (hasGivenUp || (IsLate && !IsDone(one)))
        {
            // Slots may keep moving for long, and a leader may stay silent. Answer the remaining commands with "not done" in time, because after the timeout
            // their outcome would be "unknown".
            foreach (RedisStep step in plan.Steps)
                if (!step.IsDone) step.Fail(ProblemTable.QueueTimeout, "the node did not get to this command in time; nothing was changed");
        }

        share.Become(LeastShare + HeldBytes());
    }

    /// <summary>
    /// Sends the steps to their leaders, as many at once as fit into one call. Stops if a step stays open, because later steps must
    /// follow it.
    /// </summary>
    /// <returns>True if a call was given up, because a leader did not answer in time.</returns>
    private async ValueTask<bool> PassOnAsync(IShard own, List<RedisStep> steps, Func<bool> mayGoOn)
    {
        // Calls end shortly before LateReplies answers all commands. So if one leader does not answer, only its own commands have an unknown outcome.
        using var gone = new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Max(1, latest + (Patience * 3 / 8) - Environment.TickCount64)));
        var part = new List<RedisStep>();
        for (int next = 0; next < steps.Count;)
        {
            part.Clear();
            int most = Math.Min(steps.Count - next, ManyLimits.LinesAtOnce);
            if (steps[next].IsRead && !TryReserveCopies(most)) most = FewReads;
            for (int bytes = 0; next < steps.Count; next++)
            {
                if (!steps[next].IsJoined && (part.Count >= most || bytes >= ManyLimits.BytesAtOnce)) break;
                if (steps[next].IsDone) continue;
                part.Add(steps[next]);
                bytes += steps[next].Bytes;
            }

            await server.Batch.RunAsync(own, part, mayGoOn, waitsForLeaders: !hasMissedLeader, gone.Token).ConfigureAwait(false);
            if (copying.Bytes > 0) copying.Become(0);
            if (part.Exists(static step => !step.IsDone) || !mayGoOn()) break;
        }

        return gone.IsCancellationRequested;
    }

    private bool IsLate => Environment.TickCount64 > latest;

    /// <summary>Returns true if there is time and memory for further steps. The memory for the values that have arrived is reserved here (P10).</summary>
    private bool MayGoOn()
    {
        long held = HeldBytes();
        return !IsLate && held <= MostHeldBytes && HasRoom(held);
    }

    /// <summary>Returns true if a command that is carried out alone may go on. The values of others do not count for its limit, and small values need no free memory.</summary>
    private bool MayGoOnAlone(in PlannedCommand one)
    {
        long bytes = BytesOf(one);
        return !IsLate && bytes <= MostHeldBytes && (bytes <= server.FlushAt || HasRoom(HeldBytes()));
    }

    private bool HasRoom(long held)
    {
        held += LeastShare;
        if (held <= share.Bytes || share.TryGrow(held - share.Bytes)) return true;
        server.Router.Clients.MakeRoom(server.Answers);
        return false;
    }

    private long HeldBytes() => stretch.Sum(static step => (long)step.Trim());

    /// <summary>Returns the end of a group of this many steps. Joined reads stay in one group.</summary>
    private static int EndOfGroup(List<RedisStep> steps, int from, int count)
    {
        int until = Math.Min(from + count, steps.Count);
        while (until < steps.Count && steps[until].IsJoined) until++;
        return until;
    }

    /// <summary>Reserves the most that reads can copy: a replica serves all clients before any counts its copies (P10).</summary>
    private bool TryReserveCopies(int reads) => reads <= FewReads || copying.TryGrow((long)reads * MostCopyBytes);

    /// <summary>
    /// Reserves memory for the small values that were read here, which are copies (P10). If the budget is full, keeps only the first ones. The others are
    /// read again when the client has read these.
    /// </summary>
    private bool HasRoomForCopies(List<RedisStep> steps, long copied)
    {
        if (session.Connection!.TakeRoom(copied) is null) return true;
        long kept = 0;
        StepsHere.ReopenFrom(steps, steps.FindIndex(step => (kept += step.CopiedBytes) > server.FlushAt));
        return false;
    }

    /// <summary>
    /// Returns the level at which this node itself can carry out all open steps at once: if it leads their shard, and all of them read or all write.
    /// Returns null if they must be forwarded, or must wait for each other.
    /// </summary>
    private ReadLevel? LevelHere(IShard own)
    {
        bool isLeader = own.Status.Role == ReplicaRole.Leader;
        if (!isLeader && (!session.ReadsStale || plan.HasWrites)) return null;
        bool? isRead = null;
        foreach (RedisStep step in stretch)
        {
            if (step.IsDone) continue;
            isRead ??= step.IsRead;
            if (step.IsRead != isRead || server.Router.Find(step.Slot, isStaleRead: !isLeader).Kind != RouteKind.Here) return null;
        }

        return isLeader ? ReadLevel.Linearizable : ReadLevel.Stale;
    }

    /// <summary>
    /// Carries out the open steps here, in groups that are small enough not to delay other clients. Steps that this node cannot carry out after all go
    /// elsewhere. Some stay open if the client must first read the values that wait here.
    /// </summary>
    private async ValueTask RunHereAsync(IShard own, ReadLevel level, int first)
    {
        bool areAllOpen = !stretch.Exists(static step => step.IsDone);
        List<RedisStep> steps = areAllOpen ? stretch : stretch.FindAll(static step => !step.IsDone);
        long held = areAllOpen ? 0 : HeldBytes(), copied = 0;
        int counted = 0; // steps in `copied`
        for (int from = 0, until; from < steps.Count; from = until)
        {
            if (held > MostHeldBytes || (from > 0 && (Environment.TickCount64 > latest + Patience / 4 || !await steps[from].Permit.HoldsAsync().ConfigureAwait(false))))
            {
                await RunElsewhereAsync(own, first).ConfigureAwait(false); // judges each step, and refuses it if it is late. If values fill the memory, carries out the first command alone
                return;
            }

            until = EndOfGroup(steps, from, ManyLimits.LinesAtOnce);
            if (steps[from].IsRead && !TryReserveCopies(until - from)) until = EndOfGroup(steps, from, FewReads);
            List<RedisStep> part = until - from == steps.Count ? steps : steps.GetRange(from, until - from);
            bool isAnyOpen;
            if (part is [{ IsRead: true } one]) isAnyOpen = !StepsHere.TryEnd(one, await own.ReadAsync(one.Permit, one.Key, level).ConfigureAwait(false));
            else if (part[0].IsRead)
            {
                held = await StepsHere.ReadAsync(own, plan.Reads, part, level, held, MostHeldBytes, copying).ConfigureAwait(false);
                if (copying.Bytes > 0) copying.Become(0);
                if (held > MostHeldBytes)
                {
                    if (!IsDone(plan.Commands[first])) await RunElsewhereAsync(own, first).ConfigureAwait(false); // the values of later commands fill the memory
                    return;
                }

                if (held > server.FlushAt)
                {
                    for (; counted < from + part.Count; counted++) copied += steps[counted].CopiedBytes;
                    if (!HasRoomForCopies(steps, copied)) return;
                }

                isAnyOpen = part.Exists(static step => !step.IsDone);
            }
            else
            {
                // Answers come in the order of the log. So after the wait for the last write the others are there, too.
                if (plan.Writes.Length < part.Count) plan.Writes = new ValueTask<WriteAnswer>[Math.Max(16, part.Count)];
                ValueTask<WriteAnswer>[] writes = plan.Writes;
                StepsHere.BeginWrites(own, writes, part);
                StepEnd[]? refused = null;
                for (int i = part.Count - 1; i >= 0; i--)
                {
                    var end = StepEnd.Of(await writes[i].ConfigureAwait(false));
                    if (end.Kind == StepEndKind.Written) part[i].End(end);
                    else (refused ??= new StepEnd[part.Count])[i] = end;
                }

                isAnyOpen = refused is not null && !StepsHere.TrySettle(part, refused);
            }

            if (!isAnyOpen) continue;
            await RunElsewhereAsync(own, first).ConfigureAwait(false);
            return;
        }
    }
}
