using System.Globalization;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Redis.Admin;

/// <summary>Every setting that clients may change, once. <see cref="SettingValues"/> has its stored form and its default.</summary>
internal static class SettingTable
{
    /// <summary>The least limit for stored data.</summary>
    public const long SmallestMaxMemoryBytes = 16L * 1024 * 1024;

    /// <summary>Redis's name for the limit at which writes are refused. It names the limit of the data if that has its own.</summary>
    public const string MaxMemory = "maxmemory";

    /// <summary>The reason why letters are no keyspace notifications.</summary>
    public const string WrongEvents = "Invalid event class character. Use 'Ag$lshzxeKEtdn'.";

    private static readonly ParsedSetting NoInteger = new(Error: "argument couldn't be parsed into an integer");

    /// <summary>All rows.</summary>
    public static IReadOnlyList<SettingRow> Rows { get; } =
    [
        new(SettingId.MaxStoreBytes, [MaxMemory, "max-memory"], values => values.MaxStoreBytes, ParseMemory)
        { FileNames = [], NeedsObserve = true },
        new(SettingId.MaxDataBytes, ["max-data"], values => values.MaxDataBytes, ParseMemory)
        { FileNames = [], NeedsObserve = true },
        new(SettingId.Evict, ["evict"], ClusterOption.Evict.Write, ParseCache)
        { FileNames = [], NeedsObserve = true },
        new(SettingId.Overflow, ["overflow"], ShowOverflow, ParseOverflow)
        { FileNames = [], NeedsObserve = true },
        Number(SettingId.IdleSeconds, ["timeout"], values => values.IdleSeconds) with { FileNames = [] },
        new(SettingId.SubscriberBuffer, ["client-output-buffer-limit"],
            values => $"normal 0 0 0 slave 0 0 0 pubsub {values.SubscriberBuffer}", ParseBuffers)
        { FileNames = [] },
        new(SettingId.Events, ["notify-keyspace-events"], values => KeyEventLetters.Of(values.Events), ParseEvents),
        Number(SettingId.SlowLogMicroseconds, ["slowlog-log-slower-than"], values => values.SlowLogMicroseconds)
            with { FileNames = ["slowlog-log-slower-than", "commandlog-execution-slower-than"] },
        Number(SettingId.SlowLogLength, ["slowlog-max-len"], values => values.SlowLogLength)
            with { FileNames = ["slowlog-max-len", "commandlog-slow-execution-max-len"] },
        Number(SettingId.MaxTrackedKeys, ["tracking-table-max-keys"], values => values.MaxTrackedKeys),
        Number(SettingId.MaxCommandTime, ["busy-reply-threshold", "lua-time-limit"],
            values => (long)values.MaxCommandTime.TotalMilliseconds),
        new(SettingId.Json, ["json"], values => values.HasJson ? "yes" : "no", ParseSwitch) { FileNames = [] },
    ];

    /// <summary>Returns the row of a setting.</summary>
    public static SettingRow Of(SettingId id) => Rows.First(row => row.Id == id);

    /// <summary>Reads any number or size, for a setting that only tunes Redis.</summary>
    public static ParsedSetting ParseTuning(string text) =>
        IsInteger(text, out long number) || RedisSize.TryParse(text, out number) ? new(number) : NoInteger;

    private static SettingRow Number(SettingId id, string[] names, Func<SettingValues, object?> show)
    {
        (long least, long most) = SettingValues.RangeOf(id);
        ParsedSetting outside = new(Error: FormattableString.Invariant($"argument must be between {least} and {most} inclusive"));
        return new(id, names, show, text => !IsInteger(text, out long n) ? NoInteger : n < least || n > most ? outside : new(n));
    }

    private static ParsedSetting ParseMemory(string text) =>
        !RedisSize.TryParse(text, out long bytes) ? new(Error: "argument must be a memory value, such as 1536mb")
        : bytes is <= 0 or >= SmallestMaxMemoryBytes ? new(bytes)
        : new(Error: $"argument must be at least {SmallestMaxMemoryBytes >> 20}mb, "
            + "or 0 for as much as the nodes allow");

    /// <summary>Reads <c>yes</c> or <c>no</c> as 1 or 0.</summary>
    public static ParsedSetting ParseSwitch(string text) => text.ToLowerInvariant() switch
    {
        "yes" or "on" => new(1),
        "no" or "off" => new(0),
        _ => new(Error: "argument must be 'yes' or 'no'"),
    };

    private static ParsedSetting ParseCache(string text) =>
        new(Text: CacheKeys.ParseTyped(text is "" ? "none" : text, out string? error)?.ToString() ?? "none", Error: error);

    private static string ShowOverflow(SettingValues values) =>
        values.Overflow is { NamesAllKeys: true } ? "yes" : ClusterOption.Overflow.Write(values);

    private static ParsedSetting ParseOverflow(string text) =>
        new(Text: CacheKeys.ParseOverflow(text is "" ? "none" : text, out string? error)?.ToString() ?? "none", Error: error);

    private static ParsedSetting ParseEvents(string text) =>
        KeyEventLetters.Parse(text) is { } events
            ? new((long)events)
            : new(Error: WrongEvents);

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

    private static bool IsInteger(string text, out long number) => long.TryParse(text, CultureInfo.InvariantCulture, out number);

    /// <summary>Reads a duration of whole seconds. Returns null for any other text.</summary>
    public static long? WholeSeconds(string text) =>
        Duration.TryParse(text, out TimeSpan time) && time.Ticks % TimeSpan.TicksPerSecond == 0 ? (long)time.TotalSeconds : null;
}
