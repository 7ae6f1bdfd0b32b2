using System.Globalization;
using Gache.Node.Channels;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Server.Options;

/// <summary>Every setting that clients may change, once. <see cref="SettingValues"/> has its stored form and its default.</summary>
internal static class SettingTable
{
    private static readonly ParsedSetting NoInteger = new(Error: "argument couldn't be parsed into an integer");

    /// <summary>All rows.</summary>
    public static IReadOnlyList<SettingRow> Rows { get; } =
    [
        new(SettingId.MaxStoreBytes, ["maxmemory"], values => values.MaxStoreBytes, ParseMemory,
            new("max-memory", "SIZE", "a quarter of the machine's memory; in a container with a memory limit, as much as fits",
                "memory limit for stored data. At the limit, writes fail with 507 (HTTP) or OOM (Redis)", OptionValues.MaxMemory))
        { FileNames = [], NeedsObserve = true, IsLimit = true },
        new(SettingId.Evict, ["evict"], ClusterOption.Evict.Write, ParseCache,
            new("evict", "LIST", "none",
                "keys that can be evicted (LRU) when memory is short. List key prefixes and databases: cache:,db2 means the prefix "
                    + "cache: and database 2. With volatile-lru, only keys that have a TTL are evicted",
                OptionValues.Evict)
            { MayRepeat = true })
        { FileNames = [], NeedsObserve = true, IsLimit = true },
        Number(SettingId.IdleSeconds, ["timeout"], values => values.IdleSeconds,
            new("idle-timeout", "TIME", "never",
                "closes Redis connections that are idle for this long; 0 for never. Subscribers and blocked clients stay connected",
                GiveIdleTimeout)) with { FileNames = [] },
        new(SettingId.SubscriberBuffer, ["client-output-buffer-limit"],
            values => $"normal 0 0 0 slave 0 0 0 pubsub {values.SubscriberBuffer}", ParseBuffers,
            new("subscriber-buffer", "SIZE", "32MiB",
                "disconnects a subscriber whose unread messages exceed this size; with 0, the only limit is the node's memory. "
                + "To add a soft limit, write 64MiB,8MiB,60s: a subscriber is then also disconnected after 60s above 8MiB",
                GiveBuffer))
        { FileNames = [] },
        new(SettingId.Events, ["notify-keyspace-events"], values => KeyspaceEvents.LettersOf(values.Events), ParseEvents,
            new("redis-notify", "LETTERS", "none",
                "keyspace notifications, with the same letters as in Redis. Give K or E for the channel type. "
                + "Then add the event types: A, or letters from g$lshzxetn. CONFIG SET overrides this option",
                GiveEvents)),
        Number(SettingId.SlowLogMicroseconds, ["slowlog-log-slower-than"], values => values.SlowLogMicroseconds)
            with { FileNames = ["slowlog-log-slower-than", "commandlog-execution-slower-than"] },
        Number(SettingId.SlowLogLength, ["slowlog-max-len"], values => values.SlowLogLength)
            with { FileNames = ["slowlog-max-len", "commandlog-slow-execution-max-len"] },
        Number(SettingId.MaxTrackedKeys, ["tracking-table-max-keys"], values => values.MaxTrackedKeys),
        Number(SettingId.MaxCommandTime, ["busy-reply-threshold", "lua-time-limit"],
            values => (long)values.MaxCommandTime.TotalMilliseconds,
            new("max-command-time", "TIME", "5s",
                "time limit for a Redis command or script, from 100ms to 5m. "
                + "A command that exceeds the limit is rolled back, and returns an error. The shard is blocked while a command runs",
                GiveCommandTime)) with { IsLimit = true },
        new(SettingId.Json, ["json"], values => values.HasJson ? "yes" : "no", ParseSwitch) { FileNames = [] },
    ];

    /// <summary>Returns the row of a setting.</summary>
    public static SettingRow Of(SettingId id) => Rows.First(row => row.Id == id);

    /// <summary>Returns the options for one heading of the help.</summary>
    public static IEnumerable<OptionRow> Options(bool ofLimits) =>
        Rows.Where(row => row.IsLimit == ofLimits).Select(row => row.Option).OfType<OptionRow>();

    /// <summary>Reads any number or size, for a setting that only tunes Redis.</summary>
    public static ParsedSetting ParseTuning(string text) =>
        IsInteger(text, out long number) || RedisSize.TryParse(text, out number) ? new(number) : NoInteger;

    private static SettingRow Number(SettingId id, string[] names, Func<SettingValues, object?> show, OptionRow? option = null)
    {
        (long least, long most) = SettingValues.RangeOf(id);
        ParsedSetting outside = new(Error: FormattableString.Invariant($"argument must be between {least} and {most} inclusive"));
        return new(id, names, show, text => !IsInteger(text, out long n) ? NoInteger : n < least || n > most ? outside : new(n), option);
    }

    private static ParsedSetting ParseMemory(string text) =>
        !RedisSize.TryParse(text, out long bytes) ? new(Error: "argument must be a memory value, such as 1536mb")
        : bytes is <= 0 or >= OptionTable.SmallestMaxMemoryBytes ? new(bytes)
        : new(Error: $"argument must be at least {OptionTable.SmallestMaxMemoryBytes >> 20}mb, "
            + "or 0 to use as much memory as the nodes allow");

    private static ParsedSetting ParseSwitch(string text) => text.ToLowerInvariant() switch
    {
        "yes" or "on" => new(1),
        "no" or "off" => new(0),
        _ => new(Error: "argument must be 'yes' or 'no'"),
    };

    private static ParsedSetting ParseCache(string text) =>
        new(Text: CacheKeys.ParseTyped(text is "" ? "none" : text, out string? error)?.ToString() ?? "none", Error: error);

    private static ParsedSetting ParseEvents(string text) =>
        KeyspaceEvents.Parse(text) is { } events ? new((long)events) : new(Error: "Invalid event class character. Use 'Ag$lshzxeKEtdn'.");

    private static string? GiveEvents(OptionsDraft draft, string text) => text.Equals("none", StringComparison.OrdinalIgnoreCase) ? null
        : KeyspaceEvents.Parse(text) is { } events && events.AreOn() ? draft.Use(draft.Defaults with { Events = events })
        : "use K or E, plus A or letters from g$lshzxetn, for example KEA; the letters are case-sensitive";

    private static string? GiveIdleTimeout(OptionsDraft draft, string text) => WholeSeconds(text) is { } seconds
        ? draft.Use(draft.Defaults with { IdleSeconds = seconds })
        : "use 0 for never, or whole seconds, as in 300 or 5m";

    private static string? GiveCommandTime(OptionsDraft draft, string text) =>
        OptionValues.TimeLimit(text, time => draft.Defaults = draft.Defaults with { MaxCommandTime = time });

    /// <summary>Reads groups of a class of clients, two sizes and seconds. Returns the limits of subscribers, if they are there.</summary>
    private static ParsedSetting ParseBuffers(string text)
    {
        string[] parts = text.ToLowerInvariant().Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        if (parts.Length % 4 != 0) return new(Error: "Wrong number of arguments in buffer limit configuration.");
        SubscriberBuffer? found = null;
        foreach (string[] group in parts.Chunk(4))
        {
            if (group[0] is not ("normal" or "slave" or "replica" or "pubsub"))
                return new(Error: "Invalid client class specified in buffer limit configuration.");
            if (!RedisSize.TryParse(group[1], out long hard) || !RedisSize.TryParse(group[2], out long soft)
                || WholeSeconds(group[3]) is not { } seconds)
                return new(Error: "Error in hard, soft or soft_seconds setting in buffer limit configuration.");

            // No replica ever connects. Its class passes beside that of subscribers, because people copy the whole line from Redis.
            if (group[0] == "pubsub") found = new(hard, soft, seconds);
            else if ((hard > 0 || soft > 0) && (group[0] == "normal" || !parts.Contains("pubsub")))
                return new(Error: "only the class pubsub supports a limit. "
                    + "For other clients, gache pauses their commands until they have read their replies");
        }

        return new(Text: found?.ToString());
    }

    private static string? GiveBuffer(OptionsDraft draft, string text)
    {
        string[] parts = text.Contains(',') ? text.Split(',', StringSplitOptions.TrimEntries) : [text, "0", "0"];
        if (parts.Length != 3 || !ByteSize.TryParse(parts[0], out long hard) || !ByteSize.TryParse(parts[1], out long soft)
            || WholeSeconds(parts[2]) is not { } seconds)
            return $"use a size, as in 256MiB, or two sizes and a time, as in 64MiB,8MiB,60s{ByteSize.WhyNot(parts[0])}";
        return draft.Use(draft.Defaults with { SubscriberBuffer = new(hard, soft, seconds) });
    }

    private static bool IsInteger(string text, out long number) => long.TryParse(text, CultureInfo.InvariantCulture, out number);

    private static long? WholeSeconds(string text) =>
        Duration.TryParse(text, out TimeSpan time) && time.Ticks % TimeSpan.TicksPerSecond == 0 ? (long)time.TotalSeconds : null;
}
