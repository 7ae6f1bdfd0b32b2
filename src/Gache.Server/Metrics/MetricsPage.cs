using System.Diagnostics.Metrics;
using System.Text;
using Gache.Redis;
using Gache.Server.Http;
using Gache.Store;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;

namespace Gache.Server.Metrics;

/// <summary><c>/metrics</c>: sends the metrics. Only this file uses the Prometheus exporter, which is a beta package.</summary>
internal sealed class MetricsPage(IApplicationBuilder app)
{
    private const string OlderFormat = "text/plain; charset=utf-8; version=0.0.4";

    private readonly RequestDelegate exporter = app.New().UseOpenTelemetryPrometheusScrapingEndpoint(_ => true).Build();

    /// <summary>Returns the histograms, which are shown in addition to the figures of the meter.</summary>
    public Func<IEnumerable<NamedHistogram>> Histograms { get; set; } = static () => [];

    /// <summary>Writes the metrics of applications; null until the node has its parts.</summary>
    public ApplicationMetrics? Applications { get; set; }

    /// <summary>Registers the exporter for one meter. Other meters of the process are left out, also those of the same name: each host shows its own figures.</summary>
    public static void AddTo(IServiceCollection services, string version, Meter meter) => services.AddOpenTelemetry()
        .ConfigureResource(resource => resource.Clear().AddService("gache", serviceVersion: version, autoGenerateServiceInstanceId: false))
        .WithMetrics(metrics => metrics.AddMeter(meter.Name)
            .AddView(instrument => instrument.Meter == meter
                ? new MetricStreamConfiguration { CardinalityLimit = MaxSeriesOf(instrument.Name) }
                : MetricStreamConfiguration.Drop)
            // With the exporter's cache, a page would show old counters beside new histograms.
            .AddPrometheusExporter(static exporter => exporter.ScrapeResponseCacheDurationMilliseconds = 0));

    /// <summary>Sends the metrics. An application gets only its own (P13).</summary>
    public Task AnswerAsync(HttpContext context, Scope scope) => Page.RefuseUnlessRead(context) ?? (scope.IsApplication
        ? Page.SendAsync(context, OlderFormat, Encoding.UTF8.GetBytes(Applications?.Write(scope, isOpenMetrics: false) ?? ""))
        : SendAsync(context));

    /// <summary>Returns the most series of a metric. Name each one with labels here, or the library adds its series up.</summary>
    /// <remarks>The library reserves memory for all series, and each full collection has to scan that.</remarks>
    internal static int MaxSeriesOf(string name) => name switch
    {
        "gache.redis.commands" => 3 * (RedisCommands.All.Count + 1), // each result of each command, and of unknown ones
        "gache.redis.command_time" => RedisCommands.All.Count,
        "gache.redis.refusals" or "gache.http.answers" or "gache.server.alarm" or "gache.raft.member_lag" or "gache.gossip.nodes"
            or "gache.store.database_keys" or "gache.access.refused" or "gache.tls.handshakes" or "gache.clear_text" => 256,
        _ => 1,
    };

    private async Task SendAsync(HttpContext context)
    {
        using var exported = new MemoryStream();
        context.Request.Headers.AcceptEncoding = default; // the exporter would compress its part, and text is added to it here
        HttpResponse response = context.Response;
        Stream client = response.Body;
        response.Body = exported;
        try
        {
            await exporter(context).ConfigureAwait(false);
        }
        finally
        {
            response.Body = client;
        }

        bool isOpenMetrics = response.ContentType?.Contains("openmetrics", StringComparison.Ordinal) is true;
        string applications = Applications?.Write(Scope.All, isOpenMetrics) ?? "";
        byte[] whole = HistogramText.Append(exported.GetBuffer().AsSpan(0, (int)exported.Length), Histograms(), applications);
        await Page.SendAsync(context, response.Headers.ContentType, whole).ConfigureAwait(false);
    }
}
