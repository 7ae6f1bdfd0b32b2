using System.Text;
using Gache.Search.Text;

namespace Gache.Search.Parsing;

/// <summary>Reads one REDUCE at once, and parses its arguments when the columns are known.</summary>
internal sealed class ReducerParser
{
    private readonly string function;
    private readonly byte[][] list;

    public ReducerParser(ArgumentReader reader)
    {
        function = reader.Keyword("REDUCE");
        list = reader.List(function);
        IEnumerable<byte> arguments = list.SelectMany(static item => item.SkipWhile(static c => c == '@').Prepend((byte)',')).Skip(1);
        Name = reader.Take("AS")
            ? reader.Next("AS")
            : Characters.ToLower([.. Encoding.UTF8.GetBytes("__generated_alias" + function), .. arguments]);
    }

    /// <summary>Gets the name of the result.</summary>
    public byte[] Name { get; }

    public Reducer Parse(Plan plan, Func<byte[], int> columnOf, long seed)
    {
        var reader = new ArgumentReader(list);
        Reducer reducer = function switch
        {
            "COUNT" => new Reducer(ReducerKind.Count, -1),
            "COUNT_DISTINCT" or "COUNT_DISTINCTISH" => Of(ReducerKind.CountDistinct),
            "SUM" => Of(ReducerKind.Sum),
            "MIN" => Of(ReducerKind.Min),
            "MAX" => Of(ReducerKind.Max),
            "AVG" => Of(ReducerKind.Average),
            "STDDEV" => Of(ReducerKind.Deviation),
            "TOLIST" => Of(ReducerKind.List),
            "QUANTILE" => Of(ReducerKind.Quantile) with { Share = ReadShare(reader) },
            "RANDOM_SAMPLE" => Of(ReducerKind.Sample) with { Size = ReadSize(reader), Seed = seed, TieColumn = Tie(ColumnSource.Key) },
            "FIRST_VALUE" => Of(ReducerKind.FirstValue) with
            {
                By = reader.Take("BY") ? columnOf(reader.Next("BY")) : null,
                IsDescending = !reader.Take("ASC") && reader.Take("DESC"),
                TieColumn = Tie(ColumnSource.WriteOrder),
            },
            "HLL" or "HLL_SUM" => throw RefusedException.Unsupported($"the reducer {function}: use COUNT_DISTINCT"),
            _ => throw new RefusedException($"No such reducer: {function}"),
        };
        return reader.HasMore ? throw new RefusedException($"Bad arguments for {function}: the count must be {reader.Position}") : reducer;

        Reducer Of(ReducerKind kind) => new(kind, columnOf(reader.Next(function)));

        // Shards visit documents in any order. Only a KNN, a SORTBY or an earlier GROUPBY gives the rows an order that counts.
        int? Tie(ColumnSource source) =>
            plan.Query.Knn is null && plan.Stages.SkipLast(1).All(static stage => stage is { IsGrouping: false, Order: [] })
                ? plan.First.Add(new Column([], source) { IsShown = false })
                : null;
    }

    private double ReadShare(ArgumentReader reader)
    {
        double share = reader.Number(function);
        if (reader.HasMore) reader.Count(function); // the resolution of an estimate, which an exact result always meets
        return share is >= 0 and <= 1 ? share : throw new RefusedException("Percentage must be between 0.0 and 1.0");
    }

    private int ReadSize(ArgumentReader reader)
    {
        long size = reader.Count(function);
        Limits.Check(size, Limits.SampleSize, "values in a sample");
        return (int)size;
    }
}
