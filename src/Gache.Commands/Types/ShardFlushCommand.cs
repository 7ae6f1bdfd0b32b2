using System.Globalization;
using Gache.Commands.Indexes;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Commands.Types;

/// <summary>One shard's part of <c>FLUSHDB</c> or <c>FLUSHALL</c>. Only nodes send these commands.</summary>
/// <remarks>
/// The argument is a <see cref="DatabaseFlush"/>. The reply has the shard's part, and a number of keys. Two marks may follow:
/// "sweeping" if flushed keys still wait for their deletion, and "dropped" if the flush has also dropped all search indexes.
/// </remarks>
public static class ShardFlushCommand
{
    /// <summary>The error of a transaction that flushes below <see cref="FeatureGates.FlushInTransaction"/>.</summary>
    public static RespError NeedsUpgrade { get; } = new(
        ErrorKind.FeatureLevel, "ERR a flush inside MULTI needs a newer feature level. Upgrade all nodes, then run gache cluster upgrade");

    /// <summary>The error of a transaction whose flush needs another shard.</summary>
    public static RespError SpansShards { get; } = new(
        ErrorKind.CrossShard,
        "CROSSSLOT a transaction runs on one shard, but its flush covers slots of another. Send FLUSHDB and FLUSHALL outside MULTI");

    /// <summary>The row of a flush inside a transaction. Its reply is the number of removed keys.</summary>
    internal static CommandRow QueuedRow { get; } = RowOf("FLUSH.QUEUED", KeyAccess.Write, FlushInTransaction);

    /// <summary>The row of a flush that runs alone.</summary>
    internal static CommandRow Row { get; } = RowOf("FLUSH.SHARD", KeyAccess.Write, Flush);

    /// <summary>The row that asks whether the flushed keys are deleted.</summary>
    internal static CommandRow CheckRow { get; } = RowOf("FLUSH.CHECK", KeyAccess.None, Check);

    /// <summary>Returns the command for the shard of a flush's first slot.</summary>
    public static Invocation Of(DatabaseFlush flush) => new(Row, RespArgs.Of("FLUSH.SHARD"u8.ToArray(), flush.Encode()));

    /// <summary>Returns the command for a transaction. That is refused unless its shard serves all slots of the flush.</summary>
    public static Invocation QueuedOf(DatabaseFlush flush) => new(QueuedRow, RespArgs.Of("FLUSH.QUEUED"u8.ToArray(), flush.Encode()));

    /// <summary>Returns the command that asks the shard of a flush's first slot whether it has deleted the flushed keys.</summary>
    public static Invocation CheckOf(DatabaseFlush flush) => new(CheckRow, RespArgs.Of("FLUSH.CHECK"u8.ToArray(), flush.Encode()));

    /// <summary>Reads a reply.</summary>
    /// <returns>
    /// The shard's slots; the number of their removed keys, or null if they must be removed in slices; the two marks.
    /// </returns>
    public static (SlotSet Slots, long? Removed, bool IsSweeping, bool HasDroppedIndexes) ReadReply(ReadOnlyMemory<byte> reply)
    {
        RespArgs parts = Replies.ToArgs(reply);
        long? removed = Numbers.TryParse(parts.Span(1), out long number) ? number : null;
        return (DatabaseFlush.Parse(parts.Span(0))!.Slots, removed, parts.HasFrom(2, "sweeping"u8), parts.HasFrom(2, "dropped"u8));
    }

    private static CommandRow RowOf(string name, KeyAccess access, CommandFunction run) => new(name, CommandGroup.Keys, "", 2, "")
    {
        Access = access, ReachOf = static _ => Reach.Shard, Run = run,
        SlotWithoutKeys = static command => DatabaseFlush.Parse(command.Args.Span(1))?.Slots.Slots.First() ?? -1,
    };

    private static void Flush(CommandContext context, in RespArgs args)
    {
        var keys = (Rehearsal)context.Stored;
        FlushEnd end = keys.Flush(DatabaseFlush.Parse(args.Span(1))!, out DatabaseFlush own, out long count);
        bool dropsIndexes = StoredCatalog.IsDroppedBy(own) && keys.ReachAllSlots(out _).FeatureLevel >= FeatureGates.FlushDropsIndexes;
        if (dropsIndexes) StoredCatalog.Drop(context, Scope.OfDatabase(own.First));
        Reply(context, own, end == FlushEnd.NotDone ? null : count, isSweeping: end == FlushEnd.Deferred, dropsIndexes);
    }

    private static void FlushInTransaction(CommandContext context, in RespArgs args)
    {
        (var keys, DatabaseFlush flush) = ((Rehearsal)context.Stored, DatabaseFlush.Parse(args.Span(1))!);
        if (keys.ReachAllSlots(out _).FeatureLevel < FeatureGates.FlushInTransaction) context.Refuse(NeedsUpgrade);
        else if (flush.Slots.Except(keys.ServedSlots()).Count > 0) context.Refuse(SpansShards);
        else context.Reply.Number(keys.FlushInTransaction(flush));
        if (!keys.IsRefused && StoredCatalog.IsDroppedBy(flush)) StoredCatalog.Drop(context, Scope.OfDatabase(flush.First));
    }

    private static void Check(CommandContext context, in RespArgs args)
    {
        (var keys, DatabaseFlush wanted) = ((AppliedKeys)context.Stored, DatabaseFlush.Parse(args.Span(1))!);
        wanted.Slots.Keep(keys.ServedSlots());
        Reply(context, wanted, removed: 0, keys.HasFlushedKeys(wanted.First, wanted.Last));
    }

    private static void Reply(CommandContext context, DatabaseFlush own, long? removed, bool isSweeping, bool dropsIndexes = false)
    {
        context.Reply.Array(2 + (isSweeping ? 1 : 0) + (dropsIndexes ? 1 : 0));
        context.Reply.Bulk(own.Encode().Span);
        context.Reply.Bulk(removed?.ToString(CultureInfo.InvariantCulture) ?? "left");
        if (isSweeping) context.Reply.Bulk("sweeping");
        if (dropsIndexes) context.Reply.Bulk("dropped");
    }
}
