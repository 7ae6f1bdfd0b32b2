using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Gache.Cli.Terminals;
using Gache.Client;
using Gache.Node.Json;

namespace Gache.Cli.Values;

/// <summary>Writes keys and values as lines: for people and <c>cut</c>, or as JSON with the fields of the HTTP API.</summary>
internal static class EntryText
{
    /// <summary>Writes one line to stdout.</summary>
    /// <exception cref="IOException">Nobody reads it any more, or its disk is full.</exception>
    public static void WriteLine(Terminal terminal, string line) => terminal.OutputBytes.Write(Encoding.UTF8.GetBytes(line + "\n"));

    /// <summary>Writes one JSON object to stdout.</summary>
    /// <exception cref="IOException">Nobody reads it any more, or its disk is full.</exception>
    public static void WriteJson(Terminal terminal, Action<Utf8JsonWriter> fields) => WriteLine(terminal, JsonLines.Format(fields));

    /// <summary>Writes the fields of a key.</summary>
    public static void WriteFields(Utf8JsonWriter json, GacheEntry entry, bool withValue)
    {
        JsonBytes.Write(json, "key"u8, entry.Key.Span);
        json.WriteNumber("revision", entry.Revision);
        if (entry.ExpiresIn is { } left) json.WriteNumber("expiresInMs", (long)left.TotalMilliseconds);
        if (entry.CollectionType is { } type)
        {
            json.WriteString("type", type);
            json.WriteNumber("count", entry.ItemCount);
        }

        if (withValue && HasText(entry)) JsonBytes.Write(json, "value"u8, entry.Value.Span);
    }

    /// <summary>Returns a value as one line. A collection is described by its type and size.</summary>
    public static string ValueOf(GacheEntry entry)
    {
        if (HasText(entry)) return Escape(entry.Value.Span);
        string unit = entry.IsDocument || entry.CollectionType == "string" ? "bytes" : entry.ItemCount == 1 ? "item" : "items";
        return string.Create(CultureInfo.InvariantCulture, $"({entry.CollectionType}, {entry.ItemCount} {unit})");
    }

    /// <summary>Returns bytes as text that cannot control a terminal. Control characters and bytes that are no UTF-8 are escaped.</summary>
    /// <param name="bytes">The bytes.</param>
    /// <param name="keepsLines">True to leave line feeds and tabs as they are.</param>
    public static string Escape(ReadOnlySpan<byte> bytes, bool keepsLines = false)
    {
        var text = new StringBuilder(bytes.Length);
        while (!bytes.IsEmpty)
        {
            bool isText = Rune.DecodeFromUtf8(bytes, out Rune rune, out int length) == OperationStatus.Done;
            if (isText && (!Rune.IsControl(rune) || (keepsLines && rune.Value is '\n' or '\t'))) text.Append(rune);
            else foreach (byte one in bytes[..length]) text.Append(Escape(one));
            bytes = bytes[length..];
        }

        return text.ToString();
    }

    private static bool HasText(GacheEntry entry) => entry is { CollectionType: null } or { IsDocument: true, Value.Length: > 0 };

    private static string Escape(byte one) => (char)one switch
    {
        '\n' => @"\n",
        '\r' => @"\r",
        '\t' => @"\t",
        _ => string.Create(CultureInfo.InvariantCulture, $@"\x{one:x2}"),
    };
}
