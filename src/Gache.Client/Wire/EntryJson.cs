using System.Text.Json;

namespace Gache.Client.Wire;

/// <summary>Keys and values in JSON: a string, or <c>{"base64":"…"}</c>.</summary>
internal static class EntryJson
{
    /// <summary>Reads an entry of a listing or of an event.</summary>
    public static GacheEntry Read(JsonElement json) => ReadAs(ReadBytes(json.GetProperty("key"u8)), json);

    /// <summary>Reads an entry whose key is known.</summary>
    public static GacheEntry ReadAs(GacheBytes key, JsonElement json) =>
        new(key, json.TryGetProperty("value"u8, out JsonElement value) ? ReadBytes(value) : default, RevisionOf(json))
        {
            ExpiresIn = json.TryGetProperty("expiresInMs"u8, out JsonElement left) ? TimeSpan.FromMilliseconds(left.GetInt64()) : null,
            CollectionType = json.TryGetProperty("type"u8, out JsonElement type) ? type.GetString() : null,
            ItemCount = json.TryGetProperty("count"u8, out JsonElement count) ? count.GetInt64() : 0,
        };

    public static ulong RevisionOf(JsonElement json) =>
        json.TryGetProperty("revision"u8, out JsonElement revision) ? revision.GetUInt64() : 0;

    public static void WriteBytes(Utf8JsonWriter json, ReadOnlySpan<byte> name, GacheBytes bytes)
    {
        // A control character takes six bytes in a string. Base64 keeps a large value within the limits of a request.
        if (!bytes.Span.ContainsAnyExceptInRange((byte)' ', (byte)'~'))
        {
            json.WriteString(name, bytes.Span);
            return;
        }

        json.WriteStartObject(name);
        json.WriteBase64String("base64"u8, bytes.Span);
        json.WriteEndObject();
    }

    private static GacheBytes ReadBytes(JsonElement json) =>
        json.ValueKind == JsonValueKind.String ? (GacheBytes)json.GetString()! : json.GetProperty("base64"u8).GetBytesFromBase64();
}
