using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Matching;
using Gache.Search.Parsing;
using Gache.Search.Schema;
using Gache.Search.Text;

namespace Gache.Search.Results;

/// <summary>Finds the best rows of one shard. It loads a row in full only at the end, or before its document changes.</summary>
internal sealed class PageScan : ShardScan
{
    /// <summary>A visit takes as long as passing this many documents in the order of an index.</summary>
    private const int StepsOfVisit = 16;

    private readonly Plan plan;
    private readonly bool isOnlyPart;
    private readonly RowLoader loader;

    /// <summary>The columns of a row. With a KNN, the first is the distance, and only that chooses the rows.</summary>
    private readonly SortKey[] columns;
    private readonly Comparison<Row> order;
    private readonly Top<Row>? best;
    private readonly Row probe;

    /// <summary>The ids of the kept rows. A document that has changed since has its encoded row here.</summary>
    private readonly Dictionary<int, byte[]?> kept = new(Page.Default.Count + 1);
    private readonly List<byte[]> written = [];
    private readonly PartWriter encoded = new();
    private long writtenBytes;
    private long sortBytes;
    private int neighbors;

    /// <summary>True once no further document can reach the page. The best rows are then taken out, so none may be added.</summary>
    private bool isLoading;

    public PageScan(Plan plan, MatchContext context, IDocuments documents, bool isOnlyPart) : base(context, plan.Query.Filter, documents)
    {
        (this.plan, this.isOnlyPart) = (plan, isOnlyPart);
        loader = new RowLoader(plan, context, Filter, documents);
        columns = Knn is null ? Stage.Order : [new SortKey(Plan.KnnColumn, IsDescending: false), .. Stage.Order];
        order = Knn is null ? OrderOfStage() : Row.OrderBy([new SortKey(0, IsDescending: false)], reversesTies: false);
        int limit = Knn?.Neighbors ?? Stage.Page.End;
        best = limit > 0 ? new Top<Row>(limit, order) : null;
        probe = new Row(columns.Length);
    }

    private Stage Stage => plan.First;

    private VectorClause? Knn => plan.Query.Knn;

    private WorkMeter Meter => Context.Meter;

    public override IEnumerable<Pause> Read() => (Knn is { } knn ? FindNeighbors(knn) : FindMatches()).Concat(Load());

    public override void Resume() => loader.Forget();

    public override void BeforeChange(int id, bool isNew)
    {
        if (isLoading) Resume();
        else base.BeforeChange(id, isNew);
        if (kept.TryGetValue(id, out byte[]? row) && row is null) kept[id] = Encode(id);
    }

    /// <summary>Writes whether the rows already are the page, the number of matches, and the rows.</summary>
    public override void Write(PartWriter part)
    {
        part.Byte(isOnlyPart ? (byte)1 : (byte)0);
        part.Count(Knn is null ? Total : neighbors);
        part.Count(written.Count);
        part.Reserve(writtenBytes);
        foreach (byte[] row in written) part.Raw(row);
    }

    protected override bool Take(int id)
    {
        if (!loader.Passes(id)) return false;
        if (best is null) return true;
        for (int i = 0; i < columns.Length; i++)
        {
            Value value = probe.Values[i] = loader.Read(id, columns[i].Column);
            if (i > 0) continue;
            if (Knn is not null && value.IsMissing) return false;
            if (best.IsFull && Value.Compare(value, best.Last.Values[0], columns[0].IsDescending) > 0) return true;
        }

        probe.Key = Context.Index.RecordOf(id).Key;
        if (best.IsFull && order(probe, best.Last) > 0) return true;

        // The probe points into records, which move when the index changes.
        var row = new Row(columns.Length) { Id = id, Key = probe.Key.ToArray() };
        for (int i = 0; i < columns.Length; i++) row.Values[i] = probe.Values[i] with { Text = probe.Values[i].Text.ToArray() };
        kept.Add(id, null);
        Count(row, sign: 1);
        if (best.Offer(row) is { } dropped) Drop(dropped);
        Limits.Check(best.Count, Limits.Rows, "results");
        Limits.Check(sortBytes, Limits.PartBytes, "bytes to sort by");
        return true;
    }

    private Comparison<Row> OrderOfStage() =>
        Row.OrderBy([.. Stage.Order.Select((key, at) => key with { Column = Knn is null ? at : 1 + at })], Stage.ReversesTies);

    private IEnumerable<Pause> FindNeighbors(VectorClause knn)
    {
        if (best is null) return [];
        VectorMatcher vectors = Context.BindVector(knn);
        return vectors.IsCheaperThan(Filter)
            ? vectors.VisitWithin(Farthest, id => Visit(id, needsTest: true))
            : Filter.Collect(Found).Concat(VisitFound());

        double Farthest() => best.IsFull ? best.Last.Values[0].Number : double.PositiveInfinity;
    }

    private IEnumerable<Pause> FindMatches()
    {
        foreach (Pause pause in Filter.Collect(Found)) yield return pause;
        if (Stage.Steps.Count == 0 && TryCount())
        {
            if (best is null) yield break;

            // The matches may all lie at the far end. So a walk takes at most twice as long as visiting them.
            long maxSteps = 2L * Total * StepsOfVisit;
            bool isPromising = Stage.Page.End < Total && (long)Stage.Page.End * Context.Index.DocumentCount / Total < maxSteps / 2;
            for (Walk? walk = isPromising ? WalkOfOrder() : null; walk?.Steps < maxSteps && walk.Continue();)
            {
                if (walk.HasPage) yield break;
                if (Meter.IsDue) yield return default;
            }
        }

        foreach (Pause pause in VisitFound()) yield return pause;
    }

    private Walk? WalkOfOrder() => Stage.Order switch
    {
        [] => new KeyWalk(this),
        [SortKey key, ..] when Stage.Columns[key.Column] is { Source: ColumnSource.Record, Field: { Type: FieldType.Numeric } field } =>
            new NumberWalk(this, Context.Index.IndexOf<RangeIndex>(field).Pairs, key.IsDescending),
        _ => null,
    };

    private IEnumerable<Pause> Load()
    {
        Top<Row>? rows = best;
        (neighbors, isLoading) = (best?.Count ?? 0, true);

        // Other shards decide which of these neighbors stay, so any of them can reach the page.
        if (Knn is not null && isOnlyPart)
        {
            rows = Stage.Page.End > 0 ? new Top<Row>(Stage.Page.End, OrderOfStage()) : null;
            while (rows is not null && best?.Count > 0)
            {
                if (rows.Offer(best.TakeLast()) is { } dropped) Drop(dropped);
                Meter.Spend(4);
                if (Meter.IsDue) yield return default;
            }
        }

        for (int skipped = isOnlyPart ? Stage.Page.Offset : 0; rows?.Count > skipped;)
        {
            Row row = rows.TakeLast();
            written.Add(kept[row.Id] ?? Encode(row.Id));
            kept.Remove(row.Id);
            Count(row, sign: -1);
            Limits.Check(writtenBytes += written[^1].Length, Limits.PartBytes, "bytes in the result of one shard");
            if (Meter.IsDue) yield return default;
        }

        written.Reverse();
    }

    private byte[] Encode(int id)
    {
        encoded.Clear();
        loader.Write(id, encoded);
        Meter.Hold(BytesOfEncoded(encoded.Written.Length));
        return encoded.ToArray();
    }

    /// <summary>The part, and then the reply, get a copy.</summary>
    private static long BytesOfEncoded(int length) => 32 + (3L * length);

    private void Drop(Row row)
    {
        Count(row, sign: -1);
        if (kept.Remove(row.Id, out byte[]? old) && old is not null) Meter.Hold(-BytesOfEncoded(old.Length));
    }

    private void Count(Row row, int sign)
    {
        long bytes = 0;
        foreach (Value value in row.Values) bytes += value.Text.Length;
        sortBytes += sign * bytes;
        Meter.Hold(sign * (row.Bytes + row.Key.Length + bytes));
        Meter.Spend(2);
    }

    /// <summary>Passes the documents in the order of the page, until no later one can reach it.</summary>
    private abstract class Walk(PageScan scan)
    {
        public long Steps { get; private set; }

        public bool HasPage { get; protected set; }

        /// <summary>Gets the last row of a full page.</summary>
        protected Row? Last => scan.best!.IsFull ? scan.best.Last : null;

        protected SearchIndex Index => scan.Context.Index;

        /// <summary>Passes a few documents. Returns false at the end of the index.</summary>
        public abstract bool Continue();

        protected bool IsOpenMatch(int id)
        {
            if (++Steps % StepsOfVisit == 0) scan.Meter.Spend(2);
            return scan.Found.Ids.Has(id) && !scan.IsSettled(id);
        }

        /// <summary>Returns true if the slice is over.</summary>
        protected bool Visit(int id)
        {
            scan.Visit(id, needsTest: false);
            return scan.Meter.IsDue;
        }
    }

    private sealed class KeyWalk(PageScan scan) : Walk(scan)
    {
        /// <summary>Finding the place again takes as long as passing several leaves.</summary>
        private const int LeavesOfCall = 16;

        private byte[]? place;

        public override bool Continue()
        {
            (int passed, bool isOver) = (-1, false);
            (int leaf, int at) = Index.ByKey.PositionAfter(place);
            for (int end = leaf + LeavesOfCall; leaf < end && !isOver; leaf++, at = 0)
            {
                foreach ((_, int id) in Index.ByKey.Pairs.PairsOf(leaf)[at..])
                {
                    if (!IsOpenMatch(passed = id)) continue;
                    HasPage = Last is { } last && last.Key.Span.SequenceCompareTo(Index.KeyOf(id)) < 0;
                    isOver = HasPage || Visit(id);
                    if (isOver) break;
                }
            }

            if (passed >= 0) place = Index.KeyOf(passed).ToArray();
            return passed >= 0;
        }
    }

    /// <summary>A document with several numbers sorts by its first one. The walk may meet it earlier, which does no harm.</summary>
    private sealed class NumberWalk(PageScan scan, SortedPairs pairs, bool isDescending) : Walk(scan)
    {
        private Pair place = isDescending ? Pair.Above(ulong.MaxValue) : Pair.Below(0);

        public override bool Continue()
        {
            ReadOnlySpan<Pair> some = isDescending ? pairs.Before(place) : pairs.After(place);
            for (int i = 0; i < some.Length; i++)
            {
                place = some[isDescending ? some.Length - 1 - i : i];
                if (!IsOpenMatch(place.Id)) continue;
                HasPage = Last is { } last && Value.Compare(last.Values[0], Value.Of(Numbers.FromKey(place.Key)), isDescending) < 0;
                if (HasPage || Visit(place.Id)) break;
            }

            return !some.IsEmpty;
        }
    }
}
