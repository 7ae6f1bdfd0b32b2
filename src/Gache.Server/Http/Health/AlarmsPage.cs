using System.Text.Json;
using Gache.Node.Alarms;
using Gache.Node.Json;
using Gache.Node.Operate;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;

namespace Gache.Server.Http.Health;

/// <summary><c>GET /cluster/alarms</c>: the alarms of all nodes, each once, and the <see cref="Verdict"/>.</summary>
internal static class AlarmsPage
{
    /// <summary>The path.</summary>
    public const string Path = "/cluster/alarms";

    /// <summary>Describes the field <c>alarms</c>.</summary>
    public static Field Alarms { get; } = new("alarms", "array", "the alarms of all nodes, without duplicates")
    {
        IsRequired = true,
        Item = new("", "object", "an alarm")
        {
            Fields =
            [
                new("code", "string", "the alarm's code, such as memory-full"),
                new("text", "string", "what happened, and what to do"),
                new("nodes", "array", "the API addresses of the nodes that raise the alarm"),
                new("notice", "boolean", "true if an operator caused this state on purpose and no action is needed; otherwise absent"),
            ],
        },
    };

    /// <summary>Describes the answer.</summary>
    public static Content Report { get; } = new(
        Headers.Json.ToString(),
        "the alarms",
        Alarms,
        new("missing", "array", "the API addresses of nodes that did not answer"),
        new("verdict", "object", "the health of the cluster, as reported by gache cluster show --check")
        {
            Fields =
            [
                new("finding", "string", "the worst finding") { Choices = [.. Enum.GetValues<Finding>().Select(NameOf)] },
                new("needsAction", "boolean", "true if an operator must take action"),
                new("slots", "integer", "the number of slots that are unavailable or possibly unavailable"),
                new("shard", "string", "the id of a shard with unavailable slots; empty if there is no such shard"),
                new("silent", "array", "the API addresses of members that do not answer"),
            ],
        });

    /// <summary>Answers the request.</summary>
    public static Task AnswerAsync(
        HttpContext context, Permit permit, ClusterAlarms cluster, Func<IEnumerable<ShardView>> shards, ReadOnlySpan<char> query) =>
        Page.RefuseUnlessRead(context) ?? (query.IsEmpty
            ? SendAsync(context, permit, cluster, shards)
            : ProblemAnswer.SendAsync(context, ProblemTable.ParameterUnknown, $"{Path} takes no parameters"));

    private static string NameOf(Finding finding) => JsonNamingPolicy.KebabCaseLower.ConvertName(finding.ToString());

    private static JudgedShard Describe(ShardView shard) => new(
        shard.Shard.ToString(),
        shard.Slots.Sum(static range => range.Last - range.First + 1),
        shard.LeaderApi,
        [.. shard.Members.Select(static member => new JudgedMember(member.ApiAddress, member.IsVoter, member.IsReachable))]);

    private static void Write(Utf8JsonWriter json, Verdict verdict)
    {
        json.WriteStartObject("verdict");
        json.WriteString("finding", NameOf(verdict.Finding));
        json.WriteBoolean("needsAction", verdict.NeedsAction);
        json.WriteNumber("slots", verdict.Slots);
        json.WriteString("shard", verdict.Shard);
        json.WriteStrings("silent", verdict.Silent);
        json.WriteEndObject();
    }

    private static async Task SendAsync(HttpContext context, Permit permit, ClusterAlarms cluster, Func<IEnumerable<ShardView>> shards)
    {
        long began = RequestTime.Now;
        AlarmReport report = await cluster.GatherAsync().WaitAsync(context.RequestAborted).ConfigureAwait(false);
        RequestTime.Note(context, RequestTime.Spent.ByClient, began); // an open page must not fill the log while a node is silent
        if (!await permit.HoldsAsync().ConfigureAwait(false))
        {
            await EndedRights.Of(permit).SendAsync(context).ConfigureAwait(false);
            return;
        }

        ByteWriter body = JsonText.ObjectLine(JsonText.Options, 1_024, json =>
        {
            AlarmReport.Write(json, report.Alarms);
            json.WriteStrings("missing", report.Missing);
            Write(json, Verdict.Of([.. shards().Select(Describe)], report.Alarms.Select(static alarm => alarm.Code), report.Missing));
        });
        await Page.SendAsync(context, Headers.Json, body.WrittenMemory).ConfigureAwait(false);
    }
}
