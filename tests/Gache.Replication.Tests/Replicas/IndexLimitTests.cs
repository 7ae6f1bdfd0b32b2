using System.Text;
using Gache.Commands.Indexes;
using Gache.Replication.Proposals;
using Gache.Search;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Eviction;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Search indexes stay within their limit (P10), and cost other keys neither memory nor time.</summary>
public sealed class IndexLimitTests
{
    private const long Limit = 4 << 20;

    private static readonly byte[] Definition = Catalog.Empty
        .Change([.. "FT.CREATE i ON JSON PREFIX 1 d: SCHEMA $.t TEXT".Split(' ').Select(Encoding.ASCII.GetBytes)]).Catalog!.Encode();

    [Theory]
    [InlineData(long.MaxValue / 2, "--max-memory")]
    [InlineData(1 << 20, "the node's memory")]
    public void Growth_ends_with_alarms_and_refuses_only_indexed_keys(long nodeBytes, string cause)
    {
        using Room room = Start(voters: 1, new() { MaxBytes = nodeBytes });
        Create(room);
        HashSet<AlarmCode> seen = [];
        int count = 0;
        for (; Put(room, count, 20)[^1].Refusal is null; count += 20) seen.UnionWith(AlarmsOf(room, room.Leader));

        Assert.Contains(AlarmCode.IndexLow, seen);
        Assert.Equal("d:"u8.ToArray(), Assert.Single(room.Leader.Replica.Status.IndexedPrefixes[Scope.Ordinary]));
        Assert.Same(Refusal.IndexesFull, Put(room, count + 20, 1)[0].Refusal);
        Assert.Contains(AlarmCode.IndexFull, AlarmsOf(room, room.Leader));
        Assert.Contains(cause, room.Leader.Replica.Status.Alarms.First(IsFull).Text, StringComparison.Ordinal);
        Assert.Null(room.Leader.Store.Indexes!.Failure);
        room.Write("d:a string");
        Assert.Null(Put(room, 0, 1)[0].Refusal); // the same size

        Assert.Equal(CommandEnd.NoIndexSpace, Rehearse(room, static keys => keys.PutDocument(Key(-1), Text(0), Expiry.Never)));
        Assert.Equal(CommandEnd.Done, Rehearse(room, static keys => keys.PutDocument("e"u8.ToArray(), Text(0), Expiry.Never)));
        Assert.Equal(CommandEnd.Done, Rehearse(room, static keys => keys.SetExpiry(Key(0), new Expiry(ExpiryKind.After, 60_000))));
        for (int i = 0; i < count / 4; i++) Assert.Equal(CommandEnd.Done, Rehearse(room, keys => keys.Remove(Key(i))));
        Assert.Null(Put(room, 0, 1)[0].Refusal);

        static bool IsFull(Alarm alarm) => alarm.Code == AlarmCode.IndexFull;
    }

    [Fact]
    public void A_burst_leaves_room_for_other_keys_and_a_full_shard_keeps_its_index_at_each_start()
    {
        using Room room = Start(voters: 1);
        Create(room);
        Assert.Same(Refusal.IndexesFull, Put(room, 0, 2_000)[^1].Refusal);
        Assert.InRange(room.Leader.Store.Bytes, Limit / 100 * 89, Limit / 100 * 92);
        long indexBytes = room.Leader.Store.Indexes!.Bytes;
        for (int i = 0; Write(room, [Command.EncodeSet(Encoding.ASCII.GetBytes($"{i}"), new byte[4_000])])[0].Refusal is null; i++)
            Assert.True(i < 1_000);

        Restart(room, Limit);
        Assert.Null(room.Leader.Store.Indexes!.Failure);
        Assert.InRange(room.Leader.Store.Indexes.Bytes, indexBytes / 10 * 9, indexBytes / 10 * 11);
    }

    [Fact]
    public void A_small_index_does_not_cost_its_keys_a_tenth_of_the_memory()
    {
        using Room room = Start(voters: 1);
        Create(room);
        Put(room, 0, 1);
        for (int i = 0; room.Leader.Store.Bytes < Limit / 100 * 92; i++) room.Write($"session:{i}", 4_000);

        Assert.Null(Put(room, 1, 1)[0].Refusal);
        Assert.Equal(CommandEnd.Done, Rehearse(room, static keys => keys.PutDocument(Key(-1), Text(2), Expiry.Never)));
        Assert.DoesNotContain(AlarmCode.IndexFull, AlarmsOf(room, room.Leader));
    }

    [Fact]
    public void A_start_does_not_keep_an_index_that_did_not_fit()
    {
        using Room room = Start(voters: 2);
        Put(room, 0, 200);
        Create(room);
        long limit = room.Leader.Store.Bytes * 100 / 95;
        Write(room, [Command.EncodeDelete(ReservedKeys.IndexCatalog)]);
        for (int i = 0; i < 40; i++) room.Write("snapshot", 4_000); // a replay of the log would meet the first index
        Write(room, [Command.EncodeDelete("snapshot"u8)]);
        Restart(room, limit);
        Create(room);
        for (int start = 0; start < 2; start++, Restart(room, limit))
        {
            Assert.All(room.Seats, seat => Assert.Contains(AlarmCode.IndexFailed, AlarmsOf(room, seat)));
            room.Write("lock");
        }
    }

    [Theory]
    [InlineData(100, true)]
    [InlineData(1_200, false)]
    public void A_build_evicts_a_cache_only_if_it_then_fits(int documents, bool fits)
    {
        using Room room = Start(voters: 1, cache: CacheKeys.Parse(["c"], out _));
        Put(room, 0, documents);
        foreach (int[] batch in Enumerable.Range(0, 800).Chunk(20))
            Write(room, [.. batch.Select(static n => Command.EncodeSet(Encoding.ASCII.GetBytes($"c{n}"), new byte[4_000]))]);
        room.Tick(50);
        long keys = room.Leader.Store.KeyCount;
        Assert.True(room.Leader.Replica.Counters.EvictedKeys > 0);

        Create(room);
        room.Tick(50);
        Assert.Equal(fits, room.Leader.Store.Indexes!.Failure is null);
        Assert.Equal(fits, keys - room.Leader.Store.KeyCount > 50);
    }

    [Fact]
    public void Other_writes_pass_those_that_wait_for_the_index()
    {
        using Room room = Start(voters: 1);
        Create(room);
        room.Leader.HoldsOtherThreads = true; // they ask for each further slice
        Task<WriteAnswer>[] bulk = [.. Enumerable.Range(0, 100).Select(i => room.Leader.Replica.WriteAsync(Document(i)).AsTask())];
        room.Tick(5);
        room.Leader.Store.Indexes!.CatchUp();
        Assert.True(room.Leader.Store.Indexes.HoldWrites);
        Task<bool> indexed = Run(room, static keys => keys.PutDocument(Key(-1), Text(0), Expiry.Never));
        ulong revision = room.Leader.Store.Revision;
        _ = Run(room, static keys => keys.Put("lock"u8.ToArray(), "me"u8, Expiry.Never));

        room.Until("the lock is taken", () => room.Leader.Store.Revision > revision);
        Assert.True(room.Leader.Store.TryGet("lock"u8, out _));
        Assert.False(room.Leader.Store.TryGet(Key(-1), out _));
        room.Leader.HoldsOtherThreads = false;
        room.Answered(indexed);
        Assert.All(room.Answered(bulk), static answer => Assert.Null(answer.Refusal));
        Assert.True(room.Leader.Store.TryGet(Key(-1), out _));
    }

    [Fact]
    public void A_request_that_has_waited_for_the_index_goes_before_a_later_one()
    {
        using Room room = Start(voters: 1);
        Create(room);
        room.Leader.HoldsOtherThreads = true;
        Put(room, 0, 100);
        room.Leader.Store.Indexes!.CatchUp();
        Task<bool> held = Run(room, static keys => keys.PutDocument(Key(-1), Text(1), Expiry.Never));
        room.Tick(2);

        // The index catches up during a sync, and the later request arrives meanwhile.
        room.Leader.HoldsLog = true;
        _ = room.Leader.Replica.WriteAsync(Command.EncodeSet("lock"u8, "me"u8)).AsTask();
        room.Tick(2);
        Task<bool> later = Run(room, static keys => keys.PutDocument(Key(-1), Text(2), Expiry.Never));
        room.Leader.HoldsOtherThreads = false;
        room.Until("the index has caught up", () => !room.Leader.Store.Indexes.HoldWrites);
        Assert.False(held.IsCompleted);
        room.Leader.HoldsLog = false;

        room.Answered([held, later]);
        Assert.True(room.Leader.Store.TryGet(Key(-1), out ValueRef last));
        Assert.Equal(Text(2), last.Document.ToArray());
    }

    [Fact]
    public void Plain_writes_pass_a_waiting_document_unless_they_follow_it_in_its_pipeline()
    {
        using Room room = Start(voters: 1);
        Create(room);
        Replica leader = room.Leader.Replica;
        room.Leader.HoldsOtherThreads = true; // they ask for each further slice
        Task<WriteAnswer>[] bulk = [.. Enumerable.Range(0, 100).Select(i => leader.WriteAsync(Document(i)).AsTask())];
        room.Tick(5);
        room.Leader.Store.Indexes!.CatchUp();
        Assert.True(room.Leader.Store.Indexes.HoldWrites);
        byte[] outside = Command.EncodeSet("outside"u8, "{}"u8);
        outside[0] = (byte)CommandKind.SetDocument;
        Task<WriteAnswer[]> waiting = room.Leader.WritePipelineAsync(Document(-1), Command.EncodeDelete(Key(-1)));
        Task<WriteAnswer[]> passing = room.Leader.WritePipelineAsync(outside, Command.EncodeSet("a"u8, "b"u8));
        Task<WriteAnswer> single = leader.WriteAsync(Command.EncodeDelete("a"u8)).AsTask();

        Assert.All([.. room.Answered(passing), room.Answered(single)], static answer => Assert.Null(answer.Refusal));
        Assert.False(waiting.IsCompleted);
        room.Leader.HoldsOtherThreads = false;
        Assert.True(room.Answered(waiting)[1].Existed);
        Assert.All(room.Answered(bulk), static answer => Assert.Null(answer.Refusal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_document_is_proposed_during_the_last_slices_unless_a_long_request_waits_for_them(bool hasLongRequest)
    {
        using Room room = Start(voters: 1);
        Restart(room, 16 * Limit);
        Create(room);
        room.Leader.HoldsOtherThreads = true;
        Put(room, 0, 100);
        Assert.True(room.Leader.Store.Indexes!.AreBehind);
        if (hasLongRequest) _ = new OneCommand(isReadOnly: false, static _ => true).AsLong().RunAtAsync(room.Leader.Replica);
        Task<WriteAnswer> next = room.Leader.Replica.WriteAsync(Document(100)).AsTask();

        room.Tick(5);
        Assert.Equal(!hasLongRequest, next.IsCompleted);
        room.Leader.HoldsOtherThreads = false;
        Assert.Null(room.Answered(next).Refusal);
    }

    [Fact]
    public void A_stream_of_plain_documents_does_not_starve_a_rehearsed_one()
    {
        using Room room = Start(voters: 1);
        room.Leader.Options = room.Leader.Options with { MaxBatchEntries = 50 };
        Restart(room, 8 * Limit);
        Create(room);
        room.Leader.HoldsOtherThreads = true;
        Task<WriteAnswer>[] bulk = [.. Enumerable.Range(0, 999).Select(i => room.Leader.Replica.WriteAsync(Document(i)).AsTask())];
        room.Tick(5);
        long keysBefore = 0;
        Task<bool> rehearsed = Run(room, keys =>
        {
            keysBefore = room.Leader.Store.KeyCount;
            keys.PutDocument(Key(-1), Text(0), Expiry.Never);
        });

        room.Leader.HoldsOtherThreads = false;
        room.Answered(rehearsed);
        Assert.All(room.Answered(bulk), static answer => Assert.Null(answer.Refusal));
        Assert.InRange(keysBefore, 1, 600); // the index may be eight slices behind
    }

    private static Room Start(int voters, IndexOptions? indexes = null, CacheKeys? cache = null)
    {
        var room = Room.OfVoters(voters);
        foreach (Seat seat in room.Seats)
            (seat.Indexes, seat.Options) = (indexes ?? new(), seat.Options with { Evict = cache, SnapshotAfterBytes = 128 << 10 });
        Restart(room, Limit);
        return room;
    }

    private static void Restart(Room room, long limit)
    {
        foreach (Seat seat in room.Seats)
        {
            seat.Options = seat.Options with { MaxStoreBytes = limit };
            seat.Kill();
            seat.Start();
        }

        room.Until("one leads", () => room.Seats.Any(seat => seat.Leads && seat.Core.HasCommittedInTerm));
        room.Tick(20);
    }

    private static void Create(Room room)
    {
        Assert.Null(Write(room, [Command.EncodeSet(ReservedKeys.IndexCatalog, Definition)])[0].Refusal);
        room.Tick(20);
    }

    private static IEnumerable<AlarmCode> AlarmsOf(Room room, Seat seat)
    {
        room.Tick(20);
        return seat.Replica.Status.Alarms.Select(static alarm => alarm.Code);
    }

    private static WriteAnswer[] Put(Room room, int first, int count) => Write(room, [.. Enumerable.Range(first, count).Select(Document)]);

    private static WriteAnswer[] Write(Room room, byte[][] commands) =>
        room.Answered([.. commands.Select(command => room.Leader.Replica.WriteAsync(command).AsTask())]);

    private static Task<bool> Run(Room room, Action<AppliedKeys> change) => new OneCommand(isReadOnly: false, keys =>
    {
        change(keys);
        return true;
    }).RunAtAsync(room.Leader.Replica);

    private static CommandEnd Rehearse(Room room, Action<AppliedKeys> change)
    {
        var command = new OneCommand(isReadOnly: false, keys =>
        {
            change(keys);
            return true;
        });
        room.Answered(command.RunAtAsync(room.Leader.Replica));
        return command.End;
    }

    private static byte[] Document(int number)
    {
        byte[] command = Command.EncodeSet(Key(number), Text(number));
        command[0] = (byte)CommandKind.SetDocument;
        return command;
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"d:{number}");

    /// <summary>No other document has these words, so the index is several times as large as the text.</summary>
    private static byte[] Text(int number) =>
        Encoding.ASCII.GetBytes($$"""{"t":"{{string.Join(' ', Enumerable.Range(0, 60).Select(word => $"w{number:d4}x{word:d2}"))}}"}""");
}
