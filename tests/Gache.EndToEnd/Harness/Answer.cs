using System.Text;
using System.Text.Json;
using Gache.Tests;

namespace Gache.EndToEnd.Harness;

/// <summary>A client's knowledge about the effect of a finished request.</summary>
internal enum RequestOutcome
{
    /// <summary>It was answered with success.</summary>
    Done,

    /// <summary>It surely had no effect.</summary>
    NotApplied,

    /// <summary>It may or may not have had an effect.</summary>
    Unknown,
}

/// <summary>An HTTP answer. The status is 0 if there was none.</summary>
internal sealed record Answer(int Status, byte[] Body, IReadOnlyDictionary<string, string> Headers, RequestOutcome Outcome, string? Fault = null)
{
    public string Text => Encoding.UTF8.GetString(Body);

    public string? Location => Headers.GetValueOrDefault("Location");

    public string? ETag => Headers.GetValueOrDefault("ETag");

    /// <summary>The stable code of a problem, or null.</summary>
    public string? Code => Problem?.GetProperty("code").GetString();

    public JsonElement? Problem =>
        Headers.GetValueOrDefault("Content-Type")?.StartsWith("application/problem+json", StringComparison.Ordinal) == true ? Json : null;

    public JsonElement Json => JsonDocument.Parse(Body).RootElement;

    /// <summary>Returns true if a line of a batch's answer says that the node has waited in vain.</summary>
    public static bool IsTimeoutLine(string line) =>
        line.Contains("\"no-leader\"", StringComparison.Ordinal) || line.Contains("\"timeout\"", StringComparison.Ordinal);

    /// <summary>Returns this answer, unless the client, a balancer or a node has waited in vain.</summary>
    /// <exception cref="TimeLimitException">One of them has.</exception>
    public Answer InTime()
    {
        bool hasClientWaited = Fault?.StartsWith(nameof(TaskCanceledException), StringComparison.Ordinal) is true;
        bool hasServerWaited = Status == 504 || (Status == 503 && Code is null or "no-leader");
        return hasClientWaited || hasServerWaited ? throw new TimeLimitException($"{this}") : this;
    }

    public override string ToString() => Fault is null ? $"{Status} {(Body.Length < 2_000 ? Text : $"({Body.Length} bytes)")}" : $"no answer: {Fault}";
}
