using System.Diagnostics.CodeAnalysis;
using Gache.Json.Paths;

namespace Gache.Json;

/// <summary>A parsed path in the dialect of RedisJSON 2.8. Any number of threads may use it.</summary>
public sealed class JsonPath
{
    /// <summary>The length of the longest path.</summary>
    public const int MaxBytes = 64 * 1024;

    private readonly Selector[] selectors;

    internal JsonPath(Selector[] selectors, bool isLegacy)
    {
        this.selectors = selectors;
        IsLegacy = isLegacy;
        IsSingular = Array.TrueForAll(selectors, static one => one is ChildSelector);
    }

    /// <summary>The path <c>$</c>.</summary>
    public static JsonPath Root { get; } = new([], isLegacy: false);

    /// <summary>The path <c>.</c>.</summary>
    public static JsonPath LegacyRoot { get; } = new([], isLegacy: true);

    /// <summary>True for the syntax without <c>$</c>. Commands then reply with one value instead of all matches.</summary>
    public bool IsLegacy { get; }

    /// <summary>True if the path names the whole document.</summary>
    public bool IsRoot => selectors.Length == 0;

    /// <summary>True if the path has only single names and indexes, and so at most one match.</summary>
    public bool IsSingular { get; }

    /// <summary>The most arrays and objects that may enclose a match.</summary>
    internal int MaxDepth => Array.Exists(selectors, static one => one is DescentSelector) ? JsonText.MaxDepth : selectors.Length;

    /// <summary>Parses a path such as <c>$.a[0]</c>, <c>.a[0]</c> or <c>a[0]</c>. The error names the position.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, [NotNullWhen(true)] out JsonPath? path, [NotNullWhen(false)] out string? error)
    {
        error = null;
        path = text is [(byte)'$'] ? Root : text is [(byte)'.'] ? LegacyRoot : null;
        return path is not null || PathParser.TryParse(text, out path, out error);
    }

    /// <summary>Parses a path of a schema or a search; null if it is invalid.</summary>
    /// <remarks>
    /// RediSearch reads <c>$name</c> as <c>$.name</c>. For RedisJSON it is the member <c>$name</c>, such as the <c>$type</c> of .NET.
    /// Here it is that member if a document has it, and otherwise <c>name</c>.
    /// </remarks>
    public static JsonPath? ParseForSearch(ReadOnlySpan<byte> text)
    {
        bool lacksDot = text is [(byte)'$', byte first, ..] && char.IsAsciiLetter((char)first);
        if (!TryParse(lacksDot ? text[1..] : text, out JsonPath? path, out _)) return null;
        if (!lacksDot || path.selectors is not [NameSelector { Name: var name }, .. var rest]) return path;
        return new JsonPath([new FallbackNameSelector([.. "\"$"u8, .. name.AsSpan(1)], name), .. rest], path.IsLegacy);
    }

    /// <summary>Returns <see cref="IsLegacy"/> for a text, even an invalid one. A name such as <c>$ref</c> is a legacy path.</summary>
    public static bool HasLegacySyntax(ReadOnlySpan<byte> text) => text is not ([(byte)'$'] or [(byte)'$', (byte)'.' or (byte)'[', ..]);

    /// <summary>Splits a path that ends with one name. The name is a canonical string.</summary>
    public bool TrySplit([NotNullWhen(true)] out JsonPath? parent, out ReadOnlyMemory<byte> name)
    {
        (parent, name) = (null, default);
        if (selectors is [.., NameSelector last]) (parent, name) = (new JsonPath(selectors[..^1], IsLegacy), last.Name);
        return parent is not null;
    }

    /// <summary>Finds the first match in canonical text. It allocates nothing if the path <see cref="IsSingular"/>.</summary>
    public bool TryFindFirst(ReadOnlySpan<byte> document, out JsonMatch match, JsonBudget? budget = null) =>
        Count(document, 0, limit: 1, budget ?? JsonBudget.Unlimited, out match) == 1;

    /// <summary>Finds the only match of a path such as <c>$.name</c> in one of the members that follow an earlier such match.</summary>
    /// <remarks>Most schemas list their fields in the order of their documents. One pass then finds all of them.</remarks>
    /// <param name="document">Canonical text.</param>
    /// <param name="member">The last member that was passed; the default at first. It moves on, also without a match.</param>
    /// <returns>False if the path has another form, or no later member has its name.</returns>
    public bool TryFindMemberAfter(ReadOnlySpan<byte> document, ref JsonMatch member)
    {
        if (selectors is not [NameSelector only] || document[0] != '{') return false;
        while (document[member.End] != '}' && document[member.End + 1] == '"')
        {
            int name = member.End + 1, value = ValueEnds.OfString(document, name) + 1;
            member = new JsonMatch(value, ValueEnds.Of(document, value) - value);
            if (document[name..(value - 1)].SequenceEqual(only.Name)) return true;
        }

        return false;
    }

    /// <summary>Appends all matches in canonical text to a list. They may repeat, and may contain each other.</summary>
    public void Find(ReadOnlySpan<byte> document, List<JsonMatch> matches, JsonBudget? budget = null)
    {
        var search = new Search(document, matches, int.MaxValue, budget ?? JsonBudget.Unlimited);
        search.Visit(selectors, 0);
    }

    /// <summary>Counts the matches up to a limit, starting at the value with this offset.</summary>
    internal int Count(ReadOnlySpan<byte> document, int offset, int limit, JsonBudget budget, out JsonMatch last)
    {
        var search = new Search(document, matches: null, limit, budget);
        search.Visit(selectors, offset);
        last = search.Last;
        return search.Count;
    }
}
