using System.Text;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;
using Gache.Store.Time;
using Gache.Store.WriteLimits;
using Xunit;

namespace Gache.Store.Tests.Items;

/// <summary>Changes collections as a leader does, and checks the item trees.</summary>
internal static class ItemDriver
{
    public const int MaxEntryBytes = 16 << 20;

    /// <summary>Rehearses a command, and applies its entry if there is one.</summary>
    public static CommandEnd Run(
        this KeyValueStore store, byte[] key, Action<Rehearsal> command, Moment now = default, bool hasSpace = true,
        double usedReserve = 1, bool isLong = true)
    {
        Limit limit = hasSpace ? Limit.None : new(LimitKind.Data, (100 + (long)(25 * usedReserve)) << 20, 100 << 20, 25 << 20);
        var keys = new Rehearsal(store, MaxEntryBytes) { IsLong = isLong, WriteLimits = new(limit) };
        keys.Begin(now);
        keys.BeginCommand(Slot.Of(key), null);
        command(keys);
        CommandEnd end = keys.EndCommand(out _);
        foreach (byte[] entry in keys.End()) store.Apply(store.AppliedIndex + 1, entry);
        return end;
    }

    /// <summary>Replaces a key by a list of numbered items.</summary>
    public static void Fill(this KeyValueStore store, byte[] key, int items, Expiry expiry = default, int valueBytes = 10) =>
        Assert.Equal(CommandEnd.Done, store.Run(key, keys => keys.Create(key, ValueKind.List, expiry)!.Append(items, valueBytes)));

    /// <summary>Adds numbered items.</summary>
    public static void Append(this Collection list, int items, int valueBytes = 10)
    {
        byte[] value = new byte[valueBytes];
        for (int i = 0; i < items; i++) list.Put(Encoding.ASCII.GetBytes($"{list.Count++:d6}"), value);
    }

    /// <summary>Adds an element to a run if it fits. A missing run is created.</summary>
    public static void AddToRun(this Collection list, byte[] key, ReadOnlySpan<byte> element)
    {
        byte[] buffer = new byte[RunDraft.BufferBytes];
        RunDraft draft = list.TryGet(key, out _) ? new(buffer, list.At(list.RankOf(key)), first: 0) : new(buffer);
        if (draft.TryAdd(element)) list.PutRun(key, draft);
    }

    /// <summary>Sets the count of a list to that of its elements.</summary>
    public static void Recount(this Collection list)
    {
        long elements = 0;
        foreach (Item item in list.Read()) elements += item.Elements;
        list.Count = elements;
    }

    /// <summary>Returns the number of items that a reader finds under a key.</summary>
    public static int ItemsOf(this KeyValueStore store, byte[] key)
    {
        var keys = new AppliedKeys(store);
        keys.BeginCommand(Slot.Of(key), null);
        int items = 0;
        if (keys.Open(key, ValueKind.List) is not { } list) return 0;
        foreach (Item _ in list.Read()) items++;
        return items;
    }

    /// <summary>Applies time entries until nothing waits for its deletion. Returns their number.</summary>
    public static int CatchUp(this KeyValueStore store)
    {
        int entries = 0;
        for (; store.NextDueMilliseconds <= store.StoreTimeMilliseconds; entries++)
            store.Apply(store.AppliedIndex + 1, Command.EncodeTime(store.StoreTimeMilliseconds));

        return entries;
    }

    /// <summary>Checks that each head has just its items, all other items have a tombstone, and each tombstone has an item.</summary>
    public static void AssertWhole(this KeyValueStore store, int slot)
    {
        Dictionary<ulong, (long Items, long Bytes)> found = [];
        List<ulong> dropped = [];
        var cursor = default(BlockCursor);
        for (cursor.SeekBehind(store.Table.Blocks, Trees.ItemsOf(slot), default); !cursor.IsAtEnd; cursor.MoveNext())
        {
            ReadOnlySpan<byte> key = cursor.Record.Key;
            if (ItemKeys.IsTombstone(key))
            {
                dropped.Add(ItemKeys.IdOf(key[1..]));
                continue;
            }

            (long items, long bytes) = found.GetValueOrDefault(ItemKeys.IdOf(key));
            found[ItemKeys.IdOf(key)] = (items + 1, bytes + CollectionHead.BytesOfItem(key.Length, cursor.Record.Value.Length));
        }

        for (cursor.SeekBehind(store.Table.Blocks, slot, default); !cursor.IsAtEnd; cursor.MoveNext())
        {
            if (!cursor.Record.IsHead || !CollectionHead.Parse(cursor.Record.Value).HasItems) continue;
            var head = CollectionHead.Parse(cursor.Record.Value);
            Assert.True(found.Remove(head.Id, out (long, long) sums), "a head has no items of its own");
            Assert.Equal((head.Items, head.Bytes), sums);
            Assert.Equal(store.Table.DueFields.DuesOf(Trees.ItemsOf(slot), head), FieldDues.Of(cursor.Record));
        }

        Assert.Equal(dropped, found.Keys);
    }
}
