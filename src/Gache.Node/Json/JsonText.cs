using System.Text.Encodings.Web;
using System.Text.Json;

namespace Gache.Node.Json;

/// <summary>How this program writes JSON.</summary>
internal static class JsonText
{
    // People read this JSON in a terminal, so ' and < and all letters stay as they are. (The nosniff header keeps browsers from reading it
    // as HTML.)
    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
}
