using Gache.Commands.Types;
using Gache.Server.Http.Parameters;

namespace Gache.Server.Http.Docs;

/// <summary>Describes how answers show hashes, lists, sets, sorted sets and streams.</summary>
internal static class CollectionFields
{
    private const string Bytes = "string|object";

    private static readonly string[] Types =
        [.. DataType.All.OrderBy(static type => type.Shape == ItemShape.Whole).Select(static type => type.Name)];

    private static readonly Field Name = new("field", Bytes, "for a hash: the field name");
    private static readonly Field Value = new("value", Bytes, "for a hash, list, string or document: the value");

    /// <summary>The fields that a key with a collection has in addition.</summary>
    public static IReadOnlyList<Field> Size { get; } =
    [
        new("type", "string", "the type of the collection, or \"string\" for a string that is too large to include") { Choices = Types },
        new("count", "integer", "the number of items in the collection, or the length of a document or a large string in bytes"),
    ];

    /// <summary>The answer to <c>format=json</c>.</summary>
    public static Content Page { get; } = new(
        Headers.Json.ToString(),
        "with format=json: a page of items. Bytes that are not UTF-8 are encoded as {\"base64\":\"…\"}",
        new("key", Bytes, "the key") { IsRequired = true },
        new("type", "string", "the key's type. A string is returned as a single item") { IsRequired = true, Choices = Types },
        new("count", "integer", "the total number of items in the key") { IsRequired = true },
        new("items", "array", "the items of this page")
        {
            IsRequired = true,
            Item = new("", "object", "an item")
            {
                Fields =
                [
                    Name, Value, new("member", Bytes, "for a set or sorted set: the member"),
                    new("score", "number|integer|string", "for a sorted set: the score, or \"inf\" or \"-inf\""),
                    new("id", "string", "for a stream: the entry's id"),
                    new("fields", "array",
                        "for a stream: the entry's fields") { Item = new("", "object", "a field") { Fields = [Name, Value] } },
                ],
            },
        },
        new("next", "string", "the cursor for the next page; absent on the last page"))
    {
        MayBeDocument = true,
    };
}
