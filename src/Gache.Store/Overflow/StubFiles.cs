using Gache.Primitives;

namespace Gache.Store.Overflow;

/// <summary>Knows the place of each stub, and holds a file while a stub points into it.</summary>
/// <remarks>
/// A snapshot gives each stub a next place. When it is durable, all of them count at once: only the files' counts change. A stub follows
/// when it is next used. Ids are never used again, so a stub can tell a durable snapshot from one that was given up.
/// </remarks>
internal sealed unsafe class StubFiles
{
    private readonly Dictionary<int, Held> byId = [];
    private readonly Dictionary<ValueFile, Held> byFile = [];
    private Held? pending; // the snapshot that is being written
    private int lastId;

    /// <summary>Closes files outside the owner's thread; null to close them at once.</summary>
    public Action<Action>? Background { get; set; }

    /// <summary>True while a snapshot gives out places.</summary>
    public bool HasPending => pending is not null;

    /// <summary>Returns the place of a stub; null if no file has its value.</summary>
    public ValuePlace? PlaceOf(ValueStub* stub) => Follow(stub) is { } held ? new ValuePlace(held.File, stub->Offset) : null;

    /// <summary>Gives a place to a stub that has none.</summary>
    public void Place(ValueStub* stub, ValuePlace place)
    {
        if (!byFile.TryGetValue(place.File, out Held? held)) Add(held = Hold(place.File));
        held.Stubs++;
        (stub->File, stub->Offset) = (held.Id, place.Offset);
    }

    /// <summary>Notes the place of a stub in the pending snapshot, which has each value once.</summary>
    public void PlaceNext(ValueStub* stub, long offset)
    {
        if (Follow(stub) is { } held) held.Leaving++;
        pending!.Stubs++;
        (stub->NextFile, stub->NextOffset) = (pending.Id, offset);
    }

    /// <summary>Forgets a stub that is freed.</summary>
    public void Remove(ValueStub* stub)
    {
        Held? held = Follow(stub);
        if (stub->NextFile != 0) pending!.Stubs--;
        if (held is null) return;
        if (stub->NextFile != 0) held.Leaving--;
        if (--held.Stubs == 0) Close(held);
    }

    /// <summary>Gives up the pending snapshot, and begins another one unless it is null.</summary>
    public void BeginSnapshot(ValueFile? file)
    {
        foreach (Held held in byId.Values) held.Leaving = 0;
        pending?.File.Release(Background);
        pending = file is null ? null : Hold(file);
    }

    /// <summary>Lets the places in the pending snapshot count, if it is durable. Returns true if they count from now on.</summary>
    public bool TryEndSnapshot()
    {
        if (pending is not { File.IsComplete: true } durable) return false;
        pending = null;
        Add(durable);
        foreach (Held held in (Held[])[.. byId.Values])
        {
            (held.Stubs, held.Leaving) = (held.Stubs - held.Leaving, 0);
            if (held.Stubs == 0) Close(held);
        }

        return true;
    }

    /// <summary>Returns the file that counts for a stub. Afterwards its next place is in the pending snapshot, or it has none.</summary>
    private Held? Follow(ValueStub* stub)
    {
        if (stub->NextFile != 0 && stub->NextFile != pending?.Id)
        {
            if (Planted.Is(PlantedFault.StalePlaceAfterSnapshot) && stub->File != 0) stub->NextOffset = stub->Offset;
            if (byId.ContainsKey(stub->NextFile)) (stub->File, stub->Offset) = (stub->NextFile, stub->NextOffset);
            stub->NextFile = 0;
        }

        return stub->File == 0 ? null : byId[stub->File];
    }

    private Held Hold(ValueFile file)
    {
        file.AddReference();
        return new Held(++lastId, file);
    }

    private void Add(Held held) => byId[held.Id] = byFile[held.File] = held;

    private void Close(Held held)
    {
        byId.Remove(held.Id);
        byFile.Remove(held.File);
        held.File.Release(Background);
    }

    private sealed record Held(int Id, ValueFile File)
    {
        /// <summary>The number of stubs that point into the file.</summary>
        public long Stubs { get; set; }

        /// <summary>The number of those that have a place in the pending snapshot, too.</summary>
        public long Leaving { get; set; }
    }
}
