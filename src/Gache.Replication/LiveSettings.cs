using Gache.Replication.Archives;
using Gache.Store.Settings;

namespace Gache.Replication;

/// <summary>The settings in force at one node: its options, and over them what it knows of the cluster's. Any thread may use it.</summary>
/// <param name="given">The values of the node's options, with the defaults for those that it was not given.</param>
/// <param name="taken">The options that it takes from its cluster; null for none.</param>
public sealed class LiveSettings(SettingValues given, IReadOnlyList<ClusterOption>? taken = null)
{
    private readonly Lock gate = new();
    private volatile SettingValues values = given;
    private volatile ShardSettings known = ShardSettings.None with { OptionEvents = given.Events };
    private volatile ClusterSettings stored = ClusterSettings.None;
    private volatile ApplicationTable applications = ApplicationTable.None;
    private volatile bool isAssuming;
    private ClusterSettings? assumed;
    private Action<SettingValues>? changed;

    /// <summary>The node's command line. Change it only before the first <see cref="Merge"/>.</summary>
    public OwnOptions Own { get; set; } = new(given, taken ?? [], Revoked: ClusterSettings.None);

    /// <summary>The highest limit of the store that this node's memory can hold, in bytes; null if it takes any limit.</summary>
    public long? StoreCapacityBytes { get; init; }

    /// <summary>When the process started. It does not know which limit of the store it had before.</summary>
    public DateTimeOffset StartedAt { get; init; }

    /// <summary>True if a start undoes what clients have set before it, as in Redis. Only for a node that is alone.</summary>
    public bool ForgetsAtStart { get; init; }

    /// <summary>True if no key is evicted while the store has only its default limit, as in Redis without <c>maxmemory</c>.</summary>
    public bool EvictsOnlyAtSetLimit { get; init; }

    /// <summary>True if an option has set the limit of the store.</summary>
    public bool HasLimitOption { get; init; }

    /// <summary>False while <see cref="EvictsOnlyAtSetLimit"/> keeps all keys.</summary>
    public bool MayEvict =>
        !EvictsOnlyAtSetLimit || (known.Cluster.ValueOf(SettingId.MaxStoreBytes) is { } bytes ? bytes > 0 : HasLimitOption);

    /// <summary>True if an option gives the data a limit of its own. The cluster may keep <c>--overflow</c> for its data.</summary>
    public bool MayOverflow { get; private set; } = given.Overflow is not null || given.MaxDataBytes is not null;

    /// <summary>The values in force.</summary>
    public SettingValues Values => values;

    /// <summary>True from <see cref="Assume"/> until the node has got the settings of its cluster.</summary>
    public bool AwaitsCluster => isAssuming && known.Cluster.Kept is null;

    /// <summary>All that this node knows. As a leader it brings that into its shard's log.</summary>
    public ShardSettings Known => known;

    /// <summary>The applications in <see cref="Known"/>. A leader knows of a removal before its log has it.</summary>
    public ApplicationTable Applications => applications;

    /// <summary>How far each archive of the cluster reaches, the oldest first.</summary>
    public IReadOnlyList<ArchiveReport> Archives => ArchiveReport.In(known.Cluster);

    /// <summary>The part of <see cref="Known"/> that this node's replica has applied.</summary>
    public ClusterSettings Stored => stored;

    /// <summary>The highest time limit of commands so far. A command that is running may have begun under it.</summary>
    internal TimeSpan LongestCommandTime { get; private set; } = given.MaxCommandTime;

    /// <summary>Gives the values to an action, now and after all news. It may run in the replica's step, so it must be quick.</summary>
    public void Follow(Action<SettingValues> use)
    {
        ArgumentNullException.ThrowIfNull(use);
        lock (gate)
        {
            changed += use;
            use(values);
        }
    }

    /// <summary>Takes the news from another copy. They are in force at this node when the call returns.</summary>
    public void Merge(ClusterSettings other)
    {
        lock (gate)
        {
            if (!known.Cluster.Includes(other)) Use(known.Cluster.Merge(other));
        }
    }

    /// <summary>Puts some defaults in force until <see cref="Learn"/>. Clients remember what a node first shows.</summary>
    public void Assume(KeptDefaults defaults)
    {
        lock (gate)
        {
            (isAssuming, assumed) = (true, ClusterSettings.OfDefaults(defaults));
            Use(known.Cluster);
        }
    }

    /// <summary>Merges all settings of a member of the cluster. A setting that they lack does not exist.</summary>
    public void Learn(ClusterSettings ofMember)
    {
        lock (gate)
        {
            Merge(ofMember);
            if (!AwaitsCluster) return;
            assumed = null;
            Use(known.Cluster);
            isAssuming = false; // last, because a flush that waits for this reads the values without the lock
        }
    }

    /// <summary>Returns true if the cluster still has the value of an option that the operator has revoked at this node.</summary>
    public bool IsRevoked(ClusterOption option)
    {
        ArgumentNullException.ThrowIfNull(option);
        return option.FindIn(Own.Revoked) == option.ValueIn(known.Cluster);
    }

    /// <summary>Makes this node's values of some options those of the cluster. Values that the cluster has already stay.</summary>
    public void Publish(IEnumerable<ClusterOption> own, DateTimeOffset now)
    {
        ClusterSettings before = known.Cluster;
        ulong date = (ulong)Math.Max(0, now.ToUnixTimeMilliseconds());
        SettingValues options = Own.GivenIn(before);
        Merge(own.Except(Own.Taken)
            .Where(option => option.Write(options) != option.ValueIn(before))
            .Aggregate(before, (all, option) => option.SetIn(all, option.Write(options), date)));
    }

    /// <summary>Records that a complete backup has ended. The other nodes learn it like any setting.</summary>
    public void NoteBackup(DateTimeOffset now) =>
        Merge(known.Cluster.With(SettingId.LastBackup, now.ToUnixTimeSeconds(), (ulong)Math.Max(0, now.ToUnixTimeMilliseconds())));

    /// <summary>Records how far an archive reaches, in the same way. A repeated report changes nothing.</summary>
    public void NoteArchive(ArchiveReport report, DateTimeOffset now)
    {
        lock (gate)
        {
            if (Archives.Contains(report)) return;
            ulong date = (ulong)Math.Max(0, now.ToUnixTimeMilliseconds());
            Merge(known.Cluster.WithText(SettingId.Archive, report.EncodeAmong(Archives), date));
        }
    }

    /// <summary>Takes the settings of the replica's store. It is cheap while they stay the same.</summary>
    internal void NoteStored(ClusterSettings applied)
    {
        if (applied == stored) return;
        Merge(ForgetsAtStart ? WithoutEarlierRuns(applied) : applied);
        stored = applied;
    }

    private void Use(ClusterSettings cluster)
    {
        ClusterSettings inForce = assumed is not null && cluster.Kept is null ? cluster.Merge(assumed) : cluster;
        SettingValues options = Own.In(inForce);
        values = options.With(inForce) with { MaxStoreBytes = StoreLimitOf(cluster) };
        MayOverflow = values.MaxDataBytes is not null || (values.Overflow ?? ClusterOption.OverflowIn(cluster)) is not null;
        applications = applications.After(cluster); // first, so that no refused write can follow the setting in the log
        known = new ShardSettings(cluster, options.Events);
        if (values.MaxCommandTime > LongestCommandTime) LongestCommandTime = values.MaxCommandTime;
        changed?.Invoke(values);
    }

    /// <summary>Gives each setting of an earlier run a later version without a value, so that it is never in force.</summary>
    /// <remarks>A lone node knows its own changes before its log has them. So it needs no clock to tell them from earlier ones.</remarks>
    private ClusterSettings WithoutEarlierRuns(ClusterSettings applied) => applied.Ids
        .Where(id => id is not (SettingId.LastBackup or SettingId.Archive or SettingId.Json or SettingId.LegacySearch))
        .Where(id => id != SettingId.KeptDefaults && !ClusterOption.IsOption(id))
        .Where(id => applied.TextOf(id) is not null && !known.Cluster.Includes(applied.Only(one => one == id)))
        .Aggregate(applied, static (all, id) => all.With(id, value: null, date: 0));

    /// <summary>A limit that is too high leaves the present one. Going back to a lower option instead would evict keys.</summary>
    /// <remarks>After a restart that limit is unknown, so the node holds all it can. Both values fit, so clocks may differ.</remarks>
    private long? StoreLimitOf(ClusterSettings cluster) => cluster.ValueOf(SettingId.MaxStoreBytes) switch
    {
        <= 0 => StoreCapacityBytes,
        var wanted when wanted > StoreCapacityBytes =>
            cluster.IsOlderThan(SettingId.MaxStoreBytes, StartedAt) ? StoreCapacityBytes : values.MaxStoreBytes,
        var wanted => wanted,
    };
}
