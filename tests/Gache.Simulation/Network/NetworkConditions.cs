namespace Gache.Simulation.Network;

/// <summary>How badly the network behaves. Probabilities are 0 to 1, and are drawn for each message.</summary>
public sealed record NetworkConditions
{
    /// <summary>A network in which nothing goes wrong.</summary>
    public static NetworkConditions Calm { get; } = new();

    /// <summary>A network without faults, in which calls between cluster ports arrive too.</summary>
    public static NetworkConditions Healed { get; } = new() { CallsStick = false };

    /// <summary>True if a call between cluster ports may hang in its connection, even though the network is calm.</summary>
    public bool CallsStick { get; init; } = true;

    /// <summary>The shortest time from one machine to another.</summary>
    public TimeSpan LeastLatency { get; init; } = TimeSpan.FromMicroseconds(100);

    /// <summary>The range of the latency above the shortest time.</summary>
    public TimeSpan LatencySpread { get; init; } = TimeSpan.FromMicroseconds(400);

    /// <summary>The probability that a message is delayed by up to <see cref="MostDelay"/>.</summary>
    public double Slow { get; init; }

    /// <summary>The longest delay of a slow message, or of one that arrives after its connection ended.</summary>
    public TimeSpan MostDelay { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The probability that a message is lost.</summary>
    public double Loss { get; init; }

    /// <summary>The probability that a message arrives twice.</summary>
    public double Duplication { get; init; }

    /// <summary>
    /// True if messages of one kind between two nodes arrive in order, as in one TCP connection. False if each travels by itself, which
    /// covers every reordering that reconnects or two connections can cause, and more.
    /// </summary>
    public bool KeepsOrder { get; init; }

    /// <summary>The probability that a message still arrives after its connection ended, up to <see cref="MostDelay"/> later.</summary>
    public double Leftover { get; init; } = 0.5;

    /// <summary>The longest time until a node notices that a connection over a cut line is dead.</summary>
    public TimeSpan MostUnnoticedCut { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Draws the travel time of one message.</summary>
    public TimeSpan DrawLatency(SeededRandom random)
    {
        // With the product of two draws, most times are short and a few are long, as in a real network.
        double spread = random.NextDouble() * random.NextDouble();
        TimeSpan latency = LeastLatency + new TimeSpan((long)(spread * LatencySpread.Ticks));
        return Slow > 0 && random.Chance(Slow) ? latency + random.Between(TimeSpan.Zero, MostDelay) : latency;
    }
}
