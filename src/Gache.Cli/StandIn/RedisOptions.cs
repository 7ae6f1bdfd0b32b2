using System.Globalization;
using Gache.Primitives;
using Gache.Redis.Admin;
using Gache.Server.Options;
using Gache.Store;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Cli.StandIn;

/// <summary>Translates the settings of Redis that each become one option, whatever the others say.</summary>
internal static class RedisOptions
{
    private const long DefaultBulkBytes = 512 << 20;

    /// <summary>The names of each setting, and the function that stores it.</summary>
    public static (string Names, Action<OptionsDraft, Directive> Set)[] Rows { get; } =
    [
        ("port", static (draft, line) => draft.Port = (int)Number(line, (0, ushort.MaxValue))),
        ("requirepass", SetPassword),
        ("unixsocketperm", static (draft, line) => line.Check(line.Value == "0" ? null : OptionValues.UnixSocketMode(draft, line.Value))),
        ("databases", static (_, line) => Number(line, (1, Databases.Count))),
        ("maxclients", static (draft, line) => draft.MaxClients = (int)Number(line, (1, int.MaxValue))),
        ("maxmemory", static (draft, line) => line.Check(Size(line) is var size and > 0 ? OptionValues.MaxMemory(draft, $"{size}") : null)),
        ("maxmemory-policy", SetEviction),
        ("proto-max-bulk-len", static (draft, line) =>
            line.Check(Size(line) == DefaultBulkBytes ? null : OptionValues.MaxValue(draft, $"{Size(line)}"))),
        ("timeout", static (draft, line) => line.Check(SettingOptions.OptionOf(SettingId.IdleSeconds)!.Set(draft, line.Value))),
        .. SettingTable.Rows.Where(static row => row.FileNames.Length > 0).Select(row => (string.Join(' ', row.FileNames), SetterOf(row))),
        .. SearchSettings.Rows(ClusterSettings.None).Select(row => (row.Names[0], SetterOfSearch(row))),
        ("availability-zone", static (draft, line) => line.Check(line.Value is "" ? null : OptionValues.Zone(draft, line.Value))),
        ("loglevel", SetLogLevel),
        ("log-format", static (draft, line) => draft.LogFormat = line.OneOf("legacy", "json") == "json" ? LogFormat.Json : LogFormat.Plain),
    ];

    /// <summary>Stores one line of <c>client-output-buffer-limit</c>. Each class of clients may have a line of its own.</summary>
    public static void SetOutputBuffers(OptionsDraft draft, Directive line)
    {
        if (line.Items is [])
        {
            throw line.Refuse(
                "give a client class (normal, replica or pubsub), a hard limit, a soft limit and seconds, as in pubsub 32mb 8mb 60");
        }
        SettingRow row = SettingTable.Of(SettingId.SubscriberBuffer);
        line.Check(row.Give(draft, $"{row.Show(draft.Defaults)} {string.Join(' ', line.Items)}"));
    }

    private static void SetPassword(OptionsDraft draft, Directive line)
    {
        // The option takes blanks and one pair of quotes away. In Redis all of them count.
        if (line.Value.Length > 0) line.Check(OptionValues.Password(draft, $"'{line.Value}'"));
    }

    private static void SetEviction(OptionsDraft draft, Directive line)
    {
        string named = line.OneOf(
            CacheKeys.NoPolicy, CacheKeys.VolatileLru, "volatile-lfu", "volatile-lrm", "volatile-random", "volatile-ttl",
            CacheKeys.AllKeysLru, "allkeys-lfu", "allkeys-lrm", "allkeys-random");
        string policy = named == CacheKeys.NoPolicy ? named : $"{named.Split('-')[0]}-lru";
        if (policy != named)
            draft.Warnings = [.. draft.Warnings, line.Say($"{named} is treated as {policy}. Both policies can evict the same keys")];
        line.Check(OptionValues.Evict(draft, CacheKeys.ListOfPolicy(policy)!));
    }

    private static Action<OptionsDraft, Directive> SetterOf(SettingRow row) => (draft, line) =>
    {
        line.Check(row.Give(draft, NearestLimit(draft, row.Id, line) ?? line.Value));
        if (row.Id == SettingId.Events && draft.Defaults.Events.HasFlag(KeyEvents.Misses))
            throw line.Refuse("gache does not support key-miss events: leave out the letter m");
    };

    /// <summary>Redis 8 needs no <c>loadmodule</c>, so each setting of search turns it on, too.</summary>
    private static Action<OptionsDraft, Directive> SetterOfSearch(SettingRow row) => (draft, line) =>
    {
        line.Check(row.Give(draft, line.Value));
        draft.Defaults = draft.Defaults with { HasJson = true };
    };

    /// <summary>Returns the nearest value if Redis takes a limit of the slow log or of scripts, but gache does not; else null.</summary>
    private static string? NearestLimit(OptionsDraft draft, SettingId id, Directive line)
    {
        if (id is not (SettingId.SlowLogLength or SettingId.MaxCommandTime)) return null;
        if (!long.TryParse(line.Value, NumberStyles.None, CultureInfo.InvariantCulture, out long number)) return null;
        (long least, long most) = SettingValues.RangeOf(id);
        long nearest = number == 0 && id == SettingId.MaxCommandTime ? most : Math.Clamp(number, least, most); // 0 means no limit
        if (nearest == number) return null;
        draft.Warnings = [.. draft.Warnings, line.Say($"{number} is changed to {nearest}, the nearest value that gache supports")];
        return $"{nearest}";
    }

    private static void SetLogLevel(OptionsDraft draft, Directive line)
    {
        string level = line.OneOf("debug", "verbose", "notice", "warning", "nothing");
        line.Check(OptionValues.LogLevel(draft, level switch { "verbose" or "notice" => "info", "nothing" => "error", _ => level }));
    }

    private static long Size(Directive line) =>
        RedisSize.TryParse(line.Value, out long bytes) ? bytes : throw line.Refuse("use a whole number with a unit, as in 512mb");

    /// <summary>Returns the value of a directive, which must be in a range.</summary>
    public static long Number(Directive line, (long Least, long Most) range) =>
        long.TryParse(line.Value, CultureInfo.InvariantCulture, out long number) && number >= range.Least && number <= range.Most
            ? number
            : throw line.Refuse(FormattableString.Invariant($"use a number from {range.Least} to {range.Most}"));
}
