using Gache.Primitives;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Replication.History;

/// <summary>The latest changes of a shard as one replica applied them, for watches. The history is bounded, and is no part of the replicated state.</summary>
/// <remarks>The store's owner appends and never waits; any thread reads. The newest changes are in memory, and older ones in a file, if there is one.
/// After a start the history begins where the loaded snapshot ends, and the log's entries after that fill it again.</remarks>
public sealed class ChangeHistory : IChangeObserver, IDisposable
{
    /// <summary>Watchers read a longer document from the store. Its small edits would otherwise push all other changes out.</summary>
    internal const int MaxDocumentBytes = 64 * 1024;

    /// <summary>The limit on a node's history, in bytes, unless the node's memory limit is small.</summary>
    public const long DefaultBytes = 64 << 20;

    /// <summary>A history takes at most the store's memory limit divided by this number.</summary>
    public const int ShareOfMemory = 8;

    private const int FirstChunkBytes = 16 * 1024;

    /// <summary>A history that grows by this share of its size in half a second is replaced in half a minute. No disk needs it.</summary>
    private const int BusyShare = 64;

    /// <summary>At most this share goes to the file at a time, because snapshots and followers need the same thread.</summary>
    private const int StoredShare = 8;

    private static readonly OpenRun NoRun = new(-1, -1, 0, 0, false);

    private readonly KeyValueStore store;
    private readonly NodeId node;
    private readonly ulong nonce;
    private readonly long capacityBytes; // the file has this size, so a later limit cannot raise it
    private readonly HistorySpace space;
    private readonly ByteWriter sizeAndText = new();
    private readonly List<HistoryChunk> list = [];
    private volatile HistoryChunks chunks;
    private volatile Coverage coverage;
    private volatile FlushSpan[] flushes = []; // in their order
    private long? flushesOpenSince; // the end of the history when the first of the open flushes began
    private long maxBytes;
    private long memoryBytes;
    private HistoryId id;
    private HistoryChunk? current;
    private int handed; // this many of the oldest chunks are in the file, or on their way
    private long kept;  // bytes of the other chunks
    private bool mayStore = true; // until it is known how much room the disk has
    private OpenRun latest = NoRun; // the run of the last record: most slots share a run
    private ulong trimmed;
    private ulong top;
    private long end;
    private ulong wholeTop; // readers see only whole entries: up to this revision, and up to the next offset
    private long wholeEnd;
    private bool isInsideEntry; // true from an entry's first change of a key until its end
    private long bytes; // in memory and in the file
    private long bound; // the limit in force on the bytes in memory
    private long largest; // the largest change so far, in bytes
    private long signalled;
    private long earlierEnd; // half a second ago
    private int changing; // odd while the owner changes what Look reads

    /// <summary>
    /// Creates a history of all changes from now on. The caller must register it with the store (<see cref="KeyValueStore.Observe"/>).
    /// </summary>
    /// <param name="store">The store.</param>
    /// <param name="node">The node whose history it is.</param>
    /// <param name="nonce">The nonce of the node's process.</param>
    /// <param name="maxBytes">How many bytes are kept at most.</param>
    /// <param name="memoryBytes">
    /// The limit on the store's memory and the history together. The history shrinks if needed, down to <see cref="LeastBytes"/>.
    /// </param>
    /// <param name="file">Holds older changes. If null, the whole history stays in memory.</param>
    internal ChangeHistory(KeyValueStore store, NodeId node, ulong nonce, long maxBytes, long memoryBytes, HistoryFile? file)
    {
        (space, capacityBytes) = (new HistorySpace(file), maxBytes);
        (this.store, this.node, this.nonce, this.maxBytes, this.memoryBytes, bound) = (store, node, nonce, maxBytes, memoryBytes, maxBytes);
        coverage = Coverage.Of(store);
        (top, wholeTop, trimmed) = (store.Revision, store.Revision, store.Revision);
        chunks = new HistoryChunks([], trimmed);
        id = new HistoryId(node, nonce, 0);
    }

    /// <summary>
    /// The smallest size of the history, in bytes. A calm replica keeps only this part in memory. Watchers must be able to read the
    /// latest changes, even if these are the largest change so far and the one before it.
    /// </summary>
    public long LeastBytes => Math.Min(Math.Max(2 * largest, maxBytes / 8), maxBytes);

    /// <inheritdoc cref="ReplicaOptions.BusyHistoryBytes"/>
    internal long BusyBytes { get; init; } = DefaultBytes;

    /// <summary>The memory that the history takes, in bytes.</summary>
    public long Bytes => space.InMemory;

    /// <summary>The memory and disk space that the history takes, in bytes.</summary>
    public long TotalBytes => Volatile.Read(ref bytes);

    /// <summary>The shard's revision after the latest whole entry.</summary>
    public ulong Top => Volatile.Read(ref wholeTop);

    /// <summary>The end of the latest whole entry, in bytes since the history's beginning.</summary>
    public long End => Volatile.Read(ref wholeEnd);

    /// <summary>The revision that readers should have reached, because earlier changes will be deleted before long. 0 while there is room.</summary>
    public ulong Aged
    {
        get
        {
            HistoryChunks now = chunks;
            bool isOld = TotalBytes > maxBytes / 4 * 3 || Bytes > BoundInMemory / 4 * 3;
            return now.List.Length > 1 && isOld ? now.List[now.List.Length / 2].Before : 0;
        }
    }

    /// <summary>Called outside the step after changes were appended.</summary>
#pragma warning disable CA1003 // The listeners are handed to another thread as one action.
    public event Action? Grown;
#pragma warning restore CA1003

    /// <summary>The slots whose changes are known. <see cref="Look"/> reads this together with <see cref="Top"/>.</summary>
    internal Coverage Coverage => coverage;

    /// <summary>Returns a view in which the coverage holds for everything in the chunks up to the top.</summary>
    /// <remarks>All parts of the view belong to one moment; a sequence lock sees to that. With a top older than the end, a reader would get the last
    /// change twice. With a newer top, the reader would never get it.</remarks>
    internal HistoryLook Look()
    {
        var wait = new SpinWait();
        while (true)
        {
            int before = Volatile.Read(ref changing);
            var look = new HistoryLook(Id, coverage, Top, End, chunks, flushes);
            Interlocked.MemoryBarrier();
            if ((before & 1) == 0 && before == Volatile.Read(ref changing))
                return look with { Chunks = (space.Losses == 0 ? look.Chunks : look.Chunks.WithoutLost(look.Top)).Before(look.End) };
            wait.SpinOnce();
        }
    }

    /// <summary>The name of this history.</summary>
    public HistoryId Id
    {
        get
        {
            lock (list) return id; // while a snapshot replaces the state, callers wait until all of it is here
        }
    }

    /// <inheritdoc/>
    public void KeyChanged(in KeyChange change)
    {
        if (change.Slot < latest.First || change.Slot > latest.Last) latest = coverage.Find(change.Slot) ?? NoRun;
        BeginChange();
        if (change.Collection is { } size) AppendCollection(change, size);
        else if (!change.CopiedList.IsEmpty)
            AppendRecord(HistoryChunk.ListPut, change.Slot, latest.Epoch, change.Revision, change.Key, change.CopiedList);
        else AppendRecord((byte)change.Kind, change.Slot, latest.Epoch, change.Revision, change.Key, change.Value);
        EndChange();
        isInsideEntry = true;
    }

    /// <inheritdoc/>
    public void Flushed(int database, SlotSet slots)
    {
        if (Array.Exists(flushes, one => one.IsOpen && one.Database == database)) return;
        BeginChange();
        flushes = [.. flushes.Where(one => one.Last > trimmed), new FlushSpan(database, wholeTop)];
        flushesOpenSince ??= end;
        EndChange();
    }

    /// <inheritdoc/>
    public void EntryApplied()
    {
        BeginChange();
        EndEntry();

        // The deletions of a huge flush would displace the place at which its watchers wait.
        if (flushesOpenSince is { } since) CloseFlushes(end - since < bound / 2 ? store.HasFlushedKeysIn : static _ => false);
        EndChange();
    }

    /// <inheritdoc/>
    public void KeyTouched(int slot, ReadOnlySpan<byte> key)
    {
        BeginChange();
        AppendRecord(HistoryChunk.Touch, slot, epoch: 0, Math.Max(top, store.Revision), key, default);
        EndChange();
    }

    /// <inheritdoc/>
    public void SlotChanged(int slot, in SlotState before, in SlotState after)
    {
        ulong reached = Math.Max(top, store.Revision); // a slot that arrives raises the shard's revision, and a new history begins there
        Coverage now = coverage.With(slot, before, after, reached);
        if (ReferenceEquals(now, coverage)) return;
        BeginChange();
        coverage = now;
        latest = NoRun;
        AppendRecord(HistoryChunk.SlotMark, slot, after.Epoch, reached, default, default);
        EndEntry(); // the coverage must not be newer than the top. Such an entry is no transaction
        CloseFlushes(static _ => false); // with a move inside one entry, a watcher could wait at each of two shards for the other
        EndChange();
    }

    /// <inheritdoc/>
    public void StateReplaced()
    {
        Coverage loaded = Coverage.Of(store);
        latest = NoRun;
        lock (list)
        {
            BeginChange();
            id = id with { Resets = id.Resets + 1 };
            trimmed = store.Revision;
            (top, end) = (store.Revision, 0);
            EndEntry();
            Drop(list.Count);
            (current, flushesOpenSince) = (null, null);
            flushes = [];
            Publish();
            coverage = loaded;
            EndChange();
        }
    }

    /// <summary>Calls the listeners if something was appended since the last call. The store's owner calls this after apply.</summary>
    /// <param name="run">Runs an action outside the step.</param>
    internal void Signal(Action<Action> run)
    {
        if (Grown is not { } told || signalled == wholeEnd) return;
        signalled = wholeEnd;
        run(told);
    }

    /// <summary>
    /// Shrinks the history if the store needs the memory. Appending does so as well, but there may be no new changes. Called by the store's
    /// owner from time to time.
    /// </summary>
    /// <param name="spareDiskBytes">The disk space that nothing else will need. The file is made only if all of it fits, and is given up if this is
    /// negative.</param>
    internal void Fit(long spareDiskBytes = long.MaxValue)
    {
        mayStore = space.File is { } file && spareDiskBytes >= maxBytes - file.Length;
        bool givesUpFile = spareDiskBytes < 0 && space.File is { Length: > 0 };
        DecideBound();
        if (!givesUpFile && Bytes <= BoundInMemory) return;
        BeginChange();
        if (givesUpFile)
        {
            DropOldest(handed);
            space.File!.Close();
        }

        Trim(0);
        Publish();
        EndChange();
    }

    /// <summary>Takes a new limit on the store's memory, in bytes. Called by the store's owner, before <see cref="Fit"/>.</summary>
    internal void Limit(long storeBytes) => (memoryBytes, maxBytes) = (storeBytes, Math.Min(capacityBytes, storeBytes / ShareOfMemory));

    /// <summary>Passes older changes to the file, unless they will be trimmed soon. Call this every half second.</summary>
    internal void StoreUnlessBusy()
    {
        bool isBusy = end - earlierEnd >= maxBytes / BusyShare;
        earlierEnd = end;
        if (!isBusy && current is not null) StoreSome(keptBytes: LeastBytes + current.Capacity);
    }

    /// <summary>Passes all but the very latest changes to the file. The store's owner calls this while there are few changes.</summary>
    internal void TrimMemory()
    {
        // Near the memory's limit the freed bytes would admit writes, and the history would then need them again.
        if (bound == maxBytes && current is not null) StoreSome(keptBytes: Math.Max(2 * largest, 2L * current.Capacity));
    }

    /// <summary>Closes the file. Its changes can no longer be read.</summary>
    public void Dispose() => space.File?.Dispose();

    // Everything that Look reads is written with release (volatile), after the counter became odd. So a reader that saw any of it also sees the
    // changed counter. A plain field here would break that.
    private void BeginChange() => Volatile.Write(ref changing, changing + 1);

    private void EndChange() => Volatile.Write(ref changing, changing + 1);

    private void EndEntry()
    {
        isInsideEntry = false;
        Volatile.Write(ref wholeTop, Math.Max(top, store.Revision)); // imported keys raise the revision without a change
        Volatile.Write(ref wholeEnd, end);
    }

    private void CloseFlushes(Func<int, bool> staysOpen)
    {
        if (!Array.Exists(flushes, Ends)) return;
        flushes = Array.ConvertAll(flushes, one => Ends(one) ? one with { Last = wholeTop } : one);
        if (!Array.Exists(flushes, static one => one.IsOpen)) flushesOpenSince = null;

        bool Ends(FlushSpan one) => one.IsOpen && !staysOpen(one.Database);
    }

    private void AppendCollection(in KeyChange change, CollectionSize size)
    {
        sizeAndText.Clear();
        size.WriteTo(sizeAndText);
        if (size.IsString || change.Value.Length <= MaxDocumentBytes) sizeAndText.WriteBytes(change.Value);
        ReadOnlySpan<byte> value = sizeAndText.Written;
        AppendRecord(HistoryChunk.CollectionPut, change.Slot, latest.Epoch, change.Revision, change.Key, value);
        sizeAndText.ClearAndTrim(2 * MaxDocumentBytes);
    }

    private void AppendRecord(byte kind, int slot, ulong epoch, ulong revision, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        int needed = HistoryRecord.HeadBytes + key.Length + value.Length;
        largest = Math.Max(largest, needed);
        if (current is null || current.Free < needed) Grow(needed);
        if (isInsideEntry) kind |= HistoryChunk.ContinuesFlag;
        if (current is not null) current.Append(kind, slot, epoch, revision, key, value);
        else trimmed = revision; // the record is larger than everything that may be kept

        (top, end) = (revision, end + needed);
        if (current is null) Publish();
    }

    private void DecideBound() => Volatile.Write(ref bound, Math.Clamp(memoryBytes - store.Bytes, LeastBytes, maxBytes));

    /// <summary>The limit on the bytes in memory. With a file, as much again as is kept in memory may be on its way there.</summary>
    private long BoundInMemory => Volatile.Read(ref bound) + (IsStoring ? LeastBytes : 0);

    private bool IsStoring => mayStore && space.File is { IsUsable: true };

    /// <summary>Deletes the oldest chunks, so that there is room for more.</summary>
    private void Trim(int size)
    {
        int gone = 0;
        long left = bytes + size;
        for (long inMemory = Bytes + size; gone < list.Count && (left > maxBytes || inMemory > BoundInMemory); gone++)
        {
            left -= list[gone].Capacity;
            if (list[gone].IsInMemory) inMemory -= list[gone].Capacity;
        }

        DropOldest(gone);
    }

    private void DropOldest(int count)
    {
        if (count == 0) return;
        trimmed = count < list.Count ? list[count].Before : top;
        Drop(count);
        if (list.Count == 0) current = null;
    }

    private void Grow(int needed)
    {
        DecideBound();
        int size = Math.Max(needed, list.Count == 0 ? FirstChunkBytes : (int)Math.Min(HistorySpace.ChunkBytes, Math.Max(FirstChunkBytes, bound / 4)));
        Trim(size);
        if (size > bound)
        {
            current = null; // published after the record, which is not kept
            return;
        }

        // Memory that others need must be freed however slow the disk is. It goes twice as fast as it comes, and not all at once.
        long allowed = bound < maxBytes ? LeastBytes : Math.Max(LeastBytes, BusyBytes);
        Store(Math.Max(allowed, kept - (2L * size)), syncs: false);
        current = new HistoryChunk(space, size, end, top);
        list.Add(current);
        kept += size;
        Volatile.Write(ref bytes, bytes + size);
        Publish();
    }

    private void StoreSome(long keptBytes)
    {
        if (space.File is { IsIdle: true }) Store(Math.Max(keptBytes, kept - (maxBytes / StoredShare)), syncs: true);
    }

    /// <summary>Passes chunks to the file that need not stay in memory.</summary>
    private void Store(long keptBytes, bool syncs)
    {
        for (; IsStoring && kept > keptBytes && handed < list.Count; handed++)
        {
            kept -= list[handed].Capacity;
            space.File!.Store(list[handed], syncs);
        }
    }

    private void Drop(int count)
    {
        long freed = 0;
        for (int i = 0; i < count; i++)
        {
            freed += list[i].Capacity;
            if (i >= handed) kept -= list[i].Capacity;
            list[i].Retire();
        }

        list.RemoveRange(0, count);
        handed = Math.Max(0, handed - count);
        Volatile.Write(ref bytes, bytes - freed);
    }

    private void Publish() => chunks = new HistoryChunks([.. list], trimmed);
}

/// <summary>A history at one moment.</summary>
internal readonly record struct HistoryLook(
    HistoryId Id, Coverage Coverage, ulong Top, long End, HistoryChunks Chunks, FlushSpan[] Flushes);
