using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;

namespace Gache.Client;

/// <summary>Converts <see cref="GacheBytes"/> as the API does: to a string if it is UTF-8, or else to <c>{"base64":"…"}</c>.</summary>
/// <remarks><see cref="JsonSerializer"/> uses it by itself. It is public so that generated serializers can create it.</remarks>
public sealed class GacheBytesJsonConverter : JsonConverter<GacheBytes>
{
    /// <inheritdoc/>
    public override GacheBytes Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType == JsonTokenType.String) return reader.GetString()!;
        JsonElement json = JsonElement.ParseValue(ref reader);
        return json.ValueKind == JsonValueKind.Object && json.TryGetProperty("base64"u8, out JsonElement text)
            && text.ValueKind == JsonValueKind.String && text.TryGetBytesFromBase64(out byte[]? bytes)
            ? bytes
            : throw new JsonException("""A key or a value must be a string, or {"base64":"…"}.""");
    }

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, GacheBytes value, JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(writer);
        if (Utf8.IsValid(value.Span))
        {
            writer.WriteStringValue(value.Span);
            return;
        }

        writer.WriteStartObject();
        writer.WriteBase64String("base64"u8, value.Span);
        writer.WriteEndObject();
    }
}
