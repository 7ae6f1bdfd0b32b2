using System.Globalization;

namespace Gache.Client.Wire;

/// <summary>Turns an operation into a request on <c>/key/</c>, and the reply into its result.</summary>
internal static class KeyRequests
{
    private const int MaxKeyBytes = 2_048;

    /// <summary>Returns false for a key that only JSON can carry. A batch also gives the right error for an empty or a long key.</summary>
    public static bool FitsInPath(GacheBytes key) => key.Length is > 0 and <= MaxKeyBytes && !HasForbiddenPart(key);

    /// <summary>Returns true if a key has byte 0, or <c>.</c> or <c>..</c> between slashes.</summary>
    public static bool HasForbiddenPart(GacheBytes key)
    {
        ReadOnlySpan<byte> bytes = key.Span;
        foreach (Range segment in bytes.Split((byte)'/'))
        {
            if (bytes[segment] is [(byte)'.'] or [(byte)'.', (byte)'.']) return true;
        }

        return bytes.Contains((byte)0);
    }

    /// <summary>Returns the time to live as the API takes it, or null.</summary>
    public static string? TtlOf(GacheOperation operation) => operation.KeepsTtl ? "keep" : TargetText.Milliseconds(operation.Ttl);

    /// <summary>Returns the request.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="idempotencyKey">The Idempotency-Key, or null.</param>
    /// <param name="wait">How long the node waits for the condition; null if it does not.</param>
    public static ApiRequest Create(GacheOperation operation, string? idempotencyKey, TimeSpan? wait = null)
    {
        GacheOperationKind kind = operation.Kind;
        string target = TargetText.OfKey(operation.Key)
            .WithNumber("add", kind == GacheOperationKind.Add ? operation.Amount : null)
            .WithNumber("min", operation.Min)
            .WithNumber("max", operation.Max)
            .WithText(kind == GacheOperationKind.Touch ? "touch" : "ttl", TtlOf(operation))
            .WithText("type", kind == GacheOperationKind.SetDocument ? "json" : null)
            .WithText("wait", TargetText.Milliseconds(wait))
            .ToString();
        HttpMethod method = kind switch
        {
            GacheOperationKind.Get => HttpMethod.Get,
            GacheOperationKind.Set or GacheOperationKind.SetDocument => HttpMethod.Put,
            GacheOperationKind.PatchDocument => HttpMethod.Patch,
            GacheOperationKind.Delete => HttpMethod.Delete,
            _ => HttpMethod.Post,
        };
        return new ApiRequest(OperationJson.NameOf(kind), method, target)
        {
            Body = operation.Value.Memory,
            Key = operation.Key,
            IsWrite = kind != GacheOperationKind.Get,
            IdempotencyKey = idempotencyKey,
            Header = operation.Condition switch
            {
                { Revision: { } revision } => ("If-Match", string.Create(CultureInfo.InvariantCulture, $"\"{revision}\"")),
                { MustExist: { } mustExist } => (mustExist ? "If-Match" : "If-None-Match", "*"),
                _ => null,
            },
        };
    }

    /// <summary>Returns the result.</summary>
    /// <exception cref="GacheException">The reply is an error, and not only a condition that does not hold.</exception>
    public static GacheResult Read(GacheOperation operation, ApiReply reply)
    {
        if (reply.Error is { } error)
            return ApiErrors.IsDeclined(error) ? new GacheResult { Error = error, Revision = reply.Revision ?? 0 } : throw error;
        if (operation.Kind == GacheOperationKind.Delete && reply.Status == 204) return new GacheResult();
        if (operation.WritesDocument && reply is { Revision: null, Body: [] }) return new GacheResult { IsNew = reply.Status == 201 };

        // Without this check the page of any web server would count as a value, or as a stored write.
        if (reply.Revision is not { } revision) throw reply.Unexpected();
        long sum = 0;
        if (operation.Kind == GacheOperationKind.Add && !long.TryParse(reply.Body, CultureInfo.InvariantCulture, out sum))
            throw reply.Unexpected();
        bool isRead = operation.Kind == GacheOperationKind.Get;
        return new GacheResult
        {
            Revision = revision,
            IsNew = reply.Status == 201,
            Sum = sum,
            Entry = !isRead ? null : new GacheEntry(operation.Key, reply.Body, revision)
            {
                ExpiresIn = reply.ExpiresIn,
                CollectionType = reply.IsJson ? GacheEntry.DocumentType : null,
                ItemCount = reply.IsJson ? reply.Body.Length : 0,
            },
        };
    }
}
