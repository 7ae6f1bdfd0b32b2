using Gache.Primitives;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Lifecycle.Recovery;

internal static partial class RecoveryLog
{
    [LoggerMessage(
        EventId = 140, Level = LogLevel.Warning,
        Message = "shard {Old} was recovered from this data directory. "
            + "It continues with {Keys} keys as shard {New}. This node's id is {Node}")]
    public static partial void Recovered(this ILogger log, ShardId old, ShardId @new, NodeId node, long keys);

    [LoggerMessage(
        EventId = 141, Level = LogLevel.Warning,
        Message = "gave up slots {Slots}: another shard took them over after this data directory was written")]
    public static partial void GaveUpSlots(this ILogger log, SlotSet slots);

    [LoggerMessage(
        EventId = 144, Level = LogLevel.Warning,
        Message = "the old shard received slots {Slots} after this data directory was written. "
            + "The data of these slots is lost, so they start empty")]
    public static partial void GainedEmptySlots(this ILogger log, SlotSet slots);

    [LoggerMessage(
        EventId = 148, Level = LogLevel.Information,
        Message = "shard {Shard} continues, and shard {Other} has become read-only, so this node serves again")]
    public static partial void Returns(this ILogger log, ShardId shard, ShardId other);
}
