using System.Security.Cryptography;
using System.Text;

namespace Gache.Node.Access;

/// <summary>Names keys in log lines. A name is short and printable, and shows only as much of a key as is allowed.</summary>
internal static class KeyNames
{
    /// <summary>The most characters of a path, or of a key whose beginning is shown.</summary>
    public const int MaxCharacters = 32;

    private const int HashBytes = 8;

    /// <summary>Returns what log lines show of a key.</summary>
    public static string Of(ReadOnlySpan<byte> key, LoggedKeys keys) => keys switch
    {
        LoggedKeys.Prefix => Printable(Encoding.Latin1.GetString(key)),
        LoggedKeys.Hash => HashOf(key),
        _ => "*",
    };

    /// <summary>Returns the beginning of a text, with a question mark for each character that is not printable ASCII.</summary>
    public static string Printable(ReadOnlySpan<char> text)
    {
        bool isCut = text.Length > MaxCharacters;
        Span<char> shown = stackalloc char[MaxCharacters];
        ReadOnlySpan<char> taken = isCut ? text[..MaxCharacters] : text;
        for (int i = 0; i < taken.Length; i++) shown[i] = taken[i] is > ' ' and < '\x7f' ? taken[i] : '?';
        return string.Concat(shown[..taken.Length], isCut ? "..." : "");
    }

    private static string HashOf(ReadOnlySpan<byte> key)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(key, hash);
        return string.Concat("sha256:", Convert.ToHexStringLower(hash[..HashBytes]));
    }
}
