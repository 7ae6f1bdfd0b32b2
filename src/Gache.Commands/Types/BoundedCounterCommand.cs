using System.Text;
using Gache.Store;
using Gache.Store.Effects;

namespace Gache.Commands.Types;

/// <summary><c>INCREX</c>: adds to a number within bounds, and sets its expiry. <c>NX</c> and <c>XX</c> are options of Valkey.</summary>
internal static class BoundedCounterCommand
{
    private const string Syntax =
        $"key [NX \\| XX] [BYINT n \\| BYFLOAT n] [LBOUND n] [UBOUND n] [SATURATE] [{StringCommands.Times} \\| PERSIST] [ENX]";

    private const string NoInteger = "is not an integer or out of range";
    private const string NoFloat = "is not a valid float";
    private const string ReversedBounds = "ERR LBOUND can't be greater than UBOUND";

    /// <summary>The row of the table.</summary>
    public static CommandRow Row { get; } = StringCommands.Row(
        "INCREX", Syntax, -2, "adds to a number within bounds, and sets its expiry", KeyAccess.ReadWrite, Add, CommandTraits.Fast) with
    {
        HasCondition = static args => args.HasFrom(2, "NX"u8) || args.HasFrom(2, "XX"u8),
    };

    private static void Add(CommandContext context, in RespArgs args)
    {
        Options options = default;
        if (!context.Passes(options.Read(args, context.Keys))) return;
        if (options.FloatStep is { } step) AddFloat(context, args, options, step);
        else AddInteger(context, args, options);
    }

    private static void AddInteger(CommandContext context, in RespArgs args, in Options options)
    {
        (long lower, long upper, long old, Expiry expiry) = (long.MinValue, long.MaxValue, 0, default);
        string? error = options.LowerAt > 0 && !Numbers.TryParse(args.Span(options.LowerAt), out lower) ? $"ERR LBOUND {NoInteger}"
            : options.UpperAt > 0 && !Numbers.TryParse(args.Span(options.UpperAt), out upper) ? $"ERR UBOUND {NoInteger}"
            : lower > upper ? ReversedBounds
            : options.ReadExpiry(args, context.Keys.Date, out expiry);
        if (!context.Passes(error) || !context.TryFindString(args[1], out StoredString key)) return;
        bool isNumber = !key.Exists || DecimalText.TryParse(key.Read(DecimalText.MaxBytes + 1), out old);
        if (!context.Passes(isNumber ? null : CommandErrors.NotANumber)) return;

        Int128 sum = (Int128)old + (options.IntegerStep ?? 1);
        bool changes = options.Allow(key.Exists, isInBounds: sum >= lower && sum <= upper);
        long value = changes ? (long)Int128.Clamp(sum, lower, upper) : old;
        Int128 added = (Int128)value - old;
        if (!context.Passes(added == (long)added ? null : "ERR applied increment would overflow")) return;
        if (changes) Put(context.Keys, args[1], DecimalText.Format(value, stackalloc byte[DecimalText.MaxBytes]), options, expiry);
        context.Reply.Array(2);
        context.Reply.Number(value);
        context.Reply.Number((long)added);
    }

    private static void AddFloat(CommandContext context, in RespArgs args, in Options options, LongDouble step)
    {
        (DatabaseKeys keys, Expiry expiry) = (context.Keys, default);
        (LongDouble lower, LongDouble upper, LongDouble old) = (LongDouble.MaxValue.Negate(), LongDouble.MaxValue, default);
        string? error = options.LowerAt > 0 && !TryParse(args.Span(options.LowerAt), keys, out lower) ? $"ERR LBOUND {NoFloat}"
            : options.UpperAt > 0 && !TryParse(args.Span(options.UpperAt), keys, out upper) ? $"ERR UBOUND {NoFloat}"
            : lower.IsAbove(upper) ? ReversedBounds
            : options.ReadExpiry(args, keys.Date, out expiry);
        if (!context.Passes(error) || !context.TryFindString(args[1], out StoredString key)) return;
        error = key.Exists && !TryParse(key.Read(StoredString.MaxSmallBytes), keys, out old) ? $"ERR value {NoFloat}"
            : old.IsInfinite ? "ERR value cannot be Infinity"
            : null;
        if (!context.Passes(error)) return;

        LongDouble sum = old.Add(step);
        LongDouble? passedBound = sum.IsAbove(upper) ? upper : lower.IsAbove(sum) ? lower : null;
        bool changes = options.Allow(key.Exists, isInBounds: passedBound is null);
        LongDouble value = changes ? passedBound ?? sum : old;
        LongDouble added = value.Add(old.Negate());
        if (!context.Passes(added.IsInfinite ? "ERR applied increment would be Infinity" : null)) return;
        byte[] text = Encoding.ASCII.GetBytes(value.ToString());
        if (!context.Fits(text.Length)) return;
        if (changes) Put(keys, args[1], text, options, expiry);
        context.Reply.Array(2);
        context.Reply.Real(text);
        context.Reply.Real(Encoding.ASCII.GetBytes(added.ToString()));
    }

    private static bool TryParse(ReadOnlySpan<byte> text, DatabaseKeys keys, out LongDouble number)
    {
        LongDouble? parsed = LongDouble.Parse(text, keys);
        number = parsed.GetValueOrDefault();
        return parsed is not null;
    }

    private static void Put(DatabaseKeys keys, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, in Options options, Expiry expiry)
    {
        bool hadExpiry = keys.Find(key).ExpiresIn is not null;
        bool setsExpiry = options.Unit is not null && !(hadExpiry && options.KeepsOldExpiry);
        if (setsExpiry && expiry.RemainingAt(keys.Date) == 0)
        {
            keys.Delete(key);
            return;
        }

        keys.Put(key, value, setsExpiry ? expiry : options.Persists ? Expiry.Never : Expiry.Keep);
        keys.Notify(KeyEvents.Strings, options.FloatStep is null ? "incrby"u8 : "incrbyfloat"u8, key);
        if (setsExpiry) keys.Notify(KeyEvents.Generic, "expire"u8, key);
        else if (options.Persists && hadExpiry) keys.Notify(KeyEvents.Generic, "persist"u8, key);
    }

    /// <summary>The arguments after the key. The index of a missing one is 0.</summary>
    private struct Options
    {
        private bool? mustExist;
        private bool saturates;
        private int timeAt;

        public long? IntegerStep { get; private set; }

        public LongDouble? FloatStep { get; private set; }

        public int LowerAt { get; private set; }

        public int UpperAt { get; private set; }

        public ExpiryUnit? Unit { get; private set; }

        public bool Persists { get; private set; }

        public bool KeepsOldExpiry { get; private set; }

        /// <summary>Returns true if the key gets a new value.</summary>
        public readonly bool Allow(bool exists, bool isInBounds) => (isInBounds || saturates) && (mustExist ?? exists) == exists;

        /// <summary>Returns the error, or null. No option may come twice.</summary>
        public string? Read(in RespArgs args, DatabaseKeys keys)
        {
            string? error = null;
            for (int i = 2; i < args.Count && error is null; i++)
            {
                bool lacksStep = IntegerStep is null && FloatStep is null, lacksExpiry = Unit is null && !Persists;
                if (mustExist is null && (args.Is(i, "NX"u8) || args.Is(i, "XX"u8))) mustExist = args.Is(i, "XX"u8);
                else if (!saturates && args.Is(i, "SATURATE"u8)) saturates = true;
                else if (!KeepsOldExpiry && !Persists && args.Is(i, "ENX"u8)) KeepsOldExpiry = true;
                else if (!KeepsOldExpiry && lacksExpiry && args.Is(i, "PERSIST"u8)) Persists = true;
                else if (i + 1 == args.Count) error = CommandErrors.Syntax;
                else if (lacksStep && args.Is(i, "BYINT"u8)) error = ReadInteger(args.Span(++i));
                else if (lacksStep && args.Is(i, "BYFLOAT"u8)) error = ReadFloat(args.Span(++i), keys);
                else if (LowerAt == 0 && args.Is(i, "LBOUND"u8)) LowerAt = ++i;
                else if (UpperAt == 0 && args.Is(i, "UBOUND"u8)) UpperAt = ++i;
                else if (lacksExpiry && SetOptions.UnitOf(args, i) is { } unit) (Unit, timeAt) = (unit, ++i);
                else error = CommandErrors.Syntax;
            }

            return error;
        }

        /// <summary>Returns the error, or null.</summary>
        public readonly string? ReadExpiry(in RespArgs args, ulong date, out Expiry expiry)
        {
            expiry = default;
            return Unit is { } unit ? ExpiryArgs.Parse(args, timeAt, unit, mayBeNegative: false, date, out expiry)
                : KeepsOldExpiry ? "ERR ENX flag requires an expiration"
                : null;
        }

        private string? ReadInteger(ReadOnlySpan<byte> text)
        {
            IntegerStep = Numbers.TryParse(text, out long step) ? step : null;
            return IntegerStep is null ? $"ERR Increment {NoInteger}" : null;
        }

        private string? ReadFloat(ReadOnlySpan<byte> text, DatabaseKeys keys) => (FloatStep = LongDouble.Parse(text, keys)) switch
        {
            null => $"ERR Increment {NoFloat}",
            { IsInfinite: true } => "ERR BYFLOAT increment cannot be Infinity",
            _ => null,
        };
    }
}
