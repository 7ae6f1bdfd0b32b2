using System.Buffers;
using System.Text;
using Gache.Search.Collections;

namespace Gache.Search.Text;

/// <summary>Classifies and converts the characters of UTF-8 text. Invalid bytes stay as they are.</summary>
internal static class Characters
{
    /// <summary>All bytes that are no <see cref="IsWordPart"/>.</summary>
    public static readonly SearchValues<byte> NoWordParts = Where(static c => !IsWordPart(c));

    private static readonly SearchValues<byte> LowerCaseAscii = Where(static c => c < 128 && !char.IsAsciiLetterUpper((char)c));

    public static ReadOnlySpan<byte> Blanks => " \t\n\v\f\r"u8;

    public static bool IsControl(byte c) => c is < 32 or 127;

    public static bool IsWordPart(byte c) => c >= 128 || c == '_' || char.IsAsciiLetterOrDigit((char)c);

    public static bool EndsWord(byte c) => !IsWordPart(c) && c != '\\' && (c == '\t' || !IsControl(c));

    /// <summary>Returns whether the text begins with a backslash and a punctuation mark or blank.</summary>
    public static bool StartsWithEscape(ReadOnlySpan<byte> text) =>
        text is [(byte)'\\', byte c, ..] && (c == '_' || Blanks.Contains(c) || !(IsWordPart(c) || IsControl(c)));

    public static byte[] Unescape(ReadOnlySpan<byte> text)
    {
        byte[] plain = new byte[text.Length];
        int length = 0;
        for (int at = 0; at < text.Length; at++)
        {
            if (StartsWithEscape(text[at..])) at++;
            plain[length++] = text[at];
        }

        Array.Resize(ref plain, length);
        return plain;
    }

    public static byte[] ToLower(ReadOnlySpan<byte> text) => ToLower(text, new Scratch<byte>()).ToArray();

    /// <summary>Returns the text in lower case. It uses the buffer only if the text may change.</summary>
    public static ReadOnlySpan<byte> InLowerCase(ReadOnlySpan<byte> text, Scratch<byte> buffer) =>
        text.ContainsAnyExcept(LowerCaseAscii) ? ToLower(text, buffer) : text;

    /// <summary>Replaces the content of a buffer by the text in lower case.</summary>
    public static Span<byte> ToLower(ReadOnlySpan<byte> text, Scratch<byte> buffer)
    {
        buffer.Clear();
        if (Ascii.ToLower(text, buffer.Extend(text.Length), out _) == OperationStatus.Done) return buffer.Span;
        buffer.Clear();
        while (!text.IsEmpty)
        {
            bool isValid = Rune.DecodeFromUtf8(text, out Rune rune, out int length) == OperationStatus.Done;
            Rune lower = Rune.ToLowerInvariant(rune);

            // Unicode lowers one letter to two characters: the I with a dot. .NET leaves that letter as it is.
            if (rune.Value == 0x130) buffer.Add("i\u0307"u8);
            else if (isValid) lower.EncodeToUtf8(buffer.Extend(lower.Utf8SequenceLength));
            else buffer.Add(text[..length]);
            text = text[length..];
        }

        return buffer.Span;
    }

    private static SearchValues<byte> Where(Func<byte, bool> has) =>
        SearchValues.Create([.. Enumerable.Range(0, 256).Select(static c => (byte)c).Where(has)]);
}
