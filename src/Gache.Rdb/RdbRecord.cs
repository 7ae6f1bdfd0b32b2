namespace Gache.Rdb;

/// <summary>The types of values, whatever their encoding is.</summary>
public enum RdbKind
{
    /// <summary>A string. Its items are pieces: one <see cref="RdbElement"/>, or several if it has more than 8 MiB.</summary>
    Bytes,

    /// <summary>A hash. Each item is an <see cref="RdbField"/>.</summary>
    Hash,

    /// <summary>A list. Each item is an <see cref="RdbElement"/>.</summary>
    List,

    /// <summary>A set. Each item is an <see cref="RdbElement"/>.</summary>
    Set,

    /// <summary>A sorted set. Each item is an <see cref="RdbMember"/>.</summary>
    SortedSet,

    /// <summary>A stream: its entries, its counters, and then each group with its consumers and their pending entries.</summary>
    Stream,

    /// <summary>A type that is only passed over, such as that of a module. It has no items.</summary>
    Other,
}

/// <summary>The value of a key.</summary>
/// <param name="Kind">Its type.</param>
/// <param name="Items">
/// Its content. A reader decodes it during the one enumeration, which may throw an <see cref="RdbException"/>.
/// A reader does not look for a name that comes twice, and a collection may be empty.
/// </param>
/// <param name="OtherType">The name of the type if it is <see cref="RdbKind.Other"/>.</param>
public readonly record struct RdbValue(RdbKind Kind, IEnumerable<RdbItem> Items, string? OtherType = null)
{
    /// <summary>False if no field of the hash expires. A writer then saves a pass over the items.</summary>
    public bool MayHaveExpiringFields { get; init; } = true;
}

/// <summary>A part of a file.</summary>
public abstract record RdbRecord;

/// <summary>A key. Its items can be read only before the file's next record.</summary>
/// <param name="Database">The number of its database.</param>
/// <param name="Name">The key.</param>
/// <param name="ExpiresAt">Its expiry in milliseconds since 1970, which may have passed; null if it has none.</param>
/// <param name="Value">Its value.</param>
public sealed record RdbKey(int Database, byte[] Name, long? ExpiresAt, RdbValue Value) : RdbRecord;

/// <summary>A library of functions, as <c>FUNCTION LOAD</c> takes it.</summary>
public sealed record RdbLibrary(byte[] Code) : RdbRecord;

/// <summary>A note of the file's writer, such as <c>redis-ver</c> or <c>repl-stream-db</c>.</summary>
public sealed record RdbNote(string Name, byte[] Value) : RdbRecord;

/// <summary>Announces the number of keys in the next database. It is only a hint.</summary>
public sealed record RdbKeyCount(long Keys) : RdbRecord;

/// <summary>Says why a file or a payload cannot be read any further.</summary>
/// <param name="offset">The number of bytes that were read before the fault was seen.</param>
/// <param name="reason">The fault.</param>
public sealed class RdbException(long offset, string reason) : Exception($"at byte {offset}: {reason}")
{
    /// <summary>The number of bytes that were read before the fault was seen.</summary>
    public long Offset => offset;
}
