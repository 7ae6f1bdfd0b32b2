using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Hosting;

/// <summary>Divides the files and connections that the process may have open between clients, other nodes and the log.</summary>
/// <remarks>
/// The system gives a new file the lowest free number. So a connection with the number N shows that N other files are open, and nothing has to be counted. Clients
/// get only the low numbers. The log, snapshots and other nodes find the rest free.
/// </remarks>
internal static class OpenFiles
{
    /// <summary>The reserve of a node with a small limit. It is enough for the log, snapshots, members, and the nodes of a cluster of some shards.</summary>
    private const long LeastReserve = 64;

    /// <summary>The reserve of a node with a large limit: as many connections as the raft and cluster ports accept, and files in addition.</summary>
    private const long MostReserve = 2_048;

    private const string Own = "/proc/self/fd";

    /// <summary>The most files that the process may have open.</summary>
    public static long Limit => ResourceLimits.Get(ResourceLimits.OpenFiles);

    /// <summary>About how many clients the limit allows. The node's own files take some of the low numbers, too.</summary>
    public static long ForClients => Limit is var limit ? limit - ReserveOf(limit) - Math.Min(LeastReserve, limit / 8) : 0;

    /// <summary>Returns how many files the process has open, or 0 if the system does not tell.</summary>
    public static int Count() => Directory.Exists(Own) ? Directory.EnumerateFileSystemEntries(Own).Count() : 0;

    /// <summary>Raises the limit as far as the system allows. Shells usually set it to 1,024.</summary>
    /// <remarks>The .NET runtime does the same, but not in a native executable.</remarks>
    public static void RaiseLimit() => ResourceLimits.Raise(ResourceLimits.OpenFiles);

    /// <summary>Returns how many of <paramref name="limit"/> files clients may not use.</summary>
    public static long ReserveOf(long limit) => Math.Min(Math.Clamp(limit / 4, LeastReserve, MostReserve), limit / 2);

    /// <summary>Returns true if a client's connection takes a file that the node may need.</summary>
    public static bool IsReserved(ConnectionContext connection) => Limit is var limit && Number(connection) >= limit - ReserveOf(limit);

    /// <summary>Returns true if another node's connection takes a file that the log, snapshots and members may need.</summary>
    public static bool IsReservedForLog(ConnectionContext connection) => Limit is var limit && Number(connection) >= limit - (ReserveOf(limit) / 4);

    private static long Number(ConnectionContext connection) =>
        OperatingSystem.IsLinux() && connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket ? socket.Handle : 0;
}
