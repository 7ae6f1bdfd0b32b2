using System.Runtime.InteropServices;
using Gache.Store.Items;
using Gache.Store.Memory;

namespace Gache.Store.Overflow;

/// <summary>Stands for a large value whose bytes may leave memory. Only the thread that owns the store uses it.</summary>
/// <remarks>
/// The head and the key of a <see cref="LargeBytes"/> follow it, and a record holds their address. So checksums, undo logs and old
/// records treat it like any large value. The bytes are an ordinary large value of their own, which readers can pin.
/// </remarks>
[StructLayout(LayoutKind.Sequential, Size = 80)]
internal unsafe struct ValueStub
{
    public GCHandle<ColdValues> Owner;

    /// <summary>The address of the value with the bytes; 0 while it is cold.</summary>
    public nint Body;

    /// <summary>The neighbours in the <see cref="StubList"/> of its state.</summary>
    public ValueStub* Older, Newer;

    /// <summary>The neighbours in the order of writing.</summary>
    public ValueStub* Previous, Next;

    /// <summary>The value's place, and its place in a later snapshot. Only <see cref="StubFiles"/> knows which one counts.</summary>
    public long Offset, NextOffset;
    public int File, NextFile;

    /// <summary>The type and the elements of a <see cref="PackedValue"/>, so that a listing needs no bytes.</summary>
    /// <remarks>An item has no such size. Its stub keeps the value's first four bytes in the count: see <see cref="Start"/>.</remarks>
    public int Count;
    public ValueKind Kind;

    public StubState State;

    /// <summary>The direction in which a reader seems to come; see <see cref="ReadAhead"/>.</summary>
    public ReadDirection Expected;
    public byte MarkedEpoch;

    public readonly CollectionSize Size => new(Kind, Count);

    /// <summary>The first four bytes of an item's value, little-endian. They have the number of a <see cref="HashItem"/>.</summary>
    public int Start
    {
        readonly get => Count;
        set => Count = value;
    }

    /// <summary>True if the bytes do not count against the store's limit.</summary>
    public readonly bool IsListed => State is StubState.Recent or StubState.Kept or StubState.Cold;

    public static LargeBytes ValueOf(ValueStub* stub) => new((nint)(stub + 1));
}

/// <summary>Says where the bytes of a <see cref="ValueStub"/> are.</summary>
internal enum StubState : byte
{
    /// <summary>In memory. The value is new, and the head of its collection may not be written yet.</summary>
    New,

    /// <summary>Only in memory, until the next snapshot.</summary>
    Unplaced,

    /// <summary>In memory and in a file. The key is listed, and the value was written or read a short time ago.</summary>
    Recent,

    /// <summary>The same, for a value that was recent while there was free memory.</summary>
    Kept,

    /// <summary>Only in a file. The key is listed.</summary>
    Cold,

    /// <summary>In memory and in a file. The key is not listed.</summary>
    Unlisted,

    /// <summary>Only in a file, although the key is not listed. The store was far above its limit.</summary>
    ColdUnlisted,
}

/// <summary>The stubs of one <see cref="StubState"/>, in the order in which they got it.</summary>
internal unsafe struct StubList
{
    public ValueStub* Oldest, Newest;
    public long Count;

    /// <summary>The memory that their bytes take, or would take.</summary>
    public long Bytes;

    public void Add(ValueStub* stub, long bytes)
    {
        stub->Older = Newest;
        stub->Newer = null;
        if (Newest == null) Oldest = stub;
        else Newest->Newer = stub;
        Newest = stub;
        (Count, Bytes) = (Count + 1, Bytes + bytes);
    }

    public void Remove(ValueStub* stub, long bytes)
    {
        if (stub->Older == null) Oldest = stub->Newer;
        else stub->Older->Newer = stub->Newer;
        if (stub->Newer == null) Newest = stub->Older;
        else stub->Newer->Older = stub->Older;
        (Count, Bytes) = (Count - 1, Bytes - bytes);
    }
}
