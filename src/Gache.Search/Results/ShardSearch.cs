using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Matching;
using Gache.Search.Parsing;
using Gache.Search.Schema;

namespace Gache.Search.Results;

/// <summary>Runs the first stage of a plan at one shard, and writes its groups or its best rows.</summary>
internal sealed class ShardSearch
{
    private readonly Plan plan;
    private readonly SearchIndex index;
    private readonly MatchContext context;
    private readonly Matcher filter;
    private readonly RowLoader loader;

    public ShardSearch(Plan plan, SearchIndex index, IDocuments documents, VectorScan? scan)
    {
        this.plan = plan;
        this.index = index;
        context = new MatchContext(index, new WorkMeter(documents.Spend), scan);
        filter = context.Bind(plan.Query.Filter);
        if (documents.HidesKeys) filter = new AndMatcher(context, [filter, new VisibleMatcher(context, documents)]);
        loader = new RowLoader(plan, context, filter, documents);
    }

    public void WriteGroups(PartWriter part)
    {
        var groups = new Groups(plan.Stages[1]);
        var values = new Value[plan.First.Columns.Count];
        foreach (int id in filter.Collect())
        {
            context.Meter.Spend(1);
            if (!loader.Passes(id)) continue;
            for (int column = 0; column < values.Length; column++) values[column] = loader.Read(id, column);
            context.Meter.Spend(groups.Add(values));
        }

        groups.Write(part, context.Meter);
    }

    /// <summary>Writes whether the rows already are the page, the number of matches, and the rows.</summary>
    public void WriteRows(PartWriter part, bool isOnlyPart)
    {
        VectorClause? knn = plan.Query.Knn;
        bool matchesAll = knn is null && filter is EveryMatcher && plan.First.Steps.Count == 0;
        List<int>? ids = matchesAll ? LeadersOfAll() : null;
        ids ??= knn is null ? filter.Collect() : context.BindVector(knn).Neighbors(filter);
        if (plan.First.Steps.Count > 0) ids = ids.FindAll(loader.Passes);
        part.Byte(isOnlyPart ? (byte)1 : (byte)0);
        part.Count(matchesAll ? index.DocumentCount : ids.Count);

        // Other shards decide which of these neighbors stay, so any of them can reach the page.
        if (knn is null || isOnlyPart) ids = Best(ids, skipped: isOnlyPart ? plan.First.Page.Offset : 0);
        part.Count(ids.Count);
        foreach (int id in ids) loader.Write(id, part);
    }

    /// <summary>Returns a few documents that include the page of "*", if the order of a numeric index tells them.</summary>
    private List<int>? LeadersOfAll()
    {
        Stage stage = plan.First;
        if (stage.Page.Count == 0) return [];
        if (stage.Order is not [SortKey key, ..]) return null;
        if (stage.Columns[key.Column] is not { Source: ColumnSource.Record, Field: { Type: FieldType.Numeric } field }) return null;
        SortedPairs pairs = index.IndexOf<RangeIndex>(field).Pairs;
        List<int> ids = [];
        ulong previous = 0;
        foreach (Pair pair in key.IsDescending ? pairs.Descending() : pairs.Between(0, ulong.MaxValue))
        {
            context.Meter.Spend(1);
            if (ids.Count >= stage.Page.End && pair.Key != previous) return ids;
            previous = pair.Key;

            // A document with several numbers sorts by its first one.
            if (RangeIndex.KeysIn(index.RecordOf(pair.Id).Section(field.Number))[0] == pair.Key) ids.Add(pair.Id);
        }

        return null;
    }

    private List<int> Best(List<int> ids, int skipped)
    {
        Stage stage = plan.First;
        if (stage.Page.Count == 0) return [];
        Limits.Check(Math.Min(ids.Count, stage.Page.End), Limits.Rows, "results");

        // These rows have only the columns to sort by. A row that drops out serves for the next document.
        SortKey[] keys = [.. stage.Order.Select((key, position) => key with { Column = position })];
        var best = new Top<Row>(stage.Page.End, Row.OrderBy(keys, stage.ReversesTies));
        Row? row = null;
        long heldBytes = 0;
        for (int taken = 0; taken < ids.Count; taken++)
        {
            // Matches often come sorted, one way or the other. Taking them from both ends finds the best early, and spares the heap.
            int id = ids[taken % 2 == 0 ? taken / 2 : ids.Count - 1 - (taken / 2)];
            context.Meter.Spend(1);
            row ??= new Row(keys.Length);
            row.Id = id;
            row.Key = index.RecordOf(id).Key;
            for (int i = 0; i < keys.Length; i++)
            {
                heldBytes -= row.Values[i].Text.Length;
                row.Values[i] = loader.Read(id, stage.Order[i].Column);
                heldBytes += row.Values[i].Text.Length;
            }

            Limits.Check(heldBytes, Limits.PartBytes, "bytes to sort by");
            row = best.Offer(row);
        }

        return [.. best.Finish(skipped, context.Meter).Select(kept => kept.Id)];
    }
}
