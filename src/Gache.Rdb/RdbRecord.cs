using Gache.Store;

namespace Gache.Rdb;

/// <summary>The value of a key.</summary>
/// <remarks>
/// A string has one <see cref="RdbElement"/>, or several pieces if it has more than 8 MiB. Lists and sets have elements, too.
/// The items of a hash are <see cref="RdbField"/>s, and those of a sorted set are <see cref="RdbMember"/>s.
/// A JSON document has one element, its text. The reader does not check that.
/// A stream has its entries, its counters, and then each group with its consumers and their pending entries.
/// </remarks>
/// <param name="Kind">Its type; null for one that gache lacks, such as that of a module. Such a value has no items.</param>
/// <param name="Items">
/// Its content. A reader decodes it during the one enumeration, which may throw an <see cref="RdbException"/>.
/// A reader does not look for a name that comes twice, and a collection may be empty.
/// </param>
/// <param name="OtherType">The name of the type if gache lacks it.</param>
public readonly record struct RdbValue(ValueKind? Kind, IEnumerable<RdbItem> Items, string? OtherType = null)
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

/// <summary>Tells that the file has search indexes. Their layout differs between the module's versions, and is not decoded.</summary>
/// <param name="Texts">The names in their definitions, such as those of indexes, fields and aliases.</param>
public sealed record RdbSearchIndexes(IReadOnlyList<byte[]> Texts) : RdbRecord;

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
