using System.Globalization;
using System.Text.Json;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Node.Scans;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Problems;
using Gache.Store;

namespace Gache.Server.Http.Keys;

/// <summary><c>GET /key/{key}?format=json</c>: returns a page of a key's items. Any node answers, without a redirect.</summary>
/// <param name="pages">Reads the pages.</param>
/// <param name="answers">The budget of answers that are being made or sent.</param>
/// <param name="clients">Cuts off slow readers if the budget is used up.</param>
internal sealed class ReadItems(ItemPages pages, ByteBudget answers, SlowClients clients)
{
    private static readonly Declined NoRoom = new(ProblemTable.Overloaded,
        "this node is sending too many pages of results at once. Try again later");
    private static readonly Declined NoConditions =
        new(ProblemTable.HeaderUnsupported,
            "If-Match and If-None-Match cannot be used with format=json, because a page of items has no revision");

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard, byte[] key, ItemQuery query)
    {
        using var share = new BudgetShare(answers);
        CancellationToken gone = context.RequestAborted;
        (ItemPage? page, Declined? why) =
            context.Request.Headers is { IfMatch.Count: > 0 } or { IfNoneMatch.Count: > 0 } ? (null, NoConditions)
            : !await clients.TakeAnswerShareAsync(share, BodyLimits.AnswerShareBytes, gone).ConfigureAwait(false) ? (null, NoRoom)
            : await pages.ReadAsync(permit, shard, key, query, gone).ConfigureAwait(false);
        if (page is null)
        {
            await why!.SendAsync(context).ConfigureAwait(false);
            return;
        }

        ByteWriter body = Write(key, page);
        share.Become(body.Length);
        if (Page.HasBody(context, Headers.Json, body.Length))
            await clients.SendAsync(context, body.WrittenMemory, answers).ConfigureAwait(false);
    }

    private static ByteWriter Write(byte[] key, ItemPage page) =>
        JsonText.ObjectLine(JsonText.Options, 4_096, json =>
        {
            JsonBytes.Write(json, "key"u8, Databases.NameOf(key));
            JsonSize.Write(json, page.Size);
            json.WriteStartArray("items"u8);
            foreach (ReadOnlyMemory<byte>[] item in page.Items) Write(json, page.Size.Kind, item);
            json.WriteEndArray();
            if (page.Next is { } next) json.WriteString("next"u8, next.Encode());
        });

    private static void Write(Utf8JsonWriter json, ValueKind kind, ReadOnlySpan<ReadOnlyMemory<byte>> parts)
    {
        json.WriteStartObject();
        switch (kind)
        {
            case ValueKind.Hash:
                JsonBytes.Write(json, "field"u8, parts[0].Span);
                JsonBytes.Write(json, "value"u8, parts[1].Span);
                break;
            case ValueKind.Set or ValueKind.SortedSet:
                JsonBytes.Write(json, "member"u8, parts[0].Span);
                if (kind == ValueKind.SortedSet) WriteScore(json, parts[1].Span);
                break;
            case ValueKind.Stream:
                json.WriteString("id"u8, parts[0].Span);
                json.WriteStartArray("fields"u8);
                for (int i = 1; i < parts.Length; i += 2) Write(json, ValueKind.Hash, parts.Slice(i, 2));
                json.WriteEndArray();
                break;
            default:
                JsonBytes.Write(json, "value"u8, parts[0].Span);
                break;
        }

        json.WriteEndObject();
    }

    private static void WriteScore(Utf8JsonWriter json, ReadOnlySpan<byte> score)
    {
        if (score.EndsWith("inf"u8)) json.WriteString("score"u8, score); // JSON has no number for it
        else json.WriteNumber("score"u8, double.Parse(score, CultureInfo.InvariantCulture));
    }
}
