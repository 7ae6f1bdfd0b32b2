using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Store.Tests.Backups;
using Gache.Store.Tests.Blocks;
using Gache.Store.Tests.Moves;
using Gache.Store.Time;
using Xunit;
using static Gache.Store.Tests.Moves.MoveDriver;

namespace Gache.Store.Tests.Items;

/// <summary>Collections in moves, backups and snapshots.</summary>
public sealed class CopiedCollectionsTests : IDisposable
{
    private readonly MoveDriver move = new();

    private KeyValueStore Source => move.Source;

    public void Dispose() => move.Dispose();

    public static TheoryData<string> Damages => [.. DamagedRecords.Keys];

    private static Dictionary<string, (bool IsHead, byte[] Key, byte[] Value, ulong Revision, ulong Due)> DamagedRecords => new()
    {
        ["a short head"] = (true, Key(1), Head()[..^1], 1, 0),
        ["a long head"] = (true, Key(1), [.. Head(), .. new byte[CollectionHead.MaxStateBytes + 1]], 1, 0),
        ["a large head"] = (true, Key(1), [.. Head(), .. new byte[3_000]], 1, 0),
        ["a head of too long a string"] = (true, Key(1), Head(ValueKind.String, items: StoreLimits.MaxStringBytes + 1), 1, 0),
        ["a head of an unknown type"] = (true, Key(1), Head(kind: ValueKind.Json + 1), 1, 0),
        ["a document with items"] = (true, Key(1), Head(kind: ValueKind.Json), 1, 0),
        ["a head without an id"] = (true, Key(1), Head(id: 0), 1, 0),
        ["a head without items"] = (true, Key(1), Head(items: 0), 1, 0),
        ["an item whose id is cut off"] = (false, [2, 1], [], 1, 0),
        ["an item whose id begins with a zero"] = (false, [2, 0, 1], [], 1, 0),
        ["an item whose id is too long"] = (false, [9, 1, 1, 1, 1, 1, 1, 1, 1, 1], [], 1, 0),
        ["an item whose key is too long"] = (false, [1, 1, .. new byte[Collection.MaxKeyBytes + 1]], [], 1, 0),
        ["a tombstone that expires"] = (false, [0, 1, 1], [], 1, 5),
        ["an item with another revision"] = (false, [1, 1], [], 2, 0),
        ["a tombstone without an id"] = (false, [0], [], 1, 0),
        ["a tombstone of one item"] = (false, [0, 1, 1, 7], [], 1, 0),
    };

    [Fact]
    public void The_target_of_a_move_goes_on_to_delete_a_removed_collection()
    {
        Source.Fill(Key(1), 3_000);
        Source.Fill(Key(2), 100);
        Assert.True(move.Leave() && move.BeginImport(2));
        using SlotExport export = Source.BeginExport(Number);
        ulong chunk = move.Stream(export, 2, 1, 0);
        Source.Delete(Key(1));
        Source.Run(Key(2), keys => keys.Copy(Key(2), Key(3), Expiry.Never, removesSource: true));
        Assert.True(move.Hand(1));
        Assert.False(Source.IsBehind);
        move.Stream(export, 2, 1, chunk);
        Assert.False(move.Target.IsBehind);
        Assert.True(move.TakeOver(2));
        Assert.InRange(move.Target.CatchUp(), 2, 3);
        Assert.Equal((100, 101), (move.Target.ItemsOf(Key(3)), move.Target.RecordCountOf(Number)));
        Assert.True(Release(Source, 2, most: 10_000));
        Assert.Equal(0, Source.DataBytes);
    }

    /// <summary>A recovered shard may have only the first part of an import, and no source for the rest.</summary>
    [Fact]
    public void An_import_that_ends_at_any_record_serves_only_whole_collections()
    {
        for (int i = 1; i <= 4; i++) Source.Fill(Key(i), 10);
        using SlotExport export = Source.BeginExport(Number);
        List<byte[]> records = [];
        while (!export.IsCaughtUp) records.Add(export.Next(1));
        Source.Run(Key(1), keys => keys.Copy(Key(1), Key(0), Expiry.Never, removesSource: true));
        Source.Run(Key(2), keys => keys.Open(Key(2), ValueKind.List)!.Append(2));
        Source.Delete(Key(4));
        while (!export.IsCaughtUp) records.Add(export.Next(1));

        for (int arrived = 0; arrived <= records.Count; arrived++)
        {
            using var target = new KeyValueStore();
            var import = new SlotCommand(CommandKind.BeginImport, Number, 2, SourceShard, 1);
            Apply(target, FeatureLevels.Encode(FeatureLevels.Oldest));
            Apply(target, new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode());
            Apply(target, import.Encode());
            Apply(target, (import with { Kind = CommandKind.Import }).Encode([.. records.Take(arrived).SelectMany(record => record)]));
            Assert.True(Apply(target, target.EndOfImport(Number, target.SlotAt(Number)).Encode()));
            target.AssertWhole(Number);
            if (arrived == records.Count) Assert.Equal([10, 0, 12, 10, 0], Enumerable.Range(0, 5).Select(i => target.ItemsOf(Key(i))));
        }
    }

    [Fact]
    public async Task A_backup_has_the_collections_of_its_first_moment()
    {
        for (int i = 1; i <= 4; i++) Source.Fill(Key(i), 1_500, i == 3 ? new Expiry(ExpiryKind.After, 1_000) : default, valueBytes: 200);
        Source.Delete(Key(4));
        byte[] backup = CopiedStore.Copy(Source, SlotSet.Of(Number, Number), between: page =>
        {
            Source.Run(Key(1), keys => keys.Open(Key(1), ValueKind.List)!.RemoveRange(page * 100, 100), new Moment(1_000));
            Source.Fill(Key(2), 300);
        });
        Assert.Equal(0, Source.ItemsOf(Key(3)));

        using var loaded = new KeyValueStore();
        await CopiedStore.ReadAsync(
            new MemoryStream(backup), new Store.Backups.BackupLoader(loaded, SlotSet.Of(Number, Number), DateTimeOffset.UnixEpoch).Take);
        loaded.CatchUp();
        Assert.Equal([1_500, 1_500, 1_500, 0], Enumerable.Range(1, 4).Select(i => loaded.ItemsOf(Key(i))));
        Assert.Equal(3 * 1_501, loaded.RecordCountOf(Number));
    }

    [Fact]
    public void A_restored_tree_of_many_levels_has_the_right_counts()
    {
        Source.Run(Key(1), keys =>
        {
            Collection list = keys.Open(Key(1), ValueKind.List)!;
            for (int i = 0; i < 500; i++) list.Put([.. new byte[1_000], (byte)(i >> 8), (byte)i], default);
        });
        using KeyValueStore restored = ThroughSnapshot(Source);
        Assert.InRange(ForestStructure.Check(restored.Table.Blocks), 150, 300);
    }

    [Fact]
    public void Runs_in_a_tree_of_many_levels_keep_their_indexes_through_a_move_and_a_snapshot()
    {
        var random = new Random(1);
        Assert.True(move.Leave() && move.BeginImport(2));
        using SlotExport export = Source.BeginExport(Number);
        ulong chunk = 0;
        for (int round = 0; round < 10; round++)
        {
            Source.Run(Key(round % 2), keys =>
            {
                Collection list = keys.Open(Key(round % 2), ValueKind.List)!;
                for (int i = 0; i < 600; i++) list.AddToRun([.. new byte[600], (byte)random.Next(256)], new byte[random.Next(65)]);
                list.RemoveRange(random.Next(100), random.Next(100));
                list.Recount();
            });
            Source.TrimMemory();
            chunk = move.Stream(export, 2, 1, chunk);
        }

        using KeyValueStore restored = ThroughSnapshot(Source);
        foreach (KeyValueStore store in (KeyValueStore[])[Source, restored, move.Target]) ForestStructure.Check(store.Table.Blocks);
        Assert.Equal(Source.Table.ChecksumOf(Number), move.Target.Table.ChecksumOf(Number));
        restored.Run(Key(1), keys =>
        {
            (Collection list, long index) = (keys.Open(Key(1), ValueKind.List)!, 0);
            foreach (Item item in list.Read())
                for (int i = 0; i < item.Elements; i++) Assert.Equal((item.Rank, i), (list.FindElement(index++, out int at).Rank, at));

            Assert.InRange(index, 2 * list.Items, 3_000);
        });
    }

    [Theory]
    [InlineData("420000")] // no element
    [InlineData("4301000161")] // a set
    [InlineData("4201000261")] // too few bytes
    [InlineData("42010080")] // a number without bytes
    public void A_damaged_run_is_refused_by_an_import_and_by_a_restore(string bytes)
    {
        (int tree, byte[] value, var records) = (Trees.ItemsOf(Number), Convert.FromHexString(bytes), new ByteWriter());
        MovedRecords.TryAppend(records, new MovedRecord(tree, [1, 1]) { IsHead = true, Value = value, Revision = ItemKeys.Revision }, 0);
        Assert.True(move.BeginImport(2));
        Assert.False(move.Import(2, 1, 0, records.Written.ToArray()));
        Source.Table.Set(tree, [1, 1], ItemKeys.Revision, value, isHead: true);
        SnapshotCapture capture = Source.BeginSnapshot();
        Assert.Throws<SnapshotDamagedException>(() => move.Target.Restore(capture.Head, capture.Drain()));
    }

    [Theory]
    [MemberData(nameof(Damages))]
    public void A_damaged_record_is_refused_by_an_import_and_by_a_restore(string damage)
    {
        (bool isHead, byte[] key, byte[] value, ulong revision, ulong due) = DamagedRecords[damage];
        int tree = isHead ? Number : Trees.ItemsOf(Number);
        var records = new ByteWriter();
        MovedRecords.TryAppend(records, new MovedRecord(tree, key) { IsHead = isHead, Value = value, Revision = revision, Due = due }, 0);
        Assert.True(move.BeginImport(2));
        Assert.False(move.Import(2, 1, 0, records.Written.ToArray()));

        if (!isHead && revision != ItemKeys.Revision) return; // no table holds such an item, so none can write this snapshot
        for (int i = 0; i < 2; i++) Source.Set("other"u8, default); // so that no revision is too high
        Source.Table.Set(tree, key, revision, value, due, isHead); // so the snapshot has the right checksums
        Assert.Throws<SnapshotDamagedException>(() => Restore(Source.BeginSnapshot()));

        void Restore(SnapshotCapture capture) => move.Target.Restore(capture.Head, capture.Drain());
    }

    private static byte[] Head(ValueKind kind = ValueKind.List, ulong id = 1, long items = 1) =>
        new CollectionHead(kind, id, items, items, 20).Write(default, dues: default, new byte[CollectionHead.FixedBytes]).ToArray();
}
