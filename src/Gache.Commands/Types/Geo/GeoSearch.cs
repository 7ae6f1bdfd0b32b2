using Gache.Commands.Scratch;
using Gache.Commands.Types.SortedSets;
using Gache.Store;

namespace Gache.Commands.Types.Geo;

/// <summary>Finds the members in an area, and returns or stores them.</summary>
/// <param name="context">The keys, and the place for the reply.</param>
/// <param name="query">The arguments.</param>
internal sealed class GeoSearch(CommandContext context, GeoQuery query)
{
    private readonly CopiedValues names = new(context.Stored);
    private readonly ChunkedList<(double Score, double Meters)> found = new();

    /// <summary>Executes any of the commands that search.</summary>
    public static void Execute(CommandContext context, in RespArgs args, GeoForm form, bool mayStore)
    {
        if (!SortedSetItems.TryOpen(context, args[GeoQuery.SourceAt(form, mayStore)], out SortedSetItems set)) return;
        var query = new GeoQuery(context, args, set);
        if (!query.TryRead(form, mayStore)) return;
        var search = new GeoSearch(context, query);
        if (set.Count > 0) search.Collect(set);
        Weighed[] order = MergeSort.Sort(context.Stored, search.found.Count, search.WeightOf);
        int count = (int)Math.Min(order.Length, query.Most);
        if (count > 0 && count < order.Length) context.HasChosenAmongEquals |= order[count - 1].Weight == order[count].Weight;
        if (query.TargetAt > 0) search.Store(args[query.TargetAt], order, count, form);
        else search.Reply(order, count);
    }

    private void Collect(SortedSetItems set)
    {
        GeoArea area = query.Area;
        foreach (GeoCell cell in area.Cells())
        {
            long first = set.CountBelow(cell.FirstScore, orEqual: false);
            foreach (ScoredMember member in set.Read(first, set.CountBelow(cell.FirstScore + cell.ScoreCount, orEqual: false) - first))
            {
                context.Keys.Spend(GeoPoint.Work);
                if (area.MetersIfInside(GeoPoint.Of(member.Score)) is not { } meters) continue;
                names.Add(member.Name);
                found.Add((member.Score, meters));
                if (query.TakesAny && found.Count >= query.Most) return;
            }
        }
    }

    private ulong WeightOf(int index) =>
        query.IsDescending is { } isDescending ? Scores.ToOrdered(isDescending ? -found[index].Meters : found[index].Meters) : 0;

    private void Reply(Weighed[] order, int count)
    {
        context.Reply.Array(count);
        for (int i = 0; i < count && !context.Keys.IsRefused; i++)
        {
            (double score, double meters) = found[order[i].Index];
            context.Keys.Spend(GeoPoint.Work);
            if (query.Details > 0) context.Reply.Array(1 + query.Details);
            context.Reply.Bulk(names[order[i].Index]);
            if (query.WithDistance) GeoCommands.WriteDistance(context.Reply, meters / query.UnitMeters);
            if (query.WithScore) context.Reply.Number((long)score);
            if (query.WithPosition) GeoPoint.Of(score).Reply(context);
        }
    }

    private void Store(ReadOnlyMemory<byte> key, Weighed[] order, int count, GeoForm form)
    {
        if (!SortedSetItems.TryCreate(context, key, count, out SortedSetItems target)) return;
        var writer = new SortedSetWriter(context.Keys, target);
        Weighed[] byScore = MergeSort.Sort(
            context.Stored, count, i => Scores.ToOrdered(StoredScoreOf(order[i].Index)),
            (a, b) => names.Compare(order[a].Index, order[b].Index));
        for (int i = 0; i < byScore.Length && !context.Keys.IsRefused; i++)
            writer.Add(names[order[byScore[i].Index].Index], Scores.FromOrdered(byScore[i].Weight));

        writer.Finish();
        context.Keys.NotifyOfResult(KeyEvents.SortedSets, form == GeoForm.Keywords ? "geosearchstore"u8 : "georadiusstore"u8, key);
        context.Reply.Number(count);
    }

    private double StoredScoreOf(int index) => query.StoresDistances ? found[index].Meters / query.UnitMeters : found[index].Score;
}
