using System.Text;
using Gache.Store.Commands;
using Gache.Store.Eviction;
using Gache.Store.Settings;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>A big group of keys leaves memory and disk space to all others (P10).</summary>
public sealed class BacklogTests
{
    private const int LimitBytes = 3 << 20;

    [Fact]
    public void The_group_that_fills_the_store_is_refused_and_the_alarms_name_it()
    {
        using Room room = Start(voters: 2, "none");
        Assert.Equal(RefusalCode.MemoryFull, Fill(room).Code);
        for (int i = 0; i < 20; i++) room.Write($"session:{i}", 300);

        room.Tick(20);
        Alarm memory = room.Leader.Replica.Status.Alarms.Single(static alarm => alarm.Code == AlarmCode.MemoryFull);
        Assert.StartsWith("The largest key prefixes are queue: (about ", memory.KeyDetail, StringComparison.Ordinal);
        Alarm refused = room.Leader.Replica.Status.Alarms.Single(static alarm => alarm.Code == AlarmCode.BacklogFull);
        Assert.Equal("The refused keys are queue: (string)", refused.KeyDetail);
        Assert.Contains("reserve. Delete keys, or raise the limit. If the refused keys are jobs,", refused.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("queue:", memory.Text + refused.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void An_application_with_few_keys_is_not_refused_for_its_neighbour()
    {
        using Room room = Start(voters: 1, "none");
        Assert.Equal(RefusalCode.MemoryFull, Fill(room).Code);
        byte[] key = Store.Databases.KeyOf(Store.Databases.Of(1, 0), "queue:1"u8.ToArray()).ToArray();
        Assert.Null(room.Answered(room.Leader.Replica.WriteAsync(Command.EncodeSet(key, new byte[25])).AsTask()).Refusal);
    }

    [Fact]
    public void The_alarm_blames_no_small_prefix_if_an_application_fills_the_memory()
    {
        using Room room = Start(voters: 1, "none");
        for (int i = 0; i < 30; i++) room.Write($"session:{i}", 6_000);
        for (int i = 0; room.Leader.Store.Bytes < LimitBytes / 10 * 9; i++, room.Tick(5))
        {
            byte[] key = Store.Databases.KeyOf(Store.Databases.Of(1, 0), Encoding.UTF8.GetBytes($"cart:{i}")).ToArray();
            Assert.Null(room.Answered(room.Leader.Replica.WriteAsync(Command.EncodeSet(key, new byte[6_000])).AsTask()).Refusal);
        }

        room.Tick(2_000);
        Alarm memory = room.Leader.Replica.Status.Alarms.Single(static alarm => alarm.Code == AlarmCode.MemoryLow);
        Assert.Contains("gache top --app", memory.Text, StringComparison.Ordinal);
        Assert.StartsWith("The largest key prefixes are cart: of ", memory.KeyDetail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_backlog_is_refused_while_the_disk_of_a_follower_still_has_room_for_its_drain()
    {
        using Room room = Start(voters: 3, "yes", memoryBytes: 2 * LimitBytes);
        Seat follower = room.Seats.Find(static seat => !seat.Leads)!;
        follower.FreeDiskBytes = static () => 600_000;

        Assert.Equal(Refusal.BacklogDiskFull, Fill(room));
        Assert.InRange(room.Leader.Store.DataBytes, 200_000, 450_000);
        room.Write("session", 6_000);
    }

    [Fact]
    public void A_full_store_takes_a_plain_write_that_does_not_grow_it()
    {
        using Room room = Start(voters: 1, "none");
        Assert.Equal(RefusalCode.MemoryFull, Fill(room).Code);
        room.Write("queue:0", 6_000);
        room.Write("queue:0", 5_999);
        byte[] larger = Command.EncodeSet("queue:0"u8, new byte[6_000]);
        Assert.Equal(RefusalCode.MemoryFull, room.Answered(room.Leader.Replica.WriteAsync(larger).AsTask()).Refusal?.Code);
    }

    private static Room Start(int voters, string overflow, int memoryBytes = LimitBytes)
    {
        var settings = new LiveSettings(new SettingValues { Overflow = CacheKeys.ParseOverflow(overflow, out _) });
        return Room.With(voters, Room.ReplicaSizes with { MaxStoreBytes = memoryBytes, SnapshotAfterBytes = 1 << 30, Settings = settings });
    }

    /// <summary>Writes jobs, and returns the first refusal.</summary>
    private static Refusal Fill(Room room)
    {
        for (int job = 0; ; job++, room.Tick(5))
        {
            byte[] command = Command.EncodeSet(Encoding.UTF8.GetBytes($"queue:{job}"), new byte[6_000]);
            if (room.Answered(room.Leader.Replica.WriteAsync(command).AsTask()).Refusal is { } refusal) return refusal;
        }
    }
}
