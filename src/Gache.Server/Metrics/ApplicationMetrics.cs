using System.Globalization;
using System.Text;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Wiring;
using Gache.Store;

namespace Gache.Server.Metrics;

/// <summary>Writes the metrics of applications, in both formats of Prometheus.</summary>
/// <remarks>The exporter cannot show a part of its metrics to a team (P13), and would keep the series of removed applications.</remarks>
internal sealed class ApplicationMetrics(NodeParts node)
{
    /// <summary>The most applications on one page. This bounds the number of series (P10).</summary>
    public const int MaxApplications = 256;

    private const string CounterSuffix = "_total";

    private static readonly (string Name, string Help, Func<Row, double> Read)[] Metrics =
    [
        ("memory_bytes", "memory of an application's keys in this shard", static row => row.Figures.Bytes),
        ("quota_bytes", "an application's memory quota in each shard; 0 for none", static row => row.Application.Options.MaxBytes),
        ("keys", "number of an application's keys in this shard", static row => row.Figures.Keys),
        ("connections", "number of an application's connections to this node", static row => row.Figures.Connections),
        ("calls_total", "commands of an application at this node", static row => row.Figures.Calls),
        ("refusals_total", "commands and logins that were refused for a permission or a limit", static row => row.Figures.Refusals),
        ("run_time_seconds_total", "total time for which an application's commands have run", static row => row.Figures.Microseconds / 1e6),
        ("hits_total", "keys that an application's reads at this node have found", static row => row.Traffic.Hits),
        ("misses_total", "keys that an application's reads at this node have not found", static row => row.Traffic.Misses),
        ("evicted_keys_total", "keys of an application that this node has evicted as the leader", static row => row.Traffic.EvictedKeys),
        ("expired_keys_total", "keys of an application that have expired in this shard", static row => row.Traffic.ExpiredKeys),
        ("received_bytes_total", "bytes that an application's Redis clients have sent to this node", static row => row.Traffic.BytesIn),
        ("sent_bytes_total", "bytes that this node has sent to an application's Redis clients", static row => row.Traffic.BytesOut),
    ];

    /// <summary>Returns the lines for the applications in a scope. Those that use this node come first, and then the oldest.</summary>
    public string Write(Scope scope, bool isOpenMetrics)
    {
        Row[] all =
        [
            .. from application in node.Access?.Rules?.Document.Applications ?? []
               let own = Scope.Of(application.Id)
               where scope.Includes(own)
               let row = new Row(application, node.Usage.Here(application.Id), node.Usage.TrafficHere(own))
               orderby row.Figures is { Keys: 0, Calls: 0 }, Databases.SerialOf(application.Id)
               select row,
        ];
        if (all.Length == 0) return "";
        var text = new StringBuilder();
        foreach ((string name, string help, Func<Row, double> read) in Metrics)
        {
            Describe(name, help);
            foreach (Row row in all.Take(MaxApplications))
                text.Append(CultureInfo.InvariantCulture, $"gache_app_{name}{{app=\"{row.Application.Name}\"}} {read(row)}\n");
        }

        Describe("omitted", "number of applications that this page leaves out");
        return text.Append(CultureInfo.InvariantCulture, $"gache_app_omitted {Math.Max(0, all.Length - MaxApplications)}\n").ToString();

        void Describe(string name, string help)
        {
            bool isCounter = name.EndsWith(CounterSuffix, StringComparison.Ordinal);
            string family = $"gache_app_{(isCounter && isOpenMetrics ? name[..^CounterSuffix.Length] : name)}";
            text.Append(CultureInfo.InvariantCulture, $"# TYPE {family} {(isCounter ? "counter" : "gauge")}\n# HELP {family} {help}\n");
        }
    }

    private sealed record Row(Application Application, ApplicationFigures Figures, ApplicationTraffic Traffic);
}
