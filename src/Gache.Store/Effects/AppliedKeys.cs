using System.Collections;
using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Items;
using Gache.Store.Links;
using Gache.Store.Migration;
using Gache.Store.Paging;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Effects;

/// <summary>Lets commands read the applied state of a store. Only the store's owner may use it.</summary>
/// <param name="store">The store.</param>
public class AppliedKeys(KeyValueStore store) : Keyspace
{
    /// <summary>The most work of one command (see <see cref="Spend"/>): about 50 ms, so that it causes no election (P10).</summary>
    public const long MaxCommandWork = 128L << 20;

    /// <summary>The most work of a script in the replica's step, and of a read that a follower can take over: about 12 ms.</summary>
    public const long BriefWork = MaxCommandWork / 4;

    /// <summary>The work of a large command where no clock ends it, as in a simulation. It stands for five seconds.</summary>
    private const long MaxUnmeasuredWork = 100 * MaxCommandWork;

    private const long EndlessWork = 1L << 56;

    /// <summary>No further command begins after this much work: about 10 ms.</summary>
    private const long MaxWork = 24L << 20;

    /// <summary>A command that meets cold data after this much work is not tried again in the step: about 3 ms.</summary>
    private const long MaxRepeatedWork = 8L << 20;

    /// <summary>A long script begins again after a guess. That pays from some waits on, and only while little is lost.</summary>
    private const int LeastWaitsBeforeGuess = 4, MostWaitsBeforeGuess = 256;

    private const int MaxLoadedKeys = 1_024;
    private const int MaxGuessedItemsBytes = 2 << 20;
    private protected const int NamedKeysAhead = 128;

    /// <summary>The work of finding a key.</summary>
    private const int WorkOfKey = 2_048;

    /// <summary>The work of passing a slot in a scan.</summary>
    private const int WorkOfSlot = 256;

    private const int WorkOfSlotFlag = 16;

    /// <summary>Time and memory are measured after this much work: some microseconds, if the count is right.</summary>
    private const int WorkBetweenChecks = 32 * 1024;

    private readonly CommandMeter meter = new();
    private readonly List<int> markedSlots = []; // in namedSlots. Clearing all of those would take longer than most commands
    private List<(int Slot, string Prefix)>? newLinks;
    private Scope linkOwner;
    private LinkKind? linking; // of the present command; null if its links are not noted
    private BitArray? namedSlots; // of the present command, if its links are required
    private Queue<ReadOnlyMemory<byte>>? named; // by the present long command, and not read ahead yet
    private GuessedKeys? guessed; // by the present command
    private GuessedKeys? guessedBefore; // by the first run of the present long command
    private long blockingReadsBefore; // the present command
    private bool awaitsValue;
    private bool hasReachedOnlyKey; // the present command
    private long nextCheck;
    private SlotSet? without;
    private long work;
    private long maxWork = MaxCommandWork;
    private long workBefore; // of earlier commands
    private long freesAtBytes = long.MaxValue; // of the pager's LoadedBytes
    private (long Work, long Bytes) coldBefore; // the reads from disk before the series

    /// <inheritdoc/>
    public override ulong Date => ShowsHeldDate ? Shown.Date : Now.RealDate;

    /// <summary>True while an import replays a command. No date of expiry has passed for that command.</summary>
    public bool ShowsHeldDate { get; set; }

    /// <summary>True if the dates that the present command sets do not pass until <see cref="HeldDates"/> releases them.</summary>
    public bool HoldsDates { get; set; }

    /// <summary>True if no further command may begin now, because the store's owner has other work.</summary>
    public virtual bool IsFull => work >= MaxWork || meter.IsFull || store.ColdWork - coldBefore.Work >= KeyValueStore.MaxPackingWork;

    /// <summary>The work of all commands since <see cref="Begin"/>.</summary>
    public long Work => work;

    /// <summary>The measured limits of commands; null if only their work is counted.</summary>
    public CommandLimits? Limits { get; set; }

    /// <summary>Has the clock for the run times of commands.</summary>
    public CatchUpTime CatchUp { get; } = new();

    /// <summary>The revision of the last applied change.</summary>
    public ulong Revision => store.Revision;

    /// <summary>Takes the key of each effect that a command has on a key; null if nobody needs them.</summary>
    public KeyList? Changed { get; set; }

    /// <summary>Is told the slots that commands reach under a follower's lease; null for other reads.</summary>
    public UnappliedChanges? Unapplied { get; set; }

    /// <summary>True if the present command has reached keys of several slots.</summary>
    public bool SpansSlots { get; private set; }

    /// <summary>True if the present command has linked slots for the first time. Call <see cref="NoteLinks"/> after it then.</summary>
    public bool HasNewLinks => newLinks is not null;

    /// <inheritdoc/>
    public override bool HasOpaqueStrings => store.FeatureLevel >= Commands.FeatureGates.OpaqueStrings;

    /// <inheritdoc/>
    public override bool HasOwnCode => store.FeatureLevel >= Commands.FeatureGates.OwnCode;

    /// <inheritdoc/>
    public override long WorkLeft => maxWork - (work - workBefore);

    /// <summary>The read from disk for which the last command got <see cref="CommandEnd.EntryFull"/>; null if there is none.</summary>
    public PageJob? Awaited { get; private set; }

    /// <summary>True if the present request has waited for the disk so often that its command should rather run as a long one.</summary>
    public bool HasWaitedEnough { get; set; }

    /// <summary>True if the caller runs a long command again that <see cref="HasGuessed"/>.</summary>
    public bool RepeatsAfterGuess { get; set; }

    /// <summary>True if a script of the present command may have to guess its keys.</summary>
    public bool MayGuess => store.Pager.IsInUse && (!IsLong || (RepeatsAfterGuess && guessedBefore is null));

    /// <summary>True if a long script waits for one read after another, and has only just begun.</summary>
    public bool IsGuessDue => IsLong && work - workBefore < MaxCommandWork
        && store.Pager.BlockingReads - blockingReadsBefore is >= LeastWaitsBeforeGuess and <= MostWaitsBeforeGuess;

    /// <summary>True if the last command was refused by <see cref="BeginGuess"/>.</summary>
    public bool HasGuessed => guessed is not null;

    /// <summary>True if <see cref="FreeReadData"/> may move records during the present command.</summary>
    internal bool MayFreeReadData => freesAtBytes != long.MaxValue;

    internal Pager Pager => store.Pager;

    /// <summary>Is told the large values that commands find, while their replies may go into a receipt; else null.</summary>
    internal NamedValues? Found { get; private protected set; }

    /// <summary>The slot that chose this shard for the present command.</summary>
    protected int FirstSlot { get; private set; }

    /// <summary>The store.</summary>
    protected KeyValueStore Store => store;

    /// <summary>The moment at which all commands run.</summary>
    public Moment Now { get; private protected set; }

    private Moment Shown => ShowsHeldDate ? new Moment(Now.StoreTime, HoldsDates ? 1 : Now.Date) : Now;

    /// <summary>Begins a series of commands.</summary>
    public virtual void Begin(Moment now)
    {
        (Now, work, nextCheck, guessed) = (now, 0, WorkBetweenChecks, null);
        coldBefore = (store.ColdWork, store.Pager.LoadedBytes);
        meter.Begin();
    }

    /// <inheritdoc cref="KeyValueStore.ExpectCommands"/>
    public void ExpectCommands(ReadOnlySpan<ReadOnlyMemory<byte>> keys, ReadOnlySpan<int> slots) =>
        store.ExpectCommands(keys, slots, mayWrite: this is Rehearsal);

    /// <inheritdoc/>
    public override void Expect(ReadOnlySpan<ReadOnlyMemory<byte>> keys) => store.Expect(keys);

    /// <inheritdoc/>
    public sealed override void ReadAhead(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        named = MayFreeReadData ? new Queue<ReadOnlyMemory<byte>>(keys.Concat(guessedBefore?.All ?? [])) : null;
        for (int i = 0; i < NamedKeysAhead && named is not null; i++) LoadNextNamed();
    }

    /// <inheritdoc/>
    public sealed override void FreeReadData()
    {
        if (store.Pager.LoadedBytes < freesAtBytes) return;
        store.Trim(waits: true);
        store.Pager.IsPassed = true; // until the end of the mode that RefuseColdData has begun
        freesAtBytes = store.Pager.LoadedBytes + WalkAhead.SliceBytes;
    }

    /// <summary>Begins a command. All its changes stay, or none.</summary>
    /// <param name="slot">The slot that chose this shard for the command.</param>
    /// <param name="outdated">Slots that this shard must not serve, although its log says so (P9); null for none.</param>
    /// <param name="onlyKey">The key of that slot if the command uses no other one; else empty. Such a command is cheaper.</param>
    public virtual void BeginCommand(int slot, SlotSet? outdated, ReadOnlyMemory<byte> onlyKey = default)
    {
        (FirstSlot, workBefore, SpansSlots, ShowsHeldDate, hasReachedOnlyKey) = (slot, work, false, false, false);
        (without, linking, HoldsDates, Awaited, named, OnlyKey) = (outdated, null, false, null, null, onlyKey);
        if (guessed is not null || guessedBefore is not null) (guessedBefore, guessed) = (IsLong ? guessed : null, null);
        blockingReadsBefore = store.Pager.BlockingReads;
        maxWork = !IsLong ? MaxCommandWork : Limits is null ? MaxUnmeasuredWork : EndlessWork;
        freesAtBytes = IsLong && store.Pager.IsInUse ? store.Pager.LoadedBytes + WalkAhead.SliceBytes : long.MaxValue;
        Verdict = IsServed(slot) ? CommandEnd.Done : CommandEnd.NotServed;
    }

    /// <summary>Lets the searches of a command throw a <see cref="ColdDataException"/>, unless the command is long.</summary>
    public PagerMode RefuseColdData() => IsLong ? store.Pager.Wait() : store.Pager.Refuse();

    /// <summary>Refuses the present command, because it has met data on disk. It may run again once that is read.</summary>
    public void Refuse(ColdDataException cold)
    {
        if (IsRefused) return;
        bool isLarge = HasWaitedEnough || work - workBefore > MaxRepeatedWork;
        Refuse(isLarge ? CommandEnd.TooMuchWork : CommandEnd.EntryFull);
        (Awaited, awaitsValue) = (isLarge ? null : cold.Read, cold.IsOfValue);
    }

    /// <summary>Refuses the present command, so that its script can name the keys for its next run.</summary>
    /// <param name="cold">The read that the command waits for; null for a long command.</param>
    /// <returns>The list for these keys; null if no such run follows.</returns>
    public GuessedKeys? BeginGuess(ColdDataException? cold)
    {
        if (IsRefused) return null;
        if (cold is null) Refuse(CommandEnd.EntryFull);
        else Refuse(cold);
        return guessed = Verdict == CommandEnd.EntryFull ? new GuessedKeys(IsLong ? int.MaxValue : MaxLoadedKeys) : null;
    }

    /// <summary>After a command has met cold data, reads the keys that it and the next commands name. They then wait only once.</summary>
    public void LoadNamed(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        var loads = new Loads(isGuess: false) { Awaited = Awaited };
        long lastItemsBytes = store.Pager.LoadedBytes + MaxGuessedItemsBytes;
        foreach (ReadOnlyMemory<byte> key in (guessed?.All ?? []).Concat(keys.Take(MaxLoadedKeys)))
        {
            if (!loads.IsCut) store.LoadKey(key.Span, awaitsValue, ref loads);
            if (!loads.IsCut && HasGuessed && store.Pager.LoadedBytes < lastItemsBytes) store.LoadFirstItems(key.Span, ref loads);
        }

        Awaited = loads.Awaited;
        if (!HasGuessed || Limits is null) return;

        // Nothing has measured the script since its refusal. The series may be full now, and its next command must not pay for that.
        Measure(Limits, comingBytes: 0);
        meter.EndCommand();
    }

    /// <summary>Begins to note the links between the present command's slots, unless the kind is null.</summary>
    public void BeginLinks(LinkKind? kind)
    {
        linking = kind;
        if (kind != LinkKind.Required) return;
        namedSlots ??= new BitArray(Slot.Count);
        foreach (int slot in markedSlots) namedSlots[slot] = false;
        markedSlots.Clear();
    }

    /// <summary>Links the slot of a key that the present command names to its first slot. Only for required links.</summary>
    public void Link(ReadOnlySpan<byte> key)
    {
        int slot = Slot.Of(key);
        if (!namedSlots![slot]) markedSlots.Add(slot);
        namedSlots[slot] = true;
        Link(slot, key);
    }

    /// <summary>Records the new links of the present command.</summary>
    /// <param name="command">The name of the command.</param>
    /// <param name="firstKey">Its first key; empty if it names none.</param>
    public void NoteLinks(string command, ReadOnlySpan<byte> firstKey)
    {
        store.Links.NoteNew(linking!.Value, linkOwner, command, (FirstSlot, LinkExample.PrefixOf(firstKey)), newLinks!, Now.StoreTime);
        newLinks = null;
    }

    /// <summary>Sets <see cref="WorkLeft"/> for the present command. Its measured limits stay.</summary>
    public void AllowWork(long bytes) => maxWork += bytes - WorkLeft;

    /// <summary>Ends a command.</summary>
    /// <param name="hasChanged">True if the command has changed a key.</param>
    /// <returns>How it ended. Unless it is done, it has changed nothing, and its reply is wrong.</returns>
    public virtual CommandEnd EndCommand(out bool hasChanged)
    {
        (hasChanged, OnlyKey) = (false, default);
        meter.EndCommand();
        return Verdict;
    }

    /// <inheritdoc/>
    public override ulong NextMicrosecond() => store.ScriptClock.Next(Now);

    /// <inheritdoc/>
    public override StoredKey Find(ReadOnlyMemory<byte> key)
    {
        if (!TryReach(key, out int slot) || !TryFind(slot, key, out BlockRecord record)) return default;
        if (record.IsHead) return StateOfHead(slot, record);
        return new StoredKey(this, slot, new KeyVersion(record.Revision, record.Due), new StoredBytes(record));
    }

    /// <inheritdoc/>
    public override KeyVersion Watch(ReadOnlyMemory<byte> key) =>
        Find(key) is { Exists: true } found ? found.Version
        : store.FeatureLevel >= FeatureGates.WatchesMissingKeys ? KeyVersion.Missing(store.Revision)
        : default;

    /// <inheritdoc/>
    public override bool HasChanged(ReadOnlyMemory<byte> key, KeyVersion version)
    {
        KeyVersion present = Find(key).Version;
        if (version.MissingAt is not { } missingAt) return present != version;
        if (present != default || Planted.Is(PlantedFault.RemovedKeyForgotten)) return present != default;
        int slot = Slot.Of(key.Span);
        return (store.Table.Blocks.TryFind(slot, key.Span, out BlockRecord hidden) && hidden.Revision > missingAt) // expired or flushed
            || store.Table.Removed.MayHaveHad(slot, key.Span, above: missingAt);
    }

    /// <inheritdoc/>
    public override bool TryFindValue(ReadOnlyMemory<byte> key, out ReadOnlySpan<byte> value, out bool hasHead)
    {
        value = default;
        hasHead = false;
        if (!TryReach(key, out int slot) || !TryFind(slot, key, out BlockRecord record)) return false;
        value = new ValueRef(record, store.Ledger).Bytes;
        hasHead = record.IsHead;
        return true;
    }

    /// <inheritdoc/>
    public override long? MemoryOf(ReadOnlyMemory<byte> key)
    {
        if (TryReach(key, out int slot) && TryFind(slot, key, out BlockRecord record) && record.IsHead)
            return KeyMemory.Of(store.Table, slot, record);

        StoredKey found = Find(key); // the record of a rehearsed string may have spare zeros
        return found.Exists ? KeyMemory.OfKey(key.Length, found.Bytes.Length, found.ExpiresIn is not null) : null;
    }

    /// <inheritdoc/>
    public override Collection? Open(ReadOnlyMemory<byte> key, ValueKind kind, out StoredBytes headless)
    {
        headless = default;
        if (kind == ValueKind.Json || !TryReach(key, out int slot)) return null; // a document has no items
        if (!TryFind(slot, key, out BlockRecord record)) return new Collection(this, store.Table, slot, key, kind, head: default);
        if (!record.IsHead)
        {
            headless = new StoredBytes(record);
            return null;
        }

        ReadOnlySpan<byte> head = record.Value;
        bool fits = CollectionHead.KindOf(head) == kind && !StringRecord.Is(head);
        return fits ? new Collection(this, store.Table, slot, key, kind, head) { Due = record.Due } : null;
    }

    /// <inheritdoc/>
    public override ScanCursors? ScriptCursors => store.FeatureLevel >= Commands.FeatureGates.PagesInsideSlots ? store.ScriptCursors : null;

    /// <inheritdoc/>
    public override ScanPage? Scan(ScanQuery query)
    {
        Reach(query.From.Slot, query.LastSlot);
        if (IsRefused) return null;
        ScanPage page = store.Scan(query with { Without = without });
        int slots = page.Next.Slot - query.From.Slot;
        SpansSlots |= query.From.Slot != FirstSlot || query.LastSlot != FirstSlot;
        int keys = page.End == ScanEnd.Bound ? query.MaxKeys : page.Keys.Count; // a full page may have passed expired keys
        Spend((slots * WorkOfSlot) + (keys * WorkOfKey));
        if (page.End == ScanEnd.NotServed) RefuseFor(page.Next.Slot);
        return IsRefused ? null : page;
    }

    /// <inheritdoc/>
    public override long CountKeys(int database)
    {
        Reach(0, Slot.Count - 1);
        SpansSlots = true;
        Spend(4 * WorkOfKey);
        CountedKeys counted = store.Count(new CountQuery(database, SlotSet.All), without);
        if (counted.Slots.Count < Slot.Count) RefuseFor(counted.Slots.Complement().Slots.First());
        return counted.Keys;
    }

    /// <inheritdoc/>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public sealed override void Spend(long bytes)
    {
        work += bytes;
        if (work >= nextCheck || work - workBefore > maxWork) CheckLimits();
    }

    /// <inheritdoc/>
    public sealed override bool MayAllocate(long bytes)
    {
        if (Limits is not null && !IsRefused) Measure(Limits, bytes);
        return !IsRefused;
    }

    /// <summary>Returns the slots that the shard serves.</summary>
    public SlotSet ServedSlots()
    {
        Spend(Slot.Count * WorkOfSlotFlag);
        return without is null ? store.ServedSlots() : store.ServedSlots().Except(without);
    }

    /// <summary>Gives the whole store to a command that reads what is derived from all slots. It must change nothing there.</summary>
    /// <param name="outdated">The slots that the shard must not serve, although its log says so; null for none.</param>
    public KeyValueStore ReachAllSlots(out SlotSet? outdated)
    {
        Reach(0, Slot.Count - 1);
        outdated = without;
        return store;
    }

    /// <summary>Returns true if flushed keys of the databases from the first to the last one wait for their deletion.</summary>
    public bool HasFlushedKeys(int first, int last)
    {
        Reach(0, Slot.Count - 1);
        return Enumerable.Range(first, last - first + 1).Any(store.HasFlushedKeysIn);
    }

    /// <summary>Lists the unfinished imports whose states are in served slots, in the order of these slots.</summary>
    public List<UnfinishedImport> FindImports()
    {
        Reach(0, Slot.Count - 1);
        return [.. store.Imports.All.Where(one => IsServed(one.Slot)).OrderBy(static one => one.Slot)];
    }

    /// <summary>Counts the reply of a command that has ended, as work of the series.</summary>
    public void CountReply(int bytes)
    {
        work += bytes;
        Found?.EndCommand(bytes);
    }

    /// <summary>Notes that a collection is about to change. Returns false if the command is refused.</summary>
    internal virtual bool TryChange(Collection collection)
    {
        Refuse(CommandEnd.Failed);
        return false;
    }

    /// <summary>Finds an item, given its key in the tree.</summary>
    internal virtual bool TryFindItem(int tree, ReadOnlySpan<byte> key, bool keepsBytes, out BlockRecord record) =>
        store.Table.Blocks.TryFind(tree, key, out record);

    /// <inheritdoc cref="DeferredItems.LastPushed"/>
    internal virtual ReadOnlySpan<byte> LastPushed(int tree, bool isFirst) => default;

    /// <summary>Sets an item, given its key in the tree and the end of its list if it is pushed. Returns true if it is new.</summary>
    internal virtual bool PutItem(Collection collection, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool? isPushedFirst) =>
        TryChange(collection);

    /// <summary>Adds <see cref="AppendedItems"/>. Returns false, and does nothing, if each item needs its own effect.</summary>
    internal virtual bool TryAppendItems(Collection collection, ReadOnlySpan<byte> items, int count) => false;

    /// <summary>Adds or changes a run, given its key in the tree.</summary>
    internal virtual void EditRun(Collection list, ReadOnlySpan<byte> key, ReadOnlySpan<byte> edits) => TryChange(list);

    /// <summary>Sets the expiry of an item that exists, given its key in the tree.</summary>
    internal virtual void SetItemExpiry(Collection collection, ReadOnlySpan<byte> key, Expiry expiry) => TryChange(collection);

    /// <summary>Returns the time and the date up to which the fields of a slot are gone.</summary>
    internal virtual PassedTime PassedIn(int slot) => store.PassedIn(slot);

    /// <summary>Returns true if a field with this expiry time is gone. Otherwise the read is true only until that time.</summary>
    internal bool IsHidden(int slot, ulong due)
    {
        if (PassedIn(slot).Ends(due)) return true;
        store.NoteFound(slot, due);
        return false;
    }

    /// <summary>Finds the fields of a hash that have expired and are not deleted yet.</summary>
    internal ExpiredFields FindExpired(int slot, in CollectionHead head)
    {
        Spend(2 * WorkOfKey);
        return store.FindExpired(slot, head, PassedIn(slot));
    }

    /// <summary>Returns the milliseconds until an expiry time of a slot, as the present command sees them.</summary>
    internal ulong TimeLeft(int slot, ulong due) => store.Remaining(slot, due, Shown);

    /// <summary>Returns an expiry time of a slot as a date or a time to live.</summary>
    internal Expiry ExpiryOf(int slot, ulong due) => due == 0 ? Expiry.Never : Expiry.Of(due, store.Remaining(slot, due, Now));

    /// <summary>Removes items that exist, given the key of the first in the tree. Returns false if the command is refused.</summary>
    internal virtual bool RemoveItems(Collection collection, ReadOnlySpan<byte> first, long count) => TryChange(collection);

    /// <summary>Returns true if <see cref="ThinItems"/> may be called for a collection.</summary>
    internal virtual bool MayThin(Collection collection) => false;

    /// <summary>Answers <see cref="Collection.MayRewrite"/>.</summary>
    internal virtual bool MayRewrite(Collection collection, long items, long bytes) => false;

    /// <summary>Removes the marked ones of some items that exist, given the key of the first in the tree.</summary>
    internal virtual void ThinItems(Collection collection, ReadOnlySpan<byte> first, int count, ReadOnlySpan<byte> bitmap) =>
        TryChange(collection);

    /// <summary>Drops all items of a collection. Returns false, and does nothing, if the log cannot take so many bytes of copies.</summary>
    internal virtual bool TryDropItems(Collection collection, long copiedBytes) => TryChange(collection);

    /// <summary>Finds the record of a key that has not expired.</summary>
    private protected virtual bool TryFind(int slot, ReadOnlyMemory<byte> key, out BlockRecord record) =>
        store.TryFind(slot, key.Span, out record);

    /// <summary>Notes that the present command uses these slots. Refuses it if their state may not be known yet.</summary>
    /// <param name="firstSlot">The first slot.</param>
    /// <param name="lastSlot">The last slot.</param>
    /// <param name="key">The only key that it uses there; empty if it may use any.</param>
    private protected virtual void Reach(int firstSlot, int lastSlot, ReadOnlySpan<byte> key = default) =>
        Unapplied?.Reach(firstSlot, lastSlot, key);

    /// <summary>Checks that the present command may use a key. This is the only way from a command to a key.</summary>
    /// <returns>False if the command is refused.</returns>
    protected bool TryReach(ReadOnlyMemory<byte> key, out int slot)
    {
        Spend(WorkOfKey);
        bool isOnly = key.Equals(OnlyKey) && !key.IsEmpty; // the same memory, and not only the same bytes
        slot = isOnly && hasReachedOnlyKey ? FirstSlot : ReachKey(key.Span, isOnly);
        return Verdict == CommandEnd.Done;
    }

    /// <summary>Begins to read the record of a key from disk. Returns false if too many reads are under way.</summary>
    private protected bool TryLoadAhead(ReadOnlySpan<byte> key)
    {
        var loads = new Loads(isGuess: true);
        store.LoadKey(key, withValue: false, ref loads);
        return !loads.IsCut;
    }

    /// <summary>Notes the use of a key, and returns its slot.</summary>
    private int ReachKey(ReadOnlySpan<byte> key, bool isOnly)
    {
        int slot = isOnly ? FirstSlot : Slot.Of(key);
        hasReachedOnlyKey |= isOnly;
        if (named is not null) LoadNextNamed();
        Reach(slot, slot, key);
        if (slot == FirstSlot) return slot;
        SpansSlots = true;
        if (!IsServed(slot)) RefuseFor(slot);
        Link(slot, key);
        return slot;
    }

    private void LoadNextNamed()
    {
        if (!named!.TryPeek(out ReadOnlyMemory<byte> key)) named = null;
        else if (TryLoadAhead(key.Span)) named.Dequeue();
    }

    private void Link(int slot, ReadOnlySpan<byte> key)
    {
        if (linking is not { } kind || IsRefused || !IsServed(slot) || Databases.Of(key) == Databases.None) return;
        var link = new SlotLink(kind, FirstSlot, slot) { Owner = linkOwner = store.LinkOwnerOf(key) };
        if (store.Links.TryUnite(link, Now.StoreTime)) (newLinks ??= []).Add((slot, LinkExample.PrefixOf(key)));
        if (kind == LinkKind.Required && !namedSlots![slot]) store.Links.Note(link with { Kind = LinkKind.Undeclared }, Now.StoreTime);
    }

    private protected virtual void CheckLimits()
    {
        if (WorkLeft < 0) Refuse(CommandEnd.TooMuchWork);
        if (IsRefused) return;
        nextCheck = work + WorkBetweenChecks;
        if (Limits is not null) Measure(Limits, comingBytes: 0);
    }

    /// <summary>Data that was read from disk stays in memory until the step ends, so it counts as allocations do.</summary>
    private void Measure(CommandLimits limits, long comingBytes) => Refuse(IsLong
        ? meter.CheckLarge(limits, store.ResidentDataBytes, comingBytes)
        : meter.Check(limits, comingBytes + store.Pager.LoadedBytes - coldBefore.Bytes));

    [MethodImpl(MethodImplOptions.NoInlining)] // each search would clear its variables
    private StoredKey StateOfHead(int slot, BlockRecord record)
    {
        var value = new ValueRef(record, store.Ledger);
        (KeyVersion version, CollectionHead head) = (new KeyVersion(value.Revision, value.Due), value.Head!.Value);
        if (head.HasExpiringFields && FindExpired(slot, head).Count is > 0 and long expired)
            (version, head) = (version.After(expired), head with { Count = head.Count - expired });

        return new(this, slot, version, value.Value, head, value.Document);
    }

    private void RefuseFor(int slot) =>
        Refuse(store.PhaseOf(slot) is SlotPhase.Handed or SlotPhase.Importing ? CommandEnd.Moving : CommandEnd.OtherShard);

    private protected bool IsServed(int slot) => store.IsServed(slot) && without?.Contains(slot) is not true;
}

/// <summary>How a command ended.</summary>
public enum CommandEnd
{
    /// <summary>The command was executed. Its reply may be an error of its own.</summary>
    Done,

    /// <summary>This shard does not serve the command's first slot.</summary>
    NotServed,

    /// <summary>Another of its slots is moving to or from this shard.</summary>
    Moving,

    /// <summary>Another of its slots belongs to another shard.</summary>
    OtherShard,

    /// <summary>The command takes more work or time than it may (see <see cref="AppliedKeys.MaxCommandWork"/>).</summary>
    TooMuchWork,

    /// <summary>The command allocates more than <see cref="CommandLimits.MaxBytes"/>, or is large and needs more than is free.</summary>
    TooMuchMemory,

    /// <summary>Other requests hold the memory that the command needs.</summary>
    NoMemory,

    /// <summary>The command changes more than one log entry holds.</summary>
    TooLarge,

    /// <summary>The command's entries are more than <see cref="Rehearsal.MaxGroupBytes"/>.</summary>
    GroupTooLarge,

    /// <summary>The command does not fit beside earlier ones, or needs a pending write's outcome. It may run later.</summary>
    EntryFull,

    /// <summary>The command does not make the state smaller, and memory or disk space is short.</summary>
    NoSpace,

    /// <summary>The command grows the data, and a drain needs the rest of the disk space.</summary>
    NoBacklogDisk,

    /// <summary>The command makes indexed keys larger, and the search indexes are at their limit.</summary>
    NoIndexSpace,

    /// <summary>The command makes an application's keys larger, and they are at its quota.</summary>
    NoQuota,

    /// <summary>The same, but the application's cache is being evicted. The command may run later.</summary>
    AwaitsEviction,

    /// <summary>The command reaches a slot whose move must catch up with its writers. It may run later.</summary>
    AwaitsMove,

    /// <summary>The command needs data that is only on disk, and that cannot be read.</summary>
    Unreadable,

    /// <summary>The command runs at a follower, and must not go on there.</summary>
    NeedsLeader,

    /// <summary>The caller of the command's function has a reason of its own, or the function has a fault.</summary>
    Failed,
}
