using Gache.Store.Settings;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>The cluster's setting changes the memory limit of a running shard.</summary>
public sealed class LiveLimitTests
{
    private const long Option = 32 << 20;
    private const long Raised = 64 << 20;

    [Fact]
    public void A_member_that_is_dead_or_starts_again_does_not_bring_its_old_limit_back()
    {
        using var room = Room.OfVoters(3);
        Seat member = LimitOneFollower(room, settings: null);
        member.Kill();
        Raise(room);
        Assert.Equal(Raised, room.Leader.Replica.Status.MaxStoreBytes);

        member.Start();
        room.Until("it has the limit", () =>
        {
            Assert.Equal(Raised, room.Leader.Replica.Status.MaxStoreBytes);
            return member.Replica.Status.MaxStoreBytes == Raised;
        });
    }

    [Fact]
    public void A_shard_keeps_the_limit_of_a_voter_that_cannot_hold_more()
    {
        using var room = Room.OfVoters(3);
        LimitOneFollower(room, new LiveSettings(new()) { StoreCapacityBytes = Raised - 1 });
        Raise(room);
        room.Until("the leader has the voter's limit again", () => room.Leader.Replica.Status.MaxStoreBytes == Option);
    }

    private static Seat LimitOneFollower(Room room, LiveSettings? settings)
    {
        Seat member = room.Seats.First(static seat => !seat.Leads);
        member.Kill();
        member.Options = member.Options with { MaxStoreBytes = Option, Settings = settings };
        member.Start();
        room.Until("the leader knows the limit", () => room.Leader.Replica.Status.MaxStoreBytes == Option);
        return member;
    }

    private static void Raise(Room room)
    {
        ShardSettings raised = ShardSettings.None with { Cluster = ClusterSettings.None.With(SettingId.MaxStoreBytes, Raised, date: 1) };
        Assert.Null(room.Answered(room.Leader.Replica.WriteAsync(raised.EncodeCommand()).AsTask()).Refusal);
    }
}
