using Gache.Replication.Requests;

namespace Gache.Replication.Reads;

/// <summary>
/// Linearizable reads that found a key whose time is over. They wait for a time entry, and then read again. See DESIGN.md, "Reads".
/// </summary>
internal sealed class OverdueReads
{
    private readonly Queue<RoundOperation> unproposed = new();
    private readonly Queue<(ulong Index, RoundOperation Read)> proposed = new();

    public int Count => unproposed.Count + proposed.Count;

    /// <summary>True if reads wait for a time entry that is not proposed yet.</summary>
    public bool NeedEntry => unproposed.Count > 0;

    public void Add(RoundOperation read) => unproposed.Enqueue(read);

    /// <summary>Records the index of a time entry that was just proposed.</summary>
    public void Proposed(ulong index)
    {
        while (unproposed.TryDequeue(out RoundOperation? read)) proposed.Enqueue((index, read));
    }

    /// <summary>Takes the next read whose time entry is applied, or returns null.</summary>
    public RoundOperation? TakeServable(ulong appliedIndex) =>
        proposed.TryPeek(out var first) && first.Index <= appliedIndex ? proposed.Dequeue().Read : null;

    /// <summary>Takes the earliest read if its <see cref="Operation.DeadlineTick"/> has come, or returns null.</summary>
    public RoundOperation? TakeExpired(long tick)
    {
        if (proposed.TryPeek(out var first)) return first.Read.DeadlineTick <= tick ? proposed.Dequeue().Read : null;
        return unproposed.TryPeek(out RoundOperation? read) && read.DeadlineTick <= tick ? unproposed.Dequeue() : null;
    }

    /// <summary>Takes the earliest read, or returns null.</summary>
    public RoundOperation? TakeAny() => TakeExpired(long.MaxValue);
}
