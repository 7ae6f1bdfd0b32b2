using Gache.Store;
using Gache.Store.Effects;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.StringCommands;

namespace Gache.Commands.Types;

/// <summary>Commands on numbers of 1 to 64 bits at any place in a string.</summary>
internal static class BitFieldCommands
{
    private const int WorkOfOperation = 1_024;
    private const string WrongType = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.";

    private const string Syntax =
        "key [GET type offset \\| SET type offset value \\| INCRBY type offset number \\| OVERFLOW WRAP \\| SAT \\| FAIL]…";

    private enum Verb
    {
        Get,
        Set,
        Add,
    }

    /// <summary>Says what becomes of a number that does not fit its field.</summary>
    private enum Overflow
    {
        Wrap,
        Saturate,
        Fail,
    }

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("BITFIELD", Syntax, -2, "reads and changes numbers of 1 to 64 bits in the value", ReadWrite, Run, Bitmap) with
        {
            AccessOf = static args => args.HasFrom(2, "SET"u8) || args.HasFrom(2, "INCRBY"u8) ? ReadWrite : Read,
        },
        Row("BITFIELD_RO", "key [GET type offset]…", -2, "reads numbers of 1 to 64 bits in the value", Read, Run, Fast | Bitmap),
    ];

    private static void Run(CommandContext context, in RespArgs args)
    {
        List<Operation> operations = [];
        string? error = Parse(args, operations);
        context.Keys.Spend((long)operations.Count * WorkOfOperation);
        bool writes = operations.Exists(static one => one.Verb != Verb.Get);
        if (writes && args.Is(0, "BITFIELD_RO"u8)) error ??= "ERR BITFIELD_RO only supports the GET subcommand";
        if (error is not null)
        {
            context.Reply.Error(error);
            return;
        }

        if (!context.TryFindString(args[1], out StoredString key)) return;
        long length = writes ? operations.Max(static one => one.Verb == Verb.Get ? 0 : Bits.BytesFor(one.Offset, one.Width)) : 0;
        var results = new long?[operations.Count];
        bool grows = length > key.Length, hasChanged = false;
        if (writes && !key.TakesItems(length))
        {
            if (!StringDraft.TryBegin(context, key.Read(), length, out StringDraft draft)) return;
            for (int i = 0; i < results.Length; i++) results[i] = operations[i].Apply(draft.Bytes, ref hasChanged);
            if (!key.Read().SequenceEqual(draft.Bytes) && !draft.TryStore(args[1], Expiry.Keep)) return;
        }
        else
        {
            if (length > key.Length && !key.TryWrite(length - 1, [0])) return;
            for (int i = 0; i < results.Length; i++)
                if (context.Keys.IsRefused || !operations[i].TryApply(ref key, ref hasChanged, out results[i])) return;
        }

        for (int i = 0; grows && i < results.Length; i++) hasChanged |= operations[i].Verb != Verb.Get && results[i] is not null;
        if (hasChanged) context.Keys.Notify(KeyEvents.Strings, "setbit"u8, args[1]);
        context.Reply.Array(results.Length);
        foreach (long? result in results)
        {
            if (result is { } number) context.Reply.Number(number);
            else context.Reply.Null();
        }
    }

    /// <summary>Reads all operations. Returns the error, or null.</summary>
    private static string? Parse(in RespArgs args, List<Operation> operations)
    {
        Overflow overflow = Overflow.Wrap;
        for (int i = 2; i < args.Count;)
        {
            if (args.Is(i, "OVERFLOW"u8) && i + 1 < args.Count)
            {
                if (args.Is(i + 1, "WRAP"u8)) overflow = Overflow.Wrap;
                else if (args.Is(i + 1, "SAT"u8)) overflow = Overflow.Saturate;
                else if (args.Is(i + 1, "FAIL"u8)) overflow = Overflow.Fail;
                else return "ERR Invalid OVERFLOW type specified";
                i += 2;
                continue;
            }

            Verb? named = args.Is(i, "GET"u8) ? Verb.Get : args.Is(i, "SET"u8) ? Verb.Set : args.Is(i, "INCRBY"u8) ? Verb.Add : null;
            int next = i + (named == Verb.Get ? 3 : 4);
            if (named is not { } verb || next > args.Count) return CommandErrors.Syntax;
            if (!TryParseType(args.Span(i + 1), out bool isSigned, out int width)) return WrongType;
            ReadOnlySpan<byte> place = args.Span(i + 2);
            bool countsFields = place is [(byte)'#', ..];
            if (!Bits.TryParseOffset(countsFields ? place[1..] : place, countsFields ? width : 1, out long offset)) return Bits.WrongOffset;
            long operand = 0;
            if (verb != Verb.Get && !Numbers.TryParse(args.Span(i + 3), out operand)) return CommandErrors.NotANumber;
            operations.Add(new Operation(verb, isSigned, width, offset, operand, overflow));
            i = next;
        }

        return null;
    }

    private static bool TryParseType(ReadOnlySpan<byte> text, out bool isSigned, out int width)
    {
        (isSigned, width) = (text is [(byte)'i', ..], 0);
        if (text is not [(byte)'i' or (byte)'u', ..] || !Numbers.TryParse(text[1..], out long bits)) return false;
        width = (int)bits;
        return bits >= 1 && bits <= (isSigned ? 64 : 63);
    }

    private readonly record struct Operation(Verb Verb, bool IsSigned, int Width, long Offset, long Operand, Overflow Overflow)
    {
        public long Get(ReadOnlySpan<byte> bytes)
        {
            long field = (long)Bits.Get(bytes, Offset, Width);
            return IsSigned ? field << (64 - Width) >> (64 - Width) : field;
        }

        /// <summary>Executes the operation on a copy of its own bytes. Returns false if the change is refused.</summary>
        public bool TryApply(ref StoredString text, ref bool hasChanged, out long? reply)
        {
            Span<byte> field = stackalloc byte[(int)Bits.BytesFor(Offset % 8, Width)];
            text.CopyTo((int)(Offset / 8), field);
            Operation within = this with { Offset = Offset % 8 };
            long old = within.Get(field);
            reply = within.Apply(field, ref hasChanged);
            return within.Get(field) == old || text.TryWrite(Offset / 8, field);
        }

        /// <summary>Executes the operation. Returns its reply, or null if it fails.</summary>
        public long? Apply(Span<byte> bytes, ref bool hasChanged)
        {
            long old = Get(bytes);
            if (Verb == Verb.Get) return old;

            // Redis takes a negative value for an unsigned field as a very large one.
            Int128 wanted = Verb == Verb.Add ? (Int128)old + Operand : IsSigned ? (Int128)Operand : (Int128)(ulong)Operand;
            Int128 max = (Int128.One << (IsSigned ? Width - 1 : Width)) - 1;
            var nearest = Int128.Clamp(wanted, IsSigned ? -max - 1 : 0, max);
            if (nearest != wanted && Overflow == Overflow.Fail) return null;
            Bits.Set(bytes, Offset, Width, (ulong)(Overflow == Overflow.Saturate ? nearest : wanted));
            long now = Get(bytes);
            hasChanged |= now != old;
            return Verb == Verb.Set ? old : now;
        }
    }
}
