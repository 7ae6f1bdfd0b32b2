using Gache.Search.Collections;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>Collects the groups of one GROUPBY, from rows or from the groups of shards.</summary>
internal sealed class Groups(Stage stage, WorkMeter meter)
{
    private const int MaxHeldBytes = 4 * Limits.PartBytes;
    private const int GroupsOfPass = 8_192;
    private const int MaxPasses = 8;

    /// <summary>The encoded properties of each group. None is removed, so the ids count up from 0, as do those of its totals.</summary>
    private readonly NameTable groups = new();
    private readonly Pool<Total> totals = new();
    private readonly Collected?[] collected = [.. stage.Reducers.Select(Collected.For)];
    private readonly Value[] properties = new Value[stage.GroupBy.Count];
    private readonly PartWriter encoded = new();
    private long heldBytes;
    private long addedRows;
    private int workOfRow;

    /// <summary>Adds a row, and returns the work that this took.</summary>
    public int Add(Value[] row)
    {
        addedRows++;
        workOfRow = 0;
        for (int i = 0; i < properties.Length; i++) properties[i] = row[stage.GroupBy[i]];
        AddToGroups(row, 0);
        return workOfRow;
    }

    public void Write(PartWriter part)
    {
        part.Count(groups.Count);
        for (int group = 0; group < groups.Count; group++)
        {
            part.Bytes(groups.NameOf(group));
            for (int i = 0; i < stage.Reducers.Count; i++)
            {
                ref Total total = ref TotalOf(group, i);
                part.Count(total.Rows);
                (total.Number is { } number ? Value.Of(number) : default).Write(part);
                if (collected[i] is { } items) items.Write(ref total.Items, part);
                else part.Count(0);
            }
        }
    }

    /// <summary>
    /// Adds up the groups that shards wrote. A group takes far more memory here than in a part. So many groups take several passes,
    /// and each pass holds only those with one remainder of their hash.
    /// </summary>
    public static IEnumerable<Row> Merge(Stage stage, PartReader[] parts, WorkMeter meter)
    {
        int passes = (int)Math.Min(MaxPasses, 1 + (parts.Sum(static part => part.Copy().Count()) / GroupsOfPass));
        for (int pass = 0, count = 0; pass < passes; pass++)
        {
            var groups = new Groups(stage, meter);
            foreach (PartReader part in parts) groups.Merge(part.Copy(), pass, passes);
            Limits.Check(count += groups.groups.Count, Limits.Rows, "groups");
            foreach (Row row in groups.ToRows()) yield return row;
            meter.Hold(-groups.heldBytes);
        }
    }

    public IEnumerable<Row> ToRows()
    {
        for (int group = 0; group < groups.Count; group++)
        {
            var row = new Row(stage.Columns.Count) { Key = groups.NameOf(group).ToArray() };
            var reader = new PartReader(row.Key);
            int column = 0;
            while (column < stage.GroupBy.Count) row.Values[column++] = Value.Read(reader);
            for (int i = 0; i < stage.Reducers.Count; i++) row.Values[column++] = ResultOf(group, i);
            yield return row;
        }
    }

    /// <summary>Returns a rank that looks random, and is the same at every node for one row and one seed (FNV-1a and SplitMix64).</summary>
    private static Value Shuffled(Value tie, long seed)
    {
        ulong hash = (ulong)seed + (ulong)tie.Number;
        foreach (byte next in tie.Text.Span) hash = (hash ^ next) * 0x100000001B3;
        hash = (hash ^ (hash >> 30)) * 0xBF58476D1CE4E5B9;
        hash = (hash ^ (hash >> 27)) * 0x94D049BB133111EB;
        return Value.Of(hash ^ (hash >> 31));
    }

    private void Merge(PartReader part, int pass, int passes)
    {
        for (int remaining = part.Length(); remaining > 0; remaining--)
        {
            ReadOnlySpan<byte> key = part.Bytes().Span;
            int group = (ushort)(BytesComparer.Hash(key) >> 32) % passes == pass ? GroupOf(key) : -1;
            for (int i = 0; i < stage.Reducers.Count; i++)
            {
                (long rows, Value number) = (part.Count(), Value.Read(part));
                if (group >= 0) TotalOf(group, i).Rows += rows;
                if (group >= 0 && number.TryGetNumber(out double value)) TotalOf(group, i).Add(stage.Reducers[i].Kind, value);
                for (int items = part.Length(); items > 0; items--)
                {
                    ReadOnlySpan<byte> item = part.Bytes().Span;
                    if (group >= 0) Collect(group, i, item);
                }
            }
        }
    }

    /// <summary>A row with a list among its properties is in the group of each item.</summary>
    private void AddToGroups(Value[] row, int from)
    {
        for (int i = from; i < properties.Length; i++)
        {
            Value list = properties[i];
            if (list.Kind != ValueKind.List) continue;
            foreach (Value item in list.Items().DefaultIfEmpty(Value.Null))
            {
                properties[i] = item;
                AddToGroups(row, i + 1);
            }

            properties[i] = list;
            return;
        }

        encoded.Clear();
        foreach (Value property in properties) (property.IsMissing ? Value.Null : property).Write(encoded);
        Spend();
        int group = GroupOf(encoded.Written);
        for (int i = 0; i < stage.Reducers.Count; i++) Reduce(group, i, row);
    }

    private void Reduce(int group, int number, Value[] row)
    {
        Reducer reducer = stage.Reducers[number];

        // An average counts only its numbers.
        if (reducer.Kind != ReducerKind.Average) TotalOf(group, number).Rows++;
        if (reducer.Kind == ReducerKind.Count) return;
        Value value = row[reducer.Column];
        bool isFirstOfAll = reducer is { Kind: ReducerKind.FirstValue, By: null };
        if (value.IsMissing && !isFirstOfAll) return;
        switch (reducer.Kind)
        {
            case ReducerKind.FirstValue or ReducerKind.Sample:
                Value tie = reducer.TieColumn is int column ? row[column] : Value.Of(addedRows);
                Value rank = reducer.By is int by && row[by].Kind != ValueKind.Null ? row[by] : default;
                if (reducer.Kind == ReducerKind.Sample) rank = Shuffled(tie, reducer.Seed);
                Collect(group, number, rank, tie, value.IsMissing ? Value.Null : value);
                break;
            case ReducerKind.List or ReducerKind.Quantile or ReducerKind.Deviation when value.Kind == ValueKind.List:
                foreach (Value item in value.Items()) ReduceValue(group, number, item);
                break;
            default:
                ReduceValue(group, number, value);
                break;
        }
    }

    private void ReduceValue(int group, int number, Value value)
    {
        Reducer reducer = stage.Reducers[number];
        encoded.Clear();
        if (reducer.Kind == ReducerKind.List || (reducer.Kind == ReducerKind.CountDistinct && value.Kind != ValueKind.Null))
        {
            value.Write(encoded);
        }
        else if (value.TryGetNumber(out double amount))
        {
            if (reducer.Kind is ReducerKind.Quantile or ReducerKind.Deviation) encoded.Number(amount);
            else TotalOf(group, number).Add(reducer.Kind, amount);
            if (reducer.Kind == ReducerKind.Average) TotalOf(group, number).Rows++;
        }

        Spend();
        if (!encoded.Written.IsEmpty) Collect(group, number, encoded.Written);
    }

    private void Collect(int group, int reducer, Value rank, Value tie, Value value)
    {
        encoded.Clear();
        rank.Write(encoded);
        tie.Write(encoded);
        value.Write(encoded);
        Spend();
        Collect(group, reducer, encoded.Written);
    }

    private void Collect(int group, int reducer, ReadOnlySpan<byte> item) =>
        Hold(collected[reducer]!.Add(group, ref TotalOf(group, reducer).Items, item));

    private Value ResultOf(int group, int reducer)
    {
        ref Total total = ref TotalOf(group, reducer);
        return total.Items.Count > 0 ? collected[reducer]!.Result(ref total.Items) : total.Result(stage.Reducers[reducer].Kind);
    }

    /// <summary>Lists multiply the work of one row, within which a search cannot pause.</summary>
    private void Spend() =>
        Limits.Check(workOfRow += 1 + (encoded.Written.Length / 1024), Limits.GroupedValues, "values to group in one row");

    private int GroupOf(ReadOnlySpan<byte> key)
    {
        if (groups.Find(key) is >= 0 and int known) return known;
        Limits.Check(groups.Count + 1, Limits.Rows, "groups");
        long before = groups.Bytes + totals.Bytes;
        int group = groups.Add(key);
        for (int i = 0; i < stage.Reducers.Count; i++) totals.Add(default);
        Hold((int)(groups.Bytes + totals.Bytes - before));
        return group;
    }

    private ref Total TotalOf(int group, int reducer) => ref totals[(group * stage.Reducers.Count) + reducer];

    private void Hold(int bytes)
    {
        Limits.Check(heldBytes += bytes, MaxHeldBytes, "bytes in groups");
        meter.Hold(bytes);
        meter.Spend(1);
    }

    /// <summary>The state of one reducer in one group.</summary>
    private struct Total
    {
        public long Rows;
        public double? Number;
        public Chain Items;

        public void Add(ReducerKind kind, double number) => Number = kind switch
        {
            ReducerKind.Min => double.MinNumber(Number ?? number, number),
            ReducerKind.Max => double.MaxNumber(Number ?? number, number),
            _ => (Number ?? 0) + number,
        };

        /// <summary>Returns the result if no item was collected. Without values it is that of RediSearch 8, but a sum is 0.</summary>
        public readonly Value Result(ReducerKind kind) => kind switch
        {
            ReducerKind.Count => Value.Of(Rows),
            ReducerKind.Average => Value.Of((Number ?? double.NaN) / Rows),
            ReducerKind.Quantile => Value.Of(double.NaN),
            ReducerKind.Min => Value.Of(Number ?? double.PositiveInfinity),
            ReducerKind.Max => Value.Of(Number ?? double.NegativeInfinity),
            ReducerKind.List or ReducerKind.Sample => Value.OfList([]),
            ReducerKind.FirstValue => Value.Null,
            _ => Value.Of(Number ?? 0),
        };
    }
}
