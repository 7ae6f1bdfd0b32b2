using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Gache.Commands;

namespace Gache.Redis.Metrics;

/// <summary>Counts commands, errors and bytes for INFO and the metrics page. Counting takes no lock.</summary>
/// <remarks>Each application has such counters, too. They are in pages, so that one with few commands takes little memory.</remarks>
internal sealed class RedisCounters
{
    /// <summary>The most kinds of errors that are told apart, because a script can make up new ones (P10). Others count as ERR.</summary>
    public const int MaxErrorCodes = 128;

    private const int CommandsOfPage = 8;
    private const int LongestErrorCode = 32;
    private const long BetweenSamplesMilliseconds = 500;

    private readonly CommandCounts[]?[] pages = new CommandCounts[(RedisCommands.All.Count / CommandsOfPage) + 1][];
    private readonly ConcurrentDictionary<string, long[]> errors = new(concurrencyLevel: 1, capacity: 1, StringComparer.Ordinal);
    private readonly Lock sampling = new();
    private (long AtMilliseconds, long Calls, long PerSecond) sample;
    private long bytesIn;
    private long bytesOut;
    private long refusedConnections;
    private long peakBytes;

    /// <summary>The bytes that clients have sent.</summary>
    public long BytesIn => Interlocked.Read(ref bytesIn);

    /// <summary>The bytes that clients were sent.</summary>
    public long BytesOut => Interlocked.Read(ref bytesOut);

    /// <summary>The connections that were refused, because the node had too many.</summary>
    public long RefusedConnections => Interlocked.Read(ref refusedConnections);

    /// <summary>The commands that were executed.</summary>
    public long Calls => RedisCommands.All.Sum(command => Of(command).Calls);

    /// <summary>The number of error replies by their first word.</summary>
    public IEnumerable<(string Code, long Count)> Errors =>
        errors.Select(static one => (one.Key, Interlocked.Read(ref one.Value[0]))).OrderBy(static one => one.Key, StringComparer.Ordinal);

    /// <summary>Counts a command that was answered.</summary>
    /// <param name="command">The command; null for one that gache does not have.</param>
    /// <param name="error">The error that was the reply; null if it was none.</param>
    /// <param name="microseconds">How long it took. A coarse clock gives 0 for most commands, but the sum is right.</param>
    /// <param name="isProbe">True if the client expects the error (<see cref="Probes"/>). INFO counts it like others, as in Redis.</param>
    public void Count(RedisCommand? command, RespError? error, long microseconds, bool isProbe = false)
    {
        uint at = (uint)(command?.Index ?? RedisCommands.All.Count); // the last is for unknown commands
        ref CommandCounts[]? page = ref pages[at / CommandsOfPage];
        if (page is null) Interlocked.CompareExchange(ref page, new CommandCounts[CommandsOfPage], null);
        ref CommandCounts counts = ref page[at % CommandsOfPage];
        if (error is not null) Interlocked.Increment(ref isProbe ? ref counts.FailedProbes : ref counts.OtherErrors);
        if (error is not null && CountError(error))
        {
            Interlocked.Increment(ref counts.Rejected);
            return;
        }

        Interlocked.Increment(ref error is null ? ref counts.Done : ref counts.Failed);
        if (microseconds > 0) Interlocked.Add(ref counts.Microseconds, microseconds);
    }

    /// <summary>Counts bytes that a client has sent.</summary>
    public void CountIn(long bytes) => Interlocked.Add(ref bytesIn, bytes);

    /// <summary>Counts bytes that a client is sent.</summary>
    public void CountOut(long bytes) => Interlocked.Add(ref bytesOut, bytes);

    /// <summary>Counts a connection that was refused.</summary>
    public void CountRefusedConnection() => Interlocked.Increment(ref refusedConnections);

    /// <summary>Notes a size of the store in bytes, and returns the highest so far. The replica's own peak misses a short one.</summary>
    public long RaisePeak(long bytes)
    {
        lock (sampling) return peakBytes = Math.Max(peakBytes, bytes);
    }

    /// <summary>Returns the counters of a command.</summary>
    public CommandCounts Of(RedisCommand command) => At(command.Index);

    /// <summary>Returns the commands a second since this was last asked. No timer runs for it, so that an idle node stays idle.</summary>
    /// <param name="uptimeMilliseconds">The time since counting began.</param>
    public long CallsPerSecond(long uptimeMilliseconds)
    {
        lock (sampling)
        {
            long passed = uptimeMilliseconds - sample.AtMilliseconds, calls = Calls;
            if (passed >= BetweenSamplesMilliseconds) sample = (uptimeMilliseconds, calls, (calls - sample.Calls) * 1_000 / passed);
            return sample.PerSecond;
        }
    }

    /// <summary>Returns the counters of the metrics page that are not zero.</summary>
    public IEnumerable<Measurement<long>> Read()
    {
        for (int at = 0; at <= RedisCommands.All.Count; at++)
        {
            string name = at < RedisCommands.All.Count ? RedisCommands.All[at].Name.ToLowerInvariant() : "other";
            if (At(at).Done is var good and > 0) yield return Of(good, name, "ok");
            if (At(at).OtherErrors is var bad and > 0) yield return Of(bad, name, "error");
            if (At(at).FailedProbes is var expected and > 0) yield return Of(expected, name, "probe");
        }
    }

    /// <summary>Returns the time of each command that was executed.</summary>
    public IEnumerable<Measurement<double>> ReadSeconds() =>
        from command in RedisCommands.All
        where Of(command).Calls > 0
        let name = new KeyValuePair<string, object?>("command", command.Name.ToLowerInvariant())
        select new Measurement<double>(Of(command).Microseconds / 1e6, name);

    private static Measurement<long> Of(long count, string command, string result) =>
        new(count, new KeyValuePair<string, object?>("command", command), new KeyValuePair<string, object?>("result", result));

    private CommandCounts At(int index) => pages[index / CommandsOfPage]?[index % CommandsOfPage] ?? default;

    /// <summary>Counts an error. Returns true if it says that the command was not executed.</summary>
    private bool CountError(RespError error)
    {
        ReadOnlySpan<char> code = RespError.CodeOf(error.Text);
        if (code.Length is 0 or > LongestErrorCode || code.ContainsAnyExceptInRange('A', 'Z')) code = "ERR";
        if (!errors.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(code, out long[]? count))
            count = errors.GetOrAdd(errors.Count < MaxErrorCodes ? code.ToString() : "ERR", static _ => new long[1]);

        Interlocked.Increment(ref count[0]);
        return error.Kind == ErrorKind.WrongCount || error.Code
            is "NOAUTH" or "NOPERM" or "MOVED" or "CROSSSLOT" or "OOM" or "MISCONF" or "LOADING" or "CLUSTERDOWN" or "TRYAGAIN";
    }
}

/// <summary>The counters of one command.</summary>
internal struct CommandCounts
{
    /// <summary>How often it was executed without an error.</summary>
    public long Done;

    /// <summary>How often it was executed and ended with an error.</summary>
    public long Failed;

    /// <summary>How often it was refused before it was executed.</summary>
    public long Rejected;

    /// <summary>The part of <see cref="Failed"/> and <see cref="Rejected"/> that clients expect.</summary>
    public long FailedProbes;

    /// <summary>The rest of both.</summary>
    public long OtherErrors;

    /// <summary>The time from the start to the reply of all <see cref="Calls"/>.</summary>
    public long Microseconds;

    /// <summary>How often it was executed.</summary>
    public readonly long Calls => Done + Failed;

    /// <summary>True if a client has sent it.</summary>
    public readonly bool IsUsed => Calls + Rejected > 0;
}
