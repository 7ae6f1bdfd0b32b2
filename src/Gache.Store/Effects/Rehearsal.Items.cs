using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Items;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Effects;

/// <summary>Collections. Each change of an item is an effect at once. A head is stored when it is read, or at the end.</summary>
public sealed partial class Rehearsal
{
    /// <summary>The undo log copies a removed record. This work for each of its bytes bounds that memory, too.</summary>
    private const int WorkOfKeptByte = 6;

    /// <summary>The work of an item that is made, undone and made again together with its whole leaf.</summary>
    private const int WorkOfLeafItem = WorkOfChange / 4;

    /// <summary>A few bytes in the edits of a run stand for an element that was encoded, or for a move of the run's bytes.</summary>
    private const int WorkOfEditByte = 32;

    /// <summary>A slow machine rewrites this many items in a second, and has time left for the command itself.</summary>
    private const int RewrittenPerSecond = 50_000;

    /// <summary>An item grows by at most this many bytes when it is rewritten in a new form.</summary>
    private const int GrowthOfRewrite = 16;

    private readonly KeyMap<Collection> open = new(); // by the present command; null for a closed one
    private readonly CompactBuffers?[] compactBuffers = new CompactBuffers[4]; // for the first compact collections that a command opens
    private int usedCompactBuffers;

    /// <inheritdoc/>
    public override bool CanConvert => !WriteLimits.IsShort;

    /// <inheritdoc/>
    public override bool LabelsLongMembers => Store.FeatureLevel >= FeatureGates.LabeledMembers;

    private DeferredItems Deferred => field ??= new(table, undo, Store.Pager, CatchUp);

    /// <inheritdoc/>
    public override Collection? Open(ReadOnlyMemory<byte> key, ValueKind kind, out StoredBytes headless)
    {
        headless = default;
        Collection? known = open.Find(key);
        if (known is { Exists: true }) return known.Kind == kind && !IsRefused ? known : null;
        if (known is { IsNew: true, Due: 0 } && known.Kind == kind && !IsRefused) return known; // a command may name a missing key twice
        if (known is not null) Close(key);
        Collection? opened = base.Open(key, kind, out headless);
        if (opened is not null) open.GetOrAdd(key) = opened;
        if (opened is { Compact: { } compact })
        {
            Spend(compact.Bytes.Length);
            bool hasBuffer = usedCompactBuffers < compactBuffers.Length;
            compact.BeginEdits(hasBuffer ? compactBuffers[usedCompactBuffers++] ??= new() : null);
        }

        return opened;
    }

    /// <inheritdoc/>
    public override Collection? Create(ReadOnlyMemory<byte> key, ValueKind kind, Expiry expiry) =>
        TryReach(key, out int slot) ? Create(slot, key, kind, DueOf(slot, key, expiry)) : null;

    /// <inheritdoc/>
    public override void Copy(ReadOnlyMemory<byte> source, ReadOnlyMemory<byte> target, Expiry expiry, bool removesSource)
    {
        if (Find(source).Head is not { HasItems: true } head)
        {
            if (!TryCopyValue(source, target, expiry)) CopyBytes(source, target, expiry);
            if (removesSource && !source.Span.SequenceEqual(target.Span)) Remove(source);
            return;
        }

        if (Open(source, head.Kind) is not { } from || !TryReach(target, out int slot)) return;
        ulong due = DueOf(slot, target, expiry); // before the source goes, which may be the target

        // Items that enter or leave the list of --overflow are written anew. So they count for the memory at once.
        bool isSame = source.Span.SequenceEqual(target.Span);
        bool takesItems = isSame
            || (removesSource && slot == from.Slot && Store.NeedsWholeValues(source.Span) == Store.NeedsWholeValues(target.Span));
        if (takesItems && !Planted.Is(PlantedFault.RenamedHeadDropped))
        {
            Close(source);
            RemoveAtOnce(slot, source);
        }

        if (Create(slot, target, head.Kind, due) is not { } to || !TryChange(to)) return;
        to.Count = takesItems ? from.Count : from.LiveCount;
        to.State = from.State;
        if (from.Compact is { } compact) to.CopyCompact(compact);
        else if (takesItems) (to.Id, to.Items, to.Bytes, to.MayExpire) = (from.Id, from.Items, from.Bytes, from.MayExpire);
        else
        {
            HasRenamedAcrossSlots |= removesSource && slot != from.Slot;
            if (!TryCopyItems(from, to)) to.PutAll(from, 0, from.Items);
        }

        (to.StaysExpanded, to.IsSmallList) = (from.StaysExpanded, from.IsSmallList);

        if (removesSource && !isSame) Remove(source);
    }

    /// <inheritdoc/>
    public override ScanPage? Scan(ScanQuery query)
    {
        CloseAll(); // otherwise each page of a script would pass all collections of its earlier pages
        return base.Scan(query);
    }

    /// <inheritdoc/>
    public override long CountKeys(int database)
    {
        CloseAll(); // a new collection gets its key only then
        return base.CountKeys(database);
    }

    /// <inheritdoc/>
    internal override bool TryChange(Collection collection)
    {
        if (collection.IsClosed) throw new InvalidOperationException("a collection is changed after its key got another content");
        if (collection.IsNew && table.Blocks.TryFind(collection.Slot, collection.Key.Span, out BlockRecord expired))
            Drop(collection.Slot, expired);

        (collection.IsNew, collection.IsUnsaved) = (false, true);
        return !IsRefused;
    }

    /// <inheritdoc/>
    internal override bool TryFindItem(int tree, ReadOnlySpan<byte> key, bool keepsBytes, out BlockRecord record) =>
        Deferred.TryFind(tree, key, keepsBytes, out record);

    /// <inheritdoc/>
    internal override ReadOnlySpan<byte> LastPushed(int tree, bool isFirst) => Deferred.LastPushed(tree, isFirst);

    /// <inheritdoc/>
    [SkipLocalsInit]
    internal override bool PutItem(Collection collection, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool? isPushedFirst)
    {
        Spend((WorkOfChange / 2) + (2L * value.Length));
        if (value.Length > StoreLimits.MaxStoredBytes) Refuse(CommandEnd.TooLarge);
        if (!TryChange(collection)) return false;
        bool mayDefer = collection.Kind != ValueKind.List || isPushedFirst is not null; // other changes of a list go on reading it
        if (mayDefer && TryDefer(collection.Tree, key, value, isPushedFirst))
        {
            WriteItem(collection, key, value, old: null);
            return true;
        }

        Unsafe.SkipInit(out BlockPath path);
        table.Blocks.Seek(collection.Tree, key, ref path);
        if (path.IsFound && path.Record.Flags == 0 && path.Record.PlainValue.SequenceEqual(value)) return false; // only the head changes
        BlockRecord? old = undo.Keep(collection.Tree, key, path.IsFound ? path.Record : null);
        WriteItem(collection, key, value, old);
        table.Set(ref path, key, ItemKeys.Revision, effects.Written[^value.Length..]); // the value may have been in the store
        return old is null;
    }

    /// <inheritdoc/>
    [SkipLocalsInit]
    internal override bool TryAppendItems(Collection collection, ReadOnlySpan<byte> items, int count)
    {
        Span<byte> prefix = ItemKeys.Prefix(collection.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        var effect = new KeyEffect(EffectKind.AppendItems, prefix) { Slot = collection.Slot, Count = count, Value = items };
        Span<byte> first = AppendedItems.FirstKey(effect, stackalloc byte[ItemKeys.MaxBytes]);
        Unsafe.SkipInit(out BlockCursor cursor);
        cursor.SeekFrom(table.Blocks, collection.Tree, first);
        if (cursor.IsAtPrefix(prefix)) return false;
        Spend(WorkOfChange + (count * WorkOfLeafItem) + (2L * items.Length));
        if (!TryChange(collection)) return true;
        Write(effect);
        undo.KeepUnused(collection.Tree, first);
        Note(collection, count, AppendedItems.Insert(table, effect));
        (changes, stores) = (changes + count - 1, true);
        CheckEntrySize();
        return true;
    }

    /// <inheritdoc/>
    [SkipLocalsInit]
    internal override void EditRun(Collection list, ReadOnlySpan<byte> key, ReadOnlySpan<byte> edits)
    {
        Spend(WorkOfChange + (WorkOfEditByte * edits.Length));
        if (!TryChange(list)) return;
        Write(new KeyEffect(EffectKind.EditRun, key) { Slot = list.Slot, Value = edits });
        Unsafe.SkipInit(out BlockPath path);
        table.Blocks.Seek(list.Tree, key, ref path);
        int? oldLength = undo.Keep(list.Tree, key, path.IsFound ? path.Record : null)?.Value.Length;
        int length = table.EditRun(ref path, key, edits);
        Note(list, oldLength is null ? 1 : 0, length - oldLength ?? CollectionHead.BytesOfItem(key.Length, length));
        stores = true;
        CheckEntrySize();
    }

    /// <inheritdoc/>
    [SkipLocalsInit]
    internal override bool RemoveItems(Collection collection, ReadOnlySpan<byte> first, long count)
    {
        Spend(count * WorkOfChange); // first, so that too many are refused at once
        if (!TryChange(collection)) return false;
        Write(new KeyEffect(EffectKind.RemoveItems, first) { Slot = collection.Slot, Count = (int)count });
        Unsafe.SkipInit(out BlockCursor cursor);
        for (int range; count > 0 && !IsRefused; count -= range)
        {
            cursor.SeekFrom(table.Blocks, collection.Tree, first);
            range = SlotTable.RangeAt(in cursor.Path, ItemKeys.PrefixOf(first), count);
            for (int i = 0; i < range; i++)
            {
                BlockRecord old = cursor.Path.Leaf[cursor.Path.IndexAt(0) + i];
                Spend(WorkOfKeptByte * old.LengthWithKey);
                Note(collection, -1, -CollectionHead.BytesOfItem(old.Key.Length, old.ValueLength));
            }

            undo.KeepRange(in cursor.Path, range);
            table.RemoveRange(ref cursor.Path, range, mayReturn: true);
        }

        CheckEntrySize();
        return !IsRefused;
    }

    /// <inheritdoc/>
    /// <remarks>The undo log also gets the items that stay. A removal from a huge collection must not fail for their memory.</remarks>
    internal override bool MayThin(Collection collection) => collection.Bytes <= MaxGroupBytes / 2;

    /// <inheritdoc/>
    internal override void ThinItems(Collection collection, ReadOnlySpan<byte> first, int count, ReadOnlySpan<byte> bitmap)
    {
        Spend(WorkOfChange + (count * WorkOfLeafItem));
        if (!TryChange(collection)) return;
        var effect = new KeyEffect(EffectKind.ThinItems, first) { Slot = collection.Slot, Count = count, Value = bitmap };
        Write(effect);
        (int items, long bytes) = ItemThinning.Run(table, effect, undo);
        Spend(WorkOfKeptByte * Math.Min(bytes, (long)items * BlockRecord.InlineBytesMax));
        Note(collection, -items, -bytes);
        changes += count - 1;
        CheckEntrySize();
    }

    /// <inheritdoc/>
    internal override bool TryDropItems(Collection collection, long copiedBytes)
    {
        long capacity = (MaxEntryBytes - EntryBytes) / 8;
        if (!WriteLimits.IsDiskLow) capacity = Math.Max(capacity, MaxGroupBytes - bytesOfParts - MaxEntryBytes);
        if (copiedBytes > capacity || !TryChange(collection)) return false;
        Drop(collection.Slot, collection.Head);
        return true;
    }

    /// <inheritdoc/>
    internal override bool MayRewrite(Collection collection, long items, long bytes)
    {
        if (!CanConvert || items > Limits?.LongTime.TotalSeconds * RewrittenPerSecond) return false;
        if (bytes > Math.Max((MaxEntryBytes - EntryBytes) / 8, (MaxGroupBytes - bytesOfParts) / 4)) return false;
        return growth + (items * GrowthOfRewrite) <= tally.FreeBytesFor(collection.Key.Span);
    }

    /// <summary>A long command defers nothing, because its leaves may leave memory, and the copies would need more of it.</summary>
    private bool TryDefer(int tree, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool? isPushedFirst = null) =>
        !IsLong && Deferred.TryAdd(tree, key, value, isPushedFirst);

    /// <summary>Writes and counts the effect that sets an item.</summary>
    private void WriteItem(Collection collection, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, BlockRecord? old)
    {
        Write(new KeyEffect(EffectKind.PutItem, key) { Slot = collection.Slot, Value = value });
        Spend(old is null ? WorkOfChange / 2 : WorkOfKeptByte * old.Value.Length); // a new record costs more than a replaced one
        long added = old is { } replaced ? value.Length - replaced.ValueLength : CollectionHead.BytesOfItem(key.Length, value.Length);
        if (old is { Expires: true }) growth -= DueFields.BytesOf(key.Length);
        Note(collection, old is null ? 1 : 0, added);
        stores = true;
        CheckEntrySize();
    }

    private Collection? Create(int slot, ReadOnlyMemory<byte> key, ValueKind kind, ulong due)
    {
        DropItemsOf(slot, key);
        RemoveAtOnce(slot, key);
        return IsRefused ? null : open.GetOrAdd(key) = new Collection(this, table, slot, key, kind, head: default) { Due = due };
    }

    private void Note(Collection collection, int items, long bytes)
    {
        (collection.Items, collection.Bytes) = (collection.Items + items, collection.Bytes + bytes);
        (growth, changes) = (growth + bytes, changes + 1);
    }

    /// <summary>Removes a key's record, also an expired one. The command goes on with items, which a deferred change would move.</summary>
    private void RemoveAtOnce(int slot, ReadOnlyMemory<byte> key)
    {
        if (table.Blocks.TryFind(slot, key.Span, out _) && TryChange(slot, key, 0)) table.Remove(slot, key.Span);
    }

    private void DropItemsOf(int slot, ReadOnlyMemory<byte> key)
    {
        Close(key);
        if (!table.Blocks.IsEmpty(Trees.ItemsOf(slot)) && table.Blocks.TryFind(slot, key.Span, out BlockRecord record)) Drop(slot, record);
    }

    /// <summary>Lets apply drop the items of a head. They stay in the table until then, so no command reuses their id.</summary>
    private void Drop(int slot, BlockRecord record)
    {
        if (record.IsHead && !IsRefused) Drop(slot, record.Head);
    }

    private void Drop(int slot, in CollectionHead head)
    {
        if (head.IsCompact) return;
        int atOnce = (int)Math.Min(head.Items, KeyValueStore.DroppedAtOnce);
        Spend(atOnce * (WorkOfChange / 4));
        (growth, changes) = (growth - head.Bytes, changes + atOnce);
        Span<byte> prefix = ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        Write(new KeyEffect(EffectKind.DropItems, prefix) { Slot = slot });
    }

    /// <summary>Brings the record of a key up to date with its collection.</summary>
    [SkipLocalsInit]
    private void Save(Collection collection, bool endsCommand = false)
    {
        if (!collection.IsUnsaved) return;
        collection.IsUnsaved = false;
        FieldDues dues = collection.MayExpire ? table.DueFields.DuesOf(collection.Tree, collection.Head) : default;
        CompactItems? compact = collection.Compact;
        ReadOnlySpan<byte> head = compact is not null
            ? compact.Bytes
            : collection.Head.Write(collection.State, dues, stackalloc byte[CollectionHead.MaxBytes]);
        if (collection.Exists && !CollectionHead.IsOne(head)) Refuse(CommandEnd.Failed); // a fault of the command must not reach the log
        ushort flags = collection.Exists ? BlockRecord.HeadFlag : BlockRecord.AbsentFlag;
        var record = new RecordDraft(collection.Key.Span, flags, KeyVersion.Pending, head, collection.Due);
        TryStore(collection.Slot, collection.Key, record, compact, endsCommand: endsCommand);
    }

    private void Close(ReadOnlyMemory<byte> key)
    {
        if (open.Count == 0 || open.Find(key) is not { } collection) return;
        open.GetOrAdd(key) = null;
        Save(collection);
        collection.IsClosed = true;
    }

    private void CloseAll(bool endsCommand = false)
    {
        foreach ((_, Collection? collection) in open.Entries)
            if (collection is not null) Save(collection, endsCommand);

        open.Clear();
    }
}
