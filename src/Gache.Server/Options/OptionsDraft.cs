using System.Net;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Server.Options;

/// <summary>The options as they are read one by one, before they are checked against each other.</summary>
internal sealed class OptionsDraft
{
    public int Port { get; set; } = OptionTable.DefaultPort;

    public IReadOnlyList<IPAddress> Listen { get; set; } = [];

    public string? AdvertiseHost { get; set; }

    public int? AdvertisePort { get; set; }

    public HostPort? RaftAddress { get; set; }

    public string? RaftDir { get; set; }

    public IReadOnlyList<HostPort> RaftJoin { get; set; } = [];

    public int? ClusterPort { get; set; }

    public SlotSet? ClusterSlots { get; set; }

    public IReadOnlyList<HostPort> ClusterMembers { get; set; } = [];

    public RoutingMode Routing { get; set; }

    public RedisMode RedisMode { get; set; }

    public bool AllowsRedisFlush { get; set; }

    public KeyspaceEvents KeyspaceEvents { get; set; } = KeyspaceEvents.Off;

    public int MaxValueBytes { get; set; } = OptionTable.DefaultMaxValueBytes;

    public long? MaxMemoryBytes { get; set; }

    public TimeSpan RequestTimeout { get; set; } = OptionTable.DefaultRequestTimeout;

    public TimeSpan ElectionTimeout { get; set; } = OptionTable.DefaultElectionTimeout;

    public string? ClusterKeyFile { get; set; }

    public string? ApiCertificateFile { get; set; }

    public bool AllowsInsecureApi { get; set; }

    public bool AllowsInsecureCluster { get; set; }

    public bool StopsWithStdin { get; set; }

    public IReadOnlyList<string> AllowedHosts { get; set; } = [];

    public IReadOnlyList<string> AllowedOrigins { get; set; } = [];

    public LogLevel LogLevel { get; set; } = LogLevel.Information;

    public LogFormat LogFormat { get; set; } = LogFormat.Auto;

    public Uri? OtlpEndpoint { get; set; }

    public bool IsAccessLogged { get; set; }

    public TimeSpan SlowRequest { get; set; } = OptionTable.DefaultSlowRequest;

    public LoggedKeys LoggedKeys { get; set; }
}
