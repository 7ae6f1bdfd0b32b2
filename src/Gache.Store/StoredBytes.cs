using System.IO.Hashing;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Memory;

namespace Gache.Store;

/// <summary>The bytes of a value, which may be on disk. Only <see cref="Span"/> loads them.</summary>
public readonly ref struct StoredBytes
{
    private readonly ReadOnlySpan<byte> bytes;
    private readonly LargeBytes stub;

    /// <summary>Wraps bytes that are in memory.</summary>
    public StoredBytes(ReadOnlySpan<byte> bytes) => this.bytes = bytes;

    internal StoredBytes(BlockRecord record)
    {
        if (record.IsLarge && record.Large.IsStub) stub = record.Large;
        else bytes = record.Value;
    }

    /// <summary>The number of bytes.</summary>
    public int Length => stub.Address == 0 ? bytes.Length : stub.Length;

    /// <summary>True if the bytes are only on disk.</summary>
    public bool IsCold => stub.Address != 0 && stub.IsCold;

    /// <summary>The bytes. This may wait for the disk.</summary>
    public ReadOnlySpan<byte> Span => stub.Address == 0 ? bytes : stub.Bytes;

    /// <summary>The content of bytes that are a head. It needs no read from disk.</summary>
    internal CollectionHead Head => stub.Address == 0 ? CollectionHead.Parse(bytes) : stub.Head;

    /// <summary>The first four bytes of an item that <see cref="IsCold"/>, little-endian.</summary>
    internal unsafe int ColdStart => stub.Stub->Start;

    /// <summary>Returns true if these are the given bytes. A cold value is read only if its length and its checksum match.</summary>
    public bool Is(ReadOnlySpan<byte> other) => stub.Address == 0
        ? bytes.SequenceEqual(other)
        : stub.Length == other.Length && (!stub.IsCold || stub.Checksum == XxHash128.HashToUInt128(other)) && Span.SequenceEqual(other);

    /// <summary>Returns the type of a key's value, and its elements if it is a <see cref="PackedValue"/>.</summary>
    /// <param name="checkedItems">The work, as <see cref="PackedValue.CheckedItems"/> counts it.</param>
    public unsafe CollectionSize Size(out int checkedItems)
    {
        var packed = new PackedValue(bytes);
        checkedItems = packed.CheckedItems;
        return stub.Address == 0 ? CollectionSize.Of(packed) ?? default : stub.Stub->Size;
    }
}
