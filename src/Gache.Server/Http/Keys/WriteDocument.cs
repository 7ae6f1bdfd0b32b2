using Gache.Commands.Types.Documents;
using Gache.Json;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Gache.Store;

namespace Gache.Server.Http.Keys;

/// <summary>Answers PATCH, and the POST and PUT of a document. Any node answers, without a redirect.</summary>
internal sealed class WriteDocument(ApiSettings settings, ByteBudget bodies, RequestRouter router, DocumentWrites writes)
{
    /// <summary>A longer body is not parsed on the thread of the sockets.</summary>
    private const int MaxInlineBytes = 16 * 1024;

    private static readonly Declined NoIdempotency = new(
        ProblemTable.HeaderUnsupported, "a write of a document takes no Idempotency-Key. To make a retry safe, send If-Match");

    private static readonly Declined NoJsonPatch = new(
        ProblemTable.PatchUnsupported, "PATCH takes a merge patch (RFC 7396), such as {\"a\":1}, and no list of operations (RFC 6902)");

    /// <summary>Reads the text of a write from the body, executes the write, and answers.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard, DocumentWrite write)
    {
        if (CheckHeaders(context.Request, write) is { } unsupported)
        {
            await SendAsync(context, default, unsupported).ConfigureAwait(false);
            return;
        }

        using var share = new BudgetShare(bodies);
        if (await ReadBodyAsync(context, share, isText: true).ConfigureAwait(false) is not { } text) return;
        (WriteAnswer answer, Declined? why) = Canonicalize(ref text, write.IsMerge) is { } malformed
            ? (default, malformed)
            : await writes.RunAsync(permit, shard, write with { Text = text }).ConfigureAwait(false);
        await SendAsync(context, answer, why).ConfigureAwait(false);
    }

    /// <summary>Answers a write without <c>type</c> that <see cref="MayKeepType"/>. A document stays one if the body is JSON.</summary>
    /// <param name="context">The request.</param>
    /// <param name="permit">The permit for the request.</param>
    /// <param name="shard">This node's shard.</param>
    /// <param name="write">The write, if it is one of a document.</param>
    /// <param name="forbidden">The refusal if the user may not write documents.</param>
    /// <param name="writeString">Answers the request otherwise. It gets the body, or null if that is unread.</param>
    public async Task KeepTypeAsync(
        HttpContext context, Permit permit, IShard shard, DocumentWrite write, Declined? forbidden,
        Func<ReadOnlyMemory<byte>?, Task> writeString)
    {
        (bool isDocument, Declined? why) =
            await writes.IsDocumentAsync(permit, shard, write.Key, write.Condition!.AnyOf!.Value).ConfigureAwait(false);
        if (!isDocument)
        {
            await (why is null ? writeString(null) : why.SendAsync(context)).ConfigureAwait(false);
            return;
        }

        using var share = new BudgetShare(bodies);
        if (await ReadBodyAsync(context, share, isText: false).ConfigureAwait(false) is not { } body) return;
        ReadOnlyMemory<byte> text = WholeBody.WithoutByteOrderMark(body);
        if (Canonicalize(ref text, isMerge: false) is not null)
        {
            await writeString(body).ConfigureAwait(false);
            return;
        }

        (WriteAnswer answer, why) = forbidden is not null
            ? (default, forbidden)
            : await writes.RunAsync(permit, shard, write with { Text = text }).ConfigureAwait(false);
        await SendAsync(context, answer, why).ConfigureAwait(false);
    }

    /// <summary>Returns true if the head of a POST or PUT looks as if its client has read a document, and now writes it back.</summary>
    /// <remarks>
    /// Only the client's node decides. A node that forwards a write looks for a plain command in the log if the answer is lost (P11).
    /// </remarks>
    public static bool MayKeepType(HttpContext context, in KeyWrite write) =>
        write is { HasValue: true, Wait: null, Options: { Condition.AnyOf.IsEmpty: false, IdempotencyKey.IsEmpty: true } }
        && ForwardedHop.CountOf(context) == 0
        && IsJson(context.Request.ContentType);

    private static bool IsJson(ReadOnlySpan<char> contentType)
    {
        ReadOnlySpan<char> type = (contentType.IndexOf(';') is >= 0 and var end ? contentType[..end] : contentType).Trim();
        return type.EndsWith("/json", StringComparison.OrdinalIgnoreCase) || type.EndsWith("+json", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Returns the body on a thread that may parse it, or null if the request was answered with an error.</summary>
    private async Task<ReadOnlyMemory<byte>?> ReadBodyAsync(HttpContext context, BudgetShare share, bool isText)
    {
        long began = RequestTime.Now;
        ReadOnlyMemory<byte>? body = await WholeBody
            .TakeAsync(context, share, settings.MaxValueBytes, ProblemTable.ValueTooLarge, router.Clients, isText).ConfigureAwait(false);
        RequestTime.Note(context, RequestTime.Spent.ByClient, began);
        if (body?.Length > MaxInlineBytes) await router.Leaders.Yield();
        return body;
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
        return isMerge && IsJsonPatch(canonical) ? NoJsonPatch : null;
    }

    /// <summary>The body must tell, because <c>curl --json</c> names no kind of patch.</summary>
    private static bool IsJsonPatch(ReadOnlySpan<byte> text) =>
        text.StartsWith("[{"u8) && text.IndexOf("\"op\":"u8) > 0 && text.IndexOf("\"path\":"u8) > 0;

    private static Task SendAsync(HttpContext context, WriteAnswer answer, Declined? why)
    {
        if (why?.Problem == ProblemTable.PatchUnsupported) context.Response.Headers["Accept-Patch"] = "application/merge-patch+json";
        if (why is { IsUnknown: true }) return ProblemAnswer.SendUnknownAsync(context, why.Problem, why.Detail);
        if (why is not null) return why.SendAsync(context);
        if (answer.Status != ApplyStatus.Done) return DeclinedAnswer.SendAsync(context, answer);
        if (!answer.Existed && context.Request.Method == HttpMethods.Put) context.Response.StatusCode = StatusCodes.Status201Created;
        if (answer.Revision != 0) EntityTags.Set(context.Response.Headers, answer.Revision);
        context.Response.ContentLength = 0;
        return Task.CompletedTask;
    }
}
