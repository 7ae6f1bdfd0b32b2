using System.Globalization;
using System.Text.RegularExpressions;
using Gache.Primitives;

namespace Gache.Cli.Past;

/// <summary>Reads a moment as people type it: a time of day or a date, with or without a zone, or an age.</summary>
internal static partial class TypedTime
{
    private const string Forms = "give a time such as 14:02, \"yesterday 23:50\" or 2027-01-31T14:02:00Z, an age such as 10m, "
        + "or the place from a node's log";

    private static readonly string[] TimeFormats = ["H:mm", "H:mm:ss.FFFFFFF", "h:mmtt", "h:mm:ss.FFFFFFFtt"];

    /// <summary>Returns the moment. A time without a date is today's, and one without a zone is local.</summary>
    /// <exception cref="FormatException">The text is no moment, or means two. The message says what to type.</exception>
    public static DateTimeOffset Parse(string text, TimeProvider clock)
    {
        DateTimeOffset now = clock.GetUtcNow();
        if (long.TryParse(text.TrimStart('@'), NumberStyles.None, CultureInfo.InvariantCulture, out long number)) return OfNumber(number);
        if (Age().Match(text) is { Success: true } age && Duration.TryParse(age.Groups[1].Value, out TimeSpan ago)) return now - ago;
        if (DateAndTime().Match(text) is not { Success: true, Groups: var parts }) throw new FormatException(Forms);

        TimeZoneInfo zone = parts["zone"].Success ? ZoneOf(parts["zone"].Value) : clock.LocalTimeZone;
        DateOnly day = DayOf(parts["day"].Value, today: DateOnly.FromDateTime(TimeZoneInfo.ConvertTime(now, zone).DateTime));
        string typed = parts["time"].Value + parts["half"].Value.ToUpperInvariant();
        if (!TimeOnly.TryParseExact(typed, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.None, out TimeOnly time))
            throw new FormatException($"there is no time {typed}");
        var local = day.ToDateTime(time);
        return zone.IsAmbiguousTime(local) || zone.IsInvalidTime(local)
            ? throw new FormatException($"the clocks of {zone.Id} were changed at that time: add an offset, as in {typed}+01:00")
            : new DateTimeOffset(local, zone.GetUtcOffset(local));
    }

    /// <summary>Reads seconds or milliseconds since 1970. A small number may be an age, a time or an index, so it is refused.</summary>
    private static DateTimeOffset OfNumber(long number) => number switch
    {
        >= 1_000_000_000 and < 10_000_000_000 => DateTimeOffset.FromUnixTimeSeconds(number),
        >= 1_000_000_000_000 and < 10_000_000_000_000 => DateTimeOffset.FromUnixTimeMilliseconds(number),
        _ => throw new FormatException($"an age needs its unit: {Forms}"),
    };

    private static DateOnly DayOf(string text, DateOnly today) => text.ToUpperInvariant() switch
    {
        "" or "TODAY" => today,
        "YESTERDAY" => today.AddDays(-1),
        _ when DateOnly.TryParseExact(text.Replace('/', '-'), "yyyy-M-d", CultureInfo.InvariantCulture, default, out DateOnly day) => day,
        _ => throw new FormatException($"there is no day {text}"),
    };

    private static TimeZoneInfo ZoneOf(string text)
    {
        if (text.ToUpperInvariant() is "Z" or "UTC" or "GMT") return TimeZoneInfo.Utc;
        if (Offset().Match(text) is { Success: true, Groups: var parts })
        {
            var offset = new TimeSpan(Number(parts["hours"]), Number(parts["minutes"]), 0);
            if (offset.TotalHours <= 14) return TimeZoneInfo.CreateCustomTimeZone(text, text.Contains('-') ? -offset : offset, null, null);
        }

        // Abbreviations such as IST or CST mean several zones.
        return text.Contains('/') && TimeZoneInfo.TryFindSystemTimeZoneById(text, out TimeZoneInfo? named)
            ? named
            : throw new FormatException($"{text} is no known zone: use UTC, an offset such as +01:00, or a name such as Europe/Berlin");

        static int Number(Group digits) => digits.Success ? int.Parse(digits.Value, CultureInfo.InvariantCulture) : 0;
    }

    [GeneratedRegex(@"^-?(\d.*?[a-z])(?:\s+ago)?$", RegexOptions.IgnoreCase)]
    private static partial Regex Age();

    [GeneratedRegex(
        @"^(?:(?<day>2\d{3}[-/]\d\d?[-/]\d\d?|today|yesterday)(?:T|\s+))?"
        + @"(?<time>\d\d?:\d\d(?::\d\d(?:\.\d{1,7})?)?)(?:(?<=\.\d{7})\d+)?\s*(?<half>[ap]m\b)?\s*(?<zone>[a-z+-]\S*)?$",
        RegexOptions.IgnoreCase)]
    private static partial Regex DateAndTime();

    [GeneratedRegex("^(?:UTC|GMT)?[+-](?<hours>[0-9][0-9]?)(?::?(?<minutes>[0-5][0-9]))?$", RegexOptions.IgnoreCase)]
    private static partial Regex Offset();
}
