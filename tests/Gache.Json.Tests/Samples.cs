using System.Text;
using Xunit;

namespace Gache.Json.Tests;

/// <summary>Makes random JSON, whose strings are full of brackets, quotes and escapes.</summary>
internal static class Samples
{
    private static readonly string[] Names = ["a", "b", "c", "", "q\\\":", "\\\\", "é"];
    private static readonly string[] Pieces = ["x", "[", "}", ",", ":", "\\\"", "\\\\", "\\n", "\\u0001", "🙂", "sixteen plain bytes"];
    private static readonly string[] Scalars = ["null", "true", "false", "0", "7", "-12", "2.5", "1.0", "1e30", "9007199254740993"];

    public static T Pick<T>(this Random random, params T[] choices) => choices[random.Next(choices.Length)];

    /// <summary>Returns canonical text.</summary>
    public static string Value(Random random, int depth = 4) => random.Next(depth > 2 ? 2 : 0, depth > 0 ? 4 : 2) switch
    {
        0 => random.Pick(Scalars),
        1 => $"\"{string.Concat(random.GetItems(Pieces, random.Next(5)))}\"",
        2 => $"[{string.Join(',', Enumerable.Range(0, random.Next(5)).Select(_ => Value(random, depth - 1)))}]",
        _ => $"{{{string.Join(',', random.GetItems(Names, random.Next(6)).Distinct().Select(one => Member(random, one, depth)))}}}",
    };

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>Returns the canonical text, or the error.</summary>
    public static string Canonical(string input) =>
        JsonText.TryCanonicalize(Bytes(input), out ReadOnlySpan<byte> text, out string? error) ? Encoding.UTF8.GetString(text) : error;

    public static JsonPath PathOf(string text)
    {
        Assert.True(JsonPath.TryParse(Bytes(text), out JsonPath? path, out string? error), error);
        return path;
    }

    public static string[] Find(string document, string path, JsonBudget? budget = null)
    {
        (byte[] text, List<JsonMatch> matches) = (Bytes(document), []);
        PathOf(path).Find(text, matches, budget);
        return [.. matches.Select(match => Encoding.UTF8.GetString(match.In(text)))];
    }

    private static string Member(Random random, string name, int depth) => $"\"{name}\":{Value(random, depth - 1)}";
}
