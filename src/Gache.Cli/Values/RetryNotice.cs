using Gache.Cli.Terminals;
using Gache.Client;
using Gache.Primitives;

namespace Gache.Cli.Values;

/// <summary>Says once in each outage why a command waits. A usual failover is over before that.</summary>
internal sealed class RetryNotice(Terminal terminal, TimeProvider clock)
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(1);

    /// <summary>This is longer than one try. A failure after such a pause begins a new outage.</summary>
    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(15);

    private long began;
    private long? latest;
    private GacheException? answered;
    private bool isReported;

    /// <summary>Takes a failure after which the client tries again.</summary>
    public void Note(GacheException failure)
    {
        long now = clock.GetTimestamp();
        if (latest is not { } before || clock.GetElapsedTime(before, now) > Calm) (began, answered, isReported) = (now, null, false);
        latest = now;
        if (failure.Status != 0) answered = failure; // a living node knows more than a refused connection
        if (isReported || clock.GetElapsedTime(began, now) < Delay) return;
        isReported = true;
        terminal.Errors.WriteLine(Printable.Line($"gache: {(answered ?? failure).Message.TrimEnd('.')}; retrying"));
    }
}
