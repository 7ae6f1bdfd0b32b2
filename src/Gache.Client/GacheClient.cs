using System.Runtime.CompilerServices;
using System.Text.Json;
using Gache.Client.Calls;
using Gache.Client.Locks;
using Gache.Client.Transport;
using Gache.Client.Wire;

namespace Gache.Client;

/// <summary>
/// The client of a gache cluster. It finds the owner of each key and survives failovers. It is thread-safe: keep one for the life of
/// the application.
/// </summary>
public sealed class GacheClient : IGacheClient, IDisposable
{
    /// <summary>The name of the client's <c>ActivitySource</c> and of its <c>Meter</c>.</summary>
    public const string TelemetryName = "Gache.Client";

    private readonly RequestSender sender;
    private readonly WriteSessions? writes; // null if the user wants no Idempotency-Keys
    private readonly WriteSessions locks; // apart, because a lock may wait for minutes, and no later answer is released meanwhile

    /// <summary>Creates a client without a login. It connects at its first call.</summary>
    /// <param name="addresses">See <see cref="GacheClientOptions.Addresses"/>.</param>
    /// <exception cref="ArgumentException">An address is not valid.</exception>
    public GacheClient(string addresses)
        : this(new GacheClientOptions { Addresses = addresses })
    {
    }

    /// <summary>Creates a client. It connects at its first call.</summary>
    /// <exception cref="ArgumentException">An option is not valid, or a file cannot be read.</exception>
    public GacheClient(GacheClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        sender = new RequestSender(options);
        writes = options.UsesIdempotencyKeys ? new WriteSessions(sender.Slots, ReleaseAnswersAsync) : null;
        locks = new WriteSessions(sender.Slots, ReleaseAnswersAsync);
    }

    /// <inheritdoc/>
    public async Task<GacheEntry?> GetAsync(GacheBytes key, CancellationToken cancel = default) =>
        (await ExecuteAsync(GacheOperation.Get(key), cancel).ConfigureAwait(false)).Entry;

    /// <inheritdoc/>
    public Task<GacheResult> SetAsync(
        GacheBytes key, GacheBytes value, TimeSpan? ttl = null, GacheCondition condition = default, CancellationToken cancel = default) =>
        ExecuteAsync(GacheOperation.Set(key, value, ttl, condition), cancel);

    /// <inheritdoc/>
    public Task<GacheResult> DeleteAsync(GacheBytes key, GacheCondition condition = default, CancellationToken cancel = default) =>
        ExecuteAsync(GacheOperation.Delete(key, condition), cancel);

    /// <inheritdoc/>
    public Task<GacheResult> AddAsync(
        GacheBytes key, long amount = 1, long? min = null, long? max = null, TimeSpan? ttl = null, CancellationToken cancel = default) =>
        ExecuteAsync(GacheOperation.Add(key, amount, min, max, ttl), cancel);

    /// <inheritdoc/>
    public Task<GacheResult> TouchAsync(
        GacheBytes key, TimeSpan ttl, GacheCondition condition = default, CancellationToken cancel = default) =>
        ExecuteAsync(GacheOperation.Touch(key, ttl, condition), cancel);

    /// <inheritdoc/>
    public async Task<GacheResult> ExecuteAsync(GacheOperation operation, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(operation);
        if (operation.WritesDocument)
        {
            if (KeyRequests.HasForbiddenPart(operation.Key))
                throw new GacheException("key-malformed", "the key of a document cannot have byte 0, or . or .. between slashes");
            return KeyRequests.Read(operation, await sender.SendAsync(KeyRequests.Create(operation, null), cancel).ConfigureAwait(false));
        }

        if (!KeyRequests.FitsInPath(operation.Key))
        {
            GacheResult result = (await BatchAsync([operation], cancel).ConfigureAwait(false))[0];
            return result.Error is { } error && !ApiErrors.IsDeclined(error) ? throw error : result;
        }

        ApiReply reply = await SendKeyedAsync(KeyRequests.Create(operation, null), operation.Key, cancel).ConfigureAwait(false);
        return KeyRequests.Read(operation, reply);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<GacheResult>> BatchAsync(IEnumerable<GacheOperation> operations, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(operations);
        return new BatchCall(sender, writes, WithoutDocuments([.. operations])).RunAsync(cancel);
    }

    /// <inheritdoc/>
    public async Task<GacheTransactionResult> TransactAsync(GacheTransaction transaction, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        GacheOperation[] operations = WithoutDocuments([.. transaction.Then, .. transaction.Else]);
        if (operations.Any(operation => operation.Condition != default))
            throw new ArgumentException(
                "An operation in a transaction cannot have its own condition. Move the condition to the transaction's If list.",
                nameof(transaction));

        bool isWrite = operations.Any(operation => operation.Kind != GacheOperationKind.Get);
        GacheBytes firstKey = transaction.If.Count > 0 ? transaction.If[0].Key : operations.Length > 0 ? operations[0].Key : default;
        var request = new ApiRequest("transaction", HttpMethod.Post, "/txn")
        {
            Body = OperationJson.Write(transaction),
            Key = firstKey,
            IsWrite = isWrite,
        };
        ApiReply reply = await SendKeyedAsync(request, firstKey, cancel).ConfigureAwait(false);
        return reply.ReadJson(json => OperationJson.ReadResult(transaction, json, reply.Address));
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<GacheEntry> ListAsync(
        GacheBytes prefix, GacheListOptions? options = null, [EnumeratorCancellation] CancellationToken cancel = default)
    {
        string? cursor = null;
        do
        {
            GachePage page = await ListPageAsync(prefix, options, cursor, cancel).ConfigureAwait(false);
            foreach (GacheEntry entry in page.Entries) yield return entry;
            cursor = page.Cursor;
        }
        while (cursor is not null);
    }

    /// <inheritdoc/>
    public async Task<GachePage> ListPageAsync(
        GacheBytes prefix, GacheListOptions? options = null, string? cursor = null, CancellationToken cancel = default)
    {
        options ??= new GacheListOptions();
        string target = new TargetText("/keys")
            .With("prefix", prefix)
            .WithNumber("limit", options.PageSize)
            .WithText("values", options.WithValues ? "true" : null)
            .WithText("ttl", options.WithTtl ? "true" : null)
            .WithText("order", options.IsSorted ? "key" : null)
            .WithText("cursor", cursor)
            .ToString();
        ApiReply reply = await sender.SendAsync(new ApiRequest("list", HttpMethod.Get, target), cancel).ConfigureAwait(false);
        return reply.ReadJson(json => new GachePage
        {
            Entries = [.. json.GetProperty("keys"u8).EnumerateArray().Select(EntryJson.Read)],
            Cursor = json.TryGetProperty("cursor"u8, out JsonElement next) ? next.GetString() : null,
            WatchFrom = json.TryGetProperty("watch"u8, out JsonElement watch) ? watch.GetString() : null,
        });
    }

    /// <inheritdoc/>
    public Task<long> DeletePrefixAsync(GacheBytes prefix, bool isDryRun = false, CancellationToken cancel = default) =>
        PrefixDeletionCall.RunAsync(sender, prefix, isDryRun, cancel);

    /// <inheritdoc/>
    public IAsyncEnumerable<GacheEvent> WatchAsync(
        GacheBytes prefix, GacheWatchOptions? options = null, CancellationToken cancel = default) =>
        WatchCall.RunAsync(sender, prefix, options ?? new GacheWatchOptions(), cancel);

    /// <inheritdoc/>
    public async Task<IGacheLock> LockAsync(GacheBytes name, GacheLockOptions? options = null, CancellationToken cancel = default) =>
        (await TryLockAsync(name, Timeout.InfiniteTimeSpan, options, cancel).ConfigureAwait(false))!;

    /// <inheritdoc/>
    public Task<IGacheLock?> TryLockAsync(
        GacheBytes name, TimeSpan wait, GacheLockOptions? options = null, CancellationToken cancel = default)
    {
        if (wait == Timeout.InfiniteTimeSpan) wait = TimeSpan.MaxValue;
        ArgumentOutOfRangeException.ThrowIfLessThan(wait, TimeSpan.Zero);
        return new LockAttempt(new LockRequests(sender, locks, name, options ?? new GacheLockOptions()), wait).RunAsync(cancel);
    }

    /// <inheritdoc/>
    public async Task PingAsync(CancellationToken cancel = default)
    {
        ApiReply reply = await sender.SendAsync(new ApiRequest("ping", HttpMethod.Get, "/readyz"), cancel).ConfigureAwait(false);
        if (reply.Error is { } error) throw error;
    }

    /// <summary>
    /// Sends any request of the HTTP API once, with the login, and returns the answer whatever its status is. It has no timeout.
    /// It follows redirects and skips addresses that accept no connection, because nothing was done there.
    /// </summary>
    /// <param name="request">The request. A relative URI such as <c>/cluster</c> goes to one of the client's nodes.</param>
    /// <param name="cancel">Ends the wait for the headers.</param>
    /// <returns>The answer, as soon as its headers are there. Read its body as a stream, and dispose it.</returns>
    /// <exception cref="GacheException">No answer came. The inner exception is the <see cref="HttpRequestException"/>.</exception>
    /// <exception cref="ArgumentException">The URI is absolute, and the client has a token.</exception>
    public Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        return sender.SendRawAsync(request, cancel);
    }

    /// <summary>Closes the connections. Calls and watches that still run end with an exception, and locks are lost.</summary>
    public void Dispose() => sender.Dispose();

    /// <summary>Sends a request on the slot of a key. A write gets its Idempotency-Key here.</summary>
    private async Task<ApiReply> SendKeyedAsync(ApiRequest request, GacheBytes key, CancellationToken cancel)
    {
        if (!request.IsWrite || writes is null) return await sender.SendAsync(request, cancel).ConfigureAwait(false);
        using NumberedWrite write = writes.Begin(key);
        ApiReply reply = await sender.SendAsync(request with { IdempotencyKey = write.IdempotencyKey }, cancel).ConfigureAwait(false);
        (write.IsSettled, write.AnswerBytes) = (reply.IsSettled, reply.Body.Length);
        return reply;
    }

    /// <summary>Releases the answers in the slots of some keys, by deletions whose condition never holds.</summary>
    private async Task ReleaseAnswersAsync(WriteSessions sessions, GacheBytes[] keys)
    {
        GacheOperation[] nothing = [.. keys.Select(static key => GacheOperation.Delete(key, GacheCondition.IfRevision(ulong.MaxValue)))];
        try
        {
            await new BatchCall(sender, sessions, nothing).RunAsync(sender.Disposed).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is GacheException or OperationCanceledException or ObjectDisposedException)
        {
            // The answers expire by themselves.
        }
    }

    private static GacheOperation[] WithoutDocuments(GacheOperation[] operations) => operations.Any(one => one is { WritesDocument: true })
        ? throw new ArgumentException("A batch or a transaction cannot write a document. Use ExecuteAsync.", nameof(operations))
        : operations;
}
