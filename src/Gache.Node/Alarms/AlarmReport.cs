using System.Text.Json;
using Gache.Node.Json;
using Gache.Primitives;
using Gache.Replication;

namespace Gache.Node.Alarms;

/// <summary>An alarm that one node reports.</summary>
/// <param name="Node">The node's API address.</param>
/// <param name="Shard">The node's shard.</param>
/// <param name="Code">The name of the code. A later version may have names that this one does not know.</param>
/// <param name="Text">The text.</param>
internal sealed record ReportedAlarm(string Node, ShardId Shard, string Code, string Text);

/// <summary>An alarm with all nodes that raise it.</summary>
/// <param name="Code">The name of the code.</param>
/// <param name="Text">The text of one of the nodes.</param>
/// <param name="Nodes">Their API addresses.</param>
internal sealed record SharedAlarm(string Code, string Text, string[] Nodes);

/// <summary>The alarms of all nodes, each once.</summary>
/// <param name="Alarms">The alarms.</param>
/// <param name="Missing">The API addresses of the nodes that have not answered.</param>
internal sealed record AlarmReport(SharedAlarm[] Alarms, string[] Missing)
{
    /// <summary>The members of a shard raise these together, but each with its own figures.</summary>
    private static readonly Dictionary<string, AlarmCode> WithFigures = new[]
    {
        AlarmCode.MemoryLow, AlarmCode.MemoryFull, AlarmCode.IdempotencyLow, AlarmCode.IdempotencyFull, AlarmCode.RightsOutdated,
        AlarmCode.BacklogFull,
        AlarmCode.IndexLow, AlarmCode.IndexFull,
    }.ToDictionary(static code => code.Name());

    /// <summary>Merges the alarms that say the same. The first of them gives its code and text.</summary>
    public static AlarmReport Of(IReadOnlyList<ReportedAlarm> all, string[] missing)
    {
        HashSet<(ShardId, string?)> raised = [.. all.Select(static one => (one.Shard, (string?)one.Code))];
        IEnumerable<SharedAlarm> merged = all.Where(one => !IsOvertaken(one))
            .GroupBy(static one => WithFigures.ContainsKey(one.Code) ? (one.Shard, one.Code) : (default(ShardId), one.Text))
            .Select(static same => new SharedAlarm(
                same.First().Code, same.First().Text, [.. same.Select(static one => one.Node).Distinct().Order(StringComparer.Ordinal)]));
        return new([.. merged.OrderBy(static one => $"{one.Code} {one.Nodes[0]}", StringComparer.Ordinal)], missing);

        bool IsOvertaken(ReportedAlarm one) =>
            WithFigures.TryGetValue(one.Code, out AlarmCode code) && raised.Contains((one.Shard, code.Worse()?.Name()));
    }

    /// <summary>Writes alarms as the field <c>alarms</c>.</summary>
    public static void Write(Utf8JsonWriter json, IEnumerable<SharedAlarm> alarms)
    {
        json.WriteStartArray("alarms");
        foreach (SharedAlarm alarm in alarms)
        {
            json.WriteStartObject();
            json.WriteString("code", alarm.Code);
            json.WriteString("text", alarm.Text);
            json.WriteStrings("nodes", alarm.Nodes);
            if (!AlarmCodes.NeedsAction(alarm.Code)) json.WriteBoolean("notice", true);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
