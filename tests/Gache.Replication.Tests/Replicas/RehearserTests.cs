using Gache.Primitives;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Requests;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P1, P6 and P11 for rehearsed requests, and for the receipts of forwarded ones.</summary>
public sealed class RehearserTests
{
    private static readonly byte[] Key = [(byte)'k'];

    [Fact]
    public void Requests_that_wait_together_share_one_entry_and_see_each_other_and_earlier_writes()
    {
        using var room = Room.OfVoters(3);
        Seat leader = room.Leader;
        ulong before = leader.Core.LastIndex;
        Task<WriteAnswer> plain = leader.Replica.WriteAsync(Command.EncodeSet(Key, new byte[10])).AsTask();
        Grow[] requests = [.. Enumerable.Range(0, 5).Select(_ => new Grow())];
        Assert.All(room.Answered([.. requests.Select(request => request.RunAtAsync(leader))]), Assert.Null);
        Assert.Null(room.Answered(plain).Refusal);
        Assert.Equal([10, 11, 12, 13, 14], requests.Select(request => request.Seen));
        Assert.Equal(before + 2, leader.Core.LastIndex);
        room.Until("all have applied it", () => room.Seats.All(seat => LengthAt(seat) == 15));
    }

    [Fact]
    public void Each_request_takes_one_round_trip_while_earlier_requests_and_writes_are_under_way()
    {
        using var room = Room.OfVoters(3);
        Seat leader = room.Leader;
        room.Delay = static (_, _) => TimeSpan.FromMilliseconds(80);
        var requests = new List<(Grow Request, Task<Refusal?> Answer)>();
        for (int tick = 0; tick < 100; tick++)
        {
            _ = leader.Replica.WriteAsync(Command.EncodeSet("other"u8, "x"u8)).AsTask();
            var request = new Grow();
            requests.Add((request, request.RunAtAsync(leader)));
            room.Tick();
            if (tick >= 18) Assert.True(requests[tick - 18].Answer.IsCompleted, $"request {tick - 18} takes longer");
        }

        Assert.All(room.Answered([.. requests.Select(one => one.Answer)]), Assert.Null);
        Assert.Equal(Enumerable.Range(0, 100), requests.Select(one => one.Request.Seen));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_request_that_only_reads_other_slots_needs_a_round_and_no_entry(bool sharesRehearsal)
    {
        using var room = Room.OfVoters(3);
        Seat leader = room.Leader;
        foreach (Seat follower in room.Seats.Skip(1)) follower.HoldsLog = true;
        ulong before = leader.Core.LastIndex;
        Task<Refusal?> write, ofOtherSlot;
        using (leader.Replica.Gather())
        {
            write = new Grow().RunAtAsync(leader);
            ofOtherSlot = sharesRehearsal ? new Grow { Changes = false, Target = [(byte)'o'] }.RunAtAsync(leader) : write;
        }

        if (!sharesRehearsal)
        {
            room.Settle();
            ofOtherSlot = new Grow { Changes = false, Target = [(byte)'o'] }.RunAtAsync(leader);
        }

        Assert.False(ofOtherSlot.IsCompleted);
        Assert.Null(room.Answered(ofOtherSlot, withinTicks: 2));
        Assert.Equal(before + 1, leader.Core.LastIndex);

        Task<Refusal?> ofSameSlot = new Grow { Changes = false }.RunAtAsync(leader);
        room.Tick(5);
        Assert.Equal((false, false, before + 2), (write.IsCompleted, ofSameSlot.IsCompleted, leader.Core.LastIndex));
    }

    [Fact]
    public void Plain_writes_to_its_slot_that_never_pause_do_not_starve_a_request()
    {
        using var room = Room.OfVoters(3);
        Seat leader = room.Leader;
        room.Delay = static (_, _) => TimeSpan.FromMilliseconds(20);
        var request = new Grow();
        Task<Refusal?>? answer = null;
        for (int tick = 0; tick < 25; tick++)
        {
            using (leader.Replica.Gather())
            {
                _ = leader.Replica.WriteAsync(Command.EncodeSet(Key, new byte[10])).AsTask();
                if (tick == 5) answer = request.RunAtAsync(leader);
            }

            room.Tick();
        }

        Assert.True(answer!.IsCompleted);
        Assert.Equal((null, 10), (request.Refusal, request.Seen));
    }

    [Fact]
    public void A_reply_that_rests_on_a_pending_change_is_not_given_if_that_change_is_lost()
    {
        using var room = Room.OfVoters(3);
        Seat old = room.Leader;
        room.Tick(5);
        room.Loses = (from, to, _) => from == old || to == old;
        Task<Refusal?> change = new Grow().RunAtAsync(old);
        room.Tick();
        var look = new Grow { Changes = false };
        Task<Refusal?> answer = look.RunAtAsync(old);
        room.Until("another leads", () => room.Seats.Any(seat => seat != old && seat.Leads && seat.Core.HasCommittedInTerm));
        room.Loses = static (_, _, _) => false;
        Assert.Equal(1, look.Seen);
        Assert.All(room.Answered([change, answer]), refusal => Assert.Equal(RefusalCode.Superseded, refusal?.Code));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leader_that_is_cut_off_gives_no_reply_and_learns_later_that_its_request_had_no_effect(bool changes)
    {
        using var room = Room.OfVoters(3);
        Seat old = room.Leader;
        room.Tick(5);
        room.Loses = (from, to, _) => from == old || to == old;
        Task<Refusal?> answer = new Grow { Changes = changes }.RunAtAsync(old);
        Task<WriteAnswer[]> plain = old.WritePipelineAsync(Command.EncodeSet(Key, "x"u8));
        room.Until("another leads", () => room.Seats.Any(seat => seat != old && seat.Leads && seat.Core.HasCommittedInTerm));
        Assert.False(answer.IsCompleted || plain.IsCompleted);
        room.Loses = static (_, _, _) => false;
        Assert.Equal(changes ? RefusalCode.Superseded : RefusalCode.NotLeader, room.Answered(answer)?.Code);
        Assert.Equal(RefusalCode.Superseded, room.Answered(plain)[0].Refusal?.Code);
        Assert.All(room.Seats, seat => Assert.Null(LengthAt(seat)));
    }

    [Fact]
    public void A_deposed_leader_answers_the_requests_that_its_successor_commits()
    {
        using var room = Room.OfVoters(3);
        Seat old = room.Leader;
        room.Tick(5);
        room.Loses = (_, to, _) => to == old;
        Task<Refusal?> answer = new Grow().RunAtAsync(old);
        Task<WriteAnswer[]> plain = old.WritePipelineAsync(Command.EncodeSet("other"u8, "x"u8));
        room.Until("another leads", () => !old.Leads && room.Seats.Any(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        room.Loses = static (_, _, _) => false;
        Assert.Null(room.Answered(answer));
        Assert.Null(room.Answered(plain)[0].Refusal);
        Assert.Equal(1, LengthAt(old));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_member_finds_the_outcome_of_a_forwarded_request_after_the_leader_has_died(bool hasArrived)
    {
        using var room = Room.OfVoters(3);
        (Seat old, Seat member) = (room.Leader, room.Seats[1]);
        room.Tick(5);
        using ReceiptWait wait = member.Replica.ExpectReceipt(old.Core.Term);
        room.Loses = (from, to, _) => to == old || (from == old && !hasArrived);
        _ = new Grow(wait).RunAtAsync(old);
        room.Settle();
        old.Kill();
        Receipt found = room.Answered(wait.Outcome);
        Assert.Equal(hasArrived ? ReceiptKind.Executed : ReceiptKind.NotExecuted, found.Kind);
        Assert.Equal(hasArrived ? [0] : [], found.Content.ToArray());
        Assert.Equal(hasArrived ? 1 : null, LengthAt(member));
        Assert.True(wait.TermOver.IsCancellationRequested);

        // A copy of the request that arrives late must not run after the member was told so.
        Assert.Equal(RefusalCode.Superseded, room.Answered(new Grow(wait).RunAtAsync(room.Leader))?.Code);
    }

    [Fact]
    public void A_member_that_loads_a_snapshot_does_not_call_a_request_not_executed()
    {
        using var room = Room.OfVoters(3);
        (Seat leader, Seat member) = (room.Leader, room.Seats[2]);
        using ReceiptWait wait = member.Replica.ExpectReceipt(leader.Core.Term);
        room.Loses = (from, to, _) => from == member || to == member;
        room.Tick(100);
        Assert.Null(room.Answered(new Grow(wait).RunAtAsync(leader)));
        room.WriteUntilSnapshotAt(leader, leader.Core.LastIndex);
        room.Write("later");
        room.Loses = static (_, _, _) => false;
        Assert.Equal(ReceiptKind.Unknown, room.Answered(wait.Outcome).Kind);
    }

    /// <summary>P10: each step also takes ticks and sends heartbeats.</summary>
    [Theory]
    [InlineData(ReadLevel.Linearizable)]
    [InlineData(ReadLevel.Stale)]
    public void Reads_that_take_long_do_not_share_a_step(ReadLevel level)
    {
        using var room = Room.OfVoters(3);
        Replica leader = room.Leader.Replica;
        int steps = 0;
        List<int> servedIn = [];
        leader.TakePassedTicks = () =>
        {
            steps++;
            return 0;
        };
        Task[] reads;
        using (leader.Gather())
            reads = [.. Enumerable.Range(0, 4).Select(_ => leader.RunAsync(new LongRead(level, () => servedIn.Add(steps))).AsTask())];

        room.Until("all are answered", () => reads.All(read => read.IsCompleted));
        Assert.Equal(4, servedIn.Distinct().Count());
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(3, true)]
    [InlineData(3, false)]
    public void A_key_whose_date_passes_during_a_stop_is_gone_for_the_first_request(int voters, bool isRead)
    {
        using var room = Room.OfVoters(voters);
        var date = new Expiry(ExpiryKind.AtDate, (ulong)room.Time.GetUtcNow().AddSeconds(30).ToUnixTimeMilliseconds());
        Assert.Null(room.Answered(new Grow { Expiry = date }.RunAtAsync(room.Leader)));
        foreach (Seat seat in room.Seats) seat.Kill();
        room.Time.Advance(TimeSpan.FromMinutes(1));
        foreach (Seat seat in room.Seats) seat.Start();

        // Each node keeps its request until there is a leader.
        Task<bool?>[] found = [.. room.Seats.Select(seat => isRead ? ReadAsync(seat) : DeleteAsync(seat))];
        Assert.Equal([false], room.Answered(found).OfType<bool>());

        static async Task<bool?> ReadAsync(Seat seat)
        {
            using ReadAnswer read = await seat.Replica.ReadAsync(Key, ReadLevel.Linearizable).ConfigureAwait(false);
            return read.Refusal is null ? read.IsFound : null;
        }

        static async Task<bool?> DeleteAsync(Seat seat) =>
            await seat.Replica.WriteAsync(Command.EncodeDelete(Key)).ConfigureAwait(false) is { Refusal: null } done ? done.Existed : null;
    }

    [Fact]
    public void A_long_request_causes_no_election_and_nothing_comes_between_it_and_its_entry()
    {
        using var room = Room.OfVoters(3);
        Seat leader = room.Leader;
        (ulong term, leader.HoldsOtherThreads) = (leader.Core.Term, true);
        var request = new Grow(isLong: true);
        Task<Refusal?> answer = request.RunAtAsync(leader);
        room.Tick(5);
        Task<WriteAnswer> plain = leader.Replica.WriteAsync(Command.EncodeSet(Key, new byte[10])).AsTask();
        Task<ReadAnswer> stale = leader.Replica.ReadAsync(Key, ReadLevel.Stale).AsTask();
        Task<int> looked = leader.Replica.InspectAsync(static _ => 0);
        room.Tick(150);
        Assert.False(answer.IsCompleted || plain.IsCompleted || stale.IsCompleted || looked.IsCompleted);

        leader.HoldsOtherThreads = false;
        Assert.Null(room.Answered(answer));
        Assert.Null(room.Answered(plain).Refusal);
        room.Answered(stale).Dispose();
        Assert.Equal((0, 10, term), (request.Seen, LengthAt(leader), leader.Core.Term));
    }

    [Fact]
    public void A_long_request_runs_again_if_another_leader_has_written_meanwhile()
    {
        using var room = Room.OfVoters(3);
        Seat first = room.Leader;
        first.HoldsOtherThreads = true;
        var request = new Grow(isLong: true);
        Task<Refusal?> answer = request.RunAtAsync(first);
        room.Tick(5);
        room.Loses = (from, to, _) => from == first || to == first;
        room.Until("another leads", () => !first.Leads && room.Seats.Any(static seat => seat.Leads && seat.Core.HasCommittedInTerm));
        room.Loses = static (_, _, _) => false;
        Assert.Null(room.Answered(room.Leader.Replica.WriteAsync(Command.EncodeSet(Key, new byte[10])).AsTask()).Refusal);
        room.Tick(10);
        _ = room.Leader.Replica.TransferLeadershipAsync(first.Identity.Node);
        room.Until("the first leads again", () => first.Leads);

        first.HoldsOtherThreads = false;
        Assert.Null(room.Answered(answer));
        Assert.Equal((10, 11), (request.Seen, LengthAt(first)));
    }

    [Fact]
    public void A_leader_whose_store_does_not_come_back_resigns_says_so_and_at_last_ends()
    {
        using var room = Room.OfVoters(3);
        Seat first = room.Leader;
        first.HoldsOtherThreads = true;
        _ = new Grow(isLong: true).RunAtAsync(first);
        room.Until("another leads", () => !first.Leads && room.Seats.Any(static seat => seat.Leads), withinTicks: 3_100);
        Assert.Null(room.Answered(room.Leader.Replica.WriteAsync(Command.EncodeSet(Key, new byte[10])).AsTask()).Refusal);
        room.Tick(10);
        ReplicaStatus status = first.Replica.Status;
        Assert.Equal((false, room.Leader.Node), (status.MayServe, status.Leader));
        Assert.Equal(AlarmCode.StoreBlocked, Assert.Single(status.Alarms).Code);
        room.Until("it ends", () => first.End is not null, withinTicks: 30_000);
        Assert.Equal(NodeEndReason.Broken, first.End!.Reason);
    }

    [Fact]
    public void A_node_whose_store_comes_back_late_serves_again_and_its_request_has_no_effect()
    {
        using var room = Room.OfVoters(3);
        Seat first = room.Leader;
        first.HoldsOtherThreads = true;
        Task<Refusal?> answer = new Grow(isLong: true).RunAtAsync(first);
        room.Until("another leads", () => !first.Leads && room.Seats.Any(static seat => seat.Leads), withinTicks: 3_100);
        first.HoldsOtherThreads = false;
        Assert.NotNull(room.Answered(answer));
        room.Until("it serves", () => first.Replica.Status is { MayServe: true, Alarms: [] });
        Assert.All(room.Seats, static seat => Assert.Equal(0, seat.Store.KeyCount));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void Only_the_request_that_ends_the_replica_is_fatal(bool isReadOnly, bool isLong)
    {
        using var room = Room.OfVoters(3);
        Seat leader = room.Leader;
        (Grow before, var faulty) = (new Grow(), new Faulty(isReadOnly, isLong));
        Assert.Null(room.Answered(before.RunAtAsync(leader)));
        Task answered = leader.Replica.RunAsync(faulty).AsTask();
        room.Until("it is answered", () => answered.IsCompleted);
        Assert.Equal((NodeEndReason.Broken, true, false), (leader.End?.Reason, faulty.IsFatal, before.IsFatal));
    }

    [Fact]
    public void Other_requests_get_as_much_time_as_long_ones()
    {
        using var room = Room.OfVoters(3);
        Seat leader = room.Leader;
        leader.HoldsOtherThreads = true;
        Task<Refusal?>[] answers = [new Grow(isLong: true).RunAtAsync(leader), new Grow(isLong: true).RunAtAsync(leader)];
        room.Tick(50);
        leader.HoldsOtherThreads = false;
        Assert.Null(room.Answered(answers[0]));
        Assert.Null(room.Answered(new Grow().RunAtAsync(leader)));
        room.Tick(30);
        Assert.False(answers[1].IsCompleted);
        Assert.Null(room.Answered(answers[1]));
        Assert.Equal(3, LengthAt(leader));
    }

    [Fact]
    public void A_replica_does_not_close_while_its_store_is_lent()
    {
        using var room = Room.OfVoters(3);
        Seat leader = room.Leader;
        leader.HoldsOtherThreads = true;
        Task<Refusal?> answer = new Grow(isLong: true).RunAtAsync(leader);
        room.Tick(5);
        Assert.False(leader.Replica.Close(TimeSpan.Zero));
        leader.HoldsOtherThreads = false;
        Assert.Equal(RefusalCode.ShuttingDown, room.Answered(answer)?.Code);
        Assert.True(leader.Replica.Close(TimeSpan.Zero));
    }

    [Fact]
    public void Followers_apply_a_message_without_waiting_for_a_heartbeat()
    {
        using var room = Room.OfVoters(3);
        room.Tick(5);
        Task<Refusal?> answer = new Grow { Publishes = true }.RunAtAsync(room.Leader);
        room.Settle();
        Assert.True(answer.IsCompleted);
        Assert.All(room.Seats, static seat => Assert.Equal(1, LengthAt(seat)));
    }

    [Fact]
    public void Splices_lead_to_a_snapshot_although_their_log_is_short()
    {
        const int SnapshotAfterBytes = 256 << 10;
        using Room room = Room.With(1, Room.ReplicaSizes with { SnapshotAfterBytes = SnapshotAfterBytes });
        Seat leader = room.Leader;
        var list = new ByteWriter();
        PackedValue.WriteHead(list, ValueKind.List);
        list.WriteBlob(new byte[3_000]);
        var rewrite = new Func<AppliedKeys, bool>(keys =>
        {
            keys.PutPacked(Key, list.Written, Expiry.Keep);
            return false;
        });
        Assert.False(room.Answered(new OneCommand(isReadOnly: false, rewrite).RunAtAsync(leader.Replica)));
        ulong before = leader.Core.LastIndex;
        for (int batch = 0; batch < 20; batch++)
        {
            IEnumerable<OneCommand> commands = Enumerable.Range(0, 50).Select(_ => new OneCommand(isReadOnly: false, rewrite));
            Assert.All(room.Answered([.. commands.Select(one => one.RunAtAsync(leader.Replica))]), Assert.False);
        }

        Assert.True(leader.Store.DerivedBytes > 1_000 * 3_000);
        room.Until("a snapshot is taken", () => leader.Core.SnapshotIndex > before);
    }

    private static int? LengthAt(Seat seat) => seat.Store.TryGet(Key, out ValueRef value) ? value.Bytes.Length : null;

    private sealed class LongRead : StoreRequest
    {
        private readonly Action served;

        public LongRead(ReadLevel level, Action served) => (IsReadOnly, Level, this.served) = (true, level, served);

        public override int Count => 1;

        public override int Bytes => 1;

        public override bool Run(AppliedKeys keys, Refusal? noSpace)
        {
            keys.BeginCommand(0, null);
            keys.Spend(AppliedKeys.MaxCommandWork / 2);
            served();
            return true;
        }
    }

    private sealed class Faulty : StoreRequest
    {
        public Faulty(bool isReadOnly, bool isLong) => (IsReadOnly, IsLong) = (isReadOnly, isLong);

        public override int Count => 1;

        public override int Bytes => 1;

        public override bool Run(AppliedKeys keys, Refusal? noSpace) => throw new InvalidOperationException("a fault in gache");
    }

    /// <summary>Makes the key's value one byte longer. Its receipt is the length that it found.</summary>
    private sealed class Grow : StoreRequest
    {
        public Grow(ReceiptWait? wait = null, bool isLong = false) => (Receipt, Term, IsLong) = (wait?.Id, wait?.Term ?? 0, isLong);

        public bool Publishes { get; init; }

        public bool Changes { get; init; } = true;

        public Expiry Expiry { get; init; }

        public byte[] Target { get; init; } = Key;

        public int Seen { get; private set; }

        public override int Count => 1;

        public override int Bytes => 1;

        public override bool Run(AppliedKeys keys, Refusal? noSpace)
        {
            keys.BeginCommand(0, null);
            Seen = keys.Find(Target).Value.Length;
            if (Changes) keys.Put(Target, [.. keys.Find(Target).Value, 0], Expiry);
            if (Publishes) keys.Publish("c"u8, "hello"u8);
            if (keys.EndCommand(out _) == CommandEnd.EntryFull) return false;
            if (Receipt is { } id) ((Rehearsal)keys).AddReceipt(id, [(byte)Seen]);
            return true;
        }
    }
}
