using Gache.Primitives;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Store.Backups;

/// <summary>The state of a copy after a page.</summary>
public enum CopyState
{
    /// <summary>More pages follow.</summary>
    More,

    /// <summary>All slots are copied.</summary>
    Complete,

    /// <summary>The copy cannot continue: the store's state was replaced, or one slot changes faster than it is read.</summary>
    Failed,
}

/// <summary>Copies slots out of a store that is in use, page by page. All slots are as they were at the first page.</summary>
/// <remarks>
/// Call this on the thread that owns the store. Slots that the shard does not serve are left out. If the old records exceed their limit,
/// the remaining slots are copied as they are then. The backup shows that, because it has the index of each slot.
/// </remarks>
/// <param name="wanted">The slots to copy.</param>
/// <param name="shard">The shard that the store is of.</param>
/// <param name="maxKeptBytes">The limit for records that changed before they were copied, in bytes.</param>
public sealed class SlotCopier(SlotSet wanted, ShardId shard, long maxKeptBytes)
{
    private const int MostTries = 4;

    /// <summary>The most pages of one call: 8 MiB, and about 16 ms.</summary>
    private const int MostPagesAtOnce = 32;

    private volatile SlotsCapture? capture;
    private (int Slot, int Tries) begun; // where the present capture began, and how many have begun there

    /// <summary>True if the old records have reached a quarter of their limit. Then copy without pauses. Any thread may read it.</summary>
    public bool IsFilling => capture?.KeptBytes >= maxKeptBytes / 4;

    /// <summary>True if the copy fails when the old records exceed their limit, instead of going on at a later index.</summary>
    public bool NeedsOneIndex { get; init; }

    /// <summary>For a state of the past in an outage: the milliseconds for which its store time has stood still.</summary>
    public ulong Downtime { get; init; }

    /// <summary>The first slot that is not complete; null before the first page and after the last. Read it between pages.</summary>
    public int? NextSlot => capture?.NextSlot;

    /// <summary>Begins to read the next pages from disk. Returns a read that <see cref="CopyNext"/> should wait for, or null.</summary>
    /// <param name="store">The state.</param>
    public PageJob? Load(KeyValueStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        if (!store.Pager.IsInUse) return null;
        return store.Pager.Obstacle is { IsDone: false } obstacle ? obstacle : capture?.Load();
    }

    /// <summary>Copies the next page, with about half a millisecond of work. The first one may be empty.</summary>
    /// <remarks>
    /// A slot must be of one index, and may be nearly the whole store. So while the old records fill up, a call copies several pages.
    /// The writers get less of the thread then, until the copy frees old records as fast as they come.
    /// </remarks>
    /// <param name="store">The state.</param>
    /// <param name="now">The shard's store time, in milliseconds.</param>
    /// <param name="target">Takes the page.</param>
    public CopyState CopyNext(KeyValueStore store, ulong now, BackupWriter target)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentNullException.ThrowIfNull(target);
        if (capture is { HasEnded: true } || (NeedsOneIndex && capture is { IsOvertaken: true })) return CopyState.Failed;
        if (capture is null or { IsOvertaken: true })
        {
            int from = capture?.NextSlot ?? 0;
            Abandon();
            begun = (from, from == begun.Slot ? begun.Tries + 1 : 1);
            if (begun.Tries > MostTries) return CopyState.Failed;
            capture = store.BeginCapture(Describe(store, now, from), maxKeptBytes);
            if (Load(store) is not null) return CopyState.More;
        }

        for (int pages = CountPages(capture.KeptBytes); pages > 0; pages--)
        {
            capture.WritePage(target);
            store.Trim(store.WaitsInApply);
            if (capture.NextSlot is null || (pages > 1 && Load(store) is not null)) break;
        }

        if (capture.NextSlot is not null) return CopyState.More;
        capture.End();
        return CopyState.Complete;
    }

    /// <summary>Frees the old records. Call this on the thread that owns the store when no more pages are wanted.</summary>
    public void Abandon() => capture?.End();

    /// <summary>Doubles the pages for each eighth of the limit, from a quarter on. A slot that begins again gets the most.</summary>
    private int CountPages(long keptBytes) => begun.Tries > 1
        ? MostPagesAtOnce
        : Math.Min(MostPagesAtOnce, 1 << (int)Math.Clamp((8.0 * keptBytes / maxKeptBytes) - 1, 0, 8));

    /// <summary>Describes the wanted slots as they are now. Empty slots in a row get one description.</summary>
    private IEnumerable<CopiedSlots> Describe(KeyValueStore store, ulong now, int from)
    {
        // The time of the last entry is old in a quiet shard, and the remaining time to live of a key counts from now.
        ulong passed = now > store.StoreTimeMilliseconds ? now - store.StoreTimeMilliseconds : 0;
        for (int slot = from; slot < Slot.Count; slot++)
        {
            if (!IsCopied(slot)) continue;
            (int first, ulong epoch) = (slot, store.SlotAt(slot).Epoch);
            while (IsEmpty(first) && slot + 1 < Slot.Count && IsEmpty(slot + 1) && store.SlotAt(slot + 1).Epoch == epoch) slot++;
            yield return CopiedSlots.Of(store, (first, slot), shard, passed, Downtime);
        }

        bool IsCopied(int slot) => wanted.Contains(slot) && store.IsServed(slot);

        bool IsEmpty(int slot) => store.RecordCountOf(slot) == 0 && IsCopied(slot);
    }
}
