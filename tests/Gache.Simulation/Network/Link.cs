namespace Gache.Simulation.Network;

/// <summary>The limits of one machine's link to all others.</summary>
public sealed record Link
{
    /// <summary>Larger messages that the machine sends are lost, as with a wrong MTU.</summary>
    public int MostSentBytes { get; init; } = int.MaxValue;

    /// <summary>Larger messages to the machine are lost.</summary>
    public int MostReceivedBytes { get; init; } = int.MaxValue;

    /// <summary>The bandwidth of each bulk connection in each direction; 0 for no limit. Messages wait for it in order.</summary>
    public int BytesPerSecond { get; init; }

    /// <summary>The time that each message takes in addition.</summary>
    public TimeSpan Delay { get; init; }
}
