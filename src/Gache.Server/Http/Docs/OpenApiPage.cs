using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Docs;

/// <summary><c>/openapi.json</c>: shows <see cref="Operations"/> as OpenAPI 3.1. The document is written for each request.</summary>
internal sealed class OpenApiPage(ApiSettings settings)
{
    private const string ProblemType = ProblemAnswer.ContentType;
    private const string ProblemSchema = "#/components/schemas/Problem";

    private static (string Scheme, string Words)[] Logins =>
    [
        ("bearer", "a token that was created with gache access add"),
        ("basic", "HTTP Basic authentication. Send your user name (or 'default'), and your token or password in the password field"),
    ];

    private static Field[] ProblemFields =>
    [
        new("type", "string", "the error code with the prefix urn:gache:problem:") { IsRequired = true },
        new("title", "string", "a short title, the same for all errors with this code") { IsRequired = true },
        new("status", "integer", "the HTTP status") { IsRequired = true }, new("detail", "string", "what happened, and what to do") { IsRequired = true },
        new("code", "string", "the error code") { IsRequired = true, Choices = [.. ProblemTable.All.Select(problem => problem.Code)] },
        new("outcome", "string", "whether this request had an effect") { IsRequired = true, Choices = [Outcomes.NotApplied, Outcomes.Unknown] },
        new("retryable", "boolean", "whether a retry of the same request is safe and may succeed") { IsRequired = true },
        new("error", "string", "a copy of 'detail' for Upstash clients. Present only for the /redis endpoints"),
        new("cursor", "string", "for an interrupted scan: the cursor to continue from"),
        new("skip", "string", "if a listing stopped at an unavailable slot: a cursor that skips the unavailable slots"),
        new("collection", "object",
            "for the error key-is-collection: the type and size of the collection") { Fields = CollectionFields.Size },
    ];

    /// <summary>Sends the document.</summary>
    public Task AnswerAsync(HttpContext context) => Page.RefuseUnlessRead(context) ?? Page.SendAsync(context, Headers.Json, Write());

    /// <summary>Writes the whole document.</summary>
    public ReadOnlyMemory<byte> Write()
    {
        var body = new ArrayBufferWriter<byte>(128 * 1024);
        using (var json = new Utf8JsonWriter(body, new JsonWriterOptions { Indented = true }))
        {
            json.WriteStartObject();
            json.WriteString("openapi", "3.1.1");
            json.WriteStartObject("info");
            json.WriteString("title", "gache");
            json.WriteString("version", settings.Version);
            json.WriteString("summary", "A replicated key-value database over plain HTTP");
            json.WriteString("description",
                "Errors are application/problem+json (RFC 9457) with the fields 'code', 'outcome' and 'retryable'. "
                + "The outcome 'not-applied' guarantees that the request had no effect and will have none. "
                + "An unknown path returns 404 path-unknown. A wrong method returns 405 method-not-allowed with an Allow header. "
                + "In a path, {key} is the whole rest of the path, including slashes. "
                + "The login of an application can send the operations with x-applications: true, and reaches only its own keys. "
                + $"An administrator acts as an application with the header {Headers.Application}: NAME. "
                + "An unknown name returns 404 user-unknown.");
            json.WriteStartObject("license");
            json.WriteString("name", "Apache-2.0");
            json.WriteString("identifier", "Apache-2.0");
            json.WriteEndObject();
            json.WriteEndObject();
            json.WriteStartArray("servers");
            json.WriteStartObject();
            json.WriteString("url", settings.Origin);
            json.WriteEndObject();
            json.WriteEndArray();
            WritePaths(json);
            WriteComponents(json);
            json.WriteEndObject();
        }

        body.Write("\n"u8);
        return body.WrittenMemory;
    }

    private void WritePaths(Utf8JsonWriter json)
    {
        json.WriteStartObject("paths");
        foreach (IGrouping<string, ApiOperation> path in Operations.All.GroupBy(operation => operation.Path))
        {
            json.WriteStartObject(path.Key);
            foreach (ApiOperation operation in path) WriteOperation(json, operation);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private void WriteOperation(Utf8JsonWriter json, ApiOperation operation)
    {
        json.WriteStartObject(operation.Method.ToLowerInvariant());
        json.WriteString("operationId", IdOf(operation));
        json.WriteString("summary", operation.Summary);
        if (operation.Words.Length > 0) json.WriteString("description", operation.Words);
        json.WriteStartArray("tags");
        json.WriteStringValue(operation.Group);
        json.WriteEndArray();
        if (settings.HasLogins) WriteSecurity(json, isOptional: operation.Needs == Rights.None);
        json.WriteBoolean("x-applications", operation.Apps == Apps.Yes);
        if (operation.Parameters.Count > 0) WriteParameters(json, operation.Parameters);
        if (operation.Body is { } body)
        {
            json.WriteStartObject("requestBody");
            json.WriteString("description", body.Words);
            json.WriteBoolean("required", body.IsRequired);
            WriteContent(json, body);
            json.WriteEndObject();
        }

        if (operation.Curl.Length > 0)
        {
            json.WriteStartArray("x-codeSamples");
            json.WriteStartObject();
            json.WriteString("lang", "Shell");
            json.WriteString("label", "curl");
            json.WriteString("source", operation.CommandFor(settings));
            json.WriteEndObject();
            json.WriteEndArray();
        }

        json.WriteStartObject("responses");
        foreach (int status in StatusesOf(operation)) WriteResponse(json, operation, status);
        json.WriteEndObject();
        json.WriteEndObject();
    }

    /// <summary>Writes the ways to log in, of which a client chooses one. An empty one stands for no login.</summary>
    private static void WriteSecurity(Utf8JsonWriter json, bool isOptional)
    {
        json.WriteStartArray("security");
        foreach ((string scheme, _) in Logins)
        {
            json.WriteStartObject();
            json.WriteStrings(scheme, []);
            json.WriteEndObject();
        }

        if (isOptional) json.WriteRawValue("{}");
        json.WriteEndArray();
    }

    private static IEnumerable<int> StatusesOf(ApiOperation operation) => operation.Answers.Select(answer => answer.Status)
        .Concat(operation.Problems.Concat(Operations.Everywhere).Select(problem => problem.Status)).Distinct().Order();

    /// <summary>Returns a unique id that is a valid name in any programming language: <c>getKey</c>, <c>postClusterMove</c>, <c>putAccessName</c>.</summary>
    private static string IdOf(ApiOperation operation) => string.Concat(
        operation.Method.ToLowerInvariant(),
        operation.Path == "/" ? "Help" : string.Concat(
            operation.Path.Split('/', '.', '-').Where(part => part is not ("" or "{key}"))
                .Select(part => part.Trim('{', '}'))
                .Select(part => char.ToUpperInvariant(part[0]) + part[1..])));

    private static void WriteParameters(Utf8JsonWriter json, IReadOnlyList<Parameter> parameters)
    {
        json.WriteStartArray("parameters");
        foreach (Parameter parameter in parameters)
        {
            json.WriteStartObject();
            json.WriteString("name", parameter.Name);
            json.WriteString("in", parameter.Place.ToString().ToLowerInvariant());
            json.WriteBoolean("required", parameter.IsRequired);
            json.WriteString("description", parameter.Words);
            json.WritePropertyName("schema");
            WriteSchema(json, parameter with { Words = "" });

            // Scalar and similar tools send all examples together. So only the parameters of the offered request have one.
            if ((parameter.Offered ?? (parameter.IsRequired ? parameter.Example : null)) is { } offered)
            {
                json.WritePropertyName("example");
                WriteValue(json, parameter.Type, offered);
            }

            if (parameter.Example.Length > 0)
            {
                json.WritePropertyName("x-valid"); // a value that is valid without the other optional parameters
                WriteValue(json, parameter.Type, parameter.Example);
            }

            if (parameter.Needs is { } needs)
            {
                json.WriteStartObject("x-needs"); // a valid value of another parameter, which this one needs
                json.WriteString(needs.Parameter.Name, needs.Value);
                json.WriteEndObject();
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteResponse(Utf8JsonWriter json, ApiOperation operation, int status)
    {
        ApiAnswer? answer = operation.Answers.FirstOrDefault(answer => answer.Status == status);
        Problem[] problems = [.. operation.Problems.Union(Operations.Everywhere).Where(problem => problem.Status == status)];
        json.WriteStartObject(status.ToString(CultureInfo.InvariantCulture));
        json.WriteString("description", string.Join("; ", ((string[])[answer?.Words ?? "", .. problems.Select(problem => $"{problem.Code}: {problem.Title}")]).Where(words => words.Length > 0)));
        WriteHeaders(json, answer, status, problems.Length > 0);
        if (answer?.Body is { } body && problems.Length == 0) WriteContent(json, body, answer.OtherBody);
        else if (problems.Length > 0 && operation.Method != "HEAD") WriteProblems(json, answer?.Body, problems);
        json.WriteEndObject();
    }

    private static void WriteHeaders(Utf8JsonWriter json, ApiAnswer? answer, int status, bool isProblem)
    {
        IEnumerable<(string Name, string Words)> headers = answer?.Headers ?? [];
        if (isProblem && status is 429 or 503 && answer is null) headers = headers.Concat([("Retry-After", "whole seconds"), (Headers.RetryAfterMs, "milliseconds")]);
        if (!headers.Any()) return;
        json.WriteStartObject("headers");
        foreach ((string name, string words) in headers)
        {
            json.WriteStartObject(name);
            json.WriteString("description", words);
            json.WriteStartObject("schema");
            json.WriteString("type", "string");
            json.WriteEndObject();
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private static void WriteProblems(Utf8JsonWriter json, Content? beside, Problem[] problems)
    {
        json.WriteStartObject("content");
        if (beside is not null) WriteMedia(json, beside);
        json.WriteStartObject(ProblemType);
        json.WriteStartObject("schema");
        json.WriteStartArray("allOf");
        json.WriteStartObject();
        json.WriteString("$ref", ProblemSchema);
        json.WriteEndObject();
        json.WriteStartObject();
        json.WriteStartObject("properties");
        json.WriteStartObject("code");
        json.WriteStrings("enum", problems.Select(problem => problem.Code));
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndArray();
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
    }

    private static void WriteContent(Utf8JsonWriter json, Content content, Content? other = null)
    {
        json.WriteStartObject("content");
        WriteMedia(json, content);
        if (other is not null) WriteMedia(json, other);
        json.WriteEndObject();
    }

    private static void WriteMedia(Utf8JsonWriter json, Content content)
    {
        json.WriteStartObject(content.Type);
        json.WritePropertyName("schema");
        bool isText = content.Type.StartsWith("text/", StringComparison.Ordinal);
        var one = new Field("", content.Fields.Count > 0 ? "object" : isText ? "string" : "", "") { Fields = content.Fields };
        if (content.IsArray || content.Item is not null) one = new Field("", "array", "") { Item = content.Item ?? one };
        if (content.MayBeDocument) WriteOrDocument(json, one);
        else WriteSchema(json, one);
        if (content.Examples.Count > 0) WriteExamples(json, content);
        json.WriteEndObject();
    }

    private static void WriteOrDocument(Utf8JsonWriter json, Field other)
    {
        json.WriteStartObject();
        json.WriteStartArray("anyOf");
        WriteSchema(json, other);
        WriteSchema(json, new Field("", "", "a JSON document, or a part of one"));
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void WriteExamples(Utf8JsonWriter json, Content content)
    {
        json.WriteStartObject("examples");
        for (int i = 0; i < content.Examples.Count; i++)
        {
            json.WriteStartObject((i + 1).ToString(CultureInfo.InvariantCulture));
            json.WritePropertyName("value");
            bool isObject = content.Fields.Count > 0 || content.Type.EndsWith("+json", StringComparison.Ordinal);
            WriteValue(json, content.Item is not null ? "array" : isObject ? "object" : "string", content.Examples[i]);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private static void WriteValue(Utf8JsonWriter json, string type, string value)
    {
        if (type == "string") json.WriteStringValue(value);
        else json.WriteRawValue(value);
    }

    private static void WriteSchema(Utf8JsonWriter json, Field field)
    {
        json.WriteStartObject();
        if (field.Type == Field.Problem) json.WriteString("$ref", ProblemSchema);
        else if (field.Type.Length > 0) WriteType(json, field);
        if (field.Words.Length > 0) json.WriteString("description", field.Words);
        if (field.Item is not null)
        {
            json.WritePropertyName("items");
            WriteSchema(json, field.Item);
        }

        if (field.Fields.Count > 0) WriteFields(json, field.Fields);
        json.WriteEndObject();
    }

    private static void WriteType(Utf8JsonWriter json, Field field)
    {
        string[] types = field.Type.Split('|');
        if (types.Length == 1) json.WriteString("type", field.Type);
        else json.WriteStrings("type", types);
        if (field.Choices.Count > 0) json.WriteStrings("enum", field.Choices);
        if (field.Pattern is not null) json.WriteString("pattern", field.Pattern);
        if (field.Minimum != long.MinValue) json.WriteNumber("minimum", (decimal)field.Minimum);
        if (field.Maximum != long.MaxValue) json.WriteNumber("maximum", (decimal)field.Maximum);
    }

    private static void WriteFields(Utf8JsonWriter json, IReadOnlyList<Field> fields)
    {
        string[] required = [.. fields.Where(field => field.IsRequired).Select(field => field.Name)];
        if (required.Length > 0) json.WriteStrings("required", required);
        json.WriteStartObject("properties");
        foreach (Field field in fields)
        {
            json.WritePropertyName(field.Name);
            WriteSchema(json, field);
        }

        json.WriteEndObject();
    }

    private void WriteComponents(Utf8JsonWriter json)
    {
        json.WriteStartObject("components");
        json.WriteStartObject("schemas");
        json.WritePropertyName("Problem");
        WriteSchema(json, new Field("", "object", "") { Fields = ProblemFields });
        json.WriteEndObject();
        if (settings.HasLogins) WriteSecuritySchemes(json);
        json.WriteEndObject();
    }

    private static void WriteSecuritySchemes(Utf8JsonWriter json)
    {
        json.WriteStartObject("securitySchemes");
        foreach ((string scheme, string words) in Logins)
        {
            json.WriteStartObject(scheme);
            json.WriteString("type", "http");
            json.WriteString("scheme", scheme);
            json.WriteString("description", words);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }
}
