using System.Text;
using Gache.Log.Files;
using Gache.Replication.Past;
using Gache.Store.Commands;
using Gache.Store.Eviction;
using Gache.Store.Scans;
using Gache.Store.Settings;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P10: old files beside a backlog cause no refusal, and a drain gives the backlog's disk space back.</summary>
public sealed class BacklogDiskTests : IDisposable
{
    private const int JobBytes = 7_000;
    private const long VolumeBytes = 8 << 20;
    private const int ManyTicks = 3_000;

    private static readonly PastRetention ShortPast = new(TimeSpan.FromHours(1), MaxLogBytes: 256 << 10);

    private Room room = null!;
    private int jobs;

    public void Dispose() => room.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Snapshots_of_a_backlog_that_the_disk_limits_refuse_no_other_key(int voters)
    {
        Start(voters);
        Seat small = Limit(room.Seats[^1]);
        Fill();
        WriteSessionsThroughSnapshots(small, 4);
    }

    [Theory]
    [InlineData(1, 1.0)]
    [InlineData(3, 1.0)]
    [InlineData(3, 0.4)]
    public void Producers_come_back_after_a_drain_without_other_writes(int voters, double drainedShare)
    {
        Start(voters);
        Seat small = Limit(room.Seats[^1]);
        Fill();
        WriteSessionsThroughSnapshots(small, 2);
        Fill();

        Drain((int)(jobs * drainedShare));
        room.Until("producers are admitted", () => !room.Leader.Replica.Status.Has(AlarmCode.BacklogFull), ManyTicks);
        Assert.Null(Push());
    }

    [Fact]
    public void A_restart_does_not_change_how_much_space_counts_as_free()
    {
        Start(voters: 1);
        Seat seat = room.Leader;
        while (jobs < 200) Assert.Null(Push());
        WriteSessionsThroughSnapshots(seat, 2);
        room.Tick(100);

        // This holds the next snapshot and a drain, but only without the older snapshot.
        long freeBytes = seat.Options.ReservedDiskBytes + (2 * seat.Store.SnapshotBytes) - (seat.Store.SnapshotBytes / 2);
        seat.Kill();
        seat.FreeDiskBytes = () => freeBytes;
        seat.Start();
        room.Until("it leads", () => seat.Leads && seat.Core.HasCommittedInTerm);
        room.Tick(100);
        Assert.Null(Push());
        Assert.Equal(2, seat.Snapshots.Count);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 0)]
    [InlineData(1, 3)] // snapshots are taken during the drain
    public void A_drained_backlog_leaves_a_large_disk(int voters, int ticksPerJob)
    {
        Start(voters);
        while (jobs < 500) Assert.Null(Push());
        Drain(jobs, ticksPerJob);
        room.Until("the space is free", () => room.Seats.TrueForAll(static seat => LogAndSnapshotBytes(seat) < 1 << 19), ManyTicks);
    }

    [Fact]
    public void A_backlog_that_was_removed_by_prefix_stays_in_the_past()
    {
        Start(voters: 1);
        Seat seat = room.Leader;
        while (jobs < 500) Assert.Null(Push());
        room.Tick(200);
        ulong snapshot = seat.Core.SnapshotIndex;
        int slot = Slot.Of("{q}"u8);
        Assert.Null(Write(new DeleteRangeCommand("{q}"u8.ToArray(), new ScanPosition(slot, default), slot, jobs, MaxSlots: 1).Encode()));
        Assert.Equal(0, seat.Store.KeyCount);
        room.Tick(ManyTicks);
        Assert.Equal(snapshot, seat.Core.SnapshotIndex);
    }

    [Fact]
    public void Only_two_snapshots_stay_between_snapshots()
    {
        Start(voters: 1);
        WriteSessionsThroughSnapshots(room.Leader, 4);
        room.Tick(100);
        Assert.Equal(2, room.Leader.Snapshots.Count);
    }

    private static long LogAndSnapshotBytes(Seat seat) => new[] { seat.Data.LogOf(seat.Node), seat.Data.SnapshotsOf(seat.Node) }
        .SelectMany(folder => seat.Disk.List(folder).Select(name => $"{folder}/{name}"))
        .Sum(path =>
        {
            using IFile file = seat.Disk.Open(path);
            return file.Length;
        });

    private static Seat Limit(Seat seat)
    {
        seat.Disk.VolumeBytes = VolumeBytes;
        seat.FreeDiskBytes = () => seat.Disk.FreeBytes(Seat.Folder);
        return seat;
    }

    private static byte[] KeyOf(int job) => Encoding.UTF8.GetBytes($"{{q}}{job}");

    private void Start(int voters)
    {
        var settings = new LiveSettings(new SettingValues());
        settings.Merge(settings.Known.Cluster.WithText(SettingId.Overflow, CacheKeys.All.ToString(), 1));
        room = Room.With(voters, Room.ReplicaSizes with
        {
            SnapshotAfterBytes = 256 << 10,
            ReservedDiskBytes = 256 << 10,
            MaxStoreBytes = 64 << 20, // the disk limits only data that may exceed the memory
            Past = ShortPast,
            Settings = settings,
        });
        room.Until("the log has the setting", () => room.Seats.TrueForAll(static seat => seat.Store.Overflow is not null));
    }

    private Refusal? Write(byte[] command) => room.Answered(room.Leader.Replica.WriteAsync(command).AsTask()).Refusal;

    private Refusal? Push()
    {
        Refusal? refusal = Write(Command.EncodeSet(KeyOf(jobs), new byte[JobBytes]));
        if (refusal is null) jobs++;
        return refusal;
    }

    /// <summary>Pushes jobs until the disk refuses them for several seconds.</summary>
    private void Fill()
    {
        for (int refusals = 0; refusals < 100; room.Tick(5))
        {
            Refusal? refusal = Push();
            if (refusal is not null) Assert.Equal(Refusal.BacklogDiskFull, refusal);
            refusals = refusal is null ? 0 : refusals + 1;
        }
    }

    private void Drain(int count, int ticksPerJob = 0)
    {
        for (; count > 0; count--, room.Tick(ticksPerJob)) Assert.Null(Write(Command.EncodeDelete(KeyOf(--jobs))));
    }

    private void WriteSessionsThroughSnapshots(Seat seat, int count)
    {
        long end = seat.Replica.Counters.SnapshotsTaken + count;
        for (int writes = 0; seat.Replica.Counters.SnapshotsTaken < end; writes++, room.Tick(5))
        {
            Assert.True(writes < 3_000, "no snapshot is taken");
            Assert.Null(Write(Command.EncodeSet("session"u8, new byte[JobBytes])));
        }
    }
}
