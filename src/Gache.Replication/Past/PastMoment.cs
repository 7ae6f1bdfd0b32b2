using System.Globalization;
using Gache.Primitives;

namespace Gache.Replication.Past;

/// <summary>A moment in the past of one shard.</summary>
/// <param name="Value">A date of the leader's clock in milliseconds since 1970, or the index of the last entry that counts.</param>
/// <param name="IsIndex">True if the value is an index.</param>
public readonly record struct PastMoment(ulong Value, bool IsIndex = false)
{
    /// <summary>The digits of a shard's id that name it in a place.</summary>
    public const int ShardDigits = 8;

    /// <summary>The log is cut so much before a date, so that no small error of the calendar lets a later write in.</summary>
    public const ulong MarginMilliseconds = 200;

    /// <summary>The index up to which the reader has the state already. It then gets no snapshot. Only an index can have this.</summary>
    public ulong? After { get; init; }

    /// <summary>Returns the beginning of a shard's id.</summary>
    public static string NameShard(ShardId shard) => shard.ToString()[..ShardDigits];

    /// <summary>Returns an index of a shard as <c>--as-of</c> takes it.</summary>
    public static string NamePlace(ShardId shard, ulong index) =>
        string.Create(CultureInfo.InvariantCulture, $"{NameShard(shard)}:{index}");

    /// <summary>Returns a date as <c>--as-of</c> takes it.</summary>
    public static string NameDate(ulong date) =>
        DateTimeOffset.FromUnixTimeMilliseconds((long)date).ToString("yyyy-MM-dd'T'HH:mm:ss.FFF'Z'", CultureInfo.InvariantCulture);

    /// <summary>Returns the first whole second that includes an entry of this date.</summary>
    internal static ulong FirstAfter(ulong date) => (date + MarginMilliseconds + 999) / 1_000 * 1_000;

    /// <summary>Returns true if an entry of this index and date is not after the moment.</summary>
    internal bool Includes(ulong index, ulong date) => IsIndex ? index <= Value : date + MarginMilliseconds <= Value;
}
