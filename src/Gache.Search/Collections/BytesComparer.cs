using System.Runtime.InteropServices;

namespace Gache.Search.Collections;

/// <summary>Compares byte strings by their content. Hash codes differ between processes, so no result may depend on them.</summary>
internal sealed class BytesComparer : IEqualityComparer<byte[]>, IComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
{
    public static readonly BytesComparer Instance = new();

    private static readonly ulong Secret = ((ulong)HashCode.Combine(1) << 32) ^ (uint)HashCode.Combine(2);

    public static int Hash(ReadOnlySpan<byte> bytes) => (int)Hash(bytes, seed: 0);

    /// <summary>Returns a hash of 64 bits. The hash of earlier strings may be its seed.</summary>
    public static ulong Hash(ReadOnlySpan<byte> bytes, ulong seed)
    {
        ulong hash = Mix(seed ^ (uint)bytes.Length, 0), last = 0;
        for (; bytes.Length >= 2 * sizeof(ulong); bytes = bytes[(2 * sizeof(ulong))..])
        {
            hash = Mix(hash ^ MemoryMarshal.Read<ulong>(bytes), MemoryMarshal.Read<ulong>(bytes[sizeof(ulong)..]));
        }

        if (bytes.Length >= sizeof(ulong)) hash ^= MemoryMarshal.Read<ulong>(bytes);
        foreach (byte next in bytes[(bytes.Length & sizeof(ulong))..]) last = (last << 8) | next;
        return Mix(Mix(hash, last), 0);

        // The two halves of a product depend on all bits of its factors.
        static ulong Mix(ulong a, ulong b) => Math.BigMul(a ^ Secret, b ^ (Secret * 0x9E3779B97F4A7C15), out ulong low) ^ low;
    }

    public int Compare(byte[]? x, byte[]? y) => x.AsSpan().SequenceCompareTo(y);

    public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

    public int GetHashCode(byte[] obj) => Hash(obj);

    public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

    public int GetHashCode(ReadOnlySpan<byte> alternate) => Hash(alternate);

    public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
}
