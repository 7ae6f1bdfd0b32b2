using Gache.Store;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.StringCommands;

namespace Gache.Commands.Types;

/// <summary>Commands on the bits of strings.</summary>
internal static class BitCommands
{
    private const string Units = "[BYTE \\| BIT]";

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("SETBIT", "key offset bit", 4, "sets a bit and returns its previous value", ReadWrite, Set, Bitmap),
        Row("GETBIT", "key offset", 3, "returns a bit", Read, Get, Fast | Bitmap),
        Row("BITCOUNT", $"key [first last {Units}]", -2, "counts the bits that are 1", Read, Count, Bitmap),
        Row("BITPOS", $"key bit [first [last {Units}]]", -3,
            "returns the position of the first bit that has the given value", Read, Find, Bitmap),
        BitOperationCommand.Row,
    ];

    private static void Set(CommandContext context, in RespArgs args)
    {
        bool isOffset = Bits.TryParseOffset(args.Span(2), unitBits: 1, out long offset);
        if (!isOffset || !Numbers.TryParse(args.Span(3), out long bit) || bit is not (0 or 1))
        {
            context.Reply.Error(isOffset ? "ERR bit is not an integer or out of range" : Bits.WrongOffset);
            return;
        }

        if (!context.TryFindString(args[1], out StoredString key)) return;
        Span<byte> one = stackalloc byte[1];
        key.CopyTo((int)(offset / 8), one);
        long old = (long)Bits.Get(one, offset % 8);
        Bits.Set(one, offset % 8, width: 1, (ulong)bit);
        bool changes = old != bit || offset / 8 >= key.Length;
        if (changes && !key.TryWrite(offset / 8, one)) return;
        if (changes) context.Keys.Notify(KeyEvents.Strings, "setbit"u8, args[1]);
        context.Reply.Number(old);
    }

    private static void Get(CommandContext context, in RespArgs args)
    {
        bool isOffset = Bits.TryParseOffset(args.Span(2), unitBits: 1, out long offset) || context.Fail(Bits.WrongOffset);
        if (!isOffset || !context.TryFindString(args[1], out StoredString key)) return;
        Span<byte> one = stackalloc byte[1];
        key.CopyTo((int)(offset / 8), one);
        context.Reply.Number((long)Bits.Get(one, offset % 8));
    }

    private static void Count(CommandContext context, in RespArgs args)
    {
        if (args.Count == 3) context.Reply.Error(CommandErrors.Syntax);
        else if (TryFindRange(context, args, 2, out StoredString key, out BitRange range))
            context.Reply.Number(!key.Exists || range.IsBackwards ? 0 : CountIn(key, range));
    }

    private static long CountIn(StoredString text, BitRange range)
    {
        long count = 0;
        foreach (StringPiece piece in text.Pieces(range.StartByte, range.EndByte, passes: true))
        {
            (int start, int end) = range.Within(piece);
            count += Bits.Count(piece.Bytes, start, end);
        }

        return count;
    }

    /// <summary>Returns the first bit of a range that has a value, or -1.</summary>
    private static long FindIn(StoredString text, BitRange range, ulong bit)
    {
        long next = range.Start;
        foreach (StringPiece piece in text.Pieces(range.StartByte, range.EndByte, passes: true))
        {
            if (bit == 0 && next < 8L * piece.Start) break;
            (int start, int end) = range.Within(piece);
            if (Bits.Find(piece.Bytes, start, end, bit) is >= 0 and var found) return (8L * piece.Start) + found;
            next = 8L * piece.End;
        }

        return bit == 0 && next < range.End ? next : -1;
    }

    private static void Find(CommandContext context, in RespArgs args)
    {
        bool isNumber = Numbers.TryParse(args.Span(2), out long bit);
        if (!isNumber || bit is not (0 or 1))
        {
            context.Reply.Error(isNumber ? "ERR The bit argument must be 1 or 0." : CommandErrors.NotANumber);
            return;
        }

        if (!TryFindRange(context, args, 3, out StoredString key, out BitRange range)) return;
        if (!key.Exists)
        {
            context.Reply.Number(bit == 0 ? 0 : -1);
        }
        else
        {
            long found = FindIn(key, range, (ulong)bit);
            bool areZerosBehind = args.Count < 5 && range.End > range.Start; // unless the command names an end
            context.Reply.Number(found < 0 && bit == 0 && areZerosBehind ? range.End : found);
        }
    }

    /// <summary>Reads the optional arguments from an index on: first, last and their unit. Then finds the key.</summary>
    /// <returns>False if it has written an error.</returns>
    private static bool TryFindRange(CommandContext context, in RespArgs args, int index, out StoredString key, out BitRange range)
    {
        key = default;
        range = default;
        long first = 0, last = -1;
        int count = args.Count - index;
        if (count > 3) return context.Fail(CommandErrors.Syntax);
        if (count > 0 && !Numbers.TryParse(args.Span(index), out first)) return context.Fail(CommandErrors.NotANumber);
        int unitBits = args.Is(index + 2, "BIT"u8) ? 1 : 8;
        bool isWrongUnit = count == 3 && unitBits == 8 && !args.Is(index + 2, "BYTE"u8);
        if (isWrongUnit && args.Is(0, "BITPOS"u8)) return context.Fail(CommandErrors.Syntax); // Redis's BITCOUNT checks the unit last
        if (count > 1 && !Numbers.TryParse(args.Span(index + 1), out last)) return context.Fail(CommandErrors.NotANumber);
        if (isWrongUnit) return context.Fail(CommandErrors.Syntax);
        if (!context.TryFindString(args[1], out key)) return false;
        (long start, long end) = RangeCommands.RangeOf(first, last, key.Length * 8L / unitBits);
        range = new BitRange(start * unitBits, end * unitBits, count > 1 && RangeCommands.IsBackwards(first, last));
        return true;
    }

    /// <summary>The bits from a start up to, but without, an end.</summary>
    private readonly record struct BitRange(long Start, long End, bool IsBackwards)
    {
        public int StartByte => (int)(Start / 8);

        public int EndByte => (int)((End + 7) / 8);

        /// <summary>Returns the part of the range that is in a piece, counted from the piece's first bit.</summary>
        public (int Start, int End) Within(StringPiece piece) =>
            ((int)Math.Max(0, Start - (8L * piece.Start)), (int)(Math.Min(End, 8L * piece.End) - (8L * piece.Start)));
    }
}
