using Gache.Archive.Replays;
using Gache.Replication.Past;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P16: a replica keeps its past within bounds, and gives the state of a moment or says why it cannot.</summary>
public sealed class PastTests : IDisposable
{
    private static readonly PastRetention Ample = new(TimeSpan.FromHours(1), 64 << 20);

    private Room room = null!;

    private ulong Now => (ulong)room.Time.GetUtcNow().ToUnixTimeMilliseconds();

    public void Dispose() => room.Dispose();

    [Fact]
    public void Each_member_gives_each_moment_after_snapshots_and_restarts()
    {
        Start(3, Ample);
        List<(ulong Date, UInt128 Checksum)> moments = [];
        for (int round = 0; round < 6; round++)
        {
            moments.Add(WriteAndRest());
            Seat old = room.Leader;
            old.Kill();
            old.Start();
            AwaitLeader();
        }

        foreach (Seat seat in room.Seats)
        {
            Assert.All(moments, moment => Assert.Equal(moment.Checksum, Replay(seat, new(moment.Date))));
            Assert.InRange(seat.Replica.Status.EarliestDate, 1ul, moments[0].Date);
            Assert.InRange(Retired(seat, ".snapshot").Length, 1, 2);
        }
    }

    [Fact]
    public void An_entry_that_was_never_committed_is_in_no_moment()
    {
        Start(3, Ample);
        Seat old = room.Leader;
        room.Loses = (from, to, _) => from == old || to == old;
        _ = old.Replica.WriteAsync(Command.EncodeSet("lost"u8, "1"u8)).AsTask();
        room.Tick(300);
        room.Loses = static (_, _, _) => false;
        AwaitLeader();
        (ulong date, UInt128 checksum) = (Now, room.Leader.Store.Checksum);

        Assert.False(old.Store.TryGet("lost"u8, out _));
        Assert.Equal(checksum, Replay(old, new(date)));
    }

    [Theory]
    [InlineData(12, 64 << 20)]
    [InlineData(3_600, 480 << 10)]
    public void The_past_is_bounded_by_time_and_by_size(int seconds, int bytes)
    {
        Start(1, new PastRetention(TimeSpan.FromSeconds(seconds), bytes));
        (ulong Date, UInt128 Checksum)[] moments = [.. Enumerable.Range(0, 16).Select(_ => WriteAndRest())];

        Assert.InRange(Retired(room.Leader, ".segment").Length * Room.LogSizes.SegmentSize, 1, bytes);
        Assert.Equal(moments[^4].Checksum, Replay(room.Leader, new(moments[^4].Date)));
        AssertOutOfReach(room.Leader, moments[0].Date);
    }

    [Fact]
    public void The_past_goes_before_a_write_is_refused()
    {
        room = Room.With(1, Room.ReplicaSizes with { Past = Ample, HistoryBytes = 4_096 }); // a history's file would free the space instead
        AwaitLeader();
        for (int round = 0; round < 4; round++) WriteAndRest();
        Seat seat = room.Leader;
        (long free, long kept) = (seat.Disk.FreeBytes(Seat.Folder), seat.Replica.Status.PastBytes);
        seat.FreeDiskBytes = () => seat.Disk.FreeBytes(Seat.Folder) - free;
        for (int tick = 0; tick < 100; tick++)
        {
            room.Write("k");
            room.Tick();
        }

        Assert.InRange(seat.Replica.Status.PastBytes, 0, kept - 1);
    }

    [Fact]
    public void A_start_without_a_past_deletes_it()
    {
        Start(1, Ample);
        for (int round = 0; round < 3; round++) WriteAndRest();
        Seat seat = room.Leader;
        Assert.NotEmpty(seat.Log.Past.List());
        seat.Kill();
        seat.Options = seat.Options with { Past = Ample with { KeepFor = TimeSpan.Zero } };
        seat.Start();
        AwaitLeader();
        Assert.Empty(seat.Log.Past.List());
    }

    [Fact]
    public void The_past_of_a_member_begins_at_the_snapshot_that_it_received()
    {
        Start(3, Ample);
        (ulong date, UInt128 checksum) = WriteAndRest();
        WriteAndRest();
        Seat away = room.Seats.First(static seat => !seat.Leads);
        away.Kill();
        for (int round = 0; round < 6; round++) WriteAndRest();
        away.Start();
        room.Until("it has a snapshot of the leader", () => away.Replica.Counters.SnapshotsInstalled > 0);
        WriteAndRest();

        AssertOutOfReach(away, date);
        Assert.Equal(checksum, Replay(room.Leader, new(date)));
    }

    [Fact]
    public void The_daily_check_finds_damage_and_corrects_the_earliest_moment()
    {
        Start(1, Ample);
        (ulong Date, UInt128)[] moments = [.. Enumerable.Range(0, 5).Select(_ => WriteAndRest())];
        Seat seat = room.Leader;
        seat.Disk.Corrupt(Retired(seat, ".segment")[0], offset: 20_000, mask: 1);
        Assert.Equal(PastFault.Unavailable, Assert.Throws<PastRefusedException>(() => Replay(seat, new(moments[0].Date))).Fault);

        room.Until("the check has found it", () => seat.Replica.Status.DamagedFiles == 1, withinTicks: 10_000);
        room.Tick(50);
        AssertOutOfReach(seat, moments[0].Date);
    }

    [Fact]
    public void A_time_that_the_clock_has_shown_twice_is_refused_with_a_place()
    {
        Start(1, Ample);
        (ulong date, UInt128 checksum) = WriteAndRest();
        ulong index = room.Leader.Store.AppliedIndex;
        room.Write("later");
        room.Time.DateError = TimeSpan.FromHours(-1);
        WriteAndRest();

        PastRefusedException refusal = Assert.Throws<PastRefusedException>(() => Replay(room.Leader, new(date)));
        Assert.Equal(PastFault.Ambiguous, refusal.Fault);
        Assert.Contains($"{PastMoment.NamePlace(room.Leader.Identity.Shard, index)} ", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(checksum, Replay(room.Leader, new(index, IsIndex: true)));
    }

    private static string[] Retired(Seat seat, string ending) =>
        [.. seat.Log.Past.List().Where(path => path.EndsWith(ending, StringComparison.Ordinal))];

    private static UInt128 Replay(Seat seat, PastMoment moment)
    {
        using var replay = new PastReplay(seat.Identity.Shard);
        foreach (ReadOnlyMemory<byte> piece in seat.Replica.OpenPast(moment, seat.Replica.AppliedIndex).Read()) replay.Take(piece.Span);
        Assert.True(replay.HasEnded);
        return replay.Store.Checksum;
    }

    /// <summary>The refusal must name the moment that the status shows, and that moment must work.</summary>
    private static void AssertOutOfReach(Seat seat, ulong date)
    {
        PastRefusedException refusal = Assert.Throws<PastRefusedException>(() => Replay(seat, new(date)));
        Assert.Equal((PastFault.OutOfReach, seat.Replica.Status.EarliestDate), (refusal.Fault, refusal.EarliestDate));
        Replay(seat, new(refusal.EarliestDate));
    }

    private void Start(int voters, PastRetention retention)
    {
        room = Room.With(voters, Room.ReplicaSizes with { Past = retention, CheckFilesEvery = TimeSpan.FromMinutes(1) });
        AwaitLeader();
    }

    private void AwaitLeader()
    {
        room.Until("one leads", () => room.Seats.Exists(static seat => seat.Leads));
        room.Tick(150);
    }

    /// <summary>Writes enough for new snapshots and segments, and returns a quiet moment after that.</summary>
    private (ulong Date, UInt128 Checksum) WriteAndRest()
    {
        for (int n = 0; n < 200; n++)
        {
            room.Write($"k{n % 10}", valueBytes: 400);
            if (n % 5 == 0) room.Tick();
        }

        room.Tick(150);
        return (Now, room.Leader.Store.Checksum);
    }
}
