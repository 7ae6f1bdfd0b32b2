using System.Text;
using Gache.Store;

namespace Gache.Commands.Types.Hashes;

/// <summary>Commands that add to a field of a hash. Scripts of reentrant locks and of limiters count with them.</summary>
internal static class HashCounters
{
    /// <summary>Executes HINCRBY.</summary>
    public static void Add(CommandContext context, in RespArgs args)
    {
        if (!Numbers.TryParse(args.Span(3), out long delta))
        {
            context.Fail(CommandErrors.NotANumber);
            return;
        }

        if (!Hash.TryOpen(context, args[1], out Hash hash)) return;
        bool isNumber = Numbers.TryParse(ValueOf(hash, args), out long number);
        Int128 sum = (Int128)number + delta;
        if (!isNumber) context.Fail("ERR hash value is not an integer");
        else if (sum != (long)sum) context.Fail(CommandErrors.Overflow);
        else if (TrySet(hash, args, DecimalText.Format((long)sum, stackalloc byte[DecimalText.MaxBytes])))
        {
            context.Keys.Notify(KeyEvents.Hashes, "hincrby"u8, args[1]);
            context.Reply.Number((long)sum);
        }
    }

    /// <summary>Executes HINCRBYFLOAT.</summary>
    public static void AddFloat(CommandContext context, in RespArgs args)
    {
        LongDouble? given = LongDouble.Parse(args.Span(3), context.Keys);
        if (given is not { IsInfinite: false } delta)
        {
            context.Fail(given is null ? "ERR value is not a valid float" : "ERR value is NaN or Infinity");
            return;
        }

        if (!Hash.TryOpen(context, args[1], out Hash hash)) return;
        if (LongDouble.Parse(ValueOf(hash, args), context.Keys) is not { } number) context.Fail("ERR hash value is not a float");
        else if (number.Add(delta) is not { IsInfinite: false } sum) context.Fail("ERR increment would produce NaN or Infinity");
        else if (sum.ToString() is var text && TrySet(hash, args, Encoding.ASCII.GetBytes(text)))
        {
            context.Keys.Notify(KeyEvents.Hashes, "hincrbyfloat"u8, args[1]);
            context.Reply.Bulk(text);
        }
    }

    private static ReadOnlySpan<byte> ValueOf(Hash hash, in RespArgs args) =>
        hash.TryGet(args.Span(2), out ReadOnlySpan<byte> value) ? value : "0"u8;

    private static bool TrySet(Hash hash, in RespArgs args, scoped ReadOnlySpan<byte> number) =>
        hash.TrySetCompact(args.Span(2), number)
        || hash.TrySet(RespArgs.Of(args[0], args[1], args[2], number.ToArray()), out _, keepsExpiry: true);
}
