using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Store.Tests;

public sealed class MassDeletionsTests
{
    [Theory]
    [InlineData(7, "", 10, true)]
    [InlineData(7, "p:9", 10, false)]
    [InlineData(8, "", 10, false)]
    [InlineData(8, "", 3_000, true)]
    public void A_slice_begins_a_deletion_unless_it_continues_the_last_one(int slot, string after, ulong time, bool begins)
    {
        var deletions = new MassDeletions();
        Assert.NotNull(deletions.BegunBy(Slice(7, "", 0)));
        Assert.Equal(begins, deletions.BegunBy(Slice(slot, after, time)) is not null);
    }

    [Theory]
    [InlineData("", 0)]
    [InlineData("p:", 0)]
    [InlineData("\0gache/12/", 12)]
    [InlineData("\0gache/3/p:", 3)]
    public void A_slice_names_its_database(string prefix, int database) =>
        Assert.Equal(database, new MassDeletions().BegunBy(Slice(7, "", 0, prefix))?.Database);

    [Theory]
    [InlineData(0, 0, 0)]
    [InlineData(3, 3, 3)]
    [InlineData(0, 15, null)]
    public void A_flush_names_its_only_database(int first, int last, int? database)
    {
        var effects = new ByteWriter();
        ReadOnlyMemory<byte> flush = new DatabaseFlush(first, last, SlotSet.All).Encode();
        new KeyEffect(EffectKind.Flush, key: default) { Value = flush.Span }.WriteTo(effects);
        byte[] entry = EffectsEntry.Encode(default, changes: 1, receipts: default, effects.Written);
        Assert.Equal(new MassDeletion("a flush", database), new MassDeletions().BegunBy(entry));
    }

    private static byte[] Slice(int slot, string after, ulong time, string prefix = "p:")
    {
        var from = new ScanPosition(slot, System.Text.Encoding.UTF8.GetBytes(after));
        byte[] bytes = System.Text.Encoding.UTF8.GetBytes(prefix);
        byte[] command = new DeleteRangeCommand(bytes, from, LastSlot: 100, MaxKeys: 1, MaxSlots: 1).Encode();
        Command.StampTime(command, time);
        return command;
    }
}
