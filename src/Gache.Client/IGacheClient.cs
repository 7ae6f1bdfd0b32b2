namespace Gache.Client;

/// <summary>
/// The calls of a <see cref="GacheClient"/>. Applications depend on this interface, so that their tests can replace it. Each call
/// throws <see cref="GacheException"/> if it fails for good. A write that is cancelled may still happen.
/// </summary>
public interface IGacheClient
{
    /// <summary>Reads a key, and sees every write that was acknowledged before. Returns null if there is no such key.</summary>
    Task<GacheEntry?> GetAsync(GacheBytes key, CancellationToken cancel = default);

    /// <summary>Sets a value if the condition holds. Without <paramref name="ttl"/> the key is permanent afterwards.</summary>
    Task<GacheResult> SetAsync(
        GacheBytes key, GacheBytes value, TimeSpan? ttl = null, GacheCondition condition = default, CancellationToken cancel = default);

    /// <summary>Removes a key if the condition holds. Without a condition it also succeeds if there is no such key.</summary>
    Task<GacheResult> DeleteAsync(GacheBytes key, GacheCondition condition = default, CancellationToken cancel = default);

    /// <summary>
    /// Adds to the decimal number in a key, unless the sum would be out of range. A missing key counts as 0.
    /// <paramref name="ttl"/> counts only if this call creates the key.
    /// </summary>
    Task<GacheResult> AddAsync(
        GacheBytes key, long amount = 1, long? min = null, long? max = null, TimeSpan? ttl = null, CancellationToken cancel = default);

    /// <summary>Sets the time that a key has left, if it exists and the condition holds. Its value and its revision stay.</summary>
    Task<GacheResult> TouchAsync(GacheBytes key, TimeSpan ttl, GacheCondition condition = default, CancellationToken cancel = default);

    /// <summary>Runs any one operation.</summary>
    Task<GacheResult> ExecuteAsync(GacheOperation operation, CancellationToken cancel = default);

    /// <summary>
    /// Runs any number of operations, each on its own, and returns their results in the same order. Operations on one key run in
    /// order. It throws only if its first request fails as a whole, so check each result.
    /// </summary>
    Task<IReadOnlyList<GacheResult>> BatchAsync(IEnumerable<GacheOperation> operations, CancellationToken cancel = default);

    /// <summary>Runs a transaction. If one of its operations cannot be done, none is, and the call throws.</summary>
    Task<GacheTransactionResult> TransactAsync(GacheTransaction transaction, CancellationToken cancel = default);

    /// <summary>Lists the keys with a prefix. A key that exists during the whole listing comes exactly once.</summary>
    IAsyncEnumerable<GacheEntry> ListAsync(GacheBytes prefix, GacheListOptions? options = null, CancellationToken cancel = default);

    /// <summary>Returns one page of a listing. Pass its cursor with the same prefix and options to get the next one.</summary>
    Task<GachePage> ListPageAsync(
        GacheBytes prefix, GacheListOptions? options = null, string? cursor = null, CancellationToken cancel = default);

    /// <summary>
    /// Deletes the keys with a prefix of at least one byte; this is not atomic. Returns their number, which is too low if an answer was
    /// lost. With <paramref name="isDryRun"/> it only counts.
    /// </summary>
    Task<long> DeletePrefixAsync(GacheBytes prefix, bool isDryRun = false, CancellationToken cancel = default);

    /// <summary>
    /// Reports <see cref="GacheEventKind.Ready"/>, and then each change of the keys with a prefix, once. After that first event it
    /// resumes through any outage. It throws if the login is refused, and <c>watch-compacted</c> if the history is gone.
    /// </summary>
    IAsyncEnumerable<GacheEvent> WatchAsync(GacheBytes prefix, GacheWatchOptions? options = null, CancellationToken cancel = default);

    /// <summary>Waits for a lock until it is free, through any outage. Callers get it in order of arrival. It is not reentrant.</summary>
    Task<IGacheLock> LockAsync(GacheBytes name, GacheLockOptions? options = null, CancellationToken cancel = default);

    /// <summary>Waits for a lock for a limited time, which may be zero. Returns null if somebody else still holds it.</summary>
    Task<IGacheLock?> TryLockAsync(GacheBytes name, TimeSpan wait, GacheLockOptions? options = null, CancellationToken cancel = default);

    /// <summary>Returns when a node says that it is ready for requests.</summary>
    Task PingAsync(CancellationToken cancel = default);
}
