using System.Text;
using Gache.Raft.Messages;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Tests.Node;
using Gache.Replication.Transport;
using Gache.Replication.Waiting;
using Gache.Simulation.Files;
using Gache.Store;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Paging;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P21: a shard holds many times its memory, and only a request that needs the disk waits for it.</summary>
public sealed class PagingTests
{
    private const int Jobs = 2_000;
    private const int ElectionsTicks = 300; // several election timeouts, and less than that of a request

    /// <summary>The tables of an empty store take the whole budget. Leaves and values then get an eighth of it.</summary>
    private const int DataBytes = 64 << 10;

    private static readonly byte[] Hot = "lock"u8.ToArray();

    private static readonly ReplicaOptions Small = Room.ReplicaSizes with
    {
        MaxResidentBytes = 8 * DataBytes,
        PagerSizes = new PagerSizes { ReadBytes = 64 << 10, WriteBytes = 16 << 10, LeastFileBytes = 128 << 10 },
        SnapshotAfterBytes = 256 << 10,
    };

    [Theory]
    [InlineData("read")]
    [InlineData("command that reads")]
    [InlineData("command that writes")]
    [InlineData("plain write")]
    [InlineData("read with a condition")]
    [InlineData("scan")]
    [InlineData("inspection")]
    public void A_request_that_waits_for_the_disk_holds_neither_a_hot_key_nor_the_heartbeats(string kind)
    {
        using Room room = Filled(voters: 3);
        (Seat leader, ulong term) = (room.Leader, room.Leader.Core.Term);
        int job = ColdJobOf(leader);
        Assert.Null(room.Answered(leader.Replica.WriteAsync(Command.EncodeSet(Hot, KeyOf(job))).AsTask()).Refusal);
        (leader.HoldsScratch, long blockingReads) = (true, leader.Store.Pager.BlockingReads);

        Task<bool> cold = kind switch
        {
            "read" => HasAsync(leader, job, ReadLevel.Linearizable),
            "read with a condition" => HasRevisionAsync(),
            "scan" => IsListedAsync(),
            "inspection" => leader.Replica.InspectAsync(store =>
            {
                using PagerMode refusing = store.Pager.Refuse();
                return store.TryGet(Slot.Of(KeyOf(job)), KeyOf(job), out _);
            }),
            "plain write" => IsWrittenAsync(leader, KeyOf(job)),
            _ => new OneCommand(isReadOnly: kind == "command that reads", FollowHotKey).RunAtAsync(leader.Replica),
        };
        room.Tick(ElectionsTicks);

        Assert.Null(room.Answered(leader.Replica.WriteAsync(Command.EncodeSet(Hot, KeyOf(job))).AsTask(), withinTicks: 2).Refusal);
        using ReadAnswer hot = room.Answered(leader.Replica.ReadAsync(Hot, ReadLevel.Linearizable).AsTask(), withinTicks: 2);
        Assert.True(hot.IsFound);
        Assert.False(cold.IsCompleted);

        leader.HoldsScratch = false;
        Assert.True(room.Answered(cold, withinTicks: 2));
        Assert.Equal((term, blockingReads), (leader.Core.Term, leader.Store.Pager.BlockingReads));

        async Task<bool> HasRevisionAsync()
        {
            var terms = new ReadTerms { MinRevision = 1 };
            using ReadAnswer read = await leader.Replica.ReadAsync(KeyOf(job), terms, CancellationToken.None).ConfigureAwait(false);
            return read.IsFound;
        }

        async Task<bool> IsListedAsync()
        {
            var query = new ScanQuery(KeyOf(job), new ScanPosition(Slot.Of(KeyOf(job)), default), Slot.Of(KeyOf(job)), 1, 1, false);
            Task<Inspected<ScanPage>> page = leader.Replica.InspectLatestAsync(store => store.Scan(query), continuesInline: true);
            return (await page.ConfigureAwait(false)).Seen!.Keys.Count == 1;
        }

        // It computes its key, as a script may. So nobody can read that beforehand.
        bool FollowHotKey(AppliedKeys keys)
        {
            byte[] key = keys.Find(Hot).Value.ToArray();
            bool isRight = keys.Find(key).Value.SequenceEqual(ValueOf(job));
            if (kind == "command that writes") keys.Put(key, "done"u8, Expiry.Never);
            return isRight;
        }
    }

    [Fact]
    public void A_write_of_a_hot_key_stays_behind_a_cold_one_of_its_pipeline()
    {
        using Room room = Filled(voters: 3);
        Seat leader = room.Leader;
        int job = ColdJobOf(leader);
        room.Write("lock");
        leader.HoldsScratch = true;

        Task<WriteAnswer[]> pipeline = leader.WritePipelineAsync(Command.EncodeSet(KeyOf(job), "x"u8), Command.EncodeSet(Hot, "x"u8));
        room.Tick(5);
        WriteAnswer other = room.Answered(leader.Replica.WriteAsync(Command.EncodeSet(Hot, "y"u8)).AsTask(), withinTicks: 2);
        leader.HoldsScratch = false;

        ulong[] revisions = [other.Revision, .. room.Answered(pipeline).Select(static answer => answer.Revision)];
        Assert.Equal([revisions[0], revisions[0] + 1, revisions[0] + 2], revisions);
    }

    [Fact]
    public void A_write_stays_behind_a_removal_of_its_key_that_waits_for_the_disk()
    {
        using Room room = Filled(voters: 1);
        Seat leader = room.Leader;
        byte[] key = KeyOf(7);
        for (int job = 0; job < Jobs; job += 10) // the key stays in memory, and its neighbors leave
            Assert.True(room.Answered(HasAsync(leader, 7, ReadLevel.Stale)) && room.Answered(HasAsync(leader, job, ReadLevel.Stale)));

        Assert.True(leader.Store.Table.Blocks.FindResident(Slot.Of(key), key, out Block leaf) >= 0 && leaf.IsPartial);
        leader.HoldsScratch = true;

        Task<WriteAnswer> removal = leader.Replica.WriteAsync(Command.EncodeDelete(key)).AsTask();
        Task<WriteAnswer> write = leader.Replica.WriteAsync(Command.EncodeSet(key, "x"u8)).AsTask();
        room.Tick(5);
        leader.HoldsScratch = false;

        Assert.Equal(room.Answered(removal).Revision + 1, room.Answered(write).Revision);
    }

    [Fact]
    public void A_follower_reads_the_large_value_of_a_receipt_before_it_applies_the_entry()
    {
        using Room room = Filled(voters: 3, count: 200, jobBytes: 3_000);
        (Seat leader, Seat follower) = (room.Leader, room.Seats.Find(static seat => !seat.Leads)!);
        (int job, long blockingReads) = (ColdJobOf(follower), follower.Store.Pager.BlockingReads);
        using ReceiptWait wait = follower.Replica.ExpectReceipt(leader.Core.Term);

        _ = new ForwardedCommand(wait, keys =>
        {
            byte[] value = keys.Find(KeyOf(job)).Value.ToArray();
            keys.SetExpiry(KeyOf(job), new Expiry(ExpiryKind.After, 600_000));
            return value;
        }).RunAtAsync(leader);

        Assert.Equal(ValueOf(job, 3_000), room.Answered(wait.Outcome).Content.ToArray());
        Assert.Equal(blockingReads, follower.Store.Pager.BlockingReads);
    }

    [Fact]
    public void The_others_commit_without_a_follower_that_waits_for_its_disk()
    {
        using Room room = Filled(voters: 3);
        (Seat slow, ulong term) = (room.Seats.Find(static seat => !seat.Leads)!, room.Leader.Core.Term);
        (slow.HoldsScratch, long blockingReads) = (true, slow.Store.Pager.BlockingReads);

        for (int job = 0; job < 700; job++) Assert.True(room.Answered(IsWrittenAsync(room.Leader, KeyOf(job)), withinTicks: 2));
        room.Tick(ElectionsTicks);
        Assert.InRange(room.Leader.Replica.AppliedIndex - slow.Replica.AppliedIndex, 600ul, 800ul);
        Assert.Equal((term, term, blockingReads), (room.Leader.Core.Term, slow.Core.Term, slow.Store.Pager.BlockingReads));

        slow.HoldsScratch = false;
        room.Until("it has caught up", () => slow.Store.Checksum == room.Leader.Store.Checksum);
    }

    [Fact]
    public void A_follower_that_the_majority_needs_slows_the_leader_to_the_pace_of_its_disk()
    {
        using Room room = Filled(voters: 3);
        (Seat leader, ulong term) = (room.Leader, room.Leader.Core.Term);
        Seat[] followers = [.. room.Seats.Where(static seat => !seat.Leads)];
        followers[0].Kill();
        followers[1].HoldsScratch = true;

        Task<bool> write = Task.FromResult(true);
        for (int job = 0; write.IsCompleted; job++)
        {
            Assert.True(job < 700, "the follower falls behind without a bound");
            write = IsWrittenAsync(leader, KeyOf(job));
            room.Tick();
        }

        room.Tick(ElectionsTicks);
        followers[1].HoldsScratch = false;
        Assert.True(room.Answered(write));
        Assert.Equal((true, term), (leader.Leads, leader.Core.Term));
    }

    [Theory]
    [InlineData(ScratchFault.ReadError, 300)]
    [InlineData(ScratchFault.WrongBit, 300)]
    [InlineData(ScratchFault.WrongBit, 3_000)]
    public void A_scratch_file_that_cannot_be_trusted_ends_the_node_and_a_restart_has_all_data(ScratchFault fault, int jobBytes)
    {
        const int Count = 600;
        using Room room = Filled(voters: 1, Count, jobBytes);
        Seat seat = room.Leader;
        byte[] key = KeyOf(ColdJobOf(seat));
        seat.Disk.Faults.SpoilNthOfScratch(fault, 1);

        using ReadAnswer read = room.Answered(seat.Replica.ReadAsync(key, ReadLevel.Linearizable).AsTask());

        Assert.Equal((RefusalCode.NotServing, NodeEndReason.DiskFailed), (read.Refusal?.Code, seat.End?.Reason));
        Assert.Contains("No data is lost", seat.End!.Detail, StringComparison.Ordinal);
        seat.Kill();
        seat.Start();
        room.Until("it has all", () => seat.Leads && seat.Store.KeyCount == Count);
        for (int job = 0; job < Count; job++) Assert.True(room.Answered(HasAsync(seat, job, ReadLevel.Linearizable, jobBytes)));
    }

    [Fact]
    public void A_scratch_file_that_fails_during_the_start_ends_the_node_for_its_disk()
    {
        using Room room = Filled(voters: 1);
        Seat seat = room.Leader;
        seat.Kill();
        string[] snapshots = seat.SnapshotsOnDisk();
        seat.Disk.Faults.SpoilNthOfScratch(ScratchFault.WriteError, 2);

        Assert.Equal(NodeEndReason.DiskFailed, Lifecycle.NodeLife.EndOf(Assert.Throws<ScratchFailedException>(seat.Start)).Reason);
        Assert.Equal(snapshots, seat.SnapshotsOnDisk());
    }

    [Fact]
    public void The_scratch_files_shrink_after_a_drain()
    {
        using Room room = Filled(voters: 1);
        Pager pager = room.Leader.Store.Pager;
        Assert.InRange(pager.FileBytes, Jobs * 300, 4 * Jobs * 300);

        foreach (int[] jobs in Enumerable.Range(0, Jobs).Chunk(100))
            room.Answered(room.Leader.WritePipelineAsync([.. jobs.Select(static job => Command.EncodeDelete(KeyOf(job)))]));

        room.Until("the files are closed", () => pager.FileBytes <= 2 * Small.PagerSizes.LeastFileBytes, withinTicks: 3_000);
        Assert.Equal(0, room.Leader.Store.KeyCount);
    }

    [Theory]
    [InlineData(true, MessageKind.Heartbeat)]
    [InlineData(false, MessageKind.HeartbeatAnswer)]
    public void A_step_that_waits_for_many_reads_stays_heard(bool leads, MessageKind kind)
    {
        using Room room = Filled(voters: 3);
        (Seat seat, ulong term) = (room.Seats.First(one => one.Leads == leads), room.Leader.Core.Term);
        int beats = 0;
        room.Sent = (from, sent) => beats += from == seat && sent is CoreMessage { Message: var beat } && beat.Kind == kind ? 1 : 0;

        (long reads, int beatsMeanwhile) = room.Answered(seat.Replica.InspectAsync(store =>
        {
            (long readsBefore, int beatsBefore) = (store.Pager.BlockingReads, beats);
            for (int job = 0; job < Jobs; job++) Assert.True(store.TryGet(KeyOf(job), out _));
            return (store.Pager.BlockingReads - readsBefore, beats - beatsBefore);
        }));
        room.Tick(ElectionsTicks);

        Assert.InRange(reads, 50, Jobs);
        Assert.InRange(beatsMeanwhile, reads / 8, reads);
        Assert.Equal(term, room.Leader.Core.Term);
    }

    [Fact]
    public void The_cold_key_of_a_waiting_write_is_read_outside_the_step()
    {
        using Room room = Filled(voters: 3);
        Seat leader = room.Leader;
        byte[] key = KeyOf(ColdJobOf(leader));
        var draft = new CommandDraft(CommandKind.Put, key.Length, 0, new WriteOptions { Condition = new() { MustNotExist = true } });
        key.CopyTo(draft.Key);
        draft.Seal();
        (leader.HoldsScratch, long blockingReads) = (true, leader.Store.Pager.BlockingReads);
        room.Delay = static (_, _) => ReplicaOptions.Tick;

        Task<WriteAnswer> waiting =
            leader.Replica.WriteAsync(TestPermit.Instance, draft.Bytes, TimeSpan.FromMinutes(1), default, CancellationToken.None).AsTask();
        Task<bool> read = HasAsync(leader, job: 0, ReadLevel.Linearizable); // the step must not spin while this waits for its round
        room.Tick(10);
        leader.HoldsScratch = false;

        Assert.True(room.Answered(read));
        Assert.Equal((false, blockingReads), (waiting.IsCompleted, leader.Store.Pager.BlockingReads));
        room.Answered(leader.Replica.WriteAsync(Command.EncodeDelete(key)).AsTask());
        Assert.Equal(ApplyStatus.Done, room.Answered(waiting).Status);
    }

    [Fact]
    public void A_blocked_command_with_a_cold_key_is_woken_without_a_read_in_the_step()
    {
        using Room room = Filled(voters: 3);
        Seat leader = room.Leader;
        (int job, long blockingReads) = (ColdJobOf(leader), leader.Store.Pager.BlockingReads);
        var wait = new KeyWait(KeyOf(job));

        Task<ItemWaitEnd> blocked = leader.Replica.ItemWaits.WaitAsync(TestPermit.Instance, wait, CancellationToken.None);

        Assert.Equal((ItemWaitEnd.Woken, blockingReads), (room.Answered(blocked), leader.Store.Pager.BlockingReads));
    }

    [Fact]
    public void A_restart_and_a_new_member_load_all_jobs_in_bounded_memory()
    {
        const int Count = 4 * Jobs;
        using Room room = Filled(voters: 1, Count);
        Seat first = room.Leader, late = room.AddSeat();
        first.Kill();
        first.Start();
        long mostBytes = first.Store.Pager.MovableBytes;
        room.Until("it leads again", () => HasAll(first) && first.Leads);

        late.Options = Small;
        room.Join(late);
        room.Until("the new member has all", () => HasAll(late), withinTicks: 5_000);

        Assert.Equal(1, late.Replica.Counters.SnapshotsInstalled);
        for (int job = 0; job < Count; job += 7) Assert.True(room.Answered(HasAsync(late, job, ReadLevel.Stale)) && HasAll(late));
        Assert.InRange(mostBytes, 1, Small.MaxResidentBytes / 2);

        bool HasAll(Seat seat)
        {
            mostBytes = Math.Max(mostBytes, seat.Store.Pager.MovableBytes);
            return !seat.Replica.IsLoading && seat.Store.KeyCount == Count;
        }
    }

    private static byte[] KeyOf(int job) => Encoding.ASCII.GetBytes($"{{q{job % 4}}}:{job}");

    private static byte[] ValueOf(int job, int bytes = 300) => Encoding.ASCII.GetBytes($"{job:D9}.".PadRight(bytes, 'j'));

    private static Room Filled(int voters, int count = Jobs, int jobBytes = 300)
    {
        var room = Room.With(voters, Small);
        foreach (int[] jobs in Enumerable.Range(0, count).Chunk(20))
        {
            byte[][] writes = [.. jobs.Select(job => Command.EncodeSet(KeyOf(job), ValueOf(job, jobBytes)))];
            Assert.All(room.Answered(room.Leader.WritePipelineAsync(writes)), static answer => Assert.Null(answer.Refusal));
        }

        room.Tick(200); // a snapshot ends, and the buffers of its reads are freed
        return room;
    }

    /// <summary>Returns a job whose leaf or large value is only on disk. This reads nothing.</summary>
    private static int ColdJobOf(Seat seat) => Enumerable.Range(0, Jobs).First(job =>
        seat.Store.Table.Blocks.FindResident(Slot.Of(KeyOf(job)), KeyOf(job), out Block leaf) is >= 0 and int at
            ? leaf[at].IsCold
            : leaf.IsNone);

    private static async Task<bool> HasAsync(Seat seat, int job, ReadLevel level, int jobBytes = 300)
    {
        using ReadAnswer read = await seat.Replica.ReadAsync(KeyOf(job), level).ConfigureAwait(false);
        return read.Value.Span.SequenceEqual(ValueOf(job, jobBytes));
    }

    private static async Task<bool> IsWrittenAsync(Seat seat, byte[] key) =>
        (await seat.Replica.WriteAsync(Command.EncodeSet(key, "done"u8)).ConfigureAwait(false)).Refusal is null;

    private sealed class KeyWait(byte[] key) : ItemWait(arrival: 1, keyCount: 1, bytes: 1)
    {
        public override AwaitedKey KeyAt(int index) => new(key, default);

        public override long Available(AppliedKeys applied, int index) => applied.Find(key).Value.Length;
    }
}
