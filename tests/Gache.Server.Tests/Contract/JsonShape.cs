using System.Text.Json;
using System.Text.RegularExpressions;

namespace Gache.Server.Tests.Contract;

/// <summary>Compares JSON with the schema of the served document. Supports the part of JSON Schema that the document uses.</summary>
/// <param name="root">The document.</param>
internal sealed class JsonShape(JsonElement root)
{
    /// <summary>The fields that were found so far, as <c>where.field</c>.</summary>
    public HashSet<string> Seen { get; } = [];

    /// <summary>Returns the errors in a value.</summary>
    /// <param name="value">The value.</param>
    /// <param name="schema">Its schema.</param>
    /// <param name="where">The place of the value, for messages.</param>
    public IEnumerable<string> Check(JsonElement value, JsonElement schema, string where)
    {
        schema = Resolve(schema);
        if (schema.TryGetProperty("type", out JsonElement type))
        {
            string[] types = type.ValueKind == JsonValueKind.Array ? [.. type.EnumerateArray().Select(one => one.GetString()!)] : [type.GetString()!];
            if (!types.Contains(TypeOf(value))) yield return $"{where} is {value.GetRawText()} and no {string.Join(" or ", types)}";
        }

        if (schema.TryGetProperty("enum", out JsonElement choices) && !choices.EnumerateArray().Any(choice => JsonElement.DeepEquals(choice, value)))
            yield return $"{where} is {value.GetRawText()}, but must be one of {choices.GetRawText()}";
        if (value.ValueKind == JsonValueKind.String && schema.TryGetProperty("pattern", out JsonElement pattern) && !Regex.IsMatch(value.GetString()!, pattern.GetString()!))
            yield return $"{where} is {value.GetRawText()}, which does not match {pattern}";

        if (value.ValueKind == JsonValueKind.Array && schema.TryGetProperty("items", out JsonElement items))
        {
            foreach (string wrong in value.EnumerateArray().SelectMany(item => Check(item, items, where + "[]"))) yield return wrong;
        }

        if (value.ValueKind != JsonValueKind.Object || !schema.TryGetProperty("properties", out JsonElement fields)) yield break;
        if (schema.TryGetProperty("required", out JsonElement required))
        {
            foreach (JsonElement name in required.EnumerateArray().Where(name => !value.TryGetProperty(name.GetString()!, out _))) yield return $"{where} has no {name}";
        }

        foreach (JsonProperty field in value.EnumerateObject())
        {
            Seen.Add($"{where}.{field.Name}");
            if (!fields.TryGetProperty(field.Name, out JsonElement own)) yield return $"{where} has a field '{field.Name}' that the document does not list";
            else foreach (string wrong in Check(field.Value, own, $"{where}.{field.Name}")) yield return wrong;
        }
    }

    /// <summary>Returns all fields of a schema, in the form of <see cref="Seen"/>.</summary>
    public static IEnumerable<string> FieldsOf(JsonElement schema, string where)
    {
        if (schema.TryGetProperty("$ref", out _)) return []; // checked where it is defined
        if (schema.TryGetProperty("anyOf", out JsonElement forms)) return FieldsOf(forms[0], where);
        if (schema.TryGetProperty("items", out JsonElement items)) return FieldsOf(items, where + "[]");
        return schema.TryGetProperty("properties", out JsonElement fields)
            ? fields.EnumerateObject().SelectMany(field => FieldsOf(field.Value, $"{where}.{field.Name}").Prepend($"{where}.{field.Name}"))
            : [];
    }

    private JsonElement Resolve(JsonElement schema)
    {
        if (schema.TryGetProperty("anyOf", out JsonElement forms)) return forms[0]; // the other one allows any document
        if (!schema.TryGetProperty("$ref", out JsonElement reference)) return schema;
        JsonElement found = root;
        foreach (string part in reference.GetString()!.Split('/').Skip(1)) found = found.GetProperty(part);
        return found;
    }

    private static string TypeOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => "string",
        JsonValueKind.Number => value.GetRawText().Contains('.', StringComparison.Ordinal) ? "number" : "integer",
        JsonValueKind.True or JsonValueKind.False => "boolean",
        JsonValueKind.Object => "object",
        JsonValueKind.Array => "array",
        _ => "null",
    };
}
