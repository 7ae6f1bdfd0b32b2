using System.Net;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Server.Options;

/// <summary>The user's options, checked.</summary>
internal sealed record ServerOptions
{
    /// <summary>The API port.</summary>
    public required int Port { get; init; }

    /// <summary>The addresses that the API listens on; none means both loopback addresses.</summary>
    public required IReadOnlyList<IPAddress> Listen { get; init; }

    /// <summary>Where clients and other nodes reach the API.</summary>
    public required HostPort AdvertisedApi { get; init; }

    /// <summary>Where the raft port listens; null for a node that no other can join.</summary>
    public required HostPort? RaftListen { get; init; }

    /// <summary>Where other nodes reach the raft port; null if there is none.</summary>
    public required HostPort? AdvertisedRaft { get; init; }

    /// <summary>The absolute path of the data folder.</summary>
    public required string RaftDir { get; init; }

    /// <summary>API addresses of nodes of the shard to join. This node's own may be among them. Without any, the node founds a shard, or continues with the one in
    /// its folder.</summary>
    public required IReadOnlyList<HostPort> RaftJoin { get; init; }

    /// <summary>Where the cluster port listens; null if there is none.</summary>
    public required HostPort? ClusterListen { get; init; }

    /// <summary>Where other nodes reach the cluster port; null if there is none.</summary>
    public required HostPort? AdvertisedCluster { get; init; }

    /// <summary>The slots of a new shard, or those that the joined shard should have; null if the option was not given.</summary>
    public required SlotSet? ClusterSlots { get; init; }

    /// <summary>Cluster addresses of other nodes. This node's own may be among them.</summary>
    public required IReadOnlyList<HostPort> ClusterMembers { get; init; }

    /// <summary>How requests get to the owner of their key. It is never <see cref="RoutingMode.Auto"/>.</summary>
    public required RoutingMode Routing { get; init; }

    /// <summary>True if the operator asked for redirects. Only then clients of the Redis protocol get them, because many cannot follow one.</summary>
    public bool MovesRedisClients { get; init; }

    /// <summary>How this node appears to clients of the Redis protocol.</summary>
    public RedisMode RedisMode { get; init; }

    /// <summary>True if clients of the Redis protocol may empty database 0.</summary>
    public bool AllowsRedisFlush { get; init; }

    /// <summary>The keyspace notifications for subscribers at this node.</summary>
    public KeyspaceEvents KeyspaceEvents { get; init; } = KeyspaceEvents.Off;

    /// <summary>The largest value in bytes.</summary>
    public required int MaxValueBytes { get; init; }

    /// <summary>The limit of the store's memory in bytes; null for a quarter of the available memory.</summary>
    public required long? MaxMemoryBytes { get; init; }

    /// <summary>How long a request may take before it is answered 503 or 504.</summary>
    public required TimeSpan RequestTimeout { get; init; }

    /// <summary>The least time for which a leader may be silent before an election begins.</summary>
    public required TimeSpan ElectionTimeout { get; init; }

    /// <summary>The absolute path of the cluster's key; null if the cluster has none.</summary>
    public required string? ClusterKeyFile { get; init; }

    /// <summary>The absolute path of the certificate for clients; null if it is made from the cluster's key.</summary>
    public required string? ApiCertificateFile { get; init; }

    /// <summary>True if clients on other machines may use clear text.</summary>
    public required bool AllowsInsecureApi { get; init; }

    /// <summary>True if other machines may reach the raft and cluster ports, in clear text.</summary>
    public required bool AllowsInsecureCluster { get; init; }

    /// <summary>True if the end of stdin stops the node, as SIGTERM does.</summary>
    public required bool StopsWithStdin { get; init; }

    /// <summary>DNS names by which browsers may reach the node, in addition to localhost and the advertised host.</summary>
    public required IReadOnlyList<string> AllowedHosts { get; init; }

    /// <summary>Origins whose pages may call this node.</summary>
    public required IReadOnlyList<string> AllowedOrigins { get; init; }

    /// <summary>The lowest level that is logged.</summary>
    public required LogLevel LogLevel { get; init; }

    /// <summary>The format of log lines.</summary>
    public required LogFormat LogFormat { get; init; }

    /// <summary>Where spans of traced requests are sent; null sends none.</summary>
    public required Uri? OtlpEndpoint { get; init; }

    /// <summary>True if every request is logged.</summary>
    public required bool IsAccessLogged { get; init; }

    /// <summary>Requests that take longer than this are logged; zero logs none.</summary>
    public required TimeSpan SlowRequest { get; init; }

    /// <summary>How log lines about requests show a key.</summary>
    public required LoggedKeys LoggedKeys { get; init; }
}
