using Gache.Primitives;
using Gache.Replication.Node.Recovery;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Lifecycle.Recovery;

/// <summary>
/// Updates the slots of a recovered state to their present owners. Slots that the shard gave away since then belong to others.
/// </summary>
/// <remarks>
/// Leaves only states that log commands make, too, so that every version can read its snapshot. Only reports of other shards count. If
/// there are none, the shard keeps all slots that it served.
/// </remarks>
/// <param name="store">The state to update.</param>
/// <param name="old">The shard that the state belongs to.</param>
/// <param name="sight">The knowledge of the rest of the cluster.</param>
internal sealed class SlotSettlement(KeyValueStore store, ShardId old, RecoverySight sight)
{
    /// <summary>The slots that were given up here because another shard owns them.</summary>
    public SlotSet GivenUp { get; } = new();

    /// <summary>The slots that the shard received after this state. Their data is not here, so they start empty.</summary>
    public SlotSet Gained { get; } = new();

    /// <summary>Applies the needed commands, each at the next index.</summary>
    public void Apply()
    {
        for (int slot = 0; slot < Slot.Count; slot++) Settle(slot);
    }

    /// <summary>Makes this state the owner of all slots. Slots without data here are empty.</summary>
    public void ClaimAll()
    {
        for (int slot = 0; slot < Slot.Count; slot++)
        {
            SlotState now = store.SlotAt(slot);
            if (now.IsServed) continue;
            if (now.Phase == SlotPhase.Handed)
            {
                store.TakeBack(slot);
                continue;
            }

            if (now.Phase is SlotPhase.Cleaning or SlotPhase.Importing) Release(slot);
            TakeOverEmpty(slot, now.Epoch + 1, old);
        }
    }

    private void Settle(int slot)
    {
        if (store.SlotAt(slot).Phase == SlotPhase.Keeping) store.UndoKeep(slot);
        (ShardId owner, ulong epoch) = sight.OwnerOf(slot);
        SlotState now = store.SlotAt(slot);
        ulong servedAt = now.Phase == SlotPhase.Handed ? now.Epoch - 1 : now.Epoch; // the epoch at which it was last served here
        bool isMoved = !owner.IsNone && owner != old && epoch > servedAt;

        // This may be the only copy left, if the owner lost its data too. Then the slot stays handed over, and the owner is asked, as in
        // any move.
        bool mayRelease = sight.HasLeader(owner);

        // An owner that was recovered since may lack the last writes.
        bool mayDelete = mayRelease && epoch < servedAt + RecoveryRaise.LeastEpochs;
        switch (now.Phase)
        {
            case SlotPhase.Owned or SlotPhase.Leaving or SlotPhase.Handed when isMoved:
                GiveUp(slot, owner, servedAt, epoch, mayDelete);
                break;
            case SlotPhase.Handed when owner == old && epoch > now.Epoch: // it had come back
                store.TakeBack(slot);
                break;
            case SlotPhase.None or SlotPhase.Dropped or SlotPhase.Cleaning when owner == old && epoch > now.Epoch:
                if (now.Phase == SlotPhase.Cleaning) Release(slot);
                TakeOverEmpty(slot, epoch, default);
                Gained.Add(slot);
                break;
            case SlotPhase.None or SlotPhase.Dropped or SlotPhase.Cleaning when isMoved && mayRelease:
                LetGo(slot, epoch);
                break;
            case SlotPhase.Importing when owner == old && epoch >= now.Epoch:
                // The slot had arrived, and its source deleted it. The records here may be all that is left. The old shard may have moved
                // the slot on, so it needs the epoch of this recovery, and cannot wait for a source that has no leader.
                Do(store.EndOfImport(slot, now));
                Gained.Add(slot);
                break;
            case SlotPhase.Importing when isMoved && owner != now.Transfer.Peer && epoch < now.Epoch + RecoveryRaise.LeastEpochs:
                // It had arrived, and the old shard moved it on. The source may still wait for a word from here.
                Do(store.EndOfImport(slot, now));
                GiveUp(slot, owner, servedAt, epoch, mayDelete);
                break;
        }

        // Any other import stays as it is. Its source continues it, or says that it has let the slot go.
    }

    /// <summary>Deletes what is here of a slot that another shard owns.</summary>
    /// <remarks>
    /// The slot may have come here after this state, and gone on. Its source may still have an older copy for this shard. It must learn
    /// that the slot has had an owner since, and must not send the copy.
    /// </remarks>
    private void LetGo(int slot, ulong epoch)
    {
        if (store.SlotAt(slot).Phase is SlotPhase.Cleaning or SlotPhase.Handed) Release(slot);
        if (store.SlotAt(slot).Epoch < epoch) store.NoteOwnedElsewhere(slot, epoch);
    }

    /// <summary>Hands a slot to its present owner, and deletes it here if that owner has all of it.</summary>
    /// <remarks>
    /// The copy is kept for that shard, and not for the target of an earlier move: that move may have been given up, and its target would
    /// say that it never owned the slot. Recoveries raise an epoch by multiples of their least amount, so the rest tells when the owner got
    /// the slot.
    /// </remarks>
    private void GiveUp(int slot, ShardId owner, ulong servedAt, ulong epoch, bool mayDelete)
    {
        store.KeepFor(slot, owner, servedAt + Math.Max(1, (epoch - servedAt) % RecoveryRaise.LeastEpochs));
        if (mayDelete) LetGo(slot, epoch);
        GivenUp.Add(slot);
    }

    private void TakeOverEmpty(int slot, ulong epoch, ShardId from)
    {
        var import = new SlotCommand(CommandKind.BeginImport, slot, epoch, from, Stream: 1);
        Do(import);
        Do(import with { Kind = CommandKind.TakeOver, Number = store.Revision });
    }

    private void Release(int slot)
    {
        do Do(new SlotCommand(
            CommandKind.Release, slot, store.SlotAt(slot).Epoch, Stream: store.SlotAt(slot).Transfer.Stream, Number: int.MaxValue));
        while (store.SlotAt(slot).Phase == SlotPhase.Cleaning);
    }

    private void Do(in SlotCommand command) => Do(command.Encode());

    private void Do(byte[] command)
    {
        ApplyResult result = store.Apply(store.AppliedIndex + 1, command);
        Invariant.Holds(result.Status == ApplyStatus.Done, $"a slot could not be settled for a recovery: command {command[0]} was refused");
    }
}
