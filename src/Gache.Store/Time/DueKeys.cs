using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Memory;
using Gache.Store.Slots;

namespace Gache.Store.Time;

/// <summary>The keys of each slot that expire, the earliest first: for each slot a tree of (time, key). It needs no memory before the first key expires.</summary>
/// <remarks>
/// It is derived from the records, and has the keys in the order of the applied state.
/// The times are those of the slot, so they stay valid when the slot moves.
/// Longer keys are only counted here, and found through the <see cref="FirstDues"/> of their own tree. Both kinds come in one order (P5).
/// </remarks>
internal sealed class DueKeys(NativeLedger ledger, BlockForest records)
{
    private readonly long[] counts = new long[DueKinds.All.Length];
    private int[]? keysBySlot;
    private BlockForest? trees;

    /// <summary>A counter that rises with every change.</summary>
    public long Version { get; private set; }

    /// <summary>The number of keys that expire.</summary>
    public long KeyCount { get; private set; }

    /// <summary>The memory that the trees use, in bytes.</summary>
    public long UsedBytes => trees?.UsedBytes ?? 0;

    /// <summary>The trees, for reading ahead; null until a short key has an expiry time.</summary>
    public BlockForest? Blocks => trees;

    /// <summary>Returns the number that stands for a slot's hashes, by their first fields that expire. Use it like a slot.</summary>
    public static int HashesOf(int slot) => Slot.Count + slot;

    /// <summary>Returns true if a key or a field has an expiry of this kind.</summary>
    public bool Has(DueKind kind) => counts[(int)kind] > 0;

    public bool AreThereIn(int slot) => Trees.IsOfKeys(slot) ? KeyCountOf(slot) > 0 : trees is not null && !trees.IsEmpty(slot);

    /// <summary>Finds the key of a slot that expires first.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="kind">Only keys with this kind of expiry count.</param>
    /// <param name="due">The time at which the key expires, in the slot's time.</param>
    /// <param name="buffer">Gets a copy of the key, unless that is longer.</param>
    /// <param name="key">The copy.</param>
    /// <returns>False if no key of the slot expires.</returns>
    public bool TryFirst(int slot, DueKind kind, out ulong due, Span<byte> buffer, out Span<byte> key)
    {
        bool isFound = TryFirst(slot, kind, out BlockRecord first);
        due = isFound ? DueOf(first) : 0;
        ReadOnlySpan<byte> least = isFound ? first.Key[sizeof(ulong)..] : default;
        ulong covered = records.FirstDuesOf(slot).Get(kind);
        if (covered != 0 && (!isFound || covered <= due))
        {
            ReadOnlySpan<byte> other = records.FirstKeyDueAt(slot, covered);
            if (covered != due || other.SequenceCompareTo(least) < 0) least = other;
            due = covered;
        }

        key = LongKeys.Copy(least, buffer);
        return due != 0;
    }

    /// <summary>Returns the number of keys in a slot that expire.</summary>
    public long KeyCountOf(int slot) => keysBySlot?[slot] ?? 0;

    /// <summary>Returns the time at which the first key of a slot expires, or null if none does.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="kind">Only keys with this kind of expiry count.</param>
    public ulong? FirstDueOf(int slot, DueKind kind)
    {
        ulong covered = records.FirstDuesOf(slot).Get(kind);
        if (!TryFirst(slot, kind, out BlockRecord first)) return covered == 0 ? null : covered;
        ulong copied = DueOf(first);
        return covered == 0 ? copied : Math.Min(covered, copied);
    }

    /// <summary>Returns true if a key whose time has come meets a condition. It leaves out the long keys, which are only counted.</summary>
    public bool IsAnyDue(int slot, PassedTime now, Func<ReadOnlySpan<byte>, bool> condition)
    {
        if (trees is null || trees.IsEmpty(slot)) return false;
        var cursor = default(BlockCursor);
        Span<byte> from = stackalloc byte[sizeof(ulong)];
        foreach (DueKind kind in DueKinds.All)
        {
            for (cursor.SeekFrom(trees, slot, Name(from, kind.Origin(), default)); !cursor.IsAtEnd; cursor.MoveNext())
            {
                if (DueOf(cursor.Record) > now.LastOf(kind)) break;
                if (condition(cursor.Record.Key[sizeof(ulong)..])) return true;
            }
        }

        return false;
    }

    [SkipLocalsInit]
    public void Add(int slot, ulong due, ReadOnlySpan<byte> key)
    {
        Version++;
        if (FirstDues.Cover(slot, key.Length))
        {
            Count(slot, due, 1);
            return;
        }

        trees ??= new BlockForest(ledger);
        Span<byte> named = stackalloc byte[BlockForest.MaxKeyBytes];
        named = Name(named, due, key);
        Unsafe.SkipInit(out BlockPath path);
        trees.Seek(slot, named, ref path);
        if (!path.IsFound) Count(slot, due, 1);
        if (!path.IsFound) trees.Put(ref path, new RecordDraft(named, 0, 0, default));
        trees.Settle();
    }

    [SkipLocalsInit]
    public void Remove(int slot, ulong due, ReadOnlySpan<byte> key)
    {
        Version++;
        if (FirstDues.Cover(slot, key.Length))
        {
            Count(slot, due, -1);
            return;
        }

        Span<byte> named = stackalloc byte[BlockForest.MaxKeyBytes];
        named = Name(named, due, key);
        Unsafe.SkipInit(out BlockPath path);
        trees!.Seek(slot, named, ref path);
        if (path.IsFound) Count(slot, due, -1);
        if (path.IsFound) trees.Remove(ref path);
        trees.Settle();
    }

    public void Clear()
    {
        trees?.Clear();
        (trees, keysBySlot, KeyCount) = (null, null, 0);
        Array.Clear(counts);
    }

    /// <summary>Changes only the counts. A rehearsal needs no order of its keys, because only apply deletes expired ones.</summary>
    public void Count(int slot, ulong due, int change)
    {
        counts[(int)DueKinds.Of(due)] += change;
        if (!Trees.IsOfKeys(slot)) return;
        KeyCount += change;
        (keysBySlot ??= new int[Slot.Count])[slot] += change;
    }

    private bool TryFirst(int slot, DueKind kind, out BlockRecord first)
    {
        first = default;
        if (trees is null) return false;
        if (counts[(int)kind] == 0 || !trees.TryFirst(slot, out first)) return false;
        if (DueOf(first) < kind.Origin())
        {
            var cursor = default(BlockCursor);
            cursor.SeekFrom(trees, slot, Name(stackalloc byte[sizeof(ulong)], kind.Origin(), default));
            if (cursor.IsAtEnd) return false;
            first = cursor.Record;
        }

        return DueKinds.Of(DueOf(first)) == kind;
    }

    private static ulong DueOf(BlockRecord record) => BinaryPrimitives.ReadUInt64BigEndian(record.Key);

    private static Span<byte> Name(Span<byte> named, ulong due, ReadOnlySpan<byte> key)
    {
        named = LongKeys.BufferFor(sizeof(ulong) + key.Length, named);
        BinaryPrimitives.WriteUInt64BigEndian(named, due);
        key.CopyTo(named[sizeof(ulong)..]);
        return named;
    }
}
