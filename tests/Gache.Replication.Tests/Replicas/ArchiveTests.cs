using Gache.Primitives;
using Gache.Replication.Archives;
using Gache.Replication.Archives.Following;
using Gache.Replication.Archives.Reading;
using Gache.Replication.Past;
using Gache.Simulation.Archives;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P16: an archive gives the state of each moment, or refuses it and names what is lost.</summary>
public sealed class ArchiveTests : IDisposable
{
    private readonly MemoryBucket bucket = new();
    private readonly LiveSettings live = new(new SettingValues());
    private readonly List<string> told = [];
    private Room room = null!;
    private ArchiverParts parts = null!;

    private Archive Archive => parts.Archive;

    public void Dispose() => room.Dispose();

    [Fact]
    public void Two_archivers_that_restart_give_each_moment_through_failovers_and_a_failing_bucket()
    {
        Archiver first = Start(voters: 3), second = Open();
        List<Moment> moments = [];
        foreach (string failing in (string[])["put", "", "answer", "", "put", ""])
        {
            bucket.Fails = request => request == failing;
            moments.AddRange(Write(first), Write(second));
            Seat old = room.Leader;
            old.Kill();
            old.Start();
            AwaitLeader();
            if (failing == "answer") first = Open();
        }

        Assert.All(moments, moment => Assert.Equal(moment.Checksum, Replay(moment.Date)));
        Assert.True(Archive.Check() is { Faults: [], Spans: [_] });
        Assert.Empty(told);
    }

    [Fact]
    public void A_check_names_any_lost_object_and_no_replay_gives_a_part()
    {
        Archiver archiver = Start(keepSeconds: 7);
        Moment[] moments = [.. Enumerable.Range(0, 3).Select(_ => Write(archiver, writes: 3))];
        string lastMark = bucket.Objects.Keys.Last();
        Assert.Equal(2, Named(".snapshot").Length);
        foreach ((string name, byte[] whole) in bucket.Objects.Where(one => one.Key != lastMark).ToArray())
        {
            byte[] flipped = [.. whole];
            flipped[room.Random.Next(whole.Length)] ^= 4;
            byte[] another = bucket.Objects[Named(name[^4..]).First(other => other != name)];
            foreach (byte[]? spoiled in (byte[]?[])[null, whole[..^1], flipped, another])
            {
                if (spoiled is null) bucket.Objects.Remove(name);
                else bucket.Objects[name] = spoiled;
                Assert.Contains(Archive.Check().Faults, fault => fault.StartsWith(name, StringComparison.Ordinal));
                Assert.All(moments, moment => Assert.Equal(moment.Checksum, Replay(moment.Date) ?? moment.Checksum));
            }

            bucket.Objects[name] = whole;
        }
    }

    [Theory]
    [InlineData(64 << 20, false)]
    [InlineData(1, true)]
    public void An_outage_leaves_a_hole_only_if_it_is_longer_than_the_past_of_the_nodes(int keptBytes, bool hasHole)
    {
        Moment before = Write(Start(keptBytes: keptBytes)), inside = Write(null);
        Write(null, writes: 2_000);
        Archiver archiver = Open();
        Round(archiver);
        Round(archiver);
        Moment after = Write(archiver);

        Assert.Equal([before.Checksum, hasHole ? null : inside.Checksum, after.Checksum], ((Moment[])[before, inside, after]).Select(Of));
        Assert.Equal(hasHole, told.Exists(static line => line.Contains("a hole from", StringComparison.Ordinal)));
        CheckedArchive found = Archive.Check();
        Assert.Equal((0, hasHole ? 2 : 1), (found.Faults.Count, found.Spans.Count));

        UInt128? Of(Moment moment) => Replay(moment.Date);
    }

    [Fact]
    public void Reports_cause_no_upload_and_an_idle_cluster_gets_a_mark_a_minute()
    {
        Archiver archiver = Start();
        Write(archiver);
        (int pieces, int marks, ulong index) = (Named(".log").Length, Named(".mark").Length, room.Leader.Store.AppliedIndex);
        Moment quiet = Enumerable.Range(0, 150).Select(_ => Write(archiver, writes: 0)).ToArray()[100];

        Assert.True(room.Leader.Store.AppliedIndex > index + 3, "the reports are entries");
        Assert.Equal(pieces, Named(".log").Length);
        Assert.InRange(Named(".mark").Length - marks, 5, 11);
        Assert.NotNull(Replay(quiet.Date));
        Assert.Null(live.Archive.AlarmAt(room.Time.GetUtcNow()));
        Assert.Equal(AlarmCode.ArchiveOld, live.Archive.AlarmAt(room.Time.GetUtcNow().AddMinutes(6))?.Code);

        live.Merge(live.Known.Cluster.With(SettingId.SlowLogLength, 7, 1));
        Moment changed = Write(archiver, writes: 0);
        Assert.Equal(changed.Checksum, Replay(changed.Date));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Old_objects_go_if_that_is_allowed_but_never_while_the_cluster_is_away(bool mayDelete)
    {
        bucket.Fails = request => request == "delete" && !mayDelete;
        Archiver archiver = Start(keepSeconds: 10);
        Moment[] moments = [.. Enumerable.Range(0, 20).Select(_ => Write(archiver, writes: 2))];
        room.Leader.Kill();
        for (int round = 0; round < 20; round++, room.Tick(200)) Round(archiver);

        Assert.All([".log", ".mark"], kind => Assert.InRange(Named(kind).Length, mayDelete ? 5 : 20, mayDelete ? 11 : 21));
        Assert.InRange(Named(".snapshot").Length, mayDelete ? 2 : 6, mayDelete ? 4 : 8);
        Assert.All(moments[^5..], moment => Assert.Equal(moment.Checksum, Replay(moment.Date)));
        Assert.Empty(Archive.Check().Faults);
        Assert.Equal(mayDelete ? 0 : 1, told.Count);
    }

    [Fact]
    public void A_clock_that_leaps_a_year_ahead_deletes_nothing()
    {
        Archiver archiver = Start(keepSeconds: 120);
        Write(archiver);
        string[] before = [.. bucket.Objects.Keys];
        room.Time.DateError = TimeSpan.FromDays(365);
        for (int round = 0; round < 17; round++) Write(archiver, writes: 1);

        Assert.Empty(before.Except(bucket.Objects.Keys));
    }

    [Fact]
    public void Two_archivers_of_an_idle_shard_leave_each_other_what_they_need()
    {
        Archiver[] both = [Start(keepSeconds: 30), Open()];
        for (int round = 0; round < 80; round++)
        {
            Write(both[round % 2], writes: round == 8 ? 1 : 0);
            ArchivedShard latest = Archive.FindNewest().Whole!.Shards[0];
            using PastReplay? replay = Archive.Replay(latest, new PastMoment(latest.Point.Index, IsIndex: true));
            Assert.NotNull(replay);
            if (round % 4 == 0) Assert.Empty(Archive.Check().Faults);
        }
    }

    [Fact]
    public void A_chain_that_somebody_has_cut_begins_anew()
    {
        Archiver archiver = Start(keepSeconds: 40);
        Write(archiver);
        bucket.Objects.Remove(Named(".snapshot").Single());
        room.Tick(1_000);
        Round(archiver);
        Moment later = Write(archiver);

        Assert.Equal(later.Checksum, Replay(later.Date));
        Assert.Contains("lifecycle rule", told[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(90)]
    public void A_shard_that_was_started_from_an_old_copy_is_refused(int writes)
    {
        Archiver archiver = Start();
        Moment last = Write(archiver);
        room.Dispose();
        StartRoom(1, new(TimeSpan.FromHours(1), 64 << 20)); // the same seed gives the same shard
        for (int n = 0; n < writes; n++) room.Write("other");

        Assert.Contains("old copies", Assert.Single(Round(archiver)).Message, StringComparison.Ordinal);
        Assert.Equal(last.Checksum, Replay(last.Date));
    }

    [Fact]
    public void A_time_that_a_clock_has_shown_twice_is_refused_and_the_latest_moment_is_not()
    {
        Archiver archiver = Start();
        (Moment once, _, Moment twice, _) = (Write(archiver), Write(archiver), Write(archiver), Write(archiver));
        room.Time.DateError = TimeSpan.FromSeconds(-5);
        Moment[] later = [.. Enumerable.Range(0, 3).Select(_ => Write(archiver))];

        Assert.Equal([once.Checksum, null, later[^1].Checksum], [Replay(once.Date), Replay(twice.Date - 300), Replay(later[^1].Date)]);
    }

    [Fact]
    public void Nodes_without_a_past_and_unknown_entries_are_refused()
    {
        StartRoom(1, new(TimeSpan.Zero, 0));
        byte[] answer = ShardPoint.EncodeAnswer(room.Leader.Store, 1, room.Leader.Replica.Status.KeepsPast);
        Assert.Contains("--keep-log 0", Assert.Throws<ArchiveException>(() => ShardPoint.DecodeAnswer(answer, "")).Message);
        foreach (byte[] command in (byte[][])[FeatureLevels.Encode(FeatureLevels.Latest + 1), [99, .. Command.EncodeTime(1)[1..]]])
        {
            var entry = new ByteWriter();
            entry.WriteUInt64(1);
            entry.WriteBlob(command);
            Assert.Throws<ArchiveException>(() => LogEnd.OfStart([]).After(entry.Written));
        }
    }

    private static IReadOnlyList<ArchiveException> Round(Archiver archiver) => archiver.RunRoundAsync(default).Now();

    private Archiver Start(int voters = 1, int keepSeconds = 86_400, int keptBytes = 64 << 20)
    {
        StartRoom(voters, new(TimeSpan.FromHours(1), keptBytes));
        var cluster = new DirectCluster(
            () => room.Seats.Where(static seat => seat.IsUp).Select(seat =>
                new DirectMember(
                    seat.Identity.Shard, seat.ApiAddress, seat.Replica, seat.Leads ? seat.Store : null, room.Time.GetUtcNow())),
            report => live.NoteArchive(report, room.Time.GetUtcNow()));
        parts = new(cluster, Archive.Of(bucket, cluster.Id), TimeSpan.FromSeconds(keepSeconds), room.Time, new Random(1), told.Add);
        Archiver archiver = Open();
        Assert.Empty(Round(archiver));
        return archiver;
    }

    private void StartRoom(int voters, PastRetention past)
    {
        room = Room.With(voters, Room.ReplicaSizes with { Past = past, Settings = live });
        AwaitLeader();
    }

    private void AwaitLeader()
    {
        room.Until("one leads", () => room.Seats.Exists(static seat => seat.Leads));
        room.Tick(50);
    }

    private Archiver Open() => Archiver.OpenAsync(parts, default).Now();

    /// <summary>Writes, rests for two seconds, and runs a round. Returns the moment of that round.</summary>
    private Moment Write(Archiver? archiver, int writes = 40)
    {
        room.Tick(10);
        for (int n = 0; n < writes; n++)
        {
            room.Write($"k{n % 10}", valueBytes: 400);
            if (n % 5 == 4) room.Tick();
        }

        room.Tick(190);
        if (archiver is not null) Round(archiver);
        return new Moment((ulong)room.Time.GetUtcNow().ToUnixTimeMilliseconds(), room.Leader.Store.Checksum);
    }

    private UInt128? Replay(ulong date)
    {
        using PastReplay? replay = Archive.Replay(Archive.FindNewest().Newest!.Shards[0], new PastMoment(date));
        return replay?.Store.Checksum;
    }

    private string[] Named(string ending) => [.. bucket.Objects.Keys.Where(name => name.EndsWith(ending, StringComparison.Ordinal))];

    private sealed record Moment(ulong Date, UInt128 Checksum);
}
