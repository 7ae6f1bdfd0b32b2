using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>P21: a command reads a large value from disk only if it needs its bytes.</summary>
public sealed class ColdValueTests : IDisposable
{
    private readonly TestKeys keys = new();
    private readonly CountingDisk disk = new();

    public ColdValueTests() => disk.Attach(keys.Store);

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
        disk.Attach(hash.Store);
        string longName = new('n', 300);
        List<string> fields = [.. Enumerable.Range(0, 200).Select(static number => $"f{number}")];
        if (isOld) OldData.Load(hash, "jobs");
        else fields.ForEach(field => hash.Ask($"HSET jobs {field} {Job(1)}"));
        hash.Ask($"HSET jobs f7 {Job(2)}x");
        hash.Ask("HDEL jobs f3");
        fields.Remove("f3");
        disk.Reads = 0;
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

    [Fact]
    public void Scattered_reads_load_nothing_else()
    {
        for (int job = 0; job < 1_000; job++) keys.Ask($"SET {{q}}{job} {Job(job)}");
        keys.Store.Pager.Background = static work => work();
        for (int job = 0; job < 1_000; job += 20) keys.Play($"GET {{q}}{job} => {Job(job)}");

        Assert.Equal(50, disk.Reads);
    }

    [Fact]
    public void No_further_command_begins_after_much_was_read()
    {
        keys.Ask($"SET {{q}}text {new string('x', (1 << 20) - 1)}");
        var reads = new AppliedKeys(keys.Store);
        reads.Begin(keys.Now);
        for (; !reads.IsFull; keys.Store.Trim(waits: true))
        {
            reads.BeginCommand(Slot.Of("{q}"u8), outdated: null);
            Assert.False(reads.Find("{q}text"u8.ToArray()).Value.IsEmpty);
        }

        Assert.Equal(4, disk.Reads);
    }

    /// <inheritdoc/>
    public void Dispose() => keys.Dispose();

    private static string Job(int number) => string.Concat(Enumerable.Repeat($"<{number:D3}>", 1_000));

    private void Fill()
    {
        keys.Ask($"SET {{q}}text {Job(0)}");
        keys.Ask($"LPUSH {{q}}list {Job(1)} {Job(2)} {Job(3)}");
        keys.Ask($"HSET {{q}}hash data {Job(4)}");
        for (int job = 5; job < 8; job++) keys.Ask($"XADD {{q}}stream * job {Job(job)}");
        keys.Ask($"HSET {{q}}small data {Job(8)[..3_000]}");
        Assert.InRange(keys.Store.ColdBytes, 43_000, 50_000);
        disk.Reads = 0;
    }

    /// <summary>Takes all data of a store, and counts the reads of large values.</summary>
    private sealed class CountingDisk : IScratchFolder
    {
        public int Reads { get; set; }

        public void Attach(KeyValueStore store) =>
            (store.Pager.Folder, store.Pager.BudgetBytes, store.Pager.Sizes) = (this, 0, new PagerSizes { LeastFileBytes = 1 << 20 });

        public IScratchFile TryCreate(long bytes) => new CountedFile(this, new byte[bytes]);
    }

    private sealed class CountedFile(CountingDisk disk, byte[] content) : IScratchFile
    {
        /// <summary>A leaf is read in multiples of this, and no value here has such a length.</summary>
        private const int UnitBytes = 512;

        public void Read(long offset, Span<byte> into)
        {
            if (into.Length % UnitBytes != 0) disk.Reads++;
            content.AsSpan((int)offset, into.Length).CopyTo(into);
        }

        public bool TryReadCached(long offset, Span<byte> into) => false;

        public void Write(long offset, ReadOnlySpan<byte> bytes) => bytes.CopyTo(content.AsSpan((int)offset));

        public void Dispose()
        {
        }
    }
}
