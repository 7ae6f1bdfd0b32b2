using System.Text.Encodings.Web;
using System.Text.Json;
using Gache.Primitives;

namespace Gache.Node.Json;

/// <summary>How this program writes JSON.</summary>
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
}
