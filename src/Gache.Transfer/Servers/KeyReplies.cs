using Gache.Commands.Types;
using Gache.Store;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>The commands that read each type, and the items in their replies.</summary>
internal static class KeyReplies
{
    /// <summary>Returns the command that reads a whole key.</summary>
    public static RespCommand ReadWhole(SourceKey key) => On(key, DataType.Of(key.Type).ReadCommand);

    /// <summary>Returns the command that counts the items of a key, or the bytes of a string.</summary>
    public static RespCommand ReadLength(SourceKey key) => On(key, DataType.Of(key.Type).SizeCommand);

    /// <summary>Returns the key with the items of the reply to <see cref="ReadWhole"/>.</summary>
    public static SourceKey Fill(SourceKey key, RespValue reply) =>
        key with { Items = key.Type == ValueKind.Stream ? ItemsOfStream(reply) : ItemsOf(key.Type, reply) };

    /// <summary>Returns the items of a string, or of a page of a collection.</summary>
    public static IEnumerable<KeyItem> ItemsOf(ValueKind type, RespValue reply) => DataType.Of(type).Shape switch
    {
        ItemShape.Whole => reply.IsNull ? [] : [new KeyItem(KeyItemKind.Plain, reply.Bytes)],
        ItemShape.Element => reply.Items.Select(static one => new KeyItem(KeyItemKind.Plain, one.Bytes)),
        ItemShape.Pair => PairsOf(reply.Items, static (name, value) => new KeyItem(KeyItemKind.Plain, name.Bytes, value.Bytes)),
        ItemShape.Scored => PairsOf(reply.Items, static (name, score) => KeyItem.Scored(name.Bytes, score.Text)),
        ItemShape.Entry => reply.Items.Select(EntryOf),
    };

    /// <summary>Returns the counters in a reply to <c>XINFO STREAM</c>.</summary>
    public static KeyItem CountersOf(RespValue stream) =>
        new(KeyItemKind.Counters, stream["last-generated-id"].Bytes, stream["entries-added"].Bytes, stream["max-deleted-entry-id"].Bytes);

    /// <summary>Returns a group of a reply to <c>XINFO</c>.</summary>
    public static KeyItem GroupOf(RespValue group) =>
        new(KeyItemKind.Group, group["name"].Bytes, group["last-delivered-id"].Bytes, group["entries-read"].Bytes);

    private static RespCommand On(SourceKey key, CommandTemplate command) =>
        new(key.Name, [.. command.For(key.Name)]) { Database = key.Database };

    private static IEnumerable<KeyItem> PairsOf(RespValue[] values, Func<RespValue, RespValue, KeyItem> join)
    {
        for (int i = 0; i + 1 < values.Length; i += 2) yield return join(values[i], values[i + 1]);
    }

    private static KeyItem EntryOf(RespValue entry) => entry.Items is [var id, var fields]
        ? new KeyItem(KeyItemKind.Entry, [id.Bytes, .. fields.Items.Select(static field => field.Bytes)])
        : throw new BadKeyException("the server sent a stream entry that is not valid");

    private static IEnumerable<KeyItem> ItemsOfStream(RespValue stream)
    {
        RespValue[] groups = stream["groups"].Items;
        HashSet<UInt128> ids = [];
        foreach (KeyItem entry in ItemsOf(ValueKind.Stream, stream["entries"]))
        {
            if (groups.Length > 0) ids.Add(EntryId.Parse(entry.Values[0]));
            yield return entry;
        }

        yield return CountersOf(stream);
        foreach (RespValue group in groups) yield return GroupOf(group);
        foreach (RespValue group in groups)
        {
            foreach (RespValue consumer in group["consumers"].Items)
                yield return new KeyItem(KeyItemKind.Consumer, group["name"].Bytes, consumer["name"].Bytes);
        }

        foreach (RespValue group in groups)
        {
            foreach (RespValue pending in group["pending"].Items)
            {
                // No command makes a deleted entry pending.
                if (pending.Items is [var id, var consumer, var date, var count] && ids.Contains(EntryId.Parse(id.Bytes)))
                    yield return new KeyItem(KeyItemKind.Pending, group["name"].Bytes, id.Bytes, consumer.Bytes, date.Bytes, count.Bytes);
            }
        }
    }
}
