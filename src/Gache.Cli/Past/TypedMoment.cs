using System.Globalization;
using System.Text.RegularExpressions;
using Gache.Primitives;
using Gache.Replication.Past;

namespace Gache.Cli.Past;

/// <summary>The value of <c>--as-of</c>: a time, places in the logs of some shards, or both.</summary>
/// <param name="Time">The time for all shards without a place; null if the earliest place gives it.</param>
/// <param name="Places">The last index that counts, by the beginning of the shard's id.</param>
internal sealed partial record TypedMoment(DateTimeOffset? Time, IReadOnlyDictionary<string, ulong> Places)
{
    /// <summary>The application whose keys of that moment are wanted. It is empty for the keys of none, and null for all keys.</summary>
    public string? Application { get; init; }

    /// <summary>Reads parts that are separated by commas.</summary>
    /// <exception cref="FormatException">The text is no moment of the past. The message says what to type.</exception>
    public static TypedMoment Parse(string text, TimeProvider clock)
    {
        DateTimeOffset? time = null;
        Dictionary<string, ulong> places = [];
        foreach (string part in Separator().Split(TypedText.Clean(text)).Select(TypedText.Clean))
        {
            if (Place().Match(part) is not { Success: true, Groups: var place })
                time = time is null ? TypedTime.Parse(part, clock) : throw new FormatException("give only one time");
            else if (!places.TryAdd(place[1].Value.ToLowerInvariant(), ulong.Parse(place[2].Value, CultureInfo.InvariantCulture)))
                throw new FormatException("give only one log position for each shard");
        }

        return time > clock.GetUtcNow()
            ? throw new FormatException($"{Name(time.Value, clock)} is in the future. "
                + "Add the time zone or the day, as in \"yesterday 23:50\"")
            : new TypedMoment(time, places);
    }

    /// <summary>Returns a time with the local zone and with its age, so that a misunderstanding shows.</summary>
    public static string Describe(DateTimeOffset time, TimeProvider clock)
    {
        TimeSpan age = clock.GetUtcNow() - time;
        string ago = age.TotalHours >= 1 ? $"{(int)age.TotalHours} h {age.Minutes} min"
            : age.TotalMinutes >= 1 ? $"{age.Minutes} min {age.Seconds} s"
            : $"{Math.Max(0, age.Seconds)} s";
        return $"{Name(time, clock)}, which is {ago} ago";
    }

    /// <summary>Returns the place that was given for a shard, or null.</summary>
    public PastMoment? PlaceOf(ShardId shard) => Places
        .Where(place => shard.ToString().StartsWith(place.Key, StringComparison.Ordinal))
        .Select(static place => (PastMoment?)new PastMoment(place.Value, IsIndex: true))
        .FirstOrDefault();

    private static string Name(DateTimeOffset time, TimeProvider clock) =>
        TimeZoneInfo.ConvertTime(time, LocalZone.Of(clock) ?? TimeZoneInfo.Utc)
            .ToString("yyyy-MM-dd HH:mm:ss.FFF zzz", CultureInfo.InvariantCulture);

    /// <summary>Finds a comma, unless it follows a weekday or begins the fraction of a second.</summary>
    [GeneratedRegex($@"(?<!\b(?:{TypedTime.Weekdays})),(?!(?<=:\d\d:\d\d,)\d{{3,9}}(?![\da-f:]))", RegexOptions.IgnoreCase)]
    private static partial Regex Separator();

    [GeneratedRegex("^([0-9a-f]{6,32}):([0-9]{1,18})$", RegexOptions.IgnoreCase)]
    private static partial Regex Place();
}
