using Gache.Primitives;
using Gache.Replication.Paging;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Moves;
using Gache.Store.Slots;

namespace Gache.Archive.Replays;

/// <summary>A slot as its shard has handed it over.</summary>
/// <param name="Head">Describes it for a backup.</param>
/// <param name="State">Its state then, with the new epoch and the target.</param>
/// <param name="StoreTime">When that was.</param>
/// <param name="UserKeys">The number of its keys, without gache's own.</param>
/// <param name="Pages">Each returns the next records. It may read them from a scratch file.</param>
internal sealed record HandedCopy(CopiedSlots Head, SlotState State, ulong StoreTime, long UserKeys, IReadOnlyList<Func<byte[]>> Pages)
{
    public int Slot => Head.First;
}

/// <summary>Copies the slots that a shard hands over during a replay. By the target's clock, they may arrive after the moment.</summary>
/// <param name="shard">The shard.</param>
/// <param name="spool">Takes the pages of large slots; null to hold them in memory.</param>
internal sealed class HandedCopies(ShardId shard, ScratchFile? spool)
{
    /// <summary>The clocks of two leaders may differ by this much.</summary>
    private const ulong KeptMilliseconds = 10_000;

    private const int PageBytes = 256 << 10;

    /// <summary>So much of each slot stays in memory.</summary>
    private const int ResidentBytes = 1 << 20;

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

        foreach (int slot in slots.Slots) copies[slot] = Copy(store, slot);
    }

    private HandedCopy Copy(KeyValueStore store, int slot)
    {
        List<Func<byte[]>> pages = [];
        using SlotExport export = store.BeginExport(slot);
        for (long bytes = 0; !export.IsCaughtUp;)
        {
            byte[] page = export.Next(PageBytes);
            bytes += page.Length;
            if (page.Length == 0) continue;
            pages.Add(bytes > ResidentBytes && spool?.TryAppend(page) is { } offset ? OnDisk(offset, page.Length) : Hold(page));
        }

        SlotState state = store.SlotAt(slot);
        var head = CopiedSlots.Of(store, (slot, slot), shard);
        return new HandedCopy(head, state, store.StoreTimeMilliseconds, store.UserKeyCountOf(slot), pages);

        static Func<byte[]> Hold(byte[] page) => () => page;
    }

    private Func<byte[]> OnDisk(long offset, int length) => () =>
    {
        byte[] page = new byte[length];
        return spool!.TryRead(offset, page) ? page : throw new IOException($"{spool.Path} is too short");
    };
}
