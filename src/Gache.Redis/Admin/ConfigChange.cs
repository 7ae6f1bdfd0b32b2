using System.Text;
using System.Text.Unicode;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Saves;
using Gache.Node.Settings;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Redis.Admin;

/// <summary>Answers one CONFIG SET. It changes all of its settings for the whole cluster, or none.</summary>
internal sealed class ConfigChange(RedisSession session)
{
    private const int MaxNameBytes = 128;
    private const int MaxValueBytes = 96 * 1024; // the longest list of --evict fits

    private const string Unconfirmed =
        "ERR outcome unknown: some shards did not confirm the setting in time. Check /readyz?scope=cluster, and retry the command";

    /// <summary>The error for notifications of misses.</summary>
    public static readonly RespError NoMisses =
        new(ErrorKind.UnsupportedSetting, "ERR CONFIG SET does not support key-miss events: leave out the letter m");

    private static readonly RespError UnknownPolicy = new(
        ErrorKind.UnsupportedSetting, "ERR gache does not support this eviction policy: use noeviction, volatile-lru or allkeys-lru");

    private readonly SettingsExchange exchange = session.Host.Node.SettingsExchange;
    private readonly Dictionary<string, string> given = [];
    private ClusterSettings changes = ClusterSettings.None;
    private long[]? savePoints;
    private int? aclLogLength;
    private AccessUser? newUser;

    /// <summary>Answers the command.</summary>
    public static async Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        var change = new ConfigChange(session);
        if ((session.Login.ErrorOfRole(Rights.Admin) ?? change.Read(args)) is { } error) reply.Error(error);
        else await change.StoreAsync(reply).ConfigureAwait(false);
    }

    /// <summary>Returns the error for a wrong value.</summary>
    public static RespError Failed(string name, string why) => $"ERR CONFIG SET failed (possibly related to argument '{name}') - {why}";

    /// <summary>Returns true if a client's value is the one that CONFIG GET shows, in any case and with any unit.</summary>
    public static bool AreSame(string value, string shown) =>
        value.Equals(shown, StringComparison.OrdinalIgnoreCase) || (RedisSize.TryParse(value, out long size) && $"{size}" == shown);

    private static bool IsPresent(ConfigRow row, string value) => row.Setting is null ? AreSame(value, row.Value) : value == row.Value;

    private static RespError ErrorOfFixed(string name) => new(ErrorKind.UnsupportedSetting, name == "requirepass"
        ? "ERR CONFIG SET cannot change secrets: edit the password file (--requirepass-file) instead. No restart is needed"
        : $"ERR CONFIG SET supports only these settings: {string.Join(", ", SettingTable.Rows.Select(row => row.Names[0]))}. "
            + "For other settings, use command-line options (see gache --help)");

    /// <summary>Reads the names and values. Returns the error, or null. No error quotes an unknown setting, which may be secret.</summary>
    private RespError? Read(in RespArgs args)
    {
        if (args.Count < 4 || args.Count % 2 != 0) return CommandErrors.WrongCount("CONFIG|SET");
        ConfigRow[] rows = [.. ConfigTable.RowsOf(session)];
        for (int i = 2; i < args.Count; i += 2)
        {
            string name = args.Span(i).Length <= MaxNameBytes ? args.Text(i).ToLowerInvariant() : "";
            if (Array.Find(rows, one => one.Name == name) is not { } row) return ErrorOfFixed(name);
            ReadOnlySpan<byte> bytes = args.Span(i + 1);
            if (bytes.Length > MaxValueBytes || !Utf8.IsValid(bytes)) return Failed(name, "argument is too long, or is not UTF-8");
            if (!given.TryAdd(name, Encoding.UTF8.GetString(bytes).Trim())) return Failed(name, "duplicate parameter");
            if (name != ConfigTable.Policy && Add(row, given[name]) is { } error) return error;
        }

        return given.TryGetValue(ConfigTable.Policy, out string? policy) ? AddPolicy(policy.ToLowerInvariant()) : null;
    }

    private RespError? Add(ConfigRow row, string value)
    {
        if (row.Name == ConfigTable.Save && session.Host.Settings.Saves is not null)
            return (savePoints = SaveSchedule.ParsePoints(value)) is null ? Failed(row.Name, SaveSchedule.PointsForm) : null;

        if (row.Name == ConfigTable.AclLogLength)
        {
            aclLogLength = uint.TryParse(value, out uint length) && length <= RefusalHistory.MaxEntries ? (int)length : null;
            return aclLogLength is null ? Failed(row.Name, $"argument must be between 0 and {RefusalHistory.MaxEntries}") : null;
        }

        if (row.Name == ConfigTable.NewChannels)
        {
            bool isValid = value.ToLowerInvariant() is "allchannels" or "resetchannels";
            newUser = isValid ? UserRules.Apply(UserRules.New, [value], now: default).User : null;
            return isValid ? null : Failed(row.Name, "argument must be allchannels or resetchannels");
        }

        if (row.Setting is not { Id: var id } setting) return IsPresent(row, value) ? null : ErrorOfFixed(row.Name);
        ClusterSettings change = ClusterSettings.None.With(id, value: null, date: 0);
        bool isReset = id != SettingId.Json && value.Equals("default", StringComparison.OrdinalIgnoreCase); // JSON has no option
        if (!isReset && setting.Read(value, out change) is { } wrong) return Failed(row.Name, wrong);
        if (changes.Ids.Contains(id) && !changes.HasValuesOf(change)) return Failed(row.Name, "duplicate parameter"); // by its other name
        bool wantsMisses = id == SettingId.Events && ((KeyEvents)(change.ValueOf(id) ?? 0)).HasFlag(KeyEvents.Misses);
        if (wantsMisses) return IsPresent(row, value) ? null : NoMisses;
        changes = changes.Merge(change);
        return null;
    }

    /// <summary>Takes a policy that means the same here as in Redis. It never widens a list that the operator has made.</summary>
    private RespError? AddPolicy(string policy)
    {
        LiveSettings live = session.Host.Live;
        CacheKeys? cache = live.Own.In(live.Known.Cluster).With(live.Known.Cluster.WithAll(changes, date: 0)).Evict;
        var list = new ConfigRow(ConfigTable.Policy, Value: "", SettingTable.Of(SettingId.Evict));
        return policy == (cache?.Policy ?? CacheKeys.NoPolicy) ? null
            : policy == "default" ? Add(list, policy)
            : CacheKeys.ListOfPolicy(policy) is not { } keys ? UnknownPolicy
            : policy == CacheKeys.NoPolicy || cache is null or { NamesAllKeys: true } ? Add(list, keys)
            : new RespError(
                ErrorKind.UnsupportedSetting,
                "ERR gache evicts only the keys that you select. Send CONFIG SET evict with the key prefixes or databases of your cache, "
                + "as in 'cache:,db2', or send CONFIG SET evict volatile-lru. The command-line option is --evict");
    }

    private async Task StoreAsync(RespWriter reply)
    {
        long wanted = changes.ValueOf(SettingId.MaxStoreBytes) ?? 0;
        (string Node, long Bytes)[] capacities = wanted > 0 ? await exchange.Capacity.AskAsync().ConfigureAwait(false) : [];
        string? tooSmall = capacities is [var smallest, ..] && smallest.Bytes < wanted
            ? $"the node at {smallest.Node} can hold at most {smallest.Bytes >> 20}mb"
            : null;
        if (tooSmall is not null && capacities[^1].Bytes < wanted)
        {
            reply.Error(Failed("maxmemory", $"no node has enough memory for this limit, so nothing was changed: {tooSmall}"));
            return;
        }

        if (await exchange.Overflow.WhyNotAsync(changes).ConfigureAwait(false) is { } needed)
        {
            reply.Error(Failed("overflow", $"{needed}. Keep the setting until you have deleted keys, or drained the queues"));
            return;
        }

        var jsonSwitch = new JsonSwitch(session);
        long? json = changes.ValueOf(SettingId.Json);
        if (json is not null && await jsonSwitch.CheckAsync(turnsOn: json == 1).ConfigureAwait(false) is { } obstacle)
        {
            reply.Error(obstacle);
            return;
        }

        session.LogOperation("CONFIG", $"SET {string.Join(' ', given.Select(static one => $"{one.Key} '{one.Value}'"))}");
        if (savePoints is not null) session.Host.Settings.Saves!.Points = savePoints;
        if (aclLogLength is { } length) session.Host.AccessLog!.History.MaxLength = length;
        if (newUser is not null) session.Host.Settings.ConfiguredUsers!.NewUser = newUser;
        Task<bool>? storing = changes.Ids.Count > 0 ? exchange.ChangeAsync(changes, () => session.Deadline.LeftToStart) : null;
        if (storing is not null && !Planted.Is(PlantedFault.SettingNotAwaited) && !await storing.ConfigureAwait(false))
            reply.Error(Unconfirmed, true);
        else if (json == 0 && await jsonSwitch.UndoIfUsedAsync().ConfigureAwait(false) is { } undone)
            reply.Error(undone);
        else if (tooSmall is not null)
            reply.Error($"ERR the setting is stored, but {tooSmall}. That node's shard keeps its current limit. Set a lower maxmemory");
        else
            reply.Ok();
    }
}
