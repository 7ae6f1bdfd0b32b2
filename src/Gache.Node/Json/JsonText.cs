using System.Text.Encodings.Web;
using System.Text.Json;
using Gache.Primitives;

namespace Gache.Node.Json;

/// <summary>How this program writes and reads JSON.</summary>
internal static class JsonText
{
    // People read this JSON in a terminal, so ' and < and all letters stay as they are. (The nosniff header keeps browsers from reading it
    // as HTML.)
    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Writes one object and a line end.</summary>
    public static ByteWriter ObjectLine(JsonWriterOptions options, int expectedBytes, Action<Utf8JsonWriter> writeFields)
    {
        var body = new ByteWriter(expectedBytes);
        using (var json = new Utf8JsonWriter(body, options))
        {
            json.WriteStartObject();
            writeFields(json);
            json.WriteEndObject();
        }

        body.WriteByte((byte)'\n');
        return body;
    }

    /// <summary>Writes a property that is an array of strings.</summary>
    public static void WriteStrings(this Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (string text in texts) json.WriteStringValue(text);
        json.WriteEndArray();
    }

    /// <summary>Reads a document. Returns <paramref name="otherwise"/> if it is no JSON, or a field is missing or malformed.</summary>
    public static T Read<T>(ReadOnlyMemory<byte> body, T otherwise, Func<JsonElement, T> read)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            return read(json.RootElement);
        }
        catch (Exception foreign) when (foreign is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            return otherwise;
        }
    }
}
