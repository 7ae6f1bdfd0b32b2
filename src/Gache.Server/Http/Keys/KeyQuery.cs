using Gache.Node.Problems;
using Gache.Node.Scans;
using Gache.Replication.Reads;
using Gache.Server.Http.Parameters;
using Gache.Store.Commands;

namespace Gache.Server.Http.Keys;

/// <summary>The parameters of a request on a key, from the raw query.</summary>
/// <param name="Level">The consistency level of a read.</param>
/// <param name="Counter">The counter operation, or null for none.</param>
/// <param name="Ttl">The time to live.</param>
/// <param name="IsTouch">True if the request sets only the time to live, without a value.</param>
/// <param name="Wait">How long the request may wait for its condition; zero does not wait.</param>
/// <param name="MinRevision">The lowest revision that a stale read must see; 0 accepts any.</param>
/// <param name="ReadsValue">True if the answer to a touch contains the value.</param>
internal readonly record struct KeyQuery(
    ReadLevel Level, CounterTerms? Counter = null, Ttl Ttl = default, bool IsTouch = false, TimeSpan Wait = default, ulong MinRevision = 0, bool ReadsValue = false)
{
    /// <summary>The page that <c>format=json</c> asks for; null without that parameter.</summary>
    public ItemQuery? Page { get; init; }

    /// <summary>True if <c>type=json</c> says that the body is a document.</summary>
    public bool IsDocument { get; init; }

    /// <summary>The part of a document that is read; null for a whole value.</summary>
    public byte[]? DocumentPath { get; init; }

    /// <summary>The database of a key that is read.</summary>
    public int Database { get; init; }

    /// <summary>The longest that a request may wait for its condition.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(5);

    private const string Path = "/key/{key}";

    /// <summary>Reads the query of a request with <paramref name="method"/>.</summary>
    /// <returns>Null if the query is valid, else the problem, with its text in <paramref name="detail"/>.</returns>
    public static Problem? Parse(ReadOnlySpan<char> raw, string method, out KeyQuery query, out string detail)
    {
        query = default;
        detail = "";
        if (raw.IsEmpty) return null;

        CounterTerms counter = new(0);
        (int limit, ItemCursor? from) = (QueryParameters.DefaultLimit, null);
        var parameters = new QueryReader(raw, method, Path, QueryParameters.OfKey(method));
        while (parameters.Read())
        {
            Parameter parameter = parameters.Parameter;
            if (parameter == QueryParameters.Level) query = query with { Level = parameters.Text.SequenceEqual(QueryParameters.Stale) ? ReadLevel.Stale : ReadLevel.Linearizable };
            else if (parameter == QueryParameters.MinRevision) query = query with { MinRevision = (ulong)parameters.Number };
            else if (parameter == QueryParameters.Add) counter = counter with { Delta = (long)parameters.Number };
            else if (parameter == QueryParameters.Min) counter = counter with { Min = (long)parameters.Number };
            else if (parameter == QueryParameters.Max) counter = counter with { Max = (long)parameters.Number };
            else if (parameter == QueryParameters.Value) query = query with { ReadsValue = parameters.IsTrue };
            else if (parameter == QueryParameters.Database) query = query with { Database = (int)parameters.Number };
            else if (parameter == QueryParameters.Type) query = query with { IsDocument = true };
            else if (parameter == QueryParameters.DocumentPath) query = query with { DocumentPath = parameters.Bytes };
            else if (parameter == QueryParameters.ItemLimit) limit = (int)parameters.Number;
            else if (parameter == QueryParameters.ItemCursor) from = TakeCursor(ref parameters);
            else if (parameter != QueryParameters.Format) TakeTime(ref parameters, ref query);
        }

        if (parameters.Wrong is null) CheckTogether(ref parameters, query, counter);
        if (parameters.Has(QueryParameters.Add)) query = query with { Counter = counter };
        if (parameters.Has(QueryParameters.Format)) query = query with { Page = new ItemQuery(limit, from) };
        detail = parameters.Detail;
        return parameters.Wrong;
    }

    private static ItemCursor? TakeCursor(ref QueryReader parameters)
    {
        ItemCursor? cursor = ItemCursor.Parse(parameters.Text.ToString());
        if (cursor is null) parameters.RefuseValue("the cursor must be the value of \"next\" from the previous page");
        return cursor;
    }

    private static void TakeTime(ref QueryReader parameters, ref KeyQuery query)
    {
        bool isTtl = parameters.Parameter == QueryParameters.Ttl;
        bool isTime = Ttl.TryParse(parameters.Text, mayKeep: isTtl, out Ttl time);
        if (isTtl || parameters.Parameter == QueryParameters.Touch)
        {
            if (isTime) query = query with { Ttl = time, IsTouch = !isTtl };
            else parameters.RefuseValue(Ttl.Words);
        }
        else if (isTime && time.Milliseconds <= LongestWait.TotalMilliseconds)
        {
            query = query with { Wait = TimeSpan.FromMilliseconds(time.Milliseconds) };
        }
        else
        {
            parameters.RefuseValue("the parameter 'wait' must be from 1 ms to 5 minutes. "
                + "Write a number of seconds, or a duration such as 1500ms, 30s or 5m");
        }
    }

    /// <summary>Refuses parameters that cannot be combined.</summary>
    private static void CheckTogether(ref QueryReader parameters, in KeyQuery query, in CounterTerms counter)
    {
        bool isAddition = parameters.Has(QueryParameters.Add);
        bool isPage = parameters.Has(QueryParameters.Format);
        if (!isPage && (parameters.Has(QueryParameters.ItemLimit) || parameters.Has(QueryParameters.ItemCursor)))
            parameters.Refuse(ProblemTable.ParameterMalformed, "the parameters 'limit' and 'cursor' need format=json");
        else if (isPage && (parameters.Has(QueryParameters.MinRevision) || parameters.Has(QueryParameters.WaitForChange)))
            parameters.Refuse(ProblemTable.ParameterMalformed,
                "format=json cannot be combined with the parameters 'wait' and 'min-revision'");
        else if (isPage && query.DocumentPath is not null)
            parameters.Refuse(ProblemTable.ParameterMalformed, "the parameter 'path' cannot be combined with format=json");
        else if (query.IsDocument && (isAddition || query.IsTouch || query.Wait > TimeSpan.Zero))
            parameters.Refuse(ProblemTable.ParameterMalformed, "type=json cannot be combined with 'add', 'touch' or 'wait'");
        else if (parameters.Has(QueryParameters.MinRevision) && query.Level != ReadLevel.Stale)
            parameters.Refuse(ProblemTable.ParameterMalformed,
                "min-revision needs level=stale. A linearizable read already sees all acknowledged writes");
        else if ((parameters.Has(QueryParameters.Min) || parameters.Has(QueryParameters.Max)) && (!isAddition || counter.Min > counter.Max))
            parameters.Refuse(ProblemTable.ParameterMalformed,
                "the parameters 'min' and 'max' can be used only with 'add', and 'min' must not be greater than 'max'");
        else if (parameters.Has(QueryParameters.Touch) && (isAddition || parameters.Has(QueryParameters.Ttl)))
            parameters.Refuse(ProblemTable.ParameterMalformed,
                "the parameter 'touch' cannot be combined with 'ttl' or 'add'. Give the new TTL as the value of 'touch'");
        else if (parameters.Has(QueryParameters.Value) && !query.IsTouch)
            parameters.Refuse(ProblemTable.ParameterMalformed,
                "value=true can be used only with 'touch', to return the key's value. To set a key, send the value as the body");
    }
}
