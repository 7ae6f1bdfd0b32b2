using Gache.Commands;
using Gache.Replication.Waiting;
using Gache.Store.Effects;
using Gache.Store.Paging;

namespace Gache.Node.Commands.Blocked;

/// <summary>A blocking command as the leader's replica sees it.</summary>
internal sealed class CommandWait : ItemWait
{
    private const int BytesOfArgument = 8; // its place in the command

    private readonly Invocation command;
    private readonly AwaitedItems items;
    private readonly CommandParts parts;
    private CommandContext? context; // one for all keys

    private CommandWait(CommandCall call, RespArgs args, AwaitedItems items, CommandParts parts)
        : base(call.Options.Arrival, items.KeyIndexes.Count, call.Bytes + ((long)args.Count * BytesOfArgument)) =>
        (command, this.items, this.parts) = (call.Commands[0] with { Args = args }, items, parts);

    /// <summary>Returns true if a call is a single command that may wait.</summary>
    public static bool IsBlocking(CommandCall call) =>
        call is { IsTransaction: false, Commands: [({ Blocking: { } blocking }, var args)] } && blocking.TimeoutOf(args) is not null;

    /// <summary>Returns the wait of a call; null if it is no single command that waits for keys.</summary>
    /// <param name="call">The call.</param>
    /// <param name="parts">Logs faults.</param>
    /// <param name="isQueued">True to copy the arguments. A line may use them after their connection has reused its buffer.</param>
    public static CommandWait? Of(CommandCall call, CommandParts parts, bool isQueued)
    {
        if (!IsBlocking(call)) return null;
        (CommandRow row, RespArgs args) = call.Commands[0];
        if (isQueued) args = args.Keep();
        return row.Keys.In(args) is { Count: > 0 } keys ? new CommandWait(call, args, row.Blocking!.ItemsOf(args, keys), parts) : null;
    }

    /// <inheritdoc/>
    public override AwaitedKey KeyAt(int index) => new(command.KeyAt(items.KeyIndexes[index]), items.QuestionOf(items.KeyIndexes[index]));

    /// <inheritdoc/>
    public override long Available(AppliedKeys applied, int index)
    {
        if (context?.Stored != applied)
            context = new CommandContext(applied, ReplyBuffer.Unbudgeted(applied, 0)) { Keys = new(applied, command.Database) };

        try
        {
            return items.Available(context, items.KeyIndexes[index]);
        }
        catch (Exception fault) when (fault is not (Primitives.InvariantBrokenException or ColdDataException or ScratchFailedException))
        {
            if (!applied.IsRefused) parts.Failed(fault);
            return 0; // the wait ends in time, and its try tells the client
        }
    }
}
