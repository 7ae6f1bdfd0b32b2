using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Gache.Store.Items;

namespace Gache.Commands.Types.Streams;

/// <summary>Builds the key of an item of a <see cref="ConsumerGroup"/>, or the beginning of such keys.</summary>
/// <remarks>Each step copies the struct. So it has no space for a name, and a key with a name is an array.</remarks>
internal struct GroupKey
{
    private Buffer buffer;
    private int length;

    /// <summary>The key.</summary>
    [UnscopedRef]
    public readonly ReadOnlySpan<byte> Bytes => buffer[..length];

    /// <summary>Returns the key with one more byte.</summary>
    public readonly GroupKey Tag(byte tag)
    {
        GroupKey longer = this;
        longer.buffer[longer.length++] = tag;
        return longer;
    }

    /// <summary>Returns the key with the number of a group or a consumer: its length, then its bytes without leading zeros.</summary>
    public readonly GroupKey Number(ulong number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, number);
        bytes = bytes.TrimStart((byte)0);
        return Tag((byte)bytes.Length).With(bytes);
    }

    /// <summary>Returns the key with the id of an entry.</summary>
    public readonly GroupKey Id(UInt128 id)
    {
        Span<byte> bytes = stackalloc byte[StreamIds.Bytes];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, id);
        return With(bytes);
    }

    /// <summary>Returns the key with a date. Its sign is inverted, so that keys are in the order of their dates.</summary>
    public readonly GroupKey Date(long date)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, date ^ long.MinValue);
        return With(bytes);
    }

    /// <summary>Returns the key with a name of any length.</summary>
    public readonly byte[] Name(ReadOnlySpan<byte> name)
    {
        byte[] key = new byte[length + Math.Min(name.Length, ItemName.MaxBytes)];
        Bytes.CopyTo(key);
        ItemName.Write(name, key.AsSpan(length));
        return key;
    }

    private readonly GroupKey With(ReadOnlySpan<byte> part)
    {
        GroupKey longer = this;
        part.CopyTo(longer.buffer[length..]);
        longer.length += part.Length;
        return longer;
    }

    /// <summary>Holds the longest key: two numbers, an id and three tags.</summary>
    [InlineArray((2 * (1 + sizeof(ulong))) + StreamIds.Bytes + 3)]
    private struct Buffer
    {
        private byte first;
    }
}

/// <summary>Items that follow each other.</summary>
/// <param name="First">The rank of the first one.</param>
/// <param name="Count">Their number.</param>
internal readonly record struct Ranks(long First, long Count)
{
    /// <summary>Returns the items from one key up to another, which is not among them.</summary>
    public static Ranks Between(Collection items, in GroupKey from, in GroupKey end)
    {
        long first = items.RankOf(from.Bytes);
        return new Ranks(first, Math.Max(0, items.RankOf(end.Bytes) - first));
    }

    /// <summary>Returns at most this many of the first items.</summary>
    public Ranks Take(long most) => this with { Count = Math.Min(Count, most) };
}
