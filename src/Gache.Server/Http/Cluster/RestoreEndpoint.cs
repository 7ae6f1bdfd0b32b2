using System.Buffers;
using System.Text;
using Gache.Lifecycle;
using Gache.Lifecycle.Recovery;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;
using Gache.Store.Slots;

namespace Gache.Server.Http.Cluster;

/// <summary><c>/cluster/restore</c>: takes the steps of <c>gache cluster init --from</c> to <see cref="RestoreTarget"/>.</summary>
internal sealed class RestoreEndpoint(ApiSettings settings)
{
    /// <summary>The path of the report, and of the steps that begin an attempt, upload its snapshot and end it.</summary>
    public const string Path = "/cluster/restore";

    /// <summary>The path of the step that writes the identity.</summary>
    public const string CommitPath = "/cluster/restore/commit";

    private const int PieceBytes = 1 << 20;

    /// <summary>Answers a request at one of the two paths.</summary>
    public Task AnswerAsync(HttpContext context, IShard? shard, ReadOnlySpan<char> path, ReadOnlySpan<char> rawQuery)
    {
        string method = context.Request.Method;
        bool isCommit = path is CommitPath;
        if (isCommit ? method != HttpMethods.Post : method is not ("GET" or "POST" or "PUT" or "DELETE"))
        {
            string allowed = isCommit ? HttpMethods.Post : "GET, POST, PUT, DELETE";
            context.Response.Headers.Allow = allowed;
            return ProblemAnswer.SendAsync(context, ProblemTable.MethodNotAllowed, $"{path} takes {allowed}");
        }

        IReadOnlyList<Parameter> known = method == HttpMethods.Get ? []
            : method == HttpMethods.Post && !isCommit ? RestoreForms.OfBegin
            : RestoreForms.OfStep;
        var query = new QueryReader(rawQuery, method, path.ToString(), known);
        (RestoreAttempt attempt, ulong index, long bytes) = Read(ref query, known);
        if (query.Wrong is { } wrong) return ProblemAnswer.SendAsync(context, wrong, query.Detail);
        if (shard is not ShardNode node) return ProblemAnswer.SendAsync(context, ProblemTable.NotServing, "the node is starting");

        // Each step waits for the disk.
        RestoreTarget target = node.Restore;
        ClusterId cluster = attempt.Who.Cluster;
        return method switch
        {
            "GET" => ReportAsync(context, node),
            "PUT" => AnswerAsync(context, UploadAsync(context, target, cluster)),
            "DELETE" => AnswerAsync(context, Task.Run(() => target.End(cluster))),
            _ when isCommit => AnswerAsync(context, Task.Run(() => target.Commit(cluster))),
            _ => AnswerAsync(context, Task.Run(() => target.Begin(attempt, index, bytes))),
        };
    }

    private static (RestoreAttempt Attempt, ulong Index, long Bytes) Read(ref QueryReader query, IReadOnlyList<Parameter> known)
    {
        Dictionary<string, UInt128> numbers = [];
        (string source, string backup, bool countsDowntime) = ("", "", false);
        while (query.Read())
        {
            if (query.Parameter == RestoreForms.Source)
            {
                source = ReadLine(ref query);
            }
            else if (query.Parameter == RestoreForms.Backup)
            {
                backup = ReadLine(ref query);
            }
            else if (query.Parameter == RestoreForms.Downtime)
            {
                countsDowntime = query.IsTrue;
            }
            else if (query.Parameter.Pattern is null)
            {
                numbers[query.Parameter.Name] = (UInt128)query.Number;
            }
            else if (ShardId.TryParse(query.Text.ToString(), out ShardId id) && !id.IsNone)
            {
                numbers[query.Parameter.Name] = id.Value;
            }
            else
            {
                query.RefuseValue($"{query.Parameter.Name} has 32 hexadecimal digits");
            }
        }

        foreach (Parameter needed in known)
        {
            if (query.Wrong is null && !query.Has(needed)) query.Refuse(ProblemTable.ParameterUnknown, $"'{needed.Name}' is missing");
        }

        var who = new FolderIdentity(new(Of(RestoreForms.Node)), new(Of(RestoreForms.Shard)), new(Of(RestoreForms.Cluster)));
        var attempt = new RestoreAttempt(who, (long)Of(RestoreForms.Attempt), source) { Backup = backup, CountsDowntime = countsDowntime };
        return (attempt, (ulong)Of(RestoreForms.Index), (long)Of(RestoreForms.Bytes));

        UInt128 Of(Parameter parameter) => numbers.GetValueOrDefault(parameter.Name);
    }

    private static string ReadLine(ref QueryReader query)
    {
        string line = Encoding.UTF8.GetString(query.Bytes);
        if (line.Length == 0 || line.Any(char.IsControl))
            query.RefuseValue($"the parameter '{query.Parameter.Name}' must be one line of text");
        return line;
    }

    private static async Task AnswerAsync(HttpContext context, Task<string?> step)
    {
        if (await step.ConfigureAwait(false) is { } refusal)
            await ProblemAnswer.SendAsync(context, ProblemTable.RestoreConflict, refusal).ConfigureAwait(false);
        else context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static async Task<string?> UploadAsync(HttpContext context, RestoreTarget target, ClusterId cluster)
    {
        Stream body = context.Request.Body;
        string? refusal = await Task.Run(() => target.Write(cluster, 0, default)).ConfigureAwait(false) // before it takes memory
            ?? await ReceiveAsync(body, target, cluster, context.RequestAborted).ConfigureAwait(false);

        // A client reads the reason only when it has sent all.
        await body.CopyToAsync(Stream.Null, context.RequestAborted).ConfigureAwait(false);
        return refusal;
    }

    private static async Task<string?> ReceiveAsync(Stream body, RestoreTarget target, ClusterId cluster, CancellationToken aborted)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(PieceBytes);
        try
        {
            long offset = 0;
            int length;
            while ((length = await body.ReadAtLeastAsync(buffer, PieceBytes, throwOnEndOfStream: false, aborted).ConfigureAwait(false)) > 0)
            {
                Task<string?> write = Task.Run(() => target.Write(cluster, offset, buffer.AsMemory(0, length)), CancellationToken.None);
                if (await write.ConfigureAwait(false) is { } refusal) return refusal;
                offset += length;
            }

            return await Task.Run(() => target.WhyIncomplete(cluster), aborted).ConfigureAwait(false);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private async Task ReportAsync(HttpContext context, ShardNode node)
    {
        (RestoreTarget target, ShardNodeOptions options) = (node.Restore, node.Options);
        long freeDiskBytes = await Task.Run(target.FindFreeDiskBytes).ConfigureAwait(false);
        ByteWriter report = JsonText.ObjectLine(options: default, 512, json =>
        {
            json.WriteString("id", node.Status.Node.ToString());
            json.WriteString("api", options.ApiAddress);
            json.WriteStrings("listed", options.BootstrapList);
            if (options.FirstOfShard is { } first) json.WriteString("first", first);
            json.WriteBoolean("createsShard", options.CreatesShard);
            json.WriteBoolean("createsCluster", options is { CreatesShard: true, JoinsCluster: false });
            if ((options.Plan?.Slots ?? options.Slots ?? SlotSet.All) is { Count: > 0 } slots) json.WriteString("slots", slots.ToString());
            if (options.Slots is { Count: > 0 } named) json.WriteString("clusterSlot", named.ToString());
            json.WriteBoolean("spare", options.IsSpare);
            json.WriteBoolean("open", settings is { Passwords: null, Access: null or { IsOpenAtFirst: true } });
            json.WriteNumber("featureLevel", options.KnownLevel);
            json.WriteNumber("maxStoreBytes", node.Status.MaxMemoryBytes);
            if (options.Replica.Settings?.Values.Overflow is { } listed) json.WriteString("overflow", listed.ToString());
            if (options.Replica.Settings?.Values.MaxDataBytes is { } dataBytes) json.WriteNumber("maxDataBytes", dataBytes);
            json.WriteNumber("freeDiskBytes", freeDiskBytes);
            if (target.Cluster is { IsNone: false } cluster) json.WriteString("cluster", cluster.ToString());
            if (target.Obstacle is { } obstacle) json.WriteString("obstacle", obstacle);
            if (target.Attempt is not { } attempt) return;
            json.WriteNumber("attempt", attempt.Number);
            json.WriteString("source", attempt.Source);
            json.WriteString("backup", attempt.Backup);
            json.WriteBoolean("downtime", attempt.CountsDowntime);
        });
        await Page.SendAsync(context, Headers.Json, report.WrittenMemory).ConfigureAwait(false);
    }
}
