namespace Gache.Store.Paging;

/// <summary>A search has met data that is only on disk, and must not wait for it. See <see cref="Pager.Refuse"/>.</summary>
/// <remarks>The store is unchanged by that search. Try again when the read is done.</remarks>
public sealed class ColdDataException : Exception
{
    internal ColdDataException(PageJob read, bool isOfValue) : base("the data is being read from disk") =>
        (Read, IsOfValue) = (read, isOfValue);

    /// <summary>The read that is under way.</summary>
    public PageJob Read { get; }

    /// <summary>True for a large value; false for a leaf.</summary>
    public bool IsOfValue { get; }

    /// <summary>Breaks off work that has found a read to wait for. The replica repeats an inspection when that read is done.</summary>
    public static void ThrowIfAwaited(PageJob? read)
    {
        if (read is { IsDone: false }) throw new ColdDataException(read, isOfValue: false);
    }
}

/// <summary>The scratch file cannot be read or written, or has wrong bytes. The store cannot go on.</summary>
public sealed class ScratchFailedException : IOException
{
    internal ScratchFailedException(string why, Exception? cause = null)
        : base($"the scratch file for data on disk has failed: {why.TrimEnd('.')}", cause)
    {
    }
}
