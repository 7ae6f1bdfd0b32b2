using Gache.Store.Settings;

namespace Gache.Replication;

/// <summary>The settings in force at one node: its options, and over them what it knows of the cluster's. Any thread may use it.</summary>
/// <param name="options">The values of the node's options.</param>
public sealed class LiveSettings(SettingValues options)
{
    private readonly Lock gate = new();
    private readonly SettingValues options = options;
    private volatile SettingValues values = options;
    private volatile ShardSettings known = ShardSettings.None with { OptionEvents = options.Events };
    private volatile ClusterSettings stored = ClusterSettings.None;
    private Action<SettingValues>? changed;

    /// <summary>The values in force.</summary>
    public SettingValues Values => values;

    /// <summary>All that this node knows. As a leader it brings that into its shard's log.</summary>
    public ShardSettings Known => known;

    /// <summary>The part of <see cref="Known"/> that this node's replica has applied.</summary>
    public ClusterSettings Stored => stored;

    /// <summary>The highest time limit of commands so far. A command that is running may have begun under it.</summary>
    internal TimeSpan LongestCommandTime { get; private set; } = options.MaxCommandTime;

    /// <summary>Gives the values to an action, now and after each change. It may run in the replica's step, so it must be quick.</summary>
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
            if (known.Cluster.Includes(other)) return;
            known = known with { Cluster = known.Cluster.Merge(other) };
            SettingValues next = options.With(known.Cluster);
            if (next == values) return;
            if (next.MaxCommandTime > LongestCommandTime) LongestCommandTime = next.MaxCommandTime;
            values = next;
            changed?.Invoke(next);
        }
    }

    /// <summary>Takes the settings of the replica's store. It is cheap while they stay the same.</summary>
    internal void NoteStored(ClusterSettings applied)
    {
        if (applied == stored) return;
        Merge(applied);
        stored = applied;
    }
}
