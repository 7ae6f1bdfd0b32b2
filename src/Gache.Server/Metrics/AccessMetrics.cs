using System.Diagnostics.Metrics;
using Gache.Node.Access;

namespace Gache.Server.Metrics;

/// <summary>The metrics of a node that asks its clients who they are.</summary>
internal static class AccessMetrics
{
    /// <summary>Registers the metrics.</summary>
    public static void AddTo(Meter meter, Authenticator logins, AccessLog log)
    {
        meter.CreateObservableCounter("gache.access.refused", () => (Measurement<long>[])[Refused(401, log.Logins), Refused(403, log.Forbidden)], null, "requests refused because of a missing login or permission, by status");
        meter.CreateObservableCounter("gache.access.anonymous", () => log.Anonymous, null, "requests without a login");
        meter.CreateObservableCounter(
            "gache.access.second_password", () => logins.Required?.SecondUses ?? 0, null,
            "requests and logins that used the second password in --requirepass-file");
        if (logins.Keeper is not { } keeper) return;
        meter.CreateObservableGauge("gache.access.age", () => keeper.Age.TotalSeconds, "s",
            "time since this node last confirmed that its copy of the permissions is current");
    }

    private static Measurement<long> Refused(int status, long count) => new(count, new KeyValuePair<string, object?>("status", status));
}
