namespace Gache.Store.Time;

/// <summary>Encodes a date as the expiry time of a record. Its top bit distinguishes it from a time of the slot.</summary>
/// <remarks>So snapshots, checksums, moves and backups carry dates like all expiry times, and dates sort behind all others.</remarks>
internal static class Dates
{
    /// <summary>The lowest expiry time that is a date.</summary>
    public const ulong First = 1ul << 63;

    /// <summary>Returns true if an expiry time is a date.</summary>
    public static bool Is(ulong due) => due >= First;

    /// <summary>Returns the expiry time for a date, which is in milliseconds since 1970.</summary>
    public static ulong Encode(ulong date) => First | date;

    /// <summary>Returns the date of an expiry time, in milliseconds since 1970.</summary>
    public static ulong Decode(ulong due) => due & ~First;
}
