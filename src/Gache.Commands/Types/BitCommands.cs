using Gache.Store.Effects;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.StringCommands;

namespace Gache.Commands.Types;

/// <summary>Commands on the bits of strings. The log gets the whole value.</summary>
internal static class BitCommands
{
    private const string Units = "[BYTE \\| BIT]";

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("SETBIT", "key offset bit", 4, "sets a bit and returns its previous value", ReadWrite, Set, Bitmap),
        Row("GETBIT", "key offset", 3, "returns a bit", Read, Get, Fast | Bitmap),
        Row("BITCOUNT", $"key [first last {Units}]", -2, "counts the bits that are 1", Read, Count, Bitmap),
        Row("BITPOS", $"key bit [first [last {Units}]]", -3, "finds the first bit that is 0, or 1", Read, Find, Bitmap),
        Row("BITOP", "AND \\| OR \\| XOR \\| NOT target source…", -4, "combines strings bit by bit", ReadWrite, Combine, Bitmap) with
        {
            Keys = new KeyPositions(2, -1, 1), AccessByPlace = (Write, Read),
        },
    ];

    private static void Set(CommandContext context, in RespArgs args)
    {
        bool isOffset = Bits.TryParseOffset(args.Span(2), unitBits: 1, out long offset);
        if (!isOffset || !Numbers.TryParse(args.Span(3), out long bit) || bit is not (0 or 1))
        {
            context.Reply.Error(isOffset ? "ERR bit is not an integer or out of range" : Bits.WrongOffset);
            return;
        }

        if (!context.TryFindString(args[1], out StoredKey key)) return;
        long old = (long)Bits.Get(key.Value, offset), length = Bits.BytesFor(offset, width: 1);
        if (old != bit || length > key.Value.Length)
        {
            Span<byte> changed = [length > key.Value.Length ? default : key.Value[(int)length - 1]];
            Bits.Set(changed, offset % 8, width: 1, (ulong)bit);
            if (!StringDraft.TryPatch(context, args[1], key.Value, length - 1, changed)) return;
        }

        context.Reply.Number(old);
    }

    private static void Get(CommandContext context, in RespArgs args)
    {
        if (!Bits.TryParseOffset(args.Span(2), unitBits: 1, out long offset)) context.Reply.Error(Bits.WrongOffset);
        else if (context.TryFindString(args[1], out StoredKey key)) context.Reply.Number((long)Bits.Get(key.Value, offset));
    }

    private static void Count(CommandContext context, in RespArgs args)
    {
        if (!context.TryFindString(args[1], out StoredKey key)) return;
        string? error = ParseRange(args, 2, key.Value.Length, out BitRange range);
        if (args.Count == 3) error = CommandErrors.Syntax;
        if (!key.Exists || range.IsBackwards) context.Reply.Number(0); // as in Redis, also if arguments are wrong
        else if (error is not null) context.Reply.Error(error);
        else context.Reply.Number(Bits.Count(key.Value, range.Start, range.End));
        context.Keys.Spend(range.Bytes);
    }

    private static void Find(CommandContext context, in RespArgs args)
    {
        bool isNumber = Numbers.TryParse(args.Span(2), out long bit);
        if (!isNumber || bit is not (0 or 1))
        {
            context.Reply.Error(isNumber ? "ERR The bit argument must be 1 or 0." : CommandErrors.NotANumber);
            return;
        }

        if (!context.TryFindString(args[1], out StoredKey key)) return;
        if (!key.Exists)
        {
            context.Reply.Number(bit == 0 ? 0 : -1);
        }
        else if (ParseRange(args, 3, key.Value.Length, out BitRange range) is { } error)
        {
            context.Reply.Error(error);
        }
        else
        {
            context.Keys.Spend(range.Bytes);
            int found = Bits.Find(key.Value, range.Start, range.End, (ulong)bit);
            bool areZerosBehind = args.Count < 5 && range.End > range.Start; // unless the command names an end
            context.Reply.Number(found < 0 && bit == 0 && areZerosBehind ? range.End : found);
        }
    }

    /// <summary>Reads the optional arguments from an index on: first, last and their unit. Returns the error, or null.</summary>
    private static string? ParseRange(in RespArgs args, int index, int length, out BitRange range)
    {
        range = default;
        long first = 0, last = -1;
        int count = args.Count - index;
        if (count > 3) return CommandErrors.Syntax;
        if (count > 0 && !Numbers.TryParse(args.Span(index), out first)) return CommandErrors.NotANumber;
        int unitBits = args.Is(index + 2, "BIT"u8) ? 1 : 8;
        string? wrongUnit = count == 3 && unitBits == 8 && !args.Is(index + 2, "BYTE"u8) ? CommandErrors.Syntax : null;
        if (wrongUnit is not null && args.Is(0, "BITPOS"u8)) return wrongUnit; // Redis's BITCOUNT looks at the unit last
        if (count > 1 && !Numbers.TryParse(args.Span(index + 1), out last)) return CommandErrors.NotANumber;
        (int start, int end) = RangeCommands.RangeOf(first, last, length * 8 / unitBits);
        range = new BitRange(start * unitBits, end * unitBits, count > 1 && RangeCommands.IsBackwards(first, last));
        return wrongUnit;
    }

    private static void Combine(CommandContext context, in RespArgs args)
    {
        BitOperator? named = args.Is(1, "AND"u8) ? BitOperator.And
            : args.Is(1, "OR"u8) ? BitOperator.Or
            : args.Is(1, "XOR"u8) ? BitOperator.Xor
            : args.Is(1, "NOT"u8) ? BitOperator.Not
            : null;
        if (named is not { } how || (how == BitOperator.Not && args.Count > 4))
        {
            context.Reply.Error(named is null ? CommandErrors.Syntax : "ERR BITOP NOT must be called with a single source key.");
            return;
        }

        int length = 0;
        for (int i = 3; i < args.Count; i++)
        {
            if (!context.TryFindString(args[i], out StoredKey source)) return;
            length = Math.Max(length, source.Value.Length);
        }

        if (!StringDraft.TryBegin(context, default, length, out StringDraft draft)) return;
        int shortest = length;
        for (int i = 3; i < args.Count; i++)
        {
            ReadOnlySpan<byte> source = context.Keys.Find(args[i]).Value;
            context.Keys.Spend(source.Length);
            Bits.Combine(draft.Bytes[..source.Length], source, i == 3 && how == BitOperator.And ? BitOperator.Or : how);
            shortest = Math.Min(shortest, source.Length);
        }

        if (how == BitOperator.And) draft.Bytes[shortest..].Clear(); // missing bytes count as zeros
        if (length == 0) context.Keys.Remove(args[2]);
        else if (!draft.TryStore(args[2], Expiry.Never)) return;
        context.Reply.Number(length);
    }

    /// <summary>The bits from a start up to, but without, an end.</summary>
    private readonly record struct BitRange(int Start, int End, bool IsBackwards)
    {
        public int Bytes => (End - Start) / 8;
    }
}
