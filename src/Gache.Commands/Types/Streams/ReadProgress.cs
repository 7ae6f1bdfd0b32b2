namespace Gache.Commands.Types.Streams;

/// <summary>Counts how far a group has read, by the rules of Redis. A deleted entry in the middle can make the count unknown.</summary>
/// <param name="stream">The stream. Its entries must not change meanwhile.</param>
internal readonly struct ReadProgress(StoredStream stream)
{
    private readonly StreamState state = stream.State;
    private readonly long length = stream.Length;
    private readonly UInt128 firstId = stream.IdAt(0);

    private bool HasGaps => state.MaxDeletedId >= firstId;

    /// <summary>Returns a group's count of read entries after it has moved from its last id to the next entry.</summary>
    public long After(long entriesRead, UInt128 lastId, UInt128 id) =>
        IsCountable(entriesRead, lastId) ? entriesRead + 1 : AddedThrough(id);

    /// <summary>Returns the number of entries that a group has not read; null if it is unknown.</summary>
    public long? LagOf(ConsumerGroup group)
    {
        if (length == 0) return 0;
        long read = IsCountable(group.EntriesRead, group.LastId) ? group.EntriesRead : AddedThrough(group.LastId);
        return read == ConsumerGroup.Unknown ? null : state.Added - read;
    }

    /// <summary>Returns true if a group's count is known, and no entry behind its last id was trimmed or deleted.</summary>
    private bool IsCountable(long entriesRead, UInt128 lastId) =>
        entriesRead != ConsumerGroup.Unknown && lastId >= firstId && lastId > state.MaxDeletedId;

    /// <summary>Returns the number of entries that were ever added up to an id. It is known only at the ends of the stream.</summary>
    private long AddedThrough(UInt128 id) =>
        id == state.LastId ? state.Added
        : HasGaps || id > firstId ? ConsumerGroup.Unknown
        : state.Added - length + (id == firstId ? 1 : 0);
}
