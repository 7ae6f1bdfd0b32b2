using Gache.Store.Backlogs;
using Gache.Store.Effects;
using Gache.Store.Eviction;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>With <c>--overflow</c>, producers are refused before workers, and workers before other keys (P10).</summary>
public sealed class BacklogTests : IDisposable
{
    private const long LimitBytes = 100 << 20;

    private static readonly CacheKeys Listed = CacheKeys.ParseOverflow("{q}:", out _)!;

    private readonly TestKeys keys = new();

    public BacklogTests() => keys.Play(
        "RPUSH {q}:wait a b c => :3 | RPUSH {q}:active d => :1 | RPUSH {q}other e => :1 | XADD {q}:events 1 e added => 1-0");

    public void Dispose() => keys.Dispose();

    [Theory]
    [InlineData("LPUSH {q}:wait LARGE", 85)]
    [InlineData("SET {q}:job LARGE", 85)]
    [InlineData("LPUSH {q}:wait small", 86)]
    [InlineData("HSET {q}:1 data LARGE | LPUSH {q}:wait 1 | XADD {q}:events MAXLEN 1 * e added", 86)] // a producer of BullMQ
    [InlineData("SET {q}:job LARGE EX 60", 87)]
    [InlineData("HSET {q}:1 data LARGE | HEXPIRE {q}:1 60 FIELDS 1 data | LPUSH {q}:wait 1", 85)]
    [InlineData("XADD {q}:events * e LARGE | XDEL {q}:events 1-0", 86)]
    [InlineData("ZADD {q}:started 1 a | HSET {q}:worker job a | EXPIRE {q}:worker 60", 88)] // a worker of RQ begins a job
    [InlineData("SET {q}:result MEDIUM EX 900", 90)]
    [InlineData("HSET {q}:meta version 5", 92)] // a worker of BullMQ starts
    [InlineData("SET {q}:lock token PX 30000", 94)]
    public void A_command_is_refused_from_the_share_that_its_effects_deserve(string commands, int percent)
    {
        Assert.Equal(CommandEnd.NoBacklogMemory, Run(commands, percent));
        Assert.Equal(CommandEnd.Done, Run(commands, percent - 1));
    }

    [Theory]
    [InlineData("SET session LARGE")]
    [InlineData("RPOP {q}:wait")]
    [InlineData("RPOPLPUSH {q}:wait {q}:active | SET {q}:lock token PX 30000")]
    [InlineData("XGROUP CREATE {q}:events workers 0 | XREADGROUP GROUP workers one STREAMS {q}:events >")]
    [InlineData("LPOP {q}other | LPUSH {q}:wait e")]
    public void Other_keys_and_the_taking_of_jobs_have_only_the_usual_limit(string commands) =>
        Assert.Equal(CommandEnd.Done, Run(commands, percent: 99));

    [Theory]
    [InlineData("LPUSH {q}:wait small", CommandEnd.NoBacklogDisk, CommandEnd.NoBacklogDisk)]
    [InlineData("LPUSH {q}:wait small | EXPIRE {q}:wait 60", CommandEnd.NoBacklogDisk, CommandEnd.NoBacklogDisk)]
    [InlineData("SET {q}:job MEDIUM", CommandEnd.NoBacklogDisk, CommandEnd.NoBacklogDisk)]
    [InlineData("SET session cart", CommandEnd.Done, CommandEnd.NoSpace)]
    [InlineData("HSET {q}:meta version 5", CommandEnd.Done, CommandEnd.Done)]
    [InlineData("RPOPLPUSH {q}:wait {q}:active | SET {q}:lock token PX 30000", CommandEnd.Done, CommandEnd.Done)]
    public void Workers_outlast_producers_on_a_short_disk_and_other_keys_on_a_full_one(
        string commands, CommandEnd onShortDisk, CommandEnd onFullDisk)
    {
        Assert.Equal(onShortDisk, Run(commands, percent: 10, isDiskShort: true));
        keys.HasSpace = false;
        string grown = commands.Replace("cart", "larger-cart", StringComparison.Ordinal).Replace("5", "5.1", StringComparison.Ordinal);
        Assert.Equal(onFullDisk, Run(grown, percent: 10, isDiskShort: true));
    }

    [Fact]
    public void The_largest_prefixes_are_named_as_the_option_takes_them()
    {
        string job = new('j', 2_000);
        for (int i = 0; i < 300; i++) keys.Ask("RPUSH", "queue:default", job);
        for (int i = 0; i < 100; i++) keys.Ask("SET", $"session:{i}", job);
        keys.Ask("SET", "rare:1", job);

        IReadOnlyList<(string Prefix, double Share)> largest = LargestPrefixes.Estimate(keys.Store);
        Assert.Equal(["queue:", "session:"], largest.Select(static one => one.Prefix));
        Assert.InRange(largest[0].Share, 0.7, 0.8);
    }

    [Theory]
    [InlineData("volatile-lru")]
    [InlineData("bull:,Volatile_LRU")]
    [InlineData("on")]
    [InlineData("*")]
    [InlineData("[bull:,queue:]")]
    [InlineData("“bull:”")]
    [InlineData("85%")]
    public void A_policy_or_a_stray_sign_is_no_list_of_queues(string list)
    {
        Assert.Null(CacheKeys.ParseOverflow(list, out string? error));
        Assert.StartsWith("list the prefixes or databases of your queues", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("bull:", "bull:mail", true)]
    [InlineData("db0", "bull:", true)]
    [InlineData("volatile-lru", "db2/queue:", true)]
    [InlineData("cache:", "bull:", false)]
    [InlineData("db0", "db2", false)]
    public void Lists_overlap_if_a_key_can_be_in_both(string evict, string overflow, bool overlap) =>
        Assert.Equal(overlap, CacheKeys.ParseTyped(evict, out _)!.Overlaps(CacheKeys.ParseOverflow(overflow, out _)!));

    private CommandEnd Run(string commands, int percent, bool isDiskShort = false)
    {
        keys.Backlog = new BacklogLimits(Listed, LimitBytes / 100 * percent, LimitBytes, isDiskShort, HasDiskReserve: !keys.HasSpace);
        string[] lines = commands
            .Replace("LARGE", new string('j', 20_000), StringComparison.Ordinal)
            .Replace("MEDIUM", new string('j', 1_000), StringComparison.Ordinal)
            .Split(" | ");
        return keys.Run([.. lines.Select(static line => RandomLines.ArgsOf(line.Split(' ')))]).End;
    }
}
