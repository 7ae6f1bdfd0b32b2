using Gache.Primitives;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Slots;

namespace Gache.Replication.Past;

/// <summary>A slot as its shard has handed it over.</summary>
/// <param name="Slot">The slot.</param>
/// <param name="State">Its state then, with the new epoch and the target.</param>
/// <param name="StoreTime">When that was.</param>
/// <param name="Backup">A backup of this slot, and of those that were handed over with it.</param>
internal sealed record HandedCopy(int Slot, SlotState State, ulong StoreTime, byte[] Backup);

/// <summary>Copies the slots that a shard hands over during a replay. By the target's clock, they may arrive after the moment.</summary>
internal sealed class HandedCopies(ShardId shard)
{
    /// <summary>The clocks of two leaders may differ by this much.</summary>
    private const ulong KeptMilliseconds = 10_000;

    private readonly Dictionary<int, HandedCopy> copies = [];
    private long slotsVersion = -1;

    /// <summary>The latest copy of each slot.</summary>
    public IEnumerable<HandedCopy> All => copies.Values;

    /// <summary>Copies the slots that were just handed over. Call this after each entry.</summary>
    public void Follow(KeyValueStore store)
    {
        if (slotsVersion == store.SlotsVersion) return;
        slotsVersion = store.SlotsVersion;
        var slots = new SlotSet();
        foreach (int slot in store.MovingSlots)
            if (store.PhaseOf(slot) == SlotPhase.Handed && copies.GetValueOrDefault(slot)?.State != store.SlotAt(slot)) slots.Add(slot);

        if (slots.Count == 0) return;
        ulong now = store.StoreTimeMilliseconds;
        foreach (HandedCopy old in copies.Values)
            if (old.StoreTime + KeptMilliseconds < now && store.PhaseOf(old.Slot) != SlotPhase.Handed) copies.Remove(old.Slot);

        var writer = new BackupWriter(default, DateTimeOffset.UnixEpoch);
        var copier = new SlotCopier(slots, shard, long.MaxValue) { TakesHanded = true };
        for (CopyState state = CopyState.More; state == CopyState.More;) state = copier.CopyNext(store, now, writer);
        writer.WriteEnd();
        byte[] backup = writer.Pending.ToArray();
        foreach (int slot in slots.Slots) copies[slot] = new HandedCopy(slot, store.SlotAt(slot), now, backup);
    }
}
