using Gache.Store.Slots;

namespace Gache.Cluster.Gossip;

/// <summary>Limits of what gossip holds, sends and believes. They are checked before memory is allocated.</summary>
public static class GossipLimits
{
    /// <summary>The most nodes that are known at once, and the most peers that are kept on disk.</summary>
    public const int MaxNodes = 1_024;

    /// <summary>The most bytes of a message that is read. This is more than <see cref="MaxFrameBytes"/>, because a record of 16,384 single slots does
    /// not fit into that.</summary>
    public const int MaxMessageBytes = 256 * 1024;

    /// <summary>The bytes of records that one message carries. The rest goes with the next exchange. One record is always sent.</summary>
    public const int MaxFrameBytes = 64 * 1024;

    /// <summary>The longest advertised address: a DNS name of 253 bytes, a colon and a port.</summary>
    public const int MaxAddressBytes = 259;

    /// <summary>The most characters of a node's options.</summary>
    public const int MaxOptionsLength = 2_048;

    /// <summary>The most slot ranges that all records hold together: enough for sixteen replicas whose every slot is a range of its own.</summary>
    public const int MaxSlotRangesHeld = 16 * Slot.Count;

    /// <summary>The most lost shards that one record may name.</summary>
    public const int MaxSucceeded = 16;

    /// <summary>The most members that one record may name. A node of a larger shard names none.</summary>
    public const int MaxMembers = byte.MaxValue;

    /// <summary>The highest <see cref="Records.NodeRecord.Revisions"/>. No revision or epoch that a recovery makes from it can overflow.</summary>
    public const ulong MaxRevisions = 1UL << 40;

    /// <summary>Generations, versions and heartbeats stay below this, so that no sum of two can overflow.</summary>
    public const ulong MaxCounter = 1UL << 56;
}
