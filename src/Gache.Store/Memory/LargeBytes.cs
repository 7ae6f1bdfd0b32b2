using System.IO.Hashing;
using System.Runtime.InteropServices;
using Gache.Store.Items;
using Gache.Store.Paging;

namespace Gache.Store.Memory;

/// <summary>A large value in native memory of its own: head, key, bytes. A record holds its address.</summary>
/// <remarks>
/// The key leads back to the record when <see cref="ValueHeap"/> moves the value. A <see cref="ValueStub"/> has only head and key.
/// </remarks>
internal readonly unsafe struct LargeBytes(nint address)
{
    private const int HeadBytes = 32;
    private const int StubMark = -1; // in place of the offset in a slab
    private const ushort BodyMark = ushort.MaxValue; // in place of the tree

    public nint Address { get; } = address;

    private Header* At => (Header*)Address;

    public int Length => At->Length;

    /// <summary>The checksum of the bytes. It is stored, because the checksum of the state needs it again when the record changes.</summary>
    public UInt128 Checksum => At->Checksum;

    /// <summary>The bytes. Those of a stub may have to be read from disk.</summary>
    public Span<byte> Bytes => Body.OwnBytes;

    public bool IsStub => At->SlabOffset == StubMark;

    /// <summary>True for a stub whose bytes are only on disk.</summary>
    public bool IsCold => IsStub && Stub->Body == 0;

    public ValueStub* Stub => (ValueStub*)Address - 1;

    /// <summary>The values to which a stub belongs.</summary>
    public ColdValues Owner => Stub->Owner.Target;

    /// <summary>The value that has the bytes: this one, or that of a stub. It may have to be read from disk.</summary>
    public LargeBytes Body => IsStub ? Owner.BodyOf(Stub, isUse: true) : this;

    /// <summary>The same for a reader that passes all values.</summary>
    public LargeBytes PassedBody => IsStub ? Owner.BodyOf(Stub, isUse: false) : this;

    /// <summary>The content of a value that is a head. It needs no read from disk, because only compact heads leave memory.</summary>
    public CollectionHead Head =>
        IsCold ? new(Stub->Kind, Id: 0, Stub->Count, Items: 0, Length) { IsCompact = true } : CollectionHead.Parse(PassedBody.Bytes);

    /// <summary>True for the body of a stub. It has <see cref="StubOfBody"/> in place of a key.</summary>
    public bool IsBody => At->Tree == BodyMark;

    /// <summary>The stub of a body; null if only readers still have that.</summary>
    public ValueStub* StubOfBody
    {
        get => *(ValueStub**)((byte*)Address + HeadBytes);
        set => *(ValueStub**)((byte*)Address + HeadBytes) = value;
    }

    /// <summary>The tree of the value's record.</summary>
    public int Tree => At->Tree;

    /// <summary>The key of the value's record.</summary>
    public Span<byte> Key => new((byte*)Address + HeadBytes, At->KeyLength);

    /// <summary>The address of the key with its length before it, as <see cref="Blocks.LongKeys.At"/> reads it.</summary>
    public nint KeyAddress => (nint)(&At->KeyLength);

    /// <summary>The memory of head, bytes and key together, in bytes.</summary>
    public int Size => HeadBytes + At->Length + At->KeyLength;

    /// <summary>The distance from the beginning of the value's slab, in bytes; 0 for a value that is in no slab.</summary>
    public int SlabOffset
    {
        get => At->SlabOffset;
        set => At->SlabOffset = value;
    }

    public int References => Volatile.Read(ref At->References);

    public bool HasOneReference => References == 1;

    private Span<byte> OwnBytes => new((byte*)Address + HeadBytes + At->KeyLength, At->Length);

    /// <summary>The memory of a stub for this value, in bytes.</summary>
    public int StubBytes => sizeof(ValueStub) + HeadBytes + At->KeyLength;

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

    /// <summary>Allocates a stub with the head and the key of this value. The caller has the only reference.</summary>
    public LargeBytes AllocateStub(NativeLedger ledger)
    {
        LargeBytes made = ValueStub.ValueOf((ValueStub*)NativeMemory.AllocZeroed((nuint)StubBytes));
        *made.At = *At with { References = 1, SlabOffset = StubMark };
        Key.CopyTo(made.Key);
        ledger.AddValue(StubBytes);
        return made;
    }

    /// <summary>Allocates memory for the bytes of this stub. The caller has the only reference, and reads them into it.</summary>
    public LargeBytes AllocateBody(NativeLedger ledger)
    {
        int keyBytes = Math.Max(sizeof(nint), ValueHeap.LeastBytes - HeadBytes - Length);
        LargeBytes made = ledger.Values.Allocate(HeadBytes + keyBytes + Length);
        *made.At = *At with { References = 1, SlabOffset = made.SlabOffset, Tree = BodyMark, KeyLength = (ushort)keyBytes };
        made.StubOfBody = Stub;
        ledger.AddValue(made.Size);
        return made;
    }

    /// <summary>Computes the checksum. Call this once, after all bytes are written.</summary>
    public void Seal() => At->Checksum = XxHash128.HashToUInt128(Bytes);

    public void AddReference() => Interlocked.Increment(ref At->References);

    /// <summary>Releases one reference. The last one frees the memory. Any thread may call this, except for a stub.</summary>
    public void Release(NativeLedger ledger)
    {
        if (Interlocked.Decrement(ref At->References) != 0) return;
        if (IsStub)
        {
            ledger.AddValue(-StubBytes);
            Owner.Free(this);
            NativeMemory.Free(Stub);
            return;
        }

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

    private struct Header
    {
        public UInt128 Checksum;
        public int References;
        public int Length;
        public int SlabOffset;
        public ushort Tree;
        public ushort KeyLength; // the key must follow directly
    }
}
