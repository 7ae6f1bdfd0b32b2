using System.Runtime.InteropServices;
using Gache.Json;

namespace Gache.Search.Indexing;

/// <summary>Evaluates JSONPaths with a bound on their work. The bound depends only on the document, so all replicas agree.</summary>
internal sealed class PathFinder : JsonBudget
{
    private const int MaxPasses = 256;
    private const int FreeBytes = 1024 * 1024;
    private const int MaxKeptMatches = 4096;

    private List<JsonMatch> found = [];
    private long remainingBytes;

    /// <summary>Gets or sets the work that the caller still allows, for all paths together. It is negative once that is used up.</summary>
    public long WorkLeft { get; set; } = long.MaxValue;

    /// <summary>Finds the matches, which are valid until the next call. Returns false if that takes too much work.</summary>
    public bool TryFind(JsonPath path, ReadOnlySpan<byte> json, out ReadOnlySpan<JsonMatch> matches)
    {
        found.Clear();
        remainingBytes = FreeBytes + ((long)json.Length * MaxPasses);
        if (!path.IsSingular) path.Find(json, found, this);
        else if (path.TryFindFirst(json, out JsonMatch match, this)) found.Add(match);
        matches = CollectionsMarshal.AsSpan(found);
        if (found.Count > MaxKeptMatches) found = [];
        return remainingBytes >= 0;
    }

    public override bool TrySpend(long bytes)
    {
        WorkLeft -= bytes;
        remainingBytes = found.Count > Limits.Rows || WorkLeft < 0 ? -1 : remainingBytes - bytes;
        return remainingBytes >= 0;
    }
}
