using System.Text;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Tests.Moves;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Effects;

/// <summary>A watched missing key has changed if it came and went, and almost never otherwise.</summary>
public sealed class WatchedKeyTests : IDisposable
{
    private const ulong Today = 1_800_000_000_000;

    private static readonly byte[] Marker = "marker"u8.ToArray();

    private readonly KeyValueStore store = new();
    private readonly Rehearsal keys;
    private ulong time = 1;

    public WatchedKeyTests()
    {
        keys = new Rehearsal(store, 8 << 20);
        Apply(FeatureLevels.Encode(FeatureGates.WatchesMissingKeys));
    }

    public void Dispose() => store.Dispose();

    [Theory]
    [InlineData(0)] // both in the rehearsal of the transaction
    [InlineData(1)]
    [InlineData(2)]
    public void A_creation_and_a_removal_count_whether_they_are_applied_or_not(int applied)
    {
        KeyVersion watched = Watch();
        Action[] commands = [() => Put(Marker), () => keys.Remove(Marker)];
        foreach (Action command in commands[..applied]) Apply(Rehearse(command));
        Assert.True(HasChanged(watched, () => Array.ForEach(commands[applied..], Run)));
        Assert.Equal(applied > 0, HasChanged(watched)); // the rehearsal's entry was lost
    }

    [Fact]
    public void Pending_entries_count()
    {
        KeyVersion watched = Watch();
        byte[] entry = Rehearse(() => Put(Marker), () => keys.Remove(Marker));
        Assert.True(HasChanged(watched, () => keys.Follow(entry)));
        Apply(entry);
        Assert.True(HasChanged(watched));
        Assert.False(HasChanged(Watch()));
    }

    [Fact]
    public void A_key_that_has_expired_counts_before_and_after_its_deletion()
    {
        KeyVersion watched = Watch();
        Apply(Rehearse(() => keys.Put(Marker, "x"u8, new Expiry(ExpiryKind.After, 5))));
        time += 10;
        Assert.Equal((true, 1), (HasChanged(watched), store.KeyCount));
        Apply(Rehearse(() => keys.Find(Marker)));
        Assert.Equal((true, 0), (HasChanged(watched), store.KeyCount));
    }

    [Fact]
    public void A_refused_creation_is_no_change() => Assert.False(HasChanged(Watch(), () => Run(() =>
    {
        Put(Marker);
        keys.Refuse(CommandEnd.Failed);
    })));

    [Fact]
    public void The_removal_of_many_old_keys_aborts_nothing_and_hides_nothing()
    {
        ForMany(400_000, Put);
        KeyVersion watched = Watch();
        ForMany(400_000, key => keys.Remove(key));
        Assert.False(HasChanged(watched));

        ForMany(400_000, Put);
        watched = Watch();
        Apply(Rehearse(() => Put(Marker), () => keys.Remove(Marker)));
        ForMany(400_000, key => keys.Remove(key));
        Assert.True(HasChanged(watched));
    }

    [Fact]
    public void A_key_that_later_ones_have_displaced_still_counts()
    {
        KeyVersion watched = Watch();
        Apply(Rehearse(() => Put(Marker), () => keys.Remove(Marker)));
        KeyVersion later = Watch();
        ForMany(10_000, Put);
        ForMany(10_000, key => keys.Remove(key));
        Assert.False(HasChanged(later));

        ForMany(400_000, Put);
        ForMany(400_000, key => keys.Remove(key));
        Assert.True(HasChanged(watched));
    }

    [Fact]
    public void A_store_that_has_loaded_a_snapshot_knows_only_later_removals()
    {
        KeyVersion watched = Watch();
        Apply(Rehearse(() => Put(Marker), () => keys.Remove(Marker)));
        KeyVersion later = Watch();
        using KeyValueStore loaded = MoveDriver.ThroughSnapshot(store);
        var reader = new AppliedKeys(loaded);
        reader.Begin(new Moment(time, Today));
        reader.BeginCommand(0, null);
        Assert.Equal((true, false), (reader.HasChanged(Marker, watched), reader.HasChanged(Marker, later)));
    }

    private KeyVersion Watch()
    {
        var reader = new AppliedKeys(store);
        reader.Begin(new Moment(time, Today));
        reader.BeginCommand(0, null);
        return reader.Watch(Marker);
    }

    private bool HasChanged(KeyVersion watched, Action? before = null)
    {
        bool hasChanged = false;
        keys.Begin(new Moment(time, Today));
        before?.Invoke();
        Run(() => hasChanged = keys.HasChanged(Marker, watched));
        keys.End();
        return hasChanged;
    }

    private void ForMany(int count, Action<byte[]> change)
    {
        foreach (int[] some in Enumerable.Range(0, count).Chunk(5_000))
            Apply(Rehearse(() => Array.ForEach(some, i => change(Encoding.ASCII.GetBytes($"k{i}")))));
    }

    private void Put(byte[] key) => keys.Put(key, "x"u8, Expiry.Never);

    private byte[] Rehearse(params Action[] commands)
    {
        keys.Begin(new Moment(time, Today));
        Array.ForEach(commands, Run);
        return keys.End().Single();
    }

    private void Run(Action command)
    {
        keys.BeginCommand(0, null);
        command();
        keys.EndCommand(out _);
    }

    private void Apply(byte[] entry) => store.Apply(store.AppliedIndex + 1, entry);
}
