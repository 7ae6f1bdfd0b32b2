using System.Text;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Eviction;
using Gache.Store.Items;
using Gache.Store.Moves;
using Gache.Store.Settings;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Store.Tests.Backups;
using Gache.Store.Tests.Blocks;
using Gache.Store.Tests.Items;
using Gache.Store.Tests.Moves;
using Gache.Store.Time;
using Xunit;
using static Gache.Store.Tests.Moves.MoveDriver;

namespace Gache.Store.Tests.Effects;

/// <summary>P5: one effect copies, appends or removes many items.</summary>
public sealed class LoggedSourceTests : IDisposable
{
    private static readonly byte[] Other = "other"u8.ToArray();
    private static readonly byte[][] Names = [.. "a b {a}2 c".Split(' ').Select(Encoding.ASCII.GetBytes)];

    private readonly MoveDriver move = new();

    public LoggedSourceTests() => Apply(Store, FeatureLevels.Encode(FeatureLevels.Latest));

    public static TheoryData<string> Kinds => ["copy", "append", "thin"];

    private KeyValueStore Store => move.Source;

    public void Dispose() => move.Dispose();

    [Fact]
    public void Random_copies_in_pending_entries_give_the_keys_that_logged_bytes_give()
    {
        using var model = new KeyValueStore();
        Apply(model, FeatureLevels.Encode(FeatureGates.PagedData - 1)); // there, copies of listed keys log their bytes
        ClusterSettings listed = ClusterSettings.None.WithText(SettingId.Overflow, CacheKeys.ParseOverflow("db0", out _)!.ToString(), 1);
        Apply(model, new ShardSettings(listed, KeyEvents.None).EncodeCommand());
        var pending = new Queue<byte[]>();
        for (int round = 1; round <= 1_000; round++)
        {
            (string expected, string seen) = ("", "");
            var now = new Moment((ulong)round);
            foreach (byte[] entry in Rehearse(model, [], keys => expected = Change(keys, new Random(round)), now)) Apply(model, entry);
            foreach (byte[] entry in Rehearse(Store, pending, keys => seen = Change(keys, new Random(round)), now)) pending.Enqueue(entry);
            Assert.Equal(expected, seen);
            while (pending.Count > round % 3) Apply(Store, pending.Dequeue());
        }

        ForestStructure.Check(Store.Table.Blocks);
        using KeyValueStore restored = ThroughSnapshot(Store);
        Assert.Equal(restored.Checksum, Store.Checksum);
        Assert.Equal(0, model.DerivedBytes);
        Assert.InRange(Store.DerivedBytes, 1_000_000, long.MaxValue);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_rename_logs_few_bytes_and_counts_all_as_work(bool isCollection)
    {
        if (isCollection) Store.Fill(Other, 5_000, valueBytes: 200);
        else Store.Set(Other, new byte[1_000_000]);
        byte[] entry = Assert.Single(Rehearse(Store, [], static keys => keys.Copy(Other, Key(1), Expiry.Never, removesSource: true)));
        Assert.InRange(entry.Length, 1, 200);
        Assert.True(EffectsEntry.TryOpen(entry, out EffectsEntry effects));
        Assert.InRange(effects.Changes, 3_900, 10_000);
        Apply(Store, entry);
        Assert.InRange(Store.DerivedBytes, 1_000_000, 1_200_000);
    }

    [Fact]
    public void Searches_that_were_announced_as_ascending_are_right_in_any_order()
    {
        Store.Run(Other, static keys =>
        {
            Collection set = keys.Open(Other, ValueKind.Set)!;
            for (int i = 10; i < 3_000; i += 2) set.Put(Encoding.ASCII.GetBytes($"{i:d12}"), []);
            set.Count = set.Items;
            set.ExpectAscending(set.Items);
            var dice = new Random(1);
            for (int round = 0, at = 0; round < 10_000; round++, at = (at + dice.Next(3_097, dice.Next(20) == 0 ? 3_200 : 3_106)) % 3_100)
                Assert.Equal(at is >= 10 and < 3_000 && at % 2 == 0, set.Contains(Encoding.ASCII.GetBytes($"{at:d12}")));
        });
    }

    [Fact]
    public void Three_renames_swap_two_large_values()
    {
        (byte[] a, byte[] b, byte[] spare) = (Names[0], Names[1], Names[2]);
        Store.Set(a, StoreDriver.Value(5_000, 1));
        Store.Set(b, StoreDriver.Value(6_000, 2));
        Store.Run(a, keys =>
        {
            foreach ((byte[] from, byte[] to) in new[] { (a, spare), (b, a), (spare, b) }) keys.Copy(from, to, Expiry.Never, true);
        });
        Assert.Equal(StoreDriver.Value(6_000, 2), Store.Get(a));
        Assert.Equal(StoreDriver.Value(5_000, 1), Store.Get(b));
        Assert.Null(Store.Get(spare));
    }

    [Fact]
    public void A_copy_that_a_member_has_no_memory_for_is_refused()
    {
        Store.Fill(Other, 1_000, valueBytes: 200);
        var keys = new Rehearsal(Store, maxEntryBytes: 100_000) { IsLong = true, MaxGroupBytes = 150_000 };
        keys.Begin(default);
        keys.BeginCommand(Number, null);
        keys.Copy(Other, Key(1), Expiry.Never, removesSource: false);
        Assert.Equal(CommandEnd.GroupTooLarge, keys.EndCommand(out _));
        Assert.Empty(keys.End());
    }

    [Fact]
    public void Items_whose_id_grows_may_leave_their_blocks()
    {
        for (int i = 0; i < 255; i++) Store.Fill(Key(i + 2), 1);
        Store.Run(Other, static keys =>
        {
            Collection list = keys.Open(Other, ValueKind.List)!;
            for (int bytes = 2_030; bytes < 2_050; bytes++) list.Append(1, bytes);
        });
        Store.Run(Other, static keys => keys.Copy(Other, Key(1), Expiry.Never, removesSource: true));
        Store.Run(Other, static keys => keys.Copy(Key(1), Other, Expiry.Never, removesSource: false));
        using KeyValueStore restored = ThroughSnapshot(Store);
        Assert.Equal((Store.Checksum, 20, 20), (restored.Checksum, restored.ItemsOf(Key(1)), restored.ItemsOf(Other)));
        Store.AssertWhole(Number);
    }

    [Theory]
    [InlineData("0100 0000 61 0100 0000 62", 2, true)]
    [InlineData("0100 0000 61 0100 0000 62", 3, false)]
    [InlineData("0100 0000 61 0100 0000 61", 2, false)]
    [InlineData("0100 0000 61 0100 0100 62", 2, false)]
    public void Appended_items_are_whole_and_in_order(string items, int count, bool isValid)
    {
        var writer = new Primitives.ByteWriter();
        byte[] value = Convert.FromHexString(string.Concat(items.Split(' ')));
        new KeyEffect(EffectKind.AppendItems, [1, 1]) { Count = count, Value = value }.WriteTo(writer);
        var reader = new Primitives.ByteReader(writer.Written);
        Assert.Equal(isValid, KeyEffect.TryRead(ref reader, out _));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_running_snapshot_has_no_later_change(string kind)
    {
        Store.Fill(Other, 1_000);
        Store.Fill(Key(0), 1_000);
        UInt128 before = Store.Checksum;
        SnapshotCapture capture = Store.BeginSnapshot();
        ChangeMany(kind, Key(1));
        Store.Run(Other, static keys => keys.Remove(Other));
        Store.CatchUp();
        using var restored = new KeyValueStore();
        restored.Restore(capture.Head, capture.Drain());
        Assert.Equal(before, restored.Checksum);
        using KeyValueStore later = ThroughSnapshot(Store);
        Assert.Equal((later.Checksum, later.Table.BytesOf(Number)), (Store.Checksum, Store.Table.BytesOf(Number)));
        Store.AssertWhole(Number);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_running_backup_has_no_later_change(string kind)
    {
        Store.Fill(Other, 100);
        Store.Fill(Key(0), 6_000, valueBytes: 200);
        var slots = SlotSet.Of(Number, Number);
        byte[] backup = CopiedStore.Copy(Store, slots, between: page => ChangeMany(kind, Key(page + 1)));
        using var loaded = new KeyValueStore();
        var loader = new Gache.Store.Backups.BackupLoader(loaded, slots, DateTimeOffset.UnixEpoch);
        await CopiedStore.ReadAsync(new MemoryStream(backup), loader.Take);
        Assert.NotEqual(6_001, Store.RecordCountOf(Number));
        Assert.Equal(6_001, loaded.RecordCountOf(Number));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_slot_that_moves_takes_a_change_along(string kind)
    {
        Store.Fill(Other, 300);
        Store.Fill(Key(0), 300);
        Assert.True(move.Leave() && move.BeginImport(2));
        using SlotExport export = Store.BeginExport(Number);
        ulong chunk = move.Stream(export, 2, 1, 0);
        ChangeMany(kind, Key(2));
        move.Stream(export, 2, 1, chunk);
        Assert.NotEqual(301, move.Target.RecordCountOf(Number));
        Assert.Equal(Store.Table.ChecksumOf(Number), move.Target.Table.ChecksumOf(Number));
    }

    private static byte[][] Rehearse(KeyValueStore store, IEnumerable<byte[]> pending, Action<Rehearsal> command, Moment now = default)
    {
        var keys = new Rehearsal(store, ItemDriver.MaxEntryBytes);
        keys.Begin(now);
        foreach (byte[] entry in pending) keys.Follow(entry);
        keys.BeginCommand(Number, null);
        command(keys);
        Assert.Equal(CommandEnd.Done, keys.EndCommand(out _));
        return keys.End();
    }

    /// <summary>Describes all keys, and then changes some as a script would.</summary>
    private static string Change(Rehearsal keys, Random dice)
    {
        string seen = string.Join(' ', Names.Select(name => Describe(keys, name)));
        for (int changes = dice.Next(1, 7); changes > 0; changes--)
        {
            (byte[] key, byte[] target) = (Names[dice.Next(Names.Length)], Names[dice.Next(Names.Length)]);
            Expiry expiry = dice.Next(4) == 0 ? new Expiry(ExpiryKind.After, (ulong)dice.Next(1, 4)) : Expiry.Never;
            switch (dice.Next(21))
            {
                case 0 or 1:
                    keys.Put(key, StoreDriver.Value(dice.Next(2_040, dice.Next(2) == 0 ? 2_050 : 9_000), dice.Next()), expiry);
                    break;
                case 2:
                    keys.SetExpiry(key, expiry);
                    break;
                case 3:
                    Patch(keys, key, dice.Next(10_000));
                    break;
                case 4 or 5 when keys.Open(key, ValueKind.List) is { } list:
                    list.Append(dice.Next(1, 100), dice.Next(10) == 0 ? 2_500 : dice.Next(100));
                    break;
                case 6 when keys.Open(key, ValueKind.List) is { Exists: true } list:
                    list.RemoveRange(0, dice.Next((int)list.Items));
                    break;
                case 7 or 8 when keys.Open(key, ValueKind.List) is { } list:
                    Write(list, dice.Next(1, 400), dice);
                    break;
                case 9 or 10 when keys.Open(key, ValueKind.List) is { Exists: true } list:
                    Thin(list, dice.Next(2, 5));
                    break;
                case 11 or 12 or 13:
                    int most = dice.Next(3) == 0 ? 1 : 40;
                    byte[] revised = [.. keys.Find(key).Value, .. new byte[dice.Next(most)]];
                    for (int i = dice.Next(most); i > 0 && revised.Length > 0; i--) revised[dice.Next(revised.Length)]++;
                    keys.Revise(key, revised.AsSpan(..^Math.Min(revised.Length, dice.Next(most))), expiry);
                    break;
                default:
                    keys.Copy(key, target, expiry, removesSource: dice.Next(2) == 0);
                    break;
            }
        }

        return seen;
    }

    /// <summary>Overwrites a part of a string, in place if the rehearsal allows that.</summary>
    private static void Patch(Rehearsal keys, byte[] key, int offset)
    {
        if (keys.TryPatch(key, offset, "patch"u8) || keys.Find(key).Value is not { IsEmpty: false } old) return;
        byte[] value = new byte[Math.Max(old.Length, offset + "patch"u8.Length)];
        old.CopyTo(value);
        "patch"u8.CopyTo(value.AsSpan(offset));
        keys.Put(key, value, Expiry.Keep);
    }

    /// <summary>Adds items. A few are large, and a few come too late or twice.</summary>
    private static void Write(Collection list, int items, Random dice)
    {
        var writer = new ItemWriter(list);
        for (int i = 0; i < items; i++)
        {
            byte[] key = Encoding.ASCII.GetBytes($"{list.Count++ - (dice.Next(100) == 0 ? dice.Next(50) : 0):d6}");
            writer.Put(key, StoreDriver.Value(dice.Next(100) == 0 ? dice.Next(2_025, 2_045) : dice.Next(30), i));
        }

        writer.Flush();
    }

    private static void Thin(Collection list, int step) =>
        list.RemoveWhere(0, list.Items, (list.Items + step - 1) / step, item => item.Rank % step == 0);

    /// <summary>Copies, appends or removes many items in the slot of the test's keys.</summary>
    private void ChangeMany(string kind, byte[] target) => Assert.Equal(CommandEnd.Done, Store.Run(Other, keys =>
    {
        if (kind == "copy") keys.Copy(Other, target, Expiry.Never, removesSource: false);
        else if (kind == "append") Write(keys.Open(Key(0), ValueKind.List)!, 300, new Random(1));
        else Thin(keys.Open(Key(0), ValueKind.List)!, step: 3);
    }));

    private static string Describe(Rehearsal keys, byte[] name)
    {
        StoredKey found = keys.Find(name);
        (ulong? expiresIn, uint sum) = (found.ExpiresIn, Primitives.Crc32C.Compute(found.Value));
        if (found.Head is null) return $"{found.Exists}/{expiresIn}/{sum}";
        foreach (Item item in keys.Open(name, ValueKind.List)!.Read())
            sum = Primitives.Crc32C.Compute(item.Value, Primitives.Crc32C.Compute(item.Key, sum));

        return $"list/{expiresIn}/{sum}";
    }
}
