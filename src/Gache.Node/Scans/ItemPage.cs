using System.Globalization;
using System.Text;
using Gache.Commands;
using Gache.Commands.Types;
using Gache.Store.Items;
using Gache.Store.Scans;

namespace Gache.Node.Scans;

/// <summary>Some items of a key, of one moment. They are read with the commands that its <see cref="DataType"/> names.</summary>
/// <param name="Size">The type and size of the whole key. A string has one item.</param>
/// <param name="Items">The parts of each item: a value; a field and its value; a member and its score; an id, fields and values.</param>
/// <param name="Next">Where the next page begins; null on the last page.</param>
internal sealed record ItemPage(CollectionSize Size, List<ReadOnlyMemory<byte>[]> Items, ItemCursor? Next)
{
    /// <summary>Returns the commands that read the size of a key, and about so many items from a cursor on.</summary>
    public static Invocation[] CommandsFor(byte[] key, ItemCursor start, int count)
    {
        DataType type = DataType.Of(start.Kind);
        CommandTemplate size = type.Shape == ItemShape.Whole ? new("EXISTS") : type.SizeCommand;
        CommandTemplate page = type.Paging switch
        {
            Paging.None or Paging.ByRank => type.PageCommand(start.Position, (uint)count),
            Paging.ByScan => type.PageCommand(start.Position, (uint)count + (uint)Math.Min(start.Within, ScanQuery.MaxKeysOfPage)),
            Paging.ById => type.PageCommand(new UInt128(start.Position, start.Within), (uint)count + 1), // one more for the next cursor
        };
        return [size.On(key), page.On(key)];
    }

    /// <summary>Makes the page from the replies to <see cref="CommandsFor"/>, in version 2 of the protocol.</summary>
    /// <param name="replies">The replies. The items are parts of them.</param>
    /// <param name="start">The cursor of these commands.</param>
    /// <param name="count">Their count.</param>
    /// <param name="limit">The most items. A scan may reply with more than its count.</param>
    public static ItemPage Of(ReadOnlyMemory<byte> replies, ItemCursor start, int count, int limit)
    {
        var size = new CollectionSize(start.Kind, TakeNumber(ref replies));
        DataType type = DataType.Of(start.Kind);
        return type.Paging switch
        {
            Paging.None => new(size, [[TakeBulk(ref replies)]], null),
            Paging.ByRank => OfRange(size, replies, start, type.PartNames.Count),
            Paging.ByScan => OfScan(size, replies, start, type.PartNames.Count, limit),
            Paging.ById => OfEntries(size, replies, count),
        };
    }

    private static ItemPage OfRange(CollectionSize size, ReadOnlyMemory<byte> replies, ItemCursor start, int parts)
    {
        long length = TakeNumber(ref replies);
        List<ReadOnlyMemory<byte>[]> items = [];
        while (items.Count < length / parts) items.Add(TakeBulks(ref replies, parts));
        ulong next = start.Position + (ulong)items.Count;
        return new(size, items, next < (ulong)size.Count ? start with { Position = next } : null);
    }

    private static ItemPage OfScan(CollectionSize size, ReadOnlyMemory<byte> replies, ItemCursor start, int parts, int limit)
    {
        TakeNumber(ref replies);
        List<ReadOnlyMemory<byte>[]> items = [];
        ulong scan = ulong.Parse(TakeBulk(ref replies).Span, CultureInfo.InvariantCulture);
        ulong all = (ulong)(TakeNumber(ref replies) / parts), at = 0;
        for (; at < all && items.Count < limit; at++)
        {
            ReadOnlyMemory<byte>[] item = TakeBulks(ref replies, parts);
            if (at >= start.Within) items.Add(item);
        }

        return new(size, items, at < all ? start with { Within = at } : scan != 0 ? new ItemCursor(start.Kind, scan) : null);
    }

    private static ItemPage OfEntries(CollectionSize size, ReadOnlyMemory<byte> entries, int count)
    {
        long length = TakeNumber(ref entries);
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
}
