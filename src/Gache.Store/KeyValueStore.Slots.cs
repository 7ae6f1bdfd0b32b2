using Gache.Primitives;
using Gache.Store.Backups;
using Gache.Store.Commands;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Store.Time;

namespace Gache.Store;

/// <summary>The slots that this shard owns, and how it gains and loses them (<see cref="SlotPhase"/>).</summary>
public sealed partial class KeyValueStore
{
    /// <summary>The maximum number of slots that are imported at the same time.</summary>
    public const int MaxImports = 1_024;

    /// <summary>A hand-over deletes at most so many keys and fields whose date has passed. It is refused if more are left.</summary>
    private const int ExpiredAtHandOver = 4_096;

    private static ulong KeptEpochs => Planted.Is(PlantedFault.KeptWithoutNewEpoch) ? 0ul : 2;

    private readonly SlotOwnership ownership = new();
    private readonly SlotGrants grants = new();
    private readonly List<SlotExport> runningExports = [];
    private SlotExport?[] exports = []; // the same, by slot
    private int importing;

    /// <summary>A counter that rises with every change of a slot's state. Any thread may read it.</summary>
    public long SlotsVersion => ownership.Version;

    /// <summary>Called before an applied entry changes a slot, with the slot, its old state and its new state. The simulation checks every step with it.</summary>
    internal Action<int, SlotState, SlotState>? SlotChanging
    {
        set => ownership.Changing = value;
    }

    /// <summary>True if this shard founded its cluster. It then grants slots to new shards.</summary>
    public bool IsFounding => grants.IsFounding;

    /// <summary>True if the shard repeats old grants but makes no new ones. A recovered shard may have forgotten a grant.</summary>
    public bool AreGrantsClosed => grants.IsClosed;

    /// <summary>The slots that were granted to each other shard when it was founded.</summary>
    public IReadOnlyDictionary<ShardId, SlotSet> Granted => grants.Granted;

    /// <summary>Returns the slots that the founding shard neither kept for itself nor granted. It can still grant them to a new shard.</summary>
    public SlotSet UngrantedSlots()
    {
        var given = new SlotSet();
        given.Add(grants.Own);
        foreach (SlotSet slots in grants.Granted.Values) given.Add(slots);
        return given.Complement();
    }

    /// <summary>The slots that are part of a move.</summary>
    public IEnumerable<int> MovingSlots => ownership.Moving;

    /// <summary>Returns the state of a slot in this shard.</summary>
    /// <param name="slot">0 to 16,383.</param>
    public SlotState SlotAt(int slot) => ownership[slot];

    /// <summary>Returns true if this shard serves the slot. Any thread may call this, but the answer is exact only for the thread that owns the store.</summary>
    /// <param name="slot">0 to 16,383.</param>
    public bool IsServed(int slot) => ownership.IsServed(slot);

    /// <summary>Returns the phase of a slot. Any thread may call this, but the answer is exact only for the thread that owns the store.</summary>
    /// <param name="slot">0 to 16,383.</param>
    public SlotPhase PhaseOf(int slot) => ownership.PhaseOf(slot);

    /// <summary>Returns a number that changes whenever the shard gains or loses a slot. It is the same on every replica.</summary>
    public ulong OwnershipVersion()
    {
        ulong sum = 0; // the part of each slot only rises
        for (int slot = 0; slot < Slot.Count; slot++) sum = unchecked(sum + (2 * ownership[slot].Epoch) + (IsServed(slot) ? 1ul : 0));
        return sum;
    }

    /// <summary>Returns all slots that this shard serves.</summary>
    public SlotSet ServedSlots() => ownership.Served();

    /// <summary>Returns the shard that holds one of the slots that another shard asks for, or none if all of them are free.</summary>
    /// <param name="wanted">The wanted slots.</param>
    /// <param name="asking">The shard that asks.</param>
    /// <param name="self">This shard.</param>
    public ShardId HolderOf(SlotSet wanted, ShardId asking, ShardId self) => grants.HolderOf(wanted, asking, self);

    /// <summary>
    /// Takes back that a move was given up, for a recovery: the log may end with a Keep that was never committed, while the shard handed the slot over.
    /// The slot has its earlier epoch again.
    /// </summary>
    /// <param name="slot">A slot in <see cref="SlotPhase.Keeping"/>.</param>
    public void UndoKeep(int slot)
    {
        SlotState now = ownership[slot];
        Invariant.Holds(now.Phase == SlotPhase.Keeping, $"slot {slot} was not kept");
        ownership[slot] = now with { Phase = SlotPhase.Leaving, Epoch = now.Epoch - KeptEpochs };
    }

    /// <summary>
    /// Notes for a recovery that another shard owns a slot. A shard that asks about an earlier epoch then learns that the slot has had an owner
    /// since.
    /// </summary>
    /// <param name="slot">A slot that is not here.</param>
    /// <param name="epoch">The epoch at which the other shard owns it.</param>
    public void NoteOwnedElsewhere(int slot, ulong epoch)
    {
        Invariant.Holds(ownership[slot] is { Phase: SlotPhase.None or SlotPhase.Dropped } now && now.Epoch < epoch, $"slot {slot} is here, or was later than at epoch {epoch}");
        ownership[slot] = new SlotState(SlotPhase.None, epoch, default);
    }

    /// <summary>Keeps the records of a slot for its present owner, for a recovery. The slot is not served here.</summary>
    /// <param name="slot">A slot that is here.</param>
    /// <param name="owner">The shard that owns it.</param>
    /// <param name="epoch">The epoch at which that shard got it.</param>
    public void KeepFor(int slot, ShardId owner, ulong epoch)
    {
        SlotState now = ownership[slot];
        Invariant.Holds(now.Phase is SlotPhase.Owned or SlotPhase.Leaving or SlotPhase.Handed && now.Epoch <= epoch, $"slot {slot} is not here, or later than at epoch {epoch}");
        if (now.IsServed) StopClock(slot);
        ownership[slot] = new SlotState(SlotPhase.Handed, epoch, new SlotTransfer(owner));
        FollowTombstone(slot);
    }

    /// <summary>Serves a slot again at its next epoch, for a recovery. Its time goes on from where it was stopped.</summary>
    /// <param name="slot">A slot in <see cref="SlotPhase.Handed"/>.</param>
    public void TakeBack(int slot)
    {
        SlotState now = ownership[slot];
        Invariant.Holds(now.Phase == SlotPhase.Handed, $"slot {slot} was not handed over");
        StartClocks(slot, SlotTime(slot), RunningTime(slot));
        if (!HasTimes(slot)) clocks.Forget(slot);
        ownership[slot] = new SlotState(SlotPhase.Owned, now.Epoch + 1, default);
        FollowOwner(slot);
    }

    /// <summary>Returns the command that ends an import with the records that are here, whatever its source had sent last.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="import">The state of the import. If it has changed since then, apply refuses the command.</param>
    public SlotCommand EndOfImport(int slot, in SlotState import) =>
        new(CommandKind.TakeOver, slot, import.Epoch, import.Transfer.Peer, import.Transfer.Stream,
            Revision, SlotChecksum(slot), EstimateTime(slot, DueKind.Pausing))
        {
            RunningTime = EstimateTime(slot, DueKind.Running),
            MayBeTorn = true,
        };

    /// <summary>Starts to export a slot. The slot can change meanwhile. An earlier export of the slot fails.</summary>
    /// <returns>The export. Dispose it on the thread that owns the store.</returns>
    public SlotExport BeginExport(int slot)
    {
        if (exports.Length == 0) exports = new SlotExport?[Slot.Count];
        if (exports[slot] is { } earlier) End(earlier);
        runningExports.Add(exports[slot] = new SlotExport(this, table, slot));
        return runningExports[^1];
    }

    /// <summary>True while a slot is being sent to another shard.</summary>
    public bool HasExports => runningExports.Count > 0;

    /// <summary>True if a move has so much to send again that the leader should not delete expired records in a hurry.</summary>
    public bool IsExportFarBehind => runningExports.Exists(static export => export.IsFarBehind);

    /// <summary>Returns the slots whose writers must wait at a store time, because their move is behind; null for none.</summary>
    public IReadOnlyList<int>? SlotsToSlow(ulong storeTime)
    {
        List<int>? slots = null;
        foreach (SlotExport export in runningExports)
        {
            if (ownership.PhaseOf(export.SlotNumber) == SlotPhase.Leaving && export.SlowsWriters(storeTime))
                (slots ??= []).Add(export.SlotNumber);
        }

        return slots;
    }

    /// <summary>Returns true if the present move of a slot has slowed its writers. Any thread may call this.</summary>
    public bool HasSlowedWritersOf(int slot) => exports is { Length: > 0 } all && all[slot] is { HasSlowedWriters: true };

    /// <summary>Returns true if a slot has keys or fields whose date has passed, and which are not deleted yet.</summary>
    public bool HasPassedDates(int slot) =>
        clocks.PassedDate != 0 && FirstIn(slot, DueKind.Date) is { } first && Dates.Decode(first) <= clocks.PassedDate;

    /// <summary>Starts to copy slots for a backup, as they are now.</summary>
    internal SlotsCapture BeginCapture(IEnumerable<CopiedSlots> slots, long maxKeptBytes) =>
        new(slots, table, ledger, maxKeptBytes, Pager.IsInUse ? ColdBytes : 0);

    internal void End(SlotExport export)
    {
        export.Fail();
        runningExports.Remove(export);
        if (exports.Length > 0 && exports[export.SlotNumber] == export) exports[export.SlotNumber] = null;
    }

    private void FailExports()
    {
        foreach (SlotExport export in runningExports) export.Fail();
        runningExports.Clear();
        exports = [];
    }

    /// <summary>Tells the export of a slot that one of its records has changed.</summary>
    private void NoteChange(int tree, ReadOnlySpan<byte> key, bool isRemoval = false)
    {
        if (exports.Length > 0) exports[tree % Slot.Count]?.Changed(tree, key, isRemoval);
    }

    /// <summary>Applies a command on slots.</summary>
    /// <returns>
    /// False if the command does not fit the current state and so changed no slot. <paramref name="taken"/> is the number of slots that a Leave or Adopt command changed.
    /// </returns>
    private bool ApplySlots(in CommandView view, out int taken)
    {
        taken = 0;
        switch (view.Kind)
        {
            case CommandKind.Recover:
                Recover(RecoverCommand.Parse(view.Value));
                return true;

            case CommandKind.Adopt:
                AdoptCommand adoption = AdoptCommand.Parse(view.Value);
                taken = Adopt(adoption);
                return taken > 0 || adoption.IsSuccessor;

            case CommandKind.Found or CommandKind.Grant or CommandKind.Leave:
                SlotsCommand? many = SlotsCommand.Parse(view.Kind, view.Value);
                Invariant.Holds(many is not null, $"entry {AppliedIndex} is no command on slots");
                return view.Kind switch
                {
                    CommandKind.Found => Found(many),
                    CommandKind.Grant => grants.TryGrant(many.Shard, many.Slots),
                    _ => Leave(many, out taken),
                };

            default:
                bool isOne = SlotCommand.TryParse(view.Kind, view.Value, out SlotCommand one, out ReadOnlySpan<byte> records);
                Invariant.Holds(isOne, $"entry {AppliedIndex} is no command on a slot");
                bool isApplied = ApplySlot(one, records);
                FollowOwner(one.Slot);
                if (one.Kind == CommandKind.TakeOver && Planted.Is(PlantedFault.MovedFlushForgotten)) RemoveTombstone(one.Slot);
                return isApplied;
        }
    }

    private ApplyResult ApplyBundle(in CommandView bundle)
    {
        List<byte> statuses = [];
        var reader = new ByteReader(bundle.Value);
        while (reader.Remaining > 0)
        {
            ReadOnlySpan<byte> command = reader.ReadBlob();
            bool isKnown = Command.TryParse(command, out CommandView view)
                && view.Kind is CommandKind.Links or (>= CommandKind.BeginImport and <= CommandKind.Release);
            Invariant.Holds(isKnown, $"entry {AppliedIndex} is no bundle of commands of moves");
            statuses.Add((byte)(view.Kind == CommandKind.Links ? ApplyLinks(command).Status
                : ApplySlots(view, out _) ? ApplyStatus.Done
                : ApplyStatus.Outdated));
        }

        return new ApplyResult(ApplyStatus.Done, Revision, false, Body: [.. statuses]);
    }

    private bool ApplySlot(in SlotCommand command, ReadOnlySpan<byte> records)
    {
        SlotState now = ownership[command.Slot];
        switch (command.Kind)
        {
            // Commands at the source of a move.
            case CommandKind.Hand when now.Phase == SlotPhase.Leaving && now.Epoch == command.Epoch && now.Transfer.Peer == command.Peer:
                if (!TryExpirePassedDates(command.Slot)) return false;
                ownership[command.Slot] = new SlotState(SlotPhase.Handed, command.Epoch + 1, now.Transfer);
                StopClock(command.Slot);
                return true;
            case CommandKind.Keep when now.Phase == SlotPhase.Leaving && now.Epoch == command.Epoch:
                // Skip the epoch at which the target may have started its import. The target can then never own the slot at that epoch.
                ownership[command.Slot] = new SlotState(SlotPhase.Keeping, command.Epoch + KeptEpochs, now.Transfer);
                return true;
            case CommandKind.EndKeep when now.Phase == SlotPhase.Keeping && now.Epoch == command.Epoch:
                ownership[command.Slot] = new SlotState(SlotPhase.Owned, now.Epoch, default);
                return true;
            case CommandKind.Release:
                return Release(command, now);

            // Commands at the target of a move.
            case CommandKind.BeginImport:
                return BeginImport(command, now);
            case CommandKind.Import when IsStream(command, now):
                return Import(command, now, records);
            case CommandKind.TakeOver when IsStream(command, now) && IsHandedState(command, now):
                // The revisions of a key must also rise across a move.
                Revision = Math.Max(Revision, command.Number);
                table.Removed.MissUpTo(command.Number, command.Slot);
                importing--;
                if (command.MayBeTorn) RemoveTornCollections(command.Slot);
                ownership[command.Slot] = new SlotState(SlotPhase.Owned, command.Epoch, default);
                StartClocks(command.Slot, command.SlotTime, command.RunningTime);
                return true;
            case CommandKind.DropImport when now.Epoch < command.Epoch:
                return DropImport(command, now);
            default:
                return false;
        }
    }

    /// <summary>Deletes what has a passed date, because the target would not know that date. Returns false if some is left.</summary>
    private bool TryExpirePassedDates(int slot)
    {
        bool isBounded = FeatureLevel >= FeatureGates.BoundedHandOver;
        int most = isBounded ? ExpiredAtHandOver : int.MaxValue;
        most -= ExpireKeys(slot, DueKind.Date, most);
        most -= ExpireFieldsIn(slot, DueKind.Date, new PassedTime(0, 0, clocks.PassedDate), most);
        return !isBounded || most > 0;
    }

    private static bool IsStream(in SlotCommand command, in SlotState now) =>
        now.Phase == SlotPhase.Importing && now.Epoch == command.Epoch && now.Transfer.Peer == command.Peer
        && (now.Transfer.Stream == command.Stream || (IsOlderStream(command, now) && Planted.Is(PlantedFault.OlderStreamTakesOver)));

    private bool IsHandedState(in SlotCommand command, in SlotState now) => table.ChecksumOf(command.Slot) == command.Checksum
        || Planted.Is(PlantedFault.TakenWithoutChecksum) || (IsOlderStream(command, now) && Planted.Is(PlantedFault.OlderStreamTakesOver));

    private static bool IsOlderStream(in SlotCommand command, in SlotState now) => command.Kind == CommandKind.TakeOver && command.Stream < now.Transfer.Stream;

    private bool Found(SlotsCommand command)
    {
        if (!grants.IsUntold || KeyCount > 0 || IdempotencyCount > 0 || sweeping.Count > 0) return false;
        ownership.Found(command.Slots);
        grants.Found(command.Slots, command.IsFounding);
        return true;
    }

    private bool Leave(SlotsCommand command, out int taken)
    {
        taken = 0;
        foreach (int slot in command.Slots.Slots)
        {
            if (ownership[slot] is not { Phase: SlotPhase.Owned } now) continue;
            ownership[slot] = new SlotState(SlotPhase.Leaving, now.Epoch, new SlotTransfer(command.Shard));
            taken++;
        }

        return taken > 0;
    }

    private bool BeginImport(in SlotCommand command, in SlotState now)
    {
        bool isNew = now.Phase is SlotPhase.None or SlotPhase.Dropped && now.Epoch < command.Epoch;
        bool isLater = now.Phase == SlotPhase.Importing
            && (now.Epoch < command.Epoch || (now.Epoch == command.Epoch && now.Transfer.Peer == command.Peer && now.Transfer.Stream < command.Stream));
        if (!isNew && !isLater) return false;
        if (table.RecordCountOf(command.Slot) > 0) return false; // a Release empties it first, in slices
        if (isNew && importing >= MaxImports) return false;
        if (isNew) importing++;
        ownership[command.Slot] = new SlotState(SlotPhase.Importing, command.Epoch, new SlotTransfer(command.Peer, command.Stream));
        return true;
    }

    private bool Import(in SlotCommand command, in SlotState now, ReadOnlySpan<byte> records)
    {
        if (command.Number < now.Transfer.NextChunk) return now.Transfer.NextChunk != SlotTransfer.NoMoreChunks; // a repeated chunk
        if (command.Number > now.Transfer.NextChunk) return false;
        for (ReadOnlySpan<byte> rest = records; !rest.IsEmpty;)
        {
            if (!MovedRecords.TryTake(ref rest, command.Slot, out _)) return false; // import all records or none
        }

        while (!records.IsEmpty && MovedRecords.TryTake(ref records, command.Slot, out MovedRecord record))
        {
            if (Planted.Is(PlantedFault.ImportDropsItems) && Trees.IsOfKeys(record.Tree)) DropItemsOf(command.Slot, record.Key);
            if (record.IsRemoved) table.Remove(record.Tree, record.Key);
            else table.Set(record.Tree, record.Key, record.Revision, record.Value, record.Due, record.IsHead);
            // A record's revision must never exceed the shard's counter: a snapshot restore checks this.
            Revision = Math.Max(Revision, record.Revision);
        }

        ownership[command.Slot] = now with { Transfer = now.Transfer with { NextChunk = command.Number + 1 } };
        return true;
    }

    /// <summary>Drops an import because the source keeps the slot, at the command's epoch. The target then ignores everything from earlier epochs.</summary>
    private bool DropImport(in SlotCommand command, in SlotState now)
    {
        switch (now.Phase)
        {
            case SlotPhase.None or SlotPhase.Dropped: // nothing was imported yet, and late commands are refused
                ownership[command.Slot] = new SlotState(SlotPhase.Dropped, command.Epoch, default);
                return true;
            case SlotPhase.Importing or SlotPhase.Cleaning:
                if (now.Phase == SlotPhase.Importing) importing--;
                ownership[command.Slot] = new SlotState(SlotPhase.Cleaning, command.Epoch, SlotTransfer.OfDropped(command.Peer));
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Deletes some records of a slot that this shard does not own any more, or of an import that starts again. A Handed slot becomes Cleaning with the first slice: the
    /// target has then confirmed that it owns the slot.
    /// </summary>
    private bool Release(in SlotCommand command, SlotState now)
    {
        if (now.Phase == SlotPhase.Owned && now.Epoch > command.Epoch && Planted.Is(PlantedFault.LateReleaseErases)) now = new SlotState(SlotPhase.Cleaning, command.Epoch, now.Transfer);
        if (now.Epoch != command.Epoch) return false;
        switch (now.Phase)
        {
            case SlotPhase.Handed or SlotPhase.Cleaning:
                table.RemoveFirst(command.Slot, (int)command.Number);
                bool isEmpty = table.RecordCountOf(command.Slot) == 0;
                if (isEmpty) clocks.Forget(command.Slot);
                if (isEmpty) running.Forget(command.Slot);
                bool isDropped = now.Phase == SlotPhase.Cleaning && now.Transfer.IsDropped;
                ownership[command.Slot] = isEmpty
                    ? new SlotState(isDropped ? SlotPhase.Dropped : SlotPhase.None, now.Epoch, default)
                    : new SlotState(SlotPhase.Cleaning, now.Epoch, isDropped ? now.Transfer : new SlotTransfer(now.Transfer.Peer));
                return true;
            case SlotPhase.Importing when now.Transfer.Stream == command.Stream:
                table.RemoveFirst(command.Slot, (int)command.Number);
                ownership[command.Slot] = now with { Transfer = now.Transfer with { NextChunk = SlotTransfer.NoMoreChunks } };
                return true;
            default:
                return false;
        }
    }

    private void Recover(in RecoveryRaise raise)
    {
        Revision += raise.Revisions;
        table.Removed.MissUpTo(Revision);
        for (int slot = 0; slot < Slot.Count; slot++)
        {
            if (!ownership.IsServed(slot)) continue;
            ownership[slot] = new SlotState(SlotPhase.Owned, ownership[slot].Epoch + raise.Epochs, default);
        }

        if (grants.IsUntold) grants.Found(grants.Own, grants.IsFounding);
        grants.Close();
    }

    private int Adopt(AdoptCommand command)
    {
        int taken = 0;
        foreach (int slot in command.Slots.Slots)
        {
            SlotState now = ownership[slot];
            bool isBack = now.Phase == SlotPhase.Handed && now.Transfer.Peer == command.Lost;
            if (now.Epoch >= command.Epoch || !(isBack || now.Phase is SlotPhase.None or SlotPhase.Dropped)) continue;
            ownership[slot] = new SlotState(SlotPhase.Owned, command.Epoch, default);
            if (isBack) StartClocks(slot, SlotTime(slot), RunningTime(slot));
            FollowOwner(slot);
            taken++;
        }

        if (taken == 0) return 0;
        Revision += command.Revisions;
        table.Removed.MissUpTo(Revision);
        return taken;
    }

    private ReadOnlyMemory<byte> EncodeSlots()
    {
        if (ownership.Checksum == 0 && grants.IsUntold && clocks.AreUntouched) return default;
        var writer = new ByteWriter(4_096);
        grants.WriteTo(writer);
        ownership.WriteTo(writer);
        if (!clocks.AreUntouched) clocks.WriteTo(writer);
        return writer.WrittenMemory;
    }

    private void RestoreSlots(ReadOnlyMemory<byte> encoded)
    {
        ResetSlots();
        if (encoded.IsEmpty) return;
        var reader = new ByteReader(encoded.Span);
        bool isRead = grants.TryReadFrom(ref reader) && ownership.TryReadFrom(ref reader)
            && (reader.Remaining == 0 || clocks.TryReadFrom(ref reader));
        if (!isRead || reader.Remaining > 0)
            throw new SnapshotDamagedException("the snapshot's slot ownership data cannot be read");
        importing = ownership.Moving.Count(slot => ownership.PhaseOf(slot) == SlotPhase.Importing);
    }

    private void ResetSlots()
    {
        FailExports();
        ownership.Reset();
        grants.Reset();
        importing = 0;
        clocks.Reset();
        running.Restore(default);
        due.Clear();
        dueFields.Clear();
        dates.Clear();
        sweeping.Clear();
    }
}
