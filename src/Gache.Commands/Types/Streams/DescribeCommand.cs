using Gache.Store.Items;

namespace Gache.Commands.Types.Streams;

/// <summary><c>XINFO</c>, which describes a stream, its groups and their consumers.</summary>
internal static class DescribeCommand
{
    /// <summary><c>FULL</c> lists this many entries of each kind, unless it has a count.</summary>
    private const int DefaultCount = 10;

    /// <summary>Redis keeps this many entries under one key of its tree. Clients expect figures of that tree.</summary>
    private const int EntriesPerTreeKey = 100;

    /// <summary>The row of the table.</summary>
    public static CommandRow Row => SubcommandTable.RowOf(
        "XINFO", "describes a stream, its groups or their consumers", KeyAccess.Read,
        new("STREAM", "key [FULL [COUNT count]]", -3, Stream),
        new("GROUPS", "key", 3, Groups),
        new("CONSUMERS", "key group", 4, Consumers));

    private static void Stream(CommandContext context, in RespArgs args)
    {
        if (!TryOpen(context, args, out StoredStream stream)) return;
        long most = DefaultCount;
        bool isFull = args.Is(3, "FULL"u8);
        string? error = args.Count == 3 || (isFull && args.Count == 4) ? null
            : !isFull || args.Count != 6 || !args.Is(4, "COUNT"u8) ? StreamErrors.WrongOptions(args)
            : Numbers.TryParse(args.Span(5), out most) ? null
            : CommandErrors.NotANumber;

        if (!context.Passes(error)) return;
        RespWriter reply = context.Reply;
        long treeKeys = (stream.Length + EntriesPerTreeKey - 1) / EntriesPerTreeKey;
        reply.Map(isFull ? 9 : 10);
        reply.Field("length"u8).Number(stream.Length);
        reply.Field("radix-tree-keys"u8).Number(treeKeys);
        reply.Field("radix-tree-nodes"u8).Number(treeKeys + 1);
        reply.Field("last-generated-id"u8).Id(stream.State.LastId);
        reply.Field("max-deleted-entry-id"u8).Id(stream.State.MaxDeletedId);
        reply.Field("entries-added"u8).Number(stream.State.Added);
        reply.Field("recorded-first-entry-id"u8).Id(stream.IdAt(0));
        if (isFull)
        {
            WriteContent(reply, stream, most switch { < 0 => DefaultCount, 0 => long.MaxValue, _ => most });
            return;
        }

        reply.Field("groups"u8).Number(ConsumerGroup.AllOf(stream).Count);
        WriteEntry(reply.Field("first-entry"u8), stream, 0);
        WriteEntry(reply.Field("last-entry"u8), stream, stream.Length - 1);
    }

    private static void Groups(CommandContext context, in RespArgs args)
    {
        if (!TryOpen(context, args, out StoredStream stream)) return;
        (RespWriter reply, var progress) = (context.Reply, new ReadProgress(stream));
        foreach (Item item in reply.GroupsOf(stream))
        {
            var group = ConsumerGroup.Of(stream, item);
            reply.Map(6);
            reply.Field("name"u8).Bulk(group.Name);
            reply.Field("consumers"u8).Number(group.Consumers.Count);
            reply.Field("pending"u8).Number(group.Pending().Count);
            WriteProgress(reply, group, progress);
        }
    }

    private static void Consumers(CommandContext context, in RespArgs args)
    {
        if (!TryOpen(context, args, out StoredStream stream)) return;
        if (ConsumerGroup.Find(stream, args.Span(3)) is not { } group)
        {
            context.Fail(StreamErrors.NoGroup(args));
            return;
        }

        (RespWriter reply, long now) = (context.Reply, (long)context.Keys.Date);
        foreach (Item item in reply.ConsumersOf(group))
        {
            var consumer = Consumer.Parse(item.Value);
            reply.Map(4);
            reply.Field("name"u8).Bulk(group.NameOf(consumer.Number));
            reply.Field("pending"u8).Number(group.Pending(consumer).Count);
            reply.Field("idle"u8).Number(Math.Max(0, now - consumer.SeenAt));
            reply.Field("inactive"u8).Number(consumer.ActiveAt == Consumer.Never ? Consumer.Never : Math.Max(0, now - consumer.ActiveAt));
        }
    }

    private static bool TryOpen(CommandContext context, in RespArgs args, out StoredStream stream) =>
        StoredStream.TryOpen(context, args[2], out stream) && (stream.Exists || context.Fail(StreamErrors.NoKey));

    private static void WriteEntry(RespWriter reply, StoredStream stream, long index)
    {
        if (stream.Length == 0) reply.Null();
        else stream.WriteEntry(reply, stream.IdAt(index));
    }

    private static void WriteContent(RespWriter reply, StoredStream stream, long most)
    {
        var progress = new ReadProgress(stream);
        stream.WriteEntries(reply.Field("entries"u8), 0, Math.Min(most, stream.Length));
        foreach (Item groupItem in reply.Field("groups"u8).GroupsOf(stream))
        {
            var group = ConsumerGroup.Of(stream, groupItem);
            reply.Map(7);
            reply.Field("name"u8).Bulk(group.Name);
            WriteProgress(reply, group, progress);
            WritePending(reply, group, owner: null, most);
            foreach (Item item in reply.Field("consumers"u8).ConsumersOf(group))
            {
                var consumer = Consumer.Parse(item.Value);
                reply.Map(5);
                reply.Field("name"u8).Bulk(group.NameOf(consumer.Number));
                reply.Field("seen-time"u8).Number(consumer.SeenAt);
                reply.Field("active-time"u8).Number(consumer.ActiveAt);
                WritePending(reply, group, consumer, most);
            }
        }
    }

    private static void WriteProgress(RespWriter reply, ConsumerGroup group, in ReadProgress progress)
    {
        reply.Field("last-delivered-id"u8).Id(group.LastId);
        reply.Field("entries-read"u8).NumberOrNull(group.EntriesRead == ConsumerGroup.Unknown ? null : group.EntriesRead);
        reply.Field("lag"u8).NumberOrNull(progress.LagOf(group));
    }

    private static void WritePending(RespWriter reply, ConsumerGroup group, Consumer? owner, long most)
    {
        Ranks all = group.Pending(owner);
        reply.Field("pel-count"u8).Number(all.Count);
        foreach (Item item in reply.Field("pending"u8).ArrayOf(group.Stream, all.Take(most)))
        {
            PendingEntry pending = group.PendingOf(item);
            reply.Array(owner is null ? 4 : 3);
            reply.Id(pending.Id);
            if (owner is null) reply.Bulk(group.NameOf(pending.Owner));
            reply.Number(pending.DeliveredAt);
            reply.Number(pending.Deliveries);
        }
    }

    /// <summary>Writes the name of a map's field. Returns the writer for its value.</summary>
    private static RespWriter Field(this RespWriter reply, ReadOnlySpan<byte> name)
    {
        reply.Bulk(name);
        return reply;
    }

    /// <summary>Begins an array with one element for each item, and lists the items.</summary>
    private static ItemReader ArrayOf(this RespWriter reply, StoredStream stream, Ranks ranks)
    {
        reply.Array((int)Math.Min(ranks.Count, int.MaxValue));
        return stream.Items.Read(ranks.First, ranks.Count);
    }

    private static ItemsByName GroupsOf(this RespWriter reply, StoredStream stream) =>
        reply.ArrayByName(stream, ConsumerGroup.AllOf(stream), item => ConsumerGroup.Of(stream, item).Name);

    private static ItemsByName ConsumersOf(this RespWriter reply, ConsumerGroup group) =>
        reply.ArrayByName(group.Stream, group.Consumers, group.NameOf);

    private static ItemsByName ArrayByName(this RespWriter reply, StoredStream stream, Ranks ranks, NameOfItem nameOf)
    {
        reply.Array((int)Math.Min(ranks.Count, int.MaxValue));
        return new ItemsByName(stream, ranks, nameOf);
    }

    private static void NumberOrNull(this RespWriter reply, long? number)
    {
        if (number is { } known) reply.Number(known);
        else reply.Null();
    }
}
