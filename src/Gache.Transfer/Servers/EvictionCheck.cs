using System.Globalization;
using Gache.Store.Eviction;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Checks that a server has not evicted the keys of a copy. See DESIGN.md, "A target that evicts".</summary>
internal sealed class EvictionCheck
{
    /// <summary>The bound of the sample. Each key counts with its name and <see cref="BytesPerKey"/>.</summary>
    private const long MaxSampleBytes = 8 << 20;
    private const int BytesPerKey = 64;
    private const int KeysPerBatch = 1_000;

    /// <summary>gache evicts behind the writes, so the last ones take effect a moment later.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(250);

    /// <summary>The server's clock may be ahead by this much, so a key may have expired there already.</summary>
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(5);

    private readonly RespSession target;
    private readonly TimeProvider clock;
    private readonly long? evictedBefore;
    private readonly List<(int Database, byte[] Name, long? ExpiresAt, long Number)> sample = [];
    private long sampleBytes;
    private long noted;
    private long stride = 1; // the sample has the keys whose number is a multiple of this

    private EvictionCheck(RespSession target, TimeProvider clock)
    {
        (this.target, this.clock) = (target, clock);
        evictedBefore = CountEvicted();
    }

    /// <summary>Begins the check, before the first write. Returns null if the server says that it never evicts.</summary>
    public static EvictionCheck? Begin(RespSession target, TimeProvider clock)
    {
        RespValue policy = target.Run(new RespCommand(null, "CONFIG", "GET", "maxmemory-policy"));
        return policy["maxmemory-policy"].Text == CacheKeys.NoPolicy ? null : new EvictionCheck(target, clock);
    }

    /// <summary>Records a key that the server must have at the end.</summary>
    public void Note(SourceKey key)
    {
        long number = noted++;
        if (number % stride != 0) return;
        sample.Add((key.Database, key.Name, key.ExpiresAt, number));
        sampleBytes += key.Name.Length + BytesPerKey;
        if (sampleBytes <= MaxSampleBytes) return;
        stride *= 2;
        sample.RemoveAll(one => one.Number % stride != 0);
        sampleBytes = sample.Sum(static one => (long)one.Name.Length + BytesPerKey);
    }

    /// <summary>Looks for the keys, after the last write.</summary>
    /// <param name="report">Gets the doubt.</param>
    /// <exception cref="TransferException">The server has evicted some.</exception>
    public void Finish(TransferReport report)
    {
        if (sample.Count == 0) return;
        Task.Delay(SettleTime, clock).Wait();
        if (evictedBefore is not null && CountEvicted() == evictedBefore) return; // a missing key was then deleted by a client
        long lost = CountLost();
        if (lost == 0) return;
        string share = stride == 1 ? $"{lost} of the {noted} keys" : $"{lost} of {sample.Count} sampled keys";
        string advice = target.Application is { } application
                ? $"Raise the quota with gache app set {application} --memory SIZE, or --max-memory"
            : target.IsGache ? "Raise --max-memory"
            : "Raise its maxmemory";
        report.Doubt($"{target.Name} has already evicted {share}, because its memory is too small. {advice}, and run the command again");
    }

    /// <summary>Returns the number of keys that the server has evicted since its start; null if it does not tell.</summary>
    private long? CountEvicted()
    {
        if (target.IsGache)
        {
            string line = target.Run(new RespCommand(null, "INFO", "gache_evictions")).Text;
            return long.TryParse(line.Split(':')[^1], CultureInfo.InvariantCulture, out long count) ? count : null;
        }

        long?[] counts = [.. target.FindShards().Select(slot => new ShardStatus(target, slot).Number("evicted_keys"))];
        return counts.Contains(null) ? null : counts.Sum();
    }

    private long CountLost()
    {
        long lost = 0;
        foreach (var batch in sample.OrderBy(static one => one.Database).Chunk(KeysPerBatch))
        {
            RespCommand[] questions = [.. batch.Select(static one => RespCommand.On(one.Database, "EXISTS", one.Name))];
            target.Run(questions);
            long soon = (clock.GetUtcNow() + ClockTolerance).ToUnixTimeMilliseconds();
            lost += batch.Where((one, i) => questions[i].Reply.Number == 0 && (one.ExpiresAt ?? long.MaxValue) > soon).Count();
        }

        return lost;
    }
}
