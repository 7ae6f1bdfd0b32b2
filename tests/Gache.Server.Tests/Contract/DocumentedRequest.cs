using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Gache.Server.Tests.Contract;

/// <summary>A request that the served document describes, made only of its examples.</summary>
/// <param name="What">The part of the document that it comes from, for messages.</param>
/// <param name="Method">The method.</param>
/// <param name="Path">The path with its query.</param>
/// <param name="Headers">Header lines.</param>
/// <param name="Body">The body.</param>
internal sealed record DocumentedRequest(string What, string Method, string Path, string Headers, string Body)
{
    /// <summary>Makes every request of an operation: its curl sample, each parameter with each listed value, and each body.</summary>
    /// <param name="path">The path in the document.</param>
    /// <param name="method">The method.</param>
    /// <param name="operation">The operation in the document.</param>
    /// <param name="given">Values that only an earlier answer can give, by parameter.</param>
    public static IEnumerable<DocumentedRequest> Of(string path, string method, JsonElement operation, IReadOnlyDictionary<string, string> given)
    {
        string name = $"{method} {path}";
        JsonElement[] parameters = operation.TryGetProperty("parameters", out JsonElement all) ? [.. all.EnumerateArray()] : [];
        string[] bodies = BodiesOf(operation);
        string required = operation.TryGetProperty("requestBody", out JsonElement body) && body.GetProperty("required").GetBoolean() ? bodies[0] : "";
        if (operation.TryGetProperty("x-codeSamples", out JsonElement samples))
        {
            foreach (JsonElement sample in samples.EnumerateArray()) yield return OfCurl($"{name}, curl sample", sample.GetProperty("source").GetString()!);
        }
        else if (bodies.Length == 0)
        {
            yield return Make(name, path, method, [.. parameters.Where(IsRequired).Select(parameter => (parameter, ValuesOf(parameter, given)[0]))], parameters, "");
        }

        foreach (JsonElement parameter in parameters.Where(parameter => In(parameter) != "path"))
        {
            string parameterName = NameOf(parameter);
            foreach (string value in ValuesOf(parameter, given))
                yield return Make($"{name}, {parameterName}={value}", path, method, [.. parameters.Where(IsRequired).Where(one => NameOf(one) != parameterName).Select(one => (one, ValuesOf(one, given)[0])), (parameter, value)], parameters, required);
        }

        foreach (string one in bodies)
            yield return Make($"{name}, body {one}", path, method, [.. parameters.Where(IsRequired).Select(parameter => (parameter, ValuesOf(parameter, given)[0]))], parameters, one);
    }

    /// <summary>Makes requests that the document forbids: unknown parameters, and values outside the choices, types and limits.</summary>
    public static IEnumerable<DocumentedRequest> WrongOf(string path, string method, JsonElement operation, IReadOnlyDictionary<string, string> given)
    {
        JsonElement[] parameters = operation.TryGetProperty("parameters", out JsonElement all) ? [.. all.EnumerateArray()] : [];
        foreach (JsonElement parameter in parameters.Where(parameter => In(parameter) == "query"))
        {
            JsonElement schema = parameter.GetProperty("schema");
            var wrong = new List<string>();
            if (schema.TryGetProperty("enum", out _) || schema.TryGetProperty("pattern", out _) || schema.GetProperty("type").GetString() is "integer" or "boolean") wrong.AddRange(["nonsense", ""]);
            if (schema.TryGetProperty("minimum", out JsonElement least)) wrong.Add((least.GetDecimal() - 1).ToString(CultureInfo.InvariantCulture));
            if (schema.TryGetProperty("maximum", out JsonElement most)) wrong.Add((most.GetDecimal() + 1).ToString(CultureInfo.InvariantCulture));
            foreach (string value in wrong)
                yield return Make($"{method} {path}, {NameOf(parameter)}={value}", path, method, [.. parameters.Where(IsRequired).Where(one => NameOf(one) != NameOf(parameter)).Select(one => (one, ValuesOf(one, given)[0])), (parameter, value)], parameters, "");
        }
    }

    private static DocumentedRequest Make(string what, string path, string method, List<(JsonElement Parameter, string Value)> sent, JsonElement[] known, string body)
    {
        foreach ((JsonElement parameter, _) in sent.ToArray())
        {
            if (!parameter.TryGetProperty("x-needs", out JsonElement needs)) continue;
            foreach (JsonProperty need in needs.EnumerateObject())
                if (!sent.Exists(one => NameOf(one.Parameter) == need.Name)) sent.Add((known.Single(one => NameOf(one) == need.Name), need.Value.GetString()!));
        }

        var headers = new StringBuilder();
        var query = new StringBuilder();
        foreach ((JsonElement parameter, string value) in sent)
        {
            if (In(parameter) == "path") path = path.Replace($"{{{NameOf(parameter)}}}", Uri.EscapeDataString(value), StringComparison.Ordinal);
            else if (In(parameter) == "header") headers.Append(CultureInfo.InvariantCulture, $"{NameOf(parameter)}: {value}\r\n");
            else query.Append(query.Length == 0 ? '?' : '&').Append(CultureInfo.InvariantCulture, $"{NameOf(parameter)}={Uri.EscapeDataString(value)}");
        }

        return new DocumentedRequest(what, method, path + query, headers.ToString(), body);
    }

    /// <summary>Parses the few curl options that the samples use.</summary>
    private static DocumentedRequest OfCurl(string what, string line)
    {
        string method = "", target = "", headers = "", body = "";
        string[] words = [.. line.Split('\'').SelectMany((part, number) => number % 2 == 1 ? [part] : part.Split(' ', StringSplitOptions.RemoveEmptyEntries))];
        for (int i = 1; i < words.Length; i++)
        {
            switch (words[i])
            {
                case "-L" or "-i" or "-LN": break;
                case "-o" or "-K": i++; break;
                case "-I": method = "HEAD"; break;
                case "-X": method = words[++i]; break;
                case "-H": headers += words[++i] + "\r\n"; break;
                case "-d": body = words[++i]; break;
                case "--compressed": headers += "Accept-Encoding: gzip\r\n"; break;
                default:
                    if (target.Length > 0 || words[i][0] == '-') throw new FormatException($"{what}: what is '{words[i]}'?");
                    string url = words[i].Replace("https://", "", StringComparison.Ordinal);
                    target = url[url.IndexOf('/', StringComparison.Ordinal)..];
                    break;
            }
        }

        return new DocumentedRequest(what, method.Length > 0 ? method : body.Length > 0 ? "POST" : "GET", target, headers, body);
    }

    private static string[] BodiesOf(JsonElement operation) => !operation.TryGetProperty("requestBody", out JsonElement body) ? [] :
    [
        .. body.GetProperty("content").EnumerateObject().SelectMany(content => content.Value.GetProperty("examples").EnumerateObject())
            .Select(example => example.Value.GetProperty("value")).Select(value => value.ValueKind == JsonValueKind.String ? value.GetString()! : JsonSerializer.Serialize(value)),
    ];

    private static string[] ValuesOf(JsonElement parameter, IReadOnlyDictionary<string, string> given)
    {
        if (given.TryGetValue(NameOf(parameter), out string? value)) return [value];
        if (!parameter.TryGetProperty("x-valid", out JsonElement example)) example = parameter.GetProperty("example"); // as in 0.8.0
        string first = example.ValueKind == JsonValueKind.String ? example.GetString()! : example.GetRawText();
        JsonElement schema = parameter.GetProperty("schema");
        string[] others = schema.TryGetProperty("enum", out JsonElement choices) ? [.. choices.EnumerateArray().Select(choice => choice.GetString()!)]
            : schema.GetProperty("type").GetString() == "boolean" ? ["true", "false"]
            : [.. ((string[])["minimum", "maximum"]).Where(bound => schema.TryGetProperty(bound, out _)).Select(bound => schema.GetProperty(bound).GetRawText())];
        return [first, .. others.Where(other => other != first)];
    }

    private static string NameOf(JsonElement parameter) => parameter.GetProperty("name").GetString()!;

    private static string In(JsonElement parameter) => parameter.GetProperty("in").GetString()!;

    private static bool IsRequired(JsonElement parameter) => parameter.GetProperty("required").GetBoolean();
}
