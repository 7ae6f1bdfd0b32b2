using Gache.Commands.Types.Documents;
using Gache.Json;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Gache.Store;

namespace Gache.Server.Http.Keys;

/// <summary>Answers PATCH, and POST and PUT with <c>type=json</c>. Any node answers, without a redirect.</summary>
internal sealed class WriteDocument(ApiSettings settings, ByteBudget bodies, RequestRouter router, DocumentWrites writes)
{
    /// <summary>A longer body is not parsed on the thread of the sockets.</summary>
    private const int MaxInlineBytes = 16 * 1024;

    private static readonly Declined NoIdempotency = new(
        ProblemTable.HeaderUnsupported, "a write of a document takes no Idempotency-Key. To make a retry safe, send If-Match");

    private static readonly Declined NoJsonPatch = new(
        ProblemTable.HeaderUnsupported, "PATCH takes a merge patch (RFC 7396), such as {\"a\":1}, and no list of operations (RFC 6902)");

    /// <summary>Reads the text of a write from the body, executes the write, and answers.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard, DocumentWrite write)
    {
        if (CheckHeaders(context.Request, write) is { } unsupported)
        {
            await unsupported.SendAsync(context).ConfigureAwait(false);
            return;
        }

        using var share = new BudgetShare(bodies);
        long began = RequestTime.Now;
        ReadOnlyMemory<byte>? body = await WholeBody
            .TakeAsync(context, share, settings.MaxValueBytes, ProblemTable.ValueTooLarge, router.Clients).ConfigureAwait(false);
        RequestTime.Note(context, RequestTime.Spent.ByClient, began);
        if (body is not { } text) return;
        if (text.Length > MaxInlineBytes) await router.Leaders.Yield();
        (WriteAnswer answer, Declined? why) = Canonicalize(ref text, write.IsMerge) is { } malformed
            ? (default, malformed)
            : await writes.RunAsync(permit, shard, write with { Text = text }).ConfigureAwait(false);
        await SendAsync(context, answer, why).ConfigureAwait(false);
    }

    /// <summary>A JSON Patch is an array. As a merge patch it would replace the whole document.</summary>
    private static Declined? CheckHeaders(HttpRequest request, DocumentWrite write) =>
        request.Headers.ContainsKey(Headers.IdempotencyKey) ? NoIdempotency
        : write.IsMerge && request.ContentType?.Contains("json-patch", StringComparison.OrdinalIgnoreCase) is true ? NoJsonPatch
        : null;

    private static Declined? Canonicalize(ref ReadOnlyMemory<byte> text, bool isMerge)
    {
        if (!JsonText.TryCanonicalize(text.Span, out ReadOnlySpan<byte> canonical, out string? error))
            return new Declined(ProblemTable.BodyMalformed, $"the body is not valid JSON: {error}");
        if (canonical != text.Span) text = canonical.ToArray();
        return isMerge && IsJsonPatch(canonical) ? new Declined(ProblemTable.BodyMalformed, NoJsonPatch.Detail) : null;
    }

    /// <summary>The body must tell, because <c>curl --json</c> names no kind of patch.</summary>
    private static bool IsJsonPatch(ReadOnlySpan<byte> text) =>
        text.StartsWith("[{"u8) && text.IndexOf("\"op\":"u8) > 0 && text.IndexOf("\"path\":"u8) > 0;

    private static Task SendAsync(HttpContext context, WriteAnswer answer, Declined? why)
    {
        if (why is { IsUnknown: true }) return ProblemAnswer.SendUnknownAsync(context, why.Problem, why.Detail);
        if (why is not null) return why.SendAsync(context);
        if (answer.Status != ApplyStatus.Done) return DeclinedAnswer.SendAsync(context, answer);
        if (!answer.Existed && context.Request.Method == HttpMethods.Put) context.Response.StatusCode = StatusCodes.Status201Created;
        if (answer.Revision != 0) EntityTags.Set(context.Response.Headers, answer.Revision);
        context.Response.ContentLength = 0;
        return Task.CompletedTask;
    }
}
