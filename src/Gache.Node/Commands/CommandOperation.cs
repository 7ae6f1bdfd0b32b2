using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Commands.Types;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Commands.FlowControl;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store;

namespace Gache.Node.Commands;

/// <summary>One command or transaction of a Redis client, from its arrival to its reply. Its owner can use it again.</summary>
internal sealed class CommandOperation() : ShardOperation(null!, null, default)
{
    private ReadAnswer held;
    private CommandCall? own; // of a single command, as it has arrived

    /// <summary>The command; the default for a transaction.</summary>
    public Invocation Command => Call is { IsTransaction: false } call ? call.Commands[0] : default;

    /// <inheritdoc/>
    /// <remarks>Without a key the permit cannot be renewed. The operation then ends with any of the rights that it carries (P13).</remarks>
    public override ReadOnlyMemory<byte> Key =>
        own?.Commands[0] is ({ ReachOf: null } row, var args) && row.Keys.In(args) is { Count: 1 } keys ? args[keys.First] : default;

    /// <summary>The options of the client's connection and node.</summary>
    public CallOptions Options => Call!.Options;

    /// <summary>The deadline of its session; null if it has no session.</summary>
    public CommandDeadline? Deadline { get; set; }

    /// <summary>The turns of its session; null if it has none, and for a search, whose slices alternate at the replica (P18).</summary>
    public ClientTurns? Turns => SearchPart.IsCommand(Command.Row) ? null : Deadline?.Turns;

    /// <summary>The turn that the runner holds for its request at this node's shard. An attempt at that shard's leader uses it.</summary>
    public Turn Turn { get; set; }

    /// <summary>True if another node has sent the whole result, so that no budget of this node has counted it.</summary>
    public bool WasForwarded { get; set; }

    /// <summary>True if this node's replica has found the call too long for its step. The next try is a long request.</summary>
    public bool MustRunLong { get; set; }

    /// <summary>The leaders that got the call as a long request, and may have died of it. Null before its first long request.</summary>
    public List<LostLeader>? LostLeaders { get; set; }

    /// <summary>True for a try of a blocking command that the leader may hold until older commands have tried.</summary>
    public bool MayBeHeld { get; set; }

    /// <inheritdoc/>
    public override bool KeepsOrderInShard => true;

    /// <summary>The error with which the operation ended; null if it has another reply, or if a shortcut has yet to write it.</summary>
    public RespError? Error => Failure is { } failure ? RedisErrors.Of(failure) : Result.ReplyError;

    /// <summary>True if the operation surely had no effect, and may succeed in a moment.</summary>
    public bool IsRefusedForNow => Failure is { Problem.Status: 429 or 503 } && !HasLostRight;

    /// <summary>The bytes of the reply, or of a value that was read if it is a copy and not the store's own memory.</summary>
    public int CopiedBytes => held.MustDispose ? 0 : Result.Value.Length;

    /// <summary>True if the call of <see cref="BeginCommand"/> has its reply. A request that has failed may still refer to it.</summary>
    public bool HasFinishedItsCall => Result.Kind == ShardResultKind.Replied && Call == own;

    /// <inheritdoc/>
    protected override Rights Needs
    {
        get
        {
            CommandCall call = Call!;
            KeyAccess access = call.Watched.Length > 0 && call.IsTransaction ? KeyAccess.Read : KeyAccess.None;
            foreach ((CommandRow row, RespArgs args) in call.Commands) access |= row.AccessWith(args);
            return (Rights)access;
        }
    }

    /// <summary>Defers the calls that a leader has handed back, and lets those that a busy shard has refused try again.</summary>
    /// <returns>The index of the first call that was handed back, or the number of results if there is none.</returns>
    public static int DeferHandedBack(IReadOnlyList<ShardOperation> operations, Span<ShardResult> ends, out ShardResult reason)
    {
        (int first, reason) = (ends.Length, default);
        for (int i = ends.Length - 1; i >= 0; i--)
        {
            if (ends[i].Kind == ShardResultKind.Replied) continue;
            var operation = (CommandOperation)operations[i];
            operation.MustRunLong = ends[i].Kind == ShardResultKind.MustRunLong;
            if (ends[i].IsHandedBack) (first, reason, ends[i]) = (i, ends[i], default);
            else ends[i] = operation.RetryIfBusy(ends[i]);
        }

        return first;
    }

    /// <summary>Does <see cref="CommandDeadline.RetryIfBusy"/>, and notes whether the next try must wait for memory.</summary>
    public ShardResult RetryIfBusy(in ShardResult end)
    {
        ShardResult next = end.HasNewTimeout || Deadline is null ? end : Deadline.RetryIfBusy(end);
        if (!next.HasNewTimeout || !next.IsOverloaded) return next;

        // A part of a split write cannot give up, because the other parts may have changed keys.
        (WaitsBecause, LacksMemory) = (Declined.Of(next.Answer.Refusal!), next.FoundNoMemory && Turns is not null && (IsRead || !IsPart));
        return next;
    }

    /// <summary>Makes a new or forgotten object the operation of a single command.</summary>
    public CommandOperation Begin(Permit permit, in Invocation command, in CallOptions options) =>
        BeginCommand(permit, new CommandCall([command]) { Options = options });

    /// <summary>Does the same, given that command's call. Only such an operation has a <see cref="Key"/> to renew its permit.</summary>
    public CommandOperation BeginCommand(Permit permit, CommandCall call) => Begin(permit, own = call);

    /// <summary>Makes a new or forgotten object the operation of a call.</summary>
    public CommandOperation Begin(Permit permit, CommandCall call)
    {
        (Permit, Call, Slot) = (permit, call, call.Slot);
        return this;
    }

    /// <summary>Opens the operation again, for another call. The call must need no other rights.</summary>
    public void Retry(CommandCall call)
    {
        Reopen();
        (Call, Slot) = (call, call.Slot);
    }

    /// <summary>Ends a plain read. The value stays in the store's memory until <see cref="Release"/>.</summary>
    public void End(in ReadAnswer read)
    {
        if (read.MustDispose) held = read;
        End(new ShardResult(ShardResultKind.Read, new(null, read.Revision, read.IsFound), read.Value) { Collection = read.Collection });
    }

    /// <summary>Copies a value of <c>--overflow</c> out of the store. A slow client must not keep a backlog in memory (P10).</summary>
    public void CopyIfListed()
    {
        if (!held.MayLeaveMemory) return;
        ReplaceValue(Result.Value.ToArray());
        held.Dispose();
        held = default;
    }

    /// <summary>Writes the reply of an operation that has no <see cref="Error"/>.</summary>
    public void WriteReply(RespWriter reply)
    {
        if (Result.Kind == ShardResultKind.Replied) reply.Raw(Result.Value.Span);
        else WritePlainReply(reply);
    }

    /// <summary>Writes the reply to a plain write.</summary>
    public static void ReplyToWrite(CommandRow command, in WriteAnswer answer, RespWriter reply) =>
        command.Plain!.Reply(reply, new ApplyResult(answer.Status, answer.Revision, answer.Existed, answer.Number));

    /// <summary>Refuses an open operation whose time is over.</summary>
    public void FailAsLate() => Fail(WaitsBecause ?? new(ProblemTable.QueueTimeout, RedisErrors.LateDetail));

    /// <summary>Releases the value or the reply, because it was sent to the client.</summary>
    public void Release()
    {
        if (held.MustDispose)
        {
            held.Dispose();
            held = default;
        }

        ReplaceValue(default);
    }

    /// <inheritdoc/>
    public override void Reopen()
    {
        Release();
        base.Reopen();
        (MustRunLong, MayBeHeld, WasForwarded) = (false, false, false);
    }

    /// <summary>Forgets the command and its result, so that the object keeps no memory.</summary>
    public void Forget()
    {
        Reopen();
        (Permit, Call, own, Deadline, Turn) = (null!, null, null, null, default);
    }

    /// <inheritdoc/>
    protected override Permit? RenewPermit() =>
        base.RenewPermit() ?? (Command.Row is { Blocking: not null } row ? Grant.Renew(Permit, row, Command.Args) : null);

    private void WritePlainReply(RespWriter reply)
    {
        if (Result.Collection is not null) reply.Error(CommandErrors.WrongType);
        else if (Result.Kind == ShardResultKind.Read) StringCommands.ReplyToGet(reply, Result.Answer.Existed, Result.Value.Span);
        else ReplyToWrite(Command.Row, Result.Answer, reply);
    }
}
