using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Gache.Client.Wire;

/// <summary>Writes the operations of batches and transactions, and reads their results.</summary>
internal static class OperationJson
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Returns the name of an operation in the API.</summary>
    public static string NameOf(GacheOperationKind kind) => kind switch
    {
        GacheOperationKind.Get => "get",
        GacheOperationKind.Set => "set",
        GacheOperationKind.Delete => "delete",
        GacheOperationKind.Add => "add",
        GacheOperationKind.SetDocument => "set-document",
        GacheOperationKind.PatchDocument => "patch-document",
        _ => "touch",
    };

    /// <summary>Returns the body of a batch.</summary>
    public static ReadOnlyMemory<byte> Write(IEnumerable<(GacheOperation Operation, string? IdempotencyKey)> items)
    {
        var body = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(body, Options);
        foreach ((GacheOperation operation, string? id) in items)
        {
            Write(json, operation, id);
            json.Flush();
            json.Reset();
            body.Write("\n"u8);
        }

        return body.WrittenMemory;
    }

    /// <summary>Returns the body of a transaction.</summary>
    public static ReadOnlyMemory<byte> Write(GacheTransaction transaction)
    {
        var body = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(body, Options);
        json.WriteStartObject();
        json.WriteStartArray("compare"u8);
        foreach (GacheComparison comparison in transaction.If)
        {
            json.WriteStartObject();
            EntryJson.WriteBytes(json, "key"u8, comparison.Key);
            if (comparison.Condition.Revision is { } revision) json.WriteNumber("revision"u8, revision);
            else json.WriteBoolean("exists"u8, comparison.Condition.MustExist == true);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("then"u8);
        foreach (GacheOperation operation in transaction.Then) Write(json, operation, null);
        json.WriteEndArray();
        json.WriteStartArray("else"u8);
        foreach (GacheOperation operation in transaction.Else) Write(json, operation, null);
        json.WriteEndArray();
        json.WriteEndObject();
        json.Flush();
        return body.WrittenMemory;
    }

    /// <summary>Reads the answer to a transaction.</summary>
    public static GacheTransactionResult ReadResult(GacheTransaction transaction, JsonElement json, string address)
    {
        bool succeeded = json.GetProperty("succeeded"u8).GetBoolean();
        IReadOnlyList<GacheOperation> branch = succeeded ? transaction.Then : transaction.Else;
        JsonElement.ArrayEnumerator results = json.GetProperty("results"u8).EnumerateArray();
        return new GacheTransactionResult(succeeded, [.. branch.Zip(results, (operation, one) => ReadResult(operation, one, address))]);
    }

    /// <summary>Reads the result of one operation.</summary>
    public static GacheResult ReadResult(GacheOperation operation, JsonElement json, string address)
    {
        int status = json.GetProperty("status"u8).GetInt32();
        ulong revision = EntryJson.RevisionOf(json);
        if (json.TryGetProperty("error"u8, out JsonElement problem))
            return new GacheResult { Error = ApiErrors.Read(problem, address), Revision = revision };
        if (status == 404)
        {
            const string Missing = "the key does not exist";
            return new GacheResult { Error = new GacheException(ApiErrors.KeyNotFound, Missing) { Status = 404, Address = address } };
        }

        bool isAddition = operation.Kind == GacheOperationKind.Add;
        return new GacheResult
        {
            Revision = revision,
            IsNew = status == 201,
            Sum = isAddition ? long.Parse(json.GetProperty("value"u8).GetString()!, CultureInfo.InvariantCulture) : 0,
            Entry = operation.Kind == GacheOperationKind.Get ? EntryJson.ReadAs(operation.Key, json) : null,
        };
    }

    private static void Write(Utf8JsonWriter json, GacheOperation operation, string? idempotencyKey)
    {
        json.WriteStartObject();
        json.WriteString("op"u8, NameOf(operation.Kind));
        EntryJson.WriteBytes(json, "key"u8, operation.Key);
        if (operation.Kind == GacheOperationKind.Set) EntryJson.WriteBytes(json, "value"u8, operation.Value);
        if (operation.Kind == GacheOperationKind.Add) json.WriteNumber("value"u8, operation.Amount);
        if (operation.Min is { } min) json.WriteNumber("min"u8, min);
        if (operation.Max is { } max) json.WriteNumber("max"u8, max);
        if (KeyRequests.TtlOf(operation) is { } ttl) json.WriteString("ttl"u8, ttl);
        if (operation.Condition.Revision is { } revision) json.WriteNumber("if_match"u8, revision);
        else if (operation.Condition.MustExist is { } mustExist) json.WriteString(mustExist ? "if_match"u8 : "if_none_match"u8, "*"u8);
        if (idempotencyKey is not null) json.WriteString("idempotency_key"u8, idempotencyKey);
        json.WriteEndObject();
    }
}
