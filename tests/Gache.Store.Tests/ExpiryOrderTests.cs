using System.Text;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Moves;
using Gache.Store.Snapshots;
using Gache.Store.Tests.Blocks;
using Gache.Store.Tests.Items;
using Gache.Store.Tests.Moves;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests;

/// <summary>Compares the order in which keys of any length expire with a sorted set. The order is a format (P5).</summary>
public sealed class ExpiryOrderTests
{
    private const int Tree = MoveDriver.Number;

    /// <summary>A long common prefix makes separators long, so the tree is high and its inner blocks often split and merge.</summary>
    [Theory]
    [InlineData(1, 0, 2)]
    [InlineData(2, 45, 1_000)]
    [InlineData(3, 190, 5)]
    [InlineData(4, 510, 1_000)]
    [InlineData(5, 1_050, 3)]
    [InlineData(6, 1_410, 50)]
    [InlineData(7, 2_035, 1_000)]
    [InlineData(8, 3_000, 1)]
    public void Keys_expire_by_time_and_then_by_name(int seed, int prefixBytes, int times)
    {
        var random = new Random(seed);
        using var move = new MoveDriver();
        (KeyValueStore store, var model) = (move.Source, new DueModel());
        MoveDriver.Apply(store, FeatureLevels.Encode(FeatureLevels.Oldest));
        MoveDriver.Apply(move.Target, FeatureLevels.Encode(FeatureLevels.Oldest));
        string prefix = Encoding.ASCII.GetString(MoveDriver.Key(0)) + new string('p', prefixBytes);
        int[] suffixes = [0, 0, 5, 6, 12, 70, 600, 2_500];
        string[] names = [.. Enumerable.Range(0, 500).Select(i => $"{prefix}{i}{new string('s', suffixes[random.Next(suffixes.Length)])}")];

        Change(removingPercent: 0, expiringPercent: 0); // no entry has space for times yet
        Change(removingPercent: 10, expiringPercent: 10);
        Change(removingPercent: 90, expiringPercent: 50);
        Change(removingPercent: 0, expiringPercent: 60);

        (SnapshotCapture capture, DueModel captured) = (store.BeginSnapshot(), model.Copy());
        Change(removingPercent: 40, expiringPercent: 20);
        using var restored = new KeyValueStore();
        restored.Restore(capture.Head, capture.Drain());
        captured.Drain(restored);

        Assert.True(move.Leave() && move.BeginImport(2));
        using (SlotExport export = store.BeginExport(Tree))
        {
            ulong chunk = move.Stream(export, 2, 1, 0, maxBytes: 100_000);
            Change(removingPercent: 20, expiringPercent: 90);
            move.Stream(export, 2, 1, chunk, maxBytes: 100_000);
        }

        Assert.True(move.Hand(1) && move.TakeOver(2));
        model.Copy().Drain(move.Target);
        model.Drain(store);
        store.Clear();
        Assert.Equal(0, store.NativeBytes);

        void Change(int removingPercent, int expiringPercent)
        {
            for (int round = 0; round < 100; round++)
            {
                bool isUndone = random.Next(5) == 0;
                DueModel changed = isUndone ? model.Copy() : model;
                store.Run(MoveDriver.Key(0), keys =>
                {
                    for (int i = 0; i < 8; i++) ChangeOne(keys, changed, removingPercent, expiringPercent);
                    changed.CheckCounts(store);
                    if (isUndone) keys.Refuse(CommandEnd.Failed);
                });
                model.Check(store);
            }

            ForestStructure.Check(store.Table.Blocks);
        }

        void ChangeOne(Rehearsal keys, DueModel changed, int removingPercent, int expiringPercent)
        {
            string name = names[random.Next(names.Length)];
            byte[] key = Encoding.ASCII.GetBytes(name);
            bool removes = random.Next(100) < removingPercent;
            Expiry expiry = removes || random.Next(100) >= expiringPercent
                ? Expiry.Never
                : new(random.Next(3) == 0 ? ExpiryKind.AtDate : ExpiryKind.After, 1_000 + (ulong)random.Next(times));
            if (removes) keys.Remove(key);
            else if (random.Next(3) == 0 && keys.Find(key).Exists) keys.SetExpiry(key, expiry);
            else keys.Put(key, new byte[random.Next(random.Next(4) == 0 ? 3_000 : 600)], expiry);
            changed.Set(name, expiry.Kind == ExpiryKind.AtDate ? Dates.Encode(expiry.Milliseconds) : expiry.Milliseconds);
        }
    }

    private sealed class DueModel
    {
        private static readonly Comparer<(ulong Due, string Key)> Order = Comparer<(ulong Due, string Key)>.Create(
            static (one, other) => one.Due != other.Due ? one.Due.CompareTo(other.Due) : string.CompareOrdinal(one.Key, other.Key));

        private SortedSet<(ulong Due, string Key)> Sorted { get; init; } = new(Order);

        private Dictionary<string, ulong> Dues { get; init; } = [];

        public DueModel Copy() => new() { Sorted = new(Sorted, Order), Dues = new(Dues) };

        public void Set(string key, ulong due)
        {
            Sorted.Remove((Dues.GetValueOrDefault(key), key));
            Dues[key] = due;
            if (due != 0) Sorted.Add((due, key));
        }

        public void CheckCounts(KeyValueStore store)
        {
            DueKeys dues = store.Table.Dues;
            Assert.Equal(Sorted.Count, dues.KeyCount);
            Assert.Equal(Sorted.Count > 0, dues.AreThereIn(Tree));
            Assert.Equal(Dates.Is(Sorted.Max.Due), store.HasDates);
        }

        public void Check(KeyValueStore store)
        {
            CheckCounts(store);
            DueKeys dues = store.Table.Dues;
            foreach (DueKind kind in DueKinds.All)
            {
                (ulong Due, string Key) first = Sorted.FirstOrDefault(one => DueKinds.Of(one.Due) == kind, (Due: 0ul, Key: ""));
                ulong at = Math.Max(first.Due, kind.Origin()) - kind.Origin();
                Assert.Equal(first.Due != 0, dues.TryFirst(Tree, kind, new PassedTime(at, at, at), default, out Span<byte> key));
                Assert.Equal(first.Key, Encoding.ASCII.GetString(key));
                Assert.Equal(first.Due == 0 ? null : first.Due, dues.FirstDueOf(Tree, kind));
            }
        }

        /// <summary>Removes the first key until none expires.</summary>
        public void Drain(KeyValueStore store)
        {
            Assert.NotEmpty(Sorted);
            ForestStructure.Check(store.Table.Blocks);
            for (Check(store); Sorted.Count > 0; Check(store))
            {
                Assert.True(store.Table.Remove(Tree, Encoding.ASCII.GetBytes(Sorted.Min.Key)));
                Set(Sorted.Min.Key, 0);
            }
        }
    }
}
