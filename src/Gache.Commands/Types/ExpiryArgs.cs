using Gache.Store.Effects;

namespace Gache.Commands.Types;

/// <summary>The unit of a time in a command.</summary>
internal enum ExpiryUnit
{
    /// <summary>Seconds from now.</summary>
    Seconds,

    /// <summary>Milliseconds from now.</summary>
    Milliseconds,

    /// <summary>Seconds since 1970.</summary>
    AtSecond,

    /// <summary>Milliseconds since 1970.</summary>
    AtMillisecond,
}

/// <summary>Reads the expiry times in commands.</summary>
internal static class ExpiryArgs
{
    /// <summary>Reads a time.</summary>
    /// <param name="args">The command.</param>
    /// <param name="index">The argument with the number.</param>
    /// <param name="unit">The unit of the number.</param>
    /// <param name="mayBeNegative">True if the number may be 0 or less, as with EXPIRE. That removes the key.</param>
    /// <param name="date">The present date, in milliseconds since 1970.</param>
    /// <param name="expiry">The time.</param>
    /// <returns>The error, or null.</returns>
    public static string? Parse(in RespArgs args, int index, ExpiryUnit unit, bool mayBeNegative, ulong date, out Expiry expiry)
    {
        expiry = default;
        if (!Numbers.TryParse(args.Span(index), out long number)) return CommandErrors.NotANumber;
        bool isSeconds = unit is ExpiryUnit.Seconds or ExpiryUnit.AtSecond;
        bool overflows = isSeconds && number is > long.MaxValue / 1_000 or < long.MinValue / 1_000;
        if (overflows || (number <= 0 && !mayBeNegative)) return Invalid(args);
        ExpiryKind kind = unit is ExpiryUnit.AtSecond or ExpiryUnit.AtMillisecond ? ExpiryKind.AtDate : ExpiryKind.After;
        expiry = new Expiry(kind, (ulong)Math.Max(0, isSeconds ? number * 1_000 : number));
        return kind == ExpiryKind.After && expiry.Milliseconds > long.MaxValue - date ? Invalid(args) : null; // its date needs 64 bits
    }

    /// <summary>Returns the error for a time that is out of range.</summary>
    public static string Invalid(in RespArgs args) => $"ERR invalid expire time in '{args.Text(0).ToLowerInvariant()}' command";
}

/// <summary>The options after key and value in a SET, or after the key in a GETEX.</summary>
internal readonly record struct SetOptions(
    bool OnlyNew, bool OnlyPresent, bool Returns, bool Keeps, bool Persists, ExpiryUnit? Unit, int TimeAt, int ExpectedAt)
{
    /// <summary>Compares the key with the argument at <see cref="ExpectedAt"/>; null if the value does not matter.</summary>
    public ValueComparison? Comparison { get; private init; }

    /// <summary>True if the command needs the key's old value.</summary>
    public bool ReadsValue => Returns || Comparison is not null;

    /// <summary>Reads the options. Returns false if they are not valid.</summary>
    /// <param name="args">The command.</param>
    /// <param name="isSet">True for SET, false for GETEX.</param>
    /// <param name="options">The options.</param>
    /// <param name="first">The index of the first option, if it is not that of these commands.</param>
    public static bool TryParse(in RespArgs args, bool isSet, out SetOptions options, int? first = null)
    {
        options = default;
        for (int i = first ?? (isSet ? 3 : 2); i < args.Count; i++)
        {
            bool mayExpire = options is { Keeps: false, Persists: false } && i + 1 < args.Count;
            bool mayTest = isSet && options.Comparison is null;
            bool mayCompare = isSet && options is { OnlyNew: false, OnlyPresent: false } && i + 1 < args.Count;
            if (mayTest && args.Is(i, "NX"u8) && !options.OnlyPresent) options = options with { OnlyNew = true };
            else if (mayTest && args.Is(i, "XX"u8) && !options.OnlyNew) options = options with { OnlyPresent = true };
            else if (mayCompare && CompareCommands.ComparisonOf(args, i) is { } how && (options.Comparison ?? how) == how)
                options = options with { Comparison = how, ExpectedAt = ++i };
            else if (isSet && args.Is(i, "GET"u8)) options = options with { Returns = true };
            else if (isSet && args.Is(i, "KEEPTTL"u8) && options.Unit is null) options = options with { Keeps = true };
            else if (!isSet && args.Is(i, "PERSIST"u8) && options.Unit is null) options = options with { Persists = true };
            else if (mayExpire && UnitOf(args, i) is { } unit && (options.Unit ?? unit) == unit)
                options = options with { Unit = unit, TimeAt = ++i };
            else return false;
        }

        return true;
    }

    /// <summary>Reads the expiry that the options name. Returns the error, or null.</summary>
    public string? ReadExpiry(in RespArgs args, ulong date, out Expiry expiry)
    {
        expiry = Keeps ? Expiry.Keep : Expiry.Never;
        return Unit is { } unit ? ExpiryArgs.Parse(args, TimeAt, unit, mayBeNegative: false, date, out expiry) : null;
    }

    /// <summary>Returns the unit that an option names; null for another option.</summary>
    public static ExpiryUnit? UnitOf(in RespArgs args, int index) =>
        args.Is(index, "EX"u8) ? ExpiryUnit.Seconds
        : args.Is(index, "PX"u8) ? ExpiryUnit.Milliseconds
        : args.Is(index, "EXAT"u8) ? ExpiryUnit.AtSecond
        : args.Is(index, "PXAT"u8) ? ExpiryUnit.AtMillisecond
        : null;
}
