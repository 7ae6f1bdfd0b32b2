using Gache.Commands;
using Gache.Replication.Waiting;
using Gache.Store.Effects;

namespace Gache.Node.Commands.Blocked;

/// <summary>A blocking command as the leader's replica sees it.</summary>
internal sealed class CommandWait : ItemWait
{
    private readonly Invocation command;
    private readonly int[] indexes;
    private readonly CommandParts parts;

    private CommandWait(CommandCall call, int[] indexes, CommandParts parts)
        : base(call.Options.Arrival, Array.ConvertAll(indexes, at => KeyOf(call.Commands[0], at)), call.Bytes) =>
        (command, this.indexes, this.parts) = (call.Commands[0], indexes, parts);

    /// <summary>Returns the wait of a call; null if it is no single command that waits for keys.</summary>
    public static CommandWait? Of(CommandCall call, CommandParts parts)
    {
        if (call is not { IsTransaction: false, Commands: [({ Blocking: { } blocking } row, var args)] }) return null;
        if (blocking.TimeoutOf(args) is null) return null;
        List<int> indexes = [];
        foreach (int at in row.Keys.In(args))
            if (indexes.Count == 0 || !blocking.IsForFirstKey) indexes.Add(at);

        return indexes.Count == 0 ? null : new CommandWait(call, [.. indexes], parts);
    }

    /// <inheritdoc/>
    public override long Available(AppliedKeys applied, int index)
    {
        var context = new CommandContext(applied, ReplyBuffer.Unbudgeted(applied, 0)) { Keys = new(applied, command.Database) };
        try
        {
            return command.Row.Blocking!.Available(context, command.Args, indexes[index]);
        }
        catch (Exception fault) when (fault is not Primitives.InvariantBrokenException)
        {
            if (!applied.IsRefused) parts.Failed(fault);
            return 0; // the wait ends in time, and its try tells the client
        }
    }

    private static AwaitedKey KeyOf(in Invocation command, int at) =>
        new(command.KeyAt(at), command.Row.Blocking!.QuestionOf(command.Args, at));
}
