using Gache.Server.Http.Parameters;

namespace Gache.Server.Http.Docs;

/// <summary>Describes how answers show hashes, lists, sets, sorted sets and streams.</summary>
internal static class CollectionFields
{
    private const string Bytes = "string|object";

    private static readonly string[] Types = ["hash", "list", "set", "zset", "stream", "string"];
    private static readonly Field Name = new("field", Bytes, "hash: the field");
    private static readonly Field Value = new("value", Bytes, "hash, list, string: the value");

    /// <summary>The fields that a key with a collection has in addition.</summary>
    public static IReadOnlyList<Field> Size { get; } =
    [
        new("type", "string", "the type of a collection; \"string\" only if a large string lacks its value") { Choices = Types },
        new("count", "integer", "the number of a collection's items, or of that string's bytes"),
    ];

    /// <summary>The answer to <c>format=json</c>.</summary>
    public static Content Page { get; } = new(
        Headers.Json.ToString(),
        "with format=json: a page of items; bytes that are not UTF-8 are {\"base64\":\"…\"}",
        new("key", Bytes, "the key") { IsRequired = true },
        new("type", "string", "its type; a string has one item") { IsRequired = true, Choices = Types },
        new("count", "integer", "the number of all its items") { IsRequired = true },
        new("items", "array", "the items of this page")
        {
            IsRequired = true,
            Item = new("", "object", "an item")
            {
                Fields =
                [
                    Name, Value, new("member", Bytes, "set, zset: the member"),
                    new("score", "number|integer|string", "zset: the score, or \"inf\" or \"-inf\""),
                    new("id", "string", "stream: the id of the entry"),
                    new("fields", "array", "stream: its fields") { Item = new("", "object", "a field") { Fields = [Name, Value] } },
                ],
            },
        },
        new("next", "string", "the cursor of the next page; absent on the last"));
}
