using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Memory;
using Gache.Store.Slots;

namespace Gache.Store.Time;

/// <summary>Finds the key of a slot that expires first, in the order of (time, key). That order is a format (P5).</summary>
/// <remarks>
/// It is derived from the records. The times are those of the slot, so they stay valid when the slot moves. Keys are only counted here,
/// and found through the <see cref="FirstDues"/> of their own tree. Hashes with expiring fields have a tree of (time, key) for each slot.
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

    /// <summary>The <see cref="KeyMemory.OfOrder"/> of all keys that expire.</summary>
    public long OrderBytes { get; private set; }

    /// <summary>The trees of hashes; null until a field has an expiry time.</summary>
    public BlockForest? Blocks => trees;

    /// <summary>Returns the number that stands for a slot's hashes, by their first fields that expire. Use it like a slot.</summary>
    public static int HashesOf(int slot) => Slot.Count + slot;

    /// <summary>Returns true if a key or a field has an expiry of this kind.</summary>
    public bool Has(DueKind kind) => counts[(int)kind] > 0;

    public bool AreThereIn(int slot) => Trees.IsOfKeys(slot) ? KeyCountOf(slot) > 0 : trees is not null && !trees.IsEmpty(slot);

    /// <summary>Finds the key of a slot that expires first, if its time has come. Otherwise its leaf is not read.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="kind">Only keys with this kind of expiry count.</param>
    /// <param name="now">The time.</param>
    /// <param name="buffer">Gets a copy of the key, unless that is longer.</param>
    /// <param name="key">The copy.</param>
    public bool TryFirst(int slot, DueKind kind, PassedTime now, Span<byte> buffer, out Span<byte> key)
    {
        bool isOfHash = TryFirst(slot, kind, out BlockRecord first);
        ulong due = isOfHash ? DueOf(first) : records.FirstDuesOf(slot).Get(kind);
        bool isOver = now.Ends(due);
        key = !isOver ? default : LongKeys.Copy(isOfHash ? first.Key[sizeof(ulong)..] : records.FirstKeyDueAt(slot, due), buffer);
        return isOver;
    }

    /// <summary>Returns the number of keys in a slot that expire.</summary>
    public long KeyCountOf(int slot) => keysBySlot?[slot] ?? 0;

    /// <summary>Returns the time at which the first key of a slot expires, or null if none does.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="kind">Only keys with this kind of expiry count.</param>
    public ulong? FirstDueOf(int slot, DueKind kind) =>
        TryFirst(slot, kind, out BlockRecord first) ? DueOf(first) : records.FirstDuesOf(slot).Get(kind) is not 0 and var due ? due : null;

    /// <summary>Returns true if a hash of <see cref="HashesOf"/> a slot has a field whose time has come, and meets a condition.</summary>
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

    /// <summary>Adds the first expiry of a hash's fields to <see cref="HashesOf"/> its slot.</summary>
    [SkipLocalsInit]
    public void Add(int slot, ulong due, ReadOnlySpan<byte> key)
    {
        Version++;
        trees ??= new BlockForest(ledger);
        Span<byte> named = stackalloc byte[BlockForest.MaxKeyBytes];
        named = Name(named, due, key);
        Unsafe.SkipInit(out BlockPath path);
        trees.Seek(slot, named, ref path);
        if (!path.IsFound) counts[(int)DueKinds.Of(due)]++;
        if (!path.IsFound) trees.Put(ref path, new RecordDraft(named, 0, 0, default));
        trees.Settle();
    }

    [SkipLocalsInit]
    public void Remove(int slot, ulong due, ReadOnlySpan<byte> key)
    {
        Version++;
        Span<byte> named = stackalloc byte[BlockForest.MaxKeyBytes];
        named = Name(named, due, key);
        Unsafe.SkipInit(out BlockPath path);
        trees!.Seek(slot, named, ref path);
        if (path.IsFound) counts[(int)DueKinds.Of(due)]--;
        if (path.IsFound) trees.Remove(ref path);
        trees.Settle();
    }

    public void Clear()
    {
        trees?.Clear();
        (trees, keysBySlot, KeyCount, OrderBytes) = (null, null, 0, 0);
        Array.Clear(counts);
    }

    /// <summary>Counts a key that gets (1) or loses (-1) an expiry. Only apply deletes keys, so a rehearsal needs no new schedule.</summary>
    public void Count(int slot, ulong due, int keyBytes, int change, bool isRehearsed)
    {
        if (!isRehearsed) Version++;
        counts[(int)DueKinds.Of(due)] += change;
        (KeyCount, OrderBytes) = (KeyCount + change, OrderBytes + (change * KeyMemory.OfOrder(keyBytes)));
        (keysBySlot ??= new int[Slot.Count])[slot] += change;
    }

    private bool TryFirst(int slot, DueKind kind, out BlockRecord first)
    {
        first = default;
        if (trees is null || Trees.IsOfKeys(slot)) return false;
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
