using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Node.Sessions;
using Gache.Node.Settings;
using Gache.Store;
using Gache.Store.Settings;

namespace Gache.Server.Resp;

/// <summary>Answers CONFIG SET. It changes all of its settings for the whole cluster, or none.</summary>
internal static class ConfigChange
{
    private const int MaxTextBytes = 128;

    private const string Unconfirmed =
        "ERR outcome unknown: not every shard has stored the setting in time. See /readyz?scope=cluster, and repeat the command";

    /// <summary>The settings that only tune how Redis encodes values. No reply depends on them.</summary>
    private static readonly string[] OfEncodings =
    [
        "hash-max-listpack-entries", "hash-max-listpack-value", "hash-max-ziplist-entries", "hash-max-ziplist-value",
        "zset-max-listpack-entries", "zset-max-listpack-value", "zset-max-ziplist-entries", "zset-max-ziplist-value",
        "set-max-intset-entries", "set-max-listpack-entries", "set-max-listpack-value", "hll-sparse-max-bytes",
        "list-max-listpack-size", "list-max-ziplist-size", "list-compress-depth", "stream-node-max-bytes", "stream-node-max-entries",
    ];

    /// <summary>Answers the command.</summary>
    public static async Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        SettingsExchange exchange = session.Server.SettingsExchange;
        Dictionary<SettingId, long?> changes = [];
        RespError? error =
            session.Login.ErrorOfRole(Rights.Admin) ?? Read(args, changes) ?? ErrorOfLevel(changes, exchange.HasEarlierLevels);
        if (error is not null)
        {
            reply.Error(error);
            return;
        }

        session.LogOperation("CONFIG", "SET");
        if (changes.Count == 0 || await exchange.ChangeAsync(changes, () => session.Deadline.LeftToStart).ConfigureAwait(false)) reply.Ok();
        else reply.Error(Unconfirmed, true);
    }

    private static SettingId? IdOf(string name) => name switch
    {
        "notify-keyspace-events" => SettingId.Events,
        "busy-reply-threshold" or "lua-time-limit" => SettingId.MaxCommandTime,
        "slowlog-log-slower-than" => SettingId.SlowLogMicroseconds,
        "slowlog-max-len" => SettingId.SlowLogLength,
        "tracking-table-max-keys" => SettingId.MaxTrackedKeys,
        _ => null,
    };

    /// <summary>Reads the names and values. Returns the error, or null. No error quotes a value, which may be a password.</summary>
    private static RespError? Read(in RespArgs args, Dictionary<SettingId, long?> changes)
    {
        if (args.Count < 4 || args.Count % 2 != 0) return CommandErrors.WrongCount("CONFIG|SET");
        for (int i = 2; i < args.Count; i += 2)
        {
            string name = args.Span(i).Length <= MaxTextBytes ? args.Text(i).ToLowerInvariant() : "";
            if (OfEncodings.Contains(name)) continue;
            if (IdOf(name) is not { } id) return ErrorOfFixed(name);
            if (ReadValue(id, args.Span(i + 1), out long? value) is { } wrong) return Failed(name, wrong);
            if (!changes.TryAdd(id, value)) return Failed(name, "duplicate parameter");
        }

        return null;
    }

    private static string? ReadValue(SettingId id, ReadOnlySpan<byte> text, out long? value)
    {
        value = null;
        if (Ascii.EqualsIgnoreCase(text, "default"u8)) return null;
        if (id == SettingId.Events)
        {
            if (text.Length <= MaxTextBytes) value = (long?)KeyspaceEvents.Parse(Encoding.ASCII.GetString(text));
            return value is null ? "Invalid event class character. Use 'Ag$lshzxeKEtdn'." : null;
        }

        if (!Numbers.TryParse(text, out long number)) return "argument couldn't be parsed into an integer";
        (long least, long most) = SettingValues.RangeOf(id);
        value = number;
        return number < least || number > most
            ? FormattableString.Invariant($"argument must be between {least} and {most} inclusive")
            : null;
    }

    /// <summary>Below feature level 4 the command takes what released versions take: the notifications, with any letter.</summary>
    private static RespError? ErrorOfLevel(Dictionary<SettingId, long?> changes, bool hasEarlierLevels)
    {
        if (hasEarlierLevels)
        {
            return changes.Keys.All(static id => id == SettingId.Events) ? null
                : new(
                    ErrorKind.FeatureLevel,
                    "ERR a shard cannot store this setting yet. When all nodes run this version, run gache cluster upgrade");
        }

        return changes.GetValueOrDefault(SettingId.Events) is { } events && ((KeyEvents)events).HasFlag(KeyEvents.Misses)
            ? new(ErrorKind.UnsupportedSetting, "ERR CONFIG has only notifications about changes here: leave out the letter m")
            : null;
    }

    private static RespError ErrorOfFixed(string name) => new(ErrorKind.UnsupportedSetting, name == "maxmemory-policy"
        ? "ERR gache never evicts keys by a policy: name the keys of a cache with --evict, or give keys a time to live"
        : "ERR CONFIG has only these settings to SET here: notify-keyspace-events, slowlog-log-slower-than, slowlog-max-len, "
            + "tracking-table-max-keys and busy-reply-threshold. For the rest gache has options (gache --help)");

    private static string Failed(string name, string why) => $"ERR CONFIG SET failed (possibly related to argument '{name}') - {why}";
}
