using System.Diagnostics.Metrics;
using Gache.Primitives.Keys;
using Gache.Server.Tls;

namespace Gache.Server.Metrics;

/// <summary>The metrics of a node that speaks TLS.</summary>
internal static class TlsMetrics
{
    private static readonly (SecurePort Port, string Name)[] Ports = [(SecurePort.Api, "api"), (SecurePort.Cluster, "cluster"), (SecurePort.Raft, "raft")];

    /// <summary>Registers the metrics.</summary>
    public static void AddTo(Meter meter, ApiSecurity security)
    {
        HandshakeCounters counters = security.Handshakes;
        meter.CreateObservableCounter("gache.tls.handshakes", () => Handshakes(counters), null, "TLS handshakes of incoming connections, by port and result");
        meter.CreateObservableCounter(
            "gache.clear_text",
            () => Ports.Select(port => new Measurement<long>(counters.ClearAt(port.Port), Label("port", port.Name))), null,
            "clear-text (non-TLS) connections by port, including refused ones");
        meter.CreateObservableGauge("gache.certificate.expiry_timestamp", () => Expiry(security.Certificates), "s",
            "expiry time of the --api-certificate, in seconds since 1970");
    }

    private static IEnumerable<Measurement<long>> Handshakes(HandshakeCounters counters)
    {
        foreach ((SecurePort port, string name) in Ports)
        {
            yield return new Measurement<long>(counters.SucceededAt(port), Label("port", name), Label("result", "ok"));
            yield return new Measurement<long>(counters.FailedAt(port), Label("port", name), Label("result", "failed"));
        }
    }

    private static Measurement<long>[] Expiry(ServerCertificates certificates) => certificates.Own is { } own ? [new(own.Ends.ToUnixTimeSeconds())] : [];

    private static KeyValuePair<string, object?> Label(string name, string value) => new(name, value);
}
