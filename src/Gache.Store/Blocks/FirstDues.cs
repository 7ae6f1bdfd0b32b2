using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Blocks;

/// <summary>The earliest expiry times in a part of a tree of keys. Only keys above <see cref="MaxCopiedKeyBytes"/> count.</summary>
/// <param name="Time">The earliest end of a time to live; 0 if there is none.</param>
/// <param name="Date">The earliest date; 0 if there is none.</param>
internal readonly record struct FirstDues(ulong Time, ulong Date)
{
    /// <summary>The bytes of both times in the entry of an inner block.</summary>
    public const int Bytes = 2 * sizeof(ulong);

    /// <summary>The longest key that <see cref="DueKeys"/> copies, in bytes. No format depends on it.</summary>
    public const int MaxCopiedKeyBytes = 64;

    /// <summary>True if a key expires.</summary>
    public bool Exist => (Time | Date) != 0;

    /// <summary>Returns true if the expiry of such a key counts here.</summary>
    public static bool Cover(int tree, int keyBytes) => keyBytes > MaxCopiedKeyBytes && Trees.IsOfKeys(tree);

    /// <summary>Returns the times of one record, whose expiry time may be 0.</summary>
    public static FirstDues Of(ulong due) => Dates.Is(due) ? new(0, due) : new(due, 0);

    /// <summary>Returns the date or the time.</summary>
    public ulong Get(bool isDated) => isDated ? Date : Time;

    /// <summary>Returns the times of both parts together.</summary>
    public FirstDues With(FirstDues other) => new(Earlier(Time, other.Time), Earlier(Date, other.Date));

    private static ulong Earlier(ulong one, ulong other) => unchecked(Math.Min(one - 1, other - 1) + 1); // 0 becomes the latest
}
