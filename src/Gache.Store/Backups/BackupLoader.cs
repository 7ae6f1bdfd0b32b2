using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Backups;

/// <summary>Loads slots of a backup into a store. The commands that move slots between shards begin and end each slot.</summary>
/// <remarks>
/// So the times to live continue, and each slot counts only if its checksum equals that of its shard. The backup must be read to its end before the
/// state is used.
/// </remarks>
public sealed class BackupLoader
{
    /// <summary>Stands for the shard that sends the slots. Nothing of it is left when the slots are owned.</summary>
    private static readonly ShardId Source = new(1);

    private static readonly int AccessSlot = Slot.Of(ReservedKeys.Access);

    private readonly KeyValueStore store;
    private readonly SlotSet wanted;
    private readonly DateTimeOffset? restored;
    private int completeSlots;

    /// <summary>Prepares a store that has no keys. It must own the wanted slots.</summary>
    /// <param name="store">The store.</param>
    /// <param name="wanted">The slots to load. Others are left out.</param>
    /// <param name="restored">The wall clock. The later it is, the higher the revision counter begins. Null to check each slot and then forget it, so that
    /// little memory is needed.</param>
    public BackupLoader(KeyValueStore store, SlotSet wanted, DateTimeOffset? restored)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentNullException.ThrowIfNull(wanted);
        (this.store, this.wanted, this.restored) = (store, wanted, restored);
        if (restored is not null) Do(FeatureLevels.Encode(FeatureLevels.Latest)); // a new shard has no earlier version that it could go back to
        if (wanted.Count > 0) GiveAway(wanted);
    }

    /// <summary>The value of <see cref="ReservedKeys.Access"/>, once its slot is loaded; null if there is none.</summary>
    public byte[]? Access { get; private set; }

    /// <summary>The time that has passed for TTLs since the backup; null for none.</summary>
    public BackupAge? Age { get; init; }

    /// <summary>Loads the present frame of a backup.</summary>
    /// <param name="kind">The frame that <see cref="BackupReader.ReadAsync"/> returned.</param>
    /// <param name="backup">The backup.</param>
    /// <exception cref="BackupDamagedException">The data differs from what was backed up, or needs a newer version.</exception>
    public void Take(BackupFrameKind kind, BackupReader backup)
    {
        ArgumentNullException.ThrowIfNull(backup);
        if (kind == BackupFrameKind.Records && wanted.Contains(backup.Slot)) TakeRecords(backup.Slot, backup.IsFirst, backup.Records.Span);
        if (kind == BackupFrameKind.Withdrawal) Withdraw(SlotSet.Of(backup.Withdrawn.First, backup.Withdrawn.Last));
        if (kind == BackupFrameKind.Settings) Merge(backup.Settings.ForBackup());
        if (kind != BackupFrameKind.Slots) return;
        for (int slot = backup.Slots.First; slot <= backup.Slots.Last; slot++)
        {
            if (wanted.Contains(slot)) Complete(slot, backup.Slots);
        }
    }

    /// <summary>Removes complete slots from the store again.</summary>
    public void Withdraw(SlotSet slots)
    {
        slots.Keep(wanted);
        completeSlots -= slots.Count;
        if (slots.Contains(AccessSlot)) Access = null;
        if (restored is not null && slots.Count > 0) GiveAway(slots); // a check has forgotten them already
    }

    /// <summary>Empties owned slots, so that they can be imported.</summary>
    private void GiveAway(SlotSet slots)
    {
        Do(new SlotsCommand(CommandKind.Leave, Source, false, slots).Encode());
        foreach (int slot in slots.Slots)
        {
            Do(new SlotCommand(CommandKind.Hand, slot, store.SlotAt(slot).Epoch, Source).Encode());
            Do(new SlotCommand(CommandKind.Release, slot, store.SlotAt(slot).Epoch, Number: int.MaxValue).Encode());
        }
    }

    private void TakeRecords(int slot, bool isFirst, ReadOnlySpan<byte> records)
    {
        if (isFirst) Begin(slot);
        if (!store.TryFill(slot, records)) throw Different(slot);
    }

    private void Begin(int slot)
    {
        SlotState now = store.SlotAt(slot);
        bool isAgain = now.Phase == SlotPhase.Importing; // the slot was not complete, and comes once more
        if (isAgain) Do(new SlotCommand(CommandKind.Release, slot, now.Epoch, default, now.Transfer.Stream, int.MaxValue).Encode());
        Do(new SlotCommand(CommandKind.BeginImport, slot, isAgain ? now.Epoch : now.Epoch + 1, Source, now.Transfer.Stream + 1).Encode());
    }

    private void Complete(int slot, in CopiedSlots copied)
    {
        if (copied.Level > FeatureLevels.Latest)
            throw new BackupDamagedException(
                $"the backup has data of feature level {copied.Level}, which this version of gache does not support. "
                + "Use the version that wrote the backup, or a newer one");
        if (copied.Level > store.FeatureLevel) Do(FeatureLevels.Encode(copied.Level));
        bool isEmpty = copied.Checksum == 0; // then no records come before this. There may be some of an earlier copy that broke off
        if (store.PhaseOf(slot) != SlotPhase.Importing || (isEmpty && store.RecordCountOf(slot) > 0)) Begin(slot);
        if (store.SlotChecksum(slot) != copied.Checksum || store.KeyCountOf(slot) != copied.Keys) throw Different(slot);
        if (++completeSlots == wanted.Count) store.EndFill(); // a restore from a pipe holds the stores of all shards
        if (slot == AccessSlot && store.TryGet(slot, ReservedKeys.Access, out ValueRef access)) Access = access.Bytes.ToArray();
        SlotState state = store.SlotAt(slot);
        if (restored is not { } now)
        {
            Do(new SlotCommand(CommandKind.DropImport, slot, state.Epoch + 1, Source).Encode());
            Do(new SlotCommand(CommandKind.Release, slot, state.Epoch + 1, Number: int.MaxValue).Encode());
            return;
        }

        ulong revision = copied.Revision + RecoveryRaise.At(now, copied.Revision).Revisions;
        PassedTime present = Age?.TimeOf(copied) ?? new(copied.Time, copied.RunningTime, Date: 0);
        var takeOver = new SlotCommand(CommandKind.TakeOver, slot, state.Epoch, Source, state.Transfer.Stream, revision, copied.Checksum);
        Do((takeOver with { SlotTime = present.SlotTime, RunningTime = present.RunningTime }).Encode());
    }

    private void Merge(ClusterSettings settings) => Do((ShardSettings.None with { Cluster = settings }).EncodeCommand());

    private void Do(byte[] command) => Invariant.Holds(
        store.Apply(store.AppliedIndex + 1, command).Status == ApplyStatus.Done,
        $"a slot could not be loaded: command {command[0]} was refused");

    private static BackupDamagedException Different(int slot) => new($"slot {slot} differs from what was backed up");
}
