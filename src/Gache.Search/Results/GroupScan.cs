using System.Collections.Concurrent;
using Gache.Search.Matching;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>
/// Groups the matches of one shard. A visit only copies its row. The rows are grouped between the slices, on another thread,
/// because a large table of groups pauses for many milliseconds when it grows.
/// </summary>
internal sealed class GroupScan : ShardScan
{
    private const int BatchBytes = 16 * 1024;

    private readonly RowLoader loader;
    private readonly Groups groups;
    private readonly Value[] row;
    private readonly WorkMeter digested = new();
    private readonly PartWriter batch = new();
    private readonly ConcurrentQueue<byte[]> batches = new();

    public GroupScan(Plan plan, MatchContext context, IDocuments documents) : base(context, plan.Query.Filter, documents)
    {
        loader = new RowLoader(plan, context, Filter, documents);
        groups = new Groups(plan.Stages[1], digested);
        row = new Value[plan.First.Columns.Count];
    }

    public override long DigestedBytes => digested.HeldBytes;

    public override IEnumerable<Pause> Read() => Filter.Collect(Found).Concat(VisitFound());

    public override void Resume() => loader.Forget();

    public override void Digest()
    {
        while (batches.TryDequeue(out byte[]? rows))
        {
            for (var reader = new PartReader(rows); reader.Byte() != 0; groups.Add(row))
            {
                for (int column = 0; column < row.Length; column++) row[column] = Value.Read(reader);
            }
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
        int start = batch.Written.Length;
        batch.Byte(1);
        for (int column = 0; column < row.Length; column++) loader.Read(id, column).Write(batch);
        Context.Meter.SpendOnBytes(batch.Written.Length - start);
        if (batch.Written.Length >= BatchBytes) EndBatch();
        return true;
    }

    private void EndBatch()
    {
        batch.Byte(0);
        batches.Enqueue(batch.ToArray());
        batch.Clear();
    }
}
