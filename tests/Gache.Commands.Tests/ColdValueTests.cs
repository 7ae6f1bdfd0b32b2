using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Eviction;
using Gache.Store.Moves;
using Gache.Store.Overflow;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Commands and copies of the state meet values that are only on disk.</summary>
public sealed class ColdValueTests : IDisposable
{
    private readonly TestKeys keys = new();
    private readonly MemorySpool disk = new();

    public ColdValueTests()
    {
        keys.Store.FollowOverflowOption(CacheKeys.ParseOverflow("{q}", out _), isAlone: true);
        keys.Store.Cold.SpillTo(disk, memoryBytes: 0);
    }

    [Theory]
    [InlineData("EXISTS {q}text {q}list {q}small")]
    [InlineData("TTL {q}text")]
    [InlineData("TYPE {q}text")]
    [InlineData("TYPE {q}small")]
    [InlineData("STRLEN {q}text")]
    [InlineData("EXPIRE {q}text 100")]
    [InlineData("SET {q}text other")]
    [InlineData("DEL {q}text {q}list {q}hash {q}stream {q}small")]
    [InlineData("MEMORY USAGE {q}text")]
    [InlineData("LPUSH {q}list x")]
    [InlineData("RPUSH {q}list x")]
    [InlineData("LLEN {q}list")]
    [InlineData("LTRIM {q}list 1 1")]
    [InlineData("HSET {q}hash attempts 1")]
    [InlineData("HLEN {q}hash")]
    [InlineData("HEXISTS {q}hash data")]
    [InlineData("HKEYS {q}hash")]
    [InlineData("HSCAN {q}hash 0 MATCH d* NOVALUES")]
    [InlineData("HSCAN {q}hash 0 MATCH other*")]
    [InlineData("HRANDFIELD {q}hash")]
    [InlineData("HRANDFIELD {q}hash -5")]
    [InlineData("HSTRLEN {q}hash data")]
    [InlineData("HSET {q}hash data other")]
    [InlineData("HEXPIRE {q}hash 100 FIELDS 1 data")]
    [InlineData("HTTL {q}hash FIELDS 1 data")]
    [InlineData("HDEL {q}hash data")]
    [InlineData("LREM {q}list 0 x")]
    [InlineData("LPOS {q}list x")]
    [InlineData("XADD {q}stream MAXLEN 2 * job x")]
    [InlineData("XTRIM {q}stream MAXLEN ~ 1")]
    [InlineData("XLEN {q}stream")]
    [InlineData("EVAL return#redis.call('SCAN',0)[2] 0")]
    public void A_command_that_needs_no_bytes_reads_none(string command)
    {
        Fill();
        Assert.DoesNotMatch("^-", keys.Ask(command));
        Assert.Equal(0, disk.Reads);
    }

    [Theory]
    [InlineData(true)] // its numbers have eight bytes
    [InlineData(false)]
    public void Fields_on_disk_keep_their_order_and_lengths_and_only_a_long_name_is_read(bool isOld)
    {
        using var hash = new TestKeys();
        hash.Store.Cold.SpillTo(disk, memoryBytes: 0);
        string longName = new('n', 300);
        List<string> fields = [.. Enumerable.Range(0, 200).Select(static number => $"f{number}")];
        if (isOld) OldData.Load(hash, "jobs");
        else fields.ForEach(field => hash.Ask($"HSET jobs {field} {Job(1)}"));
        hash.Ask($"HSET jobs f7 {Job(2)}x");
        hash.Ask("HDEL jobs f3");
        fields.Remove("f3");
        hash.Play($"HKEYS jobs => *199 {string.Join(' ', fields)} | HSTRLEN jobs f7 => :5001 | HSTRLEN jobs f199 => :5000");
        Assert.Equal(0, disk.Reads);

        hash.Ask($"HSET jobs {longName} {Job(3)}");
        hash.Play($"HKEYS jobs => *200 {string.Join(' ', fields)} {longName} | HSTRLEN jobs {longName} => :5000");
        Assert.Equal(1, disk.Reads);
    }

    [Theory]
    [InlineData("RPUSH {q}jobs JOB", "LTRIM {q}jobs 0 9", "LLEN")]
    [InlineData("XADD {q}jobs * job JOB", "XTRIM {q}jobs MAXLEN 10", "XLEN")]
    [InlineData("ZADD {q}jobs 1 JOB", "ZREMRANGEBYRANK {q}jobs 10 -1", "ZCARD")]
    public void A_trim_that_leaves_few_jobs_reads_none_of_them(string push, string trim, string count)
    {
        for (int job = 0; job < 1_100; job++) keys.Ask(push.Replace("JOB", Job(job), StringComparison.Ordinal));
        (disk.Reads, keys.IsLong) = (0, true);
        keys.Ask(trim);
        Assert.Equal((":10", 0), (keys.Ask($"{count} {{q}}jobs"), disk.Reads));
    }

    [Theory]
    [InlineData("RPUSH {q}jobs JOB")]
    [InlineData("HSET {q}jobs JOB JOB")]
    public void A_collection_that_is_too_large_for_an_HTTP_answer_is_not_read(string push)
    {
        for (int job = 0; job < 20; job++) keys.Ask(push.Replace("JOB", Job(job), StringComparison.Ordinal));
        disk.Reads = 0;
        Assert.Null(Pack(maxBytes: 90_000));
        Assert.Equal(0, disk.Reads);

        byte[] whole = Pack(maxBytes: 1 << 20)!;
        Assert.Equal(whole, Pack(whole.Length));

        byte[]? Pack(int maxBytes)
        {
            Assert.True(keys.Store.TryGet("{q}jobs"u8, out ValueRef head));
            return keys.Store.Pack(Slot.Of("{q}"u8), head, maxBytes);
        }
    }

    [Fact]
    public void Commands_read_the_bytes_that_were_written()
    {
        Fill();
        keys.Play($"GET {{q}}text => {Job(0)} | RPOP {{q}}list => {Job(1)} | HGET {{q}}hash data => {Job(4)}");
        keys.Play($"HGET {{q}}small data => {Job(8)[..3_000]} | APPEND {{q}}text x => :{Job(0).Length + 1} | GET {{q}}text => {Job(0)}x");
        keys.Play($"LREM {{q}}list 0 {Job(3)} => :1 | LRANGE {{q}}list 0 -1 => *1 {Job(2)}");
        Assert.Contains(Job(6), keys.Ask("XRANGE {q}stream - +"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("COPY {q}text {q}other")]
    [InlineData("COPY {q}list other")]
    [InlineData("RENAME {q}list other{q}")]
    [InlineData("HSET {q}small attempts 1")]
    public void The_log_gets_a_large_value_of_a_listed_key_whole(string command)
    {
        Fill();
        keys.Ask(command);
        Assert.InRange(keys.LoggedBytes, 3_000, 100_000);
    }

    [Fact]
    public void A_worker_finds_most_jobs_of_a_queue_read_ahead()
    {
        for (int job = 0; job < 400; job++) keys.Ask($"HSET {{q}}{job} data {Job(job)}");
        Queue<Action> background = new();
        keys.Store.Cold.Background = background.Enqueue;
        keys.Store.Cold.MaxCachedBytes = 4 << 20;
        for (int job = 0; job < 400; job++)
        {
            keys.Play($"HGET {{q}}{job} data => {Job(job)} | DEL {{q}}{job} => :1");
            while (background.TryDequeue(out Action? work)) work();
        }

        Assert.Equal((2, 400), (keys.Store.Cold.BlockingReads, disk.Reads));
    }

    [Theory]
    [InlineData("HSET KEY data", "HGET KEY data")]
    [InlineData("SET KEY", "GET KEY")]
    public void A_queue_with_a_key_for_each_job_is_read_ahead_after_a_restart(string write, string read)
    {
        using var restarted = new TestKeys();
        restarted.Store.Clear();
        restarted.Store.FollowOverflowOption(CacheKeys.ParseOverflow("job:", out _), isAlone: true);
        restarted.Store.Cold.SpillTo(disk, memoryBytes: 0);
        for (int job = 0; job < 400; job++) keys.Ask($"{OfJob(write, job)} {Job(job)}");
        SnapshotCapture capture = keys.Store.BeginSnapshot();
        restarted.Store.BeginRestore(capture.Head);
        for (byte[] chunk = new byte[SnapshotCapture.ChunkBytes]; !capture.IsComplete;)
            restarted.Store.RestoreChunk(chunk.AsSpan(0, capture.Fill(chunk)));
        restarted.Store.FinishRestore(keys.Store.Checksum);

        ReadAheadAtOnce(restarted.Store);
        for (int job = 0; job < 400; job++) restarted.Play($"{OfJob(read, job)} => {Job(job)} | DEL job:{job} => :1");
        Assert.Equal((2, 400), (restarted.Store.Cold.BlockingReads, disk.Reads));

        static string OfJob(string command, int job) => command.Replace("KEY", $"job:{job}", StringComparison.Ordinal);
    }

    [Fact]
    public void Scattered_reads_load_nothing_else()
    {
        for (int job = 0; job < 1_000; job++) keys.Ask($"SET {{q}}{job} {Job(job)}");
        ReadAheadAtOnce(keys.Store);

        // The second pass reads values that the first one has marked.
        for (int first = 0; first < 2; first++)
            for (int job = first; job < 1_000; job += 20) keys.Play($"GET {{q}}{job} => {Job(job)}");

        Assert.Equal(100, disk.Reads);
    }

    [Fact]
    public void No_further_command_begins_after_much_was_read()
    {
        keys.Ask($"SET {{q}}text {new string('x', 1 << 20)}");
        var reads = new AppliedKeys(keys.Store);
        reads.Begin(keys.Now);
        for (; !reads.IsFull; keys.Store.TrimColdValues())
        {
            reads.BeginCommand(Slot.Of("{q}"u8), outdated: null);
            Assert.False(reads.Find("{q}text"u8.ToArray()).Value.IsEmpty);
        }

        Assert.Equal(4, disk.Reads);
    }

    [Fact]
    public void Snapshots_backups_and_moves_leave_the_reading_to_another_thread()
    {
        Fill();
        keys.Ask($"SET {{q}}long {new string('x', 700_000)}"); // it spans chunks
        using var restored = new KeyValueStore();
        SnapshotCapture capture = keys.Store.BeginSnapshot();
        restored.BeginRestore(capture.Head);
        for (byte[] chunk = new byte[SnapshotCapture.ChunkBytes]; !capture.IsComplete;)
        {
            (int before, int length) = (disk.Reads, capture.Fill(chunk, out ColdReads? cold));
            Assert.Equal(before, disk.Reads);
            SnapshotCapture.Complete(chunk.AsSpan(0, length), cold);
            restored.RestoreChunk(chunk.AsSpan(0, length));
        }

        restored.FinishRestore(keys.Store.Checksum);
        Assert.Equal(Backup(restored), Backup(keys.Store));

        using SlotExport plain = restored.BeginExport(Slot.Of("{q}"u8)), export = keys.Store.BeginExport(Slot.Of("{q}"u8));
        using var gaps = new ColdReads();
        (int reads, byte[] records) = (disk.Reads, export.Next(1 << 20, gaps));
        Assert.Equal(reads, disk.Reads);
        gaps.Fill(records);
        Assert.Equal(plain.Next(1 << 20), records);
    }

    [Fact]
    public void A_damaged_value_is_never_served_and_fails_a_snapshot()
    {
        Fill();
        disk.Bytes[disk.Bytes.Count / 4] ^= 1; // in an item of the list
        Assert.Throws<ColdValueException>(() => keys.Store.BeginSnapshot().Fill(new byte[SnapshotCapture.ChunkBytes]));
        Assert.Equal("{q}list"u8.ToArray(), keys.Store.KeyOf(keys.Store.Cold.Failure!));
        Assert.Throws<ColdValueException>(() => keys.Ask("LRANGE {q}list 0 -1"));
    }

    [Fact]
    public void A_value_that_has_failed_stops_a_backup_at_its_start_only_while_it_is_still_unreadable()
    {
        Fill();
        disk.Bytes[0] ^= 1;
        Assert.Throws<ColdValueException>(() => keys.Store.BeginSnapshot().Fill(new byte[SnapshotCapture.ChunkBytes]));
        Assert.NotNull(keys.Store.RetryFailedValue(SlotSet.All));
        Assert.Null(keys.Store.RetryFailedValue(SlotSet.Of(0, 0)));

        disk.Bytes[0] ^= 1;
        Assert.Null(keys.Store.RetryFailedValue(SlotSet.All));
        disk.Bytes[0] ^= 1;
        keys.Ask("DEL {q}text");
        Assert.Null(keys.Store.RetryFailedValue(SlotSet.All));
    }

    /// <inheritdoc/>
    public void Dispose() => keys.Dispose();

    private static string Job(int number) => string.Concat(Enumerable.Repeat($"<{number:D3}>", 1_000));

    private void ReadAheadAtOnce(KeyValueStore store)
    {
        (store.Cold.Background, store.Cold.MaxCachedBytes, disk.Reads) = (static work => work(), 4 << 20, 0);
        store.TrimColdValues();
    }

    private byte[] Backup(KeyValueStore store)
    {
        var backup = new BackupWriter(default, DateTimeOffset.UnixEpoch) { DefersColdValues = true };
        var copier = new SlotCopier(SlotSet.All, new ShardId(1), long.MaxValue);
        for (CopyState state = CopyState.More; state == CopyState.More; backup.ReadColdValues())
        {
            int before = disk.Reads;
            state = copier.CopyNext(store, now: 0, backup);
            Assert.Equal(before, disk.Reads);
        }

        return backup.Pending.ToArray();
    }

    private void Fill()
    {
        keys.Ask($"SET {{q}}text {Job(0)}");
        keys.Ask($"LPUSH {{q}}list {Job(1)} {Job(2)} {Job(3)}");
        keys.Ask($"HSET {{q}}hash data {Job(4)}");
        for (int job = 5; job < 8; job++) keys.Ask($"XADD {{q}}stream * job {Job(job)}");
        keys.Ask($"HSET {{q}}small data {Job(8)[..3_000]}");
        Assert.Equal(keys.Store.Cold.ListedBytes, keys.Store.Cold.Bytes);
        Assert.InRange(keys.Store.Cold.Bytes, 43_000, 45_000);
        disk.Reads = 0;
    }

    private sealed class MemorySpool : ValueSpool
    {
        public List<byte> Bytes { get; } = [];

        public int Reads { get; set; }

        public override string Path => "memory";

        public override long? TryAppend(ReadOnlySpan<byte> value)
        {
            Bytes.AddRange(value);
            return Bytes.Count - value.Length;
        }

        public override bool TryRead(long offset, Span<byte> into)
        {
            Reads++;
            CollectionsMarshal.AsSpan(Bytes).Slice((int)offset, into.Length).CopyTo(into);
            return true;
        }

        protected override void Close()
        {
        }
    }
}
