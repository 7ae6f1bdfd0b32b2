using System.Globalization;
using System.Text.Json;
using Gache.Node.Access;
using Gache.Node.Json;
using Gache.Node.Problems;
using Gache.Server.Http.Keys;
using Gache.Server.Http.Parameters;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Transactions;
using Microsoft.Extensions.Primitives;

namespace Gache.Server.Http.Many;

/// <summary>An operation as a line of a batch or a part of a transaction gives it.</summary>
/// <param name="Kind">What the operation does.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value of a set; else empty.</param>
/// <param name="Counter">The counter operation of an add.</param>
/// <param name="Ttl">How long the key lives.</param>
/// <param name="Condition">The condition on the key, or null for none. Always null in a transaction.</param>
/// <param name="IdempotencyKey">The idempotency key, or empty for none. Always empty in a transaction.</param>
internal sealed record OperationText(
    TxnOperationKind Kind, byte[] Key, byte[] Value, CounterTerms Counter, Ttl Ttl, Condition? Condition, ReadOnlyMemory<byte> IdempotencyKey)
{
    /// <summary>True if a repeat cannot carry out the command a second time.</summary>
    public bool KeepsFromRepeating => Condition?.AnyOf is not null || !IdempotencyKey.IsEmpty;

    /// <summary>The rights that the operation needs. The answer to an addition is the sum, so it also needs the right to read.</summary>
    public Rights Needs => NeedsOf(Kind);

    /// <summary>Returns the rights that an operation of this kind needs.</summary>
    public static Rights NeedsOf(TxnOperationKind kind) => kind switch
    {
        TxnOperationKind.Get => Rights.Read,
        TxnOperationKind.Add => Rights.Read | Rights.Write,
        _ => Rights.Write,
    };

    /// <summary>Reads an operation.</summary>
    /// <param name="json">The object.</param>
    /// <param name="maxValueBytes">The largest value in bytes.</param>
    /// <param name="isAlone">True if the operation is a line of a batch, and so may have a condition and an idempotency key.</param>
    /// <returns>The operation, or the problem with its text.</returns>
    public static (OperationText? Operation, Problem? Wrong, string Detail) Read(JsonElement json, int maxValueBytes, bool isAlone)
    {
        if (json.ValueKind == JsonValueKind.Array && isAlone)
            return Malformed("a batch must not be a JSON array. Remove the outer brackets and the commas between the commands. "
                + "Put each command on its own line");
        if (json.ValueKind != JsonValueKind.Object) return Malformed("an operation must be a JSON object: {\"op\":\"set\",\"key\":\"…\",\"value\":\"…\"}");
        var fields = new Dictionary<string, JsonElement>();
        foreach (JsonProperty field in json.EnumerateObject())
        {
            if (!fields.TryAdd(field.Name, field.Value)) return Malformed($"'{Shorten(field.Name)}' appears twice");
        }

        if (isAlone && (fields.ContainsKey("then") || fields.ContainsKey("compare")))
            return Malformed("this line is a transaction. Send it to /txn as a separate request");
        if (!fields.Remove("op", out JsonElement op))
            return Malformed(isAlone ? "'op' is missing. A batch has one operation on each line, as a JSON object" : "'op' is missing");
        if (KindOf(op) is not { } kind) return Malformed("'op' must be set, get, delete, add or touch");
        if (!fields.Remove("key", out JsonElement keyField) || JsonBytes.Read(keyField) is not { } key) return Malformed($"'key' {JsonBytes.Words}");
        if (key.Length == 0) return (null, ProblemTable.KeyEmpty, "the key must not be empty");
        if (key.Length > StoreLimits.MaxKeyBytes)
            return (null, ProblemTable.KeyTooLong, $"the key exceeds the limit of {StoreLimits.MaxKeyBytes} bytes");

        byte[] value = [];
        CounterTerms counter = new(0);
        bool mayLive = kind is TxnOperationKind.Set or TxnOperationKind.Add;
        JsonElement valueField = default;
        if (mayLive && !fields.Remove("value", out valueField)) return Malformed("'value' is missing");
        if (kind == TxnOperationKind.Set)
        {
            if (JsonBytes.Read(valueField) is not { } bytes) return Malformed($"'value' {JsonBytes.Words}");
            if (bytes.Length > maxValueBytes)
                return (null, ProblemTable.ValueTooLarge, $"the value exceeds the limit of {maxValueBytes} bytes (--max-value)");
            value = bytes;
        }
        else if (kind == TxnOperationKind.Add)
        {
            if (!TryNumber(valueField, out long delta) || !TryTakeNumber(fields, "min", long.MinValue, out long min) || !TryTakeNumber(fields, "max", long.MaxValue, out long max) || min > max)
                return Malformed("in an 'add' operation, 'value', 'min' and 'max' must be 64-bit integers, and 'min' must not be "
                    + "greater than 'max'");
            counter = new CounterTerms(delta, min, max);
        }

        Ttl ttl = default;
        JsonElement ttlField = default;
        bool hasTtl = (mayLive || kind == TxnOperationKind.Touch) && fields.Remove("ttl", out ttlField);
        if (kind == TxnOperationKind.Touch && !hasTtl)
            return Malformed("a 'touch' operation needs a TTL: {\"op\":\"touch\",\"key\":\"…\",\"ttl\":\"30m\"}");
        if (hasTtl && !Ttl.TryParse(TextOf(ttlField), mayKeep: kind == TxnOperationKind.Set, out ttl)) return (null, ProblemTable.TtlMalformed, Ttl.Words);

        Condition? condition = null;
        ReadOnlyMemory<byte> idempotencyKey = default;
        if (isAlone && kind != TxnOperationKind.Get)
        {
            StringValues match = fields.Remove("if_match", out JsonElement matchField) ? TagsOf(matchField) : default;
            StringValues noneMatch = fields.Remove("if_none_match", out JsonElement noneMatchField) ? TagsOf(noneMatchField) : default;
            if (!ConditionHeaders.TryParse(match, noneMatch, out condition)) return (null, ProblemTable.ConditionMalformed, "if_match and if_none_match must be \"*\", a revision, or a list of revisions");
            if (fields.Remove("idempotency_key", out JsonElement named) && (named.ValueKind != JsonValueKind.String || !IdempotencyKeyHeader.TryParse(TextOf(named), out idempotencyKey)))
                return (null, ProblemTable.IdempotencyKeyMalformed, IdempotencyKeyHeader.Words);
        }

        // Refuse unknown names: without a misspelt one the operation would mean something else.
        if (fields.Count > 0) return Malformed($"'{Shorten(fields.Keys.First())}' is not a field of {TextOf(op)}{(isAlone ? "" : " in a transaction")}");
        return (new OperationText(kind, key, value, counter, ttl, condition, idempotencyKey), null, "");
    }

    /// <summary>Returns the encoded write on the stored key that the name stands for; null for a read.</summary>
    public byte[]? Encode(ReadOnlySpan<byte> storedKey)
    {
        if (Kind == TxnOperationKind.Get) return null;
        CommandKind kind = Kind switch
        {
            TxnOperationKind.Set => CommandKind.Set,
            TxnOperationKind.Delete => CommandKind.Delete,
            TxnOperationKind.Touch => CommandKind.Touch,
            _ => CommandKind.Add,
        };
        bool isPlain = Kind != TxnOperationKind.Add && Condition is null && Ttl == default && IdempotencyKey.IsEmpty;
        WriteOptions? options = isPlain ? null : new WriteOptions
        {
            Condition = Condition,
            Counter = Kind == TxnOperationKind.Add ? Counter : null,
            TtlMilliseconds = Ttl.Milliseconds,
            KeepsTtl = Ttl.Keeps,
            IdempotencyKey = IdempotencyKey,
        };
        var command = new CommandDraft(kind, storedKey.Length, Value.Length, options);
        storedKey.CopyTo(command.Key);
        Value.CopyTo(command.Value.Span);
        command.Seal();
        return command.Bytes;
    }

    /// <summary>Returns the operation as a part of a transaction.</summary>
    public TxnOperation ToOperation() => new(Kind, Key, Value, Kind == TxnOperationKind.Add ? Counter : default, Ttl.Milliseconds, Ttl.Keeps);

    private static TxnOperationKind? KindOf(JsonElement op) => TextOf(op) switch
    {
        "set" => TxnOperationKind.Set,
        "get" => TxnOperationKind.Get,
        "delete" => TxnOperationKind.Delete,
        "add" => TxnOperationKind.Add,
        "touch" => TxnOperationKind.Touch,
        _ => null,
    };

    /// <summary>Returns the text of a string, a number as it is written, or an empty text for everything else.</summary>
    private static string TextOf(JsonElement element)
    {
        try
        {
            return element.ValueKind switch
            {
                JsonValueKind.String => element.GetString()!,
                JsonValueKind.Number => element.GetRawText(),
                _ => "",
            };
        }
        catch (InvalidOperationException) // GetString throws this for escapes that are no valid text
        {
            return "";
        }
    }

    private static StringValues TagsOf(JsonElement element) => element.ValueKind == JsonValueKind.Array
        ? string.Join(',', element.EnumerateArray().Select(TextOf))
        : TextOf(element);

    private static bool TryNumber(JsonElement element, out long number) =>
        long.TryParse(TextOf(element), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);

    private static bool TryTakeNumber(Dictionary<string, JsonElement> fields, string name, long otherwise, out long number)
    {
        number = otherwise;
        return !fields.Remove(name, out JsonElement field) || TryNumber(field, out number);
    }

    private static string Shorten(string name) => name.Length <= 64 ? name : name[..64] + "…";

    private static (OperationText?, Problem?, string) Malformed(string words) => (null, ProblemTable.BodyMalformed, words);
}
