using System.Diagnostics.CodeAnalysis;
using System.Text;
using Gache.Json;

namespace Gache.Commands.Types.Documents;

/// <summary>The path of a command. It may be invalid, because RedisJSON reports that only in some cases.</summary>
internal readonly ref struct PathArgument
{
    private const int WorkOfByte = 128;

    private readonly ReadOnlySpan<byte> text;
    private readonly string? error;

    /// <summary>Parses an argument. An index behind the last one stands for the legacy root.</summary>
    public PathArgument(CommandContext context, scoped in RespArgs args, int index)
    {
        text = index < args.Count ? args.Span(index) : "."u8;
        context.Keys.Spend(WorkOfByte * Math.Min(text.Length, JsonPath.MaxBytes));
        Parsed = JsonPath.TryParse(text, out JsonPath? path, out error) ? path : null;
    }

    /// <summary>The path; null if it is invalid.</summary>
    public JsonPath? Parsed { get; }

    /// <inheritdoc cref="JsonPath.IsLegacy"/>
    public bool IsLegacy => JsonPath.HasLegacySyntax(text);

    /// <summary>Returns the path, or writes why it is invalid.</summary>
    public bool TryGet(CommandContext context, [NotNullWhen(true)] out JsonPath? path) =>
        (path = Parsed) is not null || context.Fail($"ERR {error}");

    /// <summary>Returns all matches, or only the first one. An invalid path has none.</summary>
    public List<JsonMatch> Find(CommandContext context, ReadOnlySpan<byte> document, bool onlyFirst)
    {
        List<JsonMatch> matches = [];
        if (!onlyFirst) Parsed?.Find(document, matches, context.Budget);
        else if (Parsed is not null && Parsed.TryFindFirst(document, out JsonMatch first, context.Budget)) matches.Add(first);
        return matches;
    }

    /// <summary>Returns the error for a legacy path without a match. RedisJSON quotes it with a <c>$</c>.</summary>
    public string Missing()
    {
        string given = Encoding.UTF8.GetString(text);
        return $"ERR Path '${(given == "." ? "" : given.StartsWith('.') ? given : "." + given)}' does not exist";
    }
}
