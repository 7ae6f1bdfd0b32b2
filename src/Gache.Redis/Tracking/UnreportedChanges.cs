namespace Gache.Redis.Tracking;

/// <summary>Counts the clients' own changes that the leaders have yet to report. The <see cref="TrackingHub"/>'s lock guards it.</summary>
/// <remarks>Its memory is fixed (P10). If it has forgotten something, that costs only a needless invalidation. See DESIGN.md.</remarks>
internal sealed class UnreportedChanges
{
    private const int Size = 8 * 1024;

    /// <summary>Bounds the work for one count.</summary>
    private const int MaxSteps = 256;

    private readonly Report[] reports = new Report[Size]; // a ring, by sequence
    private readonly long[] latestSequences = new long[Size]; // by hash
    private readonly OwnChanges[] ownChanges = new OwnChanges[Size]; // by hash
    private long gapSequence;

    /// <summary>Notes a change that a leader has reported.</summary>
    /// <param name="hash">The hash of the key.</param>
    /// <param name="revision">The revision from which reads see the change.</param>
    /// <param name="sequence">The <see cref="TrackedKeys.Sequence"/> of the report.</param>
    public void AddReport(ulong hash, ulong revision, long sequence)
    {
        reports[sequence % Size] = new Report(sequence, hash, revision, Previous: latestSequences[hash % Size]);
        latestSequences[hash % Size] = sequence;
    }

    /// <summary>Notes that reports before this sequence may be missing.</summary>
    public void NoteGap(long sequence) => gapSequence = sequence;

    /// <summary>Notes a change by a client's running call, which began at a revision.</summary>
    public void AddOwn(Tracker client, ulong hash, ulong revision)
    {
        OwnChanges? earlier = FindUnreported(client, hash);
        ownChanges[hash % Size] = new OwnChanges(client.Id, hash, client.Began, earlier?.Revision ?? revision, (earlier?.Count ?? 0) + 1);
    }

    /// <summary>Returns how many of the next reports after a revision are surely of a client's own changes so far.</summary>
    /// <returns>Null if its running commands have met no own change, or if another change may have passed.</returns>
    public (ulong Revision, int Count)? CountFor(Tracker client, ulong hash) =>
        FindUnreported(client, hash) is { } own && own.Count - CountReports(client, own, long.MaxValue) is >= 0 and var left
            ? (own.Revision, left)
            : null;

    /// <summary>Returns a client's changes of a key that had no report when its running commands began; null if there are none.</summary>
    private OwnChanges? FindUnreported(Tracker client, ulong hash)
    {
        OwnChanges own = ownChanges[hash % Size];
        if (own.ClientId != client.Id || own.Hash != hash) return null;
        int left = own.Since == client.Began ? own.Count : own.Count - CountReports(client, own, client.Began);
        return left > 0 ? own with { Since = client.Began, Count = left } : null;
    }

    /// <summary>Counts the reports up to a sequence that may be of these changes. Returns the highest number if it cannot tell.</summary>
    private int CountReports(Tracker client, in OwnChanges own, long until)
    {
        if (Math.Max(gapSequence, client.GapSequence) > own.Since) return int.MaxValue;
        int count = 0;
        long sequence = latestSequences[own.Hash % Size];
        for (int steps = 0; sequence > own.Since; steps++)
        {
            Report report = reports[sequence % Size];
            if (report.Sequence != sequence || steps == MaxSteps) return int.MaxValue;
            if (sequence <= until && report.Hash == own.Hash && report.Revision > own.Revision) count++;
            sequence = report.Previous;
        }

        return count;
    }

    /// <summary>A report, with the sequence of the one before it whose hash has the same place.</summary>
    private readonly record struct Report(long Sequence, ulong Hash, ulong Revision, long Previous);

    /// <summary>So many changes of a key by a client are reported after the sequence <c>Since</c>, and with a higher revision.</summary>
    private readonly record struct OwnChanges(long ClientId, ulong Hash, long Since, ulong Revision, int Count);
}
