using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Store.Moves;

/// <summary>
/// Reads one slot in slices while it continues to change. It first reads every record once, and then reads again those that changed after they were read.
/// </summary>
/// <remarks>
/// Call this on the thread that owns the store. An export exists only at the leader of the source and is not replicated: the next leader starts a new one.
/// The records that it returns, applied in order, are the slot's state as soon as <see cref="IsCaughtUp"/> is true.
/// </remarks>
public sealed class SlotExport : IDisposable
{
    /// <summary>The keys that wait to be read again may have so many bytes, beside those of one entry. Above that the export fails.</summary>
    private const int MaxChangedBytes = 32 << 20;

    private const int RecordsASlice = 2_048;
    private const int FewKeys = 64;
    private const int ManyKeys = 8_192; // these are read again before the rest, so that a slow reader does not fail
    private const int ManyBytes = 2 << 20;

    private readonly KeyValueStore store;
    private readonly SlotTable table;
    private readonly ResendQueue changed = new(); // 1 byte for the tree, then the key
    private readonly WriteThrottle throttle = new();
    private byte[] last = [];
    private int tree; // the one that is being read
    private int written; // the records in the present result
    private (ulong Index, long Bytes) entry; // the latest that has added changed keys
    private long mostBytesOfEntry;
    private LoadRounds rounds;
    private volatile bool hasSlowedWriters;

    internal SlotExport(KeyValueStore store, SlotTable table, int slot)
    {
        (this.store, this.table, SlotNumber, tree) = (store, table, slot, slot);
    }

    /// <summary>The slot.</summary>
    public int SlotNumber { get; }

    /// <summary>True if the export has returned everything that the slot holds now.</summary>
    public bool IsCaughtUp => IsWalked && changed.Count == 0 && !HasFailed;

    /// <summary>True if so few records are left that a short pause for them is not noticed while the slot is handed over.</summary>
    public bool IsNearlyCaughtUp => IsWalked && changed.Count <= Math.Max(FewKeys, throttle.ChunkRecords);

    /// <summary>True if the export must start again: too many keys changed, the state was replaced, or a newer export of the slot started.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>True once the slot's writers have had to wait for this export. Any thread may read it.</summary>
    internal bool HasSlowedWriters => hasSlowedWriters;

    /// <summary>True if so many records must be read again that expired and dropped ones should not be deleted in a hurry.</summary>
    internal bool IsFarBehind => changed.Count >= 2 * ManyKeys || changed.Bytes >= 2 * ManyBytes;

    private bool IsWalked => tree >= Trees.Count;

    private bool IsWalking => !IsWalked && changed.Count < ManyKeys && changed.Bytes < ManyBytes;

    /// <summary>Begins to read the next records from disk. Returns a read that <see cref="Next"/> should wait for, or null.</summary>
    /// <param name="maxBytes">The maximum length of its result, in bytes.</param>
    public PageJob? Load(int maxBytes)
    {
        if (!store.Pager.IsInUse || HasFailed) return null;
        if ((rounds.Awaited ?? store.Pager.Obstacle) is { IsDone: false } awaited) return awaited;
        long bytes = (maxBytes / 4 * 5L) + BlockSizes.MaxBytes;
        Loads needed = LoadWalk(bytes, isGuess: false, out bool endsInSlice);
        LoadWalk(3 * bytes, isGuess: true, out _);
        foreach (byte[] kept in changed.First.Take(endsInSlice || !IsWalking ? RecordsASlice : 0))
        {
            BlockRecord? record = table.Blocks.Load(TreeOf(kept), kept.AsSpan(1), ref needed);
            if (record is { } found) store.Pager.Values.Load(found, ref needed);
            if ((bytes -= MovedRecords.HeadBytes + kept.Length + (record?.ValueLength ?? 0)) <= 0 || needed.IsCut) break;
        }

        return rounds.Await(needed);
    }

    /// <summary>Returns the next records, with at most about half a millisecond of work.</summary>
    /// <param name="maxBytes">The maximum length of the result, in bytes. A single record may exceed it.</param>
    /// <returns>Encoded records, or empty if there are none now.</returns>
    public byte[] Next(int maxBytes)
    {
        (rounds, written) = (default, 0);
        var records = new ByteWriter(4_096);
        Write(records, maxBytes);
        if (written > 0) throttle.NoteExported(written, (int)Math.Clamp((long)written * maxBytes / records.Length, 1, RecordsASlice));
        return records.Written.ToArray();
    }

    private int TreeOf(byte[] kept) => (kept[0] * Slot.Count) + SlotNumber;

    private Loads LoadWalk(long bytes, bool isGuess, out bool ends)
    {
        var ahead = new WalkAhead(isGuess ? long.MaxValue : RecordsASlice / 4 * 5, bytes, withValues: true, isGuess);
        for (int next = tree; IsWalking && next < Trees.Count; next += Slot.Count) ahead.Add(table.Blocks, next, next == tree ? last : []);
        ends = !ahead.IsFull;
        return ahead.Loads;
    }

    private void Write(ByteWriter records, int maxBytes)
    {
        if (HasFailed) return;
        int left = RecordsASlice;
        while (IsWalking)
        {
            if (!Walk(records, maxBytes, ref left)) return;
            last = [];
            tree += Slot.Count;
        }

        while (changed.Count > 0 && left-- > 0)
        {
            byte[] kept = changed.Peek();
            int keptTree = TreeOf(kept);
            ReadOnlySpan<byte> key = kept.AsSpan(1);
            bool fits = table.Blocks.TryFind(keptTree, key, out BlockRecord present)
                ? MovedRecords.TryAppend(records, keptTree, present, maxBytes)
                : MovedRecords.TryAppend(records, new MovedRecord(keptTree, key) { IsRemoved = true }, maxBytes);
            if (!fits) break;
            changed.Dequeue();
            written++;
        }
    }

    /// <summary>Continues in the current tree. Returns true at its end.</summary>
    private bool Walk(ByteWriter records, int maxBytes, ref int left)
    {
        if (table.Blocks.IsEmpty(tree)) return true;
        var cursor = default(BlockCursor);
        cursor.SeekBehind(table.Blocks, tree, last);
        BlockRecord record = default;
        bool isAny = false;
        for (; !cursor.IsAtEnd && left-- > 0; cursor.MoveNext())
        {
            if (!MovedRecords.TryAppend(records, tree, cursor.Record, maxBytes)) break;
            record = cursor.Record;
            isAny = true;
            written++;
        }

        if (isAny) last = record.Key.ToArray();
        return cursor.IsAtEnd;
    }

    /// <inheritdoc/>
    public void Dispose() => store.End(this);

    /// <summary>Returns true if the slot's writers must wait at this store time, because the export is behind.</summary>
    internal bool SlowsWriters(ulong storeTime)
    {
        bool isClosed = !HasFailed && throttle.IsClosed(storeTime, changed.HasOverflowed);
        if (isClosed) hasSlowedWriters = true;
        return isClosed;
    }

    /// <summary>Notes that a record of the slot changed. It is read again, unless it is still to be read.</summary>
    /// <param name="changedTree">Its tree.</param>
    /// <param name="key">Its key.</param>
    /// <param name="isRemoval">True if the change only takes data away. Such changes end by themselves, so they slow no writer.</param>
    internal void Changed(int changedTree, ReadOnlySpan<byte> key, bool isRemoval)
    {
        if (HasFailed) return;
        bool isStillToCome = changedTree > tree || (changedTree == tree && key.SequenceCompareTo(last) > 0);
        if (!isStillToCome && !TryQueue(changedTree, key)) return;
        if (!isRemoval) throttle.NoteChange(); // also ahead of the walk, which could otherwise follow new keys for ever
    }

    internal void Fail()
    {
        HasFailed = true;
        changed.Clear();
    }

    /// <summary>Queues a key that must be read again. Returns false if it is queued already.</summary>
    private bool TryQueue(int changedTree, ReadOnlySpan<byte> key)
    {
        Span<byte> named = LongKeys.BufferFor(1 + key.Length, stackalloc byte[1 + StoreLimits.MaxKeyBytes]);
        named[0] = (byte)(changedTree / Slot.Count);
        key.CopyTo(named[1..]);
        if (!changed.Add(named)) return false;
        entry = (store.AppliedIndex, named.Length + (entry.Index == store.AppliedIndex ? entry.Bytes : 0));
        mostBytesOfEntry = Math.Max(mostBytesOfEntry, entry.Bytes);
        if (changed.Bytes > MaxChangedBytes + mostBytesOfEntry) Fail();
        return true;
    }
}
