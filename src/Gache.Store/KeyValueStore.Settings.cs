using System.IO.Hashing;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Gache.Store.Snapshots;

namespace Gache.Store;

/// <summary>The settings of the cluster, as this shard's log has them.</summary>
public sealed partial class KeyValueStore
{
    private ReadOnlyMemory<byte> encodedSettings; // empty if there are none, so that checksum and snapshot keep their released forms

    /// <summary>The settings. They belong to no slot, so they do not move.</summary>
    public ShardSettings Settings { get; private set; } = ShardSettings.None;

    /// <summary>The options of the applications, from <see cref="Settings"/>.</summary>
    public ApplicationTable Applications { get; private set; } = ApplicationTable.None;

    /// <summary>The sizes of the groups of keys, while a limit is near.</summary>
    public Backlogs.GroupCensus Groups => table.Groups;

    private UInt128 ChecksumOfSettings => encodedSettings.IsEmpty ? UInt128.Zero : XxHash128.HashToUInt128(encodedSettings.Span);

    private ApplyResult ApplySettings(in CommandView view)
    {
        var given = ShardSettings.Parse(view.Value);
        Invariant.Holds(given is not null, $"entry {AppliedIndex} has settings that cannot be read");
        IReadOnlyList<ulong>? allowed = given.AllowedIndexes ?? Settings.AllowedIndexes;
        UseSettings(given with { Cluster = Settings.Cluster.Merge(given.Cluster), AllowedIndexes = allowed });
        return new ApplyResult(ApplyStatus.Done, Revision, false);
    }

    private void RestoreSettings(ReadOnlySpan<byte> encoded) => UseSettings(encoded.IsEmpty
        ? ShardSettings.None
        : ShardSettings.Parse(encoded) ?? throw new SnapshotDamagedException("the snapshot's settings cannot be read"));

    private void UseSettings(ShardSettings next)
    {
        (Settings, encodedSettings) = (next, ShardSettings.None.Includes(next) ? default : next.Encode());
        (Applications, ordinaryEvents) = (Applications.After(next.Cluster), next.Events);
        Events = ordinaryEvents | Applications.AllEvents;
    }
}
