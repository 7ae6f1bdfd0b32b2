using System.Buffers.Binary;
using Gache.Primitives;

namespace Gache.Store.Effects;

/// <summary>Describes a small value by the ends that it shares with the key's old value, and by the bytes between them.</summary>
/// <remarks>
/// A queue whose workers keep up is a short packed list. Without splices, each push and each pop would log all of its jobs.
/// Format, little-endian: the two lengths (2 bytes each), then the new bytes.
/// </remarks>
/// <param name="PrefixBytes">The bytes that stay at the beginning.</param>
/// <param name="SuffixBytes">The bytes that stay at the end.</param>
internal readonly record struct ValueSplice(ushort PrefixBytes, ushort SuffixBytes)
{
    /// <summary>The size of the largest value that a splice can make.</summary>
    public const int MaxValueBytes = 4 * 1024;

    private const int HeadBytes = 2 * sizeof(ushort);

    private int KeptBytes => PrefixBytes + SuffixBytes;

    /// <summary>Finds the common ends of two values. Returns null if they save nothing, or if the new value is too large.</summary>
    public static ValueSplice? Between(ReadOnlySpan<byte> old, ReadOnlySpan<byte> value)
    {
        if (value.Length > MaxValueBytes) return null;
        int prefix = old.CommonPrefixLength(value);

        // If bytes were only added or only removed at one place, the rest of the shorter value is the end of the longer one.
        int rest = Math.Min(old.Length, value.Length) - prefix;
        int suffix = old.EndsWith(value[^rest..]) ? rest : 0;
        return prefix + suffix > HeadBytes ? new ValueSplice((ushort)prefix, (ushort)suffix) : null;
    }

    /// <summary>Returns true if the bytes are an encoded splice.</summary>
    public static bool IsOne(ReadOnlySpan<byte> encoded) =>
        encoded.Length >= HeadBytes && Read(encoded).KeptBytes + encoded.Length - HeadBytes <= MaxValueBytes;

    /// <summary>Makes the new value in a buffer of <see cref="MaxValueBytes"/>, and returns it.</summary>
    public static Span<byte> Apply(ReadOnlySpan<byte> old, ReadOnlySpan<byte> encoded, Span<byte> buffer)
    {
        ValueSplice splice = Read(encoded);
        Invariant.Holds(splice.KeptBytes <= old.Length, "a splice keeps more bytes than its key has");
        ReadOnlySpan<byte> middle = encoded[HeadBytes..];
        Span<byte> value = buffer[..(splice.KeptBytes + middle.Length)];
        old[..splice.PrefixBytes].CopyTo(value);
        middle.CopyTo(value[splice.PrefixBytes..]);
        old[^splice.SuffixBytes..].CopyTo(value[^splice.SuffixBytes..]);
        return value;
    }

    /// <summary>Encodes the splice that leads to a value. It replaces the content of the writer.</summary>
    public ReadOnlySpan<byte> Encode(ReadOnlySpan<byte> value, ByteWriter writer)
    {
        writer.Clear();
        writer.WriteUInt16(PrefixBytes);
        writer.WriteUInt16(SuffixBytes);
        writer.WriteBytes(value[PrefixBytes..^SuffixBytes]);
        return writer.Written;
    }

    private static ValueSplice Read(ReadOnlySpan<byte> encoded) =>
        new(BinaryPrimitives.ReadUInt16LittleEndian(encoded), BinaryPrimitives.ReadUInt16LittleEndian(encoded[sizeof(ushort)..]));
}
