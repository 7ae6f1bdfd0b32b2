using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Store.Memory;

namespace Gache.Store.Blocks;

/// <summary>The keys of a forest that are too long for its blocks. Each record owns a copy: its length (2 bytes), then its bytes.</summary>
/// <remarks>A record with a large value owns none. It uses <see cref="LargeBytes.KeyAddress"/>.</remarks>
internal sealed unsafe class LongKeys(NativeLedger ledger)
{
    private readonly HashSet<nint> all = [];
    private readonly List<nint> discarded = [];

    /// <summary>The memory of all copies, in bytes.</summary>
    public long UsedBytes { get; private set; }

    /// <summary>Returns the bytes of the copy at an address.</summary>
    public static ReadOnlySpan<byte> At(nint address) => new((byte*)address + sizeof(ushort), *(ushort*)address);

    /// <summary>Returns a buffer for a key: the beginning of the given one, or a new one if the key is longer.</summary>
    public static Span<byte> BufferFor(int length, Span<byte> buffer) => length <= buffer.Length ? buffer[..length] : new byte[length];

    /// <summary>Copies a key into the result of <see cref="BufferFor"/>.</summary>
    public static Span<byte> Copy(scoped ReadOnlySpan<byte> key, Span<byte> buffer)
    {
        Span<byte> copy = BufferFor(key.Length, buffer);
        key.CopyTo(copy);
        return copy;
    }

    /// <summary>Copies a key, and returns the address of the copy.</summary>
    public nint Add(ReadOnlySpan<byte> key)
    {
        var copy = (byte*)NativeMemory.Alloc((nuint)(sizeof(ushort) + key.Length));
        *(ushort*)copy = checked((ushort)key.Length);
        key.CopyTo(new Span<byte>(copy + sizeof(ushort), key.Length));
        all.Add((nint)copy);
        Count(sizeof(ushort) + key.Length);
        return (nint)copy;
    }

    /// <summary>Notes that a record is removed or overwritten. Its key stays valid until <see cref="Settle"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Discard(BlockRecord record)
    {
        if (record.HasLongKey && !record.IsLarge) discarded.Add(record.LongKey);
    }

    /// <summary>Frees the discarded copies.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Settle()
    {
        if (discarded.Count > 0) FreeDiscarded();
    }

    /// <summary>Frees all copies.</summary>
    public void Clear()
    {
        discarded.Clear();
        discarded.AddRange(all);
        FreeDiscarded();
    }

    private void FreeDiscarded()
    {
        foreach (nint copy in discarded)
        {
            all.Remove(copy);
            Count(-(sizeof(ushort) + At(copy).Length));
            NativeMemory.Free((void*)copy);
        }

        discarded.Clear();
    }

    private void Count(int bytes)
    {
        UsedBytes += bytes;
        ledger.AddSlab(bytes);
    }
}
