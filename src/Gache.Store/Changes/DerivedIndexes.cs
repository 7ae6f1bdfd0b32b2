namespace Gache.Store.Changes;

/// <summary>The search indexes of a store, as the store and the replica see them. They are no part of the replicated state.</summary>
/// <remarks>Apply only marks the changed keys. The store's owner lets the indexes follow afterwards, in slices.</remarks>
public abstract class DerivedIndexes
{
    /// <summary>The memory of the indexes, in bytes.</summary>
    public long Bytes { get; protected set; }

    /// <summary>The kinds of work that were left after the last call of <see cref="Work"/>.</summary>
    public IndexWork Left { get; protected set; }

    /// <summary>True if applied writes were not indexed yet after that call. A build does not count.</summary>
    public bool AreBehind { get; protected set; }

    /// <summary>Says why an index was given up, and what to do; null if none was.</summary>
    public string? Failure { get; protected set; }

    /// <summary>Does one slice of each of the given kinds of work. It is cheap if there is none.</summary>
    /// <param name="allowed">The kinds of work.</param>
    /// <param name="freeBytes">The further memory that the first build of an index may take.</param>
    public abstract void Work(IndexWork allowed, long freeBytes);
}

/// <summary>The kinds of work that bring <see cref="DerivedIndexes"/> up to date.</summary>
[Flags]
public enum IndexWork
{
    /// <summary>The indexes have the state of the store.</summary>
    None = 0,

    /// <summary>Single keys have changed. A slice takes about 5 ms.</summary>
    Keys = 1,

    /// <summary>Whole slots must be added or removed, as in a build. A slice takes about 1 ms.</summary>
    Slots = 2,

    /// <summary>A document is too large for the replica's step.</summary>
    LargeDocument = 4,
}
