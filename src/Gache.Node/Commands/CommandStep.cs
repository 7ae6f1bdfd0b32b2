using Gache.Commands;
using Gache.Commands.Types;
using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Node.Steps;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store;

namespace Gache.Node.Commands;

/// <summary>One command or transaction of a Redis client, from its arrival to its reply. Its owner can use it again.</summary>
/// <remarks>A single command needs no <see cref="CommandCall"/> while it may still take the shortcut for plain commands.</remarks>
internal sealed class CommandStep : BatchStep
{
    private ReadAnswer held;

    /// <summary>The command; the default for a transaction.</summary>
    public Invocation Command { get; private set; }

    /// <summary>The options of the client's connection and node.</summary>
    public CallOptions Options { get; private set; }

    /// <summary>The call; null until <see cref="MakeCall"/>.</summary>
    public CommandCall? Call => Step.Call;

    /// <inheritdoc/>
    public override bool KeepsOrderInShard => true;

    /// <summary>The error with which the step ended; null if it has another reply, or if a shortcut has yet to write it.</summary>
    public string? Error => Failure is { } failure ? RedisErrors.Of(failure)
        : Result.Kind == StepEndKind.Replied ? Replies.ErrorOf(Result.Value.Span)
        : null;

    /// <summary>The bytes of the reply, or of a value that was read if it is a copy and not the store's own memory.</summary>
    public int CopiedBytes => held.MustDispose ? 0 : Result.Value.Length;

    /// <inheritdoc/>
    protected override Rights Needs
    {
        get
        {
            if (Call is not { } call) return (Rights)Command.Row.AccessWith(Command.Args);
            KeyAccess access = call.Watched.Count > 0 && call.IsTransaction ? KeyAccess.Read : KeyAccess.None;
            foreach ((CommandRow row, RespArgs args) in call.Commands) access |= row.AccessWith(args);
            return (Rights)access;
        }
    }

    /// <summary>Makes this the step of a single command.</summary>
    /// <param name="permit">The permit for the command.</param>
    /// <param name="command">The command.</param>
    /// <param name="options">The options of its connection.</param>
    /// <param name="watched">The watched keys among the command's keys; null for none.</param>
    public CommandStep Begin(Permit permit, in Invocation command, in CallOptions options, WatchedKey[]? watched = null)
    {
        // Such a step has no key for which its permit could be renewed. So it ends if any of the rights that it carries does (P13).
        KeyIndexes keys = command.Row.Keys.In(command.Args);
        if (command.Row.ReachOf is not null || keys.Count == 0)
            return Begin(permit, new CommandCall([command], watched) { Options = options });

        (Command, Options) = (command, options);
        ReadOnlyMemory<byte> key = command.Args[keys.First];
        Begin(new Step(permit, null, keys.Count == 1 ? key : default), Databases.SlotOf(command.Database, key));
        if (command.Database != 0 || watched is not null) MakeCall(watched);
        return this;
    }

    /// <summary>Makes this the step of a call.</summary>
    public CommandStep Begin(Permit permit, CommandCall call, bool isPart = false)
    {
        (Command, Options) = (call.IsTransaction ? default : call.Commands[0], call.Options);
        Begin(new Step(permit, null, default) { Call = call, IsPart = isPart }, call.Slot);
        return this;
    }

    /// <summary>Gives an open step its call, unless it has one. It then takes no shortcut.</summary>
    /// <param name="watched">The watched keys among the command's keys; null for none.</param>
    public void MakeCall(WatchedKey[]? watched = null)
    {
        if (Call is null) Begin(Step with { Call = new CommandCall([Command], watched) { Options = Options } }, Slot);
    }

    /// <summary>Opens the step of a blocking command again, for another call. The call must need no other rights.</summary>
    public void Retry(CommandCall call)
    {
        (Command, Options) = (call.Commands[0], call.Options);
        Begin(Step with { Call = call }, call.Slot);
    }

    /// <summary>Replaces the result of the step, also a failure.</summary>
    public void EndWith(StepEnd end)
    {
        Problem = null;
        End(end);
    }

    /// <summary>Ends a plain read. The value stays in the store's memory until <see cref="Release"/>.</summary>
    public void End(in ReadAnswer read)
    {
        if (read.MustDispose) held = read;
        End(new StepEnd(StepEndKind.Read, new WriteAnswer(null, read.Revision, read.IsFound), read.Value) { Collection = read.Collection });
    }

    /// <summary>Writes the reply of a step that has no <see cref="Error"/>.</summary>
    public void WriteReply(RespWriter reply)
    {
        if (Result.Kind == StepEndKind.Replied) reply.Raw(Result.Value.Span);
        else if (Result.Collection is not null) reply.Error(CommandErrors.WrongType);
        else if (Result.Kind == StepEndKind.Read) StringCommands.ReplyToGet(reply, Result.Answer.Existed, Result.Value.Span);
        else ReplyToWrite(Command.Row, Result.Answer, reply);
    }

    /// <summary>Writes the reply to a plain write.</summary>
    public static void ReplyToWrite(CommandRow command, in WriteAnswer answer, RespWriter reply) =>
        command.Plain!.Reply(reply, new ApplyResult(answer.Status, answer.Revision, answer.Existed, answer.Number));

    /// <summary>Refuses an open step whose time is over.</summary>
    public void FailAsLate() => Fail(WaitsBecause?.Problem ?? ProblemTable.QueueTimeout, WaitsBecause?.Detail ?? RedisErrors.LateDetail);

    /// <summary>Releases the value or the reply, because it was sent to the client.</summary>
    public void Release()
    {
        if (held.MustDispose)
        {
            held.Dispose();
            held = default;
        }

        if (!Result.Value.IsEmpty) Result = Result with { Value = default };
    }

    /// <summary>Forgets the result of a read, so that it is executed again.</summary>
    public void Reopen()
    {
        Release();
        (Problem, Result, IsDone) = (null, default, false);
    }

    /// <summary>Forgets the command and its result, so that the object keeps no memory.</summary>
    public void Forget()
    {
        Release();
        Command = default;
        Begin(default(Step), 0);
    }
}
