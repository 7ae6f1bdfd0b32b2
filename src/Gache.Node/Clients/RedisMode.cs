namespace Gache.Node.Clients;

/// <summary>How a node appears to clients of the Redis protocol (<c>--redis-mode</c>).</summary>
internal enum RedisMode
{
    /// <summary>As a part of a cluster if other nodes can join this one, else as one server.</summary>
    Auto,

    /// <summary>As one server that has all keys. The client needs only the address by which it has connected.</summary>
    Standalone,

    /// <summary>As a part of a cluster, also if it is alone. The client must reach the advertised addresses.</summary>
    Cluster,
}
