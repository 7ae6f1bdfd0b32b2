using Gache.Commands;
using Gache.Store;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Commands;

/// <summary>Decides when a long request may stop the shard that this node leads, and reports the long stops.</summary>
internal sealed partial class ShardStops(ILogger log)
{
    private static readonly TimeSpan LongStop = TimeSpan.FromSeconds(1);

    /// <summary>All nodes read a change of the rights in this time, unless their shard is stopped (P13).</summary>
    private static readonly TimeSpan RightsDelay = TimeSpan.FromSeconds(1);

    private (ulong Revision, long SeenAt) rights;
    private long count;
    private long ticks;

    /// <summary>The number of stops of more than a second.</summary>
    public long Count => Interlocked.Read(ref count);

    /// <summary>Their time together.</summary>
    public TimeSpan Time => TimeSpan.FromTicks(Interlocked.Read(ref ticks));

    /// <summary>Returns false unless the rights in a store are known to be a second old. Called in the replica's step.</summary>
    /// <remarks>The node's own copy of the rights would not do: a stop could begin in the step that applies their change.</remarks>
    public bool MayBegin(KeyValueStore store, TimeProvider time)
    {
        if (!store.TryGet(ReservedKeys.Access, out ValueRef stored)) return true;
        if (stored.Revision != rights.Revision) rights = (stored.Revision, time.GetTimestamp());
        return time.GetElapsedTime(rights.SeenAt) >= RightsDelay;
    }

    /// <summary>Counts and logs the stop of a call if it was long. The last argument is true if it has renamed across slots.</summary>
    public void Ended(CommandCall call, TimeSpan took, long effectBytes, int replyBytes, bool hasRenamed = false)
    {
        if (took <= LongStop) return;
        Interlocked.Increment(ref count);
        Interlocked.Add(ref ticks, took.Ticks);
        string command = call.IsTransaction ? "EXEC" : call.Commands[0].Row.Name;
        string advice = hasRenamed ? RedisErrors.RenameCure : "";
        LogStop(log, command, call.Client ?? "unknown", (long)took.TotalMilliseconds, call.Bytes, effectBytes, replyBytes, advice);
    }

    [LoggerMessage(EventId = 568, Level = LogLevel.Warning,
        Message = "{Command} of client {Client} stopped the shard for {Milliseconds} ms: "
            + "{ArgumentBytes} bytes of arguments, {LogBytes} in the log, {ReplyBytes} in the reply{Advice}")]
    private static partial void LogStop(
        ILogger log, string command, string client, long milliseconds, int argumentBytes, long logBytes, int replyBytes, string advice);
}
