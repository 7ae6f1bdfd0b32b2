using Gache.Node.Problems;
using Gache.Node.Scans;
using Gache.Primitives;
using Gache.Server.Http.Parameters;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Server.Http.Many;

/// <summary>The parameters of a request on <c>/keys</c>, from the raw query.</summary>
/// <param name="Prefix">The beginning of the keys, or null if none is given.</param>
/// <param name="From">Where to continue, or null for the first page.</param>
/// <param name="Limit">The most keys of a page.</param>
/// <param name="WithValues">True if values are wanted.</param>
/// <param name="IsDryRun">True if a DELETE only counts the keys.</param>
internal sealed record ManyQuery(byte[]? Prefix, ScanPosition? From, int Limit, bool WithValues, bool IsDryRun)
{
    /// <summary>True if the keys come in byte order over all slots. Only the key of <see cref="From"/> counts then.</summary>
    public bool IsInKeyOrder { get; init; }

    /// <summary>True if the times to live are wanted.</summary>
    public bool WithExpiry { get; init; }

    /// <summary>The owner of the keys.</summary>
    public required Scope Scope { get; init; }

    /// <summary>The number from 0 to 15 of a listing's database.</summary>
    public int Database { get; init; }

    /// <summary>The prefix as the store has it: behind that of the database.</summary>
    public byte[] StoredPrefix => [.. Databases.PrefixOf(Scope.DatabaseOf(Database)), .. Prefix ?? []];

    /// <summary>The beginning of each stored key that cursors leave out.</summary>
    public ReadOnlySpan<byte> Hidden => Scope.IsApplication ? Databases.PrefixOf(Scope.DatabaseOf(Database)) : [];

    /// <summary>Stands for the empty name in a cursor, where no key means the beginning. No client can have this name.</summary>
    private static ReadOnlySpan<byte> EmptyName => ReservedKeys.Prefix;

    /// <summary>Returns the cursor for a position among the stored keys.</summary>
    public string CursorAt(ScanPosition position)
    {
        ReadOnlyMemory<byte> after = position.After;
        if (Scope.IsApplication && !after.IsEmpty)
        {
            Invariant.Holds(after.Span.StartsWith(Hidden), "a scan has stopped at a key of another database");
            after = after.Length == Hidden.Length ? EmptyName.ToArray() : after[Hidden.Length..];
        }

        return IsInKeyOrder ? ScanCursor.EncodeInKeyOrder(after) : ScanCursor.Encode(position with { After = after });
    }

    /// <summary>Reads the query.</summary>
    /// <returns>Null if the query is valid, else the problem, with its text in <paramref name="detail"/>.</returns>
    public static Problem? Parse(ReadOnlySpan<char> raw, Scope scope, bool isDelete, out ManyQuery query, out string detail)
    {
        query = new ManyQuery(null, null, QueryParameters.DefaultLimit, false, false) { Scope = scope };
        var parameters = new QueryReader(raw, isDelete ? HttpMethods.Delete : HttpMethods.Get, "/keys", isDelete ? QueryParameters.OfDeletion : QueryParameters.OfScan);
        bool isCursorInKeyOrder = false;
        while (parameters.Read())
        {
            Parameter parameter = parameters.Parameter;
            if (parameter == QueryParameters.Limit) query = query with { Limit = (int)parameters.Number };
            else if (parameter == QueryParameters.Values) query = query with { WithValues = parameters.IsTrue };
            else if (parameter == QueryParameters.DryRun) query = query with { IsDryRun = parameters.IsTrue };
            else if (parameter == QueryParameters.ListedTtl) query = query with { WithExpiry = parameters.IsTrue };
            else if (parameter == QueryParameters.Order) query = query with { IsInKeyOrder = parameters.Text is QueryParameters.ByKey };
            else if (parameter == QueryParameters.Cursor) isCursorInKeyOrder = TakeCursor(ref parameters, ref query);
            else if (parameter == QueryParameters.Database) query = query with { Database = (int)parameters.Number };
            else query = query with { Prefix = parameters.Bytes };
        }

        if (query.Prefix?.Length > Databases.MaxNameBytes(query.Database))
            parameters.Refuse(ProblemTable.ParameterMalformed,
                $"the prefix exceeds the limit of {Databases.MaxNameBytes(query.Database)} bytes");

        if (parameters.Wrong is null && query.From is not null && isCursorInKeyOrder != query.IsInKeyOrder)
        {
            string origin = isCursorInKeyOrder ? "a listing with order=key" : "a request without order=key";
            parameters.Refuse(ProblemTable.ParameterMalformed,
                $"this cursor is from {origin}. Use the same parameters as in the request that returned the cursor");
        }

        if (parameters.Wrong is null && isDelete && query.Prefix is null or { Length: 0 })
            parameters.Refuse(ProblemTable.PrefixRequired,
                "specify the keys to delete with a non-empty ?prefix=. To count the keys without deleting them, add dry-run=true");
        if (scope.IsApplication && query.From is { After.IsEmpty: false } given)
        {
            byte[] stored = [.. query.Hidden, .. given.After.Span.SequenceEqual(EmptyName) ? [] : given.After.Span];
            query = query with { From = given with { After = stored } };
        }

        detail = parameters.Detail;
        return parameters.Wrong;
    }

    /// <summary>Reads a cursor. Returns true if it is one of a listing in key order.</summary>
    private static bool TakeCursor(ref QueryReader parameters, ref ManyQuery query)
    {
        ScanPosition? inKeyOrder = ScanCursor.Parse(parameters.Bytes, isInKeyOrder: true);
        if ((inKeyOrder ?? ScanCursor.Parse(parameters.Bytes)) is { } from) query = query with { From = from };
        else parameters.RefuseValue(ScanCursor.Words);
        return inKeyOrder is not null;
    }
}
