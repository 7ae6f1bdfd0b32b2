namespace Gache.Store;

/// <summary>The keys that belong to gache itself. They begin with byte 0, which no path can name.</summary>
public static class ReservedKeys
{
    /// <summary>The beginning of all of them.</summary>
    public static ReadOnlySpan<byte> Prefix => "\0gache/"u8;

    /// <summary>The first key that sorts after all of them.</summary>
    public static ReadOnlySpan<byte> End => "\0gache0"u8;

    /// <summary>The key that holds who may do what.</summary>
    public static ReadOnlySpan<byte> Access => "\0gache/access"u8;

    /// <summary>The beginning of the keys of stored scripts. They share one slot.</summary>
    public static ReadOnlySpan<byte> Scripts => "\0gache/{scripts}/"u8;

    /// <summary>The beginning of the keys of the libraries of functions. They share one slot.</summary>
    public static ReadOnlySpan<byte> Functions => "\0gache/{functions}/"u8;

    /// <summary>The beginning of the keys of each application's stored scripts and libraries. The application's prefix follows.</summary>
    public static ReadOnlySpan<byte> Code => "\0gache/code/"u8;

    /// <summary>Stands before the topic of a message, where a change has its key. The store keeps no record for a message.</summary>
    public static ReadOnlySpan<byte> Messages => "\0gache/@"u8;

    /// <summary>The beginning of the state of an import that holds all keys. The rest of the key chooses its slot.</summary>
    public static ReadOnlySpan<byte> Import => "\0gache/import/"u8;

    /// <summary>The beginning of the state of an import with a name. See <see cref="Migration.UnfinishedImports"/>.</summary>
    public static ReadOnlySpan<byte> NamedImport => "\0gache/imports/"u8;

    /// <summary>The beginning of the key that marks the flushed keys of its slot. The rest of the key chooses that slot.</summary>
    public static ReadOnlySpan<byte> Flush => "\0gache/flush/"u8;

    /// <summary>The beginning of <see cref="IndexCatalog"/>, and of its copies in other shards.</summary>
    public static ReadOnlySpan<byte> Indexes => "\0gache/indexes/"u8;

    /// <summary>The key that holds the definitions of the ordinary users' search indexes. It exists only while there are some.</summary>
    public static ReadOnlySpan<byte> IndexCatalog => "\0gache/indexes/{catalog}"u8;

    /// <summary>The beginning of the catalogs of applications. See <see cref="Slots.CatalogKeys"/>.</summary>
    public static ReadOnlySpan<byte> ApplicationIndexes => "\0gache/search/"u8;

    /// <summary>A command on <see cref="Access"/> up to this size is accepted even when memory or disk space is short.</summary>
    public const int MaxFreeBytes = 513 * 1024;

    /// <summary>Returns true if a key is one of them.</summary>
    public static bool IsReserved(ReadOnlySpan<byte> key) => key.Length > 0 && key[0] == 0 && key.StartsWith(Prefix);

    /// <summary>Returns true if keys with a prefix may be among them.</summary>
    public static bool MayBeUnder(ReadOnlySpan<byte> prefix) => prefix.StartsWith(Prefix) || Prefix.StartsWith(prefix);
}
