namespace Gache.Client.Transport;

/// <summary>The time that one call has for its tries, and the growing pauses between them.</summary>
internal sealed class RetryBudget(RequestSender sender, TimeSpan timeout)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestWait = TimeSpan.FromHours(1); // a watch has no timeout that would limit Retry-After

    private readonly long began = sender.Clock.GetTimestamp();
    private TimeSpan pause = FirstPause;
    private Dictionary<string, TimeSpan>? notBefore; // by the address of a proxy that has asked for a wait; counted from the start

    /// <summary>The time that is left. It is below zero afterwards.</summary>
    public TimeSpan Left => timeout - Elapsed;

    private TimeSpan Elapsed => sender.Clock.GetElapsedTime(began);

    /// <summary>Reports a failure and waits for the next try. Returns false if there is no time for one.</summary>
    public async Task<bool> PauseAsync(GacheException error, CancellationToken cancel)
    {
        // The random part keeps the clients of a failed node from coming back at the same moment.
        TimeSpan next = pause * (0.5 + (Random.Shared.NextDouble() / 2));
        pause = TimeMath.Min(pause * 2, LongestPause);

        // After a 503 another node may help at once. After a 429 only time helps.
        if (error is { Status: 429, RetryAfter: { } asked } && asked > next) next = asked;
        else if (error is { ProxyWait: { } wait, Address: { } proxy }) (notBefore ??= [])[proxy] = Elapsed + wait;
        if (notBefore is not null)
        {
            for (int i = 0; i < sender.AddressCount && WaitOfCurrent() > next; i++) sender.UseNextAddress();
            next = TimeMath.Max(next, WaitOfCurrent());
        }

        if (next + FirstPause >= Left) return false;
        sender.ReportRetry(error);
        await Task.Delay(TimeMath.Min(next, LongestWait), sender.Clock, cancel).ConfigureAwait(false);
        return Left > TimeSpan.Zero; // a process that was suspended must not repeat a write whose answer the nodes have forgotten
    }

    private TimeSpan WaitOfCurrent() => notBefore!.GetValueOrDefault(sender.CurrentAddress) - Elapsed;
}

/// <summary>Compares times.</summary>
internal static class TimeMath
{
    public static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    public static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
