using Gache.Primitives;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Cluster;

internal static partial class ClusterLog
{
    [LoggerMessage(EventId = 601, Level = LogLevel.Debug, Message = "slot {Slot} moved to shard {Shard} at epoch {Epoch}")]
    public static partial void SlotMoved(this ILogger log, int slot, ShardId shard, ulong epoch);

    [LoggerMessage(EventId = 602, Level = LogLevel.Information, Message = "granted slots {Slots} to shard {Shard}")]
    public static partial void Granted(this ILogger log, SlotSet slots, ShardId shard);

    [LoggerMessage(EventId = 629, Level = LogLevel.Information,
        Message = "shard {Shard} joins the cluster. To give it slots, run gache cluster rebalance")]
    public static partial void Admitted(this ILogger log, ShardId shard);

    [LoggerMessage(EventId = 603, Level = LogLevel.Information, Message = "{Words}")]
    public static partial void WaitsToFound(this ILogger log, string words);

    [LoggerMessage(EventId = 605, Level = LogLevel.Error, Message = "moving a slot failed because of a bug in gache. This node will retry")]
    public static partial void MoveFault(this ILogger log, Exception fault);

    [LoggerMessage(EventId = 609, Level = LogLevel.Warning,
        Message = "slot {Slot} may be incomplete: the data used to recover this shard has an unfinished move of that slot "
            + "from shard {Shard}. The last keys of that move may be missing. This shard serves the keys that it has")]
    public static partial void TookOverImport(this ILogger log, int slot, ShardId shard);
}
