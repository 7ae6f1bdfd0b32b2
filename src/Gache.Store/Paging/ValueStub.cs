using System.Runtime.InteropServices;
using Gache.Store.Items;
using Gache.Store.Memory;

namespace Gache.Store.Paging;

/// <summary>Stands for a large value whose bytes have left memory once. Only the thread that owns the store uses it.</summary>
/// <remarks>
/// The head and the key of a <see cref="LargeBytes"/> follow it, and a record holds their address. So checksums, undo logs and old
/// records treat it like any large value. It never moves, so a leaf on disk can refer to it. The bytes are its <i>body</i>: a large
/// value of their own, which readers can pin.
/// </remarks>
[StructLayout(LayoutKind.Sequential, Size = 48)]
internal unsafe struct ValueStub
{
    public GCHandle<ColdValues> Owner;

    /// <summary>The address of the body; 0 while the value is cold.</summary>
    public nint Body;

    /// <summary>The neighbors in its <see cref="StubList"/>.</summary>
    public ValueStub* Older, Newer;

    /// <summary>The <see cref="Place.Unit"/> of the bytes; 0 if only the body has them.</summary>
    public long Unit;

    /// <summary>The type and the elements of a head or a <see cref="PackedValue"/>, so that listings and removals need no bytes.</summary>
    /// <remarks>An item has no such size. Its stub keeps the value's first four bytes in the count: see <see cref="Start"/>.</remarks>
    public int Count;
    public ValueKind Kind;

    /// <summary>The lap of the clock in which the body was last used.</summary>
    public ushort UsedLap;

    public readonly CollectionSize Size => new(Kind, Count);

    /// <summary>The first four bytes of an item's value, little-endian. They have the number of a <see cref="HashItem"/>.</summary>
    public int Start
    {
        readonly get => Count;
        set => Count = value;
    }

    public static LargeBytes ValueOf(ValueStub* stub) => new((nint)(stub + 1));
}

/// <summary>A list of stubs.</summary>
internal unsafe struct StubList
{
    public ValueStub* Oldest, Newest;

    public void AddNewest(ValueStub* stub) => Link(Newest, stub, null);

    public void AddOldest(ValueStub* stub) => Link(null, stub, Oldest);

    public void Remove(ValueStub* stub)
    {
        if (stub->Older == null) Oldest = stub->Newer;
        else stub->Older->Newer = stub->Newer;
        if (stub->Newer == null) Newest = stub->Older;
        else stub->Newer->Older = stub->Older;
    }

    private void Link(ValueStub* older, ValueStub* stub, ValueStub* newer)
    {
        stub->Older = older;
        stub->Newer = newer;
        if (older == null) Oldest = stub;
        else older->Newer = stub;
        if (newer == null) Newest = stub;
        else newer->Older = stub;
    }
}
