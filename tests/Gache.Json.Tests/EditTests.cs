using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using Gache.Json.Edits;
using Xunit;
using static Gache.Json.Tests.Samples;

namespace Gache.Json.Tests;

/// <summary>Splices give the text that the same edit of a tree gives.</summary>
public sealed class EditTests
{
    [Fact]
    public void A_merge_follows_RFC_7396()
    {
        var random = new Random(1);
        for (int i = 0; i < 2_000; i++)
        {
            (string target, string patch) = (Value(random, 1 + (i % 3)), Value(random, 1 + (i % 3)));
            Assert.Equal(TextOf(Merge(JsonNode.Parse(target), JsonNode.Parse(patch))), Change(target, "$", new MergeEdit(Bytes(patch))));
        }

        static JsonNode? Merge(JsonNode? target, JsonNode? patch)
        {
            if (patch is not JsonObject members) return patch?.DeepClone();
            JsonObject result = target?.DeepClone() as JsonObject ?? [];
            foreach ((string name, JsonNode? value) in members)
            {
                if (value is null) result.Remove(name);
                else result[name] = Merge(result[name], value);
            }

            return result;
        }
    }

    [Fact]
    public void Edits_of_nested_matches_equal_those_of_a_tree()
    {
        (string Path, JsonEdit Edit, Action<JsonNode> OfTree)[] cases =
        [
            ("$..*", new InsertEdit(0, Bytes("8"), 1), static node => (node as JsonArray)?.Insert(0, 8)),
            ("$..*", new InsertEdit(null, Bytes("8"), 1), static node => (node as JsonArray)?.Add(8)),
            ("$..*", new PopEdit(0), static node => Remove(node, 0, 1)),
            ("$..*", new TrimEdit(2, -1), static node => Remove(node, 0, 2)),
            ("$..*", new TrimEdit(0, 1), static node => Remove(node, 2, 9)),
            ("$..*[1,0,1]", new RemoveEdit(), static node => Remove(node, 0, 2)),
            ("$..*[1:]", new RemoveEdit(), static node => Remove(node, 1, 9)),
            ("$..['q\":','\\\\','']", new RemoveEdit(), static node =>
                Array.ForEach(["q\":", "\\", ""], name => (node as JsonObject)?.Remove(name))),
            ("$..*", new AddMemberEdit(Bytes("\"a\""), Bytes("8")), static node => (node as JsonObject)?.TryAdd("a", 8)),
        ];
        var random = new Random(2);
        for (int i = 0; i < 2_000; i++)
        {
            (string path, JsonEdit edit, Action<JsonNode> ofTree) = cases[i % cases.Length];
            string text = $"[{Value(random)}]";
            JsonNode tree = JsonNode.Parse(text)!;
            Below(tree).ToList().ForEach(ofTree);
            Assert.Equal(TextOf(tree), Change(text, path, edit));
        }

        static void Remove(JsonNode node, int first, int count)
        {
            while (count-- > 0 && node is JsonArray array && first < array.Count) array.RemoveAt(first);
        }

        static IEnumerable<JsonNode> Below(JsonNode node) =>
            ((node as JsonObject)?.Select(static one => one.Value) ?? node as JsonArray ?? []).OfType<JsonNode>()
                .SelectMany(static child => Below(child).Prepend(child));
    }

    [Theory]
    [InlineData("[9,9007199254740992]", Arithmetic.Add, "1", "[11,9007199254740993]")]
    [InlineData("[1,0.5]", Arithmetic.Multiply, "2.0", "[4.0,1.0]")]
    [InlineData("[-1,0]", Arithmetic.Power, "9999999999", "[-1,0]")]
    [InlineData("[null,2]", Arithmetic.Power, "-1", "[null,0.5]")]
    [InlineData("[1,2]", Arithmetic.Power, "63", "Overflow")]
    [InlineData("[1,9223372036854775807]", Arithmetic.Add, "1", "Overflow")]
    [InlineData("[1e200]", Arithmetic.Multiply, "1e100", "Overflow")]
    [InlineData("[1]", Arithmetic.Add, "true", "NoNumber")]
    public void A_number_is_changed_as_often_as_it_matches(string text, Arithmetic operation, string operand, string expected) =>
        Assert.Equal(expected, Change(text, "$[0,1,0]", new NumberEdit(operation, Bytes(operand))));

    private static string TextOf(JsonNode? tree) => Canonical(tree?.ToJsonString() ?? "null");

    private static string Change(string document, string path, JsonEdit edit)
    {
        ReadOnlySpan<byte> text = Bytes(document);
        var change = new JsonChange(text, PathOf(path), edit, maxBytes: 1 << 20, JsonBudget.Unlimited);
        foreach (JsonSplices round in change.Rounds)
        {
            var next = new ArrayBufferWriter<byte>();
            round.Apply(text, next);
            text = next.WrittenSpan;
        }

        return change.Failure?.ToString() ?? Encoding.UTF8.GetString(text);
    }
}
