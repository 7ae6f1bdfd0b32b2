using Gache.Node.Access;

namespace Gache.Node.Clients;

/// <summary>Measures requests of all protocols, and decides which of them get a log line.</summary>
/// <param name="settings">The options, which say what is logged.</param>
/// <param name="countSlow">Counts a slow request.</param>
/// <param name="microseconds">A clock, or null for the machine's. That one is coarse unless every request is logged.</param>
internal sealed class RequestTimer(ApiSettings settings, Action countSlow, Func<long>? microseconds = null)
{
    /// <summary>The most lines about slow requests in one second. The others are only counted (P10).</summary>
    public const int MaxSlowLinesASecond = 5;

    private const long Second = 1_000_000; // microseconds

    private readonly Func<long> clock = microseconds ?? (settings.IsAccessLogged ? Exact : Coarse);

    private readonly long slowMicroseconds =
        settings.SlowRequest == TimeSpan.Zero ? long.MaxValue : (long)settings.SlowRequest.TotalMicroseconds;

    private readonly Lock gate = new(); // taken for slow requests only
    private long secondOfLines;
    private int lines;
    private long skipped;

    /// <summary>True if every request is logged.</summary>
    public bool LogsAll { get; } = settings.IsAccessLogged;

    /// <summary>How log lines show a key.</summary>
    public LoggedKeys Keys { get; } = settings.LoggedKeys;

    /// <summary>The time in microseconds.</summary>
    public long Now => clock();

    /// <summary>A clock in microseconds that is never coarse. It measures run times for the slow log.</summary>
    public Func<long> ExactClock { get; } = microseconds ?? Exact;

    /// <summary>Returns true if a request that took so many microseconds is slow.</summary>
    public bool IsSlow(long took) => took >= slowMicroseconds;

    /// <summary>Counts a slow request.</summary>
    /// <param name="others">The end of its line, which counts the requests that got none; empty if there were none.</param>
    /// <returns>True if a line about it may be written.</returns>
    public bool CountSlow(out string others)
    {
        countSlow();
        others = "";
        lock (gate)
        {
            long second = Now / Second;
            if (second != secondOfLines) (secondOfLines, lines) = (second, 0);
            if (++lines > MaxSlowLinesASecond)
            {
                skipped++;
                return false;
            }

            if (skipped > 0) others = $"; {skipped} other slow requests are not shown";
            skipped = 0;
            return true;
        }
    }

    private static long Coarse() => Environment.TickCount64 * 1_000;

    private static long Exact() => (long)(TimeProvider.System.GetTimestamp() * (1e6 / TimeProvider.System.TimestampFrequency));
}
