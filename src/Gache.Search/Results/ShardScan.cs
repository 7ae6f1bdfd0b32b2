using Gache.Search.Collections;
using Gache.Search.Matching;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>
/// Visits the matches of a filter in one state of a shard, while its documents go on changing.
/// A document is <em>settled</em> by its visit, which happens just before its first change at the latest. A new one is settled at once.
/// So each unsettled document is as it was at the start, and the search ends however many writes come.
/// </summary>
internal abstract class ShardScan
{
    private const int PrefetchedRecords = 16;

    private readonly IdSet settled = new();

    /// <summary>All ids below this one are settled, too, or do not match. That spares the pages of a set.</summary>
    private int visitedBelow;

    /// <summary>True if <see cref="Total"/> already has the matches that are not settled.</summary>
    private bool isCounted;

    protected ShardScan(MatchContext context, Condition condition, IDocuments documents)
    {
        Context = context;
        Filter = context.Bind(condition);
        if (documents.HidesKeys) Filter = new AndMatcher(context, [Filter, new VisibleMatcher(context, documents)]);
        context.Meter.Hold(2 * context.SetBytes);
    }

    /// <summary>Gets the memory of the results of <see cref="Digest"/>.</summary>
    public virtual long DigestedBytes => 0;

    protected MatchContext Context { get; }

    protected Matcher Filter { get; }

    protected Candidates Found { get; } = new();

    /// <summary>Gets the number of matches.</summary>
    protected int Total { get; private set; }

    /// <summary>Reads all that the part needs from the index and the documents.</summary>
    public abstract IEnumerable<Pause> Read();

    /// <summary>Writes the part after <see cref="Read"/>. It must not use the index or the documents.</summary>
    public abstract void Write(PartWriter part);

    /// <summary>Drops all that a change of the index may have made invalid.</summary>
    public virtual void Resume()
    {
    }

    /// <inheritdoc cref="PartSearch.Digest"/>
    public virtual void Digest()
    {
    }

    public virtual void BeforeChange(int id, bool isNew)
    {
        Resume();
        if (isNew) settled.Add(id);
        else if (id >= visitedBelow) Visit(id, needsTest: true);
    }

    /// <summary>Takes a document that passes the filter. Returns false if it is no match after all.</summary>
    protected abstract bool Take(int id);

    protected bool IsSettled(int id) => settled.Has(id);

    protected void Visit(int id, bool needsTest)
    {
        Context.Meter.Spend(1);
        if (settled.Add(id)) Offer(id, needsTest);
    }

    /// <summary>Counts <see cref="Found"/> at once, if it needs no test. <see cref="Take"/> must accept all documents.</summary>
    protected bool TryCount()
    {
        if (Found.NeedTest) return false;
        Found.Ids.ExceptWith(settled);
        Total += Found.Ids.Count();
        Context.SpendOnSet();
        return isCounted = true;
    }

    /// <summary>Visits the matches.</summary>
    /// <param name="loader">Loads their documents beforehand; null if a visit waits for no disk.</param>
    protected IEnumerable<Pause> VisitFound(RowLoader? loader = null)
    {
        List<int> ids = [];
        for (int loadedBelow = loader is null ? int.MaxValue : 0; ;)
        {
            if (visitedBelow >= loadedBelow)
            {
                ids.Clear();
                for (int id = visitedBelow - 1; ids.Count < RowLoader.LoadedAtOnce && (id = Found.Ids.NextFrom(id + 1)) >= 0;) ids.Add(id);
                if (ids.Count == 0) break;
                foreach (Pause pause in loader!.Load(ids, id => !settled.Has(id))) yield return pause;
                loadedBelow = ids[^1] + 1;
            }

            if (!VisitSome(loadedBelow)) break;
            if (Context.Meter.IsDue) yield return default;
        }
    }

    /// <summary>Visits a few matches, unless the slice ends before. Returns false if none was left.</summary>
    private bool VisitSome(int below)
    {
        Span<int> open = stackalloc int[PrefetchedRecords];
        (int count, int end) = (0, visitedBelow);
        for (int seen = 0; seen < open.Length && end < below && Found.Ids.NextFrom(end) is >= 0 and int id; seen++)
        {
            end = id + 1;
            if (!settled.Has(id)) open[count++] = id;
        }

        if (end == visitedBelow) return false;
        Context.Meter.Spend(1);
        Context.Index.Prefetch(open[..count]);
        foreach (int id in open[..count])
        {
            visitedBelow = id + 1;
            Context.Meter.Spend(1);
            Offer(id, Found.NeedTest);
            if (Context.Meter.IsDue) return true;
        }

        visitedBelow = end;
        return true;
    }

    private void Offer(int id, bool needsTest)
    {
        if (needsTest && !Context.Test(Filter, Context.Index.RecordOf(id))) return;
        if (Take(id) && !isCounted) Total++;
    }
}

/// <summary>Writes the number of visible documents, and then other bytes.</summary>
internal sealed class CountScan(MatchContext context, IDocuments documents, byte[] rest)
    : ShardScan(context, Condition.Everything, documents)
{
    public override IEnumerable<Pause> Read()
    {
        foreach (Pause pause in Filter.Collect(Found)) yield return pause;
        foreach (Pause pause in TryCount() ? [] : VisitFound()) yield return pause;
    }

    public override void Write(PartWriter part)
    {
        part.Count(Total);
        part.Raw(rest);
    }

    protected override bool Take(int id) => true;
}
