using System.Runtime.InteropServices;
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

    /// <summary>Writing this many bytes of a rank is one unit of work.</summary>
    private const int BytesOfUnit = 128;

    private readonly Plan plan;
    private readonly bool isOnlyPart;
    private readonly RowLoader loader;

    /// <summary>The order that chooses the rows. With a KNN, that is the distance.</summary>
    private readonly RowOrder order;
    private readonly RowOrder orderOfStage;

    /// <summary>The payload of a row is its <see cref="Head"/>. With a KNN, its rank in the order of the stage follows.</summary>
    private readonly Top? best;

    /// <summary>The ids of the rows that may still reach the page.</summary>
    private readonly IdSet kept = new();

    /// <summary>The encoded rows of kept documents that have changed.</summary>
    private readonly Dictionary<int, Blob> changed = [];

    /// <summary>The encoded rows of the page, from the last to the first.</summary>
    private readonly Pool<Blob> written = new();
    private readonly Blobs encodedRows = new();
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
        orderOfStage = new RowOrder(Stage.Order, Stage.ReversesTies);
        order = Knn is null ? orderOfStage : RowOrder.ByDistance;
        int limit = Knn?.Neighbors ?? Stage.Page.End;
        best = limit > 0 ? new Top(limit) : null;
    }

    private Stage Stage => plan.First;

    private VectorClause? Knn => plan.Query.Knn;

    private WorkMeter Meter => Context.Meter;

    private RowLoader? LoaderOfVisits =>
        loader.MayWaitFor(Stage.StepColumns.Concat(Stage.Order.Select(static key => key.Column))) ? loader : null;

    public override IEnumerable<Pause> Read() => (Knn is { } knn ? FindNeighbors(knn) : FindMatches()).Concat(Load());

    public override void Resume() => loader.Forget();

    public override void BeforeChange(int id, bool isNew)
    {
        if (isLoading) Resume();
        else base.BeforeChange(id, isNew);
        if (kept.Has(id) && !changed.ContainsKey(id)) changed.Add(id, Encode(id));
    }

    /// <summary>Writes whether the rows already are the page, the number of matches, and the rows.</summary>
    public override void Write(PartWriter part)
    {
        part.Byte(isOnlyPart ? (byte)1 : (byte)0);
        part.Count(Knn is null ? Total : neighbors);
        part.Count(written.Count);
        part.Reserve(writtenBytes);
        for (int i = written.Count - 1; i >= 0; i--) part.Raw(encodedRows[written[i]]);
    }

    protected override bool Take(int id)
    {
        if (!loader.Passes(id)) return false;
        if (best is null) return true;
        encoded.Clear();
        int textBytes = 0;
        foreach ((int column, bool isDescending) in order.Keys)
        {
            Value value = loader.Read(id, column);
            if (Knn is not null && value.IsMissing) return false;
            RowOrder.Write(value, isDescending, encoded);
            Meter.Spend(value.Text.Length / BytesOfUnit);
            if (best.Excludes(encoded.Written)) return true;
            textBytes += value.Text.Length;
        }

        ReadOnlyMemory<byte> key = Context.Index.RecordOf(id).Key;
        order.WriteTie(key, encoded);
        if (best.Excludes(encoded.Written)) return true;

        int rankBytes = encoded.Written.Length;
        MemoryMarshal.Write(encoded.Extend(Head.Bytes), new Head(id, textBytes));
        if (Knn is not null && isOnlyPart)
        {
            foreach ((int column, bool isDescending) in Stage.Order) RowOrder.Write(loader.Read(id, column), isDescending, encoded);
            orderOfStage.WriteTie(key, encoded);
            Limits.Check(best.Bytes, 4 * Limits.PartBytes, "bytes to sort by");
        }

        kept.Add(id);
        Keep(best, encoded.Written[..rankBytes], encoded.Written[rankBytes..]);
        Limits.Check(best.Count, plan.MaxRows, Limits.OfRows);
        Limits.Check(sortBytes += textBytes, Limits.PartBytes, "bytes to sort by");
        return true;
    }

    /// <summary>The part, and then the reply, get a copy.</summary>
    private static long BytesOfEncoded(int length) => 16 + (3L * length);

    private IEnumerable<Pause> FindNeighbors(VectorClause knn)
    {
        if (best is null) return [];
        VectorMatcher vectors = Context.BindVector(knn);
        return vectors.IsCheaperThan(Filter)
            ? vectors.VisitWithin(Farthest, id => Visit(id, needsTest: true))
            : Filter.Collect(Found).Concat(VisitFound(LoaderOfVisits));

        double Farthest() => best.IsFull ? RowOrder.DistanceIn(best.LastKey) : double.PositiveInfinity;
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

        foreach (Pause pause in VisitFound(LoaderOfVisits)) yield return pause;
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
        Top? rows = best;
        (neighbors, isLoading) = (best?.Count ?? 0, true);

        // Other shards decide which of these neighbors stay, so any of them can reach the page.
        if (Knn is not null && isOnlyPart)
        {
            rows = Stage.Page.End > 0 ? new Top(Stage.Page.End) : null;
            while (rows is not null && best?.Count > 0)
            {
                ReadOnlySpan<byte> payload = best.LastPayload;
                if (rows.Excludes(payload[Head.Bytes..])) Drop(payload);
                else Keep(rows, payload[Head.Bytes..], payload[..Head.Bytes]);
                best.TakeLast();
                Meter.Spend(4);
                if (Meter.IsDue) yield return default;
            }
        }

        (Queue<int> next, int most) = (new(), loader.MayWaitForRows() ? RowLoader.LoadedAtOnce : 1);
        for (int skipped = isOnlyPart ? Stage.Page.Offset : 0, loaded = 0; next.Count > 0 || rows?.Count > skipped; loaded--)
        {
            for (; next.Count < most && rows?.Count > skipped; rows.TakeLast()) next.Enqueue(MemoryMarshal.Read<Head>(rows.LastPayload).Id);
            if (most > 1 && loaded == 0)
            {
                List<int> ids = [.. next];
                foreach (Pause pause in loader.Load(ids, one => !changed.ContainsKey(one))) yield return pause;
                loaded = ids.Count;
            }

            int id = next.Dequeue();
            if (!changed.Remove(id, out Blob row)) row = Encode(id);
            written.Add(row);
            kept.Remove(id);
            Meter.Spend(2);
            Limits.Check(writtenBytes += row.Length, plan.MaxPartBytes, Limits.OfPartBytes);
            if (Meter.IsDue) yield return default;
        }
    }

    private Blob Encode(int id)
    {
        encoded.Clear();
        loader.Write(id, encoded);
        Meter.Hold(BytesOfEncoded(encoded.Written.Length));
        return encodedRows.Add(encoded.Written);
    }

    private void Keep(Top rows, ReadOnlySpan<byte> rank, ReadOnlySpan<byte> payload)
    {
        if (rows.IsFull) Drop(rows.LastPayload);
        long before = rows.Bytes;
        rows.Add(rank, payload);
        Meter.Hold(rows.Bytes - before);
        Meter.Spend(2);
    }

    private void Drop(ReadOnlySpan<byte> payload)
    {
        (int id, int textBytes) = MemoryMarshal.Read<Head>(payload);
        sortBytes -= textBytes;
        kept.Remove(id);
        Meter.Spend(2);
        if (!changed.Remove(id, out Blob row)) return;
        encodedRows.Free(row);
        Meter.Hold(-BytesOfEncoded(row.Length));
    }

    /// <summary>A kept document, and the length of the texts that it is sorted by.</summary>
    private readonly record struct Head(int Id, int TextBytes)
    {
        public const int Bytes = 2 * sizeof(int);
    }

    /// <summary>Passes the documents in the order of the page, until no later one can reach it.</summary>
    private abstract class Walk(PageScan scan)
    {
        public long Steps { get; private set; }

        public bool HasPage { get; protected set; }

        protected SearchIndex Index => scan.Context.Index;

        /// <summary>Passes a few documents. Returns false at the end of the index.</summary>
        public abstract bool Continue();

        /// <summary>Returns true if the page is full, and its last row comes before all rows that begin with this value.</summary>
        protected bool IsBehindPage(Value first, bool isDescending)
        {
            scan.encoded.Clear();
            RowOrder.Write(first, isDescending, scan.encoded);
            return scan.best!.Excludes(scan.encoded.Written);
        }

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
                    HasPage = IsBehindPage(Value.Of(Index.RecordOf(id).Key), isDescending: false);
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
                HasPage = IsBehindPage(Value.Of(Numbers.FromKey(place.Key)), isDescending);
                if (HasPage || Visit(place.Id)) break;
            }

            return !some.IsEmpty;
        }
    }
}
