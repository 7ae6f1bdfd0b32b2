using System.Text;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Store.Tests.Scans;

/// <summary>Counts, scans and deletions keep the databases and gache's own keys apart.</summary>
public sealed class DatabaseTests : IDisposable
{
    private const string Own = "\0gache/";

    /// <summary>The beginnings of keys with their databases; -1 for none. Some are the neighbours of reserved keys.</summary>
    private static readonly (string Prefix, int Database)[] Kinds =
    [
        ("", 0), ("\0", 0), ("\0gache.", 0), ("\0gache0", 0), (Own + "1/", 1), (Own + "10/", 10), (Own + "15/", 15), (Own + "16/", -1),
        (Own + "01/", -1), (Own + "script/", -1),
    ];

    private readonly KeyValueStore store = new();

    public void Dispose() => store.Dispose();

    [Fact]
    public void Each_database_of_an_application_has_a_prefix_and_a_form_of_its_own()
    {
        foreach (int database in (int[])[0, 15, 16, 127, 128, 255, 16_384, Databases.Of(Databases.MaxSerial, 15)])
        {
            ReadOnlySpan<byte> key = Databases.KeyOf(database, Bytes("{t}k")).Span;
            Assert.Equal((database, database / 16), (Databases.Of(key), Databases.ApplicationOf(key)));
            Assert.Equal(Bytes("{t}k"), Databases.NameOf(key).ToArray());
            Assert.Equal(Slot.Of("t"u8), Slot.Of(key));
            Assert.True(Databases.IsPrefix(Databases.PrefixOf(database)) && !Databases.IsPrefix(key));
            var writer = new ByteWriter();
            Databases.Write(writer, database);
            var reader = new ByteReader(writer.Written);
            Assert.Equal((database < 16 ? 1 : 5, database), (writer.Length, Databases.Read(ref reader)));
        }

        Assert.Equal(Databases.None, Databases.Of([.. ReservedKeys.Prefix, 0x80, 0x80, 0x81, (byte)'k']));
        foreach (byte[] wrong in (byte[][])[[16], [255, 15, 0, 0, 0], [255, 0, 0, 64, 0], [255, 16]])
        {
            var reader = new ByteReader(wrong);
            Assert.Equal(Databases.None, Databases.Read(ref reader));
        }
    }

    [Fact]
    public void All_keys_of_an_application_in_one_slot_have_that_slot_whatever_their_names_are()
    {
        foreach (int serial in (int[])[1, 123, 125, 128, 16_384, Databases.MaxSerial])
        {
            var scope = Scope.Of(Databases.OneSlotFlag + serial);
            foreach (int database in (int[])[scope.DatabaseOf(0), scope.DatabaseOf(15)])
            {
                foreach (string name in (string[])["", "k", "{t}k", "}", "{}"])
                {
                    ReadOnlySpan<byte> key = Databases.KeyOf(database, Bytes(name)).Span;
                    Assert.Equal((database, scope, scope.Slot), (Databases.Of(key), Scope.OfKey(key), Slot.Of(key)));
                    Assert.Equal((scope.Slot, name == ""), (Databases.SlotOf(database, Bytes(name)), Databases.IsPrefix(key)));
                    Assert.Equal(Bytes(name), Databases.NameOf(key).ToArray());
                }
            }
        }

        byte[] noSerial = [.. ReservedKeys.Prefix, (byte)'{', 0x80, 0x80, 0x80, (byte)'}', 0x80];
        Assert.Equal(Databases.None, Databases.Of(noSerial));
        Assert.Equal((true, false), (Scope.All.Includes(Scope.OfKey(noSerial)), Scope.Ordinary.Includes(Scope.OfKey(noSerial))));
    }

    [Fact]
    public void The_keys_of_an_application_are_in_no_count_scan_or_eviction_policy_of_others()
    {
        Apply(FeatureLevels.Encode(FeatureLevels.Oldest));
        foreach (int database in (int[])[0, 1, 16, 17, 32])
            store.Write(CommandKind.Set, Databases.KeyOf(database, Bytes("k")).ToArray(), "v"u8, new() { TtlMilliseconds = 1_000_000 });

        Restart();
        Assert.Equal([new(0, 1, 1), new(1, 1, 1)], store.DatabaseSizes());
        Assert.Equal([new(16, 1, 1), new(17, 1, 1)], store.DatabaseSizes(application: 1));
        Assert.Equal(["k"], Scan([]));
        Assert.Equal(5, store.UserKeyCount);
        var policy = Gache.Store.Eviction.CacheKeys.ParseTyped("volatile-lru", out _)!;
        Assert.True(policy.Contains(Databases.KeyOf(1, Bytes("k")).Span));
        Assert.False(policy.Contains(Databases.KeyOf(17, Bytes("k")).Span));
        Assert.Equal(1, Delete(Databases.PrefixOf(16).ToArray()));
        Assert.Equal(4, store.KeyCount);
    }

    [Fact]
    public void Counts_scans_and_flushes_agree_with_a_model_also_after_a_snapshot()
    {
        var dice = new Random(1);
        var model = new Dictionary<string, (int Database, bool Expires)>();
        Apply(FeatureLevels.Encode(FeatureLevels.Oldest));
        for (int round = 0; round < 40; round++)
        {
            for (int i = 0; i < 60; i++)
            {
                (string prefix, int database) = Kinds[dice.Next(Kinds.Length)];
                string key = $"{prefix}{{{dice.Next(3)}}}{dice.Next(6)}";
                int what = dice.Next(3);
                byte[] once = Bytes($"{Own}1/{round}.{i}"); // its record is no key
                var options = new WriteOptions { TtlMilliseconds = what == 1 ? 1_000_000ul : 0, IdempotencyKey = once };
                store.Write(what == 0 ? CommandKind.Delete : CommandKind.Set, Bytes(key), what == 0 ? [] : "v"u8, options);
                if (what == 0) model.Remove(key);
                else model[key] = (database, what == 1);
            }

            if (round % 3 == 0) Restart();
            int flushed = Kinds[dice.Next(7)].Database;
            string[] expected = [.. model.Where(one => one.Value.Database == flushed).Select(one => one.Key).Order(StringComparer.Ordinal)];
            Assert.Equal(expected.Length, store.Count(new CountQuery(flushed, SlotSet.All)).Keys);
            Assert.Equal(expected, Scan(Databases.PrefixOf(flushed).ToArray()));
            Assert.Equal(expected.Length, Delete(Databases.PrefixOf(flushed).ToArray()));
            foreach (string key in expected) model.Remove(key);

            Assert.Equal(model.Count, store.KeyCount);
            Assert.Equal(
                model.Values.Where(one => one.Database >= 0).GroupBy(one => one.Database).OrderBy(group => group.Key)
                    .Select(group => new DatabaseSize(group.Key, group.Count(), group.Count(one => one.Expires))),
                store.DatabaseSizes());
        }
    }

    [Theory]
    [InlineData(DataLevels.HiddenReservedKeys - 1, 3)]
    [InlineData(DataLevels.HiddenReservedKeys, 2)]
    public void A_prefix_stops_to_match_reserved_keys_at_level_3(uint level, int matches)
    {
        Apply(FeatureLevels.Encode(level));
        foreach (string key in (string[])["\0a{t}", Own + "1/{t}", "\0z{t}", "{t}"]) store.Set(Bytes(key), "v"u8);
        Assert.Equal(matches, Scan([0]).Length);
        Assert.Equal(matches, Delete([0]));
        Assert.Equal(4 - matches, store.KeyCount);
    }

    [Fact]
    public void A_count_leaves_out_slots_that_are_unwanted_foreign_or_outdated()
    {
        int[] slots = [.. "abcd".Select(tag => Slot.Of([(byte)tag]))];
        var served = new SlotSet();
        foreach (int slot in slots[..3]) served.Add(slot);
        Apply(new SlotsCommand(CommandKind.Found, new ShardId(1), true, served).Encode());
        foreach (char tag in "abc") store.Set(Bytes($"{Own}2/{{{tag}}}"), "v"u8);

        var query = new CountQuery(2, SlotSet.Of(slots[1], slots[1]).Complement());
        Assert.Equal(new CountedKeys(1, SlotSet.Of(slots[0], slots[0])), store.Count(query, without: SlotSet.Of(slots[2], slots[2])));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private ApplyResult Apply(byte[] command) => store.Apply(store.AppliedIndex + 1, command);

    private void Restart()
    {
        Store.Snapshots.SnapshotCapture capture = store.BeginSnapshot();
        store.Restore(capture.Head, capture.Drain());
    }

    private string[] Scan(byte[] prefix)
    {
        var keys = new List<string>();
        for (ScanPosition at = ScanPosition.Start; !at.IsEnd;)
        {
            ScanPage page = store.Scan(new ScanQuery(prefix, at, Slot.Count - 1, 3, int.MaxValue, WithValues: false));
            keys.AddRange(page.Keys.Select(one => Encoding.UTF8.GetString(one.Key.Span)));
            at = page.Next;
        }

        return [.. keys.Order(StringComparer.Ordinal)];
    }

    private long Delete(byte[] prefix)
    {
        long deleted = 0;
        for (ScanPosition at = ScanPosition.Start; !at.IsEnd;)
        {
            ApplyResult slice = Apply(new DeleteRangeCommand(prefix, at, Slot.Count - 1, 3, 2).Encode());
            (deleted, at) = (deleted + slice.Number, DeleteRangeCommand.ParseAnswer(slice.Body)!.Value.Next);
        }

        return deleted;
    }
}
