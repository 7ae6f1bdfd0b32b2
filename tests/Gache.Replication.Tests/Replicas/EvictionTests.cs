using System.Text;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Eviction;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>A cache never fills the memory (P10), no other key goes (P1), and all members remove the same keys (P5).</summary>
public sealed class EvictionTests
{
    private const int ValueBytes = 4_000;

    [Theory]
    [InlineData("cache:", "cache:", "cach")]
    [InlineData("{c}*,other", "{c}", "a{c}")]
    [InlineData("db0", "", "\0gache/2/")]
    [InlineData("db1", "\0gache/1/", "\0gache/12/")]
    [InlineData("DB2/page", "\0gache/2/page", "page")]
    public void A_burst_of_many_times_the_memory_is_not_refused_and_spares_other_keys(string option, string cache, string other)
    {
        using Room room = Start(option);
        for (int i = 0; i < 20; i++) room.Write($"{other}{i}");

        WriteAnswer[] answers = WriteInBursts(room, cache);

        Assert.All(answers, static answer => Assert.Null(answer.Refusal));
        room.Tick(50);
        Assert.InRange(room.Leader.Store.KeyCount, 50, 300);
        Assert.Equal(1_020 - room.Leader.Store.KeyCount, room.Leader.Replica.Counters.EvictedKeys);
        Assert.All(Enumerable.Range(0, 20), i => Assert.True(Has(room, $"{other}{i}")));
        Assert.Single(room.Seats.Select(static seat => seat.Store.Checksum).Distinct());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_old_key_stays_while_it_is_read_at_any_member(bool atLeader)
    {
        using Room room = Start("c");
        Seat reader = room.Seats.First(seat => seat.Leads == atLeader);
        room.Write("c-read");
        room.Write("c-unread");
        for (int i = 0; i < 500; i++)
        {
            room.Write($"c{i}", ValueBytes);
            room.Answered(reader.Replica.ReadAsync("c-read"u8.ToArray(), ReadLevel.Stale).AsTask()).Dispose();
            room.Tick();
        }

        Assert.Equal((true, false, true), (Has(room, "c-read"), Has(room, "c-unread"), Has(room, "c490")));
    }

    [Fact]
    public void Nothing_is_evicted_while_an_import_is_unfinished()
    {
        using Room room = Start("c");
        room.Write("\0gache/import/00");

        Assert.Equal(RefusalCode.MemoryFull, WriteInBursts(room, "c")[^1].Refusal?.Code);
        Assert.Equal(0, room.Leader.Replica.Counters.EvictedKeys);
    }

    [Fact]
    public void Writes_are_refused_only_when_the_whole_cache_is_gone()
    {
        using Room room = Start("c");
        for (int i = 0; i < 50; i++) room.Write($"c{i}", ValueBytes);

        WriteAnswer[] answers = WriteInBursts(room, "job");

        Assert.Equal(RefusalCode.MemoryFull, answers[^1].Refusal?.Code);
        Assert.Equal(answers.Count(static answer => answer.Refusal is null), room.Leader.Store.KeyCount);
        Assert.Equal(50, room.Leader.Replica.Counters.EvictedKeys);
    }

    [Theory]
    [InlineData("db16", "db0 to db15")]
    [InlineData("*", "write db0")]
    [InlineData("2", "write db2")]
    [InlineData("allkeys-LRU", "name the keys")]
    [InlineData("*:cache:*", "patterns")]
    public void A_list_that_may_mean_something_else_is_refused(string option, string advice)
    {
        Assert.Null(CacheKeys.Parse([option], out string? error));
        Assert.Contains(advice, error, StringComparison.Ordinal);
    }

    private static bool Has(Room room, string key) => room.Leader.Store.TryGet(Encoding.UTF8.GetBytes(key), out _);

    /// <summary>Writes a thousand keys. Each half would fill the memory.</summary>
    private static WriteAnswer[] WriteInBursts(Room room, string prefix) =>
    [
        .. Enumerable.Range(0, 1_000).Chunk(500)
            .SelectMany(burst => room.Answered([.. burst.Select(i => WriteAsync(room, $"{prefix}{i}"))])),
    ];

    private static Task<WriteAnswer> WriteAsync(Room room, string key) =>
        room.Leader.Replica.WriteAsync(Command.EncodeSet(Encoding.UTF8.GetBytes(key), new byte[ValueBytes])).AsTask();

    private static Room Start(string option)
    {
        using var empty = new KeyValueStore();
        return Room.With(3, Room.ReplicaSizes with
        {
            MaxStoreBytes = (empty.Bytes + (800 << 10)) / 4 * 5,
            MaxBatchBytes = 64 << 10,
            SnapshotAfterBytes = 1 << 20,
            Evict = CacheKeys.Parse(option.Split(','), out _),
        });
    }
}
