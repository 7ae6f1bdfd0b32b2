using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Gache.Cli.Terminals;

/// <summary>Turns each line of text into a JSON object with a <c>message</c>, so that <c>--json</c> never prints anything else.</summary>
/// <param name="inner">Gets the objects, one a line.</param>
internal sealed class JsonLines(TextWriter inner) : TextWriter
{
    // The output is no HTML, so only what JSON demands and invisible characters are escaped.
    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly StringBuilder line = new();

    /// <summary>The writer for lines that are JSON already.</summary>
    public TextWriter Inner => inner;

    /// <inheritdoc/>
    public override Encoding Encoding => inner.Encoding;

    /// <summary>Returns a JSON object that has the given fields, as one line.</summary>
    public static string Format(Action<Utf8JsonWriter> fields)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Readable))
        {
            json.WriteStartObject();
            fields(json);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    /// <inheritdoc/>
    public override void Write(char value)
    {
        if (value is not ('\n' or '\r')) line.Append(value);
        if (value != '\n' || line.Length == 0) return;
        inner.WriteLine(Format(json => json.WriteString("message", line.ToString())));
        line.Clear();
    }
}
