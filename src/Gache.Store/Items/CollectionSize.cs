using System.Buffers.Binary;
using Gache.Primitives;

namespace Gache.Store.Items;

/// <summary>The type and the size of a collection.</summary>
/// <remarks>Format: type (1 byte), count (8, little-endian). The kept answers of transactions have it (P5).</remarks>
/// <param name="Kind">The type.</param>
/// <param name="Count">The number of elements; the bytes of a string or a document.</param>
public readonly record struct CollectionSize(ValueKind Kind, long Count)
{
    /// <summary>The length of the format.</summary>
    public const int Bytes = 1 + sizeof(long);

    /// <summary>True for the types that can be one value: a string, a document, and those of a <see cref="PackedValue"/>.</summary>
    public bool HasPackedForm => Kind is ValueKind.String or ValueKind.Hash or ValueKind.List or ValueKind.Json;

    /// <summary>True for a string that has a head. Clients see an ordinary value, if it fits one.</summary>
    public bool IsString => Kind == ValueKind.String;

    /// <summary>True if a head can have this size.</summary>
    internal bool IsValid => IsString ? Count is > 0 and <= StoreLimits.MaxStringBytes : Kind.IsKnown() && Count >= 0;

    /// <summary>Returns the size of a packed hash or list; null for a string.</summary>
    public static CollectionSize? Of(in PackedValue value) =>
        value.Kind == ValueKind.String ? null : new(value.Kind, value.Kind == ValueKind.Hash ? value.Count / 2 : value.Count);

    /// <summary>Reads the format. Returns null if it is malformed.</summary>
    public static CollectionSize? Read(ref ByteReader reader)
    {
        var size = new CollectionSize((ValueKind)reader.ReadByte(), (long)reader.ReadUInt64());
        return reader.IsValid && size.IsValid ? size : null;
    }

    /// <summary>Writes the format into a buffer of <see cref="Bytes"/>, and returns the buffer.</summary>
    public Span<byte> Write(Span<byte> buffer)
    {
        buffer[0] = (byte)Kind;
        BinaryPrimitives.WriteInt64LittleEndian(buffer[1..], Count);
        return buffer;
    }

    /// <summary>Appends the format.</summary>
    public void WriteTo(ByteWriter writer) => writer.WriteBytes(Write(stackalloc byte[Bytes]));
}
