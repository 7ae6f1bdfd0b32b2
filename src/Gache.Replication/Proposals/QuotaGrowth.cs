using Gache.Store.WriteLimits;

namespace Gache.Replication.Proposals;

/// <summary>The growth of each quota by plain writes that are not applied yet. Owned by the step.</summary>
/// <remarks>Such writes are not rehearsed, so the store does not count them. Many of them at once could pass any quota.</remarks>
internal sealed class QuotaGrowth(StepState state)
{
    /// <summary>The record of a tiny key is larger than its command, but not by this factor.</summary>
    private const int FarFactor = 4;

    private readonly Dictionary<int, long> byApplication = [];
    private readonly List<(int Application, long Bytes)> ofBatch = [];
    private readonly Queue<(ulong Term, ulong Index, int Application, long Bytes)> proposed = new();

    /// <summary>Forgets the writes that are applied, or are of an earlier term.</summary>
    public void BeginBatch()
    {
        while (proposed.TryPeek(out var first) && (first.Index <= state.AppliedIndex || first.Term != state.Core.Term))
        {
            proposed.Dequeue();
            if ((byApplication[first.Application] -= first.Bytes) == 0) byApplication.Remove(first.Application);
        }
    }

    /// <summary>Returns true if the quota is far even after the earlier writes. This write's length may then stand for its cost.</summary>
    public bool IsFar(in QuotaUse write) =>
        FarFactor * (byApplication.GetValueOrDefault(write.Application) + write.GrowthBytes) < write.Limit.BytesUntilNear;

    /// <summary>Returns true if earlier writes may take the quota's rest. The decision about this write must then wait for them.</summary>
    public bool MustWait(in QuotaUse write) =>
        write.GrowthBytes > 0 && byApplication.TryGetValue(write.Application, out long pendingBytes)
        && write.Limit.UsedBytes + pendingBytes + write.GrowthBytes > write.Limit.MaxBytes;

    /// <summary>Counts a write of the present batch.</summary>
    public void Add(in QuotaUse write)
    {
        if (write.GrowthBytes <= 0) return;
        byApplication[write.Application] = byApplication.GetValueOrDefault(write.Application) + write.GrowthBytes;
        if (ofBatch is [.., var last] && last.Application == write.Application)
            ofBatch[^1] = (last.Application, last.Bytes + write.GrowthBytes);
        else
            ofBatch.Add((write.Application, write.GrowthBytes));
    }

    /// <summary>Notes that the writes of the batch are in the log.</summary>
    public void EndBatch()
    {
        foreach ((int application, long bytes) in ofBatch) proposed.Enqueue((state.Core.Term, state.Core.LastIndex, application, bytes));
        ofBatch.Clear();
    }
}
