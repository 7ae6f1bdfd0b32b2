using System.Globalization;
using Gache.Node.Channels;
using Gache.Primitives;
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
        ("timeout", static (draft, line) => line.Check(OptionValues.IdleTimeout(draft, line.Value))),
        ("notify-keyspace-events", SetEvents),
        ("busy-reply-threshold lua-time-limit", static (draft, line) =>
            line.Check(OptionValues.MaxCommandTime(draft, $"{Number(line, SettingId.MaxCommandTime)}ms"))),
        ("slowlog-log-slower-than commandlog-execution-slower-than", static (draft, line) =>
            draft.Defaults = draft.Defaults with { SlowLogMicroseconds = Number(line, SettingId.SlowLogMicroseconds) }),
        ("slowlog-max-len commandlog-slow-execution-max-len", static (draft, line) =>
            draft.Defaults = draft.Defaults with { SlowLogLength = (int)Number(line, SettingId.SlowLogLength) }),
        ("tracking-table-max-keys", static (draft, line) =>
            draft.Defaults = draft.Defaults with { MaxTrackedKeys = Number(line, SettingId.MaxTrackedKeys) }),
        ("availability-zone", static (draft, line) => line.Check(line.Value is "" ? null : OptionValues.Zone(draft, line.Value))),
        ("loglevel", SetLogLevel),
        ("log-format", static (draft, line) => draft.LogFormat = line.OneOf("legacy", "json") == "json" ? LogFormat.Json : LogFormat.Plain),
    ];

    /// <summary>Stores one line of <c>client-output-buffer-limit</c>. Each class of clients may have a line of its own.</summary>
    public static void SetOutputBuffers(OptionsDraft draft, Directive line)
    {
        const string Form = "give normal, replica or pubsub, two sizes and the seconds, as in pubsub 32mb 8mb 60";
        foreach (string[] limit in line.Items.Chunk(4).DefaultIfEmpty([]))
        {
            if (limit.Length != 4 || !RedisSize.TryParse(limit[1], out long hard) || !RedisSize.TryParse(limit[2], out long soft))
                throw line.Refuse(Form);
            line.Check(limit[0].ToLowerInvariant() switch
            {
                "pubsub" => OptionValues.SubscriberBuffer(draft, $"{hard},{soft},{limit[3]}"),
                "normal" when hard > 0 || soft > 0 => "gache sizes the buffers of normal clients by its memory: use normal 0 0 0",
                "normal" or "replica" or "slave" => null,
                _ => Form,
            });
        }
    }

    private static void SetPassword(OptionsDraft draft, Directive line)
    {
        // The option takes blanks and one pair of quotes away. In Redis all of them count.
        if (line.Value.Length > 0) line.Check(OptionValues.Password(draft, $"'{line.Value}'"));
    }

    private static void SetEviction(OptionsDraft draft, Directive line)
    {
        string policy = line.OneOf(CacheKeys.NoPolicy, CacheKeys.VolatileLru, CacheKeys.AllKeysLru);
        line.Check(OptionValues.Evict(draft, CacheKeys.ListOfPolicy(policy)!));
    }

    private static void SetEvents(OptionsDraft draft, Directive line)
    {
        if (KeyspaceEvents.Parse(line.Value) is not { } events || events.HasFlag(KeyEvents.Misses))
            throw line.Refuse("use K or E together with A or some of g$lshzxetn, for example KEA");
        draft.Defaults = draft.Defaults with { Events = events };
    }

    private static void SetLogLevel(OptionsDraft draft, Directive line)
    {
        string level = line.OneOf("debug", "verbose", "notice", "warning", "nothing");
        line.Check(OptionValues.LogLevel(draft, level switch { "verbose" or "notice" => "info", "nothing" => "error", _ => level }));
    }

    private static long Size(Directive line) =>
        RedisSize.TryParse(line.Value, out long bytes) ? bytes : throw line.Refuse("use a whole number with a unit, as in 512mb");

    private static long Number(Directive line, SettingId id) => Number(line, SettingValues.RangeOf(id));

    private static long Number(Directive line, (long Least, long Most) range) =>
        long.TryParse(line.Value, CultureInfo.InvariantCulture, out long number) && number >= range.Least && number <= range.Most
            ? number
            : throw line.Refuse(FormattableString.Invariant($"use a number from {range.Least} to {range.Most}"));
}
