using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.InteropServices;
using Gache.Commands.Scratch;
using Gache.Store;
using Gache.Store.Items;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.Types.Streams.StreamCommands;

namespace Gache.Commands.Types.Streams;

/// <summary>Commands that acknowledge and list the pending entries of a group.</summary>
internal static class PendingCommands
{
    /// <summary>Counting the entries of one consumer by ranks takes longer than passing this many.</summary>
    private const int EntriesPerSearch = 32;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("XACK", "key group id…", -4, "acknowledges pending entries", KeyAccess.Write, Acknowledge, Fast | Removes),
        Row(
            "XPENDING", "key group [[IDLE milliseconds] start end count [consumer]]", -3, "counts or lists pending entries",
            KeyAccess.Read, Pending),
    ];

    /// <summary>Opens the group that follows the key. If there is none, writes the error and returns false.</summary>
    public static bool TryFindGroup(CommandContext context, in RespArgs args, [NotNullWhen(true)] out ConsumerGroup? group)
    {
        group = null;
        return StoredStream.TryOpen(context, args[1], out StoredStream stream)
            && ((group = ConsumerGroup.Find(stream, args.Span(2))) is not null || context.Fail(StreamErrors.NoKeyOrGroup(args, 1, 2)));
    }

    private static void Acknowledge(CommandContext context, in RespArgs args)
    {
        if (!StoredStream.TryOpen(context, args[1], out StoredStream stream)) return;
        var group = ConsumerGroup.Find(stream, args.Span(2));
        if (!context.Passes(group is null || StreamIds.AreAll(args, 3) ? null : StreamIds.Invalid)) return;
        long removed = 0;
        for (int i = 3; i < args.Count && group is not null && !context.Keys.IsRefused; i++)
        {
            if (!StreamIds.TryParse(args.Span(i), out UInt128 id) || group.FindPending(id) is not { } pending) continue;
            group.RemovePending(pending);
            removed++;
        }

        context.Reply.Number(removed);
    }

    private static void Pending(CommandContext context, in RespArgs args)
    {
        if (args.Count is >= 6 and <= 9) List(context, args);
        else if (args.Count > 3) context.Fail(CommandErrors.Syntax);
        else if (TryFindGroup(context, args, out ConsumerGroup? group)) Summarize(context.Reply, group);
    }

    private static void Summarize(RespWriter reply, ConsumerGroup group)
    {
        Ranks all = group.Pending();
        reply.Array(4);
        reply.Number(all.Count);
        if (all.Count == 0)
        {
            reply.Null();
            reply.Null();
            reply.NullArray();
            return;
        }

        foreach (Item first in group.Read(all.Take(1))) reply.Id(StreamIds.AtEndOf(first.Key));
        foreach (Item last in group.Read(new Ranks(all.First + all.Count - 1, 1))) reply.Id(StreamIds.AtEndOf(last.Key));
        Ranks consumers = group.Consumers;
        Dictionary<ulong, long> counts = CountByOwner(group, all, consumers);
        reply.Array(counts.Count);
        Span<byte> digits = stackalloc byte[DecimalText.MaxBytes];
        foreach (Item item in new ItemsByName(group.Stream, consumers, group.NameOf))
        {
            if (!counts.TryGetValue(Consumer.Parse(item.Value).Number, out long count)) continue;
            count.TryFormat(digits, out int length, provider: CultureInfo.InvariantCulture);
            reply.Array(2);
            reply.Bulk(group.NameOf(item));
            reply.Bulk(digits[..length]);
        }
    }

    /// <summary>Returns the number of pending entries for each consumer that has some.</summary>
    private static Dictionary<ulong, long> CountByOwner(ConsumerGroup group, Ranks pending, Ranks consumers)
    {
        Dictionary<ulong, long> counts = [];
        if (pending.Count <= EntriesPerSearch * consumers.Count)
        {
            foreach (Item item in group.Read(pending))
                CollectionsMarshal.GetValueRefOrAddDefault(counts, group.PendingOf(item).Owner, out _)++;

            return counts;
        }

        foreach (Item item in group.Read(consumers))
        {
            var consumer = Consumer.Parse(item.Value);
            if (group.Pending(consumer).Count is > 0 and var count) counts[consumer.Number] = count;
        }

        return counts;
    }

    private static void List(CommandContext context, in RespArgs args)
    {
        (long minIdle, long most, UInt128 first, UInt128 last) = (0, 0, 0, 0);
        bool hasIdle = args.Is(3, "IDLE"u8);
        int at = hasIdle ? 5 : 3;
        string? error = hasIdle && !Numbers.TryParse(args.Span(4), out minIdle) ? CommandErrors.NotANumber
            : at + 2 >= args.Count ? CommandErrors.Syntax
            : !Numbers.TryParse(args.Span(at + 2), out most) ? CommandErrors.NotANumber
            : StreamIds.ReadRange(args.Span(at), args.Span(at + 1), out first, out last);

        if (!context.Passes(error) || !TryFindGroup(context, args, out ConsumerGroup? group)) return;
        bool hasOwner = at + 3 < args.Count;
        Consumer? owner = hasOwner ? group.FindConsumer(args.Span(at + 3)) : null;
        var found = new ChunkedList<PendingEntry>();
        foreach (Item item in group.Read(hasOwner && owner is null ? default : group.Pending(owner, first, last)))
        {
            if (found.Count >= most) break;
            if (group.PendingOf(item) is var pending && pending.IdleAt(context.Keys.Date) >= minIdle) found.Add(pending);
        }

        context.Reply.Array(found.Count);
        for (int i = 0; i < found.Count && !context.Keys.IsRefused; i++)
        {
            context.Reply.Array(4);
            context.Reply.Id(found[i].Id);
            context.Reply.Bulk(group.NameOf(found[i].Owner));
            context.Reply.Number(found[i].IdleAt(context.Keys.Date));
            context.Reply.Number(found[i].Deliveries);
        }
    }
}
