using Gache.Primitives;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Effects;

/// <summary>P5: apply and later rehearsals make the rehearsed value from a splice.</summary>
public sealed class ValueSpliceTests : IChangeObserver
{
    private static readonly byte[] Key = "q"u8.ToArray();

    private byte[] told = [];

    [Fact]
    public void Random_changes_reach_the_store_and_its_observers_also_behind_pending_entries()
    {
        using var store = new KeyValueStore();
        store.Apply(1, FeatureLevels.Encode(FeatureLevels.Latest));
        store.Observe(this);
        (var keys, var dice, var head) = (new Rehearsal(store, maxEntryBytes: 1 << 20), new Random(1), new ByteWriter());
        PackedValue.WriteHead(head, ValueKind.List);
        Queue<(byte[] Entry, byte[] Value)> pending = [];
        byte[] value = [];
        int spliced = 0;
        for (ulong time = 1; time <= 3_000; time++)
        {
            keys.Begin(new Moment(time, time));
            foreach ((byte[] entry, _) in pending) keys.Follow(entry);
            keys.BeginCommand(0, null);
            Assert.Equal(value, keys.Find(Key).Value.ToArray());
            if (dice.Next(10) == 0) keys.Remove(Key);
            for (int puts = dice.Next(4) == 0 ? 2 : 1; puts > 0; puts--)
            {
                value = [.. head.Written, .. Change([.. value.Skip(head.Length)], dice)];
                keys.PutPacked(Key, value, Expiry.Keep);
            }

            Assert.Equal(CommandEnd.Done, keys.EndCommand(out _));
            pending.Enqueue((Assert.Single(keys.End()), value));
            while (dice.Next(3) > 0 && pending.TryDequeue(out (byte[] Entry, byte[] Value) next))
            {
                store.Apply(store.AppliedIndex + 1, next.Entry);
                Assert.Equal(next.Value, told);
                if (next.Entry.Length < next.Value.Length) spliced++;
            }
        }

        Assert.InRange(spliced, 1_000, 2_500);
    }

    [Fact]
    public void A_batch_of_splices_ends_before_its_apply_would_hold_up_a_step()
    {
        using var store = new KeyValueStore();
        store.Apply(1, FeatureLevels.Encode(FeatureLevels.Latest));
        (var keys, var list) = (new Rehearsal(store, maxEntryBytes: 8 << 20), new ByteWriter());
        PackedValue.WriteHead(list, ValueKind.List);
        list.WriteBlob(new byte[4_000]);
        for (keys.Begin(new Moment(1, 1)); !keys.IsFull; keys.EndCommand(out _))
        {
            keys.BeginCommand(0, null);
            keys.PutPacked(Key, list.Written, Expiry.Keep);
        }

        Assert.True(EffectsEntry.TryOpen(Assert.Single(keys.End()), out EffectsEntry entry));
        Assert.InRange(entry.Changes, 10_000, 20_000);
    }

    [Theory]
    [InlineData("090007004142", true)]
    [InlineData("00080008", true)]
    [InlineData("0008000841", false)]
    [InlineData("FFFFFFFF", false)]
    [InlineData("090007", false)]
    public void A_splice_has_two_lengths_and_makes_at_most_4_KiB(string hex, bool isValid) =>
        Assert.Equal(isValid, ValueSplice.IsOne(Convert.FromHexString(hex)));

    void IChangeObserver.KeyChanged(in KeyChange change) => told = change.Value.ToArray();

    /// <summary>Adds, removes or replaces bytes. They are much alike, so that the common ends could overlap.</summary>
    private static byte[] Change(byte[] old, Random dice)
    {
        int at = dice.Next(old.Length + 1), removed = dice.Next(2) * dice.Next(old.Length - at + 1);
        byte[] added = dice.GetItems<byte>([0, (byte)dice.Next(2)], dice.Next(2) * dice.Next(1_500));
        return [.. old[..at], .. added, .. old[(at + removed)..]];
    }
}
