using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;

namespace Gache.Compare.Network;

/// <summary>The option <c>--round-trips</c>.</summary>
internal static class RoundTripsOption
{
    private const int MaxMilliseconds = 1_000;

    public static IReadOnlyList<TimeSpan> Default { get; } = [.. new[] { 1, 20, 160 }.Select(each => TimeSpan.FromMilliseconds(each))];

    public static Option<TimeSpan[]?> Create() => new("--round-trips")
    {
        HelpName = "MS,...",
        Description = "round trips between the hosts, in milliseconds and separated by commas [1,20,160]",
        Arity = ArgumentArity.ExactlyOne,
        CustomParser = Parse,
    };

    private static TimeSpan[]? Parse(ArgumentResult argument)
    {
        var roundTrips = new SortedSet<TimeSpan>();
        foreach (string text in argument.Tokens[0].Value.Split(','))
        {
            if (!int.TryParse(text, CultureInfo.InvariantCulture, out int milliseconds) || milliseconds is < 1 or > MaxMilliseconds)
            {
                argument.AddError($"--round-trips takes whole milliseconds from 1 to {MaxMilliseconds}, as in 1,20,160");
                return null;
            }

            roundTrips.Add(TimeSpan.FromMilliseconds(milliseconds));
        }

        return [.. roundTrips];
    }
}
