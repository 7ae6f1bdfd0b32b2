using Gache.Primitives;
using Gache.Redis.Admin;
using Gache.Store;
using Gache.Store.Eviction;
using Gache.Store.Settings;
using static Gache.Redis.Admin.SettingTable;

namespace Gache.Server.Options;

/// <summary>The options whose values CONFIG SET overrides, each with its setting in the <see cref="SettingTable"/>.</summary>
internal static class SettingOptions
{
    /// <summary>The options that the help lists among the limits.</summary>
    public static IReadOnlyList<(SettingId Id, OptionRow Option)> Limits { get; } =
    [
        (SettingId.MaxStoreBytes, new("max-memory", "SIZE",
            "a quarter of the machine's memory; in a container with a memory limit, as much as fits",
            "memory for stored data", OptionValues.MaxMemory)),
        (SettingId.MaxDataBytes, new("max-data", "SIZE", "--max-memory",
            "limit for stored data, at which writes begin to fail with 507 (HTTP) or OOM (Redis). Data beyond --max-memory goes to disk",
            GiveMaxData)),
        (SettingId.Evict, new("evict", "LIST", "none",
            "keys that can be evicted (LRU) when memory is short. List key prefixes and databases: cache:,db2 means the prefix "
                + "cache: and database 2. With volatile-lru, only keys that have a TTL are evicted",
            OptionValues.Evict)
        { MayRepeat = true }),
        (SettingId.Overflow, new("overflow", null, "off",
            "lets the data grow beyond the memory, as far as the disk and --max-data allow. Data in use stays in memory",
            GiveOverflow)
        { TakesList = true }),
        (SettingId.MaxCommandTime, new("max-command-time", "TIME", "5s",
            "time limit for a Redis command or script, from 100ms to 5m. "
            + "A command that exceeds the limit is rolled back, and returns an error. "
            + "A slow write blocks its shard while it runs. A slow read runs at a follower if one can take it",
            GiveCommandTime)),
    ];

    /// <summary>The options that the help lists among those for Redis clients.</summary>
    public static IReadOnlyList<(SettingId Id, OptionRow Option)> ForClients { get; } =
    [
        (SettingId.IdleSeconds, new("idle-timeout", "TIME", "never",
            "closes Redis connections that are idle for this long; 0 for never. Subscribers and blocked clients stay connected",
            GiveIdleTimeout)),
        (SettingId.SubscriberBuffer, new("subscriber-buffer", "SIZE", "32MiB",
            "disconnects a subscriber whose unread messages exceed this size; with 0, the only limit is the node's memory. "
            + "To add a soft limit, write 64MiB,8MiB,60s: a subscriber is then also disconnected after 60s above 8MiB",
            GiveBuffer)),
        (SettingId.Events, new("redis-notify", "LETTERS", "none",
            "keyspace notifications, with the same letters as in Redis. Give K or E for the channel type. "
            + "Then add the event types: A, or letters from g$lshzxetn. CONFIG SET overrides this option",
            GiveEvents)),
    ];

    /// <summary>Returns the option of a setting; null if it has none.</summary>
    public static OptionRow? OptionOf(SettingId id) => Limits.Concat(ForClients).FirstOrDefault(one => one.Id == id).Option;

    /// <summary>Makes a value in Redis's form the node's own. Returns why it is wrong, or null.</summary>
    public static string? Give(this SettingRow row, OptionsDraft draft, string text) =>
        row.Read(text, out ClusterSettings change) ?? draft.Use(draft.Defaults.With(change));

    private static string? GiveMaxData(OptionsDraft draft, string text) =>
        ByteSize.TryParse(text, out long bytes) && bytes >= SmallestMaxMemoryBytes ? draft.Use(draft.Defaults with { MaxDataBytes = bytes })
        : $"use a size of at least {ByteSize.Format(SmallestMaxMemoryBytes)}, as in 20GiB{ByteSize.WhyNot(text)}";

    private static string? GiveOverflow(OptionsDraft draft, string text)
    {
        CacheKeys? keys = CacheKeys.ParseOverflow(text, out string? error);
        return error ?? draft.Use(draft.Defaults with { Overflow = keys });
    }

    private static string? GiveEvents(OptionsDraft draft, string text) => text.Equals("none", StringComparison.OrdinalIgnoreCase) ? null
        : KeyEventLetters.Parse(text) is { } events && events.AreOn() ? draft.Use(draft.Defaults with { Events = events })
        : "use K or E, plus A or letters from g$lshzxetn, for example KEA; the letters are case-sensitive";

    private static string? GiveIdleTimeout(OptionsDraft draft, string text) => WholeSeconds(text) is { } seconds
        ? draft.Use(draft.Defaults with { IdleSeconds = seconds })
        : "use 0 for never, or whole seconds, as in 300 or 5m";

    private static string? GiveCommandTime(OptionsDraft draft, string text) =>
        OptionValues.TimeLimit(text, time => draft.Defaults = draft.Defaults with { MaxCommandTime = time });

    private static string? GiveBuffer(OptionsDraft draft, string text)
    {
        string[] parts = text.Contains(',') ? text.Split(',', StringSplitOptions.TrimEntries) : [text, "0", "0"];
        if (parts.Length != 3 || !ByteSize.TryParse(parts[0], out long hard) || !ByteSize.TryParse(parts[1], out long soft)
            || WholeSeconds(parts[2]) is not { } seconds)
            return $"use a size, as in 256MiB, or two sizes and a time, as in 64MiB,8MiB,60s{ByteSize.WhyNot(parts[0])}";
        return draft.Use(draft.Defaults with { SubscriberBuffer = new(hard, soft, seconds) });
    }
}
