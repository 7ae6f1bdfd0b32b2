using Gache.Store.Commands;
using Microsoft.Extensions.Primitives;

namespace Gache.Server.Http.Keys;

/// <summary>The conditions of a request, from <c>If-Match</c> and <c>If-None-Match</c> (RFC 9110, 13.1).</summary>
internal static class ConditionHeaders
{
    /// <summary>The error text for a malformed condition.</summary>
    public static readonly string Words =
        $"If-Match and If-None-Match must be * or a list of at most {Condition.MaxRevisions} revisions, such as \"17\". "
        + "A revision is the ETag of an earlier response";

    /// <summary>Reads the conditions of a write.</summary>
    /// <param name="headers">The request's headers.</param>
    /// <param name="condition">The conditions, or null if there are none.</param>
    /// <returns>False if a header is malformed.</returns>
    public static bool TryParse(IHeaderDictionary headers, out Condition? condition) => TryParse(headers.IfMatch, headers.IfNoneMatch, out condition);

    /// <summary>Reads the conditions of a write from the values of the two headers, or from fields of a batch line that replace them.</summary>
    /// <param name="match">If-Match.</param>
    /// <param name="noneMatch">If-None-Match.</param>
    /// <param name="condition">The conditions, or null if there are none.</param>
    /// <returns>False if a value is malformed.</returns>
    public static bool TryParse(StringValues match, StringValues noneMatch, out Condition? condition)
    {
        condition = null;
        if (match.Count == 0 && noneMatch.Count == 0) return true;

        bool mustExist = EntityTags.IsAny(match);
        bool mustNotExist = EntityTags.IsAny(noneMatch);
        ReadOnlyMemory<ulong>? anyOf = null;
        ReadOnlyMemory<ulong>? noneOf = null;
        if (match.Count > 0 && !mustExist && (anyOf = EntityTags.Revisions(match, countsWeak: false)) is null) return false;
        if (noneMatch.Count > 0 && !mustNotExist && (noneOf = EntityTags.Revisions(noneMatch, countsWeak: true)) is null) return false;
        condition = new Condition { MustExist = mustExist, MustNotExist = mustNotExist, AnyOf = anyOf, NoneOf = noneOf };
        return true;
    }
}
