using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Backups;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Items;
using Gache.Store.Memory;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Store.Time;
using Gache.Store.WriteLimits;

namespace Gache.Store.Effects;

/// <summary>Runs commands on a store, notes their effects, and takes every change back. DESIGN.md says why.</summary>
/// <remarks>Nobody else may use the store between <see cref="Begin"/> and <see cref="End"/>.</remarks>
/// <param name="store">The store.</param>
/// <param name="maxEntryBytes">The size of the largest entry that the log takes.</param>
public sealed partial class Rehearsal(KeyValueStore store, int maxEntryBytes) : AppliedKeys(store)
{
    /// <summary>A larger reply would burden the log, so a failover loses it. A receipt gets only what the effects leave.</summary>
    private const int MaxReceiptBytes = (2 << 20) + (512 << 10); // one client's replies, behind those of others in its request

    /// <summary>Edits and splices cost apply much work for few bytes. A batch of them must still fit into a step.</summary>
    private const int EnoughChanges = 16_384;

    private const int EnoughBytes = 4 << 20;
    private const int KeptBytes = 64 * 1024;
    private const int KeptEffectsBytes = 1 << 20;
    private const int KeptKeys = 64;

    /// <summary>The work of a change: it is made, undone, and made again by apply.</summary>
    private const int WorkOfChange = 4_096;

    private readonly SlotTable table = store.Table;
    private readonly UndoLog undo = new(store.Table, store.Ledger);
    private readonly CostTally tally = new(store);
    private readonly ByteWriter effects = new();
    private readonly ByteWriter receipts = new();
    private readonly NamedValues namedValues = new();
    private readonly ByteWriter encodedSplice = new();
    private readonly ByteWriter messages = new(); // of the present command
    private readonly KeyMap<ChangedKey> changed = new(); // by the present command
    private DeferredKeys? deferredKeys;
    private SnapshotCapture? capture;
    private SlotsCapture[] backups = [];
    private (int Undo, int Effects, int Changes) before; // the present command
    private int changes; // the records that apply will change
    private long growth; // of the state, by the present command
    private bool stores;
    private ulong? droppedIndex; // by the present command
    private int reservedBytes;
    private long writtenBytes; // of the values that the present command has stored, and not replaced
    private bool hasPadding; // a value of the present command may end with spare zeros
    private bool hasMetExpired; // the present command
    private bool needsEntry; // even without effects

    /// <summary>The limits of memory, disk space and indexes.</summary>
    public BatchLimits WriteLimits { get => tally.Limits; set => tally.Limits = value; }

    /// <summary>The credit of the present command's connection. Set it after <see cref="BeginCommand"/>.</summary>
    public WorkerCredit? Credit { get; set; }

    /// <summary>True if a limit is near, or there are quotas, so that commands need their <see cref="Credit"/>.</summary>
    public bool UsesCredit => tally.IsOn;

    /// <summary>The argument for <see cref="WorkerCredit.Note"/>, if the last command was not refused.</summary>
    public CreditChange CreditChange { get => field with { Pops = tally.Pops }; private set; }

    /// <summary>The net growth of the records by the commands since <see cref="Begin"/>, in bytes.</summary>
    public long GrowthBytes => tally.BatchBytes;

    /// <summary>The bytes by which the commands since <see cref="Begin"/> have grown indexed keys.</summary>
    public long IndexedGrowthBytes { get; private set; }

    /// <summary>True if the last command got <see cref="CommandEnd.EntryFull"/> because it must wait for the indexes.</summary>
    public bool WaitsForIndexes { get; private set; }

    /// <summary>True if a command since <see cref="Begin"/> has published a message.</summary>
    public bool HasMessages { get; private set; }

    /// <summary>The number of commands that have changed keys or published, since the object was created.</summary>
    public long ChangingCommands { get; private set; }

    /// <summary>
    /// The number of commands whose reply is true only if the rehearsal's entry is committed, since the object was created. Any other
    /// command has seen only the applied state.
    /// </summary>
    public long DependentCommands { get; private set; }

    /// <summary>The number of commands that have reached keys of several slots, since the object was created.</summary>
    public long CommandsAcrossSlots { get; private set; }

    /// <summary>The size of the largest entry that a rehearsal makes.</summary>
    public int MaxEntryBytes => maxEntryBytes;

    /// <summary>The most bytes that <see cref="AddReceipt"/> takes now.</summary>
    public int ReceiptCapacity => Math.Min(MaxReceiptBytes, MaxEntryBytes - EntryBytes - EffectsEntry.ReceiptHeadBytes);

    /// <inheritdoc/>
    public override bool IsFull =>
        base.IsFull || parts.Count > 0 || changes >= EnoughChanges || EntryBytes >= Math.Min(EnoughBytes, MaxEntryBytes / 2);

    /// <summary>True if the present command may leave its key's record as it is.</summary>
    /// <remarks>Limits and quotas count the table, notifications read it, and a leaf on disk would be needed later.</remarks>
    private bool MayDefer => !OnlyKey.IsEmpty && !IsLong && !IsRefused && !tally.IsOn && Events == KeyEvents.None && !Store.Pager.IsInUse;

    private int EntryBytes => EffectsEntry.EmptyBytes + receipts.Length + effects.Length;

    /// <inheritdoc/>
    public override void Begin(Moment now)
    {
        base.Begin(now with { Date = Math.Max(now.Date, Store.PassedDate) });
        (capture, table.Capture) = (table.Capture, null); // a running snapshot must see none of these changes
        (backups, table.Backups) = (table.Backups, []);
        unsettled.Clear();
        unsettledSlots.Clear();
        Events = Store.Events;
        ForgetChangedSlots();
        (followsTimeEntry, needsEntry, IndexedGrowthBytes, tally.BatchBytes) = (false, false, 0, 0);
        (table.IsRehearsing, reservedBytes, changes, HasMessages, Found) = (true, 0, 0, false, null);
        Store.Pager.Clock.HoldsLeaves = !IsLong;
    }

    /// <summary>Keeps space in the entry for a receipt of this many bytes, until the next call.</summary>
    public void ReserveReceipt(int bytes)
    {
        reservedBytes = bytes == 0 ? 0 : EffectsEntry.ReceiptHeadBytes + bytes;
        Found = bytes > 0 ? namedValues : null;
        Found?.BeginRequest();
    }

    /// <summary>Adds the outcome of a forwarded request to the entry.</summary>
    /// <param name="id">The request.</param>
    /// <param name="content">At most <see cref="ReceiptCapacity"/> bytes. The entry has them as <see cref="NamedValues"/> says.</param>
    public void AddReceipt(ReceiptId id, ReadOnlySpan<byte> content)
    {
        EffectsEntry.Write(receipts, id, content);
        if (id.Process != ReceiptId.OfDroppedIndex) namedValues.EndRequest(id);
    }

    /// <summary>Notes that the present command is a slice of <c>FT.DROPINDEX DD</c>, so that members log a restore point.</summary>
    /// <param name="scope">The owner of the index. Its id stands above the hash.</param>
    /// <param name="index">A hash of the index's name. It is short, because the high bits of a receipt's number are flags.</param>
    public void NoteDroppedIndex(Scope scope, uint index) => droppedIndex = ((ulong)scope.Application << 32) | index;

    /// <inheritdoc/>
    public override void BeginCommand(int slot, SlotSet? outdated, ReadOnlyMemory<byte> onlyKey = default)
    {
        base.BeginCommand(slot, outdated, onlyKey);
        deferredKeys?.StoreFor(onlyKey.Span); // before the command's own changes, so that its refusal leaves them
        usedCompactBuffers = 0;
        reachedSlots.Clear();
        (hasReachedRange, restsOnChanges, hasMetExpired, WaitsForIndexes) = (false, false, false, false);
        (before, writtenBytes, growth, stores) = ((undo.Count, effects.Length, changes), 0, 0, false);
        (hasPadding, mayFillGroup) = (false, IsLong && EntryBytes == EffectsEntry.EmptyBytes && parts.Count == 0);
        (unloggedBytes, hasCopiedValues, HasRenamedAcrossSlots) = (0, false, false);
        (Credit, CreditChange) = (null, default);
        tally.Begin();
        Deferred.BeginCommand();
    }

    /// <inheritdoc/>
    public override long QuotaOf(int application) => Store.Applications.Find(application)?.MaxBytes ?? 0;

    /// <inheritdoc/>
    public override MoveScope BeginMove() => new(this, growth);

    /// <inheritdoc/>
    public override void NoteMovedItems() => tally.NoteMovedItems();

    /// <inheritdoc/>
    public override void NotePop() => tally.Pops = true;

    /// <inheritdoc/>
    public override void NoteTrim(long items) => tally.NoteTrim(items);

    /// <inheritdoc/>
    public override void NoteRemoval() => tally.NoteRemoval();

    /// <inheritdoc/>
    public override void Put(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry)
    {
        if (Store.NeedsStringRecord(value)) PutStringRecord(key, value, expiry);
        else PutOrdinary(key, value, expiry);
    }

    /// <inheritdoc/>
    public override void PutPacked(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry) => PutOrdinary(key, value, expiry);

    /// <inheritdoc/>
    /// <remarks>It changes only a large value that the present command has stored. See DESIGN.md, "Rehearsals".</remarks>
    public override bool TryPatch(ReadOnlyMemory<byte> key, int offset, ReadOnlySpan<byte> part)
    {
        if (changed.Find(key) is not { Slot: int slot, ValueBytes: int oldLength }) return false;
        if (!TryFind(slot, key, out BlockRecord record)) return false;
        if (!record.IsLarge || record.IsHead || PackedValue.MayResultFrom(record.Value, offset, part)) return false;
        LargeBytes value = record.Large;
        if (!value.HasOneReference) return false; // a copy onto the key itself shares the bytes with the old record
        int length = Math.Max(oldLength, offset + part.Length);
        if (!TryChange(slot, key, length, copiedBytes: length > value.Length ? length : part.Length)) return false;
        if (length > value.Length)
        {
            value = LargeBytes.Allocate(slot, key.Span, Math.Min(length + (length / 16), StoreLimits.MaxStoredBytes), Store.Ledger);
            record.Value.CopyTo(value.Bytes);
            value.Bytes[oldLength..].Clear();
            table.Set(slot, key.Span, record.Revision, value, record.Due);
            hasPadding = true;
        }

        part.CopyTo(value.Bytes[offset..]);
        return true;
    }

    /// <inheritdoc/>
    public override StoredKey Find(ReadOnlyMemory<byte> key)
    {
        if (hasPadding) return FindWithoutPadding(key);
        return base.Find(key);
    }

    /// <inheritdoc/>
    public override bool TryFindValue(ReadOnlyMemory<byte> key, out ReadOnlySpan<byte> value, out bool hasHead)
    {
        bool exists = base.TryFindValue(key, out value, out hasHead);
        if (hasPadding && changed.Find(key).ValueBytes is { } length && length < value.Length) value = value[..length];
        return exists;
    }

    /// <inheritdoc/>
    [SkipLocalsInit]
    public override void SetExpiry(ReadOnlyMemory<byte> key, Expiry expiry)
    {
        if (!TryReach(key, out int slot) || !TryFind(slot, key, out BlockRecord old)) return;
        ulong due = DueOf(slot, key, expiry);
        Close(key); // the search has saved its collection, so the record stays
        int? deferredOld = MayDefer
            ? Defer(slot, new(key.Span, (ushort)(old.Flags & BlockRecord.HeadFlag), old.Revision, old.Tail, due), found: old)
            : null;
        if (TryChange(slot, key, valueBytes: null, deferredOld: deferredOld) && deferredOld is null) table.SetDue(slot, key.Span, due);
    }

    /// <inheritdoc/>
    [SkipLocalsInit]
    public override bool Remove(ReadOnlyMemory<byte> key)
    {
        if (!TryReach(key, out int slot) || !TryFind(slot, key, out _)) return false;
        tally.NoteRemoval();
        DropItemsOf(slot, key);
        return TryStore(slot, key, new(key.Span, BlockRecord.AbsentFlag, KeyVersion.Pending, tail: default));
    }

    /// <inheritdoc/>
    public override CommandEnd EndCommand(out bool hasChanged)
    {
        try
        {
            using PagerMode refusing = RefuseColdData();
            CloseAll(endsCommand: true);
        }
        catch (ColdDataException cold)
        {
            Refuse(cold);
            open.Clear();
        }

        if (Verdict == CommandEnd.Done) WriteEffects();
        deferredKeys?.EndCommand(IsRefused);
        if (Verdict != CommandEnd.Done)
        {
            if (mayFillGroup) DropParts();
            effects.Truncate(before.Effects);
            Deferred.BeginUndo();
            UndoTo(before.Undo, willBeApplied: false);
            Deferred.EndUndo();
            changes = before.Changes;
        }
        else if (replacedTombstones.Count == 0) undo.DropRepeats(); // tombstones refer to positions in that log

        HasMessages |= messages.Length > 0 && !IsRefused;
        messages.ClearAndTrim(KeptBytes);
        changed.Clear();
        existedAtLastEvent = null;
        hasChanged = effects.Length > before.Effects || (mayFillGroup && parts.Count > 0);
        if (droppedIndex is { } index && hasChanged && ReceiptCapacity >= reservedBytes)
            AddReceipt(new ReceiptId(ReceiptId.OfDroppedIndex, index), []);

        droppedIndex = null;
        EndFlushes();
        if (hasChanged)
        {
            ChangingCommands++;
            NoteReachedAsChanged();
        }

        // Reads use the time of the last applied entry. Without an entry they would show a key again that a command took for expired.
        // A reply that rests on earlier changes is true only if those are committed, which an entry after them proves.
        if (hasChanged || hasMetExpired || (restsOnChanges && Verdict != CommandEnd.EntryFull))
        {
            DependentCommands++;
            needsEntry = true;
        }

        if (SpansSlots && Verdict == CommandEnd.Done) CommandsAcrossSlots++;
        return base.EndCommand(out _);
    }

    /// <summary>Takes all changes back.</summary>
    /// <returns>The entries that must be proposed before any other: none, one, or a group.</returns>
    public byte[][] End()
    {
        deferredKeys?.Clear();
        namedValues.Replace(receipts, table.Blocks);
        Deferred.Clear();
        UndoTo(0, willBeApplied: true);
        (table.Capture, capture, table.Backups, backups) = (capture, null, backups, []);
        table.IsRehearsing = Store.Pager.Clock.HoldsLeaves = false;
        table.Removed.EndRehearsal();
        Invariant.Holds(table.RehearsedChecksum == 0, "a rehearsal has not taken all of its changes back");
        byte[][] entries = needsEntry || effects.Length > 0 || parts.Count > 0 ? EncodeEntries() : [];
        effects.ClearAndTrim(2 * EnoughBytes); // a new buffer for each batch of large values would cause full collections
        receipts.ClearAndTrim(KeptBytes);
        return entries;
    }

    /// <summary>Frees the buffer that batches of large values have left. Call this now and then, between two rehearsals.</summary>
    public void Trim() => effects.ClearAndTrim(KeptEffectsBytes);

    /// <summary>Ends a <see cref="MoveScope"/>.</summary>
    internal void EndMove(long growthBefore) => tally.NoteMove(growth - growthBefore);

    /// <inheritdoc/>
    private protected override bool TryFind(int slot, ReadOnlyMemory<byte> key, out BlockRecord record)
    {
        if (open.Count > 0 && open.Find(key) is { } collection) Save(collection);
        if (!table.Blocks.TryFind(slot, key.Span, out record) || table.Flushed.Contains(slot, record)) return false;
        Store.Reads?.Note(key.Span, Store.Revision);
        if (record.IsLarge) Found?.Note(slot, record);
        bool isOver = record.Expires && Store.Remaining(slot, record.Due, Now) == 0;
        if (record.HasExpiringFields && !isOver) isOver = MeetFields(slot, FieldDues.Of(record));
        hasMetExpired |= isOver;
        return !isOver;
    }

    [MethodImpl(MethodImplOptions.NoInlining)] // each search would clear its copies
    private StoredKey FindWithoutPadding(ReadOnlyMemory<byte> key)
    {
        StoredKey found = base.Find(key);
        return changed.Find(key).ValueBytes is { } length && length < found.Bytes.Length ? found.Shortened(length) : found;
    }

    private static int SizeOf(BlockRecord record) => record.Length + record.OutsideBytes;

    /// <summary>Returns true if a key is flushed, or has expired by the time of the rehearsal.</summary>
    private bool IsOver(int slot, BlockRecord record) =>
        table.Flushed.Contains(slot, record) || PassedIn(slot).Ends(record.Due) || FieldDues.Of(record).AreAllOver(PassedIn(slot));

    private KeySize CountedSizeOf(int slot, BlockRecord old)
    {
        KeySize size = tally.CountedSizeOf(old);
        return size.Bytes > 0 && IsOver(slot, old) ? size.AsHidden() : size;
    }

    private ulong DueOf(int slot, ReadOnlyMemory<byte> key, Expiry expiry) => expiry.Kind switch
    {
        ExpiryKind.Keep => TryFind(slot, key, out BlockRecord present) ? present.Due : 0,
        ExpiryKind.After =>
            Store.DueAfter(slot, expiry.Milliseconds, runs: !expiry.Pauses && Store.FeatureLevel >= FeatureGates.RunningTtls, Now),
        ExpiryKind.AtDate => HoldsDates ? Dates.EncodeHeld(expiry.Milliseconds) : Dates.Encode(expiry.Milliseconds),
        _ => 0,
    };

    /// <summary>Stores a value without a head. Its bytes say whether it is a string, a hash or a list.</summary>
    [SkipLocalsInit]
    private void PutOrdinary(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry)
    {
        if (!TryReach(key, out int slot)) return;
        bool keepsExpiry = expiry.Kind == ExpiryKind.Keep, keepsRevision = Planted.Is(PlantedFault.RehearsedRevisionKept);
        bool isPacked = PackedValue.HasMagic(value); // strings are seldom alike, so they get no splice
        BlockRecord? old = (keepsExpiry || isPacked || keepsRevision) && TryFind(slot, key, out BlockRecord found) ? found : null;
        ulong due = keepsExpiry ? old?.Due ?? 0 : DueOf(slot, key, expiry);
        ulong revision = keepsRevision ? old?.Revision ?? KeyVersion.Pending : KeyVersion.Pending;
        DropItemsOf(slot, key);
        ValueSplice? splice = isPacked && old is { IsHead: false } packed ? SpliceOf(key, packed, value) : null;
        TryStore(slot, key, new(key.Span, flags: 0, revision, value, due), splice: splice, found: old);
    }

    /// <summary>Gives a key its record, or removes it for an absent one. Returns false if the command is refused.</summary>
    /// <param name="slot">The slot of the key.</param>
    /// <param name="key">The key.</param>
    /// <param name="record">The record. Its tail is the value, which may be large.</param>
    /// <param name="edited">See <see cref="ChangedKey.Edited"/>.</param>
    /// <param name="splice">See <see cref="ChangedKey.Splice"/>.</param>
    /// <param name="endsCommand">True if the command holds no bytes of the store any more.</param>
    /// <param name="found">The key's present record, if the caller has it.</param>
    [SkipLocalsInit]
    private bool TryStore(
        int slot, ReadOnlyMemory<byte> key, scoped in RecordDraft record, CompactItems? edited = null, ValueSplice? splice = null,
        bool endsCommand = false, BlockRecord? found = null)
    {
        int? deferredOld = MayDefer ? Defer(slot, record, endsCommand, found) : null;
        if (!TryChange(slot, key, record.Tail.Length, copiedBytes: null, edited, splice, deferredOld)) return false;
        if (deferredOld is null) table.Store(slot, record);
        return true;
    }

    /// <summary>Defers a record if it can. Returns the size of the old record then, and otherwise null.</summary>
    /// <remarks>
    /// A receipt may name a large value. A command may go on reading the items of an old head, and a late change would move them.
    /// </remarks>
    private int? Defer(int slot, scoped in RecordDraft record, bool endsCommand = false, BlockRecord? found = null)
    {
        if ((deferredKeys ??= new(table, undo, CatchUp)).FindPlace(slot, record) is not { } place) return null;
        BlockRecord old = found.GetValueOrDefault();
        bool exists = found is not null || table.Blocks.TryFind(slot, record.Key, out old);
        if (exists && (old.IsLarge || (old.IsHead && !endsCommand && !CollectionHead.IsCompactIn(old.Tail)))) return null;
        deferredKeys.Add(place, slot, record);
        return exists ? SizeOf(old) : 0;
    }

    private void PutStringRecord(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry)
    {
        if (!TryReach(key, out int slot)) return;
        ulong due = DueOf(slot, key, expiry);
        DropItemsOf(slot, key);
        if (TryChange(slot, key, StringRecord.HeadBytes + value.Length))
            table.SetStringRecord(slot, key.Span, KeyVersion.Pending, value, due);
    }

    /// <summary>Returns the splice from a key's present value to a packed one.</summary>
    /// <remarks>The old value must not have expired, because apply would delete it first.</remarks>
    private ValueSplice? SpliceOf(ReadOnlyMemory<byte> key, BlockRecord old, ReadOnlySpan<byte> value)
    {
        bool isLarge = Math.Max(old.ValueLength, value.Length) > BlockRecord.InlineBytesMax;
        return isLarge && Store.NeedsWholeValues(key.Span) ? null : ValueSplice.Between(old.Value, value);
    }

    /// <summary>Keeps the old record if the command changes it for the first time. Returns false if the command is refused.</summary>
    /// <remarks>
    /// The length of the new value is null if only the expiry changes. The last length of each key is kept.
    /// A deferred change keeps no record yet, and gives the size of the old one.
    /// </remarks>
    private bool TryChange(
        int slot, ReadOnlyMemory<byte> key, int? valueBytes, int? copiedBytes = null, CompactItems? edited = null,
        ValueSplice? splice = null, int? deferredOld = null)
    {
        Spend(WorkOfChange + (2L * (copiedBytes ?? valueBytes ?? 0)));
        if (Verdict != CommandEnd.Done) return false;
        if (Events != KeyEvents.None) NoteExistence(slot, key);
        int known = changed.Count;
        ref ChangedKey change = ref changed.GetOrAdd(key);
        if (changed.Count > known)
        {
            change.Slot = slot;
            if (deferredOld is { } oldBytes) change.OldBytes = oldBytes;
            else if (undo.Keep(slot, key.Span) is { } old)
            {
                change.OldBytes = SizeOf(old);
                if (tally.IsOn) change.Old = CountedSizeOf(slot, old);
            }
        }

        if (valueBytes is { } bytes)
        {
            writtenBytes += bytes - (change.ValueBytes ?? 0);
            bool isFirst = change.ValueBytes is null;
            bool isOnlyEdited = isFirst || change.Edited == edited;
            (change.ValueBytes, change.Edited, change.Splice) = (bytes, isOnlyEdited ? edited : null, isFirst ? splice : null);
            (change.Source, change.Kept) = (default, null);
        }

        // The values take memory at once (P10). One more than fits into an entry may be on its way to another key.
        if (!mayFillGroup && writtenBytes > (long)MaxEntryBytes + StoreLimits.MaxStoredBytes) Refuse(CommandEnd.TooLarge);
        return Verdict == CommandEnd.Done;
    }

    private void WriteEffects()
    {
        WriteKeyEffects();
        WriteMessages();
        if (mayFillGroup && EntryBytes + reservedBytes > MaxEntryBytes / 2) EndPart(); // the last entry needs space for the receipt
        if (IsRefused) return;
        if (mayFillGroup || tally.MayRefuse(growth)) Admit();
        else CheckEntrySize();
        if (!IsRefused) tally.BatchBytes += growth;
    }

    /// <summary>Writes one effect for each key that the command changed, however often it did.</summary>
    [SkipLocalsInit]
    private void WriteKeyEffects()
    {
        if (hasCopiedValues) WriteCopiedValues();
        (int passed, int loaded) = (0, 0);
        foreach (ref var entry in changed.Entries)
        {
            // The keys of a long command may have left memory.
            int loadEnd = MayFreeReadData ? Math.Min(changed.Count, ++passed + NamedKeysAhead) : 0;
            while (loaded < loadEnd && TryLoadAhead(changed.Entries[loaded].Key.Span)) loaded++;
            ReadOnlyMemory<byte> key = entry.Key;
            ref readonly ChangedKey change = ref entry.Value;
            if (EntryBytes > MaxEntryBytes || IsRefused) break;
            if (hasPadding && table.Blocks.TryFind(change.Slot, key.Span, out BlockRecord wide) && change.ValueBytes < wide.ValueLength)
                table.Set(change.Slot, key.Span, wide.Revision, wide.Value[..change.ValueBytes.Value], wide.Due);

            growth -= change.OldBytes;
            BlockRecord? deferred = changed.Count == 1 ? deferredKeys?.Present : null; // otherwise the search stores it
            BlockRecord now = deferred.GetValueOrDefault();
            if (deferred is null ? table.Blocks.TryFind(change.Slot, key.Span, out now) : !now.IsAbsent)
            {
                (stores, growth) = (true, growth + SizeOf(now));
                EffectKind kind = change.ValueBytes is null ? EffectKind.SetDue : now.IsHead ? EffectKind.PutHead : EffectKind.Put;
                if (hasCopiedValues && NamesSource(key, change)) continue;
                if (change.Edited is { Edits: { IsEmpty: false } edits })
                {
                    Write(new KeyEffect(EffectKind.EditHead, key.Span) { Due = now.Due, Value = edits });
                    changes += now.Value.Length / BytesOfOneChange; // a few bytes in the log make each replica copy the whole head
                }
                else if (change.Splice is { } splice)
                {
                    Write(new KeyEffect(EffectKind.Splice, key.Span) { Due = now.Due, Value = splice.Encode(now.Value, encodedSplice) });
                    changes += now.Value.Length / BytesOfOneChange;
                }
                else if (change.Kept is { Count: > 0 } kept) WriteKeptRanges(key.Span, now, kept);
                else Write(new KeyEffect(kind, key.Span) { Due = now.Due, Value = kind == EffectKind.SetDue ? default : now.Value });
            }
            else if (change.OldBytes > 0) Write(new KeyEffect(EffectKind.Remove, key.Span));
        }

        changes += changed.Count;
    }

    private void Admit()
    {
        tally.NoteGrowth(growth, isMade: true);
        foreach ((ReadOnlyMemory<byte> key, ChangedKey first) in changedBeforeFlush ?? []) changed.GetOrAdd(key) = first;
        foreach ((ReadOnlyMemory<byte> key, ChangedKey change) in changed.Entries)
        {
            // Far from the limits, the old size was not measured. A key that takes the store there at once counts as new.
            bool exists = table.Blocks.TryFind(change.Slot, key.Span, out BlockRecord record);
            KeySize now = !exists ? default : tally.ComesNear(growth) ? tally.SizeOf(record) : tally.CountedSizeOf(record);
            tally.NoteKey(key.Span, change.Old, now, hasNewValue: change.ValueBytes is not null);
        }

        WriteCost cost = tally.End(stores, Credit) with { FillsEntries = mayFillGroup && growth > MaxEntryBytes };
        CommandEnd end = tally.Present.Decide(cost, IsLong ? null : IndexedGrowthBytes);
        if (end != CommandEnd.Done) tally.NoteEnd(cost, end);
        else if (Credit is not null) CreditChange = tally.ChangeOf(cost, Credit);
        Refuse(end);
        WaitsForIndexes = Verdict == CommandEnd.EntryFull;
        CheckEntrySize();
        if (!IsRefused) IndexedGrowthBytes += Math.Max(0, cost.IndexedBytes ?? 0);
    }

    private void CheckEntrySize()
    {
        bool isAlone = before.Effects == 0 && receipts.Length == 0;
        if (EntryBytes + (mayFillGroup ? 0 : reservedBytes) > MaxEntryBytes) Refuse(isAlone ? CommandEnd.TooLarge : CommandEnd.EntryFull);
    }

    /// <summary>A key that the present command has changed.</summary>
    /// <param name="Slot">Its slot.</param>
    /// <param name="OldBytes">The size of its record before the command; 0 if it had none.</param>
    /// <param name="ValueBytes">The length of its last value; null if only its expiry has changed.</param>
    /// <param name="Edited">Its compact items, if nothing else has changed its value. Their edits then lead to that value.</param>
    /// <param name="Splice">The way from its value before the command to the new one, if the command has stored only one.</param>
    /// <param name="Source">The key that had its last value before the command; empty if the value is no such copy.</param>
    /// <param name="Kept">The rest of its document or string from before the command, if only splices have changed it.</param>
    /// <param name="Old">Its size before the command, if a limit needs it.</param>
    private record struct ChangedKey(
        int Slot, int OldBytes, int? ValueBytes, CompactItems? Edited = null, ValueSplice? Splice = null,
        ReadOnlyMemory<byte> Source = default, List<KeptRange>? Kept = null, KeySize Old = default);
}
