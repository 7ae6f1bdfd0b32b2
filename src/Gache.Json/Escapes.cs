using System.Buffers.Text;
using System.Text;

namespace Gache.Json;

/// <summary>Reads and writes the escapes of strings.</summary>
internal static class Escapes
{
    /// <summary>The most bytes of a character in canonical text.</summary>
    public const int MaxBytes = 6;

    private static ReadOnlySpan<byte> Letters => "\"\\bfnrt/"u8;

    private static ReadOnlySpan<byte> Meanings => "\"\\\b\f\n\r\t/"u8;

    /// <summary>Reads the escape with which a text begins. Returns its length, or 0 if it is invalid or half a surrogate pair.</summary>
    public static int Read(ReadOnlySpan<byte> text, out Rune character)
    {
        character = default;
        if (text.Length > 1 && Letters.IndexOf(text[1]) is >= 0 and int letter)
        {
            character = new Rune(Meanings[letter]);
            return 2;
        }

        if (CodeUnitOf(text) is not { } first) return 0;
        if (Rune.TryCreate(first, out character)) return MaxBytes;
        return CodeUnitOf(text[MaxBytes..]) is { } second && Rune.TryCreate(first, second, out character) ? 2 * MaxBytes : 0;
    }

    /// <summary>Returns the canonical spelling of a character, in a buffer of <see cref="MaxBytes"/>.</summary>
    public static ReadOnlySpan<byte> Spell(Rune character, Span<byte> buffer)
    {
        if (character.Value is >= ' ' and not ('"' or '\\')) return buffer[..character.EncodeToUtf8(buffer)];
        "\\u00"u8.CopyTo(buffer);
        if (Meanings.IndexOf((byte)character.Value) is >= 0 and int letter)
        {
            buffer[1] = Letters[letter];
            return buffer[..2];
        }

        buffer[4] = (byte)('0' + (character.Value / 16));
        buffer[5] = "0123456789abcdef"u8[character.Value % 16];
        return buffer;
    }

    private static char? CodeUnitOf(ReadOnlySpan<byte> text)
    {
        if (text.Length < MaxBytes || !text.StartsWith("\\u"u8)) return null;
        return Utf8Parser.TryParse(text[2..MaxBytes], out ushort unit, out int digits, 'x') && digits == 4 ? (char)unit : null;
    }
}
