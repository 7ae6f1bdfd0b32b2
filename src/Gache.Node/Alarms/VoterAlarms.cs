using System.Globalization;
using Gache.Cluster.Gossip;
using Gache.Replication;

namespace Gache.Node.Alarms;

/// <summary>Warns if this node's shard has too few voters, or too few zones. Both also happen briefly while voters change.</summary>
/// <param name="time">The clock.</param>
internal sealed class VoterAlarms(TimeProvider time)
{
    /// <summary>How long a change of voters may take. That includes the start of a new shard's other nodes.</summary>
    public static readonly TimeSpan ChangeTime = TimeSpan.FromSeconds(30);

    /// <summary>How long a living learner may take to copy the data and get its vote.</summary>
    public static readonly TimeSpan CopyTime = TimeSpan.FromMinutes(10);

    private readonly Lock gate = new();
    private (int Surplus, long Timestamp) since; // when the number of voters began to be below its size (-1), at it, or above it (1)

    /// <summary>Returns the alarms. Call this regularly, because it measures how long a state lasts.</summary>
    /// <param name="status">The status of this node's replica.</param>
    /// <param name="cluster">The other nodes; null without gossip.</param>
    public IEnumerable<Alarm> Of(ReplicaStatus status, GossipView? cluster)
    {
        int voters = status.Members.Count(static member => member.IsVoter);
        int surplus = status.Size == 0 ? 0 : Math.Sign(voters - status.Size);
        TimeSpan lasted = Measure(surplus);

        // During a swap, the old and the new voter both count. They are often in the same zone.
        if ((surplus <= 0 || lasted >= ChangeTime) && ZoneAlarm.Of(status, cluster) is { } risk) yield return risk;

        bool hasCandidate = status.Members.Any(static member => member is { IsVoter: false, IsGone: false, Priority: > 0 });
        if (surplus >= 0 || !status.IsLeaderHeard || lasted < (hasCandidate ? CopyTime : ChangeTime)) yield break;
        string share = string.Create(CultureInfo.InvariantCulture, $"{voters} of its {status.Size} voters");
        yield return new Alarm(
            AlarmCode.VotersLacking,
            $"shard {status.Shard} has only {share}, so its writes have fewer copies than they should. "
            + (hasCandidate ? "A non-voting member is still catching up, or lacks disk or memory. " : "")
            + $"Start nodes with empty data directories and --raft-join {status.LeaderApi}. "
            + "If such nodes are already running, check their /readyz");
    }

    private TimeSpan Measure(int surplus)
    {
        lock (gate)
        {
            if (surplus != since.Surplus) since = (surplus, time.GetTimestamp());
            return time.GetElapsedTime(since.Timestamp);
        }
    }
}
