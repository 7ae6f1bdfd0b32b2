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
    /// <summary>The maximum number of keys that wait to be read again. If there are more, the export fails and must start again.</summary>
    public const int MaxChangedKeys = 65_536;

    /// <summary>The maximum size of those keys, in bytes.</summary>
    public const int MaxChangedBytes = 16 << 20;

    private const int RecordsASlice = 2_048;
    private const int FewKeys = 64;
    private const int ManyKeys = MaxChangedKeys / 8; // these are read again before the rest, so that a slow reader does not fail
    private const int ManyBytes = MaxChangedBytes / 8;

    private readonly KeyValueStore store;
    private readonly SlotTable table;
    private readonly HashSet<byte[]> changed = new(ByteKeys.Instance); // 1 byte for the tree, then the key
    private readonly Queue<byte[]> order = new(); // the same keys, in the order of their changes
    private byte[] last = [];
    private int tree; // the one that is being read
    private int changedBytes;
    private LoadRounds rounds;

    internal SlotExport(KeyValueStore store, SlotTable table, int slot)
    {
        (this.store, this.table, SlotNumber, tree) = (store, table, slot, slot);
    }

    /// <summary>The slot.</summary>
    public int SlotNumber { get; }

    /// <summary>True if the export has returned everything that the slot holds now.</summary>
    public bool IsCaughtUp => IsWalked && changed.Count == 0 && !HasFailed;

    /// <summary>True if so few records are left that a short pause for them is not noticed while the slot is handed over.</summary>
    public bool IsNearlyCaughtUp => IsWalked && changed.Count <= FewKeys;

    /// <summary>True if the export must start again: too many keys changed, the state was replaced, or a newer export of the slot started.</summary>
    public bool HasFailed { get; private set; }

    private bool IsWalked => tree >= Trees.Count;

    private bool IsWalking => !IsWalked && changed.Count < ManyKeys && changedBytes < ManyBytes;

    /// <summary>Begins to read the next records from disk. Returns a read that <see cref="Next"/> should wait for, or null.</summary>
    /// <param name="maxBytes">The maximum length of its result, in bytes.</param>
    public PageJob? Load(int maxBytes)
    {
        if (!store.Pager.IsInUse || HasFailed) return null;
        if ((rounds.Awaited ?? store.Pager.Obstacle) is { IsDone: false } awaited) return awaited;
        long bytes = (maxBytes / 4 * 5L) + BlockSizes.MaxBytes;
        Loads needed = LoadWalk(bytes, isGuess: false, out bool endsInSlice);
        LoadWalk(3 * bytes, isGuess: true, out _);
        foreach (byte[] kept in order.Take(endsInSlice || !IsWalking ? RecordsASlice : 0))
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
        rounds = default;
        var records = new ByteWriter(4_096);
        Write(records, maxBytes);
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
            byte[] kept = order.Peek();
            int keptTree = TreeOf(kept);
            ReadOnlySpan<byte> key = kept.AsSpan(1);
            bool fits = table.Blocks.TryFind(keptTree, key, out BlockRecord present)
                ? MovedRecords.TryAppend(records, keptTree, present, maxBytes)
                : MovedRecords.TryAppend(records, new MovedRecord(keptTree, key) { IsRemoved = true }, maxBytes);
            if (!fits) break;
            changed.Remove(order.Dequeue());
            changedBytes -= kept.Length;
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
        }

        if (isAny) last = record.Key.ToArray();
        return cursor.IsAtEnd;
    }

    /// <inheritdoc/>
    public void Dispose() => store.End(this);

    /// <summary>Notes that a record of the slot changed, unless the record is still to be read.</summary>
    internal void Changed(int changedTree, ReadOnlySpan<byte> key)
    {
        bool isStillToCome = changedTree > tree || (changedTree == tree && key.SequenceCompareTo(last) > 0);
        if (isStillToCome || HasFailed) return;
        Span<byte> named = LongKeys.BufferFor(1 + key.Length, stackalloc byte[1 + StoreLimits.MaxKeyBytes]);
        named[0] = (byte)(changedTree / Slot.Count);
        key.CopyTo(named[1..]);
        if (changed.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(named)) return;
        byte[] kept = named.ToArray();
        changed.Add(kept);
        order.Enqueue(kept);
        changedBytes += kept.Length;
        if (changed.Count > MaxChangedKeys || changedBytes > MaxChangedBytes) Fail();
    }

    internal void Fail()
    {
        HasFailed = true;
        changed.Clear();
        order.Clear();
    }
}
