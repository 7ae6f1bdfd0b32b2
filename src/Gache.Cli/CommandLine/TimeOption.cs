using System.CommandLine;
using System.Globalization;
using Gache.Primitives;

namespace Gache.Cli.CommandLine;

/// <summary>Options that take a time, such as <c>1500ms</c>, <c>30s</c>, <c>5m</c> or <c>2h</c>. A plain number means seconds.</summary>
internal static class TimeOption
{
    /// <summary>Creates an option for a time from <paramref name="least"/> to <paramref name="most"/>.</summary>
    public static Option<TimeSpan?> Create(string name, string description, TimeSpan least, TimeSpan most) => new(name)
    {
        Description = description,
        HelpName = "TIME",
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (Duration.TryParse(TypedText.Clean(text), out TimeSpan time) && time >= least && time <= most) return time;
            result.AddError($"{name} '{text}' is not valid: give a time from {Text(least)} to {Text(most)}. "
                + "Write it like 1500ms, 30s, 5m or 2h");
            return null;
        },
    };

    private static string Text(TimeSpan time) => time switch
    {
        { TotalDays: > 1 } => string.Create(CultureInfo.InvariantCulture, $"{time.TotalDays:0.##}d"),
        { TotalHours: >= 1 } => string.Create(CultureInfo.InvariantCulture, $"{time.TotalHours:0.##}h"),
        { TotalSeconds: > 0 and < 1 } => string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds:0}ms"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.##}s"),
    };
}
