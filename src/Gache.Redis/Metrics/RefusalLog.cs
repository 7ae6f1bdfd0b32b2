using System.Collections.Frozen;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;

namespace Gache.Redis.Metrics;

/// <summary>Counts the errors that Redis would not give, and warns of each kind seldom. Many libraries hide them.</summary>
/// <param name="log">Gets the warnings.</param>
/// <param name="nowMicroseconds">The clock.</param>
internal sealed partial class RefusalLog(ILogger log, Func<long> nowMicroseconds)
{
    /// <summary>The least time between two warnings of one kind.</summary>
    public const long QuietMicroseconds = 5 * TimeSpan.MicrosecondsPerMinute;

    private readonly FrozenDictionary<string, KindCount> counts =
        RefusalKind.All.ToFrozenDictionary(static kind => kind.Label, static _ => new KindCount());

    /// <summary>Counts an error if it has a <see cref="RefusalKind"/>.</summary>
    /// <param name="outcome">An outcome with an error. Its text is not logged, because it may quote a client.</param>
    /// <param name="command">The name of the command in gache's table; null if it is not known.</param>
    public void Count(in CommandOutcome outcome, string? command)
    {
        if (RefusalKind.Of(outcome, command, out string? missing) is not { } kind) return;
        KindCount count = counts[kind.Label];
        long total = Interlocked.Increment(ref count.Total), now = nowMicroseconds(), due = Interlocked.Read(ref count.WarningDueAt);
        if (now >= due && Interlocked.CompareExchange(ref count.WarningDueAt, now + QuietMicroseconds, due) == due)
            LogRefusal(log, missing ?? command ?? "a command", kind.Label, total, kind.Remedy);
    }

    /// <summary>Returns the counters of the metrics page. Those with 0 are listed, so that an alert sees the first refusal.</summary>
    public IEnumerable<Measurement<long>> Read() => RefusalKind.All.Select(kind =>
        new Measurement<long>(Interlocked.Read(ref counts[kind.Label].Total), new KeyValuePair<string, object?>("kind", kind.Label)));

    [LoggerMessage(EventId = 430, Level = LogLevel.Warning,
        Message = "refused {Command} from a Redis client ({Kind}, {Total} since the start): {Remedy}")]
    private static partial void LogRefusal(ILogger log, string command, string kind, long total, string remedy);

    private sealed class KindCount
    {
        public long Total;
        public long WarningDueAt = long.MinValue;
    }
}
