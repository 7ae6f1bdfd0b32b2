using Gache.Replication.Proposals;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>A lone node serves nobody while another shard looks for one of its members at the node's address.</summary>
public sealed class StandBackTests
{
    private const int TenSeconds = 1_000; // ticks

    [Fact]
    public void A_lone_node_serves_again_once_nobody_looks_for_another_one_here()
    {
        using var room = new Room();
        Seat only = room.AddSeat();
        only.Found();
        room.Until("it leads", () => only.Leads && only.Core.HasCommittedInTerm);
        for (int call = 0; call < 3; call++)
        {
            only.Replica.StandBackIfAlone("this address belongs to another shard");
            room.Tick(TenSeconds * 9 / 10);
            Assert.Equal("this address belongs to another shard", Write().Refusal?.Detail);
        }

        Assert.True(only.Replica.Status.Has(AlarmCode.AddressClaimed));
        room.Tick(TenSeconds * 2 / 10);
        Assert.Null(Write().Refusal);

        WriteAnswer Write() => room.Answered(only.Replica.WriteAsync(Command.EncodeSet("key"u8, "value"u8)).AsTask());
    }
}
