namespace Gache.Store.Time;

/// <summary>The present, as a replica knows it.</summary>
/// <param name="StoreTime">The shard's store time, in milliseconds. Times to live use it.</param>
/// <param name="Date">The date of the replica's machine, in milliseconds since 1970. Dates of expiry use it.</param>
public readonly record struct Moment(ulong StoreTime, ulong Date = 0)
{
    /// <summary>The microsecond within the date's millisecond, 0 to 999.</summary>
    public int Microsecond { get; init; }

    /// <summary>The date of the machine. It is later than <see cref="Date"/> only while an import holds all dates.</summary>
    public ulong RealDate { get => Math.Max(field, Date); init; }

    /// <summary>A moment that never comes.</summary>
    public static Moment Never => new(ulong.MaxValue, ulong.MaxValue);
}
