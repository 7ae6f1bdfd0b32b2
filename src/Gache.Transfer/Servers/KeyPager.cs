using Gache.Store;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Reads one large key page by page, so that neither side holds a copy of it.</summary>
/// <param name="session">The server.</param>
/// <param name="clock">Turns idle times into dates.</param>
/// <param name="key">The key, without items.</param>
/// <param name="estimatedBytes">Its size, from which the size of a page follows.</param>
/// <param name="fields">Adds the dates of a hash's fields.</param>
internal sealed class KeyPager(RespSession session, TimeProvider clock, SourceKey key, long estimatedBytes, FieldExpiryReader fields)
{
    private long pageItems;
    private bool hasExpiringFields;

    /// <summary>Returns the items of the key. The enumeration may throw a <see cref="BadKeyException"/>.</summary>
    public IEnumerable<KeyItem> ReadItems()
    {
        if (key.Type == ValueKind.String && ReadWholeString() is { } whole)
        {
            foreach (KeyItem item in KeyReplies.ItemsOf(key.Type, whole)) yield return item;
            yield break;
        }

        bool isPaged = key.Type is not (ValueKind.Stream or ValueKind.Json); // the ids of a stream keep its pages together
        if (isPaged) session.Run([OnConnection("UNWATCH"), OnConnection("WATCH", key.Name)]);
        long length = session.Run(KeyReplies.ReadLength(key)).OrBadKey().Number ?? 0;
        pageItems = Math.Clamp(length * KeyPart.MaxBytes / estimatedBytes, 1, KeyPart.MaxItems);
        IEnumerable<KeyItem> items = key.Type switch
        {
            ValueKind.String => ReadPieces(length),
            ValueKind.Hash => Scan("HSCAN"),
            ValueKind.Set => Scan("SSCAN"),
            ValueKind.SortedSet => Scan("ZSCAN"),
            ValueKind.List => ReadList(),
            ValueKind.Stream => ReadStream(),
            ValueKind.Json => KeyReplies.ItemsOf(key.Type, session.Run(KeyReplies.ReadWhole(key)).OrBadKey()),
        };
        foreach (KeyItem item in items) yield return item;
        if (isPaged && HasChanged(length))
            throw new BadKeyException("the key changed while it was being read. Stop the writes to this key, and run the command again");
    }

    /// <summary>Returns true if the pages may overlap, have gaps, or mix two values.</summary>
    private bool HasChanged(long lengthBefore)
    {
        RespCommand length = KeyReplies.ReadLength(key), end = OnConnection("EXEC");
        session.Run([length, OnConnection("MULTI"), end]);

        // Fields go on expiring when all writers have stopped. A scan still has each field that stays.
        if (hasExpiringFields && length.Reply.Number < lengthBefore) return false;

        // Only the length tells if the connection was lost with its WATCH, or if the user may not use transactions.
        return end.Reply.IsNull || (length.Reply.OrBadKey().Number ?? 0) != lengthBefore;
    }

    /// <summary>Returns a command for the connection that serves the key.</summary>
    private RespCommand OnConnection(params RespArgument[] arguments) => new(key.Name, arguments) { Database = key.Database };

    /// <summary>Reads a page. Asks for fewer items while the reply is refused, because items may be far larger than the average.</summary>
    private RespValue ReadPage(string command, Func<RespArgument[]> arguments)
    {
        while (true)
        {
            RespValue reply = session.Run(RespCommand.On(key.Database, command, key.Name, arguments()));
            if (reply.Error is null || pageItems == 1) return reply.OrBadKey();
            pageItems = (pageItems + 3) / 4;
        }
    }

    private IEnumerable<KeyItem> Scan(string command)
    {
        int disruptions = session.Disruptions;
        byte[] cursor = [(byte)'0'];
        do
        {
            RespValue page = ReadPage(command, () => [cursor, "COUNT", pageItems]);
            if (page.Items is not [var next, var items] || (!session.IsGache && session.Disruptions != disruptions))
                throw new BadKeyException("the connection was lost while the key was read: run the command again");
            foreach (KeyItem item in fields.AddDates(KeyReplies.Fill(key, items))[0]!.Items)
            {
                hasExpiringFields |= item.ExpiresAt is not null;
                yield return item;
            }

            cursor = next.Bytes;
        }
        while (cursor is not [(byte)'0']);
    }

    /// <summary>Reads a string at one moment, so that clients may go on changing it. Returns null if no reply can hold it.</summary>
    private RespValue? ReadWholeString()
    {
        long length = session.Run(KeyReplies.ReadLength(key)).OrBadKey().Number ?? 0;
        if (length > RespLink.MaxReplyBytes) return null;
        RespValue reply = session.Run(KeyReplies.ReadWhole(key));
        return reply.Error is not null && length > KeyPart.MaxBytes ? null : reply.OrBadKey();
    }

    private IEnumerable<KeyItem> ReadPieces(long length)
    {
        for (long first = 0; first < length; first += KeyPart.MaxBytes)
        {
            var read = RespCommand.On(key.Database, "GETRANGE", key.Name, first, first + KeyPart.MaxBytes - 1);
            yield return new KeyItem(KeyItemKind.Plain, session.Run(read).OrBadKey().Bytes);
        }
    }

    private IEnumerable<KeyItem> ReadList()
    {
        for (long first = 0; ; first += pageItems)
        {
            RespValue page = ReadPage("LRANGE", () => [first, first + pageItems - 1]);
            foreach (KeyItem item in KeyReplies.ItemsOf(key.Type, page)) yield return item;
            if (page.Items.Length < pageItems) yield break;
        }
    }

    private IEnumerable<KeyItem> ReadStream()
    {
        foreach (RespValue page in ReadByIds("XRANGE", []))
        {
            foreach (KeyItem entry in KeyReplies.ItemsOf(key.Type, page)) yield return entry;
        }

        yield return KeyReplies.CountersOf(Describe("STREAM"));
        KeyItem[] groups = [.. Describe("GROUPS").Items.Select(KeyReplies.GroupOf)];
        foreach (KeyItem group in groups) yield return group;
        foreach (KeyItem group in groups)
        {
            foreach (RespValue consumer in Describe("CONSUMERS", group.Values[0]).Items)
                yield return new KeyItem(KeyItemKind.Consumer, group.Values[0], consumer["name"].Bytes);
        }

        foreach (KeyItem pending in groups.SelectMany(group => ReadPending(group.Values[0]))) yield return pending;
    }

    private IEnumerable<KeyItem> ReadPending(byte[] group)
    {
        foreach (RespValue page in ReadByIds("XPENDING", [group]))
        {
            long now = clock.GetUtcNow().ToUnixTimeMilliseconds();
            RespCommand[] entries = [.. page.Items.Select(IdOf).Select(id => RespCommand.On(key.Database, "XRANGE", key.Name, id, id))];
            session.Run(entries);
            for (int i = 0; i < entries.Length; i++)
            {
                if (entries[i].Reply is { Error: null, Items: [] }) continue; // no command makes a deleted entry pending
                if (page.Items[i].Items is [var id, var consumer, { Number: { } idle }, var count])
                    yield return new KeyItem(KeyItemKind.Pending, group, id.Bytes, consumer.Bytes, KeyItem.Digits(now - idle), count.Bytes);
            }
        }
    }

    private IEnumerable<RespValue> ReadByIds(string command, RespArgument[] group)
    {
        for (UInt128 first = 0; ;)
        {
            RespArgument[] range = [.. group, EntryId.Format(first), "+"];
            RespValue page = ReadPage(command, () => group.Length == 0 ? [.. range, "COUNT", pageItems] : [.. range, pageItems]);
            yield return page;
            if (page.Items.Length < pageItems || (first = EntryId.Parse(IdOf(page.Items[^1])) + 1) == 0) yield break;
        }
    }

    private static byte[] IdOf(RespValue entry) => entry.Items is [var id, ..] ? id.Bytes : [];

    private RespValue Describe(string subject, params RespArgument[] rest) =>
        session.Run(new RespCommand(key.Name, ["XINFO", subject, key.Name, .. rest]) { Database = key.Database }).OrBadKey();
}
