using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;
using Gache.Replication.Requests;
using Gache.Store.Commands;

namespace Gache.Replication.Proposals;

/// <summary>The writes of a replica: those that wait to be proposed, those that are proposed, and how long their batches take. Owned by the step.</summary>
/// <param name="stages">Gets the times.</param>
/// <param name="bound">The limit on writes, which follows the pace of the batches.</param>
internal sealed class WriteQueue(StageTimes stages, QueueBound bound)
{
    private readonly HashSet<KeyWritesOperation> heldPipelines = [];
    private readonly HashSet<ulong> heldKeys = []; // their hashes
    private readonly WaitingSince waitingSince = new();
    private readonly Queue<Batch> batches = new(); // not committed yet, in order; never more than there are proposed writes
    private Queue<WriteOperation> waiting = new();
    private Queue<WriteOperation> held = new(); // they wait for the search indexes, the disk or a move, and came before those in waiting
    private RecentMinimum commitTimes = new(Count: 32);
    private long committedAt; // when the last batch was committed; 0 before the first

    /// <summary>The number of writes that wait to be proposed.</summary>
    public int Count => held.Count + waiting.Count;

    /// <summary>The writes that are proposed and not answered.</summary>
    public PendingProposals Proposed { get; } = new();

    /// <summary>When the first waiting write arrived.</summary>
    public long OldestSince => waitingSince.Oldest;

    /// <inheritdoc cref="ReplicaStatus.CommitTime"/>
    public TimeSpan CommitTime => commitTimes.Value;

    /// <summary>The number of writes that <see cref="Hold"/> has set aside.</summary>
    public int HeldCount => held.Count;

    /// <summary>Those writes.</summary>
    public IEnumerable<WriteOperation> Held => held;

    public void Add(WriteOperation write) => waiting.Enqueue(write);

    /// <summary>Takes the oldest write, even if it is held.</summary>
    public bool TryTake([NotNullWhen(true)] out WriteOperation? write)
    {
        Release();
        return waiting.TryDequeue(out write);
    }

    /// <summary>Takes the oldest write that may pass the held ones. No write passes one of its own pipeline (P14).</summary>
    /// <remarks>Without a pipeline it passes none of its key, because an HTTP batch queues several at once.</remarks>
    public bool TryTakePassing([NotNullWhen(true)] out WriteOperation? write)
    {
        while (waiting.TryDequeue(out write) && held.Count > 0 && FollowsHeld(write)) Hold(write);
        return write is not null;
    }

    /// <summary>Sets the write that was taken last aside, until <see cref="Release"/>.</summary>
    public void Hold(WriteOperation write)
    {
        held.Enqueue(write);
        if (write.Pipeline is { } pipeline) heldPipelines.Add(pipeline);
        else if (HashOfKey(write) is { } key) heldKeys.Add(key);
    }

    /// <summary>Takes the held writes of a kind beyond half of the limit on writes. The oldest ones stay.</summary>
    public List<WriteOperation> TakeHeldBeyondHalf(Predicate<WriteOperation> isOfKind)
    {
        List<WriteOperation> excess = [];
        (int countLeft, long bytesLeft) = (bound.Requests / 2, bound.Bytes / 2);
        for (int i = held.Count; i > 0; i--)
        {
            WriteOperation write = held.Dequeue();
            bool counts = isOfKind(write);
            if (counts && (countLeft <= 0 || bytesLeft <= 0)) excess.Add(write);
            else held.Enqueue(write);
            if (counts) (countLeft, bytesLeft) = (countLeft - 1, bytesLeft - write.QueuedBytes);
        }

        return excess;
    }

    /// <summary>Puts the held writes back before all others.</summary>
    public void Release()
    {
        if (held.Count == 0) return;
        while (waiting.TryDequeue(out WriteOperation? later)) held.Enqueue(later);
        (waiting, held) = (held, waiting);
        heldPipelines.Clear();
        heldKeys.Clear();
    }

    /// <summary>Takes the first waiting write if its deadline has passed, or returns null.</summary>
    public WriteOperation? TakeExpired(long tick) =>
        (held.Count > 0 ? held : waiting).TryPeek(out WriteOperation? first) && first.DeadlineTick <= tick && TryTake(out _) ? first : null;

    /// <summary>Records that writes were added, or taken.</summary>
    /// <param name="oldest">When the oldest of the new writes arrived, or 0 if that is unknown.</param>
    public void NoteLength(long oldest)
    {
        if (waitingSince.Differs(Count)) waitingSince.Note(Count, oldest != 0 ? oldest : stages.Now());
    }

    /// <summary>Records that a batch was proposed.</summary>
    /// <param name="lastIndex">The index of its last entry.</param>
    /// <param name="arrivedAt">When its oldest write arrived; 0 if that is unknown.</param>
    /// <param name="writes">The number of its writes.</param>
    /// <param name="bytes">Their size.</param>
    public void NoteBatch(ulong lastIndex, long arrivedAt, int writes, long bytes)
    {
        long now = stages.Now();
        if (arrivedAt == 0) arrivedAt = now;
        stages.Queue.Add(arrivedAt, now);
        if (batches.Count == 0) stages.Replicating(now);
        batches.Enqueue(new Batch(lastIndex, arrivedAt, now, writes, bytes));
    }

    /// <summary>Records that everything up to an index is committed, and will be applied and answered in this step.</summary>
    /// <returns>The current time.</returns>
    public long NoteCommitted(ulong index, Answers answers)
    {
        long now = stages.Now();
        int writes = 0;
        long bytes = 0;
        while (batches.TryPeek(out Batch batch) && batch.LastIndex <= index)
        {
            batches.Dequeue();
            stages.Replicate.Add(batch.ProposedAt, now);
            commitTimes.Add(stages.Between(batch.ProposedAt, now));
            answers.AnswerBatch(batch.ArrivedAt);
            writes += batch.Writes;
            bytes += batch.Bytes;
        }

        if (writes == 0) return now;
        stages.Replicating(batches.TryPeek(out Batch next) ? next.ProposedAt : 0);
        bound.Committed(writes, bytes, batches.Count > 0 || Count > 0, stages.Between(committedAt, now));
        committedAt = now;
        return now;
    }

    /// <summary>Adapts the limit on writes to the writes that are under way. Called when ticks have passed.</summary>
    public void AdaptBound()
    {
        if (batches.TryPeek(out Batch oldest)) bound.Look(stages.Between(oldest.ProposedAt, stages.Now()));
        else if (Count == 0) bound.Rest();
    }

    /// <summary>Forgets the batches under way, because this replica does not lead any more.</summary>
    public void ForgetBatches()
    {
        batches.Clear();
        bound.Forget();
        stages.Replicating(0);
    }

    private static ulong? HashOfKey(WriteOperation write) =>
        Command.KeyOf(write.Command) is { IsEmpty: false } key ? XxHash3.HashToUInt64(key.Span) : null;

    private bool FollowsHeld(WriteOperation write) =>
        write.Pipeline is { } pipeline ? heldPipelines.Contains(pipeline) : HashOfKey(write) is { } key && heldKeys.Contains(key);

    private readonly record struct Batch(ulong LastIndex, long ArrivedAt, long ProposedAt, int Writes, long Bytes);
}
