using System.Buffers.Binary;
using System.Buffers.Text;
using Gache.Primitives;
using Gache.Store.Items;

namespace Gache.Commands.Types;

/// <summary>Returns the whole name that an item stands for.</summary>
internal delegate ReadOnlySpan<byte> NameOfItem(Item item);

/// <summary>One call of HSCAN, SSCAN or ZSCAN: <c>key cursor [MATCH pattern] [COUNT count]</c>.</summary>
/// <remarks>
/// The cursor is the checksum at which the next page begins (<see cref="ItemName.WriteScattered"/>). A page holds all names with one
/// checksum. So a name that stays is in a scan exactly once, unless the collection becomes small meanwhile.
/// </remarks>
internal sealed class ItemScan
{
    /// <summary>A collection with at most this many elements comes in one page, as the small forms of Redis do.</summary>
    public const int OnePageElements = 128;

    /// <summary>The arguments after the name, for the row of a command.</summary>
    public const string Syntax = "key cursor [MATCH pattern] [COUNT count]";

    /// <summary>The work of keeping one rank. It bounds the memory of a page.</summary>
    private const int WorkOfRank = 1_024;

    private readonly CommandContext context;
    private readonly RespArgs args;
    private readonly ulong cursor;
    private long count = 10;
    private int patternAt;

    private ItemScan(CommandContext context, RespArgs args, ulong cursor) =>
        (this.context, this.args, this.cursor) = (context, args, cursor);

    /// <summary>True if the options have <c>NOVALUES</c>.</summary>
    public bool OmitsValues { get; private set; }

    /// <summary>Reads the cursor, which Redis checks before the key's type. If it is wrong, writes the error and returns null.</summary>
    public static ItemScan? Begin(CommandContext context, in RespArgs args)
    {
        ReadOnlySpan<byte> text = args.Span(2);
        ReadOnlySpan<byte> digits = text is [(byte)'-' or (byte)'+', _, ..] ? text[1..] : text;
        if (Utf8Parser.TryParse(digits, out ulong cursor, out int used) ? used == digits.Length : text.IsEmpty)
            return new ItemScan(context, args, text.StartsWith("-"u8) ? 0 - cursor : cursor);

        context.Fail("ERR invalid cursor");
        return null;
    }

    /// <summary>Reads the options. If the key is missing or an option is wrong, writes the whole reply and returns false.</summary>
    public bool TryReadOptions(bool keyExists)
    {
        if (!keyExists)
        {
            BeginReply(next: 0);
            context.Reply.Array(0);
            return false;
        }

        for (int i = 3; i < args.Count; i++)
        {
            if (args.Is(i, "NOVALUES"u8))
            {
                if (!args.Is(0, "HSCAN"u8)) return context.Fail("ERR NOVALUES option can only be used in HSCAN");
                OmitsValues = true;
                continue;
            }

            if (i + 1 == args.Count) return context.Fail(CommandErrors.Syntax);
            if (args.Is(i, "MATCH"u8)) patternAt = args.Span(i + 1).SequenceEqual("*"u8) ? 0 : i + 1;
            else if (!args.Is(i, "COUNT"u8)) return context.Fail(CommandErrors.Syntax);
            else if (!Numbers.TryParse(args.Span(i + 1), out count)) return context.Fail(CommandErrors.NotANumber);
            else if (count < 1) return context.Fail(CommandErrors.Syntax);
            i++;
        }

        return true;
    }

    /// <summary>Returns true if a name matches the pattern, or if there is none.</summary>
    public bool Matches(ReadOnlySpan<byte> name)
    {
        context.Keys.Spend(name.Length); // a long name was copied
        return patternAt == 0 || Glob.IsMatch(args.Span(patternAt), name, context.Stored);
    }

    /// <summary>Writes the reply up to the next cursor. The caller then writes the array of the elements.</summary>
    public void BeginReply(uint next)
    {
        Span<byte> text = stackalloc byte[10];
        Utf8Formatter.TryFormat(next, text, out int length);
        context.Reply.Array(2);
        context.Reply.Bulk(text[..length]);
    }

    /// <summary>Finds the next page, and calls <see cref="BeginReply"/>.</summary>
    /// <param name="items">The collection. Its <see cref="Collection.Count"/> says whether it comes in one page.</param>
    /// <param name="prefix">The bytes before the scattered name in each key. Items with another beginning are left out.</param>
    /// <param name="nameOf">Gives the name that the pattern must match.</param>
    /// <returns>The ranks of the items that match. <see cref="Collection.At"/> reads them.</returns>
    public List<long> Page(Collection items, ReadOnlySpan<byte> prefix, NameOfItem nameOf)
    {
        (ulong from, long left) = items.Count <= OnePageElements ? (0, long.MaxValue) : (cursor, count);
        if (items.Compact is not null) return PageOfCompact(items, from, left);
        Span<byte> first = stackalloc byte[prefix.Length + ItemName.ScatterBytes];
        prefix.CopyTo(first);
        BinaryPrimitives.WriteUInt32BigEndian(first[prefix.Length..], (uint)from);
        List<long> ranks = [];
        uint last = 0, next = 0;
        foreach (Item item in items.Read(from > uint.MaxValue ? items.Items : items.RankOf(first)))
        {
            if (!item.Key.StartsWith(prefix)) break;
            uint checksum = BinaryPrimitives.ReadUInt32BigEndian(item.Key[prefix.Length..]);
            if (left-- <= 0 && checksum != last)
            {
                next = checksum;
                break;
            }

            last = checksum;
            context.Keys.Spend(WorkOfRank);
            if (patternAt == 0 || Matches(nameOf(item))) ranks.Add(item.Rank);
        }

        BeginReply(next);
        return ranks;
    }

    /// <summary>Finds the same page among compact items. So a cursor stays right when the collection changes its form.</summary>
    private List<long> PageOfCompact(Collection items, ulong from, long left)
    {
        bool isOnePage = items.Count <= OnePageElements;
        List<ulong> found = new((int)items.Items); // each a checksum and a rank
        for (uint rank = 0; rank < items.Items; rank++)
        {
            ulong checksum = isOnePage ? 0 : Crc32C.Compute(items.At(rank).Key);
            if (checksum >= from) found.Add((checksum << 32) | rank);
        }

        if (!isOnePage) found.Sort();
        int end = (int)Math.Min(left, found.Count);
        while (end < found.Count && found[end] >> 32 == found[end - 1] >> 32) end++;
        BeginReply(end < found.Count ? (uint)(found[end] >> 32) : 0);
        List<long> ranks = new(end);
        for (int i = 0; i < end; i++)
            if (patternAt == 0 || Matches(items.At((uint)found[i]).Key)) ranks.Add((uint)found[i]);

        return ranks;
    }
}
