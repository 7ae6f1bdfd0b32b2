using Gache.Primitives;
using Gache.Search;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>One index of a replica, and the keys and slots in which it may differ from the store.</summary>
/// <remarks>Work is counted as in <see cref="Store.Effects.Keyspace.Spend"/>. Each method takes its work from <c>left</c>.</remarks>
internal sealed class LiveIndex
{
    /// <summary>About 25 ms, or half a megabyte of text. A larger document could take so long that an election begins.</summary>
    private const int MaxWorkInStep = 64 << 20;

    private const int BytesOfMark = 96;
    private const int KeptMarks = 1_024;
    private const int KeysOfPage = 64;
    private const int WorkOfDocument = 4_000;
    private const int WorkOfPage = 4_000;
    private const int WorkOfId = 128;

    private readonly KeyValueStore store;
    private readonly StoredDocuments documents;
    private readonly Queue<ReadOnlyMemory<byte>> marks = new();
    private readonly HashSet<ReadOnlyMemory<byte>> marked = new(ByteKeys.Instance);
    private readonly HashSet<ReadOnlyMemory<byte>> large = new(ByteKeys.Instance);
    private readonly SlotSet unscanned = new(); // the index may lack keys of these slots
    private SlotSet unswept = new(); // it may have keys of these slots that the store lacks
    private (ScanPosition Position, int Prefix)? scan;
    private (SlotSet Slots, int NextId)? sweep;
    private int lastScanned;

    /// <summary>Creates an empty index that has all keys of the store before it.</summary>
    public LiveIndex(IndexDefinition definition, KeyValueStore store, StoredDocuments documents)
    {
        (Definition, Index, this.store, this.documents) = (definition, new SearchIndex(definition), store, documents);
        for (int slot = 0; slot < Slot.Count; slot++)
            if (store.KeyCountOf(slot) > 0 && store.KeyCountOf(slot, database: 0) > 0) unscanned.Add(slot);
    }

    /// <summary>The definition.</summary>
    public IndexDefinition Definition { get; }

    /// <summary>The documents.</summary>
    public SearchIndex Index { get; }

    /// <summary>The memory of the marked keys, in bytes.</summary>
    public long MarkBytes { get; private set; }

    /// <summary>True once the index has met a document that expires, or that has such a field.</summary>
    public bool MayExpire { get; private set; }

    /// <summary>True once the index has had all documents.</summary>
    public bool WasBuilt { get; set; }

    /// <summary>True if the index may have documents of slots that the shard does not serve any more.</summary>
    public bool IsSweeping => unswept.Count > 0 || sweep is not null;

    /// <summary>The work that is left.</summary>
    public IndexWork Left => (marks.Count > 0 ? IndexWork.Keys : IndexWork.None)
        | (unscanned.Count > 0 || scan is not null || IsSweeping ? IndexWork.Slots : IndexWork.None)
        | (large.Count > 0 ? IndexWork.LargeDocument : IndexWork.None);

    /// <summary>Returns true if only marked keys can differ in these slots.</summary>
    public bool IsCompleteIn(SlotSet slots) => (Left & ~IndexWork.Keys) == IndexWork.None
        || (large.Count == 0
            && !unscanned.Overlaps(slots)
            && !unswept.Overlaps(slots)
            && sweep?.Slots.Overlaps(slots) is not true
            && (scan is not { } scanning || !slots.Contains(scanning.Position.Slot)));

    /// <summary>Marks a changed key. Returns the memory that this takes, in bytes.</summary>
    public int Mark(byte[] name)
    {
        if (!marked.Add(name)) return 0;
        marks.Enqueue(name);
        MarkBytes += BytesOfMark + name.Length;
        return BytesOfMark + name.Length;
    }

    /// <summary>Marks a slot whose keys may have been added or changed.</summary>
    public void MarkAdded(int slot) => unscanned.Add(slot);

    /// <summary>Marks a slot whose keys may have been removed.</summary>
    public void MarkRemoved(int slot) => unswept.Add(slot);

    /// <summary>Indexes marked keys.</summary>
    public void UpdateKeys(ref long left)
    {
        while (left > 0 && marks.TryDequeue(out ReadOnlyMemory<byte> name))
        {
            marked.Remove(name);
            MarkBytes -= BytesOfMark + name.Length;
            Update(name.Span, MaxWorkInStep, ref left);
        }

        if (marks.Count > 0 || marks.Capacity <= KeptMarks) return;
        marks.TrimExcess();
        marked.TrimExcess();
    }

    /// <summary>Indexes marked slots. Searches wait for new slots, but not for lost ones, so the new ones come first.</summary>
    public void UpdateSlots(ref long left)
    {
        while (left > 0 && (scan is not null || unscanned.Count > 0)) ScanPage(ref left);
        while (left > 0 && IsSweeping) Sweep(ref left);
    }

    /// <summary>Indexes one large document. Call this outside the replica's step.</summary>
    public void UpdateLargeDocument(ref long left)
    {
        if (left <= 0 || large.Count == 0) return;
        ReadOnlyMemory<byte> name = large.First();
        large.Remove(name);
        Update(name.Span, long.MaxValue, ref left);
    }

    private void Update(ReadOnlySpan<byte> name, long maxWork, ref long left)
    {
        long work = Index.Update(name, documents, maxWork);
        MayExpire |= documents.Expires;
        if (work > maxWork) large.Add(name.ToArray());
        left -= WorkOfDocument + work;
    }

    /// <summary>A slot leaves <see cref="unscanned"/> when its scan begins. So a mark during the scan leads to another one.</summary>
    private void ScanPage(ref long left)
    {
        while (scan is null && !unscanned.Contains(lastScanned)) lastScanned = (lastScanned + 1) % Slot.Count;
        if (scan is null) unscanned.Remove(lastScanned);
        (ScanPosition from, int prefix) = scan ?? (new ScanPosition(lastScanned, default), 0);
        var query = new ScanQuery(Definition.Prefixes[prefix], from, from.Slot, KeysOfPage, ScanQuery.MaxBytesOfPage, WithValues: false);
        ScanPage page = store.Scan(query);
        left -= WorkOfPage;
        foreach (ScannedKey found in page.Keys)
        {
            left -= WorkOfId;
            ReadOnlySpan<byte> name = Databases.NameOf(found.Key.Span);
            if (!ReservedKeys.IsReserved(found.Key.Span) && Definition.Covers(name)) Update(name, MaxWorkInStep, ref left);
            scan = (new ScanPosition(from.Slot, found.Key), prefix);
            if (left <= 0) return;
        }

        scan = page.End == ScanEnd.Bound ? (page.Next, prefix)
            : prefix + 1 < Definition.Prefixes.Count ? (new ScanPosition(from.Slot, default), prefix + 1)
            : null;
    }

    /// <summary>The index has no order by slot. So one pass over its documents serves all slots that were marked before it.</summary>
    private void Sweep(ref long left)
    {
        (SlotSet slots, int id) = sweep ?? (unswept, 0);
        if (sweep is null) unswept = new SlotSet();
        for (; left > 0 && id < Index.IdLimit; id++, left -= WorkOfId)
        {
            if (Index.Has(id) && slots.Contains(StoredDocuments.SlotOf(Index.KeyOf(id))))
                Update(Index.KeyOf(id).ToArray(), MaxWorkInStep, ref left);
        }

        sweep = id < Index.IdLimit ? (slots, id) : null;
    }
}
