using System.Buffers;
using Gache.Search.Indexing;
using Gache.Search.Results;

namespace Gache.Search.Expressions;

/// <summary>Has the functions of expressions. As in RediSearch, they count bytes, and change the case of ASCII letters only.</summary>
internal static class Functions
{
    private const int MaxSplitItems = 1024;

    /// <summary>A search for a text may compare about this many of its bytes at once.</summary>
    private const int BytesComparedAtOnce = 64;

    /// <summary>Finding one match, or converting one byte of a time's format, takes as long as reading this many bytes.</summary>
    private const int BytesOfOneStep = 16;

    private static readonly Dictionary<string, Function> ByName = new(StringComparer.OrdinalIgnoreCase)
    {
        ["abs"] = OfNumber(Math.Abs),
        ["ceil"] = OfNumber(Math.Ceiling),
        ["floor"] = OfNumber(Math.Floor),
        ["log"] = OfNumber(Math.Log),
        ["log2"] = OfNumber(Math.Log2),
        ["exp"] = OfNumber(Math.Exp),
        ["sqrt"] = OfNumber(Math.Sqrt),
        ["exists"] = new(1, 1, static (args, _) => Operators.Of(args[0].Kind > ValueKind.Null)),
        ["to_number"] = new(1, 1, static (args, _) => Value.Of(Operators.NumberOf(args[0]))),
        ["to_str"] = new(1, 1, static (args, _) => Value.Of(args[0].ToText())),
        ["upper"] = new(1, 1, static (args, _) => ChangeCase(args[0], 'a')),
        ["lower"] = new(1, 1, static (args, _) => ChangeCase(args[0], 'A')),
        ["strlen"] = new(1, 1, static (args, _) => Value.Of(TextOf(args[0], "strlen").Length)),
        ["startswith"] = new(2, 2, StartsWith),
        ["contains"] = new(2, 2, Contains),
        ["substr"] = new(3, 3, Substring),
        ["format"] = new(1, int.MaxValue, Format),
        ["split"] = new(1, 3, Split),
        ["timefmt"] = new(1, 2, FormatTime),
        ["parsetime"] = new(2, 2, ParseTime),
        ["minute"] = OfTime(static time => TimeFormat.SecondsOf(time) - time.Second),
        ["hour"] = OfTime(static time => TimeFormat.SecondsOf(time.Date.AddHours(time.Hour))),
        ["day"] = OfTime(static time => TimeFormat.SecondsOf(time.Date)),
        ["month"] = OfTime(static time => TimeFormat.SecondsOf(time.Date.AddDays(1 - time.Day))),
        ["year"] = OfTime(static time => time.Year),
        ["dayofweek"] = OfTime(static time => (int)time.DayOfWeek),
        ["dayofmonth"] = OfTime(static time => time.Day),
        ["dayofyear"] = OfTime(static time => time.DayOfYear - 1),
        ["monthofyear"] = OfTime(static time => time.Month - 1),
        ["geodistance"] = new(2, 4, GeoDistance),
        ["matched_terms"] = new(1, 2, MatchedTerms),
    };

    /// <summary>Returns the call of a function, or refuses its name or the number of its arguments.</summary>
    public static Expression Call(string name, Expression[] arguments)
    {
        bool isCase = name.Equals("case", StringComparison.OrdinalIgnoreCase);
        if (isCase && arguments is [{ } condition, { } whenTrue, { } whenFalse])
        {
            return evaluation => (Operators.IsTrue(condition(evaluation)) ? whenTrue : whenFalse)(evaluation);
        }

        if (!ByName.TryGetValue(name, out Function? function) && !isCase) throw new RefusedException($"Unknown function name '{name}'");
        if (function is null || arguments.Length < function.MinArguments || arguments.Length > function.MaxArguments)
        {
            throw new RefusedException($"Invalid number of arguments for function '{name}'");
        }

        return evaluation =>
        {
            var values = new Value[arguments.Length];
            for (int i = 0; i < values.Length; i++) values[i] = arguments[i](evaluation).Plain;
            Value result = function.Run(values, evaluation);
            evaluation.Spend(result.Text.Length);
            return result;
        };
    }

    private static Function OfNumber(Func<double, double> compute) =>
        new(1, 1, (args, _) => Value.Of(args[0].TryGetNumber(out double number) ? compute(number) : double.NaN));

    private static Function OfTime(Func<DateTime, double> compute) =>
        new(1, 1, (args, _) => TimeOf(args[0]) is { } time && time >= DateTime.UnixEpoch ? Value.Of(compute(time)) : Value.Null);

    private static DateTime? TimeOf(Value value) => value.TryGetNumber(out double seconds) ? TimeFormat.TimeOf(seconds) : null;

    private static ReadOnlySpan<byte> TextOf(Value value, string function) =>
        value.Kind == ValueKind.Text ? value.Text.Span : throw new RefusedException($"Invalid type for {function}. Expected string");

    private static Value ChangeCase(Value value, char firstChanged)
    {
        if (value.Kind != ValueKind.Text) return Value.Null;
        byte[] text = value.Text.ToArray();
        foreach (ref byte letter in text.AsSpan()) letter ^= (uint)(letter - firstChanged) < 26 ? (byte)('a' - 'A') : (byte)0;
        return Value.Of(text);
    }

    private static Value StartsWith(Value[] args, Evaluation _) =>
        Operators.Of(TextOf(args[0], "startswith").StartsWith(TextOf(args[1], "startswith")));

    /// <summary>Counts the occurrences, also those that overlap.</summary>
    private static Value Contains(Value[] args, Evaluation evaluation)
    {
        ReadOnlySpan<byte> text = TextOf(args[0], "contains"), part = TextOf(args[1], "contains");
        if (part.IsEmpty) return Value.Of(text.Length + 1);
        evaluation.Spend((long)text.Length * (part.Length / BytesComparedAtOnce));
        int count = 0;
        for (int at = text.IndexOf(part); at >= 0; at = text.IndexOf(part), count++)
        {
            evaluation.Spend(BytesOfOneStep);
            text = text[(at + 1)..];
        }

        return Value.Of(count);
    }

    /// <summary>A negative offset counts from the end. A negative length leaves out that many bytes at the end.</summary>
    private static Value Substring(Value[] args, Evaluation _)
    {
        int size = TextOf(args[0], "substr").Length;
        (int offset, int length) = ((int)Operators.NumberOf(args[1]), (int)Operators.NumberOf(args[2]));
        offset = Math.Clamp(offset < 0 ? size + offset : offset, 0, size);
        length = Math.Clamp(length < 0 ? size - offset + length : length, 0, size - offset);
        return Value.Of(args[0].Text.Span.Slice(offset, length).ToArray()); // a slice would keep the whole text in memory
    }

    private static Value Format(Value[] args, Evaluation evaluation)
    {
        ReadOnlySpan<byte> format = TextOf(args[0], "format");
        var text = new ArrayBufferWriter<byte>();
        int next = 1;
        for (int at = format.IndexOf((byte)'%'); at >= 0; format = format[(at + 2)..], at = format.IndexOf((byte)'%'))
        {
            evaluation.Spend(BytesOfOneStep);
            text.Write(format[..at]);
            text.Write(format[(at + 1)..] switch
            {
                [(byte)'%', ..] => "%"u8,
                [(byte)'s', ..] when next == args.Length => throw new RefusedException("Not enough arguments for format"),
                [(byte)'s', ..] => args[next++] is { Kind: not ValueKind.Null } value ? value.ToText().Span : "(null)"u8,
                _ => throw new RefusedException("Unknown format specifier passed: use %s or %%"),
            });
        }

        return Value.Of((byte[])[.. text.WrittenSpan, .. format]);
    }

    private static Value Split(Value[] args, Evaluation evaluation)
    {
        ReadOnlySpan<byte> text = TextOf(args[0], "split");
        ReadOnlySpan<byte> separators = args.Length > 1 ? TextOf(args[1], "split") : ","u8;
        ReadOnlySpan<byte> stripped = args.Length > 2 ? TextOf(args[2], "split") : " "u8;
        evaluation.Spend((long)text.Length * ((separators.Length + stripped.Length) / 4));
        List<Value> items = [];
        while (!text.IsEmpty && items.Count < MaxSplitItems)
        {
            evaluation.Spend(BytesOfOneStep);
            int end = text.IndexOfAny(separators) is >= 0 and int found ? found : text.Length;
            if (text[..end].Trim(stripped) is { IsEmpty: false } item) items.Add(Value.Of(item.ToArray()));
            text = text[Math.Min(end + 1, text.Length)..];
        }

        return Value.OfList(items);
    }

    private static Value FormatTime(Value[] args, Evaluation evaluation)
    {
        ReadOnlySpan<byte> format = args.Length > 1 ? TextOf(args[1], "timefmt") : "%FT%TZ"u8;
        evaluation.Spend((long)format.Length * BytesOfOneStep);
        return TimeOf(args[0]) is { } time && TimeFormat.Write(time, format) is { } text ? Value.Of(text) : Value.Null;
    }

    private static Value ParseTime(Value[] args, Evaluation evaluation)
    {
        ReadOnlySpan<byte> format = TextOf(args[1], "parsetime");
        evaluation.Spend((long)format.Length * BytesOfOneStep);
        return TimeFormat.Read(TextOf(args[0], "parsetime"), format) is { } seconds ? Value.Of(seconds) : Value.Null;
    }

    /// <summary>Returns the meters between two places. Each is a text, or a longitude and a latitude.</summary>
    private static Value GeoDistance(Value[] args, Evaluation _)
    {
        int next = 0;
        return Value.Of(Next() is { } from && Next() is { } to ? Math.Round(from.MetersTo(to), 2) : double.NaN);

        GeoPoint? Next()
        {
            if (next == args.Length) return null;
            Value first = args[next++];
            if (!first.TryGetNumber(out double longitude)) return GeoPoint.TryParse(first.ToText().Span, out GeoPoint point) ? point : null;
            return next < args.Length && args[next++].TryGetNumber(out double latitude) ? new GeoPoint(longitude, latitude) : null;
        }
    }

    /// <summary>The parser adds the list of all matched words as the first argument. As in RediSearch, a bad count means all.</summary>
    private static Value MatchedTerms(Value[] args, Evaluation evaluation)
    {
        evaluation.Spend(args[0].Text.Length);
        int count = args is [_, var given] && given.TryGetNumber(out double most) && most >= 1 ? (int)most : int.MaxValue;
        return args[0].Text.IsEmpty ? Value.Null : Value.OfList(args[0].Items().Take(count));
    }

    private sealed record Function(int MinArguments, int MaxArguments, Func<Value[], Evaluation, Value> Run);
}
