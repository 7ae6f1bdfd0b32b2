using System.Text;
using Gache.Cli.Operate.Api;
using Gache.Server.Http.Health;

namespace Gache.Cli.Playground;

/// <summary>Asks nodes whether every slot of the cluster is served.</summary>
internal static class ReadyProbe
{
    /// <summary>A running node answers much sooner.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Sends one request to <c>/readyz?scope=cluster</c>.</summary>
    /// <returns>Null if the status is 200, otherwise the reason.</returns>
    public static async Task<string?> WhyNotReadyAsync(NodePlan node, CancellationToken cancel)
    {
        using var client = new ClusterClient(node.Api) { Timeout = AnswerTimeout };
        Reply reply = await client.GetAsync("/readyz?scope=cluster", cancel).ConfigureAwait(false);
        if (reply.IsSuccess) return null;
        if (reply.Status == 0) return "does not answer";
        string reasons = string.Join("; ", Encoding.UTF8.GetString(reply.Body).Trim().Split('\n')
            .Where(static line => !line.StartsWith(Readiness.ToleranceLabel, StringComparison.Ordinal)));
        return reasons.Length > 0 ? reasons : $"HTTP {reply.Status}";
    }
}
