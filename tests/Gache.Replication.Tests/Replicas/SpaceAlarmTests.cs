using Gache.Replication.Proposals;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>All members say that writes are refused for space exactly while the leader refuses them.</summary>
public sealed class SpaceAlarmTests
{
    [Fact]
    public void All_members_raise_memory_full_while_the_limit_of_one_follower_refuses_writes()
    {
        using var room = Room.OfVoters(3);
        Seat small = room.Seats.First(seat => !seat.Leads);
        small.Kill();
        small.Options = small.Options with { MaxStoreBytes = room.Leader.Store.Bytes + (1 << 20) };
        small.Start();
        room.Until("the leader knows the limit", () => room.Leader.Replica.Status.MaxStoreBytes == small.Options.MaxStoreBytes);
        int keys = 0;
        while (Write(room, Command.EncodeSet(KeyOf(keys), new byte[8_000])).Refusal is null) keys++;

        room.Until("all say so", () => room.Seats.TrueForAll(seat => seat.Replica.Status.Has(AlarmCode.MemoryFull)));
        foreach (Seat seat in room.Seats)
        {
            Alarm alarm = Assert.Single(seat.Replica.Status.Alarms, one => !seat.Leads || one.Code != AlarmCode.BacklogFull);
            Assert.Matches(@"limit of [\d.]+ MiB\.", alarm.Text);
        }

        for (int i = 0; i < keys; i++) Write(room, Command.EncodeDelete(KeyOf(i)));
        room.Until("it ends", () => !room.Seats.Exists(seat => seat.Replica.Status.Has(AlarmCode.MemoryFull)));
    }

    [Fact]
    public void A_node_that_starts_from_an_old_state_raises_no_alarm_about_its_size()
    {
        const int Keys = 100;
        using var room = Room.OfVoters(3);
        Seat away = room.Seats.First(seat => !seat.Leads);
        for (int i = 0; i < Keys; i++) Write(room, Command.EncodeSet(KeyOf(i), new byte[8_000]));
        room.WriteUntilSnapshotAt(away, room.Leader.Core.CommitIndex);
        away.Options = away.Options with { MaxStoreBytes = away.Replica.Status.DataBytes };
        away.Kill();
        for (int i = 0; i < Keys; i++) Write(room, Command.EncodeDelete(KeyOf(i)));

        room.Loses = (from, to, _) => from == away || to == away;
        away.Start();
        room.Until("it has its snapshot", () => away.Replica.Status.DataBytes >= away.Options.MaxStoreBytes / 10 * 9);

        Assert.False(away.Replica.Status.Has(AlarmCode.MemoryLow) || away.Replica.Status.Has(AlarmCode.MemoryFull));
    }

    [Fact]
    public void All_members_raise_disk_full_while_the_disk_of_one_follower_refuses_writes()
    {
        using var room = Room.OfVoters(3);
        Seat small = room.Seats.First(seat => !seat.Leads);
        long free = 0;
        small.Kill();
        (small.FreeDiskBytes, small.Options) = (() => free, small.Options with { ReservedDiskBytes = 1 << 20 });
        small.Start();
        room.Until("all say so", () => room.Seats.TrueForAll(seat => seat.Replica.Status.Has(AlarmCode.DiskFull)));

        free = 1L << 40;
        room.Until("it ends", () => !room.Seats.Exists(seat => seat.Replica.Status.Has(AlarmCode.DiskFull)));
    }

    private static byte[] KeyOf(int number) => BitConverter.GetBytes(number + (1 << 24));

    private static WriteAnswer Write(Room room, byte[] command) => room.Answered(room.Leader.Replica.WriteAsync(command).AsTask());
}
