using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Memory;

namespace Gache.Store.Time;

/// <summary>The fields of each hash that expire, the earliest first: for each item tree a tree of (prefix, time, field).</summary>
/// <remarks>It is derived from the items. Its trees have ranks, so each operation costs O(log n).</remarks>
internal sealed class DueFields(NativeLedger ledger)
{
    private const int MaxNameBytes = ItemKeys.MaxBytes + sizeof(ulong);

    private BlockForest? trees;

    /// <summary>False if no field has ever had an expiry.</summary>
    public bool WasUsed => trees is not null;

    /// <summary>The memory that the trees use, in bytes.</summary>
    public long UsedBytes => trees?.UsedBytes ?? 0;

    /// <summary>The part of <see cref="UsedBytes"/> in records.</summary>
    public long RecordBytes { get; private set; }

    /// <summary>Returns the memory that the expiry of an item takes, here and in its record.</summary>
    public static long BytesOf(int keyBytes) => CollectionHead.BytesOfItem(keyBytes, 2 * sizeof(ulong));

    /// <inheritdoc cref="BlockAllocator.Trim"/>
    public void Trim() => trees?.Trim();

    /// <summary>Adds an item that is not here yet.</summary>
    [SkipLocalsInit]
    public void Add(int tree, ulong due, ReadOnlySpan<byte> key)
    {
        trees ??= new BlockForest(ledger);
        Span<byte> name = Name(key, due, stackalloc byte[MaxNameBytes]);
        Unsafe.SkipInit(out BlockPath path);
        trees.Seek(tree, name, ref path);
        trees.Put(ref path, new RecordDraft(name, 0, 0, default));
        RecordBytes += KeyMemory.OfItem(name.Length, valueBytes: 0);
        trees.Settle();
    }

    /// <summary>Removes an item.</summary>
    [SkipLocalsInit]
    public void Remove(int tree, ulong due, ReadOnlySpan<byte> key)
    {
        Unsafe.SkipInit(out BlockPath path);
        trees!.Seek(tree, Name(key, due, stackalloc byte[MaxNameBytes]), ref path);
        if (path.IsFound) RecordBytes -= KeyMemory.OfItem(key.Length + sizeof(ulong), valueBytes: 0);
        if (path.IsFound) trees.Remove(ref path);
        trees.Settle();
    }

    /// <summary>Removes all items.</summary>
    public void Clear()
    {
        trees?.Clear();
        (trees, RecordBytes) = (null, 0);
    }

    /// <summary>Returns the times that belong into a head.</summary>
    public FieldDues DuesOf(int tree, in CollectionHead head)
    {
        (long pausing, long running) = (RankOf(tree, head.Id, 0), RankOf(tree, head.Id, DueKind.Running.Origin()));
        (long dates, long end) = (RankOf(tree, head.Id, Dates.First), RankOf(tree, head.Id + 1, 0));
        return new FieldDues(
            new(FirstIn(pausing, running), FirstIn(running, dates), FirstIn(dates, end)),
            end - pausing == head.Items ? new(LastIn(pausing, running), LastIn(running, dates), LastIn(dates, end)) : default);

        ulong FirstIn(long from, long to) => from < to ? DueAt(tree, from) : 0;

        ulong LastIn(long from, long to) => from < to ? DueAt(tree, to - 1) : 0;
    }

    /// <summary>Returns the memory that the expiry of a hash's fields takes, here and in their records. It reads a few names.</summary>
    public long EstimateBytes(int tree, ulong id)
    {
        const int MaxSamples = 5;
        long first = RankOf(tree, id, 0), count = RankOf(tree, id + 1, 0) - first;
        long samples = Math.Min(count, MaxSamples), bytes = 0;
        for (int i = 0; i < samples; i++) bytes += KeyMemory.OfItem(NameAt(tree, first + (i * count / samples)).Length, sizeof(ulong));
        return samples == 0 ? 0 : bytes * count / samples;
    }

    /// <summary>Returns the exact result of <see cref="EstimateBytes"/>. It reads all names of the hash.</summary>
    public long CountBytes(int tree, ulong id)
    {
        if (trees is null) return 0;
        Span<byte> prefix = ItemKeys.Prefix(id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        (BlockCursor cursor, long bytes) = (default, 0);
        for (cursor.SeekFrom(trees, tree, prefix); cursor.IsAtPrefix(prefix); cursor.MoveNext())
            bytes += KeyMemory.OfItem(cursor.Record.Key.Length, sizeof(ulong));

        return bytes;
    }

    /// <summary>Finds the expired fields of a hash. The result is valid until a change.</summary>
    public ExpiredFields FindExpired(int tree, ulong id, PassedTime now)
    {
        return new(RanksOf(DueKind.Pausing), RanksOf(DueKind.Running), RanksOf(DueKind.Date));

        (long First, long Count) RanksOf(DueKind kind)
        {
            long first = RankOf(tree, id, kind.Origin());
            return (first, RankOf(tree, id, now.LastOf(kind) + 1) - first);
        }
    }

    /// <summary>Finds a field of a hash whose date an import holds, and writes the key of its item into a buffer.</summary>
    public bool TryFindHeld(int tree, ulong id, Span<byte> buffer, out Span<byte> key, out ulong due)
    {
        long rank = RankOf(tree, id, Dates.FirstHeld);
        due = rank < RankOf(tree, id + 1, 0) ? DueAt(tree, rank) : 0;
        key = Dates.IsHeld(due) ? KeyAt(tree, rank, buffer) : default;
        return Dates.IsHeld(due);
    }

    /// <summary>Writes the key of the item that has a rank here, and returns the written part of the buffer.</summary>
    public Span<byte> KeyAt(int tree, long rank, Span<byte> buffer)
    {
        ReadOnlySpan<byte> name = NameAt(tree, rank), prefix = ItemKeys.PrefixOf(name);
        prefix.CopyTo(buffer);
        name[(prefix.Length + sizeof(ulong))..].CopyTo(buffer[prefix.Length..]);
        return buffer[..(name.Length - sizeof(ulong))];
    }

    private static Span<byte> Name(scoped ReadOnlySpan<byte> key, ulong due, Span<byte> buffer)
    {
        ReadOnlySpan<byte> prefix = ItemKeys.PrefixOf(key);
        prefix.CopyTo(buffer);
        BinaryPrimitives.WriteUInt64BigEndian(buffer[prefix.Length..], due);
        key[prefix.Length..].CopyTo(buffer[(prefix.Length + sizeof(ulong))..]);
        return buffer[..(key.Length + sizeof(ulong))];
    }

    private long RankOf(int tree, ulong id, ulong due)
    {
        Span<byte> prefix = ItemKeys.Prefix(id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        return trees is null ? 0 : trees.RankOf(tree, Name(prefix, due, stackalloc byte[ItemKeys.MaxPrefixBytes + sizeof(ulong)]));
    }

    private ulong DueAt(int tree, long rank)
    {
        ReadOnlySpan<byte> name = NameAt(tree, rank);
        return BinaryPrimitives.ReadUInt64BigEndian(name[ItemKeys.PrefixOf(name).Length..]);
    }

    [SkipLocalsInit]
    private ReadOnlySpan<byte> NameAt(int tree, long rank)
    {
        Unsafe.SkipInit(out BlockPath path);
        trees!.SeekRank(tree, rank, ref path);
        return path.Record.Key;
    }
}

/// <summary>The expired fields of one hash, as a range of ranks in <see cref="DueFields"/> for each kind of expiry.</summary>
internal readonly record struct ExpiredFields(
    (long First, long Count) Pausing, (long First, long Count) Running, (long First, long Count) Dated)
{
    /// <summary>The number of the fields.</summary>
    public long Count => Pausing.Count + Running.Count + Dated.Count;

    /// <summary>Returns the rank of one of them. It rises with the index.</summary>
    public long RankAt(long index) =>
        index < Pausing.Count ? Pausing.First + index
        : index < Pausing.Count + Running.Count ? Running.First + index - Pausing.Count
        : Dated.First + index - Pausing.Count - Running.Count;
}
