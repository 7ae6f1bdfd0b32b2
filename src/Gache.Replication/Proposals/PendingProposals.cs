namespace Gache.Replication.Proposals;

/// <summary>The writes that this leader proposed and has not answered yet, in order of index.</summary>
internal sealed class PendingProposals
{
    private readonly Queue<WriteOperation> waiting = new();

    public int Count => waiting.Count;

    /// <summary>The number of keyed writes among them.</summary>
    public int Keyed { get; private set; }

    public void Add(WriteOperation operation)
    {
        waiting.Enqueue(operation);
        if (operation.IsKeyed) Keyed++;
    }

    /// <summary>Takes the next write of an entry that is applied, or returns null. No earlier write can be left.</summary>
    public WriteOperation? Take(ulong index)
    {
        if (!waiting.TryPeek(out WriteOperation? first) || first.Index != index) return null;
        return TakeAny();
    }

    /// <summary>Takes the earliest write if its deadline has passed, or returns null. Deadlines rise in order of arrival, and so of index.</summary>
    public WriteOperation? TakeExpired(long tick) =>
        waiting.TryPeek(out WriteOperation? first) && first.DeadlineTick <= tick ? TakeAny() : null;

    /// <summary>Takes the earliest write, whatever its state. Returns null if none is left.</summary>
    public WriteOperation? TakeAny()
    {
        if (!waiting.TryDequeue(out WriteOperation? first)) return null;
        if (first.IsKeyed) Keyed--;
        return first;
    }
}
