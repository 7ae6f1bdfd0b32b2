using System.Globalization;

namespace Gache.Primitives;

/// <summary>Reads and writes sizes as people write them: <c>1048576</c>, <c>512KiB</c>, <c>8MiB</c>, <c>2GiB</c>.</summary>
public static class ByteSize
{
    private static readonly (string Suffix, long Factor)[] Units =
    [
        ("TB", 1L << 40), ("TiB", 1L << 40), ("Ti", 1L << 40), ("T", 1L << 40),
        ("KB", 1L << 10), ("MB", 1L << 20), ("GB", 1L << 30),
        ("KiB", 1L << 10), ("MiB", 1L << 20), ("GiB", 1L << 30), ("Ki", 1L << 10), ("Mi", 1L << 20), ("Gi", 1L << 30), ("K", 1L << 10), ("M", 1L << 20), ("G", 1L << 30), ("B", 1),
    ];

    /// <summary>Reads a size in bytes.</summary>
    /// <param name="text">A whole number with or without a unit. Upper and lower case are equal.</param>
    /// <param name="bytes">The size, or 0 if the text is not a size.</param>
    /// <returns>False if the text is not a size or if the size does not fit 64 bits.</returns>
    /// <remarks>All units are powers of two. KB, MB and GB are that in Redis, too.</remarks>
    public static bool TryParse(string text, out long bytes)
    {
        ArgumentNullException.ThrowIfNull(text);
        long factor = 1;
        foreach ((string suffix, long unit) in Units)
        {
            if (!text.EndsWith(suffix, StringComparison.OrdinalIgnoreCase)) continue;
            text = text[..^suffix.Length].TrimEnd();
            factor = unit;
            break;
        }

        bytes = 0;
        if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) || number > long.MaxValue / factor)
            return false;
        bytes = number * factor;
        return true;
    }

    /// <summary>Returns why a text is not a size, as an addition to a message that says how a size looks.</summary>
    /// <param name="text">A text that <see cref="TryParse"/> refused.</param>
    /// <returns>The reason, or an empty string if there is no special one.</returns>
    public static string WhyNot(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.Contains('.') || text.Contains(',') ? "; fractions are not allowed: use the next smaller unit" : "";
    }

    /// <summary>Writes a size for people, rounded down to at most three digits: <c>1.5 GiB</c>.</summary>
    /// <param name="bytes">The size, 0 or more.</param>
    public static string Describe(double bytes)
    {
        string[] units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
        int unit = 0;
        for (; bytes >= 1000 && unit < units.Length - 1; unit++) bytes /= 1024;
        double shown = bytes < 10 ? Math.Floor(bytes * 10) / 10 : Math.Floor(bytes);
        return string.Create(CultureInfo.InvariantCulture, $"{shown} {units[unit]}");
    }

    /// <summary>Writes a size with the largest unit that gives a whole number.</summary>
    /// <param name="bytes">The size, 0 or more.</param>
    public static string Format(long bytes)
    {
        (string unit, long factor) = bytes switch
        {
            > 0 when bytes % (1L << 30) == 0 => ("GiB", 1L << 30),
            > 0 when bytes % (1L << 20) == 0 => ("MiB", 1L << 20),
            > 0 when bytes % (1L << 10) == 0 => ("KiB", 1L << 10),
            _ => ("", 1L),
        };
        return string.Create(CultureInfo.InvariantCulture, $"{bytes / factor}{unit}");
    }
}
