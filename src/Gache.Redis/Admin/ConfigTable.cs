using System.Globalization;
using Gache.Node.Access;
using Gache.Replication;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Settings;

namespace Gache.Redis.Admin;

/// <summary>A setting under Redis's name.</summary>
/// <param name="Name">The name, in lower case.</param>
/// <param name="Value">Its present value.</param>
/// <param name="Setting">The cluster's setting that CONFIG SET changes; null if the command takes only the present value.</param>
internal sealed record ConfigRow(string Name, string Value, SettingRow? Setting = null);

/// <summary>Lists what CONFIG GET and CONFIG SET know: fixed values, the <see cref="SettingTable"/>, and tuning.</summary>
internal static class ConfigTable
{
    /// <summary>The name of Redis's policy, which gache derives from the list of <c>--evict</c>.</summary>
    public const string Policy = "maxmemory-policy";

    /// <summary>The name of the save points, which only a node in place of redis-server has.</summary>
    public const string Save = "save";

    /// <summary>The name of the length of ACL LOG, which only a node in place of redis-server has.</summary>
    public const string AclLogLength = "acllog-max-len";

    /// <summary>The name of the channels of new users, which only a node with users in its settings has.</summary>
    public const string NewChannels = "acl-pubsub-default";

    /// <summary>Redis's tuning of encodings, with its defaults. The position gives the id in the log, so add only at the end.</summary>
    private static readonly (string Name, long Default, string? OldName)[] OfEncodings =
    [
        ("hash-max-listpack-entries", 512, "hash-max-ziplist-entries"),
        ("hash-max-listpack-value", 64, "hash-max-ziplist-value"),
        ("zset-max-listpack-entries", 128, "zset-max-ziplist-entries"),
        ("zset-max-listpack-value", 64, "zset-max-ziplist-value"),
        ("list-max-listpack-size", -2, "list-max-ziplist-size"),
        ("list-compress-depth", 0, null),
        ("set-max-intset-entries", 512, null),
        ("set-max-listpack-entries", 128, null),
        ("set-max-listpack-value", 64, null),
        ("hll-sparse-max-bytes", 3_000, null),
        ("stream-node-max-bytes", 4_096, null),
        ("stream-node-max-entries", 100, null),
    ];

    /// <summary>Returns the settings that a client may see.</summary>
    public static IEnumerable<ConfigRow> RowsOf(RedisSession session)
    {
        RedisHost server = session.Host;
        SettingValues values = server.Live.Values with { HasJson = server.HasJson };
        session.Login.Identify(out Grant grant);
        yield return new("databases", Text(Databases.Count));
        string isCluster = session.SeenAs(grant).IsCluster ? "yes" : "no";
        yield return new("replica-read-only", isCluster); // a node that appears as one server forwards each write
        yield return new("slave-read-only", isCluster);
        yield return new(Save, string.Join(' ', server.Settings.Saves?.Points ?? []));
        yield return new("appendonly", server.Settings.IsTemporary ? "no" : "yes");
        yield return new("appendfsync", server.Settings.IsTemporary ? "no" : "always");
        yield return new("port", server.AdvertisedPort);
        yield return new("cluster-enabled", isCluster);
        yield return new("maxclients", Text(server.MaxClients()));
        bool mayObserve = grant.ForCommand(Rights.Observe) is not null;
        if (mayObserve) yield return new("unixsocket", server.Settings.UnixSocket ?? "");

        // An import of users reads this. The node has the setting only if each start takes 'default' from the settings.
        if (mayObserve && server.Settings is { ConfiguredUsers: not null } or { RequiredPasswords.YieldsToRules: true })
            yield return new("aclfile", server.Settings.ConfiguredUsers?.FilePath ?? "");

        if (mayObserve && server.Settings.Saves is { DumpPath: var dump })
        {
            yield return new("dir", Path.GetDirectoryName(dump)!);
            yield return new("dbfilename", Path.GetFileName(dump));
        }

        if (server is { Settings.Saves: not null, AccessLog.History: { } history }) yield return new(AclLogLength, Text(history.MaxLength));
        if (server.Settings.ConfiguredUsers?.NewUser.Rules is { } rules)
            yield return new(NewChannels, rules.AllowsPattern("*") ? "allchannels" : "resetchannels");

        yield return new("proto-max-bulk-len", Text(server.Settings.MaxValueBytes));
        yield return new("max-key-len", Text(StoreLimits.MaxLongNameBytes));
        yield return new("latency-monitor-threshold", "0");
        yield return new("latency-tracking", "no");
        ReplicaStatus? status = server.Shard?.Status;
        bool hasDataLimit = server.Live.MayOverflow && (values.Kept is not null || status?.FeatureLevel >= FeatureGates.PagedData);
        long memoryBytes = values.MaxStoreBytes ?? status?.MaxMemoryBytes ?? 0;
        long dataBytes = values.MaxDataBytes > 0 ? values.MaxDataBytes.Value : hasDataLimit ? status?.MaxStoreBytes ?? 0 : memoryBytes;
        values = values with { MaxStoreBytes = memoryBytes, MaxDataBytes = dataBytes };
        values = values with { Overflow = values.Overflow ?? ClusterOption.OverflowIn(server.Live.Known.Cluster) }; // it may be kept
        foreach (SettingRow row in SettingTable.Rows.Where(row => mayObserve || !row.NeedsObserve).Concat(Tunings(server.Live.Known)))
        {
            foreach (string name in row.Names)
            {
                SettingRow meant = name == SettingTable.MaxMemory && hasDataLimit ? SettingTable.Of(SettingId.MaxDataBytes) : row;
                yield return new(name, Text(meant.Show(values)), meant);
            }
        }

        foreach (SettingRow row in server.HasJson ? SearchSettings.Rows(server.Live.Known.Cluster) : [])
            yield return new(row.Names[0], Text(row.Show(values)), row);

        yield return new(Policy, server.Settings.EvictionPolicy);
    }

    private static IEnumerable<SettingRow> Tunings(ShardSettings known) => OfEncodings.Select((one, i) => new SettingRow(
        SettingId.FirstOfEncodings + i, one.OldName is null ? [one.Name] : [one.Name, one.OldName],
        _ => known.Cluster.ValueOf(SettingId.FirstOfEncodings + i) ?? one.Default, SettingTable.ParseTuning));

    private static string Text(object? value) => string.Create(CultureInfo.InvariantCulture, $"{value}");
}
