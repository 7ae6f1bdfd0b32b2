using System.Text;
using Gache.Search.Text;

namespace Gache.Search.Parsing;

/// <summary>Parses the arguments of FT.AGGREGATE.</summary>
internal sealed class AggregateParser(IndexDefinition index, IReadOnlyList<byte[]> args)
{
    private const int MaxSortKeys = 8;
    private const int MaxSteps = 256;

    private readonly ArgumentReader reader = new(args, 3);
    private readonly QueryOptions options = new(index);

    /// <summary>The steps may name distances of the query, which can be parsed only after its PARAMS. They wait here until then.</summary>
    private readonly List<Action<Plan>> steps = [];

    public Plan Parse()
    {
        while (reader.HasMore) ReadOption(reader.Keyword("FT.AGGREGATE"));
        Limits.Check(steps.Count, MaxSteps, "steps");
        var plan = new Plan(index, QueryParser.Parse(args[2], options));
        plan.ShowDistances();
        foreach (Action<Plan> step in steps) step(plan);
        if (plan.Query.Knn is not null && plan.First.Order is []) plan.First.Order = [new SortKey(Plan.KnnColumn, IsDescending: false)];
        options.CheckScorer(plan);
        return plan;
    }

    private static byte[] WithoutAt(byte[] property) => property is [(byte)'@', ..] ? property[1..] : property;

    /// <summary>Returns the column of a property. The first stage loads a field of the schema when it is needed.</summary>
    private static int ColumnOf(Plan plan, Stage stage, byte[] property)
    {
        byte[] name = WithoutAt(property);
        if (stage.Find(name) is >= 0 and int found) return found;
        return stage == plan.First ? stage.Add(plan.Implied(name)) : throw Plan.UnknownProperty(name);
    }

    private static void Load(Plan plan, byte[][]? list)
    {
        if (plan.Stages.Count > 1) throw new RefusedException("LOAD cannot be applied after projectors or reducers");
        if (list is null) plan.First.HasContent = true;
        else plan.Load(list, "LOAD");
    }

    private static void Group(Plan plan, byte[][] properties)
    {
        var stage = new Stage();
        foreach (byte[] property in properties)
        {
            if (property is not [(byte)'@', ..])
            {
                string shown = RefusedException.Show(property);
                throw new RefusedException($"Bad arguments for GROUPBY: Unknown property `{shown}`. Did you mean `@{shown}`?");
            }

            stage.GroupBy.Add(ColumnOf(plan, plan.Stages[^1], property));
            AddOutput(stage, property[1..]);
        }

        plan.First.HasContent = false;
        plan.Stages.Add(stage);
    }

    private static void AddOutput(Stage stage, byte[] name)
    {
        if (stage.Find(name) >= 0) throw new RefusedException($"Property `{RefusedException.Show(name)}` specified more than once");
        stage.Add(new Column(name, ColumnSource.Group));
    }

    private static void Sort(Plan plan, byte[][] list, long max)
    {
        Stage stage = plan.Stages[^1];
        if (stage.Order is not []) throw new RefusedException("Multiple SORTBY steps are not allowed");
        for (var keys = new ArgumentReader(list); keys.HasMore;)
        {
            byte[] property = keys.Next("SORTBY");
            if (property is not [(byte)'@', ..])
            {
                throw new RefusedException($"MISSING ASC or DESC after sort field ({RefusedException.Show(property)})");
            }

            bool isDescending = !keys.Take("ASC") && keys.Take("DESC");
            stage.Order = [.. stage.Order, new SortKey(ColumnOf(plan, stage, property), isDescending)];
            stage.ReversesTies = isDescending;
            Limits.Check(stage.Order.Length, MaxSortKeys, "properties to sort by");
        }

        // As in RediSearch, a SORTBY without MAX or LIMIT keeps ten rows.
        if (max > 0) stage.Page = Page.Of(stage.Page.Offset, max);
        else if (stage.Page == Page.All) stage.Page = Page.Default;
    }

    private void ReadOption(string option)
    {
        switch (option)
        {
            case "LOAD":
                byte[][]? loaded = reader.Take("*") ? null : reader.List(option);
                steps.Add(plan => Load(plan, loaded));
                break;
            case "GROUPBY":
                byte[][] properties = reader.List(option);
                steps.Add(plan => Group(plan, properties));
                while (reader.Take("REDUCE")) ReadReducer();
                break;
            case "SORTBY":
                byte[][] keys = reader.List(option);
                long max = reader.Take("MAX") ? reader.Count("MAX") : 0;
                steps.Add(plan => Sort(plan, keys, max));
                break;
            case "LIMIT":
                var page = Page.Read(reader);
                steps.Add(plan => plan.Stages[^1].Page = page);
                break;
            case "ADDSCORES":
                steps.Insert(0, plan => plan.First.Add(new Column("__score"u8.ToArray(), ColumnSource.Score)));
                break;
            default:
                options.Read(option, reader);
                break;
        }
    }

    private void ReadReducer()
    {
        string function = reader.Keyword("REDUCE");
        ReducerKind kind = function switch
        {
            "COUNT" => ReducerKind.Count,
            "COUNT_DISTINCT" or "COUNT_DISTINCTISH" => ReducerKind.CountDistinct,
            "SUM" => ReducerKind.Sum,
            "MIN" => ReducerKind.Min,
            "MAX" => ReducerKind.Max,
            "AVG" => ReducerKind.Average,
            "TOLIST" or "FIRST_VALUE" or "RANDOM_SAMPLE" or "QUANTILE" or "STDDEV" or "HLL" or "HLL_SUM" =>
                throw RefusedException.Unsupported($"the reducer {function}"),
            _ => throw new RefusedException($"No such reducer: {function}"),
        };
        byte[][] list = reader.List(function);
        int expected = kind == ReducerKind.Count ? 0 : 1;
        if (list.Length != expected) throw new RefusedException($"Bad arguments for {function}: the count must be {expected}");
        byte[] name = reader.Take("AS")
            ? reader.Next("AS")
            : Characters.ToLower([.. Encoding.ASCII.GetBytes("__generated_alias" + function), .. list.SelectMany(WithoutAt)]);
        steps.Add(plan =>
        {
            plan.Stages[^1].Reducers.Add(new Reducer(kind, expected == 0 ? -1 : ColumnOf(plan, plan.Stages[^2], list[0])));
            AddOutput(plan.Stages[^1], name);
        });
    }
}
