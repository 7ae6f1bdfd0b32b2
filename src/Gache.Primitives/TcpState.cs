using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Gache.Primitives;

/// <summary>The kernel's view of a TCP connection.</summary>
/// <param name="Retransmits">How often the oldest data was sent again without an acknowledgement.</param>
/// <param name="Probes">The unanswered probes in a row: those of keepalive, or those that ask a full receiver for space.</param>
/// <param name="SinceSent">
/// The time since data last left; null if the kernel does not tell. A full receiver gets data only after its program has read some.
/// </param>
/// <param name="SinceAcknowledged">The time since the other machine last acknowledged something, even a probe.</param>
public readonly record struct TcpState(int Retransmits, int Probes, TimeSpan? SinceSent, TimeSpan SinceAcknowledged)
{
    // From Linux's struct tcp_info. .NET has no names for these.
    private const int TcpLevel = 6;
    private const int TcpInfo = 11;
    private const int StateAt = 0;
    private const int Established = 1;
    private const int RetransmitsAt = 2;
    private const int ProbesAt = 3;
    private const int SegmentSizeAt = 16;
    private const int UnacknowledgedAt = 24;
    private const int LastDataSentAt = 44;
    private const int LastAckReceivedAt = 56;
    private const int NotSentAt = 144;

    /// <summary>Probes to a full receiver may be two minutes apart. So one lost packet must not count as silence.</summary>
    private const int LeastUnanswered = 3;

    /// <summary>True while the other machine owes the answer to a probe or to repeated data.</summary>
    public bool IsUnanswered => Retransmits > 0 || Probes > 0;

    /// <summary>True if the connection is closing, although bytes before the close may still be unread.</summary>
    public bool IsClosing { get; private init; }

    /// <summary>True while sent data waits for its acknowledgement.</summary>
    public bool HasDataInFlight { get; private init; }

    /// <summary>True while the kernel holds data that it has not sent yet.</summary>
    public bool HasUnsentData { get; private init; }

    /// <summary>True while data waits to be sent or acknowledged.</summary>
    public bool HasWaitingData => HasDataInFlight || HasUnsentData;

    /// <summary>The timeouts since the other machine last answered. A packet that the own firewall drops counts as a probe.</summary>
    public int Timeouts => Math.Max(Retransmits, Probes);

    /// <summary>True while the receiver has no space for the data that waits.</summary>
    public bool IsReceiverFull => HasUnsentData && !HasDataInFlight;

    /// <summary>Returns the state of a socket. Returns null if it is closed or not of TCP, and on other systems than Linux.</summary>
    public static TcpState? Of(Socket? socket)
    {
        if (!OperatingSystem.IsLinux() || socket is null || socket.AddressFamily == AddressFamily.Unix) return null;
        Span<byte> info = stackalloc byte[NotSentAt + sizeof(uint)];
        info.Clear(); // an old kernel fills only the start
        try
        {
            if (socket.GetRawSocketOption(TcpLevel, TcpInfo, info) < LastAckReceivedAt + sizeof(uint)) return null;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return null; // the connection is closed, and its reader learns that
        }

        return Read(info);
    }

    /// <summary>Reads Linux's <c>struct tcp_info</c>, of at least 148 bytes.</summary>
    public static TcpState Read(ReadOnlySpan<byte> info)
    {
        // gVisor leaves most fields at 0, and a time of 0 would mean "just now". The size of a segment is never 0 on Linux itself.
        bool hasTimes = MemoryMarshal.Read<uint>(info[SegmentSizeAt..]) > 0;
        TimeSpan? sinceSent = hasTimes ? TimeAt(info[LastDataSentAt..]) : null;
        return new TcpState(info[RetransmitsAt], info[ProbesAt], sinceSent, TimeAt(info[LastAckReceivedAt..]))
        {
            IsClosing = info[StateAt] != Established,
            HasDataInFlight = MemoryMarshal.Read<uint>(info[UnacknowledgedAt..]) > 0,
            HasUnsentData = MemoryMarshal.Read<uint>(info[NotSentAt..]) > 0,
        };

        static TimeSpan TimeAt(ReadOnlySpan<byte> field) => TimeSpan.FromMilliseconds(MemoryMarshal.Read<uint>(field));
    }

    /// <summary>Returns true if the other machine has answered nothing for this long, although it was asked several times.</summary>
    /// <remarks>Returns false if no data waits for that machine. Keepalive ends an idle connection.</remarks>
    public bool IsSilentFor(TimeSpan time) => HasWaitingData && SinceAcknowledged >= time && Timeouts >= LeastUnanswered;
}
