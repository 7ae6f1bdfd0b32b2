namespace Gache.Cluster.Tests.Calls;

/// <summary>
/// The system's clock, with longer limits. A busy machine may need more than the second or two that the product gives a connect, a preamble or a
/// handshake, and all calls that wait for the connection would end. A port would also cut off a sender whose frame a test holds.
/// </summary>
internal sealed class PatientTime : TimeProvider
{
    /// <summary>The length of every limit.</summary>
    public static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds(1); // shorter waits are pauses, not limits

    public static PatientTime Instance { get; } = new();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        bool isLimit = dueTime >= Shortest && dueTime < Long; // also a port's periodic check for slow senders
        return base.CreateTimer(callback, state, isLimit ? Long : dueTime, period);
    }
}
