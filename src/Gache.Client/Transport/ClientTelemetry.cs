using System.Diagnostics;
using System.Diagnostics.Metrics;
using Gache.Client.Wire;

namespace Gache.Client.Transport;

/// <summary>The client's traces and metrics, with OpenTelemetry's names for databases. They never contain keys or values.</summary>
internal static class ClientTelemetry
{
    private static readonly ActivitySource Source = new(GacheClient.TelemetryName);
    private static readonly Meter Meter = new(GacheClient.TelemetryName);

    private static readonly Histogram<double> Duration = Meter.CreateHistogram(
        "db.client.operation.duration", "s", "The duration of a request, including its retries.", tags: null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] });

    public static Counter<long> Retries { get; } = Meter.CreateCounter<long>("gache.client.retries", "{try}", "Retried attempts.");

    public static Counter<long> LostLocks { get; } =
        Meter.CreateCounter<long>("gache.client.locks.lost", "{lock}", "Locks that were lost before their release.");

    public static Activity? Start(string name) => Source.StartActivity(name, ActivityKind.Client);

    /// <summary>Records the end of a request. The reply is null if it was cancelled.</summary>
    public static void End(Activity? activity, string name, ApiReply? reply, TimeSpan time)
    {
        if (activity is null && !Duration.Enabled) return;
        string? error = reply is null ? "cancelled" : reply.Error is { } failure && !ApiErrors.IsDeclined(failure) ? failure.Code : null;
        var tags = new TagList { { "db.system.name", "gache" }, { "db.operation.name", name } };
        if (error is not null) tags.Add("error.type", error);
        Duration.Record(time.TotalSeconds, tags);
        if (activity is null) return;
        foreach ((string tag, object? value) in tags) activity.SetTag(tag, value);
        activity.SetTag("gache.node", reply?.Address);
        if (error is not null) activity.SetStatus(ActivityStatusCode.Error, error);
    }
}
