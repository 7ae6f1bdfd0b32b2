namespace Gache.Client;

/// <summary>What must be true of a key at the moment when a write is applied. The default is no condition.</summary>
public readonly record struct GacheCondition
{
    private GacheCondition(bool mustExist, ulong? revision) => (MustExist, Revision) = (mustExist, revision);

    /// <summary>The key exists.</summary>
    public static GacheCondition IfExists { get; } = new(mustExist: true, null);

    /// <summary>The key does not exist.</summary>
    public static GacheCondition IfMissing { get; } = new(mustExist: false, null);

    /// <summary>Whether the key must exist; null for no condition.</summary>
    public bool? MustExist { get; }

    /// <summary>The revision that the key must have; null for any.</summary>
    public ulong? Revision { get; }

    /// <summary>Returns the condition that the key has this revision. No key has revision 0, so 0 means that the key is missing.</summary>
    public static GacheCondition IfRevision(ulong revision) => revision == 0 ? IfMissing : new(mustExist: true, revision);
}
