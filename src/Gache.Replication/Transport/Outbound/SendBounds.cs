using Gache.Raft;

namespace Gache.Replication.Transport.Outbound;

/// <summary>How much may wait for one connection. Messages beyond that are dropped.</summary>
internal readonly record struct SendBounds(int Messages, long Bytes)
{
    /// <summary>The limits for control connections.</summary>
    public static SendBounds Control { get; } = new(4096, 4 * 1024 * 1024);

    /// <summary>The limits for bulk connections. A full window to a slow follower always fits, and so do many empty appends.</summary>
    public static SendBounds Bulk { get; } = ForWindow(new RaftOptions());

    // The last message may exceed the window. The rest is for the heads of frames and entries.
    private static SendBounds ForWindow(RaftOptions raft) => new(1024, raft.MaxInflightBytes + raft.MaxBytesPerMessage + (1024 * 1024));
}
