using Gache.Cli.Transfer.Model;
using Gache.Cli.Transfer.Resp;

namespace Gache.Cli.Transfer.Servers;

/// <summary>The commands that read each type, and the items in their replies.</summary>
internal static class KeyReplies
{
    /// <summary>Returns the command that reads a whole key.</summary>
    public static RespCommand ReadWhole(SourceKey key) => key.Type switch
    {
        KeyType.String => RespCommand.On(key.Database, "GET", key.Name),
        KeyType.Hash => RespCommand.On(key.Database, "HGETALL", key.Name),
        KeyType.List => RespCommand.On(key.Database, "LRANGE", key.Name, "0", "-1"),
        KeyType.Set => RespCommand.On(key.Database, "SMEMBERS", key.Name),
        KeyType.SortedSet => RespCommand.On(key.Database, "ZRANGE", key.Name, "0", "-1", "WITHSCORES"),
        _ => new RespCommand(key.Name, "XINFO", "STREAM", key.Name, "FULL", "COUNT", "0") { Database = key.Database },
    };

    /// <summary>Returns the command that counts the items of a key, or the bytes of a string.</summary>
    public static RespCommand ReadLength(SourceKey key) => RespCommand.On(
        key.Database,
        key.Type switch
        {
            KeyType.String => "STRLEN",
            KeyType.Hash => "HLEN",
            KeyType.List => "LLEN",
            KeyType.Set => "SCARD",
            KeyType.SortedSet => "ZCARD",
            _ => "XLEN",
        },
        key.Name);

    /// <summary>Returns the key with the items of the reply to <see cref="ReadWhole"/>.</summary>
    public static SourceKey Fill(SourceKey key, RespValue reply) =>
        key with { Items = key.Type == KeyType.Stream ? ItemsOfStream(reply) : ItemsOf(key.Type, reply) };

    /// <summary>Returns the items of a string, or of a page of a collection.</summary>
    public static IEnumerable<KeyItem> ItemsOf(KeyType type, RespValue reply)
    {
        if (type == KeyType.String && !reply.IsNull) yield return new KeyItem(KeyItemKind.Plain, reply.Bytes);
        RespValue[] items = reply.Items;
        int width = type is KeyType.Hash or KeyType.SortedSet ? 2 : 1;
        for (int i = 0; i + width <= items.Length; i += width)
        {
            yield return (type, items[i].Items) switch
            {
                (KeyType.Hash, _) => new KeyItem(KeyItemKind.Plain, items[i].Bytes, items[i + 1].Bytes),
                (KeyType.SortedSet, _) => KeyItem.Scored(items[i].Bytes, items[i + 1].Text),
                (KeyType.Stream, [var id, var fields]) =>
                    new KeyItem(KeyItemKind.Entry, [id.Bytes, .. fields.Items.Select(static field => field.Bytes)]),
                _ => new KeyItem(KeyItemKind.Plain, items[i].Bytes),
            };
        }
    }

    /// <summary>Returns the counters in a reply to <c>XINFO STREAM</c>.</summary>
    public static KeyItem CountersOf(RespValue stream) =>
        new(KeyItemKind.Counters, stream["last-generated-id"].Bytes, stream["entries-added"].Bytes, stream["max-deleted-entry-id"].Bytes);

    /// <summary>Returns a group of a reply to <c>XINFO</c>.</summary>
    public static KeyItem GroupOf(RespValue group) =>
        new(KeyItemKind.Group, group["name"].Bytes, group["last-delivered-id"].Bytes, group["entries-read"].Bytes);

    private static IEnumerable<KeyItem> ItemsOfStream(RespValue stream)
    {
        RespValue[] groups = stream["groups"].Items;
        HashSet<UInt128> ids = [];
        foreach (KeyItem entry in ItemsOf(KeyType.Stream, stream["entries"]))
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
