using System.Text;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.StringCommands;

namespace Gache.Commands.Types;

/// <summary>Commands on strings that hold numbers.</summary>
internal static class CounterCommands
{
    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Counter("INCR", "key", 2, "adds 1 to a number", sign: 1),
        Counter("DECR", "key", 2, "subtracts 1 from a number", sign: -1),
        Counter("INCRBY", "key number", 3, "adds the given amount to an integer", sign: 1),
        Counter("DECRBY", "key number", 3, "subtracts the given amount from an integer", sign: -1),
        Row("INCRBYFLOAT", "key number", 3, "adds the given amount to a floating-point number", ReadWrite, AddFloat, Fast),
        BoundedCounterCommand.Row,
    ];

    private static CommandRow Counter(string name, string syntax, int arity, string summary, int sign)
    {
        return Row(name, syntax, arity, summary, ReadWrite, Run, Fast) with { Plain = new(Encode, ReplySum) };

        void Run(CommandContext context, in RespArgs args) => Add(context, args, sign);

        byte[]? Encode(in RespArgs args, in PlainOptions plain) => ParseDelta(args, sign, out long delta) is null
            ? plain.Encode(CommandKind.Add, args.Span(1), default, new WriteOptions { Counter = new CounterTerms(delta) })
            : null;
    }

    private static string? ParseDelta(in RespArgs args, int sign, out long delta)
    {
        delta = 1;
        if (args.Count > 2 && !Numbers.TryParse(args.Span(2), out delta)) return CommandErrors.NotANumber;
        if (sign < 0 && delta == long.MinValue) return "ERR decrement would overflow";
        delta *= sign;
        return null;
    }

    private static void Add(CommandContext context, in RespArgs args, int sign)
    {
        if (ParseDelta(args, sign, out long delta) is { } error)
        {
            context.Reply.Error(error);
            return;
        }

        if (!context.TryFindString(args[1], out StoredString key)) return;
        long number = 0;
        ReadOnlySpan<byte> digits = key.Read(DecimalText.MaxBytes + 1);
        if (key.Exists && !DecimalText.TryParse(digits, out number)) // as the store reads it: another client may have set 007
        {
            context.Reply.Error(CommandErrors.NotANumber);
        }
        else if (!new CounterTerms(delta).TryAdd(number, out long sum))
        {
            context.Reply.Error(CommandErrors.Overflow);
        }
        else
        {
            context.Keys.Put(args[1], DecimalText.Format(sum, stackalloc byte[DecimalText.MaxBytes]), Expiry.Keep);
            context.Keys.Notify(KeyEvents.Strings, "incrby"u8, args[1]);
            context.Reply.Number(sum);
        }
    }

    private static void ReplySum(RespWriter reply, in ApplyResult result)
    {
        if (result.Status == ApplyStatus.Done) reply.Number(result.Number);
        else if (result.Status != ApplyStatus.NotANumber) reply.Error(CommandErrors.Overflow);
        else reply.Error((ValueKind)result.Number == ValueKind.String ? CommandErrors.NotANumber : CommandErrors.WrongType);
    }

    private static void AddFloat(CommandContext context, in RespArgs args)
    {
        if (!context.TryFindString(args[1], out StoredString key)) return;
        if (LongDouble.Parse(key.Exists ? key.Read(StoredString.MaxSmallBytes) : "0"u8, context.Keys) is not { } number
            || LongDouble.Parse(args.Span(2), context.Keys) is not { } delta)
        {
            context.Reply.Error("ERR value is not a valid float");
            return;
        }

        if (number.Add(delta) is not { IsInfinite: false } sum)
        {
            context.Reply.Error("ERR increment would produce NaN or Infinity");
            return;
        }

        byte[] text = Encoding.ASCII.GetBytes(sum.ToString());
        if (!context.Fits(text.Length)) return;
        context.Keys.Put(args[1], text, Expiry.Keep);
        context.Keys.Notify(KeyEvents.Strings, "incrbyfloat"u8, args[1]);
        context.Reply.Bulk(text);
    }
}
