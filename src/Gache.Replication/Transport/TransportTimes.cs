namespace Gache.Replication.Transport;

/// <summary>The time limits and intervals of connections between peers.</summary>
internal static class TransportTimes
{
    /// <summary>The time between two attempts to dial. It is below the promised 250 ms, so that a late wake-up stays within that.</summary>
    public static readonly TimeSpan Redial = TimeSpan.FromMilliseconds(200);

    /// <summary>The limit for one connect. It allows for a round trip around the earth.</summary>
    public static readonly TimeSpan Connect = TimeSpan.FromMilliseconds(600);

    /// <summary>The limit for a probe's TLS handshake, and then for its answer. Nobody else waits for a probe, and silence is taken for an empty
    /// address. So a busy process gets time.</summary>
    public static readonly TimeSpan Probe = TimeSpan.FromSeconds(1);

    /// <summary>The limit for the preamble and its answer.</summary>
    public static readonly TimeSpan Preamble = TimeSpan.FromSeconds(1);

    /// <summary>How long a dial waits for a name without a known address. The next dial gets a later answer.</summary>
    public static readonly TimeSpan Resolve = TimeSpan.FromSeconds(1);

    /// <summary>After this silence, a control connection says "still here".</summary>
    public static readonly TimeSpan KeepAlive = TimeSpan.FromMilliseconds(400);

    /// <summary>After this silence of the other end, a control connection is closed.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(3);

    /// <summary>A process that was not heard for this long may be replaced by another with the same id and address. One keep-alive may be lost or late in this
    /// time. At another address, that process may run from a copy, so it must wait until the connection is closed (<see cref="Silence"/>).</summary>
    public static readonly TimeSpan Replaceable = TimeSpan.FromSeconds(1);

    /// <summary>The kernel closes a connection whose bytes were not acknowledged for this long.</summary>
    public static readonly TimeSpan Unacknowledged = TimeSpan.FromSeconds(5);

    /// <summary>The longest time that Dispose waits for the threads.</summary>
    public static readonly TimeSpan Stop = TimeSpan.FromSeconds(5);
}
