using System.IO.Hashing;
using Gache.Primitives;
using Gache.Search;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Paging;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Commands.Indexes;

/// <summary>One index of a replica, and the keys and slots in which it may differ from the store.</summary>
/// <remarks>Work is counted as in <see cref="Store.Effects.Keyspace.Spend"/>. Each method takes its work from <c>left</c>.</remarks>
internal sealed class LiveIndex
{
    /// <summary>About 25 ms, or half a megabyte of text. A larger document could take so long that an election begins.</summary>
    private const int MaxWorkInStep = 64 << 20;

    /// <summary>A large slot may have one dirty key for so many documents. That adds at most a tenth to the index's memory.</summary>
    private const int DocumentsOfDirtyKey = 8;

    private const int BytesOfDirtyKey = 96;
    private const int KeptDirtyKeys = 1_024;
    private const int KeysOfPage = 64;
    private const int KeysAhead = 2_048;
    private const int WorkOfDocument = 4_000;
    private const int WorkOfPage = 4_000;
    private const int WorkOfId = 128;
    private const int WorkOfListedKey = 768;

    /// <summary>The work of a unit of <see cref="KeyValueStore.PackingWork"/>, which has the reads from disk.</summary>
    private const int WorkOfPacking = 256;

    private readonly KeyValueStore store;
    private readonly StoredDocuments documents;
    private readonly Queue<DirtyKey> dirtyKeys = new();
    private readonly HashSet<DirtyKey> dirtySet = [];
    private readonly HashSet<ReadOnlyMemory<byte>> large = new(ByteKeys.Instance);
    private readonly ReadOnlyMemory<byte>[] expected = new ReadOnlyMemory<byte>[KeyValueStore.MaxExpected];
    private readonly WaitingKeys waiting = new(); // the index has none of them
    private readonly byte[][] prefixes; // of the stored keys, in byte order, and none begins with another
    private readonly SlotSet unscanned = new(); // these slots may have keys that are neither indexed nor waiting
    private SlotSet unswept = new(); // it may have keys of these slots that the store lacks
    private (ScanPosition Position, int Prefix)? scan;
    private (SlotSet Slots, int NextId)? sweep;
    private LoadRounds roundsOfKeys, roundsOfSlots;
    private long packingWork; // of the store
    private int lastScanned;
    private bool mayExpire; // true once the index has met a document that expires, or that has such a field
    private (int Documents, long Bytes) earlierSize, laterSize; // noted whenever the documents have doubled

    /// <summary>Creates an empty index that has all keys of the store before it.</summary>
    public LiveIndex(IndexDefinition definition, KeyValueStore store, StoredDocuments documents)
    {
        (Definition, Index, this.store, this.documents) = (definition, new SearchIndex(definition), store, documents);
        var hash = new XxHash3();
        if (documents.Scope.IsApplication) hash.Append(CatalogKeys.PrefixOf(documents.Scope));
        foreach (byte[] argument in definition.Arguments) hash.Append([.. StoredCatalog.BytesOf(argument.Length), .. argument]);
        Hash = hash.GetCurrentHashAsUInt64();
        List<byte[]> distinct = [];
        foreach (byte[] prefix in definition.Prefixes.Order(Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b))))
            if (distinct.Count == 0 || !prefix.AsSpan().StartsWith(distinct[^1])) distinct.Add(prefix);
        prefixes = [.. distinct.Select(prefix => documents.StoredPrefixOf(prefix))];
        lastScanned = documents.OnlySlot ?? 0;
        for (int slot = lastScanned; slot <= (documents.OnlySlot ?? Slot.Count - 1); slot++)
            if (documents.KeyCountOf(slot) > 0) unscanned.Add(slot);
    }

    /// <summary>The definition.</summary>
    public IndexDefinition Definition { get; }

    /// <summary>Names the definition in the shard's list of allowed indexes. That makes it a format.</summary>
    public ulong Hash { get; }

    /// <summary>The owner.</summary>
    public Scope Scope => documents.Scope;

    /// <summary>The type of the keys.</summary>
    public ValueKind Kind => Definition.IsOnJson ? ValueKind.Json : ValueKind.Hash;

    /// <summary>The documents.</summary>
    public SearchIndex Index { get; }

    /// <summary>The memory of the dirty keys, in bytes.</summary>
    public long DirtyBytes { get; private set; }

    /// <summary>The memory of the index, and of the keys that wait for it, in bytes.</summary>
    public long Bytes => Index.Bytes + DirtyBytes + waiting.Bytes;

    /// <summary>An estimate of the memory when the waiting keys are indexed, in bytes.</summary>
    /// <remarks>The first documents bring most of the words. So only the later ones tell the cost of the next.</remarks>
    public long ExpectedBytes => Index.Bytes + (long)(waiting.Count
        * Math.Max(0, (Index.Bytes - earlierSize.Bytes) / (double)Math.Max(1, Index.DocumentCount - earlierSize.Documents)));

    /// <summary>True if the index has no document, and none waits.</summary>
    public bool IsEmpty => Index.DocumentCount + waiting.Count == 0;

    /// <summary>True if the shard's log lists the index as allowed.</summary>
    public bool IsAllowed { get; set; }

    /// <summary>True once the index has had all documents.</summary>
    public bool WasBuilt { get; set; }

    /// <summary>True if the index may have documents of slots that the shard does not serve any more.</summary>
    public bool IsSweeping => unswept.Count > 0 || sweep is not null;

    /// <summary>True while <see cref="ListSlots"/> has work.</summary>
    public bool IsListing => scan is not null || unscanned.Count > 0;

    /// <summary>A read from disk that some of the work waits for; null if there is none.</summary>
    public PageJob? Awaited => roundsOfKeys.Awaited ?? roundsOfSlots.Awaited;

    /// <summary>The work that is left.</summary>
    public IndexWork Left => (dirtyKeys.Count > 0 ? IndexWork.Keys : IndexWork.None)
        | (IsListing || waiting.Count > 0 || IsSweeping ? IndexWork.Slots : IndexWork.None)
        | (large.Count > 0 ? IndexWork.LargeDocument : IndexWork.None);

    /// <summary>Returns true if a query gets the right answer for these slots at a moment. It may note that the read is overdue.</summary>
    public bool IsReadyFor(IndexQuery query, SlotSet slots, Moment now)
    {
        if (dirtyKeys.Count > 0 || unscanned.Overlaps(slots) || unswept.Overlaps(slots)) return false;
        if (sweep?.Slots.Overlaps(slots) is true || (scan is { } scanning && slots.Contains(scanning.Position.Slot))) return false;
        bool isBuilt = large.Count == 0 && !waiting.AreIn(slots);
        if (!isBuilt && (!query.RunsDuringBuild || large.Any(name => Index.Contains(name.Span)))) return false; // it may be deleted
        return !mayExpire || store.TryReadAt(now, prefixes, Kind, documents.OnlySlot);
    }

    /// <summary>Returns the number of keys in these slots that are not indexed yet. Ask after <see cref="IsReadyFor"/>.</summary>
    public long WaitingIn(SlotSet slots) =>
        waiting.CountIn(slots) + large.Count(name => slots.Contains(documents.SlotOf(name.Span)));

    /// <summary>Marks a changed key as dirty. Returns the memory that this takes, in bytes.</summary>
    public int MarkDirty(int slot, byte[] name)
    {
        var key = new DirtyKey(name, slot, ByteKeys.Instance.GetHashCode(name));
        if (!dirtySet.Add(key)) return 0;
        dirtyKeys.Enqueue(key);
        DirtyBytes += BytesOfDirtyKey + name.Length;
        return BytesOfDirtyKey + name.Length;
    }

    /// <summary>Returns true if it takes far longer to index a slot again than to index the dirty keys.</summary>
    public bool IsLargeSlot(int slot) =>
        Math.Min(documents.KeyCountOf(slot), Index.DocumentCount + waiting.Count) / DocumentsOfDirtyKey > dirtyKeys.Count;

    /// <summary>Marks a slot whose keys may have been added or changed.</summary>
    public void MarkAdded(int slot) => unscanned.Add(slot);

    /// <summary>Marks a slot whose keys may have been removed.</summary>
    public void MarkRemoved(int slot)
    {
        unswept.Add(slot);
        waiting.Forget(slot);
    }

    /// <summary>Begins a slice of the methods that index.</summary>
    public void BeginSlice() => packingWork = store.PackingWork;

    /// <summary>Indexes dirty keys.</summary>
    public void UpdateKeys(ref long left)
    {
        for (int done = 0; left > 0 && dirtyKeys.Count > 0; done++)
        {
            if (done % expected.Length == 0 && dirtyKeys.Count > 1) ExpectDirtyKeys();
            if (IsCold(dirtyKeys.Peek().Name, ref roundsOfKeys) && Awaits(DirtyNames(), ref roundsOfKeys)) return;
            DirtyKey key = dirtyKeys.Dequeue();
            dirtySet.Remove(key);
            DirtyBytes -= BytesOfDirtyKey + key.Name.Length;
            Update(key.Name, MaxWorkInStep, ref left);
        }

        if (dirtyKeys.Count > 0 || dirtyKeys.Capacity <= KeptDirtyKeys) return;
        dirtyKeys.TrimExcess();
        dirtySet.TrimExcess();
    }

    /// <summary>Lists the keys of added slots. That is quick, and <c>FT.INFO</c> then knows their number.</summary>
    public void ListSlots(ref long left)
    {
        while (left > 0 && IsListing && roundsOfSlots.Awaited is null) ScanPage(ref left);
    }

    /// <summary>Indexes listed keys, and then removes those of lost slots. Searches wait for new slots, but not for lost ones.</summary>
    public void UpdateSlots(ref long left)
    {
        while (left > 0 && waiting.Count > 0)
        {
            if (IsCold(waiting.First(), ref roundsOfSlots) && Awaits(waiting.Next(), ref roundsOfSlots)) return;
            Update(waiting.First(), MaxWorkInStep, ref left);
        }

        while (left > 0 && IsSweeping)
            if (!TrySweep(ref left)) return;
    }

    /// <summary>Ends a slice of the methods that index. Only then is <see cref="Bytes"/> right.</summary>
    public void EndSlice()
    {
        Index.Flush();
        if (Index.DocumentCount >= 2 * laterSize.Documents) (earlierSize, laterSize) = (laterSize, (Index.DocumentCount, Index.Bytes));
    }

    /// <summary>Indexes one large document. Call this outside the replica's step.</summary>
    public void UpdateLargeDocument(ref long left)
    {
        if (left <= 0 || large.Count == 0) return;
        Update(large.First().Span, long.MaxValue, ref left);
    }

    /// <summary>Tells the store and the index which keys come next, so that they wait for memory once for all of them.</summary>
    private void ExpectDirtyKeys()
    {
        Span<int> slots = stackalloc int[expected.Length];
        int count = 0;
        foreach (DirtyKey key in dirtyKeys)
        {
            (expected[count], slots[count]) = (key.Name, key.Slot);
            if (++count == expected.Length) break;
        }

        Index.Expect(expected.AsSpan(0, count));
        for (int i = 0; i < count; i++) expected[i] = documents.StoredKeyOf(expected[i]);
        store.Expect(expected.AsSpan(0, count), slots[..count]);
    }

    private IEnumerable<ReadOnlyMemory<byte>> DirtyNames() => dirtyKeys.Select(static key => (ReadOnlyMemory<byte>)key.Name);

    /// <summary>Returns true if the next document is not in memory yet. Its read is under way then.</summary>
    private bool IsCold(ReadOnlySpan<byte> name, ref LoadRounds rounds)
    {
        if (rounds.Awaited is not null) return true;
        if (!documents.MayBeOnDisk) return false;
        documents.BeginLoads();
        documents.Load(name);
        bool isCold = !documents.AreLoaded && !rounds.AreOver;
        if (!isCold) rounds = default;
        return isCold;
    }

    /// <summary>Reads the next documents together with a cold one. Returns true if the work must wait for them.</summary>
    private bool Awaits(IEnumerable<ReadOnlyMemory<byte>> names, ref LoadRounds rounds)
    {
        if (rounds.Awaited is not null) return true;
        documents.BeginLoads();
        foreach (ReadOnlyMemory<byte> name in names)
            if (!documents.Load(name.Span)) break;

        return rounds.Await(documents.Loads) is not null;
    }

    private void Update(ReadOnlySpan<byte> name, long maxWork, ref long left)
    {
        if (large.Count > 0) large.Remove(name.ToArray());
        long work = Index.Update(name, documents, maxWork);
        if (waiting.Count > 0) waiting.Remove(documents.SlotOf(name), name);
        mayExpire |= documents.Expires;
        if (work > maxWork) large.Add(name.ToArray());
        left -= WorkOfDocument + work + TakeColdWork();
    }

    /// <summary>Returns the work of the reads from disk since the last call, or since the slice began.</summary>
    private long TakeColdWork()
    {
        (long before, packingWork) = (packingWork, store.PackingWork);
        return documents.MayBeOnDisk ? (packingWork - before) * WorkOfPacking : 0;
    }

    /// <summary>Reads a page of a slot. Returns null if it must wait for the disk. The next slots are read at the same time.</summary>
    private ScanPage? TryScan(ScanQuery query)
    {
        try
        {
            using PagerMode refusing = documents.MayBeOnDisk && !roundsOfSlots.AreOver ? store.Pager.Refuse() : default;
            ScanPage page = store.Scan(query);
            roundsOfSlots = default;
            return page;
        }
        catch (ColdDataException cold)
        {
            roundsOfSlots.Await(store.LoadScan(query with { LastSlot = Slot.Count - 1, MaxKeys = KeysAhead }) ?? cold.Read);
            return null;
        }
    }

    /// <summary>A slot leaves <see cref="unscanned"/> when its scan begins. So a change during the scan leads to another one.</summary>
    private void ScanPage(ref long left)
    {
        while (scan is null && !unscanned.Contains(lastScanned)) lastScanned = (lastScanned + 1) % Slot.Count;
        if (scan is null)
        {
            unscanned.Remove(lastScanned);
            waiting.Forget(lastScanned);
        }

        (ScanPosition from, int prefix) = scan ?? (new ScanPosition(lastScanned, default), 0);
        var query = new ScanQuery(prefixes[prefix], from, from.Slot, KeysOfPage, ScanQuery.MaxBytesOfPage, WithValues: false);
        scan = (from, prefix);
        left -= WorkOfPage;
        if (TryScan(query with { WithExpiry = true }) is not { } page) return;
        left -= TakeColdWork();
        List<ReadOnlyMemory<byte>> names = [];
        ScanPosition? stop = null;
        foreach (ScannedKey found in page.Keys)
        {
            left -= WorkOfListedKey;
            ReadOnlySpan<byte> name = Databases.NameOf(found.Key.Span);
            if (!documents.Has(found.Key.Span) || found.Collection?.Kind != Kind) continue;
            mayExpire |= found.ExpiresInMilliseconds is not null;

            // A key is either indexed or waiting, so that it counts once. The empty name would break the order of the waiting ones.
            bool isKnown = name.IsEmpty || Index.Contains(name) || (large.Count > 0 && large.Contains(found.Key[^name.Length..]));
            if (isKnown) Update(name, MaxWorkInStep, ref left);
            else names.Add(found.Key[^name.Length..]);
            if (!isKnown || left > 0) continue;
            stop = new ScanPosition(from.Slot, found.Key);
            break;
        }

        waiting.Add(from.Slot, names);
        scan = stop is { } next ? (next, prefix)
            : page.End == ScanEnd.Bound ? (page.Next, prefix)
            : prefix + 1 < prefixes.Length ? (new ScanPosition(from.Slot, default), prefix + 1)
            : null;
    }

    /// <summary>The index has no order by slot. So one pass over its documents serves all slots that were dirty before it.</summary>
    /// <returns>False if it waits for the disk.</returns>
    private bool TrySweep(ref long left)
    {
        (SlotSet slots, int id) = sweep ?? (unswept, 0);
        if (sweep is null) unswept = new SlotSet();
        for (; left > 0 && id < Index.IdLimit; id++, left -= WorkOfId)
        {
            if (!IsIn(slots, id)) continue;
            if (IsCold(Index.KeyOf(id), ref roundsOfSlots) && Awaits(NamesIn(slots, id), ref roundsOfSlots)) break;
            Update(Index.KeyOf(id).ToArray(), MaxWorkInStep, ref left);
        }

        sweep = id < Index.IdLimit ? (slots, id) : null;
        return sweep is null || left <= 0;
    }

    private bool IsIn(SlotSet slots, int id) => Index.Has(id) && slots.Contains(documents.SlotOf(Index.KeyOf(id)));

    private IEnumerable<ReadOnlyMemory<byte>> NamesIn(SlotSet slots, int firstId)
    {
        for (int id = firstId; id < Math.Min(Index.IdLimit, firstId + KeysAhead); id++)
            if (IsIn(slots, id)) yield return Index.KeyOf(id).ToArray();
    }

    /// <summary>A changed key. It keeps its hash code, because it enters and leaves a set for each write.</summary>
    private readonly record struct DirtyKey(byte[] Name, int Slot, int HashCode)
    {
        public bool Equals(DirtyKey other) => Name == other.Name || Name.AsSpan().SequenceEqual(other.Name);

        public override int GetHashCode() => HashCode;
    }
}
