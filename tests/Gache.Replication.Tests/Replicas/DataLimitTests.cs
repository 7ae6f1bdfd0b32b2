using System.Text;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Eviction;
using Gache.Store.Paging;
using Gache.Store.Settings;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P21: the data has a limit of its own beside the memory. P10: each limit holds.</summary>
public sealed class DataLimitTests
{
    private const int MemoryBytes = 4 << 20;
    private const int JobBytes = 1_000;
    private const int Batch = 50;

    private static readonly SettingValues Overflow = new() { Overflow = CacheKeys.All };

    private static readonly ReplicaOptions Small = Room.ReplicaSizes with
    {
        MaxStoreBytes = MemoryBytes,
        PagerSizes = new PagerSizes { ReadBytes = 64 << 10, WriteBytes = 16 << 10, LeastFileBytes = 256 << 10 },
        SnapshotAfterBytes = 2 << 20,
    };

    private int written;

    [Fact]
    public void The_data_grows_to_its_own_limit_and_has_the_same_size_at_all_replicas()
    {
        using Room room = Start(voters: 2, new SettingValues { MaxDataBytes = 3 * MemoryBytes });

        Refusal refusal = Fill(room, "job:")!;

        Assert.Equal((RefusalCode.MemoryFull, LimitCause.Data), (refusal.Code, refusal.Cause));
        Assert.EndsWith("raise --max-data", refusal.Detail, StringComparison.Ordinal);
        Seat follower = room.Seats.Find(static seat => !seat.Leads)!;
        follower.Kill();
        follower.Start();
        room.Tick(200);
        foreach (ReplicaStatus status in room.Seats.Select(static seat => seat.Replica.Status))
        {
            Assert.Equal((room.Leader.Store.UsedBytes, 3 * MemoryBytes), (status.StoreBytes, status.MaxStoreBytes));
            Assert.InRange(status.StoreBytes / (double)status.MaxStoreBytes, 0.97, 1.1);
            Assert.InRange(status.Paging.ResidentBytes, MemoryBytes / 2, MemoryBytes);
            Assert.InRange(status.Paging.ColdBytes, 2 * MemoryBytes, 3 * MemoryBytes);
        }
    }

    [Theory]
    [InlineData(false, 1.15, 1.26)]
    [InlineData(true, 1.0, 1.07)]
    public void By_default_only_the_reserve_goes_to_disk_and_only_to_a_real_one(bool isDiskInMemory, double least, double most)
    {
        using Room room = Start(voters: 1, new SettingValues(), Small with { IsDiskInMemory = isDiskInMemory });
        Assert.Null(Fill(room, "job:", untilBytes: MemoryBytes / 100 * 99));
        Assert.Equal(0, room.Leader.Store.Pager.WrittenBytes);

        // Each of these groups is small, so it may use the whole reserve.
        for (int group = 0; group < 400; group++) Write(room, $"{(char)('a' + (group % 20))}{(char)('a' + (group / 20))}:", 4, JobBytes);

        Assert.InRange(room.Leader.Store.UsedBytes / (double)MemoryBytes, least, most);
        Assert.Equal(!isDiskInMemory, room.Leader.Store.Pager.IsInUse);
    }

    [Fact]
    public void Data_beyond_the_memory_raises_no_alarm()
    {
        using Room room = Start(voters: 1, Overflow);
        Assert.Null(Fill(room, "job:", untilBytes: 3 * MemoryBytes));
        room.Tick(100);

        ReplicaStatus status = room.Leader.Replica.Status;
        Assert.Empty(status.Alarms);
        Assert.True(status.HasRoomForSlots);
        Assert.InRange(status.MaxStoreBytes, status.StoreBytes + 1, long.MaxValue / 2);
    }

    [Fact]
    public void The_parts_that_cannot_go_to_disk_have_a_limit_of_their_own()
    {
        using Room room = Start(voters: 1, Overflow);

        Refusal refusal = Fill(room, $"job:{new string('k', 480)}:", valueBytes: 2_100)!; // the stub of each value has its key

        Assert.EndsWith("raise --max-memory", refusal.Detail, StringComparison.Ordinal);
        Assert.InRange(room.Leader.Store.PinnedBytes / (double)MemoryBytes, 0.7, 0.8);
        room.Tick(20);
        Assert.Contains("cannot go to disk", room.Leader.Replica.Status.Alarms.First(static one => one.Code == AlarmCode.MemoryFull).Text);
    }

    [Theory]
    [InlineData("job:", JobBytes, false)]
    [InlineData("other:", 7_000, false)]
    [InlineData("job:", 7_000, true)]
    public void Below_level_11_only_large_values_of_listed_keys_exceed_the_memory(string prefix, int valueBytes, bool exceeds)
    {
        var values = new SettingValues { Overflow = CacheKeys.ParseOverflow("job:", out _), MaxDataBytes = 10 * MemoryBytes };
        using Room room = Start(voters: 1, values, level: FeatureGates.PagedData - 1);

        Refusal? refusal = Fill(room, prefix, valueBytes, untilBytes: 2 * MemoryBytes);

        Assert.Equal(exceeds, refusal is null);
        long usedBytes = room.Leader.Store.UsedBytes;
        room.Leader.Kill();
        room.Seats[0].Start();
        room.Tick(300);
        Assert.InRange(room.Leader.Store.UsedBytes / (double)usedBytes, 0.95, 1.05);
        Assert.Equal(MemoryBytes, room.Leader.Replica.Status.MaxStoreBytes);
    }

    [Fact]
    public void A_cache_is_evicted_in_place_of_going_to_disk_but_keeps_a_part_of_the_memory_beside_a_backlog()
    {
        using Room room = Start(voters: 1, Overflow with { Evict = CacheKeys.ParseTyped("cache:", out _) });
        KeyValueStore store = room.Leader.Store;
        WriteCache();
        Assert.InRange(store.UsedBytes, MemoryBytes / 2, MemoryBytes);

        int before = written;
        Assert.Null(Fill(room, "job:", untilBytes: 2 * MemoryBytes));
        int jobs = written - before;
        WriteCache();

        room.Until("the cache has shrunk", () => (store.KeyCount - jobs) * JobBytes < MemoryBytes / 4, withinTicks: 3_000);
        room.Tick(300);
        Assert.InRange((store.KeyCount - jobs) * JobBytes, MemoryBytes / 8, MemoryBytes / 4);

        void WriteCache()
        {
            for (int i = 0; i < 2 * MemoryBytes / JobBytes; i += Batch) Assert.Null(Write(room, "cache:", Batch, JobBytes));
        }
    }

    [Fact]
    public void Scratch_files_that_cannot_be_made_count_as_used_disk_space_and_refuse_writes()
    {
        using Room room = Start(voters: 1, Overflow);
        Seat seat = room.Leader;
        seat.Store.Pager.Folder = new FullFolder();

        Assert.Equal(RefusalCode.DiskFull, Fill(room, "job:", untilBytes: 2 * MemoryBytes)?.Code);
        Assert.InRange(seat.Store.ResidentBytes, 0, MemoryBytes / 4 * 5);
        Assert.Null(room.Answered(seat.Replica.WriteAsync(Command.EncodeDelete("job:0"u8)).AsTask()).Refusal);
    }

    [Fact]
    public void A_backlog_that_has_filled_a_disk_below_level_11_starts_and_drains_with_scratch_files()
    {
        // Without paging, the disk holds the backlog as it does under 0.8.0.
        using Room room = Start(voters: 1, Overflow, Small with { MaxStoreBytes = 1 << 30 }, FeatureGates.PagedData - 1);
        Seat seat = room.Leader;
        (seat.Disk.VolumeBytes, seat.FreeDiskBytes) = (48 << 20, () => seat.Disk.FreeBytes(Seat.Folder));
        Assert.Equal(Refusal.BacklogDiskFull, Fill(room, "job:", valueBytes: 7_000));
        Assert.InRange(seat.Store.Bytes, 2 * MemoryBytes, long.MaxValue);

        seat.Kill();
        seat.Options = seat.Options with { MaxStoreBytes = MemoryBytes };
        seat.Start();
        room.Tick(300);

        Assert.InRange(seat.Store.ResidentBytes, 0, MemoryBytes);
        for (int job = 0; job < written; job++)
            Assert.Null(room.Answered(seat.Replica.WriteAsync(Command.EncodeDelete(KeyOf("job:", job))).AsTask()).Refusal);

        room.Until("producers are admitted", () => Write(room, "job:", 1, 7_000) is null, withinTicks: 3_000);
    }

    private static byte[] KeyOf(string prefix, int number) => Encoding.UTF8.GetBytes($"{prefix}{number}");

    private static Room Start(int voters, SettingValues values, ReplicaOptions? options = null, uint level = FeatureLevels.Latest) =>
        Room.With(voters, (options ?? Small) with { Settings = new LiveSettings(values) }, level);

    /// <summary>Writes keys until the store has a size. Returns the first refusal, or null.</summary>
    private Refusal? Fill(Room room, string prefix, int valueBytes = JobBytes, long untilBytes = 20 * MemoryBytes)
    {
        int count = Batch * JobBytes / valueBytes;
        while (room.Leader.Store.Bytes + (Batch * JobBytes) < untilBytes)
            if (Write(room, prefix, count, valueBytes) is { } refusal) return refusal;

        return null;
    }

    private Refusal? Write(Room room, string prefix, int count, int valueBytes)
    {
        Replica leader = room.Leader.Replica;
        var writes = Enumerable.Range(written, count)
            .Select(number => leader.WriteAsync(Command.EncodeSet(KeyOf(prefix, number), new byte[valueBytes])).AsTask()).ToList();
        written += count;
        Refusal? refusal = room.Answered(writes).Select(static answer => answer.Refusal).FirstOrDefault(static one => one is not null);
        room.Tick(5);
        return refusal;
    }

    private sealed class FullFolder : IScratchFolder
    {
        public IScratchFile? TryCreate(long bytes) => null;
    }
}
