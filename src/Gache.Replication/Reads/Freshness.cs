namespace Gache.Replication.Reads;

/// <summary>Measures how far this replica is behind its shard's commit index, in entries and in time. Owned by the step.</summary>
/// <remarks>The core's own commit index does not tell this: it is never beyond the log here. Only what the leader says of itself counts.</remarks>
internal sealed class Freshness
{
    private const long SampleTicks = 10;
    private const int Samples = 10; // of 100 ms each: one second

    private readonly Queue<ulong> samples = new();
    private ulong? first;
    private bool hasCaughtUp;
    private long nextSampleTick;
    private (ulong BeforeLast, ulong Last) sampled;

    /// <summary>The highest index that the shard is known to have committed.</summary>
    public ulong ShardCommit { get; private set; }

    /// <summary>The value of <see cref="ShardCommit"/> a second ago. Null in the first second after this replica heard of a commit index.</summary>
    public ulong? ShardCommitSecondAgo => samples.Count == Samples ? samples.Peek() : null;

    /// <summary>Records that the shard has committed everything up to an index.</summary>
    public void Hear(ulong commit)
    {
        first ??= commit;
        ShardCommit = Math.Max(ShardCommit, commit);
    }

    /// <summary>
    /// Returns true once the store has reached the index that the shard had committed when this process first heard of it.
    /// </summary>
    public bool HasCaughtUp(ulong applied) => hasCaughtUp |= applied >= first;

    /// <summary>Returns true if the store has not caught up yet, or lacks what was known to be committed 100 to 200 ms ago.</summary>
    public bool Lags(ulong applied) => !HasCaughtUp(applied) || applied < sampled.BeforeLast;

    /// <summary>Takes the samples that are due. There may be several, and then nothing was heard in between.</summary>
    public void Tick(long tick)
    {
        if (first is null) return;
        if (samples.Count == 0) nextSampleTick = tick;
        for (; nextSampleTick <= tick; nextSampleTick += SampleTicks)
        {
            if (samples.Count == Samples) samples.Dequeue();
            samples.Enqueue(ShardCommit);
            sampled = (sampled.Last, ShardCommit);
        }
    }
}
