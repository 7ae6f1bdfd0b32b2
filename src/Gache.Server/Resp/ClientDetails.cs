using System.Net;
using System.Net.Sockets;
using Gache.Commands.Channels;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Node.Requests;
using Gache.Node.Sessions;
using Gache.Node.Top;
using Gache.Node.Tracking;
using Gache.Replication;

namespace Gache.Server.Resp;

/// <summary>The facts that CLIENT LIST and log lines show about a session.</summary>
internal sealed class ClientDetails(RedisSession session, EndPoint? remote, EndPoint? local)
{
    private readonly long began = Environment.TickCount64;

    /// <summary>The name that the client gave the connection.</summary>
    public string Name { get; set; } = "";

    /// <summary>The name of the client's library.</summary>
    public string Library { get; set; } = "";

    /// <summary>The version of the client's library.</summary>
    public string LibraryVersion { get; set; } = "";

    /// <summary>The name of the last command, with its subcommand; null before the first.</summary>
    public string? LastCommand { get; set; }

    /// <summary>When the last command came.</summary>
    public long LastAt { get; set; } = Environment.TickCount64;

    /// <summary>The timestamp since which the client is connected to a node that cannot serve; null while the node can.</summary>
    public long? UnservedSince { get; set; }

    /// <summary>True if the node has called itself a replica only because of an outage. Clients remember that.</summary>
    public bool WasToldOfOutage { get; set; }

    /// <summary>The content that REPLCONF has chosen for SYNC.</summary>
    public Dumps.SyncRequest Sync { get; set; }

    /// <summary>The client's machine.</summary>
    public IPAddress? Host => (remote as IPEndPoint)?.Address;

    /// <inheritdoc cref="ClientLabel"/>
    public ClientLabel Label => field ??= new ClientLabel("redis", remote);

    /// <summary>The client's address.</summary>
    public string Address => local is UnixDomainSocketEndPoint ? LocalAddress : remote?.ToString() ?? "unknown";

    /// <summary>The address that the client has connected to.</summary>
    public string LocalAddress => local is UnixDomainSocketEndPoint ? $"{local}:0" : local?.ToString() ?? "unknown";

    /// <summary>The kind of the connection, as CLIENT LIST TYPE names it.</summary>
    public string Type => session.Subscriber is { Count: > 0 } ? "pubsub" : "normal";

    /// <summary>The seconds since the client connected.</summary>
    public long AgeSeconds => (Environment.TickCount64 - began) / 1_000;

    private char Flag =>
        session.Client.Monitor is not null ? 'O' : session.Blocked is not null ? 'b' : session.Subscriber is { Count: > 0 } ? 'P' : 'N';

    private string Flags => session.Tracking is { Tracker.Mode: var mode } tracking
        ? $"{Flag}t{(tracking.IsRedirectBroken ? "R" : "")}{(mode == TrackingMode.Broadcast ? "B" : "")}".TrimStart('N')
        : $"{Flag}";

    /// <summary>Returns the line that CLIENT INFO and CLIENT LIST show.</summary>
    public string Describe()
    {
        long idleSeconds = (Environment.TickCount64 - LastAt) / 1_000;
        (int used, int free) = session.Client.Arriving;
        Subscriber? subscriber = session.Subscriber;
        return $"id={session.Id} addr={Address} laddr={LocalAddress} fd=0 name={Name} age={AgeSeconds} idle={idleSeconds} "
            + $"flags={Flags} "
            + $"db={session.Database} sub={subscriber?.CountOf(TopicKind.Channel) ?? 0} "
            + $"psub={subscriber?.CountOf(TopicKind.Pattern) ?? 0} ssub={subscriber?.CountOf(TopicKind.Shard) ?? 0} "
            + $"multi={session.Queue?.Calls.Count ?? -1} "
            + $"watch={session.Watch.Count} qbuf={used} qbuf-free={free} argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 "
            + $"tot-mem={used + free} events=r cmd={LastCommand?.ToLowerInvariant() ?? "NULL"} user={session.Login.User} "
            + $"redir={session.Tracking?.RedirectId ?? -1} "
            + $"resp={(session.Reply.IsVersion3 ? 3 : 2)} lib-name={Library} lib-ver={LibraryVersion}";
    }
}

/// <summary>Gives the commands about the server the server's side of a session.</summary>
internal static class ServerSession
{
    extension(RedisSession session)
    {
        /// <summary>The host of the session.</summary>
        public RedisServer Server => (RedisServer)session.Host;

        /// <summary>The connection of the session.</summary>
        public RedisConnection Client => (RedisConnection)session.Connection;

        /// <inheritdoc cref="ClientDetails"/>
        public ClientDetails Details => session.Client.Details;
    }

    /// <summary>Writes the line that a node with the cluster's key logs for everything that needs <c>--operate</c>.</summary>
    public static void LogOperation(this RedisSession session, string command, string subcommand)
    {
        session.Login.Identify(out Grant grant);
        session.Server.AccessLog?.Write(grant, session.Details.Address, command, subcommand, StatusCodes.Status200OK, isRefused: false);
    }

    /// <summary>Returns how the node appears to a client. Without the right to see the cluster, it is one server with all keys.</summary>
    public static (bool IsCluster, bool IsReplica) SeenAs(this RedisSession session, Grant grant)
    {
        RedisServer server = session.Server;
        bool isCluster = session.SeesCluster(grant);
        if (server.MovingHosts.Contains(session.Details.Host)) return (isCluster, true);
        if (server.Outage.IsLong)
        {
            session.Details.WasToldOfOutage = true;
            return (isCluster, true);
        }

        return (isCluster, isCluster && !server.OnlyForwards && server.Shard?.Status is { Role: not ReplicaRole.Leader });
    }

    /// <summary>Returns how long the running command may wait for other nodes; zero if it is only about this node.</summary>
    /// <remarks>A client that sees a cluster asks each node itself.</remarks>
    public static TimeSpan TimeForOtherNodes(this RedisSession session)
    {
        session.Login.Identify(out Grant grant);
        if (session.Server.Sentinel is not null || session.SeesCluster(grant)) return TimeSpan.Zero;
        return TimeSpan.FromTicks(Math.Min(AllNodes.Timeout.Ticks, session.Deadline.LeftToStart.Ticks));
    }
}
