using System.Globalization;
using System.Text.RegularExpressions;

namespace Gache.Cli.Past;

/// <summary>Finds the user's time zone. .NET takes <c>TZ</c> for UTC unless it names a file, but POSIX also allows a rule there.</summary>
internal static partial class LocalZone
{
    private const string Name = "(?:(?<name>[a-z]{3,})|<(?<name>[a-z0-9+-]{3,})>)";
    private const string Hours = "[+-]?[0-9][0-9]?(?::[0-5][0-9]){0,2}";

    /// <summary>Returns the zone of a clock; null if <c>TZ</c> cannot be understood.</summary>
    public static TimeZoneInfo? Of(TimeProvider clock) =>
        Read(clock == TimeProvider.System ? Environment.GetEnvironmentVariable("TZ") : null, clock.LocalTimeZone);

    /// <summary>Returns the zone that a value of <c>TZ</c> means; null if it cannot be understood.</summary>
    /// <param name="variable">The value, such as <c>CST-8</c> or <c>CET-1CEST,M3.5.0,M10.5.0/3</c>.</param>
    /// <param name="found">The zone that .NET has made of it.</param>
    public static TimeZoneInfo? Read(string? variable, TimeZoneInfo found)
    {
        string text = (variable ?? "").TrimStart(':');
        bool mayBeUtc = text.ToUpperInvariant() is "" or "UTC" or "GMT" or "ETC/UTC" or "ETC/GMT" or "/ETC/LOCALTIME";
        if (mayBeUtc || found.Id != TimeZoneInfo.Utc.Id) return found;
        if (Rule().Match(text) is not { Success: true, Groups: var parts }) return null;
        try
        {
            CaptureCollection names = parts["name"].Captures;
            TimeSpan offset = -SpanOf(parts["west"].Value);
            if (names.Count == 1) return TimeZoneInfo.CreateCustomTimeZone(text, offset, text, names[0].Value);
            TimeSpan shift = parts["summer"].Success ? -SpanOf(parts["summer"].Value) - offset : TimeSpan.FromHours(1);
            var summer = TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
                DateTime.MinValue, DateTime.MaxValue.Date, shift, ChangeOf(parts, 0), ChangeOf(parts, 1));
            return TimeZoneInfo.CreateCustomTimeZone(text, offset, text, names[0].Value, names[1].Value, [summer]);
        }
        catch (Exception outOfRange) when (outOfRange is ArgumentException or InvalidTimeZoneException)
        {
            return null;
        }
    }

    private static TimeZoneInfo.TransitionTime ChangeOf(GroupCollection parts, int number)
    {
        TimeSpan time = Part("at") is ['/', .. var typed] ? SpanOf(typed) : TimeSpan.FromHours(2);
        return TimeZoneInfo.TransitionTime.CreateFloatingDateRule(
            DateTime.MinValue + time, Number(Part("month")), Number(Part("week")), (DayOfWeek)Number(Part("day")));

        string Part(string name) => parts[name].Captures[number].Value;
    }

    private static TimeSpan SpanOf(string text)
    {
        int[] numbers = [.. text.TrimStart('+', '-').Split(':').Select(Number), 0, 0];
        var span = new TimeSpan(numbers[0], numbers[1], numbers[2]);
        return text[0] == '-' ? -span : span;
    }

    private static int Number(string digits) => int.Parse(digits, CultureInfo.InvariantCulture);

    [GeneratedRegex(
        $"^{Name}(?<west>{Hours})(?:{Name}(?<summer>{Hours})?"
        + $@"(?:,M(?<month>[0-9][0-9]?)\.(?<week>[1-5])\.(?<day>[0-6])(?<at>(?:/{Hours})?))" + "{2})?$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Rule();
}
