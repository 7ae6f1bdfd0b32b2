using System.Text;
using Gache.Replication.Proposals;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Transactions;
using Gache.Tests;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>
/// Checks the answers that replicas keep for repeated writes. Their number is limited, and they stay until the log says that their time is
/// over.
/// </summary>
public sealed class KeyedWritesTests
{
    private const int Most = 20;

    [Fact]
    public void Over_the_limit_of_kept_answers_only_new_keyed_writes_are_refused_until_old_answers_expire()
    {
        using Room room = Room.With(3, Room.ReplicaSizes with { MaxIdempotencyRecords = Most });

        // All are sent at once, so that writes under way are counted, too.
        Task<WriteAnswer>[] asked = [.. Enumerable.Range(0, Most + 5).Select(i => room.Leader.Replica.WriteAsync(Keyed(i)).AsTask())];
        WriteAnswer[] answers = room.Answered(asked);
        Assert.All(answers[..Most], answer => Assert.Null(answer.Refusal));
        Assert.All(answers[Most..], answer => Assert.Equal(RefusalCode.IdempotencyFull, answer.Refusal?.Code));
        Assert.Equal(answers[3], Write(room, 3));
        room.Write("plain");

        // No client writes. The leader itself adds an entry with the time.
        room.Time.Advance(TimeSpan.FromMinutes(12));
        room.Until("all have forgotten", () => room.Seats.TrueForAll(seat => seat.Store.IdempotencyCount == 0), withinTicks: 50);
        Assert.Null(Write(room, Most).Refusal);
        room.Until("all hold the same", () => room.Seats.Select(seat => (seat.Store.AppliedIndex, seat.Store.Checksum)).Distinct().Count() == 1);
    }

    [Fact]
    public void An_application_keeps_at_most_half_of_the_free_answers_and_can_still_lock_and_release()
    {
        using Room room = Room.With(1, Room.ReplicaSizes with { MaxIdempotencyRecords = 64 });
        string shop = PrefixOf(1), blog = PrefixOf(Databases.OneSlotFlag + 2);
        Assert.Null(Write(room, Add("gache:00112233445566778899:1:1", shop)).Refusal);
        Assert.Equal([31, 16], [Fill(shop), Fill(blog)]);
        Assert.Contains("its share", Write(room, Add("more", blog)).Refusal?.Detail, StringComparison.Ordinal);
        Assert.Null(Write(room, Lock($"{blog}a")).Refusal);
        Assert.Equal(15, Fill(""));

        room.Time.Advance(TimeSpan.FromMinutes(12));
        room.Until("it has forgotten", () => room.Leader.Store.IdempotencyCount == 0, withinTicks: 50);
        Assert.Null(Write(room, Add("gache:00112233445566778899:2:2", shop)).Refusal);
        Assert.Equal(31, Fill(shop));
        Assert.Null(Write(room, Add("gache:00112233445566778899:3:3", shop)).Refusal);

        static string PrefixOf(int id) => Encoding.Latin1.GetString(Databases.PrefixOf(Scope.Of(id).DatabaseOf(0)));

        int Fill(string prefix) => Enumerable.Range(0, 99).First(i => Write(room, Add($"name{i}", prefix)).Refusal is not null);
    }

    [ThoroughFact]
    public void A_client_with_numbered_keys_writes_for_fifteen_minutes_and_each_write_counts_once()
    {
        using Room room = Room.With(3, Room.ReplicaSizes with { MaxIdempotencyRecords = Most });
        for (int number = 1; number <= 15 * 20; number++)
        {
            WriteAnswer answer = Write(room, Numbered(number));
            Assert.Equal((null, number), (answer.Refusal, answer.Number));
            Assert.Equal(answer, Write(room, Numbered(number)));
            Assert.NotEqual(number + 1, Write(room, Numbered((number + 1) / 2)).Number); // a late copy
            room.Time.Advance(TimeSpan.FromSeconds(3));
        }

        Assert.Equal(1, room.Leader.Store.IdempotencyCount);
    }

    [Fact]
    public void All_members_warn_before_the_limit_and_locks_and_releasing_writes_pass_it()
    {
        using Room room = Room.With(3, Room.ReplicaSizes with { MaxIdempotencyRecords = Most });
        Write(room, Numbered(1));
        for (int i = 1; i < Most * 7 / 10; i++) Write(room, i);
        room.Until("all warn", () => room.Seats.TrueForAll(seat => seat.Replica.Status.Has(AlarmCode.IdempotencyLow)));
        for (int i = Most * 7 / 10; i < Most; i++) Assert.Null(Write(room, i).Refusal);
        room.Until("all say so", () => room.Seats.TrueForAll(seat => seat.Replica.Status.Has(AlarmCode.IdempotencyFull)));

        Assert.Equal(RefusalCode.IdempotencyFull, Write(room, Most).Refusal?.Code);
        Assert.Null(Write(room, Numbered(2)).Refusal);
        Assert.All([Write(room, Lock("a")), Write(room, Lock("b"))], answer => Assert.Null(answer.Refusal));
        Assert.Equal(RefusalCode.IdempotencyFull, Write(room, Lock("c")).Refusal?.Code); // the reserve has a limit, too

        room.Time.Advance(TimeSpan.FromMinutes(12));
        room.Until("the warning ends", () => room.Seats.TrueForAll(seat => seat.Replica.Status.Alarms.Count == 0));
    }

    [Fact]
    public void Answers_leave_memory_for_locks_in_a_small_store()
    {
        using var empty = new KeyValueStore();
        using Room room = Room.With(1, Room.ReplicaSizes with { MaxStoreBytes = empty.Bytes + (512 << 10) });
        Refusal? refusal = null;
        for (int i = 0; refusal is null; i++) refusal = Write(room, i).Refusal;
        Assert.Equal(RefusalCode.IdempotencyFull, refusal.Code);
        Assert.Null(Write(room, Lock("a")).Refusal);
    }

    [Fact]
    public void Large_answers_of_transactions_raise_the_alarm_and_leave_memory_for_locks()
    {
        using var empty = new KeyValueStore();
        using Room room = Room.With(1, Room.ReplicaSizes with { MaxStoreBytes = empty.Bytes + (2 << 20) });
        room.Write("large", valueBytes: 6_000);
        TxnOperation[] operations =
        [
            new(TxnOperationKind.Get, "large"u8.ToArray()), new(TxnOperationKind.Set, "small"u8.ToArray(), "1"u8.ToArray()),
        ];
        Refusal? refusal = null;
        for (int i = 0; refusal is null; i++)
            refusal = Write(room, new TxnCommand([], operations, [], Encoding.ASCII.GetBytes($"name{i}")).Encode()).Refusal;

        Assert.Equal(RefusalCode.IdempotencyFull, refusal.Code);
        room.Until("it says so", () => room.Leader.Replica.Status.Has(AlarmCode.IdempotencyFull));
        Assert.Null(Write(room, Lock("a")).Refusal);
    }

    [Fact]
    public void Keyed_writes_go_on_beside_a_full_queue_until_late_in_the_reserve()
    {
        using Room room = Room.With(1, Room.ReplicaSizes with { MaxStoreBytes = 3 << 20, SnapshotAfterBytes = 1 << 30 });
        Fill(static job => $"queue:{job}", 6_000);
        WriteAnswer first = Write(room, 1);
        Assert.All([first, Write(room, Lock("a")), Write(room, Numbered(1))], answer => Assert.Null(answer.Refusal));

        for (char group = 'a'; group <= 'j'; group++) Fill(job => $"{group}:{job}", 3_000);
        Assert.Equal(RefusalCode.MemoryFull, Write(room, Lock("b")).Refusal?.Code);
        Assert.Equal(first, Write(room, 1));

        void Fill(Func<int, string> name, int bytes)
        {
            for (int job = 0; Write(room, Command.EncodeSet(Encoding.ASCII.GetBytes(name(job)), new byte[bytes])).Refusal is null; job++)
                room.Tick(5);
        }
    }

    [Fact]
    public void A_repeat_at_the_next_leader_gets_the_first_answer()
    {
        using Room room = Room.OfVoters(3);
        WriteAnswer first = Write(room, 1);
        Assert.Equal(1, first.Number);
        Seat from = room.Leader;
        from.Kill();
        room.Until("another leads", () => room.Seats.Any(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        Assert.NotSame(from, room.Leader);
        Assert.Equal(first, Write(room, 1));
        Assert.Equal(first, Write(room, 1));
    }

    [Fact]
    public void While_nothing_expires_the_leader_appends_no_time_entries()
    {
        using Room room = Room.OfVoters(1);
        Write(room, 1);
        ulong last = room.Leader.Core.LastIndex;
        room.Time.Advance(TimeSpan.FromMinutes(9));
        room.Tick(500);
        Assert.Equal(last, room.Leader.Core.LastIndex);
    }

    private static WriteAnswer Write(Room room, int number) => Write(room, Keyed(number));

    private static WriteAnswer Write(Room room, byte[] command) => room.Answered(room.Leader.Replica.WriteAsync(command).AsTask());

    private static byte[] Keyed(int number) => Add($"name{number}");

    private static byte[] Numbered(int number) => Add($"gache:00112233445566778899:{number}:{number}");

    private static byte[] Add(string name, string prefix = "") =>
        Encode(CommandKind.Add, $"{prefix}c", name, new WriteOptions { Counter = new CounterTerms(1) });

    private static byte[] Lock(string key) => Encode(
        CommandKind.Put, key, "lock", new WriteOptions { Condition = new Condition { MustNotExist = true }, TtlMilliseconds = 30_000 });

    private static byte[] Encode(CommandKind kind, string key, string name, WriteOptions options)
    {
        var draft = new CommandDraft(kind, key.Length, 0, options with { IdempotencyKey = Encoding.ASCII.GetBytes(name) });
        Encoding.Latin1.GetBytes(key, draft.Key);
        draft.Seal();
        return draft.Bytes;
    }
}
