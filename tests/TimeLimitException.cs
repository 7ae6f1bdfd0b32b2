#pragma warning disable IDE0130 // every test project compiles this file, so it has no project's namespace
namespace Gache.Tests;

/// <summary>A time limit that a round depends on has passed. <see cref="StallMeter"/> repeats a round after no other failure.</summary>
/// <remarks>The end of a test's own long wait is a plain <see cref="TimeoutException"/>, because it may show a lost write.</remarks>
internal sealed class TimeLimitException(string message, Exception? cause = null) : TimeoutException(message, cause)
{
    /// <summary>Throws if the limit has passed. The condition must be false for every wrong result that a timeout cannot explain.</summary>
    public static void ThrowIf(bool hasPassed, string message)
    {
        if (hasPassed) throw new TimeLimitException(message);
    }

    /// <summary>Throws if something took longer than its limit.</summary>
    public static void ThrowIfLonger(TimeSpan took, TimeSpan limit) =>
        ThrowIf(took > limit, $"it took {took.TotalMilliseconds:0} ms, and the limit is {limit.TotalMilliseconds:0} ms");
}
