using System.Globalization;
using System.Text.Json;
using Gache.Commands.Types;
using Gache.Node.Clients;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Node.Scans;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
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
        if (DocumentRight.Hides(context, page?.Size)) (page, why) = (null, DocumentRight.Missing);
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
            foreach (ReadOnlyMemory<byte>[] item in page.Items) Write(json, DataType.Of(page.Size.Kind), item);
            json.WriteEndArray();
            if (page.Next is { } next) json.WriteString("next"u8, next.Encode());
        });

    private static void Write(Utf8JsonWriter json, DataType type, ReadOnlySpan<ReadOnlyMemory<byte>> parts)
    {
        Action<Utf8JsonWriter, ReadOnlySpan<ReadOnlyMemory<byte>>>? writeRest = type.Shape switch
        {
            ItemShape.Whole or ItemShape.Element => null,
            ItemShape.Pair => static (json, rest) => JsonBytes.Write(json, rest[0].Span),
            ItemShape.Scored => static (json, rest) => WriteScore(json, rest[0].Span),
            ItemShape.Entry => WriteFields,
        };
        json.WriteStartObject();
        json.WritePropertyName(type.PartNames[0]);
        JsonBytes.Write(json, parts[0].Span);
        if (writeRest is not null)
        {
            json.WritePropertyName(type.PartNames[1]);
            writeRest(json, parts[1..]);
        }

        json.WriteEndObject();
    }

    private static void WriteFields(Utf8JsonWriter json, ReadOnlySpan<ReadOnlyMemory<byte>> pairs)
    {
        json.WriteStartArray();
        for (int i = 0; i < pairs.Length; i += 2) Write(json, DataType.Of(ValueKind.Hash), pairs.Slice(i, 2));
        json.WriteEndArray();
    }

    private static void WriteScore(Utf8JsonWriter json, ReadOnlySpan<byte> score)
    {
        if (score.EndsWith("inf"u8)) json.WriteStringValue(score); // JSON has no number for it
        else json.WriteNumberValue(double.Parse(score, CultureInfo.InvariantCulture));
    }
}
