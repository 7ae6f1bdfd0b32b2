using System.Diagnostics.Metrics;
using Gache.Server.Http;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;

namespace Gache.Server.Metrics;

/// <summary><c>/metrics</c>: sends the metrics. Only this file uses the Prometheus exporter, which is a beta package.</summary>
internal sealed class MetricsPage(IApplicationBuilder app)
{
    // The most series of one name, such as the methods and statuses of answers. The library reserves memory for all of them: by default 2,000 for each name, 6 MB in all.
    private static readonly MetricStreamConfiguration Series = new() { CardinalityLimit = 256 };

    private readonly RequestDelegate exporter = app.New().UseOpenTelemetryPrometheusScrapingEndpoint(_ => true).Build();

    /// <summary>Returns the histograms, which are shown in addition to the figures of the meter.</summary>
    public Func<IEnumerable<NamedHistogram>> Histograms { get; set; } = static () => [];

    /// <summary>Registers the exporter for one meter. Other meters of the process are left out, also those of the same name: each host shows its own figures.</summary>
    public static void AddTo(IServiceCollection services, string version, Meter meter) => services.AddOpenTelemetry()
        .ConfigureResource(resource => resource.Clear().AddService("gache", serviceVersion: version, autoGenerateServiceInstanceId: false))
        .WithMetrics(metrics => metrics.AddMeter(meter.Name)
            .AddView(instrument => instrument.Meter == meter ? Series : MetricStreamConfiguration.Drop)
            // With the exporter's cache, a page would show old counters beside new histograms.
            .AddPrometheusExporter(static exporter => exporter.ScrapeResponseCacheDurationMilliseconds = 0));

    /// <summary>Sends the metrics.</summary>
    public Task AnswerAsync(HttpContext context) => Page.RefuseUnlessRead(context) ?? SendAsync(context);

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

        byte[] whole = HistogramText.Append(exported.GetBuffer().AsSpan(0, (int)exported.Length), Histograms());
        await Page.SendAsync(context, response.Headers.ContentType, whole).ConfigureAwait(false);
    }
}
