using Gache.Store.Blocks;
using Gache.Store.Changes;
using Gache.Store.Paging;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Store.Eviction;

/// <summary>Walks around the keys of a cache in laps, and finds those least recently used. See DESIGN.md, "Eviction".</summary>
/// <param name="store">The store. Its owner must make this object an observer.</param>
/// <param name="keys">The keys that may be evicted.</param>
/// <param name="reads">Their last reads.</param>
public sealed class ColdKeys(KeyValueStore store, CacheKeys keys, RecentReads reads) : IChangeObserver
{
    private const int MaxFound = 1_024;
    private const int MaxSamples = 1_024;

    /// <summary>The work of one search, in passed records: about a millisecond.</summary>
    private const int MaxWork = 8_192;

    private const int WorkOfSeek = 4;

    private readonly List<UInt128> samples = []; // last uses of the keys that this lap has spared
    private readonly bool[] isEmpty = new bool[keys.Prefixes.Length]; // by prefix
    private ulong[]? arrivals; // by slot: the shard's revision when the slot came from another shard
    private long spared;
    private (long Last, long Present) sparedBytes = (long.MaxValue, 0); // by laps
    private long countedOwnerBytes;
    private long sparedInRow; // since the last cold key of this lap
    private long sampleEvery = 1;
    private UInt128 coldUpTo;
    private int lapsWithoutFind;
    private bool hasLapMetKeys;
    private (int Slot, int Prefix, byte[] After) hand = (0, 0, []);

    /// <summary>The keys that may be evicted.</summary>
    public CacheKeys Keys => keys;

    /// <summary>False if a whole lap has met no key, and none has come since.</summary>
    public bool MayExist { get; private set; } = true;

    /// <summary>The read from disk at which the last search has ended; null if there is none.</summary>
    public PageJob? Awaited { get; private set; }

    /// <summary>The bytes that the last lap has left, plus the counted growth; the greatest value before the first lap has ended.</summary>
    public long LeftBytes => Math.Max(sparedBytes.Last, sparedBytes.Present);

    /// <summary>The memory of all keys of the cache's application, or of the ordinary users, in bytes.</summary>
    internal long OwnerBytes =>
        keys.Application == 0 ? store.Bytes - store.Table.Applications.Total : store.Table.Applications.Of(keys.Application);

    /// <summary>Continues the lap until the found keys have this many bytes, or until the work of one search is done.</summary>
    /// <remarks>It also ends at data on disk. The next search should wait for <see cref="Awaited"/> then.</remarks>
    public List<byte[]> Search(long wantedBytes)
    {
        List<byte[]> found = [];
        ReadOnlySpan<byte> after = hand.After;
        Awaited = null;
        try
        {
            using PagerMode refusing = store.WaitsInApply ? default : store.Pager.Refuse();
            Search(wantedBytes, found, ref after);
        }
        catch (ColdDataException cold)
        {
            var from = new ScanPosition(hand.Slot, after.ToArray());
            var next = new ScanQuery(keys.Prefixes[hand.Prefix], from, Slot.Count - 1, MaxFound, int.MaxValue, WithValues: false);
            Awaited = store.LoadScan(next) ?? cold.Read;
        }

        hand.After = after.ToArray();
        if (hand.Slot == Slot.Count) EndLap();
        return found;
    }

    private void Search(long wantedBytes, List<byte[]> found, ref ReadOnlySpan<byte> after)
    {
        var cursor = default(BlockCursor);
        long lastLoaded = store.Pager.LoadedBytes + WalkAhead.SliceBytes;
        FindEmptyPrefixes();
        for (int work = 0; work < MaxWork && hand.Slot < Slot.Count && !HasReadEnough(); work++, MoveHand(), after = default)
        {
            bool hasKeys = keys.NeedExpiry ? store.Table.Dues.AreThereIn(hand.Slot) : !store.Table.Blocks.IsEmpty(hand.Slot);
            if (!hasKeys || !store.IsServed(hand.Slot)) continue;
            byte[] prefix = keys.Prefixes[hand.Prefix];
            if (keys.Application != 0 && store.KeyCountOf(hand.Slot, Databases.Of(prefix)) == 0) continue;
            if (store.SparesRead(hand.Slot, prefix)) continue;
            work += WorkOfSeek;
            for (store.SeekNext(ref cursor, hand.Slot, prefix, after); store.FindMatch(ref cursor, hand.Slot, prefix);)
            {
                BlockRecord record = cursor.Record;
                if (MayGo(record) && IsCold(record))
                {
                    found.Add(record.Key.ToArray());
                    wantedBytes -= BytesOf(record);
                }

                after = record.Key;
                if (++work >= MaxWork || wantedBytes <= 0 || found.Count == MaxFound || HasReadEnough()) return;
                cursor.MoveNext();
            }
        }

        bool HasReadEnough() => store.Pager.LoadedBytes >= lastLoaded;
    }

    /// <summary>Lets the samples so far say which keys are cold, if many were spared in a row. A whole lap may take seconds.</summary>
    public void Hurry()
    {
        if (sparedInRow >= MaxSamples) (coldUpTo, sparedInRow) = (UInt128.Max(coldUpTo, OldestQuarter()), 0);
    }

    /// <inheritdoc/>
    public void KeyChanged(in KeyChange change)
    {
        if (change.Kind == KeyChangeKind.Put) KeyTouched(change.Slot, change.Key);
    }

    /// <inheritdoc/>
    public void KeyTouched(int slot, ReadOnlySpan<byte> key)
    {
        if (hasLapMetKeys || !keys.Contains(key) || store.Imports.Contain(key)) return;

        // This only reads the tree, which has the new record already. A key that cannot go must not make writes wait for a lap.
        if (keys.NeedExpiry && !(store.Table.Blocks.TryFind(slot, key, out BlockRecord record) && record.Expires)) return;
        MayExist = hasLapMetKeys = true;
    }

    /// <inheritdoc/>
    public void SlotChanged(int slot, in SlotState before, in SlotState after)
    {
        if (before.Phase == SlotPhase.Importing && after.IsServed) (arrivals ??= new ulong[Slot.Count])[slot] = store.Revision;
        StateReplaced();
    }

    /// <inheritdoc/>
    public void StateReplaced() => MayExist = hasLapMetKeys = true;

    /// <summary>Adds the owner's growth since the last call to <see cref="LeftBytes"/>. The next lap corrects any error.</summary>
    /// <param name="slot">The slot that has changed. The present lap counts those itself that it has yet to reach.</param>
    /// <param name="isOfCache">False if a key has changed that cannot be evicted.</param>
    internal void CountGrowth(int slot, bool isOfCache)
    {
        long before = countedOwnerBytes, growth = (countedOwnerBytes = OwnerBytes) - before;
        if (growth <= 0 || !isOfCache) return;
        if (sparedBytes.Last != long.MaxValue) sparedBytes.Last += growth;
        if (slot < hand.Slot || (slot == hand.Slot && hand.After.Length > 0)) sparedBytes.Present += growth;
    }

    private static long BytesOf(BlockRecord record) =>
        record.Length + record.OutsideBytes + (record.IsHead ? record.Head.ItemBytes : 0);

    /// <summary>An application may list sixteen databases and use one. A lap through all would take sixteen times as long.</summary>
    private void FindEmptyPrefixes()
    {
        for (int i = 0; keys.Application != 0 && i < isEmpty.Length; i++)
            isEmpty[i] = store.Table.Reserved.KeysOf(Databases.Of(keys.Prefixes[i])) == 0;
    }

    private void MoveHand()
    {
        int next = Array.IndexOf(isEmpty, false, hand.Prefix + 1);
        hand = next >= 0 ? (hand.Slot, next, []) : (hand.Slot + 1, Math.Max(0, Array.IndexOf(isEmpty, false)), []);
    }

    /// <summary>An import would apply later changes to an evicted key, and leave a part of it.</summary>
    private bool MayGo(BlockRecord record) => (!keys.NeedExpiry || (record.Expires && keys.Contains(record.Key)))
        && !store.Table.Flushed.Contains(hand.Slot, record) && !store.Imports.Contain(record.Key);

    /// <summary>Returns the revision of a key's last use in the upper half. The lower half orders keys that arrived together.</summary>
    /// <remarks>The revisions of a moved key are those of another shard, and its reads there are unknown. So its arrival counts.</remarks>
    private UInt128 LastUseOf(BlockRecord record)
    {
        ulong used = Math.Max(Math.Min(record.Revision, store.Revision), reads.LastReadOf(record.Key, store.Revision));
        ulong arrived = arrivals?[hand.Slot] ?? 0;
        return new UInt128(Math.Max(used, arrived), used);
    }

    private bool IsCold(BlockRecord record)
    {
        hasLapMetKeys = true;
        UInt128 lastUse = LastUseOf(record);
        if (lastUse <= coldUpTo) lapsWithoutFind = 0;
        else if (spared++ % sampleEvery == 0) AddSample(lastUse);
        if (lastUse > coldUpTo) sparedBytes.Present += BytesOf(record);
        sparedInRow = lastUse <= coldUpTo ? 0 : sparedInRow + 1;
        return lastUse <= coldUpTo;
    }

    private void AddSample(UInt128 lastUse)
    {
        samples.Add(lastUse);
        if (samples.Count < MaxSamples) return;
        for (int i = 0; i < MaxSamples / 2; i++) samples[i] = samples[2 * i];
        samples.RemoveRange(MaxSamples / 2, MaxSamples / 2);
        sampleEvery *= 2;
    }

    private UInt128 OldestQuarter()
    {
        samples.Sort();
        return samples[samples.Count / 4];
    }

    private void EndLap()
    {
        // Clients may use all keys in each lap. Some must go nevertheless.
        lapsWithoutFind = samples.Count == 0 ? 0 : lapsWithoutFind + 1;
        coldUpTo = samples.Count == 0 ? UInt128.Zero : lapsWithoutFind > 2 ? UInt128.MaxValue : OldestQuarter();
        samples.Clear();
        sparedBytes = (sparedBytes.Present, 0);
        (MayExist, hasLapMetKeys, hand, spared, sparedInRow, sampleEvery) = (hasLapMetKeys, false, (0, 0, []), 0, 0, 1);
    }
}
