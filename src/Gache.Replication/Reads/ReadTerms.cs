using Gache.Store.Commands;

namespace Gache.Replication.Reads;

/// <summary>The options of a read. It may have to wait for that.</summary>
public sealed record ReadTerms
{
    /// <summary>The promise of the read.</summary>
    public ReadLevel Level { get; init; }

    /// <summary>The lowest revision of the state that a stale read may see. 0 accepts any state.</summary>
    public ulong MinRevision { get; init; }

    /// <summary>How long the read may wait until <see cref="Condition"/> gives an answer. Zero: it does not wait.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>The read's If-Match and If-None-Match. Null if the read does not wait for them.</summary>
    public Condition? Condition { get; init; }

    /// <summary>A large hash or list comes in its packed form, if that has at most this many bytes.</summary>
    public int MaxPackedBytes { get; init; }

    /// <summary>Returns true if the key's state gives the read an answer: it differs from what If-None-Match names, or If-Match fails.</summary>
    internal bool IsAnsweredBy(bool exists, ulong revision) => Condition is not { } condition
        || !(condition with { MustNotExist = false, NoneOf = null }).Holds(exists, revision)
        || (condition with { MustExist = false, AnyOf = null }).Holds(exists, revision);
}
