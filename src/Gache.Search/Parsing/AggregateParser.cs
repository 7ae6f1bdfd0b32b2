using Gache.Search.Cursors;
using Gache.Search.Expressions;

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

    /// <summary>The stage of the last SORTBY or LIMIT since the last GROUPBY.</summary>
    private Stage? arranged;
    private int expressionTokens;
    private long seed;
    private bool keepsKeys;
    private byte[][]? pageKeys;

    public Plan Parse()
    {
        while (reader.HasMore) ReadOption(reader.Keyword("FT.AGGREGATE"));
        Limits.Check(steps.Count, MaxSteps, "steps");
        ParsedQuery query = QueryParser.Parse(args[2], options);
        if (pageKeys is not null) query = query with { Filter = new AndCondition([query.Filter, new KeysCondition(pageKeys)]) };
        var plan = new Plan(index, query) { ShowsAllMatches = options.ShowsAllMatches };
        plan.ShowDistances();
        foreach (Action<Plan> step in steps) step(plan);
        if (plan.Query.Knn is not null && plan.First.Order is []) plan.First.Order = [new SortKey(Plan.KnnColumn, IsDescending: false)];
        options.SetScorer(plan);
        if ((keepsKeys || pageKeys is not null) && !plan.CanKeepKeys) throw reader.Unknown();

        // The pages name the index itself, because an alias may move.
        if (keepsKeys) plan.KeepOnlyKeys([args[0], index.Name, .. args.Skip(2).SkipLast(1)]);
        else if (pageKeys is not null) plan.LoadPageOf(pageKeys);
        return plan;
    }

    /// <summary>Returns the column of a property. The first stage loads a field of the schema when it is needed.</summary>
    private static int ColumnOf(Plan plan, Stage stage, byte[] property)
    {
        byte[] name = property is [(byte)'@', ..] ? property[1..] : property;
        if (stage.Find(name) is >= 0 and int found) return found;
        return stage.Columns == plan.First.Columns ? stage.Add(plan.Implied(name)) : throw Plan.UnknownProperty(name);
    }

    private static void Load(Plan plan, byte[][]? list)
    {
        if (plan.Stages[^1].Columns != plan.First.Columns)
        {
            throw new RefusedException("LOAD cannot be applied after projectors or reducers");
        }

        if (list is null) plan.First.HasContent = true;
        else plan.Load(list, "LOAD");
    }

    private void Group(Plan plan, byte[][] properties)
    {
        var stage = new Stage { IsGrouping = true };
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
        arranged = null;
    }

    private static void AddOutput(Stage stage, byte[] name)
    {
        if (stage.Find(name) >= 0) throw new RefusedException($"Property `{RefusedException.Show(name)}` specified more than once");
        stage.Add(new Column(name, ColumnSource.Computed));
    }

    /// <summary>Adds an APPLY, or without a name a FILTER.</summary>
    private void Compute(Plan plan, byte[] text, byte[]? name)
    {
        // A step after a KNN or a page must see only the rows that remain of all shards, so it begins a stage at the merge.
        Stage stage = plan.Stages[^1];
        if (stage == arranged || (stage == plan.First && plan.Query.Knn is not null))
        {
            stage = new Stage { Columns = stage.Columns };
            plan.Stages.Add(stage);
        }

        var parser = new ExpressionParser(text, operand => Use(operand, ColumnFor), UseTerms);
        Expression expression = parser.Parse();
        Limits.Check(expressionTokens += parser.Tokens, Limits.ExpressionTokens, "tokens in expressions");
        int? target = name is null ? null : Use(name, static name => new Column(name, ColumnSource.Computed));
        if (target is int column) stage.Columns[column] = stage.Columns[column] with { IsApplied = true };
        stage.Steps.Add(new Step(expression, target, parser.Work));

        Column ColumnFor(byte[] operand) => stage.Columns == plan.First.Columns ? plan.Operand(operand) : throw Plan.NotInPipeline(operand);

        // A group has no words. Nothing fills the column of its stage, so the value is missing.
        int UseTerms()
        {
            int used = stage.Columns.FindIndex(static column => column.Source == ColumnSource.MatchedTerms);
            if (used < 0) used = stage.Add(new Column([], ColumnSource.MatchedTerms) { IsShown = false });
            stage.StepColumns.Add(used);
            return used;
        }

        int Use(byte[] property, Func<byte[], Column> create)
        {
            int used = stage.Find(property) is >= 0 and int found ? found : stage.Add(create(property));
            stage.StepColumns.Add(used);
            return used;
        }
    }

    /// <summary>As in RediSearch, a SORTBY and a LIMIT form one step, which runs at the place of the earlier one.</summary>
    private void Sort(Plan plan, byte[][] list, long max)
    {
        Stage stage = arranged = arranged is { Order: [] } ? arranged : plan.Stages[^1];
        Step[] laterSteps = [.. plan.Stages.Skip(plan.Stages.IndexOf(stage) + 1).SelectMany(static later => later.Steps)];
        if (stage.Order is not []) throw new RefusedException("Multiple SORTBY steps are not allowed");
        for (var keys = new ArgumentReader(list); keys.HasMore;)
        {
            byte[] property = keys.Next("SORTBY");
            if (property is not [(byte)'@', ..])
            {
                throw new RefusedException($"MISSING ASC or DESC after sort field ({RefusedException.Show(property)})");
            }

            bool isDescending = !keys.Take("ASC") && keys.Take("DESC");
            int column = ColumnOf(plan, stage, property);
            if (Array.Exists(laterSteps, step => step.Target == column))
            {
                throw new RefusedException($"Property `{RefusedException.Show(property)}` is computed after LIMIT: put LIMIT after SORTBY");
            }

            stage.Order = [.. stage.Order, new SortKey(column, isDescending)];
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
                steps.Add(plan => (arranged ??= plan.Stages[^1]).Page = page);
                break;
            case "APPLY" or "FILTER":
                byte[] text = reader.Next(option);
                byte[]? name = option == "FILTER" ? null : reader.Take("AS") ? reader.Next("AS") : text;
                steps.Add(plan => Compute(plan, text, name));
                break;
            case "WITHCURSOR":
                var cursor = CursorOptions.Read(reader);
                steps.Add(plan => plan.Cursor = cursor);
                break;
            case IndexQuery.SeedOption:
                seed = reader.Count(option);
                break;
            case KeyCursor.KeysOption when !reader.HasMore:
                keepsKeys = true;
                break;
            case KeyCursor.PageOption:
                pageKeys = reader.List(option);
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
        var reducer = new ReducerParser(reader);
        steps.Add(plan =>
        {
            plan.Stages[^1].Reducers.Add(reducer.Parse(plan, property => ColumnOf(plan, plan.Stages[^2], property), seed));
            AddOutput(plan.Stages[^1], reducer.Name);
        });
    }
}
