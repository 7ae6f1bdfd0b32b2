using Gache.Store.Commands;
using Gache.Store.Scans;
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

    private static byte[] Slice(int slot, string after, ulong time)
    {
        var from = new ScanPosition(slot, System.Text.Encoding.UTF8.GetBytes(after));
        byte[] command = new DeleteRangeCommand("p:"u8.ToArray(), from, LastSlot: 100, MaxKeys: 1, MaxSlots: 1).Encode();
        Command.StampTime(command, time);
        return command;
    }
}
