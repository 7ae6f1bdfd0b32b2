using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Unicode;

namespace Gache.Node.Json;

/// <summary>
/// Keys and values in JSON: a string if the bytes are valid UTF-8, else <c>{"base64":"…"}</c>. Requests may use either form.
/// </summary>
internal static class JsonBytes
{
    /// <summary>The error text for a value in neither form.</summary>
    public const string Words = "must be a string, or {\"base64\":\"…\"}";

    /// <summary>Writes bytes as a named property.</summary>
    public static void Write(Utf8JsonWriter json, ReadOnlySpan<byte> name, ReadOnlySpan<byte> bytes)
    {
        json.WritePropertyName(name);
        Write(json, bytes);
    }

    /// <summary>Writes bytes.</summary>
    public static void Write(Utf8JsonWriter json, ReadOnlySpan<byte> bytes)
    {
        if (Utf8.IsValid(bytes))
        {
            json.WriteStringValue(bytes);
            return;
        }

        json.WriteStartObject();
        json.WriteBase64String("base64"u8, bytes);
        json.WriteEndObject();
    }

    /// <summary>Reads bytes.</summary>
    /// <returns>Null if the element has neither form. A string that is no valid text (half of a surrogate pair) has neither.</returns>
    public static byte[]? Read(JsonElement element)
    {
        try
        {
            if (element.ValueKind == JsonValueKind.String) return ReadString(element);
            if (element.ValueKind != JsonValueKind.Object) return null;
            byte[]? bytes = null;
            foreach (JsonProperty property in element.EnumerateObject())
            {
                if (bytes is not null || !property.NameEquals("base64"u8) || property.Value.ValueKind != JsonValueKind.String
                    || !property.Value.TryGetBytesFromBase64(out bytes))
                {
                    return null;
                }
            }

            return bytes;
        }
        catch (InvalidOperationException) // GetString throws this for escapes that are no valid text
        {
            return null;
        }
    }

    /// <summary>Reads a string. One without escapes needs no copy in UTF-16, which has twice its size (P10).</summary>
    private static byte[] ReadString(JsonElement element)
    {
        ReadOnlySpan<byte> raw = JsonMarshal.GetRawUtf8Value(element)[1..^1];
        return !raw.Contains((byte)'\\') && Utf8.IsValid(raw) ? raw.ToArray() : System.Text.Encoding.UTF8.GetBytes(element.GetString()!);
    }
}
