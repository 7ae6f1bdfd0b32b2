using System.Diagnostics;
using System.Security.Cryptography;
using Gache.Node.Clients;
using Gache.Server.Http;
using Gache.Server.Http.Docs;
using Microsoft.Extensions.Logging.Abstractions;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Gache.Server.Tracing;

/// <summary>Sends spans of requests to a collector by OTLP. Only this file uses the exporter. Nothing is sent without <c>--otlp-endpoint</c> or OpenTelemetry's own
/// variable for it.</summary>
/// <remarks>A request is traced if its client asks for it, with a <c>traceparent</c> (W3C Trace Context) that has the sampled flag. So a node adds spans only to
/// traces that somebody looks at. <c>OTEL_TRACES_SAMPLER</c> changes that.</remarks>
internal sealed partial class RequestTracing : IDisposable
{
    private const string TracesPath = "/v1/traces";

    /// <summary>Creates the spans. It creates none while nobody listens.</summary>
    public static readonly ActivitySource Source = new("gache");

    /// <summary>Creates the first spans of traces that begin here. Nobody listens unless <c>OTEL_TRACES_SAMPLER</c> asks for such traces, so other requests cost
    /// nothing.</summary>
    private static readonly ActivitySource Roots = new("gache.root");

    private readonly TracerProvider provider;
    private readonly TimeSpan lastSpansTimeout;

    private RequestTracing(TracerProvider provider, TimeSpan lastSpansTimeout) => (this.provider, this.lastSpansTimeout) = (provider, lastSpansTimeout);

    /// <summary>Starts to send spans.</summary>
    /// <param name="endpoint">The collector, without a path; null for the one that OpenTelemetry's variables name.</param>
    /// <param name="settings">The settings of this node. The spans report some of them.</param>
    /// <param name="variables">OpenTelemetry's variables; null for those of this process.</param>
    /// <param name="log">Receives a warning for each variable that is ignored.</param>
    /// <returns>Null if there is no collector, or traces are turned off.</returns>
    public static RequestTracing? Open(Uri? endpoint, ApiSettings settings, OpenTelemetryVariables? variables = null, ILogger? log = null)
    {
        variables ??= OpenTelemetryVariables.OfProcess();
        log ??= NullLogger.Instance;
        RequestTracing? tracing = null;
        try
        {
            Uri? collector = endpoint is null ? variables.Endpoint() : new Uri(endpoint, TracesPath);
            if (collector is not null && !variables.IsOff()) tracing = new RequestTracing(Build(collector, settings, variables), settings.LastSpansTimeout);
        }
        catch (Exception failure) when (failure is ArgumentException or InvalidOperationException or IOException or UnauthorizedAccessException or CryptographicException)
        {
            LogOff(log, failure.Message); // the library refuses a limit or a certificate, which must not keep a database from starting
        }

        foreach (string warning in variables.Warnings) LogIgnored(log, warning);
        return tracing;
    }

    /// <summary>Returns a handler that records a span for each traced request.</summary>
    public static RequestDelegate Around(RequestDelegate answer) => context =>
        context.Request.Headers.TraceParent is { Count: 1 } told && ActivityContext.TryParse(told, context.Request.Headers.TraceState, isRemote: true, out ActivityContext parent)
            ? TraceAsync(context, answer, Source, parent)
            : Roots.HasListeners() ? TraceAsync(context, answer, Roots, default) : answer(context);

    /// <inheritdoc/>
    public void Dispose()
    {
        provider.Shutdown((int)lastSpansTimeout.TotalMilliseconds);
        provider.Dispose();
    }

    private static TracerProvider Build(Uri collector, ApiSettings settings, OpenTelemetryVariables variables)
    {
        IReadOnlyList<KeyValuePair<string, string>> headers = variables.Headers();
        Sampler sampler = variables.Sampler(out bool beginsTraces);
        // By default the library does not send a batch again. The specification wants a retry after 429, 502, 503 and 504, and if there is no answer.
        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection([.. variables.ForLibrary(), new("OTEL_DOTNET_EXPERIMENTAL_OTLP_RETRY", "in_memory")]).Build();
        TracerProviderBuilder builder = Sdk.CreateTracerProviderBuilder()
            .ConfigureServices(services => services.AddSingleton(configuration))
            .ConfigureResource(resource => resource.Clear().AddTelemetrySdk()
                .AddService("gache", serviceVersion: settings.Version, serviceInstanceId: settings.AdvertisedApi).AddAttributes(variables.Resource()))
            .AddSource(Source.Name)
            .SetSampler(sampler)
            .AddOtlpExporter(otlp =>
            {
                (otlp.Endpoint, otlp.Protocol, otlp.TimeoutMilliseconds) = (collector, OtlpExportProtocol.HttpProtobuf, variables.TimeoutMilliseconds());
                Func<HttpClient> create = otlp.HttpClientFactory;
                otlp.HttpClientFactory = () =>
                {
                    HttpClient client = create();
                    foreach ((string name, string value) in headers) client.DefaultRequestHeaders.TryAddWithoutValidation(name, value);
                    return client;
                };
            });
        return (beginsTraces ? builder.AddSource(Roots.Name) : builder).Build();
    }

    private static async Task TraceAsync(HttpContext context, RequestDelegate answer, ActivitySource source, ActivityContext parent)
    {
        if (source == Roots) Activity.Current = null; // the web server may have an activity of its own, which nobody records
        using Activity? span = source.StartActivity("request", ActivityKind.Server, parent);
        await answer(context).ConfigureAwait(false);
        if (span is not { IsAllDataRequested: true }) return;

        string route = Operations.RouteOf(Target.Parse(RawTarget.Of(context)).Path); // without the key, because spans leave the machine
        int status = context.Response.StatusCode;
        span.DisplayName = $"{context.Request.Method} {route}";
        span.SetTag("http.request.method", context.Request.Method);
        span.SetTag("http.route", route);
        span.SetTag("http.response.status_code", status);
        span.SetTag("gache.hops", ForwardedHop.CountOf(context));
        if (status >= StatusCodes.Status500InternalServerError) span.SetStatus(ActivityStatusCode.Error);
    }

    [LoggerMessage(EventId = 405, Level = LogLevel.Warning, Message = "traces: {Warning}")]
    private static partial void LogIgnored(ILogger log, string warning);

    [LoggerMessage(EventId = 406, Level = LogLevel.Warning, Message = "tracing is off, because OpenTelemetry rejected a setting: {Why}")]
    private static partial void LogOff(ILogger log, string why);
}
