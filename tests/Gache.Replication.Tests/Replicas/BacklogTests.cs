using System.Text;
using Gache.Store.Commands;
using Gache.Store.Eviction;
using Gache.Store.Settings;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>The keys of <c>--overflow</c> leave memory and disk space to all others (P10).</summary>
public sealed class BacklogTests
{
    private const int LimitBytes = 3 << 20;

    [Fact]
    public void Listed_keys_are_refused_at_85_percent_and_the_alarms_name_their_prefix()
    {
        using Room room = Start(voters: 2, "queue:"); // their log has no list, so no value leaves memory
        Assert.Equal(Refusal.BacklogMemoryFull, Fill(room));
        Assert.InRange(100 * room.Leader.Store.Bytes / LimitBytes, 84, 85);
        for (int i = 0; i < 20; i++) room.Write($"session:{i}", 6_000);

        room.Tick(20);
        Alarm memory = room.Leader.Replica.Status.Alarms.Single(static alarm => alarm.Code == AlarmCode.MemoryLow);
        Assert.StartsWith("The largest key prefixes are queue: (about ", memory.KeyDetail, StringComparison.Ordinal);
        Assert.True(room.Leader.Replica.Status.Has(AlarmCode.BacklogFull));
    }

    [Fact]
    public void Without_the_option_a_queue_fills_the_memory_and_the_alarm_names_the_option()
    {
        using Room room = Start(voters: 1, "none");
        Assert.Equal(RefusalCode.MemoryFull, Fill(room).Code);
        room.Tick(20);
        Alarm memory = room.Leader.Replica.Status.Alarms.Single(static alarm => alarm.Code == AlarmCode.MemoryFull);
        Assert.Contains("--overflow", memory.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("queue:", memory.Text, StringComparison.Ordinal);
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
        Assert.Empty(memory.KeyDetail);
    }

    [Fact]
    public void Listed_keys_are_refused_while_the_disk_of_a_follower_still_has_room_for_their_drain()
    {
        using Room room = Start(voters: 3, "queue:");
        Seat follower = room.Seats.Find(static seat => !seat.Leads)!;
        follower.FreeDiskBytes = static () => 600_000;

        Assert.Equal(Refusal.BacklogDiskFull, Fill(room));
        Assert.InRange(room.Leader.Store.ContentBytes, 200_000, 450_000);
        room.Write("session", 6_000);
    }

    [Fact]
    public void A_write_at_the_memory_limit_of_the_backlog_gets_that_error_also_on_a_nearly_full_disk()
    {
        using Room room = Start(voters: 2, "queue:");
        Assert.Equal(Refusal.BacklogMemoryFull, Fill(room));
        room.Leader.FreeDiskBytes = static () => 600_000;
        room.Tick(200);
        Assert.True(room.Leader.Replica.Status.Has(AlarmCode.DiskFull));

        byte[] job = Command.EncodeSet("queue:late"u8, new byte[6_000]);
        Assert.Equal(Refusal.BacklogMemoryFull, room.Answered(room.Leader.Replica.WriteAsync(job).AsTask()).Refusal);
    }

    [Fact]
    public void A_full_store_takes_a_plain_write_that_does_not_grow_it()
    {
        using Room room = Start(voters: 1, "none");
        room.Write("session", 100);
        Assert.Equal(RefusalCode.MemoryFull, Fill(room).Code);
        room.Write("session", 100);
        room.Write("session", 99);
        byte[] larger = Command.EncodeSet("session"u8, new byte[100]);
        Assert.Equal(RefusalCode.MemoryFull, room.Answered(room.Leader.Replica.WriteAsync(larger).AsTask()).Refusal?.Code);
    }

    private static Room Start(int voters, string overflow)
    {
        var settings = new LiveSettings(new SettingValues { Overflow = CacheKeys.ParseOverflow(overflow, out _) });
        return Room.With(voters, Room.ReplicaSizes with { MaxStoreBytes = LimitBytes, SnapshotAfterBytes = 1 << 30, Settings = settings });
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
