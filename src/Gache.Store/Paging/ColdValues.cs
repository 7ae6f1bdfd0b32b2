using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Memory;
using Gache.Store.Slots;

namespace Gache.Store.Paging;

/// <summary>Lets the bytes of large values leave memory, and brings them back. See DESIGN.md, "Large values".</summary>
internal sealed unsafe class ColdValues(Pager pager, NativeLedger ledger)
{
    /// <summary>A value of up to this length is large only by its key. It may be a head with items, and keeps its body.</summary>
    private const int MaxStayingBytes = CollectionHead.MaxBytes;

    private const int ValuesAhead = 32;
    private const int BytesAhead = 1 << 20;

    private StubList loaded; // by their last use
    private StubList others; // in the order in which they left memory. For the items of a queue, that is the order of their keys
    private GCHandle<ColdValues> handle; // allocated while there are stubs
    private long stubs;

    /// <summary>The memory of the stubs, with the bodies that stay, in bytes.</summary>
    public long StubBytes { get; private set; }

    /// <summary>The memory of the bodies that can be dropped, in bytes.</summary>
    public long BodyBytes { get; private set; }

    /// <summary>The memory that the values of all stubs took before they got them, in bytes.</summary>
    public long ValueBytes { get; private set; }

    /// <summary>True if any value has a stub.</summary>
    public bool Exist => stubs > 0;

    /// <summary>Gives a record a stub in place of its large value. Returns false if the value cannot be written now.</summary>
    public bool TryWrap(int tree, BlockRecord record)
    {
        LargeBytes value = record.Large;
        Place place = default;
        bool stays = value.Length <= MaxStayingBytes;
        if (!stays && !pager.TryWrite(value.Bytes, out place)) return false;
        if (stubs++ == 0) handle = new GCHandle<ColdValues>(this);
        LargeBytes wrapped = value.AllocateStub(ledger);
        ValueStub* stub = wrapped.Stub;
        (stub->Owner, stub->Unit) = (handle, place.Unit);
        if (Trees.IsOfItems(tree)) stub->Start = value.Length < sizeof(int) ? 0 : BinaryPrimitives.ReadInt32LittleEndian(value.Bytes);
        else if ((record.IsHead ? record.Head.Size : CollectionSize.Of(new PackedValue(value.Bytes))) is { } size)
            (stub->Kind, stub->Count) = (size.Kind, (int)size.Count);

        if (stays)
        {
            LargeBytes body = wrapped.AllocateBody(ledger);
            value.Bytes.CopyTo(body.Bytes);
            stub->Body = body.Address;
        }

        others.AddNewest(stub);
        Count(stub, sign: 1);
        record.Large = wrapped;
        value.Release(ledger);
        return true;
    }

    /// <summary>Frees a stub that has no references any more.</summary>
    public void Free(LargeBytes value)
    {
        ValueStub* stub = value.Stub;
        Count(stub, sign: -1);
        (MayDropBody(stub) ? ref loaded : ref others).Remove(stub);
        if (stub->Body != 0) ReleaseBody(stub);
        if (stub->Unit != 0) pager.Free(PlaceOf(stub));
        if (--stubs == 0) handle.Dispose();
    }

    /// <summary>Returns the body of a stub. If that is cold, this waits for the disk or refuses.</summary>
    /// <param name="stub">The stub.</param>
    /// <param name="isUse">False if the reader passes all values, so that this one should not stay for it.</param>
    public LargeBytes BodyOf(ValueStub* stub, bool isUse)
    {
        if (stub->Body == 0)
        {
            if (isUse) ReadAhead(stub);
            Install(stub);
        }

        if (isUse && !pager.IsPassed && MayDropBody(stub))
        {
            stub->UsedLap = (ushort)pager.Lap;
            loaded.Remove(stub);
            loaded.AddNewest(stub);
        }

        if (stub->Unit != 0 && pager.TryRetire(PlaceOf(stub))) stub->Unit = 0;
        return new LargeBytes(stub->Body);
    }

    /// <summary>Begins to read the value of a record, if it is cold.</summary>
    public void Load(BlockRecord record, ref Loads loads)
    {
        if (record.IsCold) pager.Load(PlaceOf(record.Large.Stub), ref loads);
    }

    /// <summary>Drops the body that was used longest ago, if that was a whole lap ago, or if bodies take half of the budget.</summary>
    /// <returns>False if it has dropped none.</returns>
    public bool TryDropOldest()
    {
        ValueStub* stub = loaded.Oldest;
        if (stub == null || ((ushort)(pager.Lap - stub->UsedLap) < 2 && BodyBytes <= pager.BudgetBytes / 2)) return false;
        if (stub->Unit == 0)
        {
            if (!pager.TryWrite(new LargeBytes(stub->Body).Bytes, out Place place)) return false;
            stub->Unit = place.Unit;
        }

        Count(stub, sign: -1);
        loaded.Remove(stub);
        ReleaseBody(stub);
        others.AddNewest(stub);
        Count(stub, sign: 1);
        return true;
    }

    /// <summary>Frees the stubs that only leaves on disk refer to. Call this when all forests are cleared.</summary>
    public void Clear()
    {
        while (stubs > 0) ValueStub.ValueOf(loaded.Oldest == null ? others.Oldest : loaded.Oldest).Release(ledger);
    }

    private static Place PlaceOf(ValueStub* stub) => new(stub->Unit, ValueStub.ValueOf(stub).Length);

    private static long UnitOf(ValueStub* stub) => stub == null ? 0 : stub->Unit;

    private static bool MayDropBody(ValueStub* stub) => stub->Body != 0 && ValueStub.ValueOf(stub).Length > MaxStayingBytes;

    private void Install(ValueStub* stub)
    {
        LargeBytes value = ValueStub.ValueOf(stub), body = value.AllocateBody(ledger);
        try
        {
            pager.Read(PlaceOf(stub), body.Bytes, isValue: true);
            if (XxHash128.HashToUInt128(body.Bytes) != value.Checksum) throw pager.Fail("a value does not match its checksum");
        }
        catch
        {
            body.Release(ledger);
            throw;
        }

        Count(stub, sign: -1);
        others.Remove(stub);
        (stub->Body, stub->UsedLap) = (body.Address, (ushort)(pager.Lap - 2));
        loaded.AddOldest(stub);
        Count(stub, sign: 1);
    }

    /// <summary>Reads the next values, if the neighbor of this one was read a short time ago. A worker drains a queue so.</summary>
    private void ReadAhead(ValueStub* stub)
    {
        int step = pager.Neighbors.Follow(stub->Unit, UnitOf(stub->Older), UnitOf(stub->Newer));
        var loads = new Loads(isGuess: true);
        for (int count = 0, bytes = 0; step != 0 && count < ValuesAhead && bytes < BytesAhead && !loads.IsCut; count++)
        {
            if ((stub = step > 0 ? stub->Newer : stub->Older) == null) return;
            if (stub->Body == 0) pager.Load(PlaceOf(stub), ref loads);
            bytes += ValueStub.ValueOf(stub).Length;
        }
    }

    private void ReleaseBody(ValueStub* stub)
    {
        var body = new LargeBytes(stub->Body);
        stub->Body = 0;
        body.StubOfBody = null;
        body.Release(ledger);
    }

    private void Count(ValueStub* stub, int sign)
    {
        LargeBytes value = ValueStub.ValueOf(stub);
        int bodyBytes = stub->Body == 0 ? 0 : new LargeBytes(stub->Body).Size;
        ValueBytes += sign * value.Size;
        StubBytes += sign * (value.StubBytes + (MayDropBody(stub) ? 0 : bodyBytes));
        BodyBytes += sign * (MayDropBody(stub) ? bodyBytes : 0);
    }
}
