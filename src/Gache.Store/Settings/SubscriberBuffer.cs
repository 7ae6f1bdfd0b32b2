using System.Globalization;

namespace Gache.Store.Settings;

/// <summary>Limits the messages that wait for one subscriber. Above a limit the subscriber is disconnected.</summary>
/// <param name="HardBytes">The most bytes at any moment; 0 if only the node's memory limits them.</param>
/// <param name="SoftBytes">The most bytes for longer than <paramref name="SoftSeconds"/>; 0 for no such limit.</param>
/// <param name="SoftSeconds">How long more than <paramref name="SoftBytes"/> may wait.</param>
public sealed record SubscriberBuffer(long HardBytes, long SoftBytes = 0, long SoftSeconds = 0)
{
    /// <summary>The limit without an option. It is Redis's hard limit.</summary>
    public static SubscriberBuffer Default { get; } = new(32 << 20);

    /// <summary>Reads what <see cref="ToString"/> wrote. Returns null for anything else.</summary>
    public static SubscriberBuffer? Parse(string? text) =>
        text?.Split(' ').Select(NumberOf).ToArray() is [{ } hard, { } soft, { } seconds] ? new(hard, soft, seconds) : null;

    /// <summary>Returns the three numbers as Redis shows them. The log holds this text, so it is a format.</summary>
    public override string ToString() => FormattableString.Invariant($"{HardBytes} {SoftBytes} {SoftSeconds}");

    private static long? NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}
