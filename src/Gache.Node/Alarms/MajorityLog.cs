using Gache.Replication;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Alarms;

/// <summary>Logs once that this node's shard has had no leader for longer than an election takes, and once that it has one again.</summary>
internal sealed partial class MajorityLog(ILogger logger, TimeProvider time)
{
    private const int DelaySeconds = 5;

    private long? since;
    private bool isReported;

    /// <summary>Takes the present status. Call this regularly, from one thread at a time.</summary>
    public void Update(ReplicaStatus status)
    {
        if (status.IsLeaderHeard || status.IsLoading || status.Role == ReplicaRole.Outside)
        {
            if (isReported && status.IsLeaderHeard) MajorityIsBack(logger);
            (since, isReported) = (null, false);
            return;
        }

        since ??= time.GetTimestamp();
        if (isReported || time.GetElapsedTime(since.Value).TotalSeconds < DelaySeconds) return;
        string[] voters = [.. status.Members.Where(static member => member.IsVoter).Select(static member => member.ApiAddress)];
        if (voters.Length == 0) return;
        isReported = true;
        string addresses = string.Join(", ", voters);
        MajorityIsLost(logger, DelaySeconds, (voters.Length / 2) + 1, addresses);
    }

    [LoggerMessage(EventId = 592, Level = LogLevel.Warning,
        Message = "no leader for {Seconds} s: the shard has lost its majority, or this node is cut off from it. "
            + "Writes and linearizable reads need {Quorum} of these voters: {Voters}. Start the missing nodes, or check the network. "
            + "If they are gone for good, see gache cluster recover --help")]
    private static partial void MajorityIsLost(ILogger log, int seconds, int quorum, string voters);

    [LoggerMessage(EventId = 593, Level = LogLevel.Information, Message = "the shard has a majority and a leader again")]
    private static partial void MajorityIsBack(ILogger log);
}
