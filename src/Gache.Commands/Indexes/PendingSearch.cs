using System.Globalization;
using System.Text;
using Gache.Primitives;
using Gache.Search;
using Gache.Store;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>
/// The work that a <see cref="SearchPart"/> leaves when it outlasts its first slice. It connects the search with the store, which
/// shows it each document before that changes. Only the store's owner may call it, unless a member says otherwise.
/// </summary>
/// <param name="firstUnits">The work that the command itself may do, in the units of <see cref="PartSearch.Work"/>.</param>
public sealed class PendingSearch(int firstUnits) : IDisposable
{
    /// <summary>About 0.2 ms. A selective query or a first page needs no more.</summary>
    public const int DefaultFirstUnits = 2_048;

    /// <summary>A search that holds more memory needs a reservation, and writes its part on another thread.</summary>
    public const int MaxBytesInStep = 1 << 20;

    private const int WorkOfUnit = 256;

    /// <summary>A search with more work reads its documents as a scan does, so that they displace no others.</summary>
    private const int MaxUnitsOfUse = 16 * DefaultFirstUnits;

    private PartSearch? search;
    private StoredDocuments? documents;
    private Pager? pager;
    private KeyValueStore? followed;
    private long untoldChanges;
    private long waitingKeys; // for a build, at the start
    private SlotSet slots = SlotSet.All;

    /// <summary>The search, if the last run of the command has left work; otherwise that run has the answer.</summary>
    public PartSearch? Open { get; private set; }

    /// <summary>True if the state of the search's start cannot be read any more. The client's node must ask again.</summary>
    public bool IsOutdated { get; private set; }

    /// <summary>True if the last run of the command could not begin, because changed keys were not indexed yet.</summary>
    public bool HasMetChanges { get; internal set; }

    /// <summary>True if a node of version 0.8.0 has asked for the search.</summary>
    public bool TellsCausesAsText { get; set; }

    /// <summary>The time of the slices after the first one.</summary>
    public TimeSpan Time { get; set; }

    /// <summary>The read from disk that the next slice should wait for; null if there is none.</summary>
    public PageJob? Awaited => documents?.Loads.Awaited is { IsDone: false } read ? read : null;

    /// <summary>The work of the first slice, as <see cref="Store.Effects.Keyspace.Spend"/> counts it.</summary>
    internal long FirstWork => Math.Min(search!.Work, firstUnits) * WorkOfUnit;

    /// <summary>Does about so many units of work. Returns true if a further slice is needed.</summary>
    public bool RunSlice(int units)
    {
        using PagerMode waiting = pager!.Wait(passes: search!.Work > MaxUnitsOfUse);
        if (IsReadable()) search.RunSlice(units);
        bool needsMore = search.Next == SearchStep.Slice && !IsOutdated;
        if (!needsMore) StopFollowing();
        return needsMore;
    }

    /// <summary>Returns the reply of the command, once the search has read everything. Any thread may call it.</summary>
    public byte[] Finish()
    {
        byte[] bits = slots.ToBits(), results = IndexQuery.WithProgress(search!.Finish(TellsCausesAsText), waitingKeys);
        return [.. "*2\r\n"u8, .. HeadOf(bits), .. bits, .. "\r\n"u8, .. HeadOf(results), .. results, .. "\r\n"u8];

        static byte[] HeadOf(byte[] bulk) => Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"${bulk.Length}\r\n"));
    }

    /// <summary>Ends the search. Any thread may call it. The store forgets the search at its next change or search.</summary>
    public void Dispose() => search?.Dispose();

    /// <summary>Forgets the last run of the command. Returns its query, which owns the prepared distances and terms.</summary>
    internal IndexQuery? Restart()
    {
        StopFollowing();
        (Open, IsOutdated, HasMetChanges) = (null, false, false);
        return search?.Query;
    }

    /// <summary>Begins the search in the store's present state. Returns the reply, or null if work is left.</summary>
    internal byte[]? Begin(KeyValueStore store, IndexQuery query, LiveIndex index, SlotSet wanted, bool hidesOthers)
    {
        if (search?.Index != index.Index)
        {
            search?.Dispose();
            search = new PartSearch(query, index.Index);
        }

        (slots, untoldChanges, waitingKeys) = (wanted, store.UntoldChanges, index.WaitingIn(wanted));
        documents = new StoredDocuments(store, index.Scope, isOfSearch: true) { Visible = hidesOthers ? wanted : null };
        pager = store.Pager;
        search.Begin(documents, isOnlyPart: wanted.Count == Slot.Count, firstUnits);
        if (search is { Next: SearchStep.Finish, HeldBytes: <= MaxBytesInStep, Fault: null }) return Finish();
        if (search.IsReading) Follow(store);
        Open = search;
        return null;
    }

    private bool IsReadable() => !(IsOutdated |= followed is not null && followed.UntoldChanges != untoldChanges);

    private void Follow(KeyValueStore store)
    {
        // A search may end on any thread, so it cannot leave the store then. In a shard without writes, ended ones would pile up.
        foreach (Action<ReadOnlySpan<byte>> follower in Delegate.EnumerateInvocationList(store.KeyChanging))
            if (follower.Target is PendingSearch { search.IsReading: false } ended) ended.StopFollowing();

        (followed = store).KeyChanging += BeforeChange;
    }

    private void BeforeChange(ReadOnlySpan<byte> key)
    {
        using PagerMode waiting = pager!.Wait();
        if (!search!.IsReading || !IsReadable()) StopFollowing();
        else if (documents!.Has(key) && !Planted.Is(PlantedFault.SearchSeesLaterWrite))
            search.BeforeChange(Databases.NameOf(key));
    }

    private void StopFollowing()
    {
        followed?.KeyChanging -= BeforeChange;
        followed = null;
    }
}
