using System.Globalization;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node.Founding;
using Gache.Replication.Past;

namespace Gache.Lifecycle;

/// <summary>Raises an alarm when the past has left a shard with its old machines. A new member's past begins at its snapshot.</summary>
/// <param name="joinedDate">When this member joined, in milliseconds since 1970; 0 if it did not, or not under this version.</param>
/// <param name="keepFor">How far back the past should reach.</param>
/// <param name="time">The clock.</param>
internal sealed class PastWatch(long joinedDate, TimeSpan keepFor, TimeProvider time)
{
    private const string FileName = "joined";

    /// <summary>A past that begins this long after the join was cut by the member's own limits, which the operator has chosen.</summary>
    private const long LongestCopyMilliseconds = 600_000;

    private static readonly TimeSpan AskEvery = TimeSpan.FromSeconds(10);

    private volatile Dictionary<NodeId, ulong> dates = []; // replaced as a whole
    private long askedAt;

    /// <summary>Writes down when a node has joined a shard.</summary>
    public static void NoteJoin(DataFolder folder, ShardId shard, DateTimeOffset now) => folder.WriteLines(
        FileName, [DataFolder.Format, shard.ToString(), now.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture)]);

    /// <summary>Returns the date of <see cref="NoteJoin"/>; 0 if there is none for this shard.</summary>
    public static long ReadJoin(DataFolder folder, ShardId shard) =>
        folder.ReadLinesIfWhole(FileName) is [_, var named, var text, ..] && named == shard.ToString()
        && long.TryParse(text, CultureInfo.InvariantCulture, out long date) ? date : 0;

    /// <summary>Returns this member's <see cref="FolderReport.ShortPastDate"/>.</summary>
    public ulong ShortDateOf(ReplicaStatus status)
    {
        long date = (long)status.EarliestDate, ageMilliseconds = Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds() - date);
        bool isOfJoin = status.IsPastCut && joinedDate != 0 && date <= joinedDate + LongestCopyMilliseconds;
        return isOfJoin && ageMilliseconds < keepFor.TotalMilliseconds ? status.EarliestDate : 0;
    }

    /// <summary>Asks the other members about their past, if that is due. Only a member whose own past is short needs to know.</summary>
    public async Task RefreshAsync(ReplicaStatus status, Func<string, Task<FolderReport?>> ask)
    {
        if (ShortDateOf(status) == 0) return;
        MemberStatus[] others = [.. status.Members.Where(member => member.Node != status.Node)];
        if (others.All(member => dates.ContainsKey(member.Node)) && time.GetElapsedTime(askedAt) < AskEvery) return;
        askedAt = time.GetTimestamp();
        FolderReport?[] reports = await Task.WhenAll(others.Select(member => ask(member.ApiAddress))).ConfigureAwait(false);
        dates = others.Zip(reports).ToDictionary(
            static one => one.First.Node,
            one => one.Second?.Node == one.First.Node ? one.Second.ShortPastDate : dates.GetValueOrDefault(one.First.Node));
    }

    /// <summary>Returns the alarm; null while a member or an archive may have an older past. A silent learner has been replaced.</summary>
    public Alarm? AlarmOf(ReplicaStatus status, bool isArchived = false)
    {
        ulong earliest = ShortDateOf(status);
        if (earliest == 0 || isArchived) return null; // an archive that has stopped has an alarm of its own
        foreach (MemberStatus member in status.Members.Where(one => one.Node != status.Node && !one.IsGone))
            earliest = Math.Min(earliest, dates.GetValueOrDefault(member.Node));

        return earliest == 0 ? null : new Alarm(
            AlarmCode.PastShort,
            $"all members of shard {status.Shard} are new, so --as-of reaches back only to {PastMoment.NameDate(earliest)}. "
            + "To restore to an earlier time, keep a backup, or keep the data directory of a former member (read it "
            + "with --as-of and --raft-dir). This alarm ends when the history again covers the period of --keep-log");
    }
}
