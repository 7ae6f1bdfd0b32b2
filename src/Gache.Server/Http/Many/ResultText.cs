using System.Globalization;
using System.Text.Json;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Server.Http.Keys;
using Gache.Server.Http.Problems;
using Gache.Store.Items;
using Gache.Store.Transactions;

namespace Gache.Server.Http.Many;

/// <summary>Writes the result of one operation as JSON: the status that it would have as a request of its own, and what it wrote or read.</summary>
internal static class ResultText
{
    /// <summary>Writes the result of an operation that was carried out.</summary>
    /// <param name="json">Where the result is written.</param>
    /// <param name="result">The result.</param>
    /// <param name="expiresInMilliseconds">The time until a read key expires; null if that is not known, or if it does not expire.</param>
    public static void Write(Utf8JsonWriter json, in TxnResult result, ulong? expiresInMilliseconds = null)
    {
        CollectionSize? unpacked = result.Value.IsEmpty ? result.Collection : null;
        json.WriteStartObject();
        json.WriteNumber("status"u8, result.Kind switch
        {
            _ when unpacked is not null => PackedAnswer.ProblemOf(unpacked.Value).Status,
            TxnOperationKind.Set => result.Existed ? StatusCodes.Status200OK : StatusCodes.Status201Created,
            TxnOperationKind.Delete => StatusCodes.Status204NoContent,
            TxnOperationKind.Get or TxnOperationKind.Touch when !result.Existed => StatusCodes.Status404NotFound,
            _ => StatusCodes.Status200OK,
        });
        if (result.Kind != TxnOperationKind.Delete && result.Revision != 0) json.WriteNumber("revision"u8, result.Revision);
        if (result.Kind == TxnOperationKind.Add) json.WriteString("value"u8, result.Number.ToString(CultureInfo.InvariantCulture));
        if (result.Collection is not { IsString: true }) JsonSize.Write(json, result.Collection, result.Value.Span);
        if (unpacked is { } size)
        {
            json.WritePropertyName("error"u8);
            ProblemAnswer.Write(json, PackedAnswer.ProblemOf(size), PackedAnswer.WordsOf(size));
        }
        else if (result.Kind == TxnOperationKind.Get && result.Existed)
        {
            JsonBytes.Write(json, "value"u8, result.Value.Span);
        }

        if (expiresInMilliseconds is { } left) json.WriteNumber("expiresInMs"u8, left);
        json.WriteEndObject();
    }

    /// <summary>Writes the error of an operation that was not carried out, or is not known to be.</summary>
    /// <param name="json">Where the result is written.</param>
    /// <param name="problem">The kind of error.</param>
    /// <param name="detail">The detail text.</param>
    /// <param name="revision">The revision of the key if a condition failed; 0 for none.</param>
    public static void Write(Utf8JsonWriter json, Problem problem, string detail, ulong revision)
    {
        json.WriteStartObject();
        json.WriteNumber("status"u8, problem.Status);
        if (revision != 0) json.WriteNumber("revision"u8, revision);
        json.WritePropertyName("error"u8);
        ProblemAnswer.Write(json, problem, detail);
        json.WriteEndObject();
    }
}
