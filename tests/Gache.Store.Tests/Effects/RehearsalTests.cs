using System.Text;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Slots;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Effects;

/// <summary>P5: a rehearsal leaves no trace, and its entry does what its commands did.</summary>
public sealed class RehearsalTests : IDisposable
{
    private const int MaxEntryBytes = 64 * 1024;
    private const ulong Today = 1_800_000_000_000;

    private readonly KeyValueStore store = new();
    private readonly Rehearsal keys;

    public RehearsalTests() => keys = new Rehearsal(store, MaxEntryBytes);

    public void Dispose() => store.Dispose();

    [Fact]
    public void Random_commands_agree_with_a_dictionary_and_dropped_ones_leave_no_trace()
    {
        var dice = new Random(1);
        Dictionary<string, (int Length, ulong? Due)> model = [];
        for (ulong time = 1; time < 20_000; time += (ulong)dice.Next(10))
        {
            (UInt128, long, ulong, long) before =
                (store.Checksum, store.ExpiringKeyCount, store.NextDueMilliseconds, store.Ledger.ValueBytes);
            var rehearsed = model.Where(one => one.Value.Due is null || one.Value.Due > time).ToDictionary();
            keys.Begin(new Moment(time, Today + time));
            for (int commands = dice.Next(1, 4); commands > 0; commands--)
            {
                var changed = new Dictionary<string, (int Length, ulong? Due)>(rehearsed);
                keys.BeginCommand(0, null);
                for (int i = dice.Next(1, 5); i > 0; i--) ChangeBoth(dice, changed, time);
                if (dice.Next(5) == 0) keys.Refuse(CommandEnd.Failed);
                if (keys.EndCommand(out _) == CommandEnd.Done) rehearsed = changed;
            }

            byte[]? entry = keys.End().SingleOrDefault();
            Assert.Equal(before, (store.Checksum, store.ExpiringKeyCount, store.NextDueMilliseconds, store.Ledger.ValueBytes));
            if (entry is null || dice.Next(4) == 0) continue;
            Apply(entry);
            model = rehearsed;
            for (int i = 0; i < 12; i++)
                Assert.Equal(model.TryGetValue($"k{i}", out (int Length, ulong?) one) ? one.Length : null, LengthOf($"k{i}"));
        }
    }

    [Theory]
    [InlineData(KeyValueStore.MaxExpected - 1)]
    [InlineData(KeyValueStore.MaxExpected)]
    [InlineData(KeyValueStore.MaxExpected + 1)]
    [InlineData(5 * KeyValueStore.MaxExpected)]
    public void Each_effect_reaches_its_own_slot_however_many_are_read_ahead(int count)
    {
        for (int round = 1; round <= 2; round++) // into empty trees, then into filled ones
        {
            store.ExpectCommands([default, Key("k0"), Key("k1")], [0, Slot.Of(Key("k0")), Slot.Count - 1], mayWrite: true);
            Commit(1, Today, () =>
            {
                for (int i = 0; i < count; i++) keys.Put(Key($"k{i}"), new byte[round + i], new Expiry(ExpiryKind.AtDate, Today + 1));
            });

            Assert.Equal(count, store.KeyCount);
            for (int i = 0; i < count; i++) Assert.Equal(round + i, LengthOf($"k{i}"));
        }
    }

    [Fact]
    public void A_command_logs_each_key_once_and_each_command_takes_a_revision()
    {
        keys.Begin(new Moment(1, Today));
        Run(() =>
        {
            for (int i = 0; i < 100; i++) keys.Put(Key("a"), new byte[1_000], Expiry.Never);
        });
        Run(() => keys.Put(Key("a"), "x"u8, Expiry.Never));
        byte[] entry = keys.End().Single();
        Apply(entry);
        Assert.InRange(entry.Length, 1_000, 1_100);
        Assert.Equal(2ul, store.Revision);
    }

    [Fact]
    public void A_change_of_the_expiry_keeps_the_revision_but_not_the_version()
    {
        Commit(1, Today, () => keys.Put(Key("a"), "x"u8, Expiry.Never));
        (KeyVersion before, KeyVersion after) = (default, default);
        Commit(2, Today, () =>
        {
            before = keys.Find(Key("a")).Version;
            keys.SetExpiry(Key("a"), new Expiry(ExpiryKind.After, 100));
            after = keys.Find(Key("a")).Version;
        });
        Assert.Equal((1ul, 1ul), (after.Revision, store.Revision));
        Assert.NotEqual(before, after);
    }

    /// <summary>Otherwise a later read would show the key again.</summary>
    [Fact]
    public void A_command_that_only_finds_a_key_expired_needs_an_entry()
    {
        Commit(1, Today, () => keys.Put(Key("a"), "x"u8, new Expiry(ExpiryKind.After, 10)));
        Assert.False(Commit(10, Today, () => Assert.True(keys.Find(Key("a")).Exists)));
        Assert.True(Commit(11, Today, () => Assert.False(keys.Find(Key("a")).Exists)));
        Assert.Null(LengthOf("a"));
    }

    [Fact]
    public void A_command_that_does_not_fit_waits_for_the_next_entry_or_is_refused()
    {
        keys.Begin(new Moment(1, Today));
        Assert.Equal(CommandEnd.TooLarge, Run(() => keys.Put(Key("a"), new byte[MaxEntryBytes], Expiry.Never)));
        Assert.Equal(CommandEnd.Done, Run(() => keys.Put(Key("b"), new byte[MaxEntryBytes / 4], Expiry.Never)));
        Assert.Equal(CommandEnd.EntryFull, Run(() => keys.Put(Key("c"), new byte[MaxEntryBytes * 3 / 4], Expiry.Never)));
        Assert.Equal(CommandEnd.TooMuchWork, Run(() =>
        {
            keys.Remove(Key("b"));
            keys.Spend(AppliedKeys.MaxCommandWork);
        }));
        Apply(keys.End().Single());
        Assert.Equal((null, MaxEntryBytes / 4, null), (LengthOf("a"), LengthOf("b"), LengthOf("c")));
    }

    [Fact]
    public void Without_space_only_commands_that_make_the_state_smaller_pass()
    {
        Commit(1, Today, () => keys.Put(Key("a"), "four"u8, Expiry.Never));
        keys.WriteLimits = new(new(WriteLimits.LimitKind.Data, UsedBytes: 1_000, MaxBytes: 1_000, ReserveBytes: 0));
        keys.Begin(new Moment(2, Today));
        Assert.Equal(CommandEnd.NoSpace, Run(() => keys.Put(Key("a"), "five!"u8, Expiry.Never)));
        Assert.Equal(CommandEnd.Done, Run(() => keys.Put(Key("a"), "two"u8, Expiry.Never)));
        Assert.Equal(CommandEnd.Done, Run(() => keys.Remove(Key("a"))));
        Assert.Single(keys.End());
    }

    /// <summary>P9.</summary>
    [Fact]
    public void A_key_that_the_shard_must_not_serve_undoes_the_command()
    {
        int slot = Slot.Of("b"u8);
        keys.Begin(new Moment(1, Today));
        keys.BeginCommand(Slot.Of("a"u8), outdated: SlotSet.Of(slot, slot));
        keys.Put(Key("a"), "x"u8, Expiry.Never);
        keys.Put(Key("b"), "x"u8, Expiry.Never);
        Assert.Equal(CommandEnd.OtherShard, keys.EndCommand(out bool hasChanged));
        Assert.False(hasChanged);
        Assert.Empty(keys.End());
    }

    [Fact]
    public void One_entry_ends_all_keys_of_a_date_and_later_ones_delete_them_in_slices()
    {
        const int Count = 2_500;
        for (int from = 0; from < Count; from += 500)
        {
            Commit(1, Today, () =>
            {
                for (int i = from; i < from + 500; i++) keys.Put(Key($"k{i}"), "x"u8, new Expiry(ExpiryKind.AtDate, Today + 5));
            });
        }

        Apply(Command.EncodeTime(1_000_000)); // store time does not end them
        Apply(EffectsEntry.EncodeEmpty(new Moment(1_000_000, Today + 4)));
        Assert.Equal((Count, Today + 5), (store.KeyCount, store.NextDate));
        Apply(EffectsEntry.EncodeEmpty(new Moment(1_000_000, Today + 5)));
        Assert.InRange(store.KeyCount, 1, Count - 1);
        Assert.All(Enumerable.Range(0, Count), i => Assert.Null(LengthOf($"k{i}")));
        while (store.NextDueMilliseconds <= store.StoreTimeMilliseconds) Apply(Command.EncodeTime(1_000_000));
        Assert.Equal((0, false), (store.KeyCount, store.HasDates));
    }

    [Fact]
    public void A_leader_whose_clock_was_far_ahead_does_not_end_the_keys_of_later_leaders()
    {
        Commit(1, Today, () => keys.Put(Key("a"), "x"u8, new Expiry(ExpiryKind.AtDate, Today + 5)));
        Apply(EffectsEntry.EncodeEmpty(new Moment(2, 2 * Today)));
        Commit(3, Today, () => keys.Put(Key("b"), "x"u8, new Expiry(ExpiryKind.AtDate, Today + 5)));
        Assert.Equal((null, 1), (LengthOf("a"), LengthOf("b")));
    }

    private static byte[] Key(string name) => Encoding.ASCII.GetBytes(name);

    private void ChangeBoth(Random dice, Dictionary<string, (int Length, ulong? Due)> model, ulong time)
    {
        string name = $"k{dice.Next(12)}";
        bool exists = model.TryGetValue(name, out (int Length, ulong? Due) old);
        StoredKey found = keys.Find(Key(name));
        Assert.Equal((exists, old.Length, old.Due - time), (found.Exists, found.Value.Length, found.ExpiresIn));
        var kind = (ExpiryKind)dice.Next(4);
        ulong ttl = (ulong)dice.Next(1, 60);
        var expiry = new Expiry(kind, kind == ExpiryKind.AtDate ? Today + time + ttl : ttl);
        ulong? due = kind == ExpiryKind.Never ? null : kind == ExpiryKind.Keep ? old.Due : time + ttl;
        switch (dice.Next(4))
        {
            case 0:
                Assert.Equal(model.Remove(name), keys.Remove(Key(name)));
                break;
            case 1:
                keys.SetExpiry(Key(name), expiry);
                if (exists) model[name] = (old.Length, due);
                break;
            default:
                model[name] = (dice.Next(3) == 0 ? dice.Next(2_000, 4_000) : dice.Next(100), due);
                keys.Put(Key(name), new byte[model[name].Length], expiry);
                break;
        }
    }

    private CommandEnd Run(Action command)
    {
        keys.BeginCommand(0, null);
        command();
        return keys.EndCommand(out _);
    }

    /// <summary>Rehearses a command and applies its entry. Returns false if it needs none.</summary>
    private bool Commit(ulong time, ulong date, Action command)
    {
        keys.Begin(new Moment(time, date));
        Assert.Equal(CommandEnd.Done, Run(command));
        if (keys.End().SingleOrDefault() is not { } entry) return false;
        Apply(entry);
        return true;
    }

    private void Apply(byte[] entry) => store.Apply(store.AppliedIndex + 1, entry);

    private int? LengthOf(string name) => store.TryGet(Key(name), out ValueRef value) ? value.Bytes.Length : null;
}
