using System.Buffers.Binary;
using System.Security.Cryptography;
using Gache.Primitives;

namespace Gache.Store.Items;

/// <summary>Puts a name of any length, such as a field or a member, into the key of an item.</summary>
/// <remarks>
/// A name of 256 bytes or more is stored as its first 224 bytes and its SHA-256, so it equals no short name. The item's value then holds
/// the rest. Such names are in byte order only up to their 224th byte.
/// </remarks>
public static class ItemName
{
    /// <summary>The most bytes of a name in a key.</summary>
    public const int MaxBytes = KeptBytes + SHA256.HashSizeInBytes;

    /// <summary>The most bytes that <see cref="WriteScattered"/> writes.</summary>
    public const int MaxScatteredBytes = ScatterBytes + MaxBytes;

    /// <summary>The bytes that <see cref="WriteScattered"/> puts before a name.</summary>
    public const int ScatterBytes = sizeof(uint);

    /// <summary>The bytes at the beginning of a name that are always in the key.</summary>
    public const int KeptBytes = 224;

    /// <summary>Writes the part of a name that is in the key. Returns its length.</summary>
    public static int Write(ReadOnlySpan<byte> name, Span<byte> key)
    {
        if (name.Length < MaxBytes)
        {
            name.CopyTo(key);
            return name.Length;
        }

        name[..KeptBytes].CopyTo(key);
        return KeptBytes + SHA256.HashData(name, key[KeptBytes..]);
    }

    /// <summary>Writes a name after its CRC-32C, big-endian. Returns the length.</summary>
    /// <remarks>So a number tells where a scan goes on, whatever is added or removed meanwhile, and no node must remember it.</remarks>
    public static int WriteScattered(ReadOnlySpan<byte> name, Span<byte> key)
    {
        BinaryPrimitives.WriteUInt32BigEndian(key, Crc32C.Compute(name));
        return ScatterBytes + Write(name, key[ScatterBytes..]);
    }

    /// <summary>Writes the scattered form of a name, given the parts that <see cref="Join"/> takes. Returns the length.</summary>
    public static int Scatter(ReadOnlySpan<byte> written, ReadOnlySpan<byte> rest, Span<byte> key)
    {
        BinaryPrimitives.WriteUInt32BigEndian(key, Crc32C.Compute(rest, Crc32C.Compute(HasRest(written) ? written[..KeptBytes] : written)));
        written.CopyTo(key[ScatterBytes..]);
        return ScatterBytes + written.Length;
    }

    /// <summary>Returns the part of a name that the item's value must hold. It is empty for a short name.</summary>
    public static ReadOnlySpan<byte> RestOf(ReadOnlySpan<byte> name) => name.Length < MaxBytes ? default : name[KeptBytes..];

    /// <summary>Returns true if the bytes that <see cref="Write"/> wrote are only a part of their name.</summary>
    public static bool HasRest(ReadOnlySpan<byte> written) => written.Length == MaxBytes;

    /// <summary>Returns a whole name. Only a long one is copied.</summary>
    /// <param name="written">The bytes that <see cref="Write"/> wrote.</param>
    /// <param name="rest">The result of <see cref="RestOf"/>.</param>
    public static ReadOnlySpan<byte> Join(ReadOnlySpan<byte> written, ReadOnlySpan<byte> rest) =>
        HasRest(written) ? JoinLong(written, rest) : written;

    private static byte[] JoinLong(ReadOnlySpan<byte> written, ReadOnlySpan<byte> rest) => [.. written[..KeptBytes], .. rest];
}
