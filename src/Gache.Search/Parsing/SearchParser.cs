using Gache.Search.Schema;

namespace Gache.Search.Parsing;

/// <summary>Parses the arguments of FT.SEARCH.</summary>
internal sealed class SearchParser(IndexDefinition index, IReadOnlyList<byte[]> args)
{
    private readonly ArgumentReader reader = new(args, 3);
    private readonly QueryOptions options = new(index);
    private readonly List<Condition> filters = [];
    private Page page = Page.Default;
    private List<byte[]>? returned;
    private Markup? markup;
    private byte[]? sortBy;
    private bool isDescending;
    private bool hasContent = true;
    private bool hasScores;
    private bool hasSortKeys;

    public Plan Parse()
    {
        while (reader.HasMore) ReadOption(reader.Keyword("FT.SEARCH"));
        ParsedQuery query = QueryParser.Parse(args[2], options);
        if (filters.Count > 0) query = query with { Filter = new AndCondition([query.Filter, .. filters]) };
        var plan = new Plan(index, query)
        {
            ShowsKeys = true,
            ShowsFields = hasContent && returned is not [],
            ShowsAllMatches = options.ShowsAllMatches,
        };
        Stage stage = plan.First;
        stage.Page = page;
        stage.HasContent = plan.ShowsFields && returned is null;
        if (stage.HasContent) plan.ShowDistances();
        else if (plan.ShowsFields) plan.Load([.. returned!], "RETURN");
        if (hasScores) plan.ScoreColumn = AddScore(stage);

        if (sortBy is not null)
        {
            Column column = plan.Implied(sortBy) with { IsShown = stage.HasContent && stage.Find(sortBy) < 0 };
            stage.Order = [new SortKey(stage.Add(column), isDescending)];
            stage.ReversesTies = isDescending;
        }
        else if (query.Knn is not null)
        {
            stage.Order = [new SortKey(Plan.KnnColumn, IsDescending: false)];
        }
        else if (query.HasText)
        {
            stage.Order = [new SortKey(plan.ScoreColumn ?? AddScore(stage), IsDescending: true)];
        }

        if (hasSortKeys) plan.SortKeyColumn = sortBy is null ? -1 : stage.Order[0].Column;
        options.SetScorer(plan);
        if (plan.ShowsFields) plan.Markup = markup?.CheckedFor(plan, hasReturn: returned is not null);
        return plan;
    }

    private static int AddScore(Stage stage) => stage.Add(new Column([], ColumnSource.Score) { IsShown = false });

    private void ReadOption(string option)
    {
        switch (option)
        {
            case "NOCONTENT":
                hasContent = false;
                break;
            case "WITHSCORES":
                hasScores = true;
                break;
            case "WITHSORTKEYS":
                hasSortKeys = true;
                break;
            case "LIMIT":
                page = Page.Read(reader);
                break;
            case "RETURN":
                returned ??= [];
                returned.AddRange(reader.List(option));
                break;
            case "SORTBY":
                if (sortBy is not null) throw new RefusedException("Multiple SORTBY steps are not allowed");
                sortBy = reader.Next(option);
                isDescending = !reader.Take("ASC") && reader.Take("DESC");
                break;
            case "HIGHLIGHT":
                (markup ??= new Markup(index)).ReadHighlight(reader);
                break;
            case "SUMMARIZE":
                (markup ??= new Markup(index)).ReadSummarize(reader);
                break;
            case "INKEYS":
                filters.Add(new KeysCondition(reader.List(option)));
                break;
            case "FILTER":
                filters.Add(NumberCondition.Of(ReadField(), Bound.Parse(reader.Next(option)), Bound.Parse(reader.Next(option))));
                break;
            case "GEOFILTER":
                filters.Add(CircleCondition.Of(ReadField(), ReadNumber(), ReadNumber(), ReadNumber(), reader.Next(option)));
                break;
            default:
                options.Read(option, reader);
                break;
        }

        Field? ReadField() => index.FieldNamed(reader.Next(option));

        double ReadNumber() => reader.Number(option);
    }
}
