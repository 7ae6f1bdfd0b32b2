using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Gache.Commands.Types;
using Gache.Store;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>One of gache's JSON lines. docs/moving.md describes the format.</summary>
/// <param name="Key">The key, with the items of this line.</param>
/// <param name="Part">The number of the line among those of its key, from 1.</param>
/// <param name="HasMore">True if the key goes on in the next line.</param>
internal sealed record KeyLine(SourceKey Key, long Part = 1, bool HasMore = false)
{
    /// <summary>A smaller number is a date before 1974, or more likely a date in seconds.</summary>
    private const long LeastExpiryMilliseconds = 100_000_000_000;

    private const string DateFormat = "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz";

    private static readonly string[] CommonFields = ["key", "type", "value", "db", "expires", "part", "more"];
    private static readonly string[] FieldsOfStreams = ["lastId", "entriesAdded", "maxDeletedId", "groups", "consumers", "pending"];

    /// <summary>Reads a line.</summary>
    /// <exception cref="BadKeyException">It is not valid.</exception>
    public static KeyLine Parse(JsonElement line)
    {
        DataType type = Field(line, "type") is not { } name ? DataType.Of(ValueKind.String)
            : DataType.Find(Encoding.UTF8.GetBytes(name.ToString().Trim())) ?? throw Wrong("type", ListTypes());
        foreach (JsonProperty field in line.EnumerateObject())
        {
            if (!IsAmong(field, CommonFields) && !(type.Kind == ValueKind.Stream && IsAmong(field, FieldsOfStreams)))
                throw new BadKeyException($"the field \"{field.Name}\" is unknown. Valid fields are {string.Join(", ", CommonFields)}");
        }

        byte[] key = BytesOf(Required(line, "key"), "key");
        long database = Field(line, "db") is { } number ? NumberOf(number, "db") : 0;
        List<KeyItem> items = ItemsOf(type, Required(line, "value"));
        if (type.Kind == ValueKind.Stream) items.AddRange(StreamFields.All.SelectMany(kind => StreamItemsOf(kind, line)));
        if (items.Count == 0) throw new BadKeyException($"the {type.Name} is empty, and an empty collection cannot be stored");
        long? expiresAt = Field(line, "expires") is { } date ? DateOf(date, "\"expires\"") : null;
        return new KeyLine(
            new SourceKey((int)Math.Min(database, int.MaxValue), key, type.Kind, expiresAt, items),
            Field(line, "part") is { } part ? NumberOf(part, "part") : 1,
            Field(line, "more")?.ValueKind switch
            {
                null or JsonValueKind.False => false,
                JsonValueKind.True => true,
                _ => throw Wrong("more", "true or false"),
            });
    }

    /// <summary>Returns the value of a field; null if it is missing or null.</summary>
    public static JsonElement? Field(JsonElement record, string name) =>
        record.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;

    /// <summary>Returns the bytes of a string in Base64.</summary>
    /// <exception cref="BadKeyException">It is something else.</exception>
    public static byte[] FromBase64(JsonElement text, string name) =>
        text.ValueKind == JsonValueKind.String && text.TryGetBytesFromBase64(out byte[]? bytes) ? bytes : throw Wrong(name, "Base64");

    private static bool IsAmong(JsonProperty field, string[] names)
    {
        foreach (string name in names)
            if (field.NameEquals(name)) return true;

        return false;
    }

    private static string ListTypes() =>
        $"{string.Join(", ", DataType.All.SkipLast(1).Select(static type => type.Name))} or {DataType.All[^1].Name}";

    private static BadKeyException Wrong(string name, string form) => new($"\"{name}\" must be {form}");

    private static JsonElement Required(JsonElement record, string name) =>
        Field(record, name) ?? throw new BadKeyException($"the field \"{name}\" is missing");

    private static byte[] BytesOf(JsonElement value, string name) => value.ValueKind switch
    {
        JsonValueKind.String => Encoding.UTF8.GetBytes(value.GetString()!),
        JsonValueKind.Number => JsonMarshal.GetRawUtf8Value(value).ToArray(),
        JsonValueKind.Object when value.GetPropertyCount() == 1 && Field(value, "base64") is { } text => FromBase64(text, "base64"),
        _ => throw Wrong(name, "a string, or {\"base64\":\"…\"}. For a collection, add the field \"type\""),
    };

    private static long NumberOf(JsonElement value, string name) =>
        long.TryParse(value.ToString(), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out long number)
            ? number
            : throw Wrong(name, "a whole number, 0 or more");

    private static long DateOf(JsonElement value, string name)
    {
        if (value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out long number) && number >= LeastExpiryMilliseconds)
            return number;
        string text = value.ToString().Trim().Replace(' ', 'T').Replace("Z", "+00:00", StringComparison.Ordinal);
        return DateTimeOffset.TryParseExact(text, DateFormat, CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset date)
            ? date.ToUnixTimeMilliseconds()
            : throw new BadKeyException(
                $"{name} must be a date with its time zone, as in \"2030-01-31T12:00:00Z\", or milliseconds since 1970");
    }

    private static List<KeyItem> ItemsOf(DataType type, JsonElement value) => (type.Shape, value.ValueKind) switch
    {
        (_, not JsonValueKind.String) when type.Kind == ValueKind.Json =>
            [new KeyItem(KeyItemKind.Plain, JsonMarshal.GetRawUtf8Value(value).ToArray())],
        (ItemShape.Whole, _) => [ItemOf(type, value)],
        (ItemShape.Pair or ItemShape.Scored, JsonValueKind.Object) =>
            [.. value.EnumerateObject().Select(field => PairOf(type, Encoding.UTF8.GetBytes(field.Name), field.Value))],
        (_, JsonValueKind.Array) => [.. value.EnumerateArray().Select(item => ItemOf(type, item))],
        _ => throw Wrong("value", $"an array, because the key is a {type.Name}"),
    };

    private static KeyItem ItemOf(DataType type, JsonElement item)
    {
        int length = item.ValueKind == JsonValueKind.Array ? item.GetArrayLength() : 0;
        if (type.Kind == ValueKind.Hash && length == 3)
        {
            long? date = item[2].ValueKind == JsonValueKind.Null ? null : DateOf(item[2], "the expiry of a hash field (its third element)");
            return PairOf(type, BytesOf(item[0], "value"), item[1]) with { ExpiresAt = date };
        }

        return type.Shape switch
        {
            ItemShape.Whole or ItemShape.Element => new KeyItem(KeyItemKind.Plain, BytesOf(item, "value")),
            ItemShape.Pair or ItemShape.Scored =>
                length == 2 ? PairOf(type, BytesOf(item[0], "value"), item[1]) : throw Wrong("value", "pairs"),
            ItemShape.Entry => EntryOf(item, length),
        };
    }

    private static KeyItem EntryOf(JsonElement item, int length)
    {
        if (length < 3 || length % 2 == 0) throw Wrong("value", "entries, as in [[\"1-0\",\"field\",\"value\"]]");
        return new KeyItem(
            KeyItemKind.Entry, [IdOf(item[0]), .. item.EnumerateArray().Skip(1).Select(static one => BytesOf(one, "value"))]);
    }

    private static KeyItem PairOf(DataType type, byte[] name, JsonElement value) => type.Shape == ItemShape.Pair
        ? new KeyItem(KeyItemKind.Plain, name, BytesOf(value, "value"))
        : KeyItem.Scored(name, value.ToString());

    private static byte[] IdOf(JsonElement id) => EntryId.Format(EntryId.Parse(Encoding.UTF8.GetBytes(id.ToString())));

    private static IEnumerable<KeyItem> StreamItemsOf(StreamFields kind, JsonElement line)
    {
        if (kind.Array is null) return kind.Fields.Any(field => Field(line, field.Name) is not null) ? [StreamItemOf(kind, line)] : [];
        if (Field(line, kind.Array) is not { } array) return [];
        return array.ValueKind == JsonValueKind.Array && array.EnumerateArray().All(static one => one.ValueKind == JsonValueKind.Object)
            ? array.EnumerateArray().Select(record => StreamItemOf(kind, record))
            : throw Wrong(kind.Array, "an array of objects");
    }

    private static KeyItem StreamItemOf(StreamFields kind, JsonElement record) => new(
        kind.Kind,
        [
            .. kind.Fields.Select(one => one.Form switch
            {
                StreamFieldForm.OptionalId or StreamFieldForm.OptionalNumber when Field(record, one.Name) is null => [],
                StreamFieldForm.Id or StreamFieldForm.OptionalId => IdOf(Required(record, one.Name)),
                StreamFieldForm.Bytes => BytesOf(Required(record, one.Name), one.Name),
                _ => KeyItem.Digits(NumberOf(Required(record, one.Name), one.Name)),
            }),
        ]);
}
