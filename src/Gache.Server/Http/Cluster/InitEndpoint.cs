using System.Net;
using System.Text.Json;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Node.Founding;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Cluster;

/// <summary><c>POST /cluster/init</c>: lets nodes with <c>--bootstrap manual</c> create their cluster.</summary>
/// <remarks>Any node takes the request, and passes it on to the first node of its list. The client may not reach that address.</remarks>
internal sealed class InitEndpoint(HttpClient peers)
{
    /// <summary>The path of the request.</summary>
    public const string Path = "/cluster/init";

    private static readonly TimeSpan HopTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Answers 200 with the cluster if its listed nodes vote, and else 202 with what the nodes wait for.</summary>
    public async Task AnswerAsync(HttpContext context, IShard? shard)
    {
        if (context.Request.Method != HttpMethods.Post)
        {
            context.Response.Headers.Allow = HttpMethods.Post;
            await ProblemAnswer.SendAsync(context, ProblemTable.MethodNotAllowed, $"{Path} takes POST").ConfigureAwait(false);
            return;
        }

        if (shard is null)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.NotServing, "the node is starting").ConfigureAwait(false);
            return;
        }

        InitAnswer answer = await shard.InitAsync(context.RequestAborted).ConfigureAwait(false);
        if (answer.Creator is { } creator && !context.Request.Headers.ContainsKey(Headers.JoinHop))
            answer = await PassOnAsync(creator, context.RequestAborted).ConfigureAwait(false) ?? answer;
        if (answer.IsRefused)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.RestoreConflict, answer.Waiting).ConfigureAwait(false);
            return;
        }

        if (answer.Cluster.IsNone) context.Response.StatusCode = StatusCodes.Status202Accepted;
        await Page.SendAsync(context, Headers.Json, Write(answer)).ConfigureAwait(false);
    }

    private static ReadOnlyMemory<byte> Write(InitAnswer answer) => JsonText.ObjectLine(options: default, 256, json =>
    {
        if (answer.Cluster.IsNone) json.WriteString("waiting", answer.Waiting);
        else json.WriteString("cluster", answer.Cluster.ToString());
    }).WrittenMemory;

    private static string? TextOf(byte[] body, string field) => JsonText.Read<string?>(body, otherwise: null, root =>
        root.ValueKind == JsonValueKind.Object && root.TryGetProperty(field, out JsonElement text) && text.ValueKind == JsonValueKind.String
            ? text.GetString()
            : null);

    /// <summary>Returns what the first node waits for; null if it has its cluster, which this node is then about to join.</summary>
    private async Task<InitAnswer?> PassOnAsync(string creator, CancellationToken aborted)
    {
        string first = $"{creator}, the first address in --raft-join";
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        limit.CancelAfter(HopTimeout);
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri($"http://{creator}{Path}"));
        request.Headers.Add(Headers.JoinHop, "1");
        try
        {
            using HttpResponseMessage answer = await peers.SendAsync(request, limit.Token).ConfigureAwait(false);
            byte[] body = await answer.Content.ReadAsByteArrayAsync(limit.Token).ConfigureAwait(false);
            return answer.StatusCode switch
            {
                HttpStatusCode.OK => null,
                HttpStatusCode.Accepted => new(default, $"{first}, says: {TextOf(body, "waiting")}"),
                HttpStatusCode.Conflict => new(default, $"{first}, says: {TextOf(body, "detail")}") { IsRefused = true },
                _ => new(default, $"{first}, refuses the request: {TextOf(body, "detail") ?? answer.ReasonPhrase}"),
            };
        }
        catch (HttpRequestException failure)
        {
            return new(default, $"{first}, does not answer: {ConnectFaults.Describe(failure)}");
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            return new(default, $"{first}, does not answer in time");
        }
    }
}
