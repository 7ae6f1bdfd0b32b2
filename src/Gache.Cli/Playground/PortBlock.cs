using System.Net;
using System.Net.Sockets;

namespace Gache.Cli.Playground;

/// <summary>The ports of a playground, numbered as in docs/running.md: API from 8001, raft from 7001, cluster from 9001.</summary>
/// <param name="First">The API port of the first node.</param>
internal readonly record struct PortBlock(int First)
{
    /// <summary>Raft ports are this far below the API ports, and cluster ports this far above.</summary>
    private const int Distance = 1_000;

    /// <summary>The distance to the next block if the first is in use. 8101 instead of 8001 is still easy to read.</summary>
    private const int Step = 100;

    /// <summary>From this port on, the kernel assigns ports to outgoing connections. A free port there may be in use a moment later.</summary>
    private const int FirstEphemeral = 32_768;

    private const int FirstUnprivileged = 1_024;

    /// <summary>The smallest <see cref="First"/> whose raft ports need no privilege.</summary>
    public const int LeastFirst = FirstUnprivileged + Distance;

    /// <summary>The largest <see cref="First"/> for which all ports exist, for any number of nodes.</summary>
    public const int MostFirst = IPEndPoint.MaxPort - Distance - (PlaygroundOptions.MaxShards * PlaygroundOptions.MaxReplicas);

    public int Api(int node) => First + node - 1;

    public int Raft(int node) => Api(node) - Distance;

    public int Cluster(int node) => Api(node) + Distance;

    /// <summary>Returns the block at the requested port. If no port was requested, returns the first free block from the default on.</summary>
    /// <returns>Null if there is none. <paramref name="taken"/> is then the port in use that blocks the requested block, or 0 if no port was requested.</returns>
    public static PortBlock? Find(PlaygroundOptions options, Func<int, bool> isFree, out int? taken)
    {
        taken = null;
        if (options.Port is { } asked)
        {
            var block = new PortBlock(asked);
            taken = block.FirstTaken(options, isFree);
            return taken is null ? block : null;
        }

        for (int first = PlaygroundOptions.DefaultPort; first + Distance + options.Nodes < FirstEphemeral; first += Step)
        {
            var block = new PortBlock(first);
            if (block.FirstTaken(options, isFree) is null) return block;
        }

        taken = 0;
        return null;
    }

    /// <summary>Returns true if nobody listens on this port at the machine's loopback addresses.</summary>
    public static bool IsFree(int port) => CanBind(IPAddress.Loopback, port) && (!Socket.OSSupportsIPv6 || CanBind(IPAddress.IPv6Loopback, port));

    /// <summary>Returns a port of one node that is in use, or null if all are free.</summary>
    public int? TakenOf(int node, PlaygroundOptions options, Func<int, bool> isFree)
    {
        if (!isFree(Api(node))) return Api(node);
        if (options.Replicas > 1 && !isFree(Raft(node))) return Raft(node);
        return options.Shards > 1 && !isFree(Cluster(node)) ? Cluster(node) : null;
    }

    private int? FirstTaken(PlaygroundOptions options, Func<int, bool> isFree)
    {
        for (int node = 1; node <= options.Nodes; node++)
        {
            if (TakenOf(node, options, isFree) is { } taken) return taken;
        }

        return null;
    }

    private static bool CanBind(IPAddress address, int port)
    {
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(address, port));
            return true;
        }
        catch (SocketException failure)
        {
            return failure.SocketErrorCode == SocketError.AddressNotAvailable; // the machine has no ::1, so nothing can use its ports
        }
    }
}
