using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Gache.Cli.CommandLine;
using Gache.Primitives;

namespace Gache.Cli.Operate.Api;

/// <summary>The result of a request: an answer, or the reason why there is none.</summary>
/// <param name="From">The address of the node that was asked.</param>
/// <param name="Status">The HTTP status, or 0 if there is no answer.</param>
/// <param name="Body">The body of the answer.</param>
/// <param name="Fault">The reason why there is no answer.</param>
internal sealed record Reply(string From, int Status, byte[] Body, string Fault = "")
{
    /// <summary>How many bytes of the body are shown if it is not a problem description.</summary>
    private const int MaxShown = 200;

    /// <summary>The revision that the answer names in its header; 0 if there is none.</summary>
    public ulong Revision { get; init; }

    /// <summary>True if the node is alive, but this tool refuses its certificate, or will not send a password in clear text.</summary>
    public bool IsTlsRefused { get; init; }

    /// <summary>True if the request was carried out or accepted.</summary>
    public bool IsSuccess => Status is >= 200 and < 300;

    /// <summary>True if a repeat may help: nobody answered, or the node says "not now".</summary>
    public bool IsForNow => Status is 0 or 429 or 503 or 504;

    /// <summary>The stable error code in the answer, or null.</summary>
    public string? Code => IsSuccess ? null : Problem()?.Code;

    /// <summary>The explanation in a refusal, without its general title; or null.</summary>
    public string? Detail => IsSuccess ? null : Problem()?.Detail;

    /// <summary>The exit code of a subcommand that ends with this reply.</summary>
    public int ExitCode => IsSuccess ? ToolExitCode.Done : Status == 0 ? ToolExitCode.Unreachable : ToolExitCode.Failed;

    /// <summary>The reason why the request did not succeed, for the user.</summary>
    public string Words
    {
        get
        {
            if (IsTlsRefused) return $"{From}: {Fault}";
            if (Status == 0)
            {
                return $"{From} does not answer: {Fault}; "
                    + "name another node with --at HOST:PORT (in a playground, the first node is 127.0.0.1:8001)";
            }
            if (Code == "login-required") return $"{From} needs a login: {LoginOption.Advice}";
            if (Problem() is { Title: not null } problem) return $"{From} refused: {problem.Title}{(problem.Detail is { } detail ? $": {detail}" : "")} ({problem.Code ?? $"HTTP {Status}"})";
            if (Problem() is { Error: { } ofRedis }) return $"{From} refused: {ofRedis}";
            string text = Encoding.UTF8.GetString(Body.AsSpan(0, Math.Min(Body.Length, MaxShown))).Trim();
            return $"{From} answered HTTP {Status}{(text.Length > 0 ? $": {text}" : "")}";
        }
    }

    /// <summary>Reads the body of the answer. Returns null if it does not have the expected form.</summary>
    public T? Read<T>(JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(Body, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Writes the body, which must be JSON, as a field of an object.</summary>
    public void WriteBody(Utf8JsonWriter json, string name)
    {
        using JsonDocument body = JsonDocument.Parse(Body);
        json.WritePropertyName(name);
        body.WriteTo(json);
    }

    private ProblemJson? Problem() => Read(Wire.Default.ProblemJson);
}
