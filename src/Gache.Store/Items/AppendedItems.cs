using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Store.Items;

/// <summary>Reads and writes the value of <see cref="EffectKind.AppendItems"/>, and carries that effect out.</summary>
/// <remarks>
/// Format, little-endian, for each item in the order of the keys: the lengths of key and value (2 bytes each), the key without its
/// prefix, the value. All items fit into one leaf.
/// </remarks>
/// <param name="encoded">The items.</param>
internal ref struct AppendedItems(ReadOnlySpan<byte> encoded)
{
    /// <summary>The bytes before the key of each item.</summary>
    public const int HeadBytes = 2 * sizeof(ushort);

    private ReadOnlySpan<byte> rest = encoded;

    /// <summary>Encodes an item.</summary>
    public static void Write(ByteWriter writer, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        int length = HeadBytes + key.Length + value.Length;
        Span<byte> item = writer.GetSpan(length);
        BinaryPrimitives.WriteInt32LittleEndian(item, key.Length | (value.Length << 16));
        key.CopyTo(item[HeadBytes..]);
        value.CopyTo(item[(HeadBytes + key.Length)..]);
        writer.Advance(length);
    }

    /// <summary>Returns true if an effect has its number of items, in order, and if one leaf holds them.</summary>
    public static bool AreValid(in KeyEffect effect)
    {
        var items = new AppendedItems(effect.Value);
        (int count, int leafBytes) = (0, 0);
        for (ReadOnlySpan<byte> last = default; items.TryRead(out ReadOnlySpan<byte> item, out int keyLength); last = item[..keyLength])
        {
            int length = effect.Key.Length + item.Length;
            if (keyLength > Collection.MaxKeyBytes || length > BlockRecord.InlineBytesMax) return false;
            if (count++ > 0 && item[..keyLength].SequenceCompareTo(last) <= 0) return false;
            leafBytes += LeafDraft.BytesOf(length);
        }

        return items.rest.IsEmpty && count == effect.Count && leafBytes <= LeafDraft.Capacity;
    }

    /// <summary>Writes the key that the first item of an effect has in its tree, and returns the written part of the buffer.</summary>
    public static Span<byte> FirstKey(scoped in KeyEffect effect, Span<byte> buffer)
    {
        new AppendedItems(effect.Value).TryRead(out ReadOnlySpan<byte> item, out int keyLength);
        effect.Key.CopyTo(buffer);
        item[..keyLength].CopyTo(buffer[effect.Key.Length..]);
        return buffer[..(effect.Key.Length + keyLength)];
    }

    /// <summary>Inserts the items, and returns their length as <see cref="CollectionHead.Bytes"/> counts it.</summary>
    [SkipLocalsInit]
    public static unsafe long Insert(SlotTable table, in KeyEffect effect)
    {
        byte* buffer = stackalloc byte[LeafDraft.BufferBytes];
        var leaf = new LeafDraft(effect.Key, buffer);
        for (var items = new AppendedItems(effect.Value); items.TryRead(out ReadOnlySpan<byte> item, out int keyLength);)
            Invariant.Holds(leaf.TryAdd(item, keyLength, isRun: false), "appended items do not fit into a leaf");

        long bytes = leaf.ItemBytes;
        leaf.InsertInto(table, Trees.ItemsOf(effect.Slot));
        return bytes;
    }

    /// <summary>Reads the key and the value of the next item together. Returns false if no whole one is left.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryRead(out ReadOnlySpan<byte> item, out int keyLength)
    {
        bool hasHead = BinaryPrimitives.TryReadUInt32LittleEndian(rest, out uint lengths);
        keyLength = (ushort)lengths;
        int end = HeadBytes + keyLength + (int)(lengths >> 16);
        item = default;
        if (!hasHead || end > rest.Length) return false;
        item = rest[HeadBytes..end];
        rest = rest[end..];
        return true;
    }
}
