using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Gache.Store.Idempotency;
using Gache.Store.Items;
using Gache.Store.Migration;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store;

/// <summary>Expiry of keys and of stored answers.</summary>
public sealed partial class KeyValueStore
{
    // The most records that one entry deletes: beside a command, and when it only sets the time. A thousand take about a millisecond, so a million records that expire
    // together never hold up other commands.
    private const int DeletedBesideACommand = 8;
    private const int DeletedByATime = 1_024;

    private readonly SlotClocks clocks = new();
    private readonly RunningClocks running = new();
    private readonly DueSlots due = new();
    private readonly DueSlots dates = new(); // by their first date, while that has not passed
    private long scheduledVersion; // the version of the expiry times at the last scheduling
    private Moment foundExpiry = Moment.Never; // the earliest time and date at which a key expires that was found

    /// <summary>The store time at which the next record expires, in milliseconds, or <see cref="ulong.MaxValue"/> if none does.</summary>
    /// <remarks>The items of a removed collection are due at once, and so are flushed keys.</remarks>
    public ulong NextDueMilliseconds => sweeping.Count > 0 || HasFlushedKeys ? 0 : Math.Min(due.NextAt, dueFields.NextAt);

    /// <summary>True while items of removed collections still take memory.</summary>
    public bool HasDroppedItems => sweeping.Count > 0;

    /// <summary>True if these items should go quickly. Not beside a snapshot, a backup or a move, which must note each one.</summary>
    public bool HurriesDroppedItems => HasDroppedItems && !table.IsCaptured && !IsExportFarBehind;

    /// <summary>True if records wait for their deletion, so that a leader should propose the next time entry at once.</summary>
    public bool IsBehind => due.NextAt <= time.Applied || (hasFieldsLeft && HasExpired) || HurriesDroppedItems || HasFlushedKeys;

    /// <summary>
    /// The next date at which a key expires, in milliseconds since 1970, or <see cref="ulong.MaxValue"/> if there is none.
    /// </summary>
    /// <remarks>While fields with a passed date wait for their deletion, the next date in their slot is not known.</remarks>
    public ulong NextDate => dueFields.NextAt == 0 ? clocks.PassedDate : dates.NextAt;

    /// <summary>The time for which the store time has stood still. Another thread may read it.</summary>
    public ShardDowntime Downtime => running.Downtime;

    /// <summary>The time of scripts.</summary>
    public ScriptClock ScriptClock { get; } = new();

    /// <inheritdoc cref="UnfinishedImports"/>
    public UnfinishedImports Imports => table.Reserved.Imports;

    /// <summary>True if a key or a field expires at a date.</summary>
    public bool HasDates => table.Dues.Has(DueKind.Date);

    /// <summary>
    /// Keys that expire up to this date are gone. It is forgotten when they are deleted, so a wrong clock does no lasting harm.
    /// </summary>
    internal ulong PassedDate => HasExpired ? clocks.PassedDate : 0;

    /// <summary>True if expired records are not deleted yet.</summary>
    private bool HasExpired => Math.Min(due.NextAt, dueFields.NextAt) <= time.Applied;

    /// <summary>True if expired or flushed keys are not deleted yet.</summary>
    private bool HasHiddenKeys => HasExpired || HasFlushedKeys;

    /// <summary>Forgets the keys that were found so far. Call this before a read, and <see cref="HasFoundOverdue"/> after it.</summary>
    public void BeginRead() => foundExpiry = Moment.Never;

    /// <summary>Returns true if the read has found a key whose time is over, although no applied entry says so yet.</summary>
    /// <param name="now">Returns the present. Called only if a key expires.</param>
    public bool HasFoundOverdue(Func<Moment> now) => foundExpiry != Moment.Never && now() is var present
        && (foundExpiry.StoreTime <= present.StoreTime || foundExpiry.Date <= present.Date);

    /// <summary>Notes for <see cref="HasFoundOverdue"/> that a read is true only until an expiry time; 0 for never.</summary>
    internal void NoteFound(int slot, ulong dueAt)
    {
        if (dueAt == 0) return;
        foundExpiry = Dates.Is(dueAt)
            ? foundExpiry with { Date = Math.Min(foundExpiry.Date, Dates.Decode(dueAt)) }
            : foundExpiry with { StoreTime = Math.Min(foundExpiry.StoreTime, StoreTimeOf(slot, dueAt)) };
    }

    private void NoteFound(int slot, FirstDues dues)
    {
        foreach (DueKind kind in DueKinds.All) NoteFound(slot, dues.Get(kind));
    }

    /// <summary>Returns the store time at which a TTL of either kind ends.</summary>
    private ulong StoreTimeOf(int slot, ulong dueAt) => DueKinds.Of(dueAt) == DueKind.Running
        ? running.StoreTimeOf(slot, dueAt - DueKind.Running.Origin())
        : clocks.ShardTimeOf(slot, dueAt);

    /// <summary>Returns the store time at which the first TTL in a tree of <see cref="DueKeys"/> ends; null if there is none.</summary>
    private ulong? FirstTtlOf(int tree, int slot) => Earlier(
        table.Dues.FirstDueOf(tree, DueKind.Pausing) is { } pausing ? StoreTimeOf(slot, pausing) : null,
        table.Dues.FirstDueOf(tree, DueKind.Running) is { } runs ? StoreTimeOf(slot, runs) : null);

    private static ulong? Earlier(ulong? one, ulong? other) => one is null || other < one ? other : one;

    /// <summary>Returns the expiry time of a TTL in milliseconds, which begins at a moment or with the applied entry.</summary>
    internal ulong DueAfter(int slot, ulong ttl, bool runs, Moment now = default) => runs && ttl <= DueKinds.MaxRunningTtl
        ? PassedIn(slot, now).LastOf(DueKind.Running) + ttl
        : DueKinds.EncodePausing(SlotTime(slot, now) + ttl);

    /// <summary>Returns the milliseconds until an expiry time, or 0 if it has come.</summary>
    internal ulong Remaining(int slot, ulong dueAt, Moment now)
    {
        ulong present = PassedIn(slot, now).LastOf(DueKinds.Of(dueAt));
        if (dueAt <= present) return 0;
        if (!Dates.Is(dueAt)) return dueAt - present;
        ulong date = Dates.DecodeGiven(dueAt);
        return date > now.RealDate ? date - now.RealDate : 1; // an import holds it
    }

    /// <summary>Returns a slot's time at a moment, in milliseconds.</summary>
    internal ulong SlotTime(int slot, Moment now) => clocks.TimeOf(slot, Math.Max(now.StoreTime, time.Applied));

    /// <summary>Returns a slot's time after the applied entries, in milliseconds. Once the slot is handed over, its time stands still.</summary>
    /// <param name="slot">0 to 16,383.</param>
    public ulong SlotTime(int slot) => clocks.TimeOf(slot, time.Applied);

    /// <summary>Returns a slot's time with its downtime, in milliseconds: 0 if it has no TTL that runs, and otherwise at least 1.</summary>
    /// <param name="slot">0 to 16,383.</param>
    /// <param name="storeTime">The present, if that is later than the applied entries.</param>
    public ulong RunningTime(int slot, ulong storeTime = 0) =>
        FirstIn(slot, DueKind.Running) is null ? 0 : Math.Max(1, running.TimeOf(slot, Math.Max(storeTime, time.Applied)));

    /// <summary>Returns the first expiry time of a kind among the keys and fields of a slot; null if there is none.</summary>
    private ulong? FirstIn(int slot, DueKind kind) =>
        Earlier(table.Dues.FirstDueOf(slot, kind), table.Dues.FirstDueOf(DueKeys.HashesOf(slot), kind));

    /// <summary>
    /// Estimates the time that a slot had at its source, from its records. Only the source knew it. The estimate is rather too early: then records live
    /// too long, and none is lost.
    /// </summary>
    private ulong EstimateTime(int slot, DueKind kind)
    {
        if (kind == DueKind.Pausing && table.Blocks.TryLast(Trees.IdempotencyOf(slot), out BlockRecord newest))
            return IdempotencyRecord.StartOf(IdempotencyRecord.WindowIn(newest.Key));
        ulong own = kind == DueKind.Pausing ? SlotTime(slot) : RunningTime(slot);
        ulong first = FirstIn(slot, kind) - kind.Origin() ?? ulong.MaxValue;
        return first <= own ? first - Math.Min(first, IdempotencyRecord.KeptMilliseconds) : own;
    }

    /// <summary>Deletes expired records, the earliest first. The next entry continues with those that are left; readers do not see them any more.</summary>
    private void DeleteWhatIsOver(int most)
    {
        if (sweeping.Count > 0) Sweep(most); // with a limit of its own, so that a huge collection delays no expiry
        while (most > 0 && due.NextAt <= time.Applied)
        {
            int slot = due.NextSlot;
            table.ReadRootsAhead(slot); // nobody has used it lately, and the waits for its trees overlap
            most -= ExpireKeys(slot, most);
            if (most > 0) most -= ForgetAnswers(slot, most);
            Schedule(slot);
        }
    }

    /// <summary>
    /// Schedules the next expiry in a slot. Only the shard that serves a slot deletes its records: a slot that is being moved must stay as it was handed over.
    /// </summary>
    private void Schedule(int slot)
    {
        ulong? next = null, date = null;
        bool mayDelete = ownership.IsServed(slot) && !clocks.StandsStill(slot);
        if (mayDelete && table.HasDroppedItems(slot)) sweeping.Add(slot);
        else if (sweeping.Count > 0) sweeping.Remove(slot);
        if (mayDelete)
        {
            if (TryFirstWindow(Trees.IdempotencyOf(slot), out uint window))
                next = clocks.ShardTimeOf(slot, IdempotencyRecord.EndOf(window));
            next = Earlier(next, FirstTtlOf(slot, slot));
            if (table.Dues.FirstDueOf(slot, DueKind.Date) is { } dated) date = Dates.Decode(dated);
        }

        bool hasPassed = date <= clocks.PassedDate;
        due.Set(slot, hasPassed ? 0 : next);
        if (hasPassed) date = null;
        if (table.DueFields.WasUsed && ScheduleFields(slot, mayDelete) is { } ofField) date = Math.Min(date ?? ofField, ofField);
        if (date is not null || dates.NextAt != ulong.MaxValue) dates.Set(slot, date);
    }

    /// <summary>Ends all keys that expire up to a date, at once. They are deleted in slices, like all expired keys.</summary>
    private void PassDate(ulong date)
    {
        if (clocks.PassedDate == 0 && dates.NextAt > date) return;
        clocks.PassedDate = Math.Max(clocks.PassedDate, date);
        while (dates.NextAt <= date) Schedule(dates.NextSlot);
    }

    private void ScheduleChanged(int slot)
    {
        scheduledVersion = table.Dues.Version;
        Schedule(slot);
    }

    /// <summary>Returns true if a key is flushed or has expired.</summary>
    private bool IsOver(int slot, BlockRecord record) =>
        table.Flushed.Contains(slot, record) || (record.MayExpire && HasPassed(slot, record));

    private bool HasPassed(int slot, BlockRecord record) =>
        IsOver(slot, record.Due) || (record.HasExpiringFields && AreFieldsOver(slot, record));

    [MethodImpl(MethodImplOptions.NoInlining)] // each search would clear its variables
    private bool AreFieldsOver(int slot, BlockRecord record) =>
        FieldDues.Parse(record.Value) is { Exist: true } fields && fields.AreAllOver(PassedIn(slot));

    private bool IsOver(int slot, ulong dueAt) => dueAt != 0 && PassedIn(
        slot, new Moment(time.Applied + (Planted.Is(PlantedFault.ExpiredEarly) ? PlantedEarly : 0), clocks.PassedDate)).Ends(dueAt);

    /// <summary>Returns true if a key is gone for readers. Otherwise notes its expiry for <see cref="HasFoundOverdue"/>.</summary>
    private bool IsHidden(int slot, BlockRecord record) =>
        (record.Expires || record.HasExpiringFields || HasFlushedKeys) && IsOverOrNote(slot, record);

    private bool IsOverOrNote(int slot, BlockRecord record)
    {
        if (IsOver(slot, record)) return true;
        NoteFound(slot, record.Due);
        if (record.HasExpiringFields) NoteFound(slot, FieldDues.Parse(record.Value).Last);
        return false;
    }

    /// <summary>Deletes an expired or flushed key before a command sees it, as if it had been deleted in time.</summary>
    /// <remarks>A hash loses some of its expired fields, so that a condition on its old revision fails.</remarks>
    private void ExpireIfOver(int slot, ReadOnlySpan<byte> key, bool deletesFields = true)
    {
        if (!table.Blocks.TryFind(slot, key, out BlockRecord record) || !(record.MayExpire || HasFlushedKeys)) return;
        PassedTime now = PassedIn(slot);
        if (IsOver(slot, record)) Expire(slot, key, isByFields: !IsOver(slot, record.Due));
        else if (deletesFields && FieldDues.Of(record).IsAnyOver(now)) ExpireFields(slot, key, now, DeletedBesideACommand);
    }

    private int ExpireKeys(int slot, int most)
    {
        int expired = 0;
        foreach (DueKind kind in DueKinds.All) expired += ExpireKeys(slot, kind, most - expired);
        return expired;
    }

    private int ExpireKeys(int slot, DueKind kind, int most)
    {
        if (kind == DueKind.Date && clocks.PassedDate == 0) return 0;
        PassedTime now = PassedIn(slot);
        int expired = 0;
        Span<byte> buffer = stackalloc byte[StoreLimits.MaxKeyBytes];
        for (; expired < most && table.Dues.TryFirst(slot, kind, now, buffer, out Span<byte> key); expired++) Expire(slot, key);
        return expired;
    }

    /// <summary>The keys that this object has removed because they had expired. It is no part of the replicated state.</summary>
    public long ExpiredKeys { get; private set; }

    /// <summary>The part of <see cref="ExpiredKeys"/> of each application. Any thread may read it.</summary>
    public ConcurrentDictionary<Scope, long> ExpiredKeysByApplication { get; } = new(concurrencyLevel: 1, capacity: 1);

    /// <summary>Removes an expired key. Like any removal, this takes a revision of its own.</summary>
    private void Expire(int slot, ReadOnlySpan<byte> key, bool isByFields = false)
    {
        if (HasFlushedKeys && table.Blocks.TryFind(slot, key, out BlockRecord record) && table.Flushed.Contains(slot, record))
        {
            DeleteFlushed(slot, key); // it was gone before its time came
            return;
        }

        DropItemsOf(slot, key);
        table.Remove(slot, key);
        Revision++;
        NoteChange(slot, key, isRemoval: true);
        ExpiredKeys++;
        if (Scope.OfKey(key) is { IsApplication: true } owner)
            ExpiredKeysByApplication[owner] = ExpiredKeysByApplication.GetValueOrDefault(owner) + 1;

        Tell(KeyChangeKind.Expire, slot, key);
        Notify(isByFields ? KeyEvents.Hashes : KeyEvents.Expired, isByFields ? "hexpired"u8 : "expired"u8, slot, key);
        if (isByFields) Notify(KeyEvents.Generic, "del"u8, slot, key);
    }

    private const ulong PlantedEarly = 3_000;

    private ApplyResult ApplyDowntime(in CommandView view)
    {
        var reader = new ByteReader(view.Value);
        (ulong before, running.Downtime) = (running.Downtime.Milliseconds, ShardDowntime.ReadFrom(ref reader));
        Invariant.Holds(reader.IsValid && running.Downtime.Milliseconds >= before, $"entry {AppliedIndex} has no valid downtime");
        bool movesExpiries = running.Downtime.Milliseconds > before && table.Dues.Has(DueKind.Running);
        for (int slot = 0; movesExpiries && slot < Slot.Count; slot++)
        {
            if (HasTimes(slot)) Schedule(slot);
        }

        return new ApplyResult(ApplyStatus.Done, Revision, false);
    }

    /// <summary>Stops the time of a slot that is handed over. Its running time goes on, because an outage may follow.</summary>
    private void StopClock(int slot)
    {
        if (HasTimes(slot)) clocks.Stop(slot, time.Applied);
    }

    /// <summary>Lets the clocks of a slot run from these times.</summary>
    private void StartClocks(int slot, ulong slotTime, ulong runningTime)
    {
        if (HasTimes(slot)) clocks.Start(slot, slotTime, time.Applied);
        if (RunningTime(slot) != 0) running.Start(slot, runningTime, time.Applied);
        else running.Forget(slot);
    }

    private void ScheduleAll()
    {
        due.Clear();
        dueFields.Clear();
        dates.Clear();
        sweeping.Clear();
        for (int slot = 0; slot < Slot.Count; slot++) FollowOwner(slot);
    }

    /// <summary>Updates all that is derived only for served slots. Call this after a slot may have come or gone.</summary>
    private void FollowOwner(int slot)
    {
        FollowTombstone(slot);
        Schedule(slot);
    }

    /// <summary>Returns true if the slot has records that expire. Only then does the slot need a time of its own.</summary>
    private bool HasTimes(int slot) =>
        !table.Blocks.IsEmpty(Trees.IdempotencyOf(slot)) || table.Dues.AreThereIn(slot) || table.Dues.AreThereIn(DueKeys.HashesOf(slot));
}
