namespace Gache.Store.Time;

/// <summary>Encodes a date as the expiry time of a record. Its top bit distinguishes it from a time of the slot.</summary>
/// <remarks>
/// So snapshots, checksums, moves and backups carry dates like all expiry times, and dates sort behind all others.
/// A date that an import holds is shifted into a narrow band in the far future (P5). Apply takes it for a date that never comes.
/// The band begins at an odd number, for the same reason as in <see cref="DueKinds"/>.
/// </remarks>
internal static class Dates
{
    /// <summary>The lowest expiry time that is a date.</summary>
    public const ulong First = 1ul << 63;

    /// <summary>The lowest expiry time that is a held date.</summary>
    public const ulong FirstHeld = First | 0x5A37_0000_0000_0000;

    /// <summary>The width of the band, in milliseconds: 8,900 years. A later date needs no hold.</summary>
    private const ulong HeldWidth = 1ul << 48;

    /// <summary>Returns true if an expiry time is a held date.</summary>
    public static bool IsHeld(ulong due) => unchecked(due - FirstHeld) < HeldWidth;

    /// <summary>Returns true if an expiry time is a date.</summary>
    public static bool Is(ulong due) => due >= First;

    /// <summary>Returns the expiry time for a date, which is in milliseconds since 1970.</summary>
    public static ulong Encode(ulong date) => IsHeld(First | date) ? FirstHeld - 1 : First | date;

    /// <summary>Returns an expiry time that keeps a date, but does not come.</summary>
    public static ulong EncodeHeld(ulong date) => date < HeldWidth ? FirstHeld + date : Encode(date);

    /// <summary>Returns the date that an expiry time was made from, whether it is held or not. Clients see this one.</summary>
    public static ulong DecodeGiven(ulong due) => IsHeld(due) ? due - FirstHeld : Decode(due);

    /// <summary>Returns the date of an expiry time, in milliseconds since 1970.</summary>
    public static ulong Decode(ulong due) => due & ~First;
}
