using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Items;
using Gache.Store.Paging;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store;

/// <summary>Commands and reads on many keys: pages of keys, counts, and deletion by prefix.</summary>
/// <remarks>From feature level 3 on, a prefix matches reserved keys only if it is reserved itself.</remarks>
public sealed partial class KeyValueStore
{
    private const int CountedItemsOfWork = 32; // of a packed value; they take as long as packing one
    private const int SlotsCheckedAhead = 512; // a short page passes few slots

    /// <summary>The cursors that scripts have got inside a slot. They are not replicated.</summary>
    public ScanCursors ScriptCursors => field ??= new();

    /// <summary>A counter that rises with the work of scans, by about one for each block that they search. It is not replicated.</summary>
    public long ScanWork { get; private set; }

    /// <summary>
    /// Reads the next page of keys, in up to 5 ms, beside packing (<see cref="MaxPackingWork"/>).
    /// At a slot that this shard does not serve, the page ends or skips the slot, as the query says.
    /// </summary>
    /// <param name="query">The keys to read.</param>
    /// <param name="now">The present, for <see cref="ScanQuery.WithExpiry"/>.</param>
    /// <exception cref="ColdDataException">Searches must refuse, and the page meets cold data early. Later it ends there.</exception>
    public ScanPage Scan(ScanQuery query, Moment now = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        if (query is { Seed: not 0, From: { After.IsEmpty: true, IsEnd: false } start })
            query = query with { From = start with { After = table.Blocks.RandomSeparator(start.Slot, query.Prefix.Span, query.Seed) } };

        var firsts = new FirstRecords(table.Blocks, query.Prefix, query.LastSlot);
        var details = new KeyDetails(query.WithValues, query.MaxPackedBytes, query.WithExpiry ? now : null);
        KeyPart part = query.Part;
        bool listsAll = query.Prefix.IsEmpty && part.Bytes.IsEmpty;
        var keys = new List<ScannedKey>(listsAll ? (int)Math.Min(KeyCount, Math.Clamp(query.MaxKeys, 0, ScanQuery.MaxKeysOfPage)) : 0);
        int count = 0, bytes = 0, searchedSlots = 0;
        int slotsLeft = ScanQuery.MaxSlotsOfPage;
        int passedLeft = ScanQuery.MaxPassedKeys;
        (long lastWork, long lastLoaded) = (PackingWork + MaxPackingWork, Pager.LoadedBytes + WalkAhead.SliceBytes);
        int slot = query.From.Slot;
        ReadOnlySpan<byte> after = query.From.After.Span;
        SlotSet? passed = null;
        int servedEnd = 0; // the slots from the present one up to this are known to be served
        if (Pager is { IsInUse: true, Refuses: false }) LoadScan(query, isGuess: true);
        try
        {
            for (; slot <= query.LastSlot; slot++, after = default)
            {
                if (slot >= servedEnd && !MayScan(slot, query.Without))
                {
                    if (!query.PassesForeign) return Page(ScanEnd.NotServed, after);
                    (passed ??= new()).Add(slot);
                    continue;
                }

                if (firsts.SearchedBlocks >= ScanQuery.MaxBlocksOfPage || HasReadEnough()) return Page(ScanEnd.Bound, after);
                if (slot >= servedEnd && query.Without is null)
                    servedEnd = ownership.EndOfOwned(slot, Math.Min(slot + SlotsCheckedAhead, query.LastSlot + 1));

                if (table.Blocks.NextFilled(slot, servedEnd) is var filled && filled > slot)
                {
                    slot = filled - 1;
                    continue;
                }

                if (SparesRead(slot, query.Prefix.Span)) continue;
                searchedSlots++;
                if (after.IsEmpty && !(firsts.TryFind(slot, out BlockRecord first) && first.Key.StartsWith(query.Prefix.Span))) continue;
                if (HasOnlyFlushedKeys(slot, query.Prefix.Span)) continue;
                if (slotsLeft-- == 0) return Page(ScanEnd.Bound, after);

                var cursor = default(BlockCursor);
                ReadOnlySpan<byte> prefix = query.Prefix.Span;
                for (SeekNext(ref cursor, slot, prefix, after); FindMatch(ref cursor, slot, prefix); cursor.MoveNext())
                {
                    BlockRecord record = cursor.Record;
                    if (IsHidden(slot, record))
                    {
                        if (passedLeft-- == 0) return Page(ScanEnd.Bound, after);
                        after = record.Key;
                        continue;
                    }

                    bool isFull = count > 0 && (bytes >= query.MaxBytes || HasReadEnough());
                    if (count++ == query.MaxKeys || isFull) return Page(ScanEnd.Bound, after);
                    bool isListed = part.IsIn(record.Key);
                    if (isListed && !TryAdd(keys, Describe(slot, record, details))) return Page(ScanEnd.Bound, after);
                    after = record.Key;
                    bytes += isListed ? keys[^1].Bytes : after.Length;
                }
            }
        }
        catch (ColdDataException cold)
        {
            // A page that has hardly begun waits for all its data. Otherwise many tiny pages would follow the disk.
            int passedSlots = searchedSlots - 1, passedKeys = count + ScanQuery.MaxPassedKeys - passedLeft;
            bool isEnough = passedSlots + passedKeys > Math.Min(query.MaxKeys, WalkAhead.SliceTrees) / 2 || bytes >= query.MaxBytes / 8;
            isEnough &= passedSlots > 0 || !after.SequenceEqual(query.From.After.Span);
            PageJob? last = LoadScan(query with { From = new ScanPosition(slot, after.ToArray()) }, isGuess: isEnough);
            if (!isEnough) throw new ColdDataException(last ?? cold.Read, cold.IsOfValue);
            return Page(ScanEnd.Bound, after);
        }

        return Page(ScanEnd.Complete, default);

        bool HasReadEnough() => PackingWork >= lastWork || Pager.LoadedBytes >= lastLoaded;

        ScanPage Page(ScanEnd end, ReadOnlySpan<byte> behind)
        {
            ScanWork += firsts.SearchedBlocks;
            var next = new ScanPosition(slot, behind.IsEmpty ? null : behind.ToArray());
            return new ScanPage(keys, end, next) { Passed = query.PassesForeign ? passed ?? SlotSet.None : null };
        }
    }

    /// <summary>Fills a slice with the next keys of all databases. It has expired keys until their deletion, but no flushed ones.</summary>
    /// <param name="slice">The last slice of the walk, or a new one.</param>
    /// <param name="without">See <see cref="ScanQuery.Without"/>.</param>
    /// <returns>True if the walk is complete. A slice ends at data on disk, which is read during the caller's pause.</returns>
    public bool ReadSizes(SizeSlice slice, SlotSet? without = null)
    {
        ArgumentNullException.ThrowIfNull(slice);
        slice.Clear();
        int slot = slice.Next.Slot;
        ReadOnlySpan<byte> after = slice.Next.After.Span;
        try
        {
            using PagerMode refusing = Pager.Refuse();
            AddSizes(slice, without, ref slot, ref after);
        }
        catch (ColdDataException)
        {
            LoadAllKeys(slot, after);
        }

        slice.Next = slot == Slot.Count ? ScanPosition.End : new ScanPosition(slot, after.ToArray());
        return slot == Slot.Count;
    }

    private void AddSizes(SizeSlice slice, SlotSet? without, ref int slot, ref ReadOnlySpan<byte> after)
    {
        (long packedItems, long lastLoaded) = (0, Pager.LoadedBytes + WalkAhead.SliceBytes);
        for (; slot < Slot.Count; slot++, after = default)
        {
            if (!MayScan(slot, without)) continue;
            var cursor = default(BlockCursor);
            for (SeekNext(ref cursor, slot, [], after); !cursor.IsAtEnd; cursor.MoveNext())
            {
                BlockRecord record = cursor.Record;
                CollectionHead? head = record.IsHead ? record.Head : null;
                int checkedItems = 0;
                if (table.Flushed.Contains(slot, record)) checkedItems = CountedItemsOfWork; // passing it takes time, too
                else slice.Add(record.Key, KeyMemory.Of(table, slot, record), head?.Size ?? new StoredBytes(record).Size(out checkedItems));
                packedItems += checkedItems;
                after = record.Key;
                if (slice.IsFull || packedItems >= SizeSlice.MaxKeys * CountedItemsOfWork || Pager.LoadedBytes >= lastLoaded) return;
            }

            slice.FinishedSlots++;
        }
    }

    /// <summary>Counts the keys of a database in the wanted slots that this shard serves.</summary>
    /// <param name="query">The database and the slots.</param>
    /// <param name="without">See <see cref="ScanQuery.Without"/>.</param>
    public CountedKeys Count(CountQuery query, SlotSet? without = null)
    {
        ArgumentNullException.ThrowIfNull(query);
        SlotSet counted = ownership.Served();
        counted.Keep(query.Slots);
        if (without is not null) counted.Keep(without.Complement());
        if (counted.Count == Slot.Count) return new(KeyCountIn(query.Database), counted);

        long keys = 0;
        foreach (int slot in counted.Slots) keys += KeyCountOf(slot, query.Database);
        return new CountedKeys(keys, counted);
    }

    /// <summary>Returns the number of keys that a database has in a slot.</summary>
    /// <param name="slot">0 to 16,383.</param>
    /// <param name="database">Any database.</param>
    public long KeyCountOf(int slot, int database) => table.KeysIn(database, slot) - table.Flushed.KeysOf(database, slot);

    /// <summary>The number of keys in all databases. People see this one.</summary>
    /// <remarks><see cref="KeyCount"/> also includes gache's own keys, and flushed ones.</remarks>
    public long UserKeyCount => KeyCount - table.Reserved.KeysOf(ReservedCounts.Internal) - table.Flushed.Keys;

    /// <summary>Returns the <see cref="UserKeyCount"/> of a slot.</summary>
    /// <param name="slot">0 to 16,383.</param>
    public long UserKeyCountOf(int slot) =>
        table.KeyCountOf(slot) - table.Reserved.KeysOf(ReservedCounts.Internal, slot) - FlushedKeyCountOf(slot);

    /// <summary>Returns the sizes of the databases that have keys, in the order of their numbers.</summary>
    /// <param name="application">The application whose databases are wanted; 0 for those of ordinary users.</param>
    public IReadOnlyList<DatabaseSize> DatabaseSizes(int application = 0)
    {
        var sizes = new List<DatabaseSize>(1);
        for (int database = Databases.Of(application, 0); Databases.ApplicationOf(database) == application; database++)
        {
            if (KeyCountIn(database) is > 0 and long keys)
                sizes.Add(new DatabaseSize(database, keys, table.ExpiringKeysIn(database) - table.Flushed.ExpiringOf(database)));
        }

        return sizes;
    }

    private long KeyCountIn(int database) => table.KeysIn(database) - table.Flushed.KeysOf(database);

    /// <summary>Returns true if a scan can skip a slot, because all its keys in the database of a prefix are flushed.</summary>
    private bool HasOnlyFlushedKeys(int slot, ReadOnlySpan<byte> prefix) =>
        HasFlushedKeys && Databases.Of(prefix) is var database and not Databases.None && KeyCountOf(slot, database) == 0;

    /// <summary>Returns the size of one application.</summary>
    public ApplicationSize SizeOf(Scope application) =>
        new(QuotaBytesOf(application.Application), DatabaseSizes(application.Application));

    /// <summary>Returns the sizes of the applications that have keys or indexes, by their ids.</summary>
    public IReadOnlyDictionary<int, ApplicationSize> ApplicationSizes() => ApplicationIds.Any()
        ? ApplicationIds.ToDictionary(static id => id, id => new ApplicationSize(QuotaBytesOf(id), DatabaseSizes(id)))
        : ApplicationSize.None;

    private bool MayScan(int slot, SlotSet? without) =>
        (ownership.IsServed(slot) && without?.Contains(slot) is not true) || Planted.Is(PlantedFault.ScanOfForeignSlots);

    private ScannedKey Describe(int slot, BlockRecord record, in KeyDetails details)
    {
        byte[]? value;
        CollectionSize? size;
        if (record.IsHead)
        {
            var head = record.Head;
            value = details.WithValues ? Pack(slot, new ValueRef(record, ledger), details.MaxPackedBytes) : null;
            size = SizeOf(slot, head);
            if (head.Size.IsString && (value is not null || !details.WithValues)) size = null;
        }
        else
        {
            CollectionSize packed = new StoredBytes(record).Size(out int checkedItems);
            if (checkedItems > 0) PackingWork += checkedItems / CountedItemsOfWork;
            (value, size) = (details.WithValues ? record.Value.ToArray() : null, packed.IsString ? null : packed);
        }

        ulong? left = record.Expires && details.ExpiryFrom is { } now ? Remaining(slot, record.Due, now) : null;
        var key = new ScannedKey(record.Key.ToArray(), record.Revision, null) { Collection = size, ExpiresInMilliseconds = left };
        return value is null ? key : key with { Value = value };
    }

    /// <summary>Adds a key to a page. One of the largest values begins a page, or that page might fit no call between nodes.</summary>
    private static bool TryAdd(List<ScannedKey> page, ScannedKey key)
    {
        if (page.Count > 0 && key.Bytes > StoreLimits.HugeValueBytes) return false;
        page.Add(key);
        return true;
    }

    /// <summary>Moves the cursor past the reserved keys that a prefix does not match. Returns true if it then is at a match.</summary>
    internal bool FindMatch(ref BlockCursor cursor, int slot, ReadOnlySpan<byte> prefix)
    {
        if (cursor.IsAtEnd) return false;
        if (ReservedKeys.IsReserved(cursor.Record.Key) && FeatureLevel >= DataLevels.HiddenReservedKeys && !ReservedKeys.IsReserved(prefix))
            cursor.SeekFrom(table.Blocks, slot, ReservedKeys.End);

        return cursor.IsAtPrefix(prefix);
    }

    /// <summary>Moves the cursor to the first key of a slot that has the prefix and comes after <paramref name="after"/>.</summary>
    internal void SeekNext(ref BlockCursor cursor, int slot, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after)
    {
        if (!after.IsEmpty && after.SequenceCompareTo(prefix) >= 0) cursor.SeekBehind(table.Blocks, slot, after);
        else cursor.SeekFrom(table.Blocks, slot, prefix);
    }

    private ApplyResult ApplyDeleteRange(in CommandView view)
    {
        DeleteRangeCommand? command = DeleteRangeCommand.Parse(view.Value);
        Invariant.Holds(command is not null, $"entry {AppliedIndex} is no deletion of a range");
        if (!ownership.IsServed(command.From.Slot)) return new ApplyResult(ApplyStatus.NotServed, Revision, false);

        (ScanEnd end, ScanPosition next, int deleted) = DeleteRange(command);
        return new ApplyResult(ApplyStatus.Done, Revision, false, deleted, DeleteRangeCommand.EncodeAnswer(end, next));
    }

    [SkipLocalsInit]
    private (ScanEnd End, ScanPosition Next, int Deleted) DeleteRange(DeleteRangeCommand command)
    {
        Span<byte> buffer = stackalloc byte[StoreLimits.MaxKeyBytes];
        int slotsLeft = command.MaxSlots;
        int left = command.MaxKeys; // expired keys count too, because deleting them is work as well
        int deleted = 0, steps = 0;
        bool isFlush = Databases.IsPrefix(command.Prefix.Span); // Redis has no notification for that
        int slot = command.From.Slot;
        scoped ReadOnlySpan<byte> after = command.From.After.Span; // the last visited key of the slot
        for (; slot <= command.LastSlot; slot++, after = default)
        {
            if (!ownership.IsServed(slot)) return (ScanEnd.NotServed, new ScanPosition(slot, default), deleted);
            if (table.Blocks.IsEmpty(slot)) continue;
            if (slotsLeft-- == 0) return (ScanEnd.Bound, new ScanPosition(slot, default), deleted);

            var cursor = default(BlockCursor);
            while (!SparesRead(slot, command.Prefix.Span))
            {
                ReadAhead(ref steps, slot, after, command.LastSlot, command.Prefix.Span);
                SeekNext(ref cursor, slot, command.Prefix.Span, after);
                if (!FindMatch(ref cursor, slot, command.Prefix.Span)) break;
                if (left-- == 0)
                {
                    if (table.Dues.Version != scheduledVersion) ScheduleChanged(slot);
                    return (ScanEnd.Bound, new ScanPosition(slot, after.ToArray()), deleted);
                }

                BlockRecord record = cursor.Record;
                bool isOver = IsOver(slot, record);
                after = LongKeys.Copy(record.Key, buffer);
                if (isOver)
                {
                    Expire(slot, after, isByFields: !IsOver(slot, record.Due));
                    continue;
                }

                Write(slot, new CommandView(CommandKind.Delete, 0, after, default), notifies: !isFlush);
                deleted++;
            }

            if (table.Dues.Version != scheduledVersion) ScheduleChanged(slot);
        }

        return (ScanEnd.Complete, new ScanPosition(slot, default), deleted);
    }

    /// <summary>Says what a page tells about each key. Without <paramref name="ExpiryFrom"/> it tells no time to live.</summary>
    private readonly record struct KeyDetails(bool WithValues, int MaxPackedBytes, Moment? ExpiryFrom);
}
