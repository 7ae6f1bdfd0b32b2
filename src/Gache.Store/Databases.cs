using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>The databases of the Redis protocol. Each but database 0 is a hidden key prefix.</summary>
/// <remarks>
/// The databases 0 to 15 are those of ordinary users, and N has the prefix <c>\0gache/N/</c>. The application
/// with the id A has the databases A × 16 to A × 16 + 15, and its clients see them as 0 to 15. Their prefix is <c>\0gache/</c> and the
/// database in three bytes of seven bits, each with its top bit set. So such a prefix has no brace, and the keys are spread.
/// An application whose id has <see cref="OneSlotFlag"/> has all its keys in one slot. Its prefix is <c>\0gache/</c>, a <c>{tag}</c> with
/// its serial number in three such bytes, and one such byte for the number of the database. No prefix has a sign of a pattern.
/// A name is a key as a client of one database sees it. The prefix counts for the key's length, and for its slot.
/// </remarks>
public static class Databases
{
    /// <summary>The number of databases that one client sees.</summary>
    public const int Count = 16;

    /// <summary>Stands for the database of a key that belongs to gache itself.</summary>
    public const int None = -1;

    /// <summary>The highest serial number of an application. Each new application gets a higher one than all before it.</summary>
    public const int MaxSerial = (1 << 21) / Count - 1;

    /// <summary>The id of an application is its serial number, plus this flag if all its keys are in one slot.</summary>
    public const int OneSlotFlag = MaxSerial + 1;

    /// <summary>The highest id of an application. The id 0 stands for the ordinary users.</summary>
    public const int MaxApplication = OneSlotFlag + MaxSerial;

    /// <summary>No prefix of a database is longer, in bytes.</summary>
    public const int MaxPrefixBytes = 16;

    private const byte TopBit = 0x80;
    private const byte WideMark = byte.MaxValue;
    private const int WideBytes = 3;
    private const int TaggedBytes = 6;

    private static readonly byte[][] Prefixes =
    [
        [], .. Enumerable.Range(1, Count - 1).Select(static i => (byte[])[.. ReservedKeys.Prefix, .. Digits(i), (byte)'/']),
    ];

    /// <summary>Stands for the empty name in database 0, because the store's formats have no empty key.</summary>
    /// <remarks>Its tag gives slot 0, which clients compute for that name. It is not reserved, so scans and flushes find it.</remarks>
    private static readonly byte[] EmptyName = "\0empty-key{06S}"u8.ToArray();

    /// <summary>Returns the database that the clients of an application know by a number from 0 to 15.</summary>
    public static int Of(int application, int number) => (application * Count) + number;

    /// <summary>Returns the id of a database's application: 0 for those of ordinary users, and <see cref="None"/> for that value.</summary>
    public static int ApplicationOf(int database) => database == None ? None : database / Count;

    /// <summary>Returns the id of a stored key's application: 0 for ordinary keys, and <see cref="None"/> for gache's own.</summary>
    public static int ApplicationOf(ReadOnlySpan<byte> key) => ApplicationOf(Of(key));

    /// <summary>Returns the serial number in the id of an application.</summary>
    public static int SerialOf(int application) => application & MaxSerial;

    /// <summary>Returns the slot of all keys of an application; null if they are spread, or for 0.</summary>
    public static int? SlotOfApplication(int application) => application < OneSlotFlag
        ? null
        : Slot.Of([Part(SerialOf(application), 14), Part(application, 7), Part(application, 0)]);

    /// <summary>Returns the number from 0 to 15 by which its clients know a database.</summary>
    public static int NumberOf(int database) => database % Count;

    /// <summary>Returns the prefix of a database's keys. That of database 0 is empty.</summary>
    public static ReadOnlySpan<byte> PrefixOf(int database) => database < Count ? Prefixes[database] : WideKeyOf(database, []);

    /// <summary>Writes the prefix of a database's keys, and returns its length. That is at most <see cref="MaxPrefixBytes"/>.</summary>
    public static int WritePrefix(int database, Span<byte> to)
    {
        int serial = SerialOf(database / Count);
        ReadOnlySpan<byte> start = database < Count ? Prefixes[database] : ReservedKeys.Prefix;
        ReadOnlySpan<byte> number = database < Count ? []
            : database / Count < OneSlotFlag ? [Part(database, 14), Part(database, 7), Part(database, 0)]
            : [(byte)'{', Part(serial, 14), Part(serial, 7), Part(serial, 0), (byte)'}', Part(NumberOf(database), 0)];
        start.CopyTo(to);
        number.CopyTo(to[start.Length..]);
        return start.Length + number.Length;
    }

    /// <summary>Returns true if a prefix is that of a whole database.</summary>
    public static bool IsPrefix(ReadOnlySpan<byte> prefix) =>
        Of(prefix) is var database and not None && prefix.Length == PrefixBytesOf(database);

    /// <summary>Returns the length of the longest name over HTTP, and of the longest prefix, in a database, in bytes.</summary>
    public static int MaxNameBytes(int database) => StoreLimits.MaxKeyBytes - PrefixBytesOf(database);

    /// <summary>Returns the key that the store has for a name.</summary>
    public static ReadOnlyMemory<byte> KeyOf(int database, ReadOnlyMemory<byte> name) =>
        database == 0 ? (name.IsEmpty ? EmptyName : name)
        : database < Count ? (byte[])[.. Prefixes[database], .. name.Span]
        : WideKeyOf(database, name.Span);

    /// <summary>Returns true if a key is the one that the store has for a name. The database must not be 0.</summary>
    internal static bool IsKeyOf(int database, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key) =>
        key.Length == PrefixBytesOf(database) + name.Length && key.EndsWith(name) && Of(key) == database;

    /// <summary>Returns the slot of a name's key.</summary>
    public static int SlotOf(int database, ReadOnlyMemory<byte> name) =>
        SlotOfApplication(database / Count) ?? Slot.Of(KeyOf(database, name).Span);

    /// <summary>Returns the database of a stored key, or <see cref="None"/>.</summary>
    public static int Of(ReadOnlySpan<byte> key) => !ReservedKeys.IsReserved(key) ? 0 : key[ReservedKeys.Prefix.Length..] switch
    {
        [>= (byte)'1' and <= (byte)'9' and var digit, (byte)'/', ..] => digit - '0',
        [(byte)'1', >= (byte)'0' and <= (byte)'5' and var digit, (byte)'/', ..] => 10 + digit - '0',
        [>= TopBit and var high, >= TopBit and var middle, >= TopBit and var low, ..] =>
            Join(high, middle, low) is var wide and >= Count ? wide : None,
        [(byte)'{', >= TopBit and var high, >= TopBit and var middle, >= TopBit and var low, (byte)'}', >= TopBit and var number, ..] =>
            Join(high, middle, low) is var serial and > 0 and <= MaxSerial && number < TopBit + Count
                ? Of(OneSlotFlag + serial, number - TopBit)
                : None,
        _ => None,
    };

    /// <summary>Returns the name of a stored key. It is the end of that key.</summary>
    public static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> key) =>
        key.SequenceEqual(EmptyName) ? [] : key[PrefixBytesOf(Math.Max(0, Of(key)))..];

    /// <summary>Returns the database and the name of a client's stored key.</summary>
    public static (int Database, ReadOnlyMemory<byte> Name) Split(ReadOnlyMemory<byte> key) =>
        (Of(key.Span), key[^NameOf(key.Span).Length..]);

    /// <summary>Writes a database as one byte. That of an application is 255 and four more bytes.</summary>
    public static void Write(ByteWriter writer, int database)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.WriteByte(database < Count ? (byte)database : WideMark);
        if (database >= Count) writer.WriteUInt32((uint)database);
    }

    /// <summary>Reads what <see cref="Write"/> wrote. Returns <see cref="None"/> for anything else.</summary>
    public static int Read(ref ByteReader reader)
    {
        byte first = reader.ReadByte();
        if (first != WideMark) return first < Count ? first : None;
        uint wide = reader.ReadUInt32();
        return wide >= Count && wide / Count <= MaxApplication ? (int)wide : None;
    }

    private static int PrefixBytesOf(int database) => database < Count
        ? Prefixes[database].Length
        : ReservedKeys.Prefix.Length + (database / Count < OneSlotFlag ? WideBytes : TaggedBytes);

    private static byte[] WideKeyOf(int database, ReadOnlySpan<byte> name)
    {
        byte[] key = new byte[PrefixBytesOf(database) + name.Length];
        name.CopyTo(key.AsSpan(WritePrefix(database, key)));
        return key;
    }

    private static byte Part(int number, int shift) => (byte)(TopBit | (number >> shift));

    private static int Join(byte high, byte middle, byte low) => ((high - TopBit) << 14) | ((middle - TopBit) << 7) | (low - TopBit);

    private static byte[] Digits(int number) => number < 10 ? [(byte)('0' + number)] : [(byte)'1', (byte)('0' + number - 10)];
}
