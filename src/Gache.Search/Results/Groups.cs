using Gache.Search.Collections;
using Gache.Search.Parsing;

namespace Gache.Search.Results;

/// <summary>Collects the groups of one GROUPBY, from rows or from the groups of shards.</summary>
internal sealed class Groups(Stage stage)
{
    /// <summary>About the heap for an entry of a table, or for one total.</summary>
    private const int EntryBytes = 48;
    private const int MaxHeldBytes = 4 * Limits.PartBytes;

    /// <summary>The totals of each group, by the encoding of its properties.</summary>
    private readonly Dictionary<byte[], Total[]> groups = new(BytesComparer.Instance);
    private readonly PartWriter encoded = new();
    private long heldBytes;

    public void Add(Value[] row)
    {
        encoded.Clear();
        foreach (int column in stage.GroupBy) (row[column].IsMissing ? Value.Null : row[column]).Write(encoded);
        Total[] totals = TotalsOf(encoded.Written);
        for (int i = 0; i < totals.Length; i++)
        {
            (ReducerKind kind, int column) = stage.Reducers[i];

            // As in RediSearch 2.10, an average also counts the rows without a number.
            totals[i].Rows++;
            if (kind == ReducerKind.Count || row[column].Kind is ValueKind.Missing or ValueKind.Null) continue;
            if (kind == ReducerKind.CountDistinct)
            {
                encoded.Clear();
                row[column].Write(encoded);
                AddDistinct(ref totals[i], encoded.Written);
            }
            else if (row[column].TryGetNumber(out double number))
            {
                totals[i].Add(kind, number);
            }
        }
    }

    public void Write(PartWriter part, WorkMeter meter)
    {
        part.Count(groups.Count);
        foreach ((byte[] key, Total[] totals) in groups)
        {
            meter.Spend(1);
            part.Bytes(key);
            foreach (Total total in totals)
            {
                part.Count(total.Rows);
                (total.Number is { } number ? Value.Of(number) : default).Write(part);
                part.Count(total.Distinct?.Count ?? 0);
                foreach (byte[] value in total.Distinct ?? Enumerable.Empty<byte[]>()) part.Bytes(value);
            }
        }
    }

    /// <summary>Adds the groups that a shard wrote.</summary>
    public void Merge(PartReader part)
    {
        for (int remaining = part.Length(); remaining > 0; remaining--)
        {
            Total[] totals = TotalsOf(part.Bytes().Span);
            for (int i = 0; i < totals.Length; i++)
            {
                totals[i].Rows += part.Count();
                if (Value.Read(part).TryGetNumber(out double number)) totals[i].Add(stage.Reducers[i].Kind, number);
                for (int values = part.Length(); values > 0; values--) AddDistinct(ref totals[i], part.Bytes().Span);
            }
        }
    }

    public List<Row> ToRows()
    {
        List<Row> rows = [];
        foreach ((byte[] key, Total[] totals) in groups)
        {
            var row = new Row(stage.Columns.Count) { Key = key };
            var properties = new PartReader(key);
            int column = 0;
            while (column < stage.GroupBy.Count) row.Values[column++] = Value.Read(properties);
            for (int i = 0; i < totals.Length; i++) row.Values[column++] = Value.Of(totals[i].Result(stage.Reducers[i].Kind));
            rows.Add(row);
        }

        return rows;
    }

    private Total[] TotalsOf(ReadOnlySpan<byte> key)
    {
        if (groups.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out Total[]? totals)) return totals;
        Limits.Check(groups.Count + 1, Limits.Rows, "groups");
        Hold(key.Length + (stage.Columns.Count * EntryBytes));
        return groups[key.ToArray()] = new Total[stage.Reducers.Count];
    }

    private void AddDistinct(ref Total total, ReadOnlySpan<byte> value)
    {
        total.Distinct ??= new HashSet<byte[]>(BytesComparer.Instance);
        if (total.Distinct.GetAlternateLookup<ReadOnlySpan<byte>>().Add(value)) Hold(value.Length);
    }

    private void Hold(int bytes)
    {
        heldBytes += EntryBytes + bytes;
        Limits.Check(heldBytes, MaxHeldBytes, "bytes in groups");
    }

    /// <summary>The state of one reducer in one group.</summary>
    private struct Total
    {
        public long Rows;
        public double? Number;
        public HashSet<byte[]>? Distinct;

        public void Add(ReducerKind kind, double number) => Number = kind switch
        {
            ReducerKind.Min => Math.Min(Number ?? number, number),
            ReducerKind.Max => Math.Max(Number ?? number, number),
            _ => (Number ?? 0) + number,
        };

        public readonly double Result(ReducerKind kind) => kind switch
        {
            ReducerKind.Count => Rows,
            ReducerKind.CountDistinct => Distinct?.Count ?? 0,
            ReducerKind.Average => (Number ?? 0) / Rows,
            ReducerKind.Sum or ReducerKind.Min or ReducerKind.Max => Number ?? 0,
        };
    }
}
