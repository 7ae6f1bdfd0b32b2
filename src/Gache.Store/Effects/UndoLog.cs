using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Memory;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>Keeps records as they were before a rehearsal changed them, and puts them back.</summary>
/// <remarks>
/// It is read from its end. Each record is its key, its value unless that is large, its <see cref="Details"/> unless it is an ordinary
/// item, and a <see cref="Trailer"/>. So an item takes about as much memory here as in the store. A range of items is kept as a block.
/// </remarks>
internal sealed unsafe class UndoLog(SlotTable table, NativeLedger ledger)
{
    private const int ChunkBytes = 1_000_000;
    private const int KeptBytes = 1 << 20; // a whole chunk, because a new buffer for each rehearsal would cause full collections
    private const int RecordsAhead = 128;

    private readonly Stack<byte[]> chunks = new();
    private readonly ByteWriter bytes = new(); // the records after the last chunk
    private (int Tree, int At, int Length) lastKey, lastItem; // the keys of the latest such records in `bytes` that are no repeats

    /// <summary>The number of kept records.</summary>
    public int Count { get; private set; }

    /// <summary>Keeps a record before it changes. A large value is kept by a reference.</summary>
    /// <returns>The record; null if there is none.</returns>
    public BlockRecord? Keep(int tree, ReadOnlySpan<byte> key) =>
        Keep(tree, key, table.Blocks.TryFind(tree, key, out BlockRecord old) ? old : null);

    /// <summary>Keeps the record that was found for a key, or that it has none. Returns that record.</summary>
    public BlockRecord? Keep(int tree, ReadOnlySpan<byte> key, BlockRecord? found)
    {
        if (found is { } old)
        {
            Keep(tree, old);
            return old;
        }

        bool isRepeat = WriteKey(tree, key);
        EndRecord(new Trailer((ushort)tree, (ushort)key.Length, ValueLength: 0, Existed: false, HasDetails: false, isRepeat));
        return null;
    }

    /// <summary>Keeps a record that was found already.</summary>
    public void Keep(int tree, BlockRecord old)
    {
        var details = new Details(old.Revision, old.Due, old.IsLarge ? old.Large.Address : 0, old.IsHead);
        bool hasDetails = details != Details.OfItem;
        ReadOnlySpan<byte> value = old.IsLarge ? default : old.Value;
        if (old.IsLarge) old.Large.AddReference();
        bool isRepeat = WriteKey(tree, old.Key);
        bytes.WriteBytes(value);
        if (hasDetails) Push(details);
        EndRecord(new Trailer((ushort)tree, (ushort)old.Key.Length, (ushort)value.Length, Existed: true, hasDetails, isRepeat));
    }

    /// <summary>Keeps the items that <see cref="SlotTable.RangeAt"/> has counted, before they are removed.</summary>
    [SkipLocalsInit]
    public void KeepRange(in BlockPath path, int count)
    {
        if (count == 1)
        {
            Keep(path.Slot, path.Record);
            return;
        }

        (Block leaf, int first) = (path.Leaf, path.IndexAt(0));
        int recordBytes = (int)(leaf[first + count - 1].Address - leaf[first].Address) + leaf[first + count - 1].Length;
        byte* buffer = stackalloc byte[BlockSizes.MaxBytes];
        var range = new Block(buffer);
        range.Initialize(path.Slot, level: 0, BlockSizes.ClassOf(Block.HeadBytes + (count * Block.IndexBytes) + recordBytes));
        range.Append(leaf, first, first + count);
        bytes.WriteBytes(new ReadOnlySpan<byte>(buffer, range.Capacity));
        EndRange(path.Slot, keyLength: 0, range.Capacity, existed: true);
    }

    /// <summary>Keeps that items from a key on will be new. The undo removes so many, or all up to the end of their collection.</summary>
    /// <param name="tree">The tree.</param>
    /// <param name="from">The key of the first item, or the prefix of the collection.</param>
    /// <param name="count">The most items.</param>
    public void KeepUnused(int tree, ReadOnlySpan<byte> from, int count = int.MaxValue)
    {
        bytes.WriteBytes(from);
        Push(count);
        EndRange(tree, from.Length, sizeof(int), existed: false);
    }

    /// <summary>Forgets the last records, as far as they repeat a key. Call this only if their changes cannot be undone alone.</summary>
    public void DropRepeats()
    {
        for (; bytes.Length > 0 && MemoryMarshal.Read<Trailer>(bytes.Written[^sizeof(Trailer)..]).IsRepeat; Count--)
        {
            Trailer old = Pop<Trailer>();
            if (old.HasDetails && Pop<Details>().Large is not 0 and nint large) new LargeBytes(large).Release(ledger);
            Pop(old.ValueLength + old.KeyLength);
        }
    }

    /// <summary>Puts records back, the latest first, until this many are left.</summary>
    /// <param name="count">The number of records that stay.</param>
    /// <param name="willBeApplied">True if apply will make the same changes. Blocks that have grown then keep their size for it.</param>
    public void UndoTo(int count, bool willBeApplied)
    {
        lastKey = lastItem = default;
        bool mayBeCold = ledger.Pager is { IsInUse: true, Clock.HoldsLeaves: false };
        for (int loaded = 0, loadedFrom = 0; Count > count; Count--, loaded--)
        {
            if (bytes.Length == 0) bytes.WriteBytes(chunks.Pop());
            if (loaded == 0) loadedFrom = bytes.Length;
            for (; mayBeCold && loadedFrom > 0 && loaded < Math.Min(RecordsAhead, Count - count); loaded++)
                loadedFrom = LoadRecord(end: loadedFrom);

            Trailer old = Pop<Trailer>();
            Details details = old.HasDetails ? Pop<Details>() : Details.OfItem;
            ReadOnlySpan<byte> value = Pop(old.ValueLength), key = Pop(old.KeyLength);
            if (old.IsRange)
            {
                UndoRange(old, key, value);
                continue;
            }

            if (Planted.Is(PlantedFault.RemovalNotUndone) && !table.Blocks.TryFind(old.Tree, key, out _)) continue;
            if (old.IsRepeat && count == 0) // an earlier record of this key follows
            {
                if (details.Large != 0) new LargeBytes(details.Large).Release(ledger);
            }
            else if (!old.Existed) table.Remove(old.Tree, key, mayReturn: willBeApplied, isUndo: true);
            else if (details.Large == 0) table.Set(old.Tree, key, details.Revision, value, details.Due, details.IsHead);
            else table.Set(old.Tree, key, details.Revision, new LargeBytes(details.Large), details.Due, details.IsHead);
        }

        if (count == 0) bytes.ClearAndTrim(KeptBytes);
    }

    /// <summary>Begins to read the leaf of a record, which a long command may have evicted. Returns the start of the record.</summary>
    private int LoadRecord(int end)
    {
        Trailer old = MemoryMarshal.Read<Trailer>(bytes.Written[(end - sizeof(Trailer))..]);
        int start = end - sizeof(Trailer) - (old.HasDetails ? sizeof(Details) : 0) - old.ValueLength - old.KeyLength;
        var loads = new Loads(isGuess: true);
        if (old.KeyLength > 0) table.Blocks.Load(old.Tree, bytes.Written.Slice(start, old.KeyLength), ref loads, addedBytes: int.MaxValue);
        return start;
    }

    [SkipLocalsInit]
    private void UndoRange(Trailer old, ReadOnlySpan<byte> from, ReadOnlySpan<byte> value)
    {
        if (old.Existed)
        {
            fixed (byte* block = value) table.InsertRange(new Block(block));
            return;
        }

        Unsafe.SkipInit(out BlockCursor cursor);
        ReadOnlySpan<byte> prefix = ItemKeys.PrefixOf(from);
        for (int left = MemoryMarshal.Read<int>(value), range; left > 0; left -= range)
        {
            cursor.SeekFrom(table.Blocks, old.Tree, from);
            if (!cursor.IsAtPrefix(prefix)) return;
            range = SlotTable.RangeAt(in cursor.Path, prefix, left);
            table.RemoveRange(ref cursor.Path, range, mayReturn: false);
        }
    }

    /// <summary>Returns true if the last kept key, or the last kept item, is the same one.</summary>
    private bool WriteKey(int tree, ReadOnlySpan<byte> key)
    {
        ref (int Tree, int At, int Length) last = ref Trees.IsOfItems(tree) ? ref lastItem : ref lastKey;
        bool isRepeat = last.Tree == tree && last.Length > 0 && key.SequenceEqual(bytes.Written.Slice(last.At, last.Length));
        if (!isRepeat) last = (tree, bytes.Length, key.Length);
        bytes.WriteBytes(key);
        return isRepeat;
    }

    private void EndRange(int tree, int keyLength, int valueLength, bool existed)
    {
        lastItem = default; // the range may have that item, so its next record is no repeat
        EndRecord(new((ushort)tree, (ushort)keyLength, (ushort)valueLength, existed, HasDetails: false, IsRepeat: false, IsRange: true));
    }

    private void EndRecord(Trailer trailer)
    {
        Push(trailer);
        Count++;
        if (bytes.Length < ChunkBytes) return;
        chunks.Push(bytes.Written.ToArray());
        bytes.Clear();
        lastKey = lastItem = default;
    }

    private void Push<T>(in T value) where T : unmanaged => bytes.WriteBytes(MemoryMarshal.AsBytes(new ReadOnlySpan<T>(in value)));

    private T Pop<T>() where T : unmanaged => MemoryMarshal.Read<T>(Pop(Unsafe.SizeOf<T>()));

    private ReadOnlySpan<byte> Pop(int length)
    {
        ReadOnlySpan<byte> last = bytes.Written[^length..];
        bytes.Truncate(bytes.Length - length);
        return last;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 2)]
    private readonly record struct Trailer(
        ushort Tree, ushort KeyLength, ushort ValueLength, bool Existed, bool HasDetails, bool IsRepeat, bool IsRange = false);

    private readonly record struct Details(ulong Revision, ulong Due, nint Large, bool IsHead)
    {
        public static Details OfItem => new(ItemKeys.Revision, Due: 0, Large: 0, IsHead: false);
    }
}
