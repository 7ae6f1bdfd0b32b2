using Gache.Store.Eviction;
using Gache.Store.Paging;

namespace Gache.Store.Changes;

/// <summary>The search indexes of a store, as the store and the replica see them. They are no part of the replicated state.</summary>
/// <remarks>Apply only marks the changed keys as dirty. The store's owner lets the indexes follow afterwards, in slices.</remarks>
/// <param name="store">The store.</param>
/// <param name="maxBytes">The most memory that the node can give to indexes, whatever the store's limit is.</param>
public abstract class DerivedIndexes(KeyValueStore store, long maxBytes)
{
    /// <summary>The <see cref="Prefixes"/> of a store without indexes.</summary>
    public static IReadOnlyDictionary<Scope, byte[][]> NoPrefixes { get; } = new Dictionary<Scope, byte[][]>();

    /// <summary>The memory of the indexes, in bytes.</summary>
    public long Bytes { get; protected set; }

    /// <summary>The part of <see cref="Bytes"/> in indexes that the shard has not allowed yet.</summary>
    public long TrialBytes { get; protected set; }

    /// <summary>The most memory that the node can give to indexes, in bytes.</summary>
    public long MaxBytes => maxBytes;

    /// <summary>The prefixes of indexed names, for each scope that has indexes. The object never changes: any thread may read it.</summary>
    public IReadOnlyDictionary<Scope, byte[][]> Prefixes { get; protected set; } = NoPrefixes;

    /// <summary>The limits that <see cref="Work"/> obeys.</summary>
    public IndexMemory Memory { get; set; } = new(long.MaxValue);

    /// <summary>The kinds of work that were left after the last call of <see cref="Work"/>.</summary>
    public IndexWork Left { get; protected set; }

    /// <summary>A read from disk that some of that work waits for; null if there is none.</summary>
    public PageJob? Awaited { get; protected set; }

    /// <summary>True if applied writes were not indexed yet after that call. A build does not count.</summary>
    public bool AreBehind { get; protected set; }

    /// <summary>True if a leader must hold the writes to indexed keys: many slices are left, or the indexes catch up.</summary>
    public bool HoldWrites { get; protected set; }

    /// <summary>True if the dirty keys use half of the memory that they may have.</summary>
    public bool AreFarBehind { get; protected set; }

    /// <summary>Says why an index was given up, and what to do; null if none was.</summary>
    public string? Failure { get; protected set; }

    /// <summary>The value that a leader wants for <see cref="Settings.ShardSettings.AllowedIndexes"/>; null if the log has it.</summary>
    public IReadOnlyList<ulong>? ToAllow { get; protected set; }

    /// <summary>The memory of the store without indexes, and without the old records that a snapshot keeps for a while.</summary>
    protected long DataBytes => Math.Max(0, store.Bytes - Memory.UncountedBytes - store.UsedPreimageBytes - Bytes);

    /// <summary>Returns the limit of all indexes in bytes, given that of the store.</summary>
    /// <remarks>Other keys keep as much free memory as the indexes take, but at most a tenth of the store's limit.</remarks>
    public long LimitBytes(long storeLimitBytes) => LimitBytes(storeLimitBytes, DataBytes);

    /// <summary>Does one slice of each of the given kinds of work. It is cheap if there is none.</summary>
    public abstract void Work(IndexWork allowed);

    /// <summary>Sets <see cref="HoldWrites"/> until no key is dirty. Under steady writes, that state could take long to come.</summary>
    public abstract void CatchUp();

    /// <summary>Returns true if an index takes a stored key with a value of this type.</summary>
    public abstract bool Cover(ReadOnlySpan<byte> key, ValueKind kind);

    /// <summary>Returns the memory of a scope's indexes in bytes, without that of builds which may still fail.</summary>
    public abstract long BuiltBytesOf(Scope scope);

    /// <summary>Returns true if a stored key belongs to an application whose indexes must leave the rest of the memory to others.</summary>
    public abstract bool IsAtShare(ReadOnlySpan<byte> key);

    /// <summary>Returns the limit of all indexes beside so much data, in bytes.</summary>
    protected long LimitBytes(long storeLimitBytes, long dataBytes) =>
        Math.Min(maxBytes, Math.Max((storeLimitBytes / 10 * 9) - dataBytes, (storeLimitBytes - dataBytes) / 2));
}

/// <summary>The facts that decide whether an index fits.</summary>
/// <param name="StoreLimitBytes">This node's limit on the store's memory.</param>
/// <param name="Cache">The keys that may be evicted for a build; null if none can be.</param>
/// <param name="IsStarting">True until the indexes have followed a start or a loaded snapshot.</param>
/// <param name="UncountedBytes">The part of the store that does not count against that limit, because it may be on disk.</param>
public readonly record struct IndexMemory(long StoreLimitBytes, CacheKeys? Cache = null, bool IsStarting = false, long UncountedBytes = 0);

/// <summary>The kinds of work that bring <see cref="DerivedIndexes"/> up to date.</summary>
[Flags]
public enum IndexWork
{
    /// <summary>The indexes have the state of the store.</summary>
    None = 0,

    /// <summary>Single keys have changed. A slice takes about 1 ms.</summary>
    Keys = 1,

    /// <summary>Whole slots must be added or removed, as in a build. A slice takes about 1 ms.</summary>
    Slots = 2,

    /// <summary>A document is too large for the replica's step.</summary>
    LargeDocument = 4,
}
