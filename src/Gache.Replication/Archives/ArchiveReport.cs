using Gache.Primitives;
using Gache.Replication.Past;
using Gache.Store.Settings;

namespace Gache.Replication.Archives;

/// <summary>Tells a cluster how far one archive reaches. The cluster keeps all reports in a setting, so they outlive restarts.</summary>
/// <remarks>
/// The setting begins with the oldest date and all shards, which is all that version 0.4.0 reads and writes. The reports follow.
/// </remarks>
/// <param name="Date">The newest moment with all slots, in milliseconds since 1970; 0 if the archive is given up.</param>
/// <param name="Shards">The shards that have slots as far as the archive knows: the beginnings of their ids, with commas.</param>
public readonly record struct ArchiveReport(ulong Date, string Shards)
{
    /// <summary>The most characters of an <see cref="Address"/>.</summary>
    public const int MaxAddressLength = 512;

    private const int MaxArchives = 16;

    /// <summary>An idle cluster gets a report every minute, and a restart of the archiver's machine should raise no alarm.</summary>
    private static readonly TimeSpan OldAfter = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan OverdueAfter = TimeSpan.FromSeconds(75);

    /// <summary>The archive's bucket and path, or its folder. It is empty if the archiver or the node was of version 0.4.0.</summary>
    public string Address { get; init; } = "";

    /// <summary>The date of the oldest among the latest snapshots of the shards; 0 if it is unknown.</summary>
    public ulong SnapshotDate { get; init; }

    /// <summary>True if the archiver keeps failing to store a snapshot that is due.</summary>
    public bool SnapshotsFail { get; init; }

    /// <summary>Returns the reports that a cluster has, the oldest first.</summary>
    public static IReadOnlyList<ArchiveReport> In(ClusterSettings settings) => settings?.TextOf(SettingId.Archive)?.Split(' ') switch
    {
        [var date, var shards] when ObjectName.NumberOf(date) is > 0 and var number => [new(number, shards)],
        [_, _, .. var reports] => [.. reports.Select(Decode).Where(static report => report.Date != 0)],
        _ => [],
    };

    /// <summary>Returns true if the archive may need further entries of a shard. An overdue report cannot rule that out.</summary>
    public bool Awaits(ShardId shard, DateTimeOffset now) =>
        IsBefore(now - OverdueAfter) || Shards.Contains(PastMoment.NameShard(shard), StringComparison.Ordinal);

    /// <summary>Returns the alarm; null if the archive is recent and gets its snapshots.</summary>
    public Alarm? AlarmAt(DateTimeOffset now)
    {
        string named = Address.Length > 0 ? $" {Address}" : "";
        string? text = IsBefore(now - OldAfter)
            ? $"the archive{named} is out of date: it has no write after {PastMoment.NameDate(Date)}. Check that gache "
                + $"backup --follow runs, and read its output. To turn this archive off, run gache backup --unfollow{named}"
            : SnapshotsFail
            ? $"the archive{named} receives the log, but has had no snapshot since {PastMoment.NameDate(SnapshotDate)}. "
                + "The log keeps growing, so a restore takes longer and longer. For the reason, see the output of gache backup --follow"
            : null;
        return text is null ? null : new Alarm(AlarmCode.ArchiveOld, text) { Subject = Address };
    }

    /// <summary>Returns the text of the setting after this report. Giving up an archive without an address gives up all.</summary>
    internal string EncodeAmong(IReadOnlyList<ArchiveReport> known)
    {
        (string address, bool isEnd) = (Address, Date == 0);

        // The first report with an address usually comes from the upgraded archiver that had none. If not, that one reports again.
        bool isNew = !isEnd && known.All(other => other.Address != address);
        IEnumerable<ArchiveReport> others = known.Where(other => other.Address != address && !(isNew && other.Address.Length == 0));
        ArchiveReport[] all = isEnd && address.Length == 0 ? [] : [.. others.TakeLast(MaxArchives - 1).Append(this)];
        all = [.. all.Where(static one => one.Date != 0).OrderBy(static one => one.Date)];
        string shards = string.Join(',', all.SelectMany(static one => one.Shards.Split(',')).Distinct());
        return string.Join(' ', all.Select(Encode).Prepend(FormattableString.Invariant($"{all.FirstOrDefault().Date} {shards}")));
    }

    private static ArchiveReport Decode(string text) => text.Split(';') is [var address, var date, var shards, var snapshot, var fails, ..]
        ? new(ObjectName.NumberOf(date) ?? 0, shards)
        {
            Address = Uri.UnescapeDataString(address),
            SnapshotDate = ObjectName.NumberOf(snapshot) ?? 0,
            SnapshotsFail = fails == "1",
        }
        : default;

    private static string Encode(ArchiveReport one) => FormattableString.Invariant(
        $"{Uri.EscapeDataString(one.Address)};{one.Date};{one.Shards};{one.SnapshotDate};{(one.SnapshotsFail ? 1 : 0)}");

    private bool IsBefore(DateTimeOffset time) => (long)Date < time.ToUnixTimeMilliseconds();
}
