using System.Globalization;

namespace Gache.Primitives;

/// <summary>Reads sizes as Redis does: <c>1k</c> is 1,000 bytes, and <c>1kb</c> is 1,024.</summary>
public static class RedisSize
{
    /// <summary>Reads a size in bytes.</summary>
    /// <param name="text">A whole number, with or without b, k, kb, m, mb, g or gb in any case. KiB, MiB and GiB work, too.</param>
    /// <param name="bytes">The size, or 0 if the text is not a size.</param>
    /// <returns>False if the text is not a size or if the size does not fit 64 bits.</returns>
    public static bool TryParse(string text, out long bytes)
    {
        ArgumentNullException.ThrowIfNull(text);
        text = text.Trim();
        int digits = text.TakeWhile(char.IsAsciiDigit).Count();
        long factor = text[digits..].TrimStart().ToUpperInvariant() switch
        {
            "" or "B" => 1,
            "K" => 1_000,
            "M" => 1_000_000,
            "G" => 1_000_000_000,
            "KB" or "KIB" => 1L << 10,
            "MB" or "MIB" => 1L << 20,
            "GB" or "GIB" => 1L << 30,
            _ => 0,
        };
        bytes = 0;
        if (!long.TryParse(text.AsSpan(0, digits), NumberStyles.None, CultureInfo.InvariantCulture, out long number)) return false;
        if (factor == 0 || number > long.MaxValue / factor) return false;
        bytes = number * factor;
        return true;
    }
}
