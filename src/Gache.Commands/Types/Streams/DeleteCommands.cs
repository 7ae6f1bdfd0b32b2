using static Gache.Commands.CommandTraits;
using static Gache.Commands.Types.Streams.StreamCommands;

namespace Gache.Commands.Types.Streams;

/// <summary>Commands that remove entries with regard to the groups, and tell the outcome for each id.</summary>
internal static class DeleteCommands
{
    private const string Options = $"{EntryReferences.Syntax} IDS count id…";
    private const int Missing = -1, Deleted = 1, StillNeeded = 2;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("XDELEX", $"key {Options}", -5,
            "removes entries; the mode decides how consumer groups are affected", KeyAccess.Write, Delete, Fast | Removes),
        Row("XACKDEL", $"key group {Options}", -6, "acknowledges entries and removes them", KeyAccess.Write, Delete, Fast | Removes),
    ];

    private static void Delete(CommandContext context, in RespArgs args)
    {
        bool acknowledges = args.Is(0, "XACKDEL"u8);
        if (!StoredStream.TryOpen(context, args[1], out StoredStream stream)) return;
        if (!context.Passes(ReadOptions(args, acknowledges ? 3 : 2, out RemovalMode? mode, out RespArgs ids))) return;
        ConsumerGroup? group = acknowledges ? ConsumerGroup.Find(stream, args.Span(2)) : null;
        bool exists = acknowledges ? group is not null : stream.Exists;
        if (!context.Passes(!exists || StreamIds.AreAll(ids, 0) ? null : StreamIds.Invalid)) return;

        EntryReferences? references = mode is null or RemovalMode.KeepReferences ? null : new(stream);
        long length = stream.Length;
        context.Reply.Array(ids.Count);
        for (int i = 0; i < ids.Count && !context.Keys.IsRefused; i++)
            context.Reply.Number(exists && StreamIds.TryParse(ids.Span(i), out UInt128 id) ? DeleteOne(id) : Missing);

        if (stream.Length < length) context.Stored.NoteRemoval();
        if (stream.Length < length) stream.Notify("xdel"u8);

        int DeleteOne(UInt128 id)
        {
            if (group?.FindPending(id) is { } pending) group.RemovePending(pending);
            else if (acknowledges) return Missing;

            if (mode == RemovalMode.OnlyAcknowledged && references!.IsNeeded(id)) return StillNeeded;
            if (mode == RemovalMode.DeleteReferences) references!.Remove(id);
            return stream.Remove(id) || acknowledges ? Deleted : Missing;
        }
    }

    /// <summary>Returns the error, or null.</summary>
    private static string? ReadOptions(in RespArgs args, int from, out RemovalMode? mode, out RespArgs ids)
    {
        (mode, ids) = (null, default);
        long count = 0;
        for (int at = from; at < args.Count; at++)
        {
            if (mode is null && (mode = EntryReferences.ModeOf(args, at)) is not null) continue;
            if (!args.Is(at, "IDS"u8) || ++at == args.Count) return CommandErrors.Syntax;
            if (!Numbers.TryParse(args.Span(at), out count) || count < 1) return "ERR Number of IDs must be a positive integer";
            if (count >= args.Count - at) return "ERR The `numids` parameter must match the number of arguments";
            ids = args.Slice(at + 1, (int)count);
            at += ids.Count;
        }

        return count == 0 ? "ERR IDS option is required" : null;
    }
}
