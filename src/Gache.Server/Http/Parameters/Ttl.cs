using System.Globalization;
using Gache.Store.Commands;

namespace Gache.Server.Http.Parameters;

/// <summary>The time to live of a key, as a request gives it.</summary>
/// <param name="Milliseconds">The time in milliseconds, up to 10 years; 0 if none was given.</param>
/// <param name="Keeps">True if the key keeps the time that it has left.</param>
internal readonly record struct Ttl(ulong Milliseconds, bool Keeps)
{
    /// <summary>The error text for a malformed time to live.</summary>
    public const string Words =
        "a TTL must be from 1 ms to 10 years. Write a number of seconds, or a duration such as 1500ms, 30s, 5m, 2h or 7d. "
        + $"The parameter 'ttl' also accepts '{Keep}'";

    /// <summary>The value that keeps the time that the key has left.</summary>
    public const string Keep = "keep";

    /// <summary>The form of a time, as a regular expression for the API description.</summary>
    public const string Pattern = "^0*[1-9][0-9]*(ms|s|m|h|d)?$";

    /// <summary>The same where <see cref="Keep"/> is allowed.</summary>
    public const string PatternOrKeep = $"^({Keep}|0*[1-9][0-9]*(ms|s|m|h|d)?)$";

    /// <summary>Reads a time to live. Returns false if it is malformed or out of range.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, bool mayKeep, out Ttl ttl)
    {
        ttl = new Ttl(0, Keeps: true);
        if (text.SequenceEqual(Keep)) return mayKeep;

        int digits = text.IndexOfAnyExceptInRange('0', '9');
        if (digits < 0) digits = text.Length;
        ulong unit = text[digits..] switch
        {
            "ms" => 1,
            "" or "s" => 1_000,
            "m" => 60_000,
            "h" => 3_600_000,
            "d" => 86_400_000,
            _ => 0,
        };
        if (unit == 0 || !ulong.TryParse(text[..digits], NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)) return false;
        if (number == 0 || number > WriteOptions.MaxTtlMilliseconds / unit) return false;
        ttl = new Ttl(number * unit, Keeps: false);
        return true;
    }
}
