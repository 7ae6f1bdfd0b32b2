using System.Globalization;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Commands.Types;

/// <summary>One shard's part of <c>FLUSHDB</c> or <c>FLUSHALL</c>. Only nodes send it, and always alone.</summary>
/// <remarks>Its argument is a <see cref="DatabaseFlush"/>. The reply has the shard's part, and the number of removed keys.</remarks>
public static class ShardFlushCommand
{
    /// <summary>The row.</summary>
    internal static CommandRow Row { get; } = new("FLUSH.SHARD", CommandGroup.Keys, "", 2, "")
    {
        Access = KeyAccess.Write, ReachOf = static _ => Reach.Shard, Run = Flush,
        SlotWithoutKeys = static args => DatabaseFlush.Parse(args.Span(1))?.Slots.Slots.First() ?? -1,
    };

    /// <summary>Returns the command for the shard of a flush's first slot.</summary>
    public static Invocation Of(DatabaseFlush flush) => new(Row, RespArgs.Of("FLUSH.SHARD"u8.ToArray(), flush.Encode()));

    /// <summary>Returns the slots of a reply, and the number of their removed keys; null if they must be removed in slices.</summary>
    public static (SlotSet Slots, long? Removed) ReadReply(ReadOnlyMemory<byte> reply)
    {
        RespArgs parts = Replies.ToArgs(reply);
        return (DatabaseFlush.Parse(parts.Span(0))!.Slots, Numbers.TryParse(parts.Span(1), out long removed) ? removed : null);
    }

    private static void Flush(CommandContext context, in RespArgs args)
    {
        bool isDone = ((Rehearsal)context.Stored).TryFlush(DatabaseFlush.Parse(args.Span(1))!, out DatabaseFlush own, out long keys);
        context.Reply.Array(2);
        context.Reply.Bulk(own.Encode().Span);
        context.Reply.Bulk(isDone ? keys.ToString(CultureInfo.InvariantCulture) : "left");
    }
}
