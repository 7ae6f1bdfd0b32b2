using System.Globalization;
using System.Text;
using Gache.Commands;
using Gache.Store;
using Gache.Store.Items;
using Gache.Store.Scans;

namespace Gache.Node.Scans;

/// <summary>Some items of a key, of one moment. This type knows which Redis commands read them, and how their replies look.</summary>
/// <param name="Size">The type and size of the whole key. A string has one item.</param>
/// <param name="Items">The parts of each item: a value; a field and its value; a member and its score; an id, fields and values.</param>
/// <param name="Next">Where the next page begins; null on the last page.</param>
internal sealed record ItemPage(CollectionSize Size, List<ReadOnlyMemory<byte>[]> Items, ItemCursor? Next)
{
    /// <summary>Returns the commands that read the size of a key, and about so many items from a cursor on.</summary>
    public static Invocation[] CommandsFor(ReadOnlyMemory<byte> key, ItemCursor start, int count)
    {
        string first = Text(start.Position), last = Text(start.Position + (ulong)count - 1);
        string scanned = Text((ulong)count + Math.Min(start.Within, ScanQuery.MaxKeysOfPage));
        return start.Kind switch
        {
            ValueKind.Hash => [Command("HLEN", key), Command("HSCAN", key, first, "COUNT", scanned)],
            ValueKind.Set => [Command("SCARD", key), Command("SSCAN", key, first, "COUNT", scanned)],
            ValueKind.List => [Command("LLEN", key), Command("LRANGE", key, first, last)],
            ValueKind.SortedSet => [Command("ZCARD", key), Command("ZRANGE", key, first, last, "WITHSCORES")],
            ValueKind.Stream =>
                [Command("XLEN", key), Command("XRANGE", key, $"{first}-{Text(start.Within)}", "+", "COUNT", Text((ulong)count + 1))],
            _ => [Command("EXISTS", key), Command("GETRANGE", key, "0", Text(StoreLimits.MaxValueBytes))],
        };
    }

    /// <summary>Returns a command on a key.</summary>
    public static Invocation Command(string name, ReadOnlyMemory<byte> key, params string[] words)
    {
        byte[] bytes = Encoding.ASCII.GetBytes(name);
        return new(CommandTable.Find(bytes)!, RespArgs.Of([bytes, key, .. words.Select(Encoding.ASCII.GetBytes)]));
    }

    /// <summary>Makes the page from the replies to <see cref="CommandsFor"/>, in version 2 of the protocol.</summary>
    /// <param name="replies">The replies. The items are parts of them.</param>
    /// <param name="start">The cursor of these commands.</param>
    /// <param name="count">Their count.</param>
    /// <param name="limit">The most items. A scan may reply with more than its count.</param>
    public static ItemPage Of(ReadOnlyMemory<byte> replies, ItemCursor start, int count, int limit)
    {
        var size = new CollectionSize(start.Kind, TakeNumber(ref replies));
        if (start.Kind == ValueKind.String) return new(size, [[TakeBulk(ref replies)]], null);
        long length = TakeNumber(ref replies);
        if (start.Kind == ValueKind.Stream) return OfStream(size, replies, length, count);

        int parts = start.Kind is ValueKind.Hash or ValueKind.SortedSet ? 2 : 1;
        List<ReadOnlyMemory<byte>[]> items = [];
        if (start.Kind is ValueKind.List or ValueKind.SortedSet)
        {
            while (items.Count < length / parts) items.Add(TakeBulks(ref replies, parts));
            ulong next = start.Position + (ulong)items.Count;
            return new(size, items, next < (ulong)size.Count ? start with { Position = next } : null);
        }

        ulong scan = ulong.Parse(TakeBulk(ref replies).Span, CultureInfo.InvariantCulture);
        ulong all = (ulong)(TakeNumber(ref replies) / parts), at = 0;
        for (; at < all && items.Count < limit; at++)
        {
            ReadOnlyMemory<byte>[] item = TakeBulks(ref replies, parts);
            if (at >= start.Within) items.Add(item);
        }

        return new(size, items, at < all ? start with { Within = at } : scan != 0 ? new ItemCursor(start.Kind, scan) : null);
    }

    private static ItemPage OfStream(CollectionSize size, ReadOnlyMemory<byte> entries, long length, int count)
    {
        List<ReadOnlyMemory<byte>[]> items = [];
        while (items.Count < length)
        {
            TakeNumber(ref entries);
            ReadOnlyMemory<byte> id = TakeBulk(ref entries);
            if (items.Count == count)
            {
                ulong[] parts = [.. Encoding.ASCII.GetString(id.Span).Split('-').Select(ulong.Parse)];
                return new(size, items, new ItemCursor(size.Kind, parts[0], parts[1]));
            }

            int fields = (int)TakeNumber(ref entries);
            items.Add([id, .. TakeBulks(ref entries, fields)]);
        }

        return new(size, items, null);
    }

    private static long TakeNumber(ref ReadOnlyMemory<byte> replies)
    {
        ReadOnlySpan<byte> rest = replies.Span;
        long number = Replies.TakeHead(ref rest);
        replies = replies[^rest.Length..];
        return number;
    }

    private static ReadOnlyMemory<byte> TakeBulk(ref ReadOnlyMemory<byte> replies)
    {
        int length = (int)TakeNumber(ref replies);
        ReadOnlyMemory<byte> bulk = replies[..length];
        replies = replies[(length + 2)..];
        return bulk;
    }

    private static ReadOnlyMemory<byte>[] TakeBulks(ref ReadOnlyMemory<byte> replies, int count)
    {
        var bulks = new ReadOnlyMemory<byte>[count];
        for (int i = 0; i < count; i++) bulks[i] = TakeBulk(ref replies);
        return bulks;
    }

    private static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
