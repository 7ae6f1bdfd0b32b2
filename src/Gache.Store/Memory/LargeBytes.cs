using System.IO.Hashing;

namespace Gache.Store.Memory;

/// <summary>A large value in native memory of its own: head, key, bytes. A record holds its address.</summary>
/// <remarks>The key leads back to the record when <see cref="ValueHeap"/> moves the value.</remarks>
internal readonly unsafe struct LargeBytes(nint address)
{
    private const int HeadBytes = 32;

    public nint Address { get; } = address;

    private Head* At => (Head*)Address;

    public int Length => At->Length;

    /// <summary>The checksum of the bytes. It is stored, because the checksum of the state needs it again when the record changes.</summary>
    public UInt128 Checksum => At->Checksum;

    public Span<byte> Bytes => new((byte*)Address + HeadBytes + At->KeyLength, At->Length);

    /// <summary>The tree of the value's record.</summary>
    public int Tree => At->Tree;

    /// <summary>The key of the value's record.</summary>
    public Span<byte> Key => new((byte*)Address + HeadBytes, At->KeyLength);

    /// <summary>The address of the key with its length before it, as <see cref="Blocks.LongKeys.At"/> reads it.</summary>
    public nint KeyAddress => (nint)(&At->KeyLength);

    /// <summary>The memory of head, bytes and key together, in bytes.</summary>
    public int Size => HeadBytes + At->Length + At->KeyLength;

    /// <summary>The distance from the beginning of the value's slab, in bytes. It is undefined for a value that is in no slab.</summary>
    public int SlabOffset
    {
        get => At->SlabOffset;
        set => At->SlabOffset = value;
    }

    public bool HasOneReference => Volatile.Read(ref At->References) == 1;

    /// <summary>Returns the memory that a value of this length needs without its key, in bytes.</summary>
    public static long SizeOf(int length) => HeadBytes + (long)length;

    /// <summary>Allocates memory for a value. The caller has the only reference, writes the bytes and then calls <see cref="Seal"/>.</summary>
    public static LargeBytes Allocate(int tree, ReadOnlySpan<byte> key, int length, NativeLedger ledger)
    {
        LargeBytes made = ledger.Values.Allocate(HeadBytes + length + key.Length);
        made.At->References = 1;
        made.At->Length = length;
        made.At->Tree = (ushort)tree;
        made.At->KeyLength = (ushort)key.Length;
        key.CopyTo(made.Key);
        ledger.AddValue(made.Size);
        return made;
    }

    /// <summary>Computes the checksum. Call this once, after all bytes are written.</summary>
    public void Seal() => At->Checksum = XxHash128.HashToUInt128(Bytes);

    public void AddReference() => Interlocked.Increment(ref At->References);

    /// <summary>Releases one reference. The last one frees the memory. Any thread may call this.</summary>
    public void Release(NativeLedger ledger)
    {
        if (Interlocked.Decrement(ref At->References) != 0) return;
        ledger.AddValue(-Size);
        ledger.Values.Free(this);
    }

    /// <summary>Copies the value to another place of its size, and passes its only reference there.</summary>
    public void MoveTo(LargeBytes place)
    {
        int slabOffset = place.SlabOffset;
        Buffer.MemoryCopy(At, place.At, Size, Size);
        place.SlabOffset = slabOffset;
        At->References = 0;
    }

    private struct Head
    {
        public UInt128 Checksum;
        public int References;
        public int Length;
        public int SlabOffset;
        public ushort Tree;
        public ushort KeyLength; // the key must follow directly
    }
}
