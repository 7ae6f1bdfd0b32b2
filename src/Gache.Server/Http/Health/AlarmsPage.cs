using Gache.Node.Access;
using Gache.Node.Alarms;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;

namespace Gache.Server.Http.Health;

/// <summary><c>GET /cluster/alarms</c>: the alarms of all nodes, each once.</summary>
internal static class AlarmsPage
{
    /// <summary>The path.</summary>
    public const string Path = "/cluster/alarms";

    /// <summary>Describes the field <c>alarms</c>.</summary>
    public static Field Alarms { get; } = new("alarms", "array", "the alarms of all nodes, each once")
    {
        IsRequired = true,
        Item = new("", "object", "an alarm")
        {
            Fields =
            [
                new("code", "string", "its kind, such as memory-full"),
                new("text", "string", "what happened, and what to do"),
                new("nodes", "array", "the API addresses of the nodes that raise it"),
                new("notice", "boolean", "true if an operator has chosen this state, so that no action is needed; otherwise absent"),
            ],
        },
    };

    /// <summary>Describes the answer.</summary>
    public static Content Report { get; } =
        new(Headers.Json.ToString(), "the alarms", Alarms, new("missing", "array", "the API addresses of nodes that did not answer"));

    /// <summary>Answers the request.</summary>
    public static Task AnswerAsync(HttpContext context, Permit permit, ClusterAlarms cluster, ReadOnlySpan<char> query) =>
        Page.RefuseUnlessRead(context) ?? (query.IsEmpty
            ? SendAsync(context, permit, cluster)
            : ProblemAnswer.SendAsync(context, ProblemTable.ParameterUnknown, $"{Path} takes no parameters"));

    private static async Task SendAsync(HttpContext context, Permit permit, ClusterAlarms cluster)
    {
        long began = RequestTime.Now;
        AlarmReport report = await cluster.GatherAsync().WaitAsync(context.RequestAborted).ConfigureAwait(false);
        RequestTime.Note(context, RequestTime.Spent.ByClient, began); // an open page must not fill the log while a node is silent
        if (!await permit.HoldsAsync().ConfigureAwait(false))
        {
            await Refused.OfEnded(permit).SendAsync(context).ConfigureAwait(false);
            return;
        }

        ByteWriter body = JsonText.ObjectLine(JsonText.Options, 1_024, json =>
        {
            AlarmReport.Write(json, report.Alarms);
            json.WriteStrings("missing", report.Missing);
        });
        await Page.SendAsync(context, Headers.Json, body.WrittenMemory).ConfigureAwait(false);
    }
}
