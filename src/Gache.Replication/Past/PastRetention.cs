using Gache.Log.Past;

namespace Gache.Replication.Past;

/// <summary>The bounds of the past that a replica keeps.</summary>
/// <param name="KeepFor">How far the past should reach back. With zero, the replica keeps only what a start needs.</param>
/// <param name="MaxLogBytes">The most bytes of log that are kept for that.</param>
public sealed record PastRetention(TimeSpan KeepFor, long MaxLogBytes)
{
    private const int MaxRetiredStarts = 2;

    /// <summary>Returns the size of the retired files that some starts need.</summary>
    internal static long BytesOf(KeptLog log, List<PastStart> starts) =>
        starts is [] ? 0 : log.RetiredBytesAfter(starts[0].Index) + starts.Sum(static start => start.RetiredBytes);

    /// <summary>Removes the starts that are not kept. See DESIGN.md, "What is kept".</summary>
    /// <param name="log">The log.</param>
    /// <param name="starts">All starts, the oldest first.</param>
    /// <param name="now">The store time. Unlike a date it cannot jump and take the whole past.</param>
    /// <param name="missingBytes">The disk space that must become free.</param>
    internal void Trim(KeptLog log, List<PastStart> starts, ulong now, long missingBytes)
    {
        long maxBytes = KeepFor == TimeSpan.Zero ? 0 : BytesOf(log, starts) - missingBytes;
        while (BytesOf(log, starts) > 0)
        {
            bool isOld = starts is [_, var next, ..] && ShareOfTime(next.StoreTime, now) >= 1;
            if (isOld || log.RetiredBytesAfter(starts[0].Index) > MaxLogBytes) starts.RemoveAt(0);
            else if (starts.Count > MaxRetiredStarts && starts[MaxRetiredStarts].RetiredBytes > 0) starts.RemoveAt(IsHalfway() ? 2 : 1);
            else if (BytesOf(log, starts) > maxBytes) starts.RemoveAt(0);
            else break;
        }

        // The second start will replace the first. It should lie halfway to the bound that the first is going to meet.
        bool IsHalfway()
        {
            long bytes = log.RetiredBytesAfter(starts[0].Index);
            return (double)bytes / MaxLogBytes > ShareOfTime(starts[0].StoreTime, now) / 2
                ? bytes - log.RetiredBytesAfter(starts[1].Index) >= MaxLogBytes / 2
                : ShareOfTime(starts[0].StoreTime, starts[1].StoreTime) >= 0.5;
        }
    }

    private double ShareOfTime(ulong from, ulong to) => ((double)to - from) / Math.Max(1, KeepFor.TotalMilliseconds);
}
