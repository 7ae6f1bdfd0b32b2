namespace Gache.Replication.Transport.Outbound;

/// <summary>How much may wait for one connection. Messages beyond that are dropped.</summary>
internal readonly record struct SendBounds(int Messages, long Bytes)
{
    /// <summary>The limits for control connections.</summary>
    public static SendBounds Control { get; } = new(4096, 4 * 1024 * 1024);

    /// <summary>The limits for bulk connections. One message of the largest size always fits, and so do many empty appends.</summary>
    public static SendBounds Bulk { get; } = new(1024, 16 * 1024 * 1024);
}
