using Gache.Primitives;
using Gache.Replication.Archives.Objects;
using Gache.Replication.Past;
using Gache.Store.Settings;

namespace Gache.Replication.Archives;

/// <summary>Tells a cluster how far its archive reaches. The cluster keeps this as a setting, so it outlives restarts.</summary>
/// <param name="Date">The newest moment with all slots, in milliseconds since 1970; 0 if the cluster has no archive.</param>
/// <param name="Shards">The shards that have slots as far as the archive knows: the beginnings of their ids, with commas.</param>
public readonly record struct ArchiveReport(ulong Date, string Shards)
{
    /// <summary>An idle cluster gets a report every minute, and a restart of the archiver's machine should raise no alarm.</summary>
    private static readonly TimeSpan OldAfter = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan OverdueAfter = TimeSpan.FromSeconds(75);

    /// <summary>Returns the report that a cluster has.</summary>
    public static ArchiveReport In(ClusterSettings settings) =>
        settings?.TextOf(SettingId.Archive)?.Split(' ') is [var date, var shards, ..]
            ? new(ObjectName.NumberOf(date) ?? 0, shards)
            : new(0, "");

    /// <summary>Returns true if the archive may need further entries of a shard. An overdue report cannot rule that out.</summary>
    public bool Awaits(ShardId shard, DateTimeOffset now) =>
        IsBefore(now - OverdueAfter) || (Date != 0 && Shards.Contains(PastMoment.NameShard(shard), StringComparison.Ordinal));

    /// <summary>Returns the alarm; null if the archive is recent, or if there is none.</summary>
    public Alarm? AlarmAt(DateTimeOffset now) => !IsBefore(now - OldAfter) ? null : new Alarm(
        AlarmCode.ArchiveOld,
        $"the archive has no write after {PastMoment.NameDate(Date)}. See whether gache backup --follow runs, and read its output. "
        + "If you want no archive any more, type gache backup --unfollow");

    /// <summary>Returns the text of the setting.</summary>
    internal string Encode() => FormattableString.Invariant($"{Date} {Shards}");

    private bool IsBefore(DateTimeOffset time) => Date != 0 && (long)Date < time.ToUnixTimeMilliseconds();
}
