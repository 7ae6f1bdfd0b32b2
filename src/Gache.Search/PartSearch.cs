using Gache.Search.Indexing;
using Gache.Search.Matching;
using Gache.Search.Results;
using Gache.Search.Text;

namespace Gache.Search;

/// <summary>The next call that a <see cref="PartSearch"/> needs.</summary>
public enum SearchStep
{
    /// <summary>Call <see cref="PartSearch.Begin"/>.</summary>
    Begin,

    /// <summary>Run <see cref="PartSearch.Vectors"/> on any thread. Then begin again.</summary>
    CompareVectors,

    /// <summary>Call <see cref="PartSearch.RunSlice"/>.</summary>
    Slice,

    /// <summary>Call <see cref="PartSearch.Finish"/>.</summary>
    Finish,
}

/// <summary>
/// Runs a query at one shard, in slices between which the documents may change. Its result is that of the state at its last
/// <see cref="Begin"/>. Only the owner of the index may call it, unless a member says otherwise.
/// </summary>
/// <param name="query">The query.</param>
/// <param name="index">The index.</param>
public sealed class PartSearch(IndexQuery query, SearchIndex index) : IDisposable
{
    private readonly WorkMeter meter = new();
    private readonly Dictionary<(int Field, TermPattern Pattern), TermScan> slowTerms = [];
    private volatile SearchStep next;
    private volatile ShardScan? scan;
    private IEnumerator<Pause>? slices;
    private string? error;
    private bool isTooLarge; // of the error

    /// <summary>Gets the query.</summary>
    public IndexQuery Query => query;

    /// <summary>Gets the index.</summary>
    public SearchIndex Index => index;

    /// <summary>Gets the next step.</summary>
    public SearchStep Next => next;

    /// <summary>Gets the distances that are computed in advance; null if they take less than about 0.3 ms.</summary>
    public VectorScan? Vectors { get; private set; }

    /// <summary>Gets whether the search must get each change of a document before it happens.</summary>
    public bool IsReading => next == SearchStep.Slice && scan is not null;

    /// <summary>Gets the work on the index so far, in units of about 0.1 microseconds.</summary>
    public long Work => meter.Spent;

    /// <summary>Gets about the memory that the search holds. Any thread may read it.</summary>
    public long HeldBytes => meter.HeldBytes + (scan?.DigestedBytes ?? 0);

    /// <summary>Gets the exception of a bug that has ended the search.</summary>
    public Exception? Fault { get; private set; }

    /// <summary>Begins with the present state, and runs a first slice. It may be called again at any step.</summary>
    /// <param name="documents">The documents of the shard. The index must be up to date with them.</param>
    /// <param name="isOnlyPart">Whether no other part will be merged with this one. The part then has only the requested page.</param>
    /// <param name="units">The work of the slice.</param>
    public void Begin(IDocuments documents, bool isOnlyPart, int units)
    {
        (scan, error, next, meter.DueAt) = (null, null, SearchStep.Slice, meter.Spent + units);
        meter.Hold(-meter.HeldBytes);
        try
        {
            index.Flush();
            if (!query.Index.IsSameAs(index.Definition)) throw new RefusedException("TRYAGAIN the index was changed during the search");
            if ((Vectors ??= query.PrepareScan(index)) is { IsDone: false })
            {
                next = SearchStep.CompareVectors;
                return;
            }

            ShardScan bound = query.Bind(new MatchContext(index, meter, Vectors, slowTerms), documents, isOnlyPart);
            if (slowTerms.Values.All(static terms => terms.IsComplete)) scan = bound;
            slices = (scan?.Read() ?? FindTerms()).GetEnumerator();
            Continue();
            if (IsReading) index.Follow(this);
        }
        catch (Exception failure) when (!documents.IsForCaller(failure))
        {
            Fail(failure);
        }
    }

    /// <summary>Does about so many units of work.</summary>
    public void RunSlice(int units)
    {
        meter.DueAt = meter.Spent + units;
        if (next == SearchStep.Slice) Guard(this, static search => search.Continue());
    }

    /// <summary>Reads a document for the last time. Call it before the stored document changes in any way.</summary>
    public void BeforeChange(ReadOnlySpan<byte> key)
    {
        if (query.Index.Covers(key) && index.IdOf(key) is >= 0 and int id) BeforeChange(id, isNew: false);
    }

    /// <summary>Does the work on the last slices' rows that needs no index. Any thread may call it between slices.</summary>
    public void Digest() => Guard(scan, static open => open?.Digest());

    /// <summary>Returns the encoded result or error of the shard, of at most 64 MiB. Any thread may call it.</summary>
    /// <param name="tellsCauseAsText">True if version 0.8.0 reads the part. It knows only one kind of error.</param>
    public byte[] Finish(bool tellsCauseAsText = false)
    {
        try
        {
            if (error is null) return IndexQuery.PartOf(scan!);
        }
        catch (Exception failure)
        {
            Fail(failure);
        }

        return IndexQuery.PartOf(error!, isTooLarge && !tellsCauseAsText);
    }

    /// <summary>Ends the search. Any thread may call it. The index forgets the search at its next change.</summary>
    public void Dispose()
    {
        (next, scan, slices) = (SearchStep.Finish, null, null);
        foreach (TermScan terms in slowTerms.Values) terms.End();
    }

    /// <summary>Runs inside a write, which no failure of a search may end.</summary>
    internal void BeforeChange(int id, bool isNew)
    {
        if (next == SearchStep.Slice) Guard((scan, id, isNew), static change => change.scan?.BeforeChange(change.id, change.isNew));
    }

    private void Guard<T>(T state, Action<T> work)
    {
        try
        {
            work(state);
        }
        catch (Exception failure)
        {
            Fail(failure);
        }
    }

    private void Continue()
    {
        index.Flush();
        scan?.Resume();
        if (!slices!.MoveNext()) next = scan is null ? SearchStep.Begin : SearchStep.Finish;
    }

    /// <summary>A document that changes must be tested at once. So the state is fixed only when all patterns are expanded.</summary>
    private IEnumerable<Pause> FindTerms()
    {
        const int BytesOfTerm = 32;
        foreach (TermScan terms in slowTerms.Values)
        {
            while (!terms.Continue()) yield return default;
            meter.Hold(terms.Count * BytesOfTerm);
            Limits.Check(meter.HeldBytes / BytesOfTerm, Limits.Expansions, MatchContext.ExpandedTerms);
        }
    }

    private void Fail(Exception failure)
    {
        Fault = failure is RefusedException or OutOfMemoryException ? null : failure;
        isTooLarge = failure is RefusedException { IsTooLarge: true } or OutOfMemoryException;
        error = failure switch
        {
            RefusedException => failure.Message,
            OutOfMemoryException => IndexQuery.NoMemory,
            _ => "ERR the search hit a bug in gache. See the log",
        };
        next = SearchStep.Finish;
    }
}
