using System.Text;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Links;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Store.Transactions;
using Xunit;

namespace Gache.Store.Tests.Links;

/// <summary>Checks the links between slots as replicated state (P5).</summary>
public sealed class SlotLinksTests : IDisposable
{
    private const ulong Day = 24 * 60 * 60 * 1_000;

    private readonly KeyValueStore store = new();

    public void Dispose() => store.Dispose();

    [Fact]
    public void Groups_are_those_of_a_plain_model()
    {
        var random = new Random(1);
        var groups = new SlotGroups();
        int[] model = [.. Enumerable.Range(0, Slot.Count)];
        for (int i = 0; i < 2_000; i++)
        {
            (int one, int other) = ((random.Next(2_048) * 8) + 7, (random.Next(2_048) * 8) + 7);
            Assert.Equal(model[one] != model[other], groups.Unite(one, other));
            model.AsSpan().Replace(Math.Max(model[one], model[other]), Math.Min(model[one], model[other]));
        }

        Assert.Equal(model, Enumerable.Range(0, Slot.Count).Select(groups.RootOf));
    }

    [Fact]
    public void Links_are_in_the_checksum_and_pass_through_a_snapshot()
    {
        UInt128 before = store.Checksum;
        Log(0, new SlotLink(LinkKind.Required, 9, 5, new("EVAL", "a:", "b:")), new(LinkKind.Atomic, 1, 2));
        Log(9 * Day, new SlotLink(LinkKind.Required, 9, 700));
        SnapshotCapture capture = store.BeginSnapshot();
        var writer = new ByteWriter();
        capture.Head.WriteTo(writer);
        var reader = new ByteReader(writer.Written);
        using var copy = new KeyValueStore();

        copy.Restore(SnapshotHead.ReadFrom(ref reader), capture.Drain());

        Assert.NotEqual(before, copy.Checksum);
        Assert.Equal(writer.Length, SnapshotHead.LengthOf(writer.Written));
        LinkSet links = copy.Links.All(9 * Day);
        Assert.Equal([[5, 9, 700]], links.GroupsOf(LinkKind.Required));
        Assert.Equal([[1, 2]], links.GroupsOf(LinkKind.Atomic));
        Assert.Equal("EVAL", Assert.Single(links.Examples).Example!.Command);
    }

    [Fact]
    public void Applications_keep_their_links_apart_up_to_a_limit_and_an_older_shard_gets_them_without_owners()
    {
        Log(0, [.. Enumerable.Range(1, 70).Select(static id => new SlotLink(LinkKind.Required, 0, id) { Owner = Scope.Of(id) })]);

        using KeyValueStore copy = Moves.MoveDriver.ThroughSnapshot(store);

        Assert.Equal([[0, 7]], copy.Links.All(0, Scope.Of(7)).GroupsOf(LinkKind.Required));
        Assert.Equal([[0, 65, 66, 67, 68, 69, 70]], copy.Links.All(0).GroupsOf(LinkKind.Required));
        Assert.Equal(Scope.Of(7), Assert.Single(SlotLink.ParseCommand(copy.Links.CommandFor(7, 0, FeatureGates.OwnedLinks))!).Owner);
        Assert.Equal(SlotLink.EncodeCommand([new(LinkKind.Required, 0, 7)]), copy.Links.CommandFor(7, 0, FeatureGates.OwnedLinks - 1));
    }

    [Theory]
    [InlineData(0ul)]
    [InlineData((8 * Day) - 1)]
    public void A_link_counts_for_a_month_and_not_for_six_weeks(ulong usedAt)
    {
        Log(usedAt, new SlotLink(LinkKind.Required, 1, 2));
        Log(usedAt + (31 * Day), new SlotLink(LinkKind.Required, 3, 4));

        Assert.Equal([[1, 2], [3, 4]], store.Links.All(usedAt + (31 * Day)).GroupsOf(LinkKind.Required));
        Assert.Equal([[3, 4]], store.Links.All(usedAt + (41 * Day)).GroupsOf(LinkKind.Required));
    }

    [Fact]
    public void A_transaction_needs_one_entry_of_links_in_each_period()
    {
        List<ulong> days = [];
        for (ulong day = 0; day < 20; day++)
        {
            TxnOperation[] both = [Set("a"), Set("b")];
            Apply(new TxnCommand([], both, []).Encode(), day * Day);
            if (store.Links.NextCommand(day * Day) is not { } links) continue;
            Apply(links, day * Day);
            Assert.Null(store.Links.NextCommand(day * Day));
            days.Add(day);
        }

        Assert.Equal([0ul, 8, 16], days);

        static TxnOperation Set(string key) => new(TxnOperationKind.Set, Encoding.UTF8.GetBytes(key), new byte[1]);
    }

    [Theory]
    [InlineData("bull:mail:17", "bull:")]
    [InlineData("unacked_index", "unacked_index")]
    [InlineData("user42/name", "user")]
    [InlineData("\0gache/3/rq:job:1", "rq:")]
    [InlineData("abcdefghijklmnopqrstuvwxyz", "abcdefghijklmnopqrstuvwx")]
    [InlineData("", "")]
    public void An_example_keeps_only_the_beginning_of_a_key(string key, string prefix) =>
        Assert.Equal(prefix, LinkExample.PrefixOf(Encoding.UTF8.GetBytes(key)));

    [Fact]
    public void The_bytes_of_a_slot_follow_its_records()
    {
        int slot = Slot.Of("a"u8);
        store.Set("{a}large"u8, new byte[100_000]);
        store.Set("{a}small"u8, new byte[500]);
        store.Set("{a}small"u8, new byte[1_000]);
        Assert.InRange(store.RecordBytesOf(slot), 101_000, 101_100);

        store.Delete("{a}large"u8);
        store.Delete("{a}small"u8);
        Assert.Equal(0, store.RecordBytesOf(slot));
    }

    [Fact]
    public void A_key_counts_as_declared_only_for_the_command_that_names_it()
    {
        var keys = new AppliedKeys(store);
        keys.Begin(default);
        foreach (bool isNamed in (bool[])[true, false])
        {
            keys.BeginCommand(slot: 0, outdated: null);
            keys.BeginLinks(LinkKind.Required);
            if (isNamed) keys.Link("a"u8);
            keys.Find("a"u8.ToArray());
            keys.EndCommand(out _);
            Assert.Equal(!isNamed, store.Links.All(time: 0).Has(LinkKind.Undeclared, 0, Slot.Of("a"u8)));
        }
    }

    private void Log(ulong time, params SlotLink[] links) => Apply(SlotLink.EncodeCommand(links), time);

    private void Apply(byte[] command, ulong time)
    {
        Command.StampTime(command, time);
        Assert.Equal(ApplyStatus.Done, store.Apply(store.AppliedIndex + 1, command).Status);
    }
}
