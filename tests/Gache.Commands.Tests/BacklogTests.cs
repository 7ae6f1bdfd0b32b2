using Gache.Store;
using Gache.Store.Backlogs;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Eviction;
using Gache.Store.Settings;
using Gache.Store.Slots;
using Gache.Store.WriteLimits;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>A limit refuses its cause first: producers before workers, and workers before other keys (P10).</summary>
public sealed class BacklogTests : IDisposable
{
    private const long LimitBytes = 2_500_000;
    private const string Push = "RPUSH {q}:long MEDIUM";

    private readonly TestKeys keys = new();

    /// <summary>The list long, the sorted set schedule, the stream, the hashes job: and the strings session: are big.</summary>
    public BacklogTests()
    {
        keys.Play("RPUSH {q}:wait a b c => :3 | RPUSH {q}:active d => :1 | XADD {q}:events 1 e added => 1-0");
        keys.Play("HSET {q}:meta paused 1 name mail => :2 | HSET {q}:state name enqueued => :1");
        for (int i = 1; i <= 200; i++)
        {
            Run($"RPUSH {{q}}:long MEDIUM | XADD {{q}}:stream {i} e MEDIUM | ZADD {{q}}:schedule {i} {i}:MEDIUM", percent: 10);
            Run($"HSET {{q}}:job:{i} data MEDIUM | SET session:{i} MEDIUM", percent: 10);
        }

        keys.Ask("XGROUP CREATE {q}:stream workers 0");
        keys.Store.Groups.Want(GroupCensus.AllKeys);
        keys.Store.Groups.Sample();
    }

    public void Dispose() => keys.Dispose();

    [Theory]
    [InlineData("LPUSH {q}:long small", 100, 108)]
    [InlineData("LPUSH {q}:long small | EXPIRE {q}:long 60", 100, 108)]
    [InlineData("LPUSH {q}:long MEDIUM | LTRIM {q}:wait 0 0", 100, 117)]
    [InlineData("XADD {q}:stream * e small", 100, 108)]
    [InlineData("ZADD {q}:schedule 1 small", 100, 117)]
    [InlineData("ZADD {q}:schedule 1 MEDIUM | ZREMRANGEBYRANK {q}:schedule 5 5 | ZADD {q}:schedule 1 b:MEDIUM", 100, 117)]
    [InlineData("HSET {q}:job:900 data MEDIUM | LPUSH {q}:wait 900 | XADD {q}:events MAXLEN 1 * e added", 100, 108)]
    [InlineData("HSET {q}:job:1 progress 5 | XADD {q}:stream * e progress", 100, 117)]
    [InlineData("XREADGROUP GROUP workers a COUNT 1 STREAMS {q}:stream > | XADD {q}:stream * e MEDIUM e MEDIUM", 100, 108)]
    [InlineData("XACK {q}:stream workers 1-0 | XADD {q}:stream * e small", 100, 108)]
    [InlineData("HSET {q}:job:900 data small", 105, 117)]
    [InlineData("SET session:900 small EX 60", 105, 117)]
    [InlineData("APPEND session:1 more", 105, 117)]
    [InlineData("LPUSH {q}:wait small", 125, 125)]
    [InlineData("ZADD {q}:workers 1 a | HSET {q}:worker:7 job a | EXPIRE {q}:worker:7 60", 125, 125)]
    [InlineData("HSET {q}:job:1 started now", 125, 125)]
    [InlineData("SET {q}:job:1:lock token PX 30000", 125, 125)]
    [InlineData("SET mutex token", 125, 125)]
    [InlineData("EXPIRE {q}:long 60", 125, 125)]
    [InlineData("LREM {q}:active 1 d | LPUSH {q}:long MEDIUM", 125, 125)]
    [InlineData("DEL {q}:state | SET session:900 MEDIUM", 125, 125)]
    [InlineData("XDEL {q}:events 1-0 | LPUSH {q}:long MEDIUM", 125, 125)]
    [InlineData("RPOPLPUSH {q}:wait {q}:active | SET {q}:result MEDIUM | SET {q}:other MEDIUM", 125, 125)]
    public void A_write_is_refused_from_the_ceiling_of_its_row(string commands, int ofProducer, int ofWorker)
    {
        foreach ((bool hasPopped, int percent) in new[] { (false, ofProducer), (true, ofWorker) })
        {
            using var own = new BacklogTests();
            own.keys.Credit = new WorkerCredit { HasPopped = hasPopped, OverdraftBytes = int.MaxValue };
            Assert.Equal((hasPopped, CommandEnd.NoSpace), (hasPopped, own.Run(commands, percent)));
            Assert.Equal((hasPopped, CommandEnd.Done), (hasPopped, own.Run(commands, percent - 1)));
        }
    }

    [Theory]
    [InlineData("RPOP {q}:wait")]
    [InlineData("SET session:1 small")]
    [InlineData("RPOPLPUSH {q}:long {q}:active | SET {q}:lock token PX 30000")]
    [InlineData("XREADGROUP GROUP workers one STREAMS {q}:stream >")]
    [InlineData("XREADGROUP GROUP workers one COUNT 1 STREAMS {q}:stream > | SET {q}:lock token")]
    [InlineData("XCLAIM {q}:stream workers one 0 1-0 FORCE | SET {q}:lock token")]
    [InlineData("XREADGROUP GROUP workers one STREAMS {q}:stream 0")]
    [InlineData("XAUTOCLAIM {q}:stream workers one 0 0")]
    [InlineData("XGROUP CREATECONSUMER {q}:stream workers one")]
    [InlineData("RPOPLPUSH {q}:long {q}:long")]
    public void A_move_and_a_write_that_does_not_grow_always_pass(string commands) =>
        Assert.Equal(CommandEnd.Done, Run(commands, percent: 300));

    [Theory]
    [InlineData("RPOPLPUSH {q}:wait {q}:wait | RPUSH {q}:long small")]
    [InlineData("XREADGROUP GROUP workers one STREAMS {q}:stream 0 | SET {q}:result small")]
    [InlineData("XAUTOCLAIM {q}:stream workers one 0 0 | XADD {q}:events * e polled")]
    [InlineData("XCLAIM {q}:stream workers one 0 1-0 | APPEND {q}:log small")]
    [InlineData("XGROUP CREATECONSUMER {q}:stream workers one | HSET {q}:meta seen 1")]
    public void A_move_that_takes_no_job_exempts_no_other_data(string commands) =>
        Assert.Equal(CommandEnd.NoSpace, Run(commands, percent: 125));

    [Theory]
    [InlineData("RPOP {q}:wait", true)]
    [InlineData("BRPOP {q}:empty 1", true)]
    [InlineData("BLMOVE {q}:empty {q}:active LEFT LEFT 1", true)]
    [InlineData("LREM {q}:active 1 d", true)]
    [InlineData("XREADGROUP GROUP workers one STREAMS {q}:stream >", true)]
    [InlineData("RPOP {q}:empty", false)]
    [InlineData("LTRIM {q}:wait 0 0", false)]
    [InlineData("DEL {q}:wait", false)]
    public void A_pop_counts_for_all_connections_of_its_client_for_a_while(string command, bool hasPopped)
    {
        long now = 0;
        var pops = new PoppingClients(() => now);
        (ulong worker, ulong producer) = (WorkerCredit.ClientOf("10.0.0.1", "shop"), WorkerCredit.ClientOf("10.0.0.2", "shop"));
        keys.Credit = new WorkerCredit(worker, pops);
        Run(command, percent: 10);
        Assert.Equal((hasPopped, false), (new WorkerCredit(worker, pops).HasPopped, new WorkerCredit(producer, pops).HasPopped));
        now += 20 * TimeSpan.MicrosecondsPerMinute;
        Assert.False(keys.Credit.HasPopped);
    }

    [Theory]
    [InlineData("LPUSH {q}:long small", CommandEnd.NoBacklogDisk, CommandEnd.NoSpace)]
    [InlineData("SET mutex token", CommandEnd.Done, CommandEnd.NoSpace)]
    [InlineData("RPOP {q}:wait | LPUSH {q}:long MEDIUM", CommandEnd.Done, CommandEnd.Done)]
    public void Workers_outlast_producers_on_a_short_disk_and_other_keys_on_a_full_one(
        string commands, CommandEnd onShortDisk, CommandEnd onFullDisk)
    {
        Assert.Equal(onShortDisk, Run(commands, percent: 100, LimitKind.Disk));
        keys.IsDiskLow = true;
        Assert.Equal(onFullDisk, Run(commands, percent: 100, LimitKind.Disk));
    }

    [Theory]
    [InlineData("RPOP {q}:long", CommandEnd.Done)]
    [InlineData("ZPOPMIN {q}:schedule", CommandEnd.Done)]
    [InlineData("XTRIM {q}:stream MAXLEN 190", CommandEnd.NoSpace)]
    [InlineData("LTRIM {q}:long 0 190", CommandEnd.NoSpace)]
    [InlineData("RPOP {q}:empty", CommandEnd.NoSpace)]
    public void A_connection_that_has_taken_a_job_may_put_it_back_once(string take, CommandEnd end)
    {
        keys.Credit = new WorkerCredit();
        Assert.Equal(CommandEnd.Done, Run(take, percent: 120));
        Assert.Equal(end, Run(Push, percent: 120));
        Assert.Equal(CommandEnd.NoSpace, Run($"{Push} MEDIUM MEDIUM", percent: 120));
    }

    [Fact]
    public void A_new_connection_may_add_a_little_above_its_ceiling()
    {
        Assert.Equal(CommandEnd.NoSpace, Run(Push, percent: 100));
        keys.Credit = new WorkerCredit();
        Assert.Equal(CommandEnd.NoSpace, Run(Push, percent: 101)); // logins need the rest
        Assert.Equal(CommandEnd.Done, Run(Push, percent: 100));
        keys.Credit = new WorkerCredit { HasPopped = true };
        Assert.Equal(CommandEnd.NoSpace, Run(Push, percent: 112));
        Assert.Equal(2, PushUntilRefused()); // a 64th of 4 % is 1,562 bytes
        Run(Push, percent: 99);
        Assert.Equal(2, PushUntilRefused());

        int PushUntilRefused() => Enumerable.Range(0, 100).TakeWhile(_ => Run(Push, percent: 108) == CommandEnd.Done).Count();
    }

    /// <summary>The producers of Sidekiq and Resque add the queue's name to a set before each push.</summary>
    [Theory]
    [InlineData(false, 100)]
    [InlineData(true, 108)]
    public void A_command_that_changes_nothing_does_not_renew_the_overdraft_at_a_quota(bool hasPopped, int percent)
    {
        const int QuotaBytes = 500_000;
        ClusterSettings quota = ApplicationTable.SettingOf([new ApplicationOptions(1, "shop") { MaxBytes = QuotaBytes }], version: 1)!;
        keys.Apply(new ShardSettings(quota, default).EncodeCommand());
        keys.Credit = new WorkerCredit { HasPopped = hasPopped };
        for (int i = 0; i < 1_500; i++)
        {
            RunAsShop("SADD"u8, "queues"u8, "default"u8);
            RunAsShop("LPUSH"u8, "queue"u8, new byte[500]);
        }

        Assert.InRange(keys.Store.ApplicationSizes()[1].Bytes * 100.0 / QuotaBytes, percent, percent + 0.5);

        void RunAsShop(ReadOnlySpan<byte> command, ReadOnlySpan<byte> name, ReadOnlySpan<byte> item) =>
            keys.Run(RespArgs.Of([command.ToArray(), Databases.KeyOf(Databases.Of(1, 0), name.ToArray()), item.ToArray()]));
    }

    [Theory]
    [InlineData(10, 2_300_000, CommandEnd.Done)]
    [InlineData(10, 2_700_000, CommandEnd.NoSpace)]
    [InlineData(99, 400_000, CommandEnd.NoSpace)]
    public void One_large_write_cannot_take_the_reserve(int percent, int bytes, CommandEnd end)
    {
        using var large = new TestKeys { MaxValueBytes = 4 << 20, Limit = LimitAt(percent) };
        Assert.Equal(end, large.Run(RandomLines.ArgsOf("SET", "k", new string('x', bytes))).End);
        Assert.Equal(end, large.Decide(Command.EncodeSet("other"u8, new byte[bytes])));
    }

    [Fact]
    public void The_commands_of_one_batch_count_together()
    {
        keys.Limit = LimitAt(80);
        RespArgs push = RandomLines.ArgsOf("RPUSH", "{q}:long", new string('j', 1_000));
        Assert.InRange(keys.RunInOneEntry(Enumerable.Repeat((push, false), 1_000)).Count, 450, 500);
    }

    [Theory]
    [InlineData(true, "LPUSH OLD small")]
    [InlineData(false, "LPUSH OLD small")]
    [InlineData(true, "SET OLD small")]
    [InlineData(false, "SET OLD small")]
    public void A_producer_that_replaces_a_flushed_or_expired_queue_is_no_worker(bool isFlushed, string command)
    {
        command = command.Replace("OLD", HideQueue(isFlushed), StringComparison.Ordinal);
        keys.Credit = new WorkerCredit();
        keys.IsDiskLow = true; // the write frees memory, so it passes
        Assert.Equal(CommandEnd.Done, Run(command, percent: 130));
        Assert.Equal(0, keys.Credit.TakenBytes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_plain_write_over_a_flushed_or_expired_queue_is_no_worker(bool isFlushed)
    {
        byte[] write = Command.EncodeSet(System.Text.Encoding.ASCII.GetBytes(HideQueue(isFlushed)), "v"u8);
        keys.Limit = LimitAt(130);
        WriteCost cost = new PlainCost(keys.Store).Of(write, keys.WriteLimits);
        Assert.Equal((false, CommandEnd.Done), (cost.IsPaid, keys.WriteLimits.Decide(cost, null)));
    }

    [Fact]
    public void A_credit_gets_only_the_bytes_of_jobs_that_a_command_could_see()
    {
        HideQueue(isFlushed: false);
        keys.Credit = new WorkerCredit();
        Assert.Equal(CommandEnd.Done, Run("RPOP {q}:wait | SET {q}:old small", percent: 90));
        Assert.InRange(keys.Credit.TakenBytes, 0, 100);
    }

    [Theory]
    [InlineData(110, CommandEnd.Done)]
    [InlineData(120, CommandEnd.NoSpace)]
    public void Late_in_the_reserve_a_plain_write_counts_on_no_old_value_that_a_pending_entry_may_rename(int percent, CommandEnd end)
    {
        keys.Ask("SET", "current", new string('o', 1_000));
        keys.Limit = LimitAt(percent);
        byte[] write = Command.EncodeSet("current"u8, new byte[1_000]);

        Assert.Equal(end, keys.WriteLimits.Decide(new PlainCost(keys.Store).Of(write, keys.WriteLimits, isLogApplied: false), null));
    }

    [Fact]
    public void A_nearly_full_disk_takes_no_smaller_value_whose_condition_may_fail()
    {
        keys.Ask("SET", "k", new string('o', 1_000));
        keys.IsDiskLow = true;
        var draft = new CommandDraft(CommandKind.Set, 1, 900, new WriteOptions { Condition = new Condition { MustNotExist = true } });
        "k"u8.CopyTo(draft.Key);
        draft.Seal();

        Assert.Equal(CommandEnd.NoSpace, keys.Decide(draft.Bytes));
    }

    [Fact]
    public void A_plain_write_gets_the_same_answer_as_in_a_transaction()
    {
        (bool IsDiskLow, int Percent)[] states = [(false, 130), (true, 10), (false, 101), (false, 106)];
        string[] names = ["mutex", "session:1"];
        int[] lengths = [10, 1_000, 1_001, 20_000];
        foreach (var (state, key, old, length) in
            from state in states
            from key in names
            from old in lengths
            from length in lengths
            select (state, key, old, length))
        {
            (keys.IsDiskLow, keys.Limit) = (false, null);
            keys.Ask("SET", key, new string('o', old));
            (keys.IsDiskLow, keys.Limit) = (state.IsDiskLow, LimitAt(state.Percent));
            CommandEnd plain = keys.Decide(Command.EncodeSet(System.Text.Encoding.ASCII.GetBytes(key), new byte[length]));
            CommandEnd rehearsed = keys.Run(RandomLines.ArgsOf(["SET", key, new string('n', length)])).End;
            Assert.Equal((state, key, old, length, rehearsed), (state, key, old, length, plain));
        }
    }

    [Theory]
    [InlineData("SET NAME MEDIUM")]
    [InlineData("SET cart:NAME:7 MEDIUM")]
    [InlineData("HSET user:NAME data MEDIUM")]
    public void Keys_without_a_common_name_are_one_group(string command)
    {
        int passed = Enumerable.Range(0, 1_000)
            .TakeWhile(i => Run(command.Replace("NAME", NameOf(i), StringComparison.Ordinal), percent: 105) == CommandEnd.Done).Count();
        Assert.InRange(passed, 100, 125); // a quarter of 20 %

        static string NameOf(int number) => string.Concat($"{number}".Select(static digit => (char)(digit - '0' + 'k')));
    }

    [Fact]
    public void A_group_is_small_again_once_its_keys_have_expired()
    {
        for (int i = 1; i <= 200; i++) keys.Ask($"PEXPIRE session:{i} 5");
        Assert.Equal(CommandEnd.NoSpace, Run("SET session:900 small", percent: 110));
        for (int i = 0; i < 10; i++) keys.Pass(10, 10);
        Assert.Equal(CommandEnd.Done, Run("SET session:900 small", percent: 110));
    }

    [Fact]
    public void The_sample_finds_each_group_behind_one_hash_tag()
    {
        using var tagged = new TestKeys();
        foreach ((string prefix, int count, int bytes) in new[] { ("a", 3_000, 10), ("m", 3_000, 600), ("z", 3_000, 150) })
        {
            string value = new('v', bytes);
            tagged.Run([.. Enumerable.Range(0, count).Select(i => RandomLines.ArgsOf("SET", $"{{app1}}:{prefix}:{i}", value))]);
        }

        tagged.Store.Groups.Want(GroupCensus.AllKeys);
        tagged.Store.Groups.Sample();
        (KeyGroup Group, double Share)[] largest = [.. tagged.Store.Groups.FindLargest()!.Take(3)];
        Assert.Equal(["{app1}:m:", "{app1}:z:", "{app1}:a:"], largest.Select(static one => one.Group.Name));
        Assert.InRange(largest[0].Share, 0.6, 0.85);
    }

    [Theory]
    [InlineData("rq:job:5b1c9e0a-77aa-4c3e-9d21-0c8f1e2d3b4a", "rq:job:")]
    [InlineData("celery-task-meta-abcdefab-77aa-4c3e-9d21-0c8f1e2d3b4a", "celery-task-meta-")]
    [InlineData("{hangfire}:job:17:state", "{hangfire}:job:")]
    [InlineData("bull:{queue1}:17", "bull:{queue1}:")]
    [InlineData("cart:{1234}:items", "cart:{")]
    [InlineData("sess:Ab-cD_eFgHiJkLmNoPqRsTuVwXyZabcd", "sess:")]
    [InlineData("rq:queue:default", "")]
    [InlineData("17:name", "")]
    public void A_group_ends_before_the_first_id(string name, string prefix) =>
        Assert.Equal(prefix, name[..Store.Scans.KeyPrefixes.GroupLengthIn(System.Text.Encoding.ASCII.GetBytes(name))]);

    [Theory]
    [InlineData("volatile-lru")]
    [InlineData("bull:,Volatile_LRU")]
    [InlineData("*")]
    [InlineData("[bull:,queue:]")]
    [InlineData("“bull:”")]
    [InlineData("85%")]
    [InlineData("flase")]
    [InlineData("Disable")]
    [InlineData("of")]
    [InlineData("N")]
    public void A_policy_a_stray_sign_or_a_mistyped_no_is_no_list_of_queues(string list)
    {
        Assert.Null(CacheKeys.ParseOverflow(list, out string? error));
        Assert.StartsWith("use yes or no", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("10gb")]
    [InlineData(" 512 MiB")]
    public void A_size_is_no_list_of_queues(string list)
    {
        Assert.Null(CacheKeys.ParseOverflow(list, out string? error));
        Assert.Equal("to limit the data, use --max-data", error);
    }

    [Theory]
    [InlineData("celery")]
    [InlineData("default")]
    [InlineData("flase*")]
    public void The_name_of_one_queue_is_still_a_list(string list) => Assert.NotNull(CacheKeys.ParseOverflow(list, out _));

    [Theory]
    [InlineData("bull:", "bull:mail", true)]
    [InlineData("db0", "bull:", true)]
    [InlineData("volatile-lru", "db2/queue:", true)]
    [InlineData("cache:", "bull:", false)]
    [InlineData("db0", "db2", false)]
    public void Lists_overlap_if_a_key_can_be_in_both(string evict, string overflow, bool overlap) =>
        Assert.Equal(overlap, CacheKeys.ParseTyped(evict, out _)!.Overlaps(CacheKeys.ParseOverflow(overflow, out _)!));

    private static Limit LimitAt(int percent, LimitKind kind = LimitKind.Data) =>
        new(kind, LimitBytes / 100 * percent, LimitBytes, LimitBytes / 4);

    /// <summary>Returns the key of a long queue that is flushed or has expired, and still is in the store.</summary>
    private string HideQueue(bool isFlushed)
    {
        string key = isFlushed ? "\0gache/1/{q}:old" : "{q}:old";
        for (int i = 0; i < 200; i++) keys.Ask("RPUSH", key, new string('j', 1_000));
        if (isFlushed)
        {
            var flush = new Rehearsal(keys.Store, 64 << 10) { IsLong = true, FlushedAtOnce = 1 };
            flush.Begin(keys.Now);
            flush.BeginCommand(0, null);
            Assert.Equal(FlushEnd.Deferred, flush.Flush(new DatabaseFlush(1, 1, SlotSet.All), out _, out _));
            flush.EndCommand(out _);
            keys.Apply(Assert.Single(flush.End()));
        }
        else
        {
            // An entry deletes only a slice of the expired keys, and these come first.
            for (int i = 0; i < 2_000; i++) keys.Ask("SET", $"{{q}}{i}", "v", "PX", "5");
            keys.Ask("PEXPIRE", key, "6");
            keys.Pass(10, 10);
        }

        Assert.InRange(keys.Store.RecordCountOf(Slot.Of("q"u8)), 10, int.MaxValue);
        return key;
    }

    private CommandEnd Run(string commands, int percent, LimitKind kind = LimitKind.Data)
    {
        keys.Limit = LimitAt(percent, kind);
        string[] lines = commands.Replace("MEDIUM", new string('j', 1_000), StringComparison.Ordinal).Split(" | ");
        return keys.Run([.. lines.Select(static line => RandomLines.ArgsOf(line.Split(' ')))]).End;
    }
}
