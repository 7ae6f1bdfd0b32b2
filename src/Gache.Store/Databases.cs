using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>The databases of the Redis protocol. Database N, from 1 to 15, is the hidden key prefix <c>\0gache/N/</c>.</summary>
/// <remarks>A name is a key as a client of one database sees it. The prefix counts for the key's length, and for its slot.</remarks>
public static class Databases
{
    /// <summary>The number of databases.</summary>
    public const int Count = 16;

    /// <summary>Stands for the database of a key that belongs to gache itself.</summary>
    public const int None = -1;

    private static readonly byte[][] Prefixes =
    [
        [], .. Enumerable.Range(1, Count - 1).Select(static i => (byte[])[.. ReservedKeys.Prefix, .. Digits(i), (byte)'/']),
    ];

    /// <summary>Stands for the empty name in database 0, because the store's formats have no empty key.</summary>
    /// <remarks>Its tag gives slot 0, which clients compute for that name. It is not reserved, so scans and flushes find it.</remarks>
    private static readonly byte[] EmptyName = "\0empty-key{06S}"u8.ToArray();

    /// <summary>Returns the prefix of a database's keys. That of database 0 is empty.</summary>
    public static ReadOnlySpan<byte> PrefixOf(int database) => Prefixes[database];

    /// <summary>Returns true if a prefix is that of a whole database.</summary>
    public static bool IsPrefix(ReadOnlySpan<byte> prefix)
    {
        foreach (byte[] one in Prefixes)
            if (prefix.SequenceEqual(one)) return true;

        return false;
    }

    /// <summary>Returns the length of the longest name in a database, in bytes.</summary>
    /// <param name="database">The database.</param>
    /// <param name="takesLongKeys">True for Redis clients from feature level 5 on.</param>
    public static int MaxNameBytes(int database, bool takesLongKeys = false) =>
        takesLongKeys ? StoreLimits.MaxLongNameBytes : StoreLimits.MaxKeyBytes - Prefixes[database].Length;

    /// <summary>Returns the key that the store has for a name.</summary>
    public static ReadOnlyMemory<byte> KeyOf(int database, ReadOnlyMemory<byte> name) =>
        database != 0 ? (byte[])[.. Prefixes[database], .. name.Span] : name.IsEmpty ? EmptyName : name;

    /// <summary>Returns the slot of a name's key.</summary>
    public static int SlotOf(int database, ReadOnlyMemory<byte> name) => Slot.Of(KeyOf(database, name).Span);

    /// <summary>Returns the database of a stored key, or <see cref="None"/>.</summary>
    public static int Of(ReadOnlySpan<byte> key) => !ReservedKeys.IsReserved(key) ? 0 : key[ReservedKeys.Prefix.Length..] switch
    {
        [>= (byte)'1' and <= (byte)'9' and var digit, (byte)'/', ..] => digit - '0',
        [(byte)'1', >= (byte)'0' and <= (byte)'5' and var digit, (byte)'/', ..] => 10 + digit - '0',
        _ => None,
    };

    /// <summary>Returns the name of a stored key. It is the end of that key.</summary>
    public static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> key) =>
        key.SequenceEqual(EmptyName) ? [] : key[Prefixes[Math.Max(0, Of(key))].Length..];

    private static byte[] Digits(int number) => number < 10 ? [(byte)('0' + number)] : [(byte)'1', (byte)('0' + number - 10)];
}
