using Gache.Store.Eviction;

namespace Gache.Store.Settings;

/// <summary>The settings that a whole cluster shares. The numbers are in the log and in calls between nodes.</summary>
public enum SettingId
{
    /// <summary><see cref="SettingValues.Events"/>.</summary>
    Events = 0,

    /// <summary><see cref="SettingValues.MaxCommandTime"/>, in milliseconds.</summary>
    MaxCommandTime = 1,

    /// <summary><see cref="SettingValues.SlowLogMicroseconds"/>.</summary>
    SlowLogMicroseconds = 2,

    /// <summary><see cref="SettingValues.SlowLogLength"/>.</summary>
    SlowLogLength = 3,

    /// <summary><see cref="SettingValues.MaxTrackedKeys"/>.</summary>
    MaxTrackedKeys = 4,

    /// <summary><see cref="ClusterOption.Mode"/>.</summary>
    ModeOption = 5,

    /// <summary><see cref="ClusterOption.Routing"/>.</summary>
    RoutingOption = 6,

    /// <summary><see cref="ClusterOption.Evict"/>.</summary>
    EvictOption = 7,

    /// <summary><see cref="ClusterOption.Flush"/>.</summary>
    FlushOption = 8,

    /// <summary><see cref="ClusterOption.Notify"/>. <see cref="Events"/> overrides it.</summary>
    NotifyOption = 9,

    /// <summary><see cref="SettingValues.LastBackupSeconds"/>.</summary>
    LastBackup = 10,

    /// <summary><see cref="SettingValues.MaxStoreBytes"/>; 0 for as much as each node can hold.</summary>
    MaxStoreBytes = 11,

    /// <summary><see cref="SettingValues.IdleSeconds"/>.</summary>
    IdleSeconds = 12,

    /// <summary><see cref="SettingValues.SubscriberBuffer"/>, as a text.</summary>
    SubscriberBuffer = 13,

    /// <summary><see cref="SettingValues.Evict"/>, in the form of <see cref="EvictOption"/>, which it overrides.</summary>
    Evict = 14,

    /// <summary><see cref="ClusterOption.Reads"/>.</summary>
    ReadsOption = 15,

    /// <summary><see cref="ClusterOption.Downtime"/>.</summary>
    DowntimeOption = 16,

    /// <summary>The value of <see cref="ClusterOption.Reads"/> that version 0.5 does not know.</summary>
    NewerReadsOption = 17,

    /// <summary><see cref="SettingValues.HasJson"/>, as 1 or 0.</summary>
    Json = 18,

    /// <summary><see cref="ClusterOption.Overflow"/>.</summary>
    OverflowOption = 28,

    /// <summary><see cref="SettingValues.Overflow"/>, in the form of <see cref="OverflowOption"/>, which it overrides.</summary>
    Overflow = 29,

    /// <summary><see cref="ClusterOption.MaxData"/>.</summary>
    MaxDataOption = 30,

    /// <summary><see cref="SettingValues.MaxDataBytes"/>. It overrides <see cref="MaxDataOption"/>.</summary>
    MaxDataBytes = 31,

    /// <summary>The members that would create a cluster on empty disks: a line for each, with its id, raft address and lists.</summary>
    Founders = 32,

    /// <summary>How far the archives reach: a date, a blank, the shards that have slots in them, and a report of each.</summary>
    Archive = 40,

    /// <summary><see cref="SettingValues.SearchDialect"/>.</summary>
    SearchDialect = 50,

    /// <summary><see cref="SettingValues.MaxSearchResults"/>.</summary>
    MaxSearchResults = 51,

    /// <summary><see cref="SettingValues.MaxAggregateResults"/>.</summary>
    MaxAggregateResults = 52,

    /// <summary>Nothing reads this. Apply stores it as 0.8.0 does, because replicas compare their checksums.</summary>
    LegacySearch = 53,

    /// <summary>The <see cref="ApplicationTable"/>.</summary>
    Applications = 60,

    /// <summary><see cref="SettingValues.Kept"/>. It needs <see cref="Commands.FeatureGates.ClusterDefaults"/>.</summary>
    KeptDefaults = 61,

    /// <summary>The first of 32 ids for Redis's tuning of encodings. Clients only read these numbers back.</summary>
    FirstOfEncodings = 64,

    /// <summary>The first of 64 ids for the tuning of RediSearch. Clients only read these texts back.</summary>
    FirstOfSearch = 96,
}

/// <summary>The values of <c>--redis-reads</c>.</summary>
public enum RedisReads
{
    /// <summary>A majority confirms each read.</summary>
    Quorum,

    /// <summary>The leader may serve reads under its lease, without a round trip.</summary>
    Lease,

    /// <summary>Followers hold leases, too.</summary>
    FollowerLease,
}

/// <summary>The earlier defaults that a cluster keeps when it is upgraded. The numbers are in the log.</summary>
[Flags]
public enum KeptDefaults
{
    /// <summary>The cluster has the defaults of a new one.</summary>
    None = 0,

    /// <summary>Redis clients see a Redis Cluster.</summary>
    ClusterMode = 1,

    /// <summary>Redis clients may not empty database 0.</summary>
    FlushRefusal = 2,
}

/// <summary>A value for each <see cref="SettingId"/>. A new object has the defaults.</summary>
public sealed record SettingValues
{
    /// <summary>The keyspace notifications that are wanted.</summary>
    public KeyEvents Events { get; init; }

    /// <summary>How long one command may hold the store.</summary>
    public TimeSpan MaxCommandTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The slow log takes the commands that run at least this long; none if it is negative.</summary>
    public long SlowLogMicroseconds { get; init; } = 10_000;

    /// <summary>The most entries of the slow log.</summary>
    public int SlowLogLength { get; init; } = 128;

    /// <summary>The most keys that a node tracks for the caches of its clients; 0 if only its memory limits them.</summary>
    public long MaxTrackedKeys { get; init; } = 1_000_000;

    /// <summary>The earlier defaults that the cluster keeps; null while it has all defaults of feature level 10.</summary>
    public KeptDefaults? Kept { get; init; }

    /// <summary>True for <c>--redis-mode standalone</c>, false for another mode; null for the default.</summary>
    public bool? IsStandalone { get; init; }

    /// <summary>True if Redis clients see one server, although the node has other nodes.</summary>
    public bool ShowsOneServer => IsStandalone ?? (Kept?.HasFlag(KeptDefaults.ClusterMode) is false && Routing != RoutingMode.Redirect);

    /// <summary>The value of <c>--routing</c>; null for the default.</summary>
    public RoutingMode? Routing { get; init; }

    /// <summary>How requests get to the owner of their key.</summary>
    public RoutingMode RoutingInForce => Routing ?? (Kept is null ? RoutingMode.Auto : RoutingMode.Proxy);

    /// <summary>The keys that may go when memory is short; null for none.</summary>
    public CacheKeys? Evict { get; init; }

    /// <summary>Not null if the data may exceed the memory. Which keys it names counts only below feature level 11.</summary>
    public CacheKeys? Overflow { get; init; }

    /// <summary>The limit of the data in bytes, or 0 for what the disks hold; null if it follows from <see cref="Overflow"/>.</summary>
    public long? MaxDataBytes { get; init; }

    /// <summary>The value of <c>--redis-flush</c>; null for the default.</summary>
    public bool? AllowsFlush { get; init; }

    /// <summary>True if Redis clients may empty database 0.</summary>
    public bool MayFlush => AllowsFlush ?? Kept?.HasFlag(KeptDefaults.FlushRefusal) is false;

    /// <summary>How the reads of Redis clients are confirmed.</summary>
    public RedisReads Reads { get; init; }

    /// <summary>True if all TTLs run while the shard has no leader, false if none does; null for those of Redis clients.</summary>
    public bool? CountsDowntime { get; init; }

    /// <summary>True if the commands for JSON and search exist. Some applications store their data differently if they find them.</summary>
    public bool HasJson { get; init; }

    /// <summary>When the last complete backup ended, in seconds since 1970; 0 if there was none.</summary>
    public long LastBackupSeconds { get; init; }

    /// <summary>The limit of memory that a client has set, and that this node can hold; null if the node uses its option.</summary>
    public long? MaxStoreBytes { get; init; }

    /// <summary>A Redis client that is idle for this long is disconnected; 0 for never.</summary>
    public long IdleSeconds { get; init; }

    /// <summary>Limits the messages that wait for one subscriber.</summary>
    public SubscriberBuffer SubscriberBuffer { get; init; } = SubscriberBuffer.Default;

    /// <summary>The dialect of a search that names none.</summary>
    public int SearchDialect { get; init; } = 1;

    /// <summary>The largest offset and count that <c>FT.SEARCH</c> may ask for; -1 for any.</summary>
    public long MaxSearchResults { get; init; } = -1;

    /// <summary>The same for <c>FT.AGGREGATE</c>.</summary>
    public long MaxAggregateResults { get; init; } = -1;

    /// <summary>Returns the lowest and the highest value that a client may set.</summary>
    public static (long Least, long Most) RangeOf(SettingId id) => id switch
    {
        SettingId.Events => (0, (2 * (long)KeyEvents.Misses) - 1),
        SettingId.MaxCommandTime => (100, 300_000),
        SettingId.SlowLogMicroseconds => (-1, long.MaxValue),
        SettingId.MaxTrackedKeys => (0, long.MaxValue),
        SettingId.IdleSeconds => (0, int.MaxValue),
        _ => (0, 1_024),
    };

    /// <summary>Returns these values, with those in their place that the cluster has set.</summary>
    /// <remarks><see cref="MaxStoreBytes"/> stays, because it depends on the node's memory.</remarks>
    public SettingValues With(ClusterSettings set)
    {
        ArgumentNullException.ThrowIfNull(set);
        return this with
        {
            Events = (KeyEvents?)set.ValueOf(SettingId.Events) ?? Events,
            MaxCommandTime = set.ValueOf(SettingId.MaxCommandTime) is { } time ? TimeSpan.FromMilliseconds(time) : MaxCommandTime,
            SlowLogMicroseconds = set.ValueOf(SettingId.SlowLogMicroseconds) ?? SlowLogMicroseconds,
            SlowLogLength = (int?)set.ValueOf(SettingId.SlowLogLength) ?? SlowLogLength,
            MaxTrackedKeys = set.ValueOf(SettingId.MaxTrackedKeys) ?? MaxTrackedKeys,
            MaxDataBytes = set.ValueOf(SettingId.MaxDataBytes) ?? MaxDataBytes,
            LastBackupSeconds = set.ValueOf(SettingId.LastBackup) ?? LastBackupSeconds,
            Kept = set.Kept ?? Kept,
            HasJson = set.ValueOf(SettingId.Json) is { } json ? json == 1 : HasJson,
            SearchDialect = (int?)set.ValueOf(SettingId.SearchDialect) ?? SearchDialect,
            MaxSearchResults = set.ValueOf(SettingId.MaxSearchResults) ?? MaxSearchResults,
            MaxAggregateResults = set.ValueOf(SettingId.MaxAggregateResults) ?? MaxAggregateResults,
            IdleSeconds = set.ValueOf(SettingId.IdleSeconds) ?? IdleSeconds,
            SubscriberBuffer = SubscriberBuffer.Parse(set.TextOf(SettingId.SubscriberBuffer)) ?? SubscriberBuffer,
            Evict = set.TextOf(SettingId.Evict) is { } list ? ClusterOption.Evict.Read(this, list).Evict : Evict,
            Overflow = set.TextOf(SettingId.Overflow) is { } queues ? ClusterOption.Overflow.Read(this, queues).Overflow : Overflow,
        };
    }
}
