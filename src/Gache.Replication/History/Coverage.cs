using Gache.Store;
using Gache.Store.Slots;

namespace Gache.Replication.History;

/// <summary>Neighbouring slots that this shard serves, and the point from which the history knows their changes.</summary>
/// <param name="First">The first slot.</param>
/// <param name="Last">The last slot, included.</param>
/// <param name="Epoch">The epoch at which the slots are served.</param>
/// <param name="Begin">Changes after this revision are known, unless they were trimmed.</param>
/// <param name="IsWhole">True if that is the whole epoch.</param>
internal readonly record struct OpenRun(int First, int Last, ulong Epoch, ulong Begin, bool IsWhole);

/// <summary>A slot's epoch that has ended: this shard served the slot until it handed it over, or kept it at a later epoch.</summary>
/// <param name="Slot">The slot.</param>
/// <param name="Epoch">The epoch.</param>
/// <param name="Begin">As in <see cref="OpenRun"/>.</param>
/// <param name="IsWhole">As in <see cref="OpenRun"/>.</param>
/// <param name="End">The shard's last change before the epoch ended.</param>
/// <param name="Next">The epoch that follows. There can be no other between the two.</param>
internal readonly record struct EndedEpoch(int Slot, ulong Epoch, ulong Begin, bool IsWhole, ulong End, ulong Next);

/// <summary>The slots whose changes a history knows, and from where on. Immutable.</summary>
/// <remarks>Revisions of two shards cannot be compared. Epochs can, because each belongs to one shard. So a place in a slot's changes is an epoch and
/// a revision. A reader that has come to the end of an epoch continues at the beginning of the next one, wherever that is.</remarks>
internal sealed class Coverage
{
    /// <summary>The most ended epochs that are remembered. The earliest is forgotten first.</summary>
    public const int MaxEnded = Slot.Count + ForgottenAtOnce;

    /// <summary>A search of all ended epochs for each further one would hold the step for a tenth of a second in a bundled move.</summary>
    private const int ForgottenAtOnce = 1_024;

    /// <summary>The ended epochs are in pages of so many slots. One entry may end many, and each copies only its page.</summary>
    private const int PageSlots = 128;

    private readonly OpenRun[] open;
    private readonly EndedEpoch[][] pages; // by slot, then by epoch
    private EndedEpoch[]? allEnded; // built when it is read
    private OpenRun[]? joined; // built when it is read: if many slots arrive one after the other, each would otherwise need a new and longer array

    private Coverage(OpenRun[] open, EndedEpoch[][] pages) => (this.open, this.pages) = (open, pages);

    /// <summary>The slots that are served, in order.</summary>
    public IReadOnlyList<OpenRun> Open => open;

    /// <summary>The served slots, with neighbours of one epoch joined into one run. The run gets the latest of their beginnings: a reader that is
    /// further sees no difference.</summary>
    public IReadOnlyList<OpenRun> Joined => joined ??= Join(open);

    /// <summary>Returns the coverage right after a state was loaded. Only later changes are known.</summary>
    public static Coverage Of(KeyValueStore store)
    {
        var runs = new List<OpenRun>();
        for (int slot = 0; slot < Slot.Count; slot++)
        {
            SlotState state = store.SlotAt(slot);
            if (state.IsServed) Add(runs, new OpenRun(slot, slot, state.Epoch, store.Revision, store.Revision == 0));
        }

        return new Coverage([.. runs], [.. Enumerable.Repeat<EndedEpoch[]>([], Slot.Count / PageSlots)]);
    }

    /// <summary>Returns the run that has a slot, or null if the slot is not served.</summary>
    public OpenRun? Find(int slot)
    {
        int at = IndexOf(slot);
        return at < open.Length && open[at].First <= slot ? open[at] : null;
    }

    /// <summary>Returns the coverage after a slot's state changed.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="before">The slot's state before.</param>
    /// <param name="after">The slot's state now.</param>
    /// <param name="last">The revision of the shard's last change.</param>
    /// <returns>This object if nothing changed for a reader.</returns>
    public Coverage With(int slot, in SlotState before, in SlotState after, ulong last)
    {
        if (before.IsServed == after.IsServed && (!after.IsServed || before.Epoch == after.Epoch)) return this;
        OpenRun? known = Find(slot);
        bool isKept = before.Phase == SlotPhase.Leaving && after.Phase == SlotPhase.Keeping;
        EndedEpoch[][] over = pages;
        if (known is { } run && (isKept || after.Phase == SlotPhase.Handed))
            over = WithEnded(new EndedEpoch(slot, run.Epoch, run.Begin, run.IsWhole, last, after.Epoch));
        else if (before.IsServed && after.IsServed) over = WithoutEnded(slot); // a recovery: earlier changes may be lost

        // An epoch is whole if it began while this history ran: a move brought the slot, or the slot was kept.
        bool isWhole = isKept || before.Phase == SlotPhase.Importing;
        return new Coverage(After(slot, after.IsServed ? new OpenRun(slot, slot, after.Epoch, last, isWhole) : null), over);
    }

    /// <summary>Cuts a reader's places into pieces that are alike to this history.</summary>
    /// <param name="places">How far the reader has come in which slots; in order, without overlap.</param>
    /// <param name="trimmed">Changes up to this revision may be gone.</param>
    public List<HistoryPiece> Match(IReadOnlyList<SlotPlace> places, ulong trimmed)
    {
        var pieces = new List<HistoryPiece>(places.Count);
        var wide = (OpenRun[])Joined;
        EndedEpoch[] ended = allEnded ??= [.. pages.SelectMany(static page => page)];
        int next = 0; // index in wide
        foreach (SlotPlace place in places)
        {
            (int at, int over) = (-1, 0); // looked up only if they are needed
            for (int slot = place.First; slot <= place.Last;)
            {
                while (next < wide.Length && wide[next].Last < slot) next++;
                if (next < wide.Length && wide[next] is { } alike && alike.First <= slot && alike.Epoch == place.Epoch && Math.Max(alike.Begin, trimmed) <= place.Revision)
                {
                    int end = Math.Min(place.Last, alike.Last);
                    pieces.Add(Judge(slot, end, place, alike, null, trimmed));
                    slot = end + 1;
                    continue;
                }

                if (at < 0) (at, over) = (IndexOf(slot), FirstFrom(ended, slot, static epoch => epoch.Slot));
                while (at < open.Length && open[at].Last < slot) at++;
                OpenRun? run = at < open.Length && open[at].First <= slot ? open[at] : null;
                int last = Math.Min(place.Last, run?.Last ?? (at < open.Length ? open[at].First - 1 : Slot.Count - 1));

                // Only the reader's own epoch and later ones can matter to it.
                while (over < ended.Length && (ended[over].Slot < slot || (ended[over].Slot <= last && ended[over].Epoch < place.Epoch))) over++;
                EndedEpoch? epoch = null;
                if (over < ended.Length && ended[over].Slot <= last)
                {
                    if (ended[over].Slot == slot) (epoch, last) = (ended[over], slot);
                    else last = ended[over].Slot - 1;
                }

                pieces.Add(Judge(slot, last, place, run, epoch, trimmed));
                slot = last + 1;
            }
        }

        return pieces;
    }

    private static HistoryPiece Judge(int first, int last, SlotPlace place, OpenRun? run, EndedEpoch? epoch, ulong trimmed)
    {
        var piece = new HistoryPiece(first, last, place.Epoch, place.Revision, PieceFate.Unknown, place.Epoch, place.Revision);
        if (run is { } served && served.Epoch == place.Epoch)
        {
            return IsCovered(served.Begin, served.IsWhole)
                ? piece with { Fate = PieceFate.Served, From = Math.Max(place.Revision, served.Begin) }
                : piece with { Fate = PieceFate.Compacted };
        }

        if (epoch is { } over && over.Epoch == place.Epoch)
        {
            return place.Revision >= over.End || IsCovered(over.Begin, over.IsWhole)
                ? piece with { Fate = PieceFate.Over, From = Math.Max(place.Revision, over.Begin), End = over.End, Next = over.Next }
                : piece with { Fate = PieceFate.Compacted };
        }

        bool isPassed = run?.Epoch > place.Epoch || epoch?.Epoch > place.Epoch;
        return isPassed ? piece with { Fate = PieceFate.Passed } : piece;

        bool IsCovered(ulong begin, bool isWhole) => Math.Max(begin, trimmed) <= place.Revision || (isWhole && begin >= trimmed && place.Revision <= begin);
    }

    private static void Add(List<OpenRun> runs, OpenRun next)
    {
        if (runs.Count > 0 && runs[^1] is { } last && last.Last == next.First - 1 && last with { First = next.First, Last = next.Last } == next)
            runs[^1] = last with { Last = next.Last };
        else runs.Add(next);
    }

    private static OpenRun[] Join(OpenRun[] open)
    {
        var runs = new List<OpenRun>();
        foreach (OpenRun run in open)
        {
            if (runs.Count > 0 && runs[^1] is { } last && last.Last == run.First - 1 && last.Epoch == run.Epoch)
                runs[^1] = last with { Last = run.Last, Begin = Math.Max(last.Begin, run.Begin), IsWhole = false };
            else runs.Add(run);
        }

        return [.. runs];
    }

    private OpenRun[] After(int slot, OpenRun? now)
    {
        var runs = new List<OpenRun>(open.Length + 2);
        bool isAdded = now is null;
        foreach (OpenRun run in open)
        {
            if (!isAdded && run.First > slot) AddNow();
            if (slot < run.First || slot > run.Last)
            {
                Add(runs, run);
                continue;
            }

            if (run.First < slot) Add(runs, run with { Last = slot - 1 });
            if (!isAdded) AddNow();
            if (run.Last > slot) Add(runs, run with { First = slot + 1 });
        }

        if (!isAdded) AddNow();
        return [.. runs];

        void AddNow()
        {
            Add(runs, now!.Value);
            isAdded = true;
        }
    }

    private EndedEpoch[][] WithEnded(EndedEpoch epoch)
    {
        EndedEpoch[][] next = [.. pages];
        if (pages.Sum(static page => page.Length) >= MaxEnded)
        {
            IEnumerable<EndedEpoch> inOrder = pages.SelectMany(static page => page).OrderBy(static one => (one.End, one.Epoch));
            HashSet<EndedEpoch> earliest = [.. inOrder.Take(ForgottenAtOnce)];
            next = Array.ConvertAll(pages, page => Array.FindAll(page, one => !earliest.Contains(one)));
        }

        EndedEpoch[] own = next[epoch.Slot / PageSlots];
        int at = 0;
        while (at < own.Length && (own[at].Slot < epoch.Slot || (own[at].Slot == epoch.Slot && own[at].Epoch < epoch.Epoch))) at++;
        next[epoch.Slot / PageSlots] = [.. own.AsSpan(0, at), epoch, .. own.AsSpan(at)];
        return next;
    }

    private EndedEpoch[][] WithoutEnded(int slot)
    {
        EndedEpoch[][] next = [.. pages];
        next[slot / PageSlots] = [.. next[slot / PageSlots].Where(epoch => epoch.Slot != slot)];
        return next;
    }

    /// <summary>Returns the index of the first run that ends at the slot or after it.</summary>
    private int IndexOf(int slot) => FirstFrom(open, slot, static run => run.Last);

    private static int FirstFrom<T>(T[] sorted, int slot, Func<T, int> slotOf)
    {
        (int low, int high) = (0, sorted.Length);
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (slotOf(sorted[middle]) < slot) low = middle + 1;
            else high = middle;
        }

        return low;
    }
}
