using System.Globalization;
using System.Text.RegularExpressions;
using Gache.Primitives;

namespace Gache.Cli.Past;

/// <summary>Reads a moment as people type it, or as <c>date</c> and <c>journalctl</c> print it: a time, a date, or an age.</summary>
internal static partial class TypedTime
{
    /// <summary>The pattern of the days of the week.</summary>
    public const string Weekdays = "mon|tue|wed|thu|fri|sat|sun";

    private const string Month = "(?<month>jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)";
    private const string Year = "(?<year>2[0-9]{3})";
    private const string Day = "(?<day>[0-9][0-9]?)";

    /// <summary>The year may follow the time, if a day without a year came before.</summary>
    private const string LateYear = $@"(?(year)|(?(day)(?:\s+{Year})?|))";

    private const string Forms = "give a time such as 14:02, \"yesterday 23:50\" or 2027-01-31T14:02:00Z, an age such as 10m, "
        + "or a log position";

    private static readonly string[] TimeFormats = ["H:mm", "H:mm:ss.FFFFFFF", "h:mmtt", "h:mm:ss.FFFFFFFtt"];

    /// <summary>Returns the moment. A time without a date is today's, and one without a zone is local.</summary>
    /// <exception cref="FormatException">The text is no moment, or means two. The message says what to type.</exception>
    public static DateTimeOffset Parse(string text, TimeProvider clock)
    {
        DateTimeOffset now = clock.GetUtcNow();
        if (long.TryParse(text.TrimStart('@'), NumberStyles.None, CultureInfo.InvariantCulture, out long number)) return OfNumber(number);
        if (Seconds().Match(text) is { Success: true } seconds)
            return OfNumber((long)(decimal.Parse(seconds.Groups[1].Value, CultureInfo.InvariantCulture) * 1_000));
        if (Age().Match(text) is { Success: true } age && Duration.TryParse(age.Groups[1].Value, out TimeSpan ago)) return now - ago;
        if (DateAndTime().Match(text) is not { Success: true, Groups: var parts }) throw new FormatException(Forms);

        string name = parts["zone"].Value;
        TimeZoneInfo? own = LocalZone.Of(clock);
        bool isWinter = name.Equals(own?.StandardName, StringComparison.OrdinalIgnoreCase);
        bool isSummer = name.Equals(own?.DaylightName, StringComparison.OrdinalIgnoreCase);
        bool isOwnName = (isWinter || isSummer) && name is [not ('+' or '-'), ..] && OffsetOfAbbreviation(name) is null;
        TimeZoneInfo zone = (name is "" || isOwnName ? own : ZoneOf(name))
            ?? throw new FormatException("the time zone in the variable TZ is unknown on this machine: add an offset, as in 14:02+01:00");
        DateOnly day = DayOf(parts, today: DateOnly.FromDateTime(TimeZoneInfo.ConvertTime(now, zone).DateTime));
        if (!day.DayOfWeek.ToString().StartsWith(parts["weekday"].Value, StringComparison.OrdinalIgnoreCase))
            throw new FormatException($"{day:O} is a {day.DayOfWeek}: check the date");
        string typed = parts["time"].Value.Replace(',', '.') + parts["half"].Value.ToUpperInvariant();
        if (!TimeOnly.TryParseExact(typed, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.None, out TimeOnly time))
            throw new FormatException($"{typed} is not a valid time");
        var local = day.ToDateTime(time);
        TimeSpan[] offsets = zone.IsAmbiguousTime(local) ? zone.GetAmbiguousTimeOffsets(local) : [zone.GetUtcOffset(local)];
        if (isOwnName) offsets = Array.FindAll(offsets, offset => offset == zone.BaseUtcOffset ? isWinter : isSummer);
        if (offsets.Length == 1 && !zone.IsInvalidTime(local)) return new DateTimeOffset(local, offsets[0]);
        string fault = offsets is [] ? $"did not use {name}" : "changed its clocks (daylight saving time)";
        throw new FormatException($"the time zone {zone.Id} {fault} at that time: add an offset, as in {typed}+01:00");
    }

    /// <summary>Reads seconds or milliseconds since 1970. A small number may be an age, a time or an index, so it is refused.</summary>
    private static DateTimeOffset OfNumber(long number) => number switch
    {
        >= 1_000_000_000 and < 10_000_000_000 => DateTimeOffset.FromUnixTimeSeconds(number),
        >= 1_000_000_000_000 and < 10_000_000_000_000 => DateTimeOffset.FromUnixTimeMilliseconds(number),
        _ => throw new FormatException($"a number needs a unit: {Forms}"),
    };

    private static DateOnly DayOf(GroupCollection parts, DateOnly today)
    {
        if (!parts["day"].Success) return parts["yesterday"].Success ? today.AddDays(-1) : today;
        string text = $"{(parts["year"].Success ? Number(parts["year"]) : today.Year)}-{parts["month"]}-{parts["day"]}";
        if (!DateOnly.TryParseExact(text, ["yyyy-M-d", "yyyy-MMM-d"], CultureInfo.InvariantCulture, default, out DateOnly day))
            throw new FormatException($"{text} is not a valid date");

        // journalctl prints no year. Its "Dec 31" is of last year if it is read in January.
        return !parts["year"].Success && day > today.AddMonths(1) ? day.AddYears(-1) : day;
    }

    private static TimeZoneInfo ZoneOf(string text)
    {
        text = OffsetOfAbbreviation(text) ?? text;
        if (Offset().Match(text) is { Success: true, Groups: var parts })
        {
            var offset = new TimeSpan(Number(parts["hours"]), Number(parts["minutes"]), 0);
            if (offset.TotalHours <= 14) return TimeZoneInfo.CreateCustomTimeZone(text, text.Contains('-') ? -offset : offset, null, null);
        }

        return text.Contains('/') && TimeZoneInfo.TryFindSystemTimeZoneById(text, out TimeZoneInfo? named)
            ? named
            : throw new FormatException($"{text} is not a known time zone: use UTC, an offset such as +01:00, or a name "
                + "such as Europe/Berlin");
    }

    /// <summary>Knows common abbreviations with one meaning. Others, such as IST and CST, count only for the user's own zone.</summary>
    private static string? OffsetOfAbbreviation(string text) => text.ToUpperInvariant() switch
    {
        "PDT" or "MST" => "-7",
        "MDT" => "-6",
        "EST" => "-5",
        "EDT" => "-4",
        "Z" or "UTC" or "GMT" or "WET" => "+0",
        "CET" or "WEST" or "BST" => "+1",
        "CEST" or "EET" => "+2",
        "EEST" or "MSK" => "+3",
        "HKT" => "+8",
        "JST" or "KST" => "+9",
        "AEST" => "+10",
        "AEDT" => "+11",
        _ => null,
    };

    private static int Number(Group digits) => digits.Success ? int.Parse(digits.Value, CultureInfo.InvariantCulture) : 0;

    [GeneratedRegex(@"^@?([0-9]{10}\.[0-9]{1,9})$")]
    private static partial Regex Seconds();

    [GeneratedRegex(@"^-?(\d.*?[a-z])(?:\s+ago)?$", RegexOptions.IgnoreCase)]
    private static partial Regex Age();

    [GeneratedRegex(
        $@"^(?:(?:today|(?<yesterday>yesterday)|(?:(?<weekday>{Weekdays}),?\s+)?(?:{Year}[-/](?<month>\d\d?)[-/]{Day}"
        + $@"|(?:{Month}\s+{Day}|{Day}\s+{Month})(?:\s+{Year})?)"
        + $@"|(?:{Year}年\s*)?(?<month>\d\d?)月\s*{Day}日?(?:\s*星期.)?)(?:T|\s+))?"
        + @"(?<time>\d\d?:\d\d(?::\d\d(?:[.,]\d{1,7})?)?)(?:(?<=[.,]\d{7})\d+)?\s*(?<half>[ap]m\b)?"
        + $@"{LateYear}\s*(?<zone>[a-z+-]\S*)?{LateYear}$",
        RegexOptions.IgnoreCase)]
    private static partial Regex DateAndTime();

    [GeneratedRegex("^(?:UTC|GMT)?[+-](?<hours>[0-9][0-9]?)(?::?(?<minutes>[0-5][0-9]))?$", RegexOptions.IgnoreCase)]
    private static partial Regex Offset();
}
