using System.Runtime.CompilerServices;

namespace Gache.Store.Time;

/// <summary>The clock that an expiry time refers to. Expiry times sort in this order.</summary>
internal enum DueKind
{
    /// <summary>The time of the slot, which stands still during downtime.</summary>
    Pausing,

    /// <summary>The time of the slot together with its downtime (<see cref="RunningClocks"/>).</summary>
    Running,

    /// <summary>The leader's date (<see cref="Dates"/>).</summary>
    Date,
}

/// <summary>Encodes the kind of an expiry time in its value. So snapshots, checksums, moves and backups carry all kinds alike.</summary>
/// <remarks>
/// Running times have a narrow band in the middle of the pausing times (P5). Old data has pausing times of any size, and clients like
/// round ones such as 2^62. So the band begins at an odd number. A pausing time above it never comes, and needs no order.
/// </remarks>
internal static class DueKinds
{
    /// <summary>The longest TTL that can run, in milliseconds: 35,000 years.</summary>
    public const ulong MaxRunningTtl = 1ul << 50;

    private const ulong FirstRunning = 0x5A37_0000_0000_0000;
    private const ulong RunningWidth = 1ul << 52;

    /// <summary>All kinds, in their order.</summary>
    public static ReadOnlySpan<DueKind> All => [DueKind.Pausing, DueKind.Running, DueKind.Date];

    /// <summary>Returns the kind of an expiry time.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static DueKind Of(ulong due) =>
        Dates.Is(due) ? DueKind.Date : unchecked(due - FirstRunning) < RunningWidth ? DueKind.Running : DueKind.Pausing;

    /// <summary>Returns the lowest expiry time of a kind. Adding a reading of its clock gives an expiry time.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Origin(this DueKind kind) => kind switch
    {
        DueKind.Pausing => 0,
        DueKind.Running => FirstRunning,
        DueKind.Date => Dates.First,
    };

    /// <summary>Returns the expiry time for a time of the slot, however large.</summary>
    public static ulong EncodePausing(ulong slotTime) =>
        Of(slotTime) == DueKind.Running ? FirstRunning - 1 : Math.Min(slotTime, Dates.First - 1);
}
