using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store.Settings;

namespace Gache.Node.Settings;

/// <summary>Reports nodes that are too small for a limit of the store. Both ends of <see cref="NodeQuestion.StoreCapacity"/>.</summary>
/// <remarks>The reply is a number of bytes (8). It is empty if the node takes any limit, as one without a store does.</remarks>
internal sealed class StoreCapacity
{
    private readonly LiveSettings live;
    private readonly AllNodes nodes;

    /// <summary>Replies to other nodes from now on.</summary>
    public StoreCapacity(LiveSettings live, AllNodes nodes)
    {
        (this.live, this.nodes) = (live, nodes);
        nodes.ReplyTo(NodeQuestion.StoreCapacity, _ =>
        {
            var reply = new ByteWriter(sizeof(long));
            if (live.StoreCapacityBytes is { } bytes) reply.WriteUInt64((ulong)bytes);
            return reply.WrittenMemory;
        });
    }

    /// <summary>The alarm of a node that cannot hold the cluster's limit; else null.</summary>
    public Alarm? Alarm =>
        live.Known.Cluster.ValueOf(SettingId.MaxStoreBytes) is { } wanted && live.StoreCapacityBytes is { } most && wanted > most
            ? new Alarm(
                AlarmCode.MemoryTooSmall,
                $"this node has too little memory for maxmemory {ByteSize.Format(wanted)}, so its shard uses a lower limit. "
                + $"Give the node more memory, or send CONFIG SET maxmemory {most >> 20}mb")
            { Subject = "maxmemory" }
            : null;

    /// <summary>Returns the capacities of the nodes that answer, the smallest first.</summary>
    public async Task<(string Node, long Bytes)[]> AskAsync()
    {
        NodeReply[] replies = await nodes.AskAsync(NodeQuestion.StoreCapacity, default, AllNodes.Timeout / 2).ConfigureAwait(false);
        return
        [
            .. replies.Where(static reply => reply.Body.Length == sizeof(long))
                .Select(static reply => (reply.Node, Bytes: (long)new ByteReader(reply.Body.Span).ReadUInt64()))
                .OrderBy(static one => one.Bytes),
        ];
    }
}
