using System.Text;
using Gache.Search;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Indexes;

/// <summary>Turns a reply of <c>FT.INFO</c> back into the arguments of <c>FT.CREATE</c>. Each character stands for one byte.</summary>
internal static class IndexDescription
{
    private static readonly (string Shown, string Option, string? Default)[] Settings =
    [
        ("filter", "FILTER", null), ("default_language", "LANGUAGE", "english"), ("language_field", "LANGUAGE_FIELD", null),
        ("default_score", "SCORE", "1"), ("score_field", "SCORE_FIELD", null), ("payload_field", "PAYLOAD_FIELD", null),
    ];

    private static readonly string[] LastFlags = ["SORTABLE", "UNF", "NOINDEX"];

    /// <summary>Returns the bytes of a reply, one in each character.</summary>
    public static string TextOf(RespValue value) => Encoding.Latin1.GetString(value.Bytes);

    /// <summary>Returns the arguments that follow the index's name; null if the reply does not show the whole schema.</summary>
    public static string[]? ToArguments(RespValue info)
    {
        RespValue definition = info["index_definition"];
        if (definition["key_type"].IsNull || info["attributes"].IsNull) return null;
        List<string> all = ["ON", TextOf(definition["key_type"])];
        if (TextsOf(definition["prefixes"]) is not ([] or [""]) and var prefixes) all.AddRange(Counted("PREFIX", prefixes));
        foreach ((string shown, string option, string? usual) in Settings)
            if (!definition[shown].IsNull && TextOf(definition[shown]) != usual) all.AddRange([option, TextOf(definition[shown])]);

        all.AddRange(TextsOf(info["index_options"]).Order(StringComparer.Ordinal));
        if (info["stopwords_list"] is { IsNull: false } stopWords)
            all.AddRange(Counted("STOPWORDS", [.. TextsOf(stopWords).Order(StringComparer.Ordinal)]));
        all.Add("SCHEMA");
        foreach (RespValue field in info["attributes"].Items)
        {
            if (TextsOf(field) is not ["identifier", var path, "attribute", var name, "type", var type, .. var rest]) return null;
            if (OptionsOf(type, rest) is not { } options) return null;
            all.AddRange(path == name ? [path, type] : [path, "AS", name, type]);
            all.AddRange(options);
        }

        return [.. all];
    }

    /// <summary>Returns the error with which gache refuses a definition, or null.</summary>
    public static string? FindUnsupported(string index, string[] arguments) => Parse(index, arguments).Error;

    /// <summary>Returns true if a reply of <c>FT.INFO</c> describes a definition.</summary>
    public static bool Describes(RespValue info, IndexDefinition index) =>
        ToArguments(info) is { } arguments && Parse("shown", arguments).Index?.IsEquivalentTo(index) is true;

    private static CatalogChange Parse(string index, string[] arguments) =>
        Catalog.Empty.Change(Array.ConvertAll<string, byte[]>(["FT.CREATE", index, .. arguments], Encoding.Latin1.GetBytes));

    /// <summary>Passes unknown flags on, so that the target refuses them by their names.</summary>
    private static string[]? OptionsOf(string type, string[] shown) => shown switch
    {
        ["algorithm", var algorithm, .. var rest] => OptionsOfVector(algorithm, rest),
        _ when type == "VECTOR" => null,
        ["SEPARATOR", "", .. var flags] => Ordered(flags), // the tags of a JSON index have none by default
        ["SEPARATOR" or "WEIGHT", var value, .. var flags] => [shown[0], value, .. Ordered(flags)],
        ["coord_system", var system, .. var flags] => [system, .. Ordered(flags)],
        _ => Ordered(shown),
    };

    private static string[] OptionsOfVector(string algorithm, string[] shown)
    {
        int pairsEnd = shown is [.., "INDEXMISSING"] ? shown.Length - 1 : shown.Length;
        string[] pairs = Array.ConvertAll(shown[..pairsEnd], static one => one == "data_type" ? "TYPE" : one.ToUpperInvariant());
        return [.. Counted(algorithm, pairs), .. shown[pairsEnd..]];
    }

    /// <summary>RediSearch shows some flags in the middle, but takes them only at the end.</summary>
    private static string[] Ordered(string[] flags) => [.. flags.OrderBy(static flag => Array.IndexOf(LastFlags, flag))];

    private static string[] Counted(string option, string[] values) => [option, $"{values.Length}", .. values];

    private static string[] TextsOf(RespValue list) => [.. list.Items.Where(static one => !one.IsNull).Select(TextOf)];
}
