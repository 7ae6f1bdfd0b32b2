using Gache.Replication.Requests;

namespace Gache.Replication.Proposals;

/// <summary>Finds the caller whose writes are more than three quarters of all recent requests, by a majority vote.</summary>
/// <remarks>Any thread may use it. An update that is lost only delays the result.</remarks>
/// <param name="leastLead">The caller counts once its writes lead by this many.</param>
internal sealed class MainWriter(int leastLead)
{
    /// <summary>A read, or a write of another thread, cancels this many writes.</summary>
    private const int WeightOfOthers = 3;

    private CallerThread? candidate;
    private int lead;

    /// <summary>The caller; null if there is none.</summary>
    public CallerThread? Caller => lead >= leastLead ? candidate : null;

    /// <summary>Begins the vote anew.</summary>
    public void Forget() => lead = 0;

    /// <summary>Counts requests.</summary>
    /// <param name="count">Their number.</param>
    /// <param name="writer">The caller that has made them, if they are writes. Otherwise null.</param>
    public void Count(int count, CallerThread? writer)
    {
        if (writer is not null && writer == candidate) lead = Math.Min(lead + count, 2 * leastLead);
        else if (lead > 0) lead -= WeightOfOthers * count;
        else if (writer is not null) (candidate, lead) = (writer, 0);
    }
}
