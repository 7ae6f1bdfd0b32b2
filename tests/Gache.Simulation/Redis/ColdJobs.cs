using System.Globalization;
using System.Text;
using Gache.Store.Blocks;
using Gache.Store.Eviction;
using Gache.Store.Slots;

namespace Gache.Simulation.Redis;

/// <summary>Keeps a backlog of jobs and many sessions, which leave memory. Each read must return what was written (P21).</summary>
internal sealed class ColdJobs(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    /// <summary>The tag of the queue. Its slot moves, too.</summary>
    public const string Tag = "{cold}";

    private const string Queue = $"{Tag}wait";
    private const string Pushes = $"{Tag}pushes";
    private const int MaxBacklog = 80;
    private const int JobKeys = 12;
    private const int Sessions = 96;
    private const int HotSessions = 6;
    private const int NoJob = 0;

    private readonly Dictionary<string, JobKey> keys = [];

    // The position of a job is the number of its push. Each transaction on the queue reads that counter, so its reply names a position.
    private readonly Dictionary<long, int> jobAtPosition = [];
    private readonly HashSet<int> jobsWithoutPosition = []; // their push has not been answered, or its outcome is unknown
    private int lastJob;

    /// <summary>The list of <c>--overflow</c>. Only shards below feature level 11 go by it.</summary>
    public static CacheKeys Keys { get; } = CacheKeys.ParseOverflow("db0", out _)!;

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        await UseSessionsAsync(connection).ConfigureAwait(false);
        if (random.Chance(0.4)) return;
        int number = random.Next(JobKeys);
        (string text, string hash) = ($"{Tag}text:{number}", $"{Tag}hash:{number}");
        string field = $"{hash} {(number % 2 == 0 && random.Chance(0.5) ? "result" : "data")}";
        bool isLong = await PushAsync(connection).ConfigureAwait(false) > MaxBacklog;
        await (random.Next(4) switch
        {
            0 => WriteAsync(connection, NewWrite(text, $"SET {text}", JobSize.Large)),
            1 => WriteAsync(connection, NewWrite(field, $"HSET {field}", JobSize.Large)),
            2 => CountAttemptAsync(connection, hash),
            _ => CopyAsync(connection, text, $"{Tag}text:{random.Next(JobKeys) + JobKeys}"),
        }).ConfigureAwait(false);

        for (int pops = isLong ? 4 : 0; pops > 0; pops--) await ReadQueueAsync(connection, index: null).ConfigureAwait(false);
        string anyText = $"{Tag}text:{random.Next(2 * JobKeys)}";
        await (random.Next(3) switch
        {
            0 => ReadQueueAsync(connection, random.Next(MaxBacklog)),
            1 => ReadAsync(connection, (anyText, $"GET {anyText}")),
            _ => ReadAsync(connection, (field, $"HGET {field}")),
        }).ConfigureAwait(false);
    }

    /// <summary>Returns a job that repeats its number. The number also gives its size.</summary>
    private static string Job(int number) => string.Concat(Enumerable.Repeat(
        FormattableString.Invariant($"{number:D7}."),
        (JobSize)(number % 3) switch { JobSize.Large => 260 + (number * 37 % 115), JobSize.Fixed => 24, _ => 1 + (number * 37 % 61) }));

    private int NewJob(JobSize size) => (3 * ++lastJob) + (int)size;

    /// <summary>Writes and reads a few sessions. The hot ones are spread over the leaves, so these become partial.</summary>
    private async Task UseSessionsAsync(RedisSocket connection)
    {
        await WriteAsync(connection, [.. Pick().Select(NewSessionWrite)]).ConfigureAwait(false);
        await ReadAsync(connection, [.. Pick().Select(static key => (key, $"GET {key}"))]).ConfigureAwait(false);

        IEnumerable<string> Pick() => Enumerable.Range(0, random.Next(1, 6))
            .Select(_ => random.Chance(0.6) ? random.Next(HotSessions) * (Sessions / HotSessions) : random.Next(Sessions))
            .Distinct().Select(static number => $"{Tag}session:{number:D2}");
    }

    private Write NewSessionWrite(string key) => random.Next(12) switch
    {
        0 => new(key, $"DEL {key}", NoJob),
        1 => NewWrite(key, $"SET {key}", JobSize.Fixed, $" PX {random.Next(50, 5_000)}") with { MayExpire = true },
        2 or 3 => NewWrite(key, $"SET {key}", JobSize.Varying),
        _ => NewWrite(key, $"SET {key}", JobSize.Fixed),
    };

    private Write NewWrite(string key, string command, JobSize size, string options = "")
    {
        int job = NewJob(size);
        return new Write(key, $"{command} {Job(job)}{options}", job);
    }

    /// <summary>Pushes three new jobs. Returns the length of the queue, or 0 if it is unknown.</summary>
    private async Task<long> PushAsync(RedisSocket connection)
    {
        int[] jobs = [NewJob(random.Chance(0.5) ? JobSize.Large : JobSize.Fixed), NewJob(JobSize.Varying), NewJob(JobSize.Varying)];
        jobsWithoutPosition.UnionWith(jobs);
        string push = $"LPUSH {Queue} {string.Join(' ', jobs.Select(Job))}";
        RedisReply[] replies = await connection.ExecAsync($"INCRBY {Pushes} {jobs.Length}", push).ConfigureAwait(false);
        if (replies[0].IsRefused) jobsWithoutPosition.ExceptWith(jobs);
        if (!Array.TrueForAll(replies, HasResult)) return 0;
        for (int i = 0; i < jobs.Length; i++) CheckPosition(replies[0].Number - jobs.Length + 1 + i, jobs[i]);
        return replies[1].Number;
    }

    /// <summary>Reads the job at an index of the queue. Without an index, it pops the oldest job.</summary>
    private async Task ReadQueueAsync(RedisSocket connection, int? index)
    {
        string command = index is null ? $"RPOP {Queue}" : $"LINDEX {Queue} {index}";
        RedisReply[] replies = await connection.ExecAsync($"GET {Pushes}", $"LLEN {Queue}", command).ConfigureAwait(false);
        if (!Array.TrueForAll(replies, HasResult)) return;
        (long pushes, long length, int job) = (replies[0].Number, replies[1].Number, JobOf(replies[2]));
        if (length > (index ?? 0)) CheckPosition(pushes - (index ?? (length - 1)), job);
        else if (job != NoJob) FailWithWrongJob($"{command} returns job {job} from a queue of {length}");
    }

    private void CheckPosition(long position, int job)
    {
        if (jobsWithoutPosition.Remove(job)) jobAtPosition.TryAdd(position, job);
        if (!jobAtPosition.TryGetValue(position, out int known) || known != job)
            FailWithWrongJob($"position {position} of the queue has job {job}, but {known} belongs there");
    }

    private async Task WriteAsync(RedisSocket connection, params Write[] pipeline)
    {
        JobWrite[] begun = Array.ConvertAll(pipeline, one => KeyOf(one.Key).Begin(redis.NextPlace(), (_, read) => one.MayStore(read)));
        foreach (Write write in pipeline) CountPlaceOf(write.Key);
        RedisReply[] replies = await connection.SendAsync([.. pipeline.Select(static one => one.Command)]).ConfigureAwait(false);
        for (int i = 0; i < pipeline.Length; i++)
        {
            if (HasResult(replies[i])) begun[i].Answered = replies[i].Places.Answered;
            else if (replies[i].IsRefused) KeyOf(pipeline[i].Key).Forget(begun[i]);
        }
    }

    private async Task CountAttemptAsync(RedisSocket connection, string hash) =>
        HasResult((await connection.SendAsync($"HINCRBY {hash} attempts 1").ConfigureAwait(false))[0]);

    private async Task CopyAsync(RedisSocket connection, string source, string target)
    {
        JobWrite write = KeyOf(target).Begin(redis.NextPlace(), (copy, read) =>
            read != NoJob && KeyOf(source).MayHave(read, copy.Sent, copy.Answered));
        RedisReply reply = (await connection.SendAsync($"COPY {source} {target} REPLACE").ConfigureAwait(false))[0];
        bool hasResult = HasResult(reply);
        if (hasResult && reply.Number == 1) write.Answered = reply.Places.Answered;
        else if (hasResult || reply.IsRefused) KeyOf(target).Forget(write);
    }

    private async Task ReadAsync(RedisSocket connection, params (string Key, string Command)[] pipeline)
    {
        foreach ((string key, _) in pipeline) CountPlaceOf(key);
        RedisReply[] replies = await connection.SendAsync([.. pipeline.Select(static one => one.Command)]).ConfigureAwait(false);
        foreach (((string key, string command), RedisReply reply) in pipeline.Zip(replies))
        {
            if (!HasResult(reply)) continue;
            int job = JobOf(reply);
            if (!KeyOf(key).MayHave(job, reply.Places.Sent, reply.Places.Answered)) FailWithWrongJob($"{command} returns job {job}");
        }
    }

    /// <summary>Counts where the leader has a key. This reads nothing from its disk.</summary>
    private void CountPlaceOf(string name)
    {
        byte[] key = Encoding.ASCII.GetBytes(name.Split(' ')[0]);
        int slot = Slot.Of(key);
        foreach (var run in redis.World.Shards.Select(static shard => shard.Leader?.Run))
        {
            if (run is not { Replica.IsLoading: false, Store: { Pager.Failure: null } store } || store.KeyCountOf(slot) == 0) continue;
            int at = store.Table.Blocks.FindResident(slot, key, out Block leaf);
            if (leaf.IsNone) redis.Count(RedisCounts.ColdLeaves);
            if (at >= 0 && leaf.IsPartial) redis.Count(RedisCounts.PartialLeaves);
            if (at >= 0 && leaf[at].IsCold) redis.Count(RedisCounts.ColdValues);
        }
    }

    /// <summary>Returns true for a reply that is no error. Fails the world for an error that no fault explains.</summary>
    private bool HasResult(RedisReply reply)
    {
        if (reply.IsError && reply.IsExecuted) redis.World.Fail(new("a command on a job fails", reply.ToString()));
        return !reply.IsError;
    }

    /// <summary>Returns the number of the job in a reply, after it has checked the job's bytes.</summary>
    private int JobOf(RedisReply reply)
    {
        if (reply.IsNull) return NoJob;
        bool isJob = int.TryParse(reply.Text.AsSpan(0, Math.Min(7, reply.Text.Length)), CultureInfo.InvariantCulture, out int number);
        if (!isJob || reply.Text != Job(number)) redis.World.Fail(new("a job is read with other bytes", reply.ToString()));
        if (redis.World.Shards.Exists(static shard => shard.Leader?.Run?.Store?.Pager.IsInUse is true)) redis.Count(RedisCounts.ColdJobs);
        return number;
    }

    private void FailWithWrongJob(string detail) => redis.World.Fail(new("a read returns a wrong job", detail));

    private JobKey KeyOf(string name) => keys.TryGetValue(name, out JobKey? key) ? key : keys[name] = new JobKey();

    private enum JobSize
    {
        /// <summary>2 to 3 kB, outside its leaf. A hash with one such job is packed, and one with two has items.</summary>
        Large,

        /// <summary>It replaces its like in place, also in a partial leaf.</summary>
        Fixed,

        /// <summary>Up to 500 bytes.</summary>
        Varying,
    }

    private sealed record Write(string Key, string Command, int Job, bool MayExpire = false)
    {
        public bool MayStore(int job) => job == Job || (job == NoJob && MayExpire);
    }

    /// <summary>The writes to a key that may have an effect. Times are those of <see cref="RedisReply.Places"/>.</summary>
    private sealed class JobKey
    {
        private readonly List<JobWrite> writes = [];

        public JobWrite Begin(long sent, Func<JobWrite, int, bool> mayStore)
        {
            writes.Add(new JobWrite(sent, mayStore));
            return writes[^1];
        }

        public void Forget(JobWrite write) => writes.Remove(write);

        /// <summary>Returns true if a command between two times may find this job, because no acknowledged write has replaced it.</summary>
        public bool MayHave(int job, long sent, long answered)
        {
            JobWrite? newest = writes.FindLast(write => write.Answered < sent);
            if (job == NoJob && newest is null) return true;
            return writes.Exists(write => write.Sent < answered && write.Answered > (newest?.Sent ?? 0) && write.MayStore(job));
        }
    }

    private sealed class JobWrite(long sent, Func<JobWrite, int, bool> mayStore)
    {
        public long Sent => sent;

        /// <summary>The time of the acknowledgement; the greatest value without one.</summary>
        public long Answered { get; set; } = long.MaxValue;

        public bool MayStore(int job) => mayStore(this, job);
    }
}
