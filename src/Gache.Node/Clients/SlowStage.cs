using Gache.Replication.Node;

namespace Gache.Node.Clients;

/// <summary>The stage that a slow request most likely waited for.</summary>
/// <param name="Name">The name of the stage, as in the metrics.</param>
/// <param name="Took">How long the stage took within the time of the request.</param>
/// <remarks>
/// Requests are not measured stage by stage. This is the longest stage of any batch that ran at the same time. The request waited for it,
/// unless it was somewhere else.
/// </remarks>
internal readonly record struct SlowStage(string Name, TimeSpan Took)
{
    /// <summary>Finds the stage of a request on keys of which only its time is known.</summary>
    public static SlowStage OfKeys(IShard? shard, TimeSpan elapsed, TimeProvider time) =>
        InReplica(shard, elapsed, time) ?? new("other", elapsed);

    /// <summary>Returns the replica's stage that explains the time of a request; null if none does.</summary>
    public static SlowStage? InReplica(IShard? shard, TimeSpan elapsed, TimeProvider time)
    {
        if (shard is not { Stages: { } stages, LogCounters: { } log }) return null;
        long since = time.GetTimestamp() - (long)(elapsed.TotalSeconds * time.TimestampFrequency);

        // The cause comes first: a request that waits for a sync also waits in all other stages.
        ReadOnlySpan<SlowStage> causes =
        [
            new("fsync", Longest(log.Syncs.LongestSince(since), log.OldestUnsyncedAge)),
            new("apply", stages.Apply.LongestSince(since)),
            new("answer", stages.Answer.LongestSince(since)),
            new("replicate", Longest(stages.Replicate.LongestSince(since), stages.ReplicatingFor)),
            new("queue", Longest(stages.Queue.LongestSince(since), stages.QueuedFor)),
        ];
        TimeSpan longest = TimeSpan.Zero;
        foreach (SlowStage cause in causes) longest = Longest(longest, cause.Took);
        if (longest < elapsed / 4) return null;
        foreach (SlowStage cause in causes)
            if (cause.Took >= longest / 2) return cause;

        return null;
    }

    private static TimeSpan Longest(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
