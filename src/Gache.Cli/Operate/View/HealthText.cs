using Gache.Cli.Operate.Api;
using Gache.Cli.Terminals;
using Gache.Replication;

namespace Gache.Cli.Operate.View;

/// <summary>Describes the health of a cluster in one sentence, in the words of <c>/ui</c> (<c>Ui/health.js</c>).</summary>
internal static class HealthText
{
    /// <summary>Returns the sentence about the worst fault, or that all is well.</summary>
    /// <param name="view">The cluster, with at least one shard.</param>
    /// <param name="report">The alarms of all nodes; null if they are not known.</param>
    public static string Sentence(ClusterView view, AlarmsJson? report) =>
        Printable.Line(DescribeUnserved(view) ?? DescribeWarning(view, report) ?? DescribeWell(view));

    private static string? DescribeUnserved(ClusterView view)
    {
        ShardJson?[] owners = view.Owners();
        ShardJson[] owned = [.. owners.OfType<ShardJson>()]; // one item for each slot
        if (Array.FindAll(owned, static shard => shard.Leader.Length == 0) is [var leaderless, ..] lost)
            return $"{Keys(lost.Length)} are not served: shard {ClusterView.Short(leaderless.Shard)} has no leader.";
        if (owned.Length < owners.Length) return $"{Keys(owners.Length - owned.Length)} are not served: no shard has them.";
        if (Array.FindAll(owned, HasSilentLeader) is [var silent, ..] doubtful)
            return $"{Keys(doubtful.Length)} may not be served: the leader of shard {ClusterView.Short(silent.Shard)} does not answer.";
        return null;

        static bool HasSilentLeader(ShardJson shard) =>
            shard.Members.Any(member => member.Api == shard.Leader && member.Reachable == false);

        static string Keys(int slots) => slots == 1 ? "Keys in 1 slot" : FormattableString.Invariant($"Keys in {slots} slots");
    }

    private static string? DescribeWarning(ClusterView view, AlarmsJson? report)
    {
        string[] down =
        [
            .. view.Members.Select(static pair => pair.Member)
                .Where(member => member.Reachable == false || report?.Missing.Contains(member.Api) is true)
                .Select(static member => member.Api is { Length: > 0 } api ? api : ClusterView.Short(member.Id))
                .Order(StringComparer.Ordinal),
        ];
        string? fault = down is [var only] ? $"{only} does not answer"
            : down.Length > 1 ? FormattableString.Invariant($"{down.Length} nodes do not answer: {AlarmText.Few(down)}")
            : report is null ? "the alarms are not known"
            : report.Alarms.Any(static alarm => AlarmCodes.NeedsAction(alarm.Code)) ? "an alarm is raised"
            : null;
        return fault is null ? null : $"All keys are served, but {fault}.";
    }

    private static string DescribeWell(ClusterView view) => (view.Shards.Count, view.Members.Count()) switch
    {
        (_, 1) => "All is well: this node serves all keys.",
        (1, var nodes) => FormattableString.Invariant($"All is well: {nodes} nodes serve all keys."),
        var (shards, nodes) => FormattableString.Invariant($"All is well: {shards} shards on {nodes} nodes serve all keys."),
    };
}
