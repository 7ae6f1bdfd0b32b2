using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Gache.Search.Collections;

/// <summary>Compares byte strings by their content. Hash codes differ between processes, so no result may depend on them.</summary>
internal sealed class BytesComparer : IEqualityComparer<byte[]>, IComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
{
    /// <summary>A string of up to this many bytes shares its hash with no other string, so equal hashes need no comparison.</summary>
    public const int MaxExactBytes = sizeof(ulong) - 1;

    public static readonly BytesComparer Instance = new();

    private const ulong GoldenRatio = 0x9E3779B97F4A7C15;

    private static readonly ulong Secret = (((ulong)HashCode.Combine(1) << 32) ^ (uint)HashCode.Combine(2)) | 1;

    /// <summary>Returns a hash of 64 bits. It is never 0.</summary>
    public static ulong Hash(ReadOnlySpan<byte> bytes) => Spread(bytes.Length <= MaxExactBytes ? Pack(bytes) : Fold(bytes));

    /// <summary>Returns the hash of a list of strings from that of the earlier ones, or 0, and that of the next one.</summary>
    public static ulong Combine(ulong earlier, ulong next) => Spread(earlier) + next;

    public int Compare(byte[]? x, byte[]? y) => x.AsSpan().SequenceCompareTo(y);

    public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

    public int GetHashCode(byte[] obj) => (int)Hash(obj);

    public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

    public int GetHashCode(ReadOnlySpan<byte> alternate) => (int)Hash(alternate);

    public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();

    /// <summary>Returns the bytes themselves, with their number plus one in the highest byte. The reads may overlap.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Pack(ReadOnlySpan<byte> bytes)
    {
        int length = bytes.Length, middle = length / 2;
        ulong packed = (ulong)(length + 1) << (8 * MaxExactBytes);
        if (length >= sizeof(uint))
        {
            ulong last = BinaryPrimitives.ReadUInt32LittleEndian(bytes[(length - sizeof(uint))..]);
            return packed | BinaryPrimitives.ReadUInt32LittleEndian(bytes) | (last << (8 * (length - sizeof(uint))));
        }

        return length == 0 ? packed : packed | bytes[0] | ((ulong)bytes[middle] << (8 * middle)) | ((ulong)bytes[^1] << (8 * (length - 1)));
    }

    /// <summary>Reduces at least eight bytes to 63 bits. It sets the highest bit, which <see cref="Pack"/> never does.</summary>
    private static ulong Fold(ReadOnlySpan<byte> bytes)
    {
        const int Word = sizeof(ulong), Block = 2 * Word;
        ulong hash = (uint)bytes.Length * Secret;
        for (ReadOnlySpan<byte> rest = bytes; rest.Length > Block; rest = rest[Block..]) hash = Mix(hash, rest, rest[Word..]);
        return Mix(hash, bytes[Math.Max(0, bytes.Length - Block)..], bytes[^Word..]) | (1UL << 63);
    }

    /// <summary>The two halves of a product depend on all bits of its factors.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Mix(ulong hash, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        ulong a = MemoryMarshal.Read<ulong>(first) ^ hash, b = MemoryMarshal.Read<ulong>(second) ^ (Secret * GoldenRatio);
        return Math.BigMul(a ^ Secret, b, out ulong low) ^ low;
    }

    /// <summary>Lets each bit affect all others. Both factors are odd, so each step can be undone, and only 0 becomes 0.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Spread(ulong bits)
    {
        bits *= Secret;
        bits = (bits ^ (bits >> 32)) * GoldenRatio;
        return bits ^ (bits >> 32);
    }
}
