using System.Text;
using Gache.Store.Effects;
using Gache.Store.Slots;
using Gache.Store.Tests.Items;
using Xunit;

namespace Gache.Store.Tests.Effects;

/// <summary>P5: a rehearsal stores the record of a key only when it may read that key again, and no command can tell.</summary>
public sealed class DeferredKeysTests : IDisposable
{
    private static readonly byte[] A = "{t}a"u8.ToArray(), B = "{t}b"u8.ToArray();

    private readonly KeyValueStore store = new();
    private readonly Rehearsal keys;

    public DeferredKeysTests()
    {
        keys = new Rehearsal(store, ItemDriver.MaxEntryBytes);
        keys.Begin(default);
    }

    public void Dispose() => store.Dispose();

    [Fact]
    public void Keys_that_nobody_reads_are_stored_only_by_apply()
    {
        Run(A, () => keys.Put(A, "1"u8, default));
        Run(B, () => keys.Open(B, ValueKind.Stream)!.Append(1));
        Assert.Equal(0, store.Table.KeyCount);

        Apply();
        Assert.Equal(2, store.Table.KeyCount);
    }

    [Fact]
    public void A_command_finds_its_own_change_and_those_before_it()
    {
        Run(A, () => keys.Put(A, "1"u8, default));
        Run(B, () =>
        {
            keys.Put(B, "2"u8, default);
            Assert.Equal("2"u8, keys.Find(B).Value);
        });
        Assert.Equal(1, store.Table.KeyCount);

        Run(A, () => Assert.Equal("1"u8, keys.Find(A).Value));
        Apply();
    }

    [Fact]
    public void A_command_on_several_keys_finds_all_changes()
    {
        store.Run(B, filling => filling.Put(B, "old"u8, default));
        Run(A, () => keys.Put(A, "1"u8, default));
        Run(B, () => keys.Remove(B));
        Run(onlyKey: [], () => Assert.Equal((1, true, false), (keys.CountKeys(0), keys.Find(A).Exists, keys.Find(B).Exists)));
        Apply();
    }

    [Fact]
    public void A_refused_command_takes_back_its_own_change_and_no_other()
    {
        Run(A, () => keys.Put(A, "kept"u8, default));
        Run(B, () => keys.Put(B, "lost"u8, default), CommandEnd.NoSpace);
        Run(A, () => keys.Put(A, "lost"u8, default), CommandEnd.NoSpace);
        Run(onlyKey: [], () => Assert.True(keys.Find(A).Value.SequenceEqual("kept"u8) && !keys.Find(B).Exists));
        Apply();
        Assert.Equal(1, store.Table.KeyCount);
    }

    [Fact]
    public void A_command_that_reaches_more_than_its_only_key_must_run_later()
    {
        Run(A, () => keys.Put(A, "1"u8, default));
        keys.BeginCommand(Slot.Of(B), outdated: null, B);
        keys.Find(A);
        Assert.Equal(CommandEnd.EntryFull, keys.EndCommand(out _));
        Apply();
    }

    [Fact]
    public void A_command_that_changes_more_than_its_only_key_logs_each_with_its_own_value()
    {
        Run(A, () =>
        {
            keys.Put(A, "1"u8, default);
            keys.Put(B, "2"u8, default);
        });
        Apply();

        keys.Begin(default);
        Run(onlyKey: [], () => Assert.True(keys.Find(A).Value.SequenceEqual("1"u8) && keys.Find(B).Value.SequenceEqual("2"u8)));
        Apply();
    }

    [Fact]
    public void More_records_than_the_buffer_holds_are_all_found()
    {
        byte[][] names = [.. Enumerable.Range(0, 1_000).Select(static i => Encoding.ASCII.GetBytes($"{{t}}{i}"))];
        foreach (byte[] name in names) Run(name, () => keys.Put(name, [.. name, .. new byte[500]], default));
        Assert.InRange(store.Table.KeyCount, 1, names.Length - 1);

        foreach (byte[] name in names) Run(name, () => Assert.True(keys.Find(name).Value.StartsWith(name)));
        Apply();
    }

    private void Run(byte[] onlyKey, Action command, CommandEnd end = CommandEnd.Done)
    {
        keys.BeginCommand(Slot.Of(A), outdated: null, onlyKey);
        command();
        keys.Refuse(end);
        Assert.Equal(end, keys.EndCommand(out _));
    }

    private void Apply()
    {
        foreach (byte[] entry in keys.End()) store.Apply(store.AppliedIndex + 1, entry);
        store.AssertWhole(Slot.Of(A));
    }
}
