using System.Text.Json;
using Gache.Client;

namespace Gache.Extensions;

/// <summary>Maps a JSON document to sections, as .NET does for an appsettings.json.</summary>
/// <remarks>.NET's own provider throws for names that differ only in letter case. One such document would stop all reloads.</remarks>
internal static class DocumentSettings
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 256 }; // above the server's limit

    /// <summary>Adds the values of a document under a section, or at the root if that is empty.</summary>
    public static void AddTo(Dictionary<string, string?> settings, string section, GacheBytes text)
    {
        if (text.Length == 0) return; // the user may not read documents
        using var document = JsonDocument.Parse(text.Memory, Options);
        Add(settings, section.TrimEnd(':'), document.RootElement);
    }

    private static void Add(Dictionary<string, string?> settings, string name, JsonElement value)
    {
        string prefix = name.Length == 0 ? "" : $"{name}:";
        if (value.ValueKind == JsonValueKind.Object && value.GetPropertyCount() > 0)
        {
            foreach (JsonProperty member in value.EnumerateObject()) Add(settings, prefix + member.Name, member.Value);
        }
        else if (value.ValueKind == JsonValueKind.Array && value.GetArrayLength() > 0)
        {
            foreach ((int index, JsonElement item) in value.EnumerateArray().Index()) Add(settings, $"{prefix}{index}", item);
        }
        else if (name.Length > 0)
        {
            settings[name] = value.ValueKind switch
            {
                JsonValueKind.Null or JsonValueKind.Object => null,
                JsonValueKind.Array => "",
                _ => value.ToString(),
            };
        }
    }
}
