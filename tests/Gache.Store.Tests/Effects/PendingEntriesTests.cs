using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Effects;

/// <summary>P5: a rehearsal that follows pending entries sees what it would see after their apply.</summary>
public sealed class PendingEntriesTests
{
    private const ulong Today = 1_800_000_000_000;
    private static readonly byte[] Key = [.. "{a}0"u8];

    [Fact]
    public void Random_commands_see_the_same_at_a_store_that_lags_as_at_one_that_applies_at_once()
    {
        using KeyValueStore prompt = new(), lagging = new();
        var pending = new Queue<byte[]>();
        var dice = new Random(1);
        for (ulong time = 1; time < (ulong)Gache.Tests.Repeats.Of(30_000); time += (ulong)dice.Next(6))
        {
            int seed = dice.Next();
            (string expected, byte[]? entry) = Rehearse(prompt, [], time, keys => Change(keys, new Random(seed), time));
            if (entry is not null) Apply(prompt, entry);
            (string seen, entry) = Rehearse(lagging, pending, time, keys => Change(keys, new Random(seed), time));
            Assert.Equal(expected, seen);
            if (entry is not null) pending.Enqueue(entry);
            for (int most = dice.Next(12); pending.Count > most;) Apply(lagging, pending.Dequeue());
        }
    }

    [Fact]
    public void Only_pending_effects_make_a_command_without_changes_need_an_entry()
    {
        using var store = new KeyValueStore();
        byte[] put = Rehearse(store, [], 1, keys => Put(keys, Key, Expiry.Never)).Entry!;
        byte[]? empty = Rehearse(store, [put], 2, static keys => $"{keys.Find(Key).Exists}").Entry;
        Assert.NotNull(empty);
        Apply(store, put);
        Assert.Null(Rehearse(store, [empty], 3, static keys => $"{keys.Find(Key).Exists}").Entry);
    }

    [Theory]
    [InlineData("{a}0", "EntryFull")]
    [InlineData("{a}1", "Done")]
    [InlineData("{b}1", "Done")]
    public void A_pending_plain_write_closes_its_key_and_walks_of_its_slot(string written, string end)
    {
        using var store = new KeyValueStore();
        byte[] write = Command.EncodeSet(System.Text.Encoding.ASCII.GetBytes(written), "x"u8);
        Assert.Equal(end, Rehearse(store, [write], 1, keys => Put(keys, Key, Expiry.Never)).Seen);
        byte[] joined = JoinedWrites.Encode([Command.EncodeDelete("other"u8), write]);
        Assert.Equal(end, Rehearse(store, [joined], 1, keys => Put(keys, Key, Expiry.Never)).Seen);
        var scan = new ScanQuery(default, new(Slot.Of(Command.KeyOf(write).Span), default), Slot.Count - 1, 10, 1_000, WithValues: false);
        scan = scan with { LastSlot = scan.From.Slot };
        Assert.Equal("EntryFull", Rehearse(store, [joined], 1, keys => keys.Scan(scan) is null ? "" : "a page").Seen);
    }

    [Fact]
    public void No_rehearsal_follows_the_date_of_a_clock_that_was_ahead()
    {
        byte[] entry = EffectsEntry.EncodeEmpty(new Moment(1, Today + 1));
        Assert.Null(Rehearsal.CostToFollow(entry, Today));
        Assert.NotNull(Rehearsal.CostToFollow(entry, Today + 1));
    }

    private static (string Seen, byte[]? Entry) Rehearse(
        KeyValueStore store, IEnumerable<byte[]> pending, ulong time, Func<Rehearsal, string> command)
    {
        var keys = new Rehearsal(store, 64 * 1024);
        keys.Begin(new Moment(time, Today + time));
        foreach (byte[] entry in pending) keys.Follow(entry);
        keys.BeginCommand(0, null);
        string seen = command(keys);
        return (seen + keys.EndCommand(out _), keys.End().SingleOrDefault());
    }

    /// <summary>Changes one of three keys of a slot, and returns all that the key held before.</summary>
    private static string Change(Rehearsal keys, Random dice, ulong time)
    {
        byte[] key = [.. "{a}"u8, (byte)dice.Next(3)];
        Expiry expiry = dice.Next(3) switch
        {
            0 => Expiry.Never,
            1 => new Expiry(ExpiryKind.After, (ulong)dice.Next(1, 40)),
            _ => new Expiry(ExpiryKind.AtDate, Today + time + (ulong)dice.Next(1, 40)),
        };
        StoredKey found = keys.Find(key);
        List<string> seen = [$"{found.Exists} {found.Version.Due} {(found.Head is null ? found.Value.Length : -1)}"];
        Collection? items = keys.Open(key, ValueKind.Set);
        if (items is not null)
            foreach (Item item in items.Read()) seen.Add($"{item.Key[0]}={item.Value.Length}");

        switch (dice.Next(10))
        {
            case 0: Put(keys, key, expiry); break;
            case 1: keys.Remove(key); break;
            case 2 or 3: keys.SetExpiry(key, expiry); break;
            case 4 when items is { Exists: true }:
                long first = dice.NextInt64(items.Items);
                items.RemoveRange(first, dice.NextInt64(items.Items - first) + 1);
                items.Count = items.Items;
                break;
            case > 4 when items is not null:
                for (int i = dice.Next(1, 16); i > 0; i--) items.Put([(byte)dice.Next(60)], new byte[dice.Next(20)]);
                items.Count = items.Items;
                break;
        }

        return string.Join(',', seen);
    }

    private static string Put(Rehearsal keys, byte[] key, Expiry expiry)
    {
        keys.Put(key, "value"u8, expiry);
        return "";
    }

    private static void Apply(KeyValueStore store, byte[] entry) => store.Apply(store.AppliedIndex + 1, entry);
}
