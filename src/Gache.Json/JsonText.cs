using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;

namespace Gache.Json;

/// <summary>Makes and reads canonical text: minified UTF-8 with unique names, and one spelling for each string and number.</summary>
public static class JsonText
{
    /// <summary>The most arrays and objects that may enclose each other.</summary>
    public const int MaxDepth = 128;

    /// <summary>Checks JSON from outside, and returns its canonical text.</summary>
    /// <param name="input">UTF-8, with or without a byte order mark.</param>
    /// <param name="canonical">The input itself if it is canonical already.</param>
    /// <param name="error">The first mistake, with its line and its column in bytes.</param>
    /// <param name="budget">Limits the work. If it refuses, the call fails.</param>
    public static bool TryCanonicalize(
        ReadOnlySpan<byte> input, out ReadOnlySpan<byte> canonical, [NotNullWhen(false)] out string? error, JsonBudget? budget = null)
    {
        error = Canonicalizer.Run(input, budget ?? JsonBudget.Unlimited, out ArrayBufferWriter<byte>? changed);
        canonical = error is not null ? default : changed is null ? input : changed.WrittenSpan;
        return error is null;
    }

    /// <summary>Returns the type of a value.</summary>
    public static JsonKind KindOf(ReadOnlySpan<byte> value) => (char)value[0] switch
    {
        '{' => JsonKind.Map,
        '[' => JsonKind.List,
        '"' => JsonKind.Text,
        't' or 'f' => JsonKind.Boolean,
        'n' => JsonKind.Null,
        _ => value.ContainsAny((byte)'.', (byte)'e') ? JsonKind.Fraction : JsonKind.Whole,
    };

    /// <summary>Returns true if a value is a number of either type.</summary>
    public static bool IsNumber(ReadOnlySpan<byte> value) => (char)value[0] is '-' or (>= '0' and <= '9');

    /// <summary>Returns the double that is nearest to a number.</summary>
    public static double NumberOf(ReadOnlySpan<byte> value) => double.Parse(value, NumberStyles.Float, CultureInfo.InvariantCulture);

    /// <summary>Returns true if a value is an integer that fits 64 bits with a sign.</summary>
    public static bool TryGetInteger(ReadOnlySpan<byte> value, out long number) =>
        long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);

    /// <summary>Returns the UTF-8 that a string stands for. It allocates only if the string has escapes.</summary>
    public static ReadOnlySpan<byte> StringOf(ReadOnlySpan<byte> value)
    {
        ReadOnlySpan<byte> rest = value[1..^1];
        if (!rest.Contains((byte)'\\')) return rest;
        var plain = new ArrayBufferWriter<byte>(rest.Length);
        while (rest.IndexOf((byte)'\\') is >= 0 and int at)
        {
            plain.Write(rest[..at]);
            rest = rest[(at + Escapes.Read(rest[at..], out Rune character))..];
            plain.Advance(character.EncodeToUtf8(plain.GetSpan()));
        }

        plain.Write(rest);
        return plain.WrittenSpan;
    }

    /// <summary>Writes valid UTF-8 as a canonical string, with its quotes.</summary>
    public static void WriteString(ReadOnlySpan<byte> utf8, IBufferWriter<byte> output)
    {
        Span<byte> buffer = stackalloc byte[Escapes.MaxBytes];
        output.Write("\""u8);
        for (int at; (at = ValueEnds.OfPlainBytes(utf8, 0)) < utf8.Length; utf8 = utf8[(at + 1)..])
        {
            output.Write(utf8[..at]);
            output.Write(Escapes.Spell(new Rune(utf8[at]), buffer));
        }

        output.Write(utf8);
        output.Write("\""u8);
    }

    /// <summary>Writes a double as a canonical <see cref="JsonKind.Fraction"/>, or as null if it is not finite.</summary>
    public static void WriteNumber(double number, IBufferWriter<byte> output) =>
        output.Write(double.IsFinite(number) ? NumberText.Of(number, stackalloc byte[NumberText.MaxBytes]) : "null"u8);

    /// <summary>Returns the most arrays and objects that enclose each other in a text.</summary>
    internal static int DepthOf(ReadOnlySpan<byte> text)
    {
        (int depth, int deepest) = (0, 0);
        for (int at = 0; at < text.Length; at++)
        {
            if (text[at] == '"') at = ValueEnds.OfString(text, at) - 1;
            else if (ValueEnds.IsOpening(text[at])) deepest = Math.Max(deepest, ++depth);
            else if (ValueEnds.IsClosing(text[at])) depth--;
        }

        return deepest;
    }
}
