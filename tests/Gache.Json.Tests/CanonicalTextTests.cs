using System.Globalization;
using System.Text;
using System.Text.Json;
using Xunit;
using static Gache.Json.Tests.Samples;

namespace Gache.Json.Tests;

/// <summary>Input becomes the text that RedisJSON prints, or an error with its position.</summary>
public sealed class CanonicalTextTests
{
    [Theory]
    [InlineData("\uFEFF {\r\n\t\"b\" : [ 1 , { } ] , \"a\":null } ", """{"b":[1,{}],"a":null}""")]
    [InlineData("""{"a":1,"b":{"c":1,"c":2},"\u0061":3}""", """{"a":3,"b":{"c":2}}""")]
    [InlineData("""["\ud83d\uDE42\/\u00e9\u000A\u001F\u0022"]""", """["🙂/é\n\u001f\""]""")]
    [InlineData("[1.0,1.50,1E2,-0,0e5,0.00001,0.000001,1e15,1e16]", "[1.0,1.5,100.0,-0.0,0.0,0.00001,1e-6,1000000000000000.0,1e16]")]
    [InlineData("[-9223372036854775808,18446744073709551615]", "[-9223372036854775808,18446744073709551615]")]
    [InlineData("18446744073709551616", "1.8446744073709552e19")]
    [InlineData("", "expected value at line 1 column 1")]
    [InlineData("[1,\n 2 3]", "expected `,` or `]` at line 2 column 4")]
    [InlineData("{'a':1}", "key must be a string at line 1 column 2")]
    [InlineData("\"\\ud83d\"", "invalid escape at line 1 column 2")]
    [InlineData("1e999", "number out of range at line 1 column 6")]
    [InlineData("1 2", "trailing characters at line 1 column 3")]
    public void Input_has_one_text_or_error(string input, string expected) => Assert.Equal(expected, Canonical(input));

    [Fact]
    public void A_text_has_at_most_128_levels()
    {
        string deepest = new string('[', 128) + new string(']', 128);
        Assert.Equal(deepest, Canonical(deepest));
        Assert.EndsWith("128 levels at line 1 column 129", Canonical($"[{deepest}]"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_repeated_name_is_found_among_thousands()
    {
        string members = string.Concat(Enumerable.Range(0, 3_000).Select(static i => $"\"{i}\":0,"));
        Assert.Equal($"{{{members}\"a\":2}}", Canonical($"{{{members}\"a\":1,\"a\":2}}"));
    }

    [Fact]
    public void A_double_keeps_its_value_and_has_one_text()
    {
        var random = new Random(1);
        for (int i = 0; i < 10_000; i++)
        {
            double number = i % 2 == 0
                ? BitConverter.Int64BitsToDouble(random.NextInt64(0x7FF0L << 48))
                : random.Next(-99_999, 99_999) / Math.Pow(10, random.Next(12));
            string text = Canonical(number.ToString("E17", CultureInfo.InvariantCulture));
            Assert.Equal((number, text), (JsonText.NumberOf(Bytes(text)), Canonical(text)));
            if (i % 2 == 1) Assert.Equal(text, Canonical(number.ToString("0.0###########", CultureInfo.InvariantCulture)));
        }
    }

    [Fact]
    public void Damaged_text_is_taken_exactly_if_the_class_library_takes_it()
    {
        var random = new Random(2);
        byte[] damage = [.. "[]{}\",:\\u0e.-+ \n\0"u8, 0xFF];
        for (int i = 0; i < 3_000; i++)
        {
            byte[] input = Bytes(Value(random, 3));
            input[random.Next(input.Length)] = random.Pick(damage);
            if (i % 10 == 0) input = input[..random.Next(input.Length)];
            bool isValid = JsonText.TryCanonicalize(input, out ReadOnlySpan<byte> text, out _);
            Assert.True(isValid == IsValid(input), Encoding.UTF8.GetString(input));
            Assert.True(!isValid || IsValid(text), Encoding.UTF8.GetString(input));
        }
    }

    [Fact]
    public void Another_spelling_gives_the_same_text()
    {
        var random = new Random(3);
        var indented = new JsonSerializerOptions { WriteIndented = true }; // it also escapes all characters beyond ASCII
        Assert.All(Enumerable.Range(0, 500).Select(_ => Value(random)), text =>
            Assert.Equal(text, Canonical(System.Text.Json.Nodes.JsonNode.Parse(text)!.ToJsonString(indented))));
    }

    private static bool IsValid(ReadOnlySpan<byte> input)
    {
        try
        {
            for (var reader = new Utf8JsonReader(input); reader.Read();)
            {
                if (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName) reader.GetString();
                if (reader.TokenType == JsonTokenType.Number && !double.IsFinite(reader.GetDouble())) return false;
            }

            return true;
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            return false;
        }
    }
}
