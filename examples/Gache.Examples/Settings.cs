using System.Globalization;
using Gache.Client;

namespace Gache.Examples;

/// <summary>The settings from the environment, the same as for the scripts in <c>shell/</c>.</summary>
internal static class Settings
{
    /// <summary>The nodes, and the login for a secured cluster.</summary>
    public static GacheClientOptions Client { get; } = new()
    {
        Addresses = Environment.GetEnvironmentVariable("GACHE") ?? "localhost:8000",
        LoginFile = Environment.GetEnvironmentVariable("GACHE_LOGIN"),
    };

    /// <summary>How long locks and leaderships last without renewals.</summary>
    public static TimeSpan Ttl { get; } = Time("TTL", 10);

    /// <summary>How long a worker waits without jobs before it ends.</summary>
    public static TimeSpan Idle { get; } = Time("IDLE", 5);

    /// <summary>How long a worker's claim on a job lasts.</summary>
    public static TimeSpan Claim { get; } = Time("CLAIM", 30);

    /// <summary>Reads a time such as <c>500ms</c>, <c>10m</c>, or a number of seconds. Returns null for other texts.</summary>
    public static TimeSpan? ParseTime(string text)
    {
        string unit = text.TrimStart("0123456789".ToCharArray());
        if (!int.TryParse(text[..^unit.Length], CultureInfo.InvariantCulture, out int number)) return null;
        return unit switch
        {
            "ms" => TimeSpan.FromMilliseconds(number),
            "" or "s" => TimeSpan.FromSeconds(number),
            "m" => TimeSpan.FromMinutes(number),
            "h" => TimeSpan.FromHours(number),
            "d" => TimeSpan.FromDays(number),
            _ => null,
        };
    }

    private static TimeSpan Time(string variable, int defaultSeconds) =>
        ParseTime(Environment.GetEnvironmentVariable(variable) ?? "") ?? TimeSpan.FromSeconds(defaultSeconds);
}
