using System.Collections.Concurrent;
using Gache.Search.Matching;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>
/// Groups the matches of one shard. If a reducer collects items, a visit only copies its row. The rows are then grouped between
/// the slices, on another thread, because a large collection pauses for many milliseconds when it grows.
/// </summary>
internal sealed class GroupScan : ShardScan
{
    private const int BatchBytes = 16 * 1024;

    private readonly RowLoader loader;
    private readonly Groups groups;
    private readonly Value[] row;
    private readonly bool hasOnlyTotals;
    private readonly WorkMeter digested = new();
    private readonly PartWriter batch = new();
    private readonly ConcurrentQueue<byte[]> batches = new();

    public GroupScan(Plan plan, MatchContext context, IDocuments documents) : base(context, plan.Query.Filter, documents)
    {
        loader = new RowLoader(plan, context, Filter, documents);
        groups = new Groups(plan.Stages[1], digested);
        row = new Value[plan.First.Columns.Count];
        hasOnlyTotals = plan.Stages[1].Reducers.TrueForAll(static reducer =>
            reducer.Kind is ReducerKind.Count or ReducerKind.Sum or ReducerKind.Min or ReducerKind.Max or ReducerKind.Average);
    }

    public override long DigestedBytes => digested.HeldBytes;

    public override IEnumerable<Pause> Read() =>
        Filter.Collect(Found).Concat(VisitFound(loader.MayWaitFor(Enumerable.Range(0, row.Length)) ? loader : null));

    public override void Resume() => loader.Forget();

    public override void Digest()
    {
        Value[] copy = new Value[row.Length]; // a write may cause a visit at the same time
        while (batches.TryDequeue(out byte[]? rows))
        {
            for (var reader = new PartReader(rows); reader.Byte() != 0; groups.Add(copy))
                for (int column = 0; column < copy.Length; column++) copy[column] = Value.Read(reader);
        }
    }

    public override void Write(PartWriter part)
    {
        EndBatch();
        Digest();
        groups.Write(part);
    }

    protected override bool Take(int id)
    {
        if (!loader.Passes(id)) return false;
        for (int column = 0; column < row.Length; column++) row[column] = loader.Read(id, column);
        if (hasOnlyTotals) Context.Meter.Spend(groups.Add(row));
        else Copy();
        return true;
    }

    private void Copy()
    {
        int start = batch.Written.Length;
        batch.Byte(1);
        foreach (Value value in row) value.Write(batch);
        Context.Meter.SpendOnBytes(batch.Written.Length - start);
        if (batch.Written.Length >= BatchBytes) EndBatch();
    }

    private void EndBatch()
    {
        batch.Byte(0);
        batches.Enqueue(batch.ToArray());
        batch.Clear();
    }
}
