using System.Globalization;
using System.Text.Json;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Node.Top;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Store;

namespace Gache.Server.Http.Many;

/// <summary><c>POST /batch</c>: reads one command a line, and answers with one result a line in the same order. Each line succeeds or fails alone.</summary>
/// <remarks>
/// The body is read whole and carried out window by window. The results of a window are sent before the next window begins, so a slow reader holds up only its own
/// batch and takes no memory. So the number of failed lines is known before the answer begins only if one window holds all lines. Only then a header tells it.
/// (HTTP/1.1 could tell it after the answer in a trailer, which Kestrel does not send.)
/// </remarks>
internal sealed class BatchEndpoint(
    ApiSettings settings, BatchRun run, ByteBudget bodies, ByteBudget answers, SlowClients clients, NodeTop top)
{
    /// <summary>The header with the number of results that are errors. The status is 200 whatever the lines did, so this lets a script notice errors without reading
    /// the results. It does not count values that are refused later, because a right ends while they are sent.</summary>
    public const string FailedLines = "Gache-Failed-Lines";

    private const int SharePerLine = 256; // for a window without reads: its results are small

    /// <summary>Results are sent when they have this many bytes. Their text has no budget, so this follows the memory.</summary>
    private int FlushAt => ManyLimits.BytesAtOnce / ApiSettings.LargestBufferBytes * settings.BufferBytes;

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Grant grant, Scope scope, IShard shard)
    {
        Permit permit = grant.Present; // for all lines
        using var share = new BudgetShare(bodies);
        if (await WholeBody.TakeAsync(context, share, settings.MaxRequestBytes, ProblemTable.BatchTooLarge, clients)
            .ConfigureAwait(false) is not { } body) return;
        (int lines, bool isAny) = Count(body.Span);
        if (lines > ManyLimits.MaxLines || !isAny)
        {
            await (isAny
                ? ProblemAnswer.SendAsync(context, ProblemTable.BatchTooLarge,
                    $"the batch exceeds the limit of {ManyLimits.MaxLines} lines; nothing was done")
                : ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, "the body must have one JSON command per line: {\"op\":\"set\",\"key\":\"…\",\"value\":\"…\"}")).ConfigureAwait(false);
            return;
        }

        if (lines > 1 && body.Span.TrimStart(" \t\r\n"u8) is [(byte)'[', ..])
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, $"{JsonFault.NoArray}; nothing was done").ConfigureAwait(false);
            return;
        }

        if (DescribeIfNoCommand(grant, scope, permit, body) is { } fault)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, fault).ConfigureAwait(false);
            return;
        }

        HalfClose.EndsRequest(context);
        context.Response.ContentType = Headers.JsonLines;
        var results = new ByteWriter(4_096);
        int taken = 0;
        bool hasLostRight = false;
        for (ReadOnlyMemory<byte> rest = body; !rest.IsEmpty && !context.RequestAborted.IsCancellationRequested;)
        {
            List<BatchLine> window = Take(grant, scope, permit, ref rest, ref taken);
            if (window.Count == 0) continue;
            using var windowShare = new BudgetShare(answers);
            int shareBytes = window.Exists(line => line.IsRead) ? BodyLimits.AnswerShareBytes : window.Count * SharePerLine;
            bool hasRoom = await clients.TakeAnswerShareAsync(windowShare, shareBytes, context.RequestAborted).ConfigureAwait(false);
            if (hasRoom && !hasLostRight) window = await RunAsync(context, shard, window, windowShare, results).ConfigureAwait(false);
            if (context.RequestAborted.IsCancellationRequested) return;
            hasLostRight |= window.Exists(static line => line.HasLostRight); // later lines may follow from the refused one
            Declined refused = hasLostRight
                ? EndedRights.Of(permit)
                : new Declined(ProblemTable.Overloaded, "this node is running too many batches at once. Try again later");
            foreach (BatchLine line in window.Where(line => !line.IsDone)) line.Fail(refused);

            if (!context.Response.HasStarted && !rest.Span.ContainsAnyExcept(" \t\r\n"u8))
                context.Response.Headers[FailedLines] = window.Count(line => line.HasError).ToString(CultureInfo.InvariantCulture);
            if (!await SendAsync(context, window, window.Count, results).ConfigureAwait(false)) return; // the client has gone
            hasLostRight |= window.Exists(static line => line.HasLostRight);
        }
    }

    /// <summary>Carries out lines. If their values fill the memory that they may hold, sends the results so far and continues.</summary>
    /// <returns>The lines whose results were not sent.</returns>
    private async Task<List<BatchLine>> RunAsync(HttpContext context, IShard shard, List<BatchLine> lines, BudgetShare share, ByteWriter results)
    {
        bool isAlone = false;
        while (true)
        {
            // The values of later lines may fill the memory, if other shards have them. The first line is then carried out alone.
            isAlone = isAlone || !HasRoom(lines, share);
            await run.RunAsync(shard, isAlone ? lines[..1] : lines, () => !context.RequestAborted.IsCancellationRequested
                && (isAlone || HasRoom(lines, share)), gone: context.RequestAborted).ConfigureAwait(false);
            await AuthorizeAsync(lines).ConfigureAwait(false); // also what was read in earlier rounds
            share.Become(Math.Max(share.Bytes, BytesOf(lines)));
            int done = lines.FindIndex(static line => !line.IsDone);
            if (done < 0 || context.RequestAborted.IsCancellationRequested || lines.Exists(static line => line.HasLostRight)) return lines;
            isAlone = done == 0;
            if (isAlone) continue;
            if (!await SendAsync(context, lines, done, results).ConfigureAwait(false)) return lines;
            lines = lines[done..];
            share.Become(BytesOf(lines));
        }
    }

    private static ValueTask AuthorizeAsync(IEnumerable<BatchLine> lines) => ShardOperation.AuthorizeAsync([.. lines.Where(static line => line.HasPermit)]);

    private bool HasRoom(List<BatchLine> lines, BudgetShare share)
    {
        long bytes = BytesOf(lines);
        if (bytes > settings.MaxHeldBytes) return false;
        if (bytes <= share.Bytes || share.TryGrow(bytes - share.Bytes)) return true;
        clients.MakeRoom(answers);
        return false;
    }

    private static long BytesOf(List<BatchLine> lines) => lines.Sum(static line => (long)line.Result.Value.Length);

    /// <summary>Sends the results of the first lines.</summary>
    private async Task<bool> SendAsync(HttpContext context, List<BatchLine> lines, int count, ByteWriter results)
    {
        for (int i = 0; i < count; i++)
        {
            using (var json = new Utf8JsonWriter(results, JsonText.Options)) lines[i].WriteResult(json);
            results.WriteByte((byte)'\n');
            if (results.Length < FlushAt && i + 1 < count) continue;
            if (!await clients.SendAsync(context, results.WrittenMemory, bodies, answers).ConfigureAwait(false)) return false;
            results.ClearAndTrim(FlushAt);
            await AuthorizeAsync(lines.Skip(i + 1)).ConfigureAwait(false); // the client may have read slowly (P13)
        }

        return true;
    }

    /// <summary>Takes the lines of the next window, which run together.</summary>
    private List<BatchLine> Take(Grant grant, Scope scope, Permit permit, ref ReadOnlyMemory<byte> rest, ref int taken)
    {
        var window = new List<BatchLine>();
        int bytes = 0;
        while (!rest.IsEmpty && window.Count < ManyLimits.LinesAtOnce && bytes < ManyLimits.BytesAtOnce)
        {
            int end = rest.Span.IndexOf((byte)'\n');
            ReadOnlyMemory<byte> line = end < 0 ? rest : rest[..end];
            rest = end < 0 ? default : rest[(end + 1)..];
            taken++;
            if (IsBlank(line.Span)) continue;
            window.Add(BatchLine.Parse(grant, scope, permit, line, taken, settings));
            if (window[^1] is { HasPermit: true } allowed)
                top.SampleOf(scope)?.CountKey(scope.DatabaseOf(0), allowed.Name, !allowed.IsRead);
            bytes += line.Length;
        }

        return window;
    }

    /// <summary>Returns the error of the first line if no line is a command. Such a body is no batch, and must fail as a whole.</summary>
    private string? DescribeIfNoCommand(Grant grant, Scope scope, Permit permit, ReadOnlyMemory<byte> body)
    {
        (Range Line, int Number)? first = null;
        int number = 0;
        foreach (Range line in body.Span.Split((byte)'\n'))
        {
            number++;
            if (IsBlank(body.Span[line])) continue;
            if (BatchLine.IsCommand(body.Span[line])) return null;
            first ??= (line, number);
        }

        string cause = BatchLine.Parse(grant, scope, permit, body[first!.Value.Line], first.Value.Number, settings).Failure!.Detail;
        string advice = cause.Contains("--data-binary", StringComparison.Ordinal)
            ? ""
            : ". Send one JSON command per line, as with curl --data-binary @FILE";
        return $"nothing was done, because no line is a command: {cause}{advice}";
    }

    private static (int Lines, bool IsAny) Count(ReadOnlySpan<byte> body)
    {
        int lines = 0;
        foreach (Range line in body.Split((byte)'\n'))
        {
            if (!IsBlank(body[line])) lines++;
        }

        return (lines, lines > 0);
    }

    private static bool IsBlank(ReadOnlySpan<byte> line) => !line.ContainsAnyExcept(" \t\r"u8);
}
