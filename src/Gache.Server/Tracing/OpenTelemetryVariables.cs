using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using OpenTelemetry.Trace;

namespace Gache.Server.Tracing;

/// <summary>Reads the environment variables of OpenTelemetry, as its specification describes them.</summary>
/// <remarks>An empty variable counts as unset. A variable that makes no sense, or asks for something that is not built in, is ignored with a warning. Read each
/// setting only once.</remarks>
/// <param name="environment">The variables by name. Those that are not OpenTelemetry's are ignored.</param>
internal sealed class OpenTelemetryVariables(IReadOnlyDictionary<string, string> environment)
{
    private const string Exporter = "OTEL_EXPORTER_OTLP_";
    private const string SignalExporter = "OTEL_EXPORTER_OTLP_TRACES_"; // takes precedence over the general variable
    private const string TracesPath = "/v1/traces";
    private const int DefaultTimeoutMilliseconds = 10_000;

    private static readonly string[] NumberPrefixes = ["OTEL_BSP_", "OTEL_SPAN_", "OTEL_ATTRIBUTE_"];
    private static readonly string[] FileSettings = ["CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"];

    private readonly List<string> warnings = [];

    /// <summary>One sentence for each variable that was ignored. No sentence contains a value that may be secret.</summary>
    public IReadOnlyList<string> Warnings => warnings;

    /// <summary>Reads the variables of this process.</summary>
    public static OpenTelemetryVariables OfProcess() => new(Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
        .Where(variable => ((string)variable.Key).StartsWith("OTEL_", StringComparison.Ordinal))
        .ToDictionary(variable => (string)variable.Key, variable => (string?)variable.Value ?? "", StringComparer.Ordinal));

    /// <summary>Returns whether the variables turn traces off.</summary>
    public bool IsOff()
    {
        if (Read("OTEL_SDK_DISABLED") is { } disabled)
        {
            if (disabled.Equals("true", StringComparison.OrdinalIgnoreCase)) return true;
            if (!disabled.Equals("false", StringComparison.OrdinalIgnoreCase)) Ignore("OTEL_SDK_DISABLED", "it is neither true nor false");
        }

        string? exporter = Read("OTEL_TRACES_EXPORTER");
        if (exporter is not null and not "none" and not "otlp") Ignore("OTEL_TRACES_EXPORTER", "only otlp and none are supported");
        return exporter == "none";
    }

    /// <summary>Returns where spans are sent, or null if no variable names a collector that can be used.</summary>
    public Uri? Endpoint()
    {
        Uri? endpoint = ReadUrl(SignalExporter + "ENDPOINT");
        if (endpoint is null && ReadUrl(Exporter + "ENDPOINT") is { } general)
            endpoint = new UriBuilder(general) { Path = general.AbsolutePath.TrimEnd('/') + TracesPath }.Uri;
        if (endpoint is null) return null;

        (string name, string? protocol) = ReadExporter("PROTOCOL");
        if (protocol is null or "http/protobuf") return endpoint;
        warnings.Add($"{name} is not http/protobuf, so the collector is not used. "
            + $"Use the collector's port for OTLP over HTTP (usually 4318), and set {name}=http/protobuf");
        return null;
    }

    /// <summary>Returns headers for the collector, such as a token.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Headers()
    {
        (string name, string? list) = ReadExporter("HEADERS");
        IReadOnlyList<KeyValuePair<string, string>> headers = ReadList(name, list);
        if (headers.All(header => header.Value.All(character => character is >= ' ' and <= '~'))) return headers;
        Ignore(name, "a value contains characters that are not allowed in an HTTP header");
        return [];
    }

    /// <summary>Returns how long a batch of spans may take, retries included, in milliseconds.</summary>
    public int TimeoutMilliseconds()
    {
        (string name, string? text) = ReadExporter("TIMEOUT");
        if (text is null) return DefaultTimeoutMilliseconds;
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int timeout)) return timeout == 0 ? int.MaxValue : timeout; // 0 is no limit
        Ignore(name, "it is not a number of milliseconds");
        return DefaultTimeoutMilliseconds;
    }

    /// <summary>Returns the attributes that the operator gives this node. If a name is repeated, its last value counts.</summary>
    public IEnumerable<KeyValuePair<string, object>> Resource()
    {
        var attributes = new Dictionary<string, object>();
        foreach ((string name, string value) in ReadList("OTEL_RESOURCE_ATTRIBUTES", Read("OTEL_RESOURCE_ATTRIBUTES"))) attributes[name] = value;
        if (Read("OTEL_SERVICE_NAME") is { } service) attributes["service.name"] = service;
        return attributes;
    }

    /// <summary>Returns the sampler, which decides which requests are traced. By default the client decides.</summary>
    /// <param name="beginsTraces">True if a request without a trace of its client may begin one.</param>
    public Sampler Sampler(out bool beginsTraces)
    {
        const string Name = "OTEL_TRACES_SAMPLER";
        const string ParentBased = "parentbased_";
        string name = Read(Name)?.ToLowerInvariant() ?? $"{ParentBased}always_off";
        bool isParentBased = name.StartsWith(ParentBased, StringComparison.Ordinal);
        Sampler? root = (isParentBased ? name[ParentBased.Length..] : name) switch
        {
            "always_on" => new AlwaysOnSampler(),
            "always_off" => new AlwaysOffSampler(),
            "traceidratio" => new TraceIdRatioBasedSampler(Ratio()),
            _ => null,
        };
        if (root is null)
        {
            Ignore(Name, "only always_on, always_off and traceidratio are supported, with or without the prefix parentbased_");
            (root, isParentBased) = (new AlwaysOffSampler(), true);
        }

        beginsTraces = root is not AlwaysOffSampler;
        return isParentBased ? new ParentBasedSampler(root) : root;
    }

    /// <summary>Returns the settings that the exporter's library reads itself: the limits of its queue and of a span, certificates, and compression.</summary>
    public IEnumerable<KeyValuePair<string, string?>> ForLibrary()
    {
        foreach (string name in environment.Keys)
        {
            if (!NumberPrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal)) || Read(name) is not { } number) continue;
            if (int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out _)) yield return new(name, number);
            else Ignore(name, "it is not a whole number");
        }

        foreach (string setting in FileSettings) yield return new(Exporter + setting, ReadExporter(setting).Value);

        (string compressed, string? compression) = ReadExporter("COMPRESSION");
        if (compression?.ToLowerInvariant() is null or "gzip" or "none") yield return new(Exporter + "COMPRESSION", compression);
        else Ignore(compressed, "only gzip and none are supported");
    }

    private double Ratio()
    {
        const string Name = "OTEL_TRACES_SAMPLER_ARG";
        if (Read(Name) is not { } text) return 1;
        if (double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double ratio) && ratio is >= 0 and <= 1) return ratio;
        Ignore(Name, "it is not a number from 0 to 1");
        return 1;
    }

    private string? Read(string name) => environment.TryGetValue(name, out string? value) && value.Trim() is { Length: > 0 } text ? text : null;

    private (string Name, string? Value) ReadExporter(string setting) =>
        Read(SignalExporter + setting) is { } value ? (SignalExporter + setting, value) : (Exporter + setting, Read(Exporter + setting));

    private Uri? ReadUrl(string name)
    {
        if (Read(name) is not { } text) return null;
        if (Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https") return url;
        Ignore(name, "it is not a URL that begins with http:// or https://");
        return null;
    }

    /// <summary>Reads <c>name=value,name=value</c>, percent-encoded. One mistake makes the whole list invalid.</summary>
    private List<KeyValuePair<string, string>> ReadList(string variable, string? list)
    {
        var read = new List<KeyValuePair<string, string>>();
        foreach (string pair in (list ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            int equals = pair.IndexOf('=', StringComparison.Ordinal);
            if (equals > 0 && Decode(pair[..equals].TrimEnd()) is { } name && Decode(pair[(equals + 1)..].TrimStart()) is { } value)
            {
                read.Add(new(name, value));
                continue;
            }

            Ignore(variable, "it must be a comma-separated list of name=value pairs. "
                + "Inside a name or value, write a comma as %2C and a percent sign as %25");
            return [];
        }

        return read;
    }

    /// <summary>Decodes percent-encoded UTF-8, in which a + stands for itself; null if it is malformed.</summary>
    private static string? Decode(string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        int length = 0;
        for (int at = 0; at < bytes.Length; at++, length++)
        {
            if (bytes[at] != '%')
            {
                bytes[length] = bytes[at];
                continue;
            }

            if (at + 2 >= bytes.Length || !byte.TryParse(bytes.AsSpan(at + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out bytes[length])) return null;
            at += 2;
        }

        return Utf8.IsValid(bytes.AsSpan(0, length)) ? Encoding.UTF8.GetString(bytes, 0, length) : null;
    }

    private void Ignore(string name, string why) => warnings.Add($"{name} is ignored: {why}");
}
