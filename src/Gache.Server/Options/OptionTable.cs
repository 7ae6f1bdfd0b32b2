using Gache.Store;

namespace Gache.Server.Options;

/// <summary>Every option, once: command line, environment, help and docs/options.md are made from these rows.</summary>
internal static class OptionTable
{
    public const string VariablePrefix = "GACHE_";
    public const string DefaultSentinelName = "mymaster";
    public const int DefaultPort = 8000;
    public const int DefaultClusterPort = 9000;
    public const int LeastDefaultMaxValueBytes = 1024 * 1024;
    public const int MostJoinAddresses = 32;
    public const int MostNodes = Cluster.Gossip.GossipLimits.MaxNodes;
    public const int LargestMaxValueBytes = StoreLimits.MaxValueBytes;
    public const long SmallestMaxMemoryBytes = 16L * 1024 * 1024;

    public static readonly TimeSpan DefaultRequestTimeout = TimeSpan.FromSeconds(5);
    public static readonly TimeSpan ShortestRequestTimeout = TimeSpan.FromMilliseconds(100);
    public static readonly TimeSpan DefaultElectionTimeout = TimeSpan.FromMilliseconds(200);
    public static readonly TimeSpan LongestElectionTimeout = TimeSpan.FromMilliseconds(1_500); // a connection ends after 3 s of silence
    public static readonly TimeSpan DefaultSlowRequest = TimeSpan.FromMilliseconds(500);
    public static readonly TimeSpan ShortestSlowRequest = TimeSpan.FromMilliseconds(10); // the clock that requests are measured with is coarse
    public static readonly TimeSpan LongestRequestTimeout = TimeSpan.FromMinutes(5);

    /// <summary>The rows under their headings, in the order in which they are shown.</summary>
    public static IReadOnlyList<(string Heading, OptionRow[] Rows)> Groups { get; } =
    [
        ("a node", NodeRows()),
        ("a cluster", ClusterRows()),
        ("Redis clients", RedisRows()),
        ("security", SecurityRows()),
        ("limits", LimitRows()),
        ("logs and traces", LogRows()),
    ];

    /// <summary>The options that make a node a part of a cluster.</summary>
    public static IReadOnlyList<string> OfClusters { get; } =
        ["--raft-addr", "--raft-join", "--spare", "--shards", "--add-to", "--cluster-port", "--cluster-slot", "--cluster-members"];

    /// <summary>All rows.</summary>
    public static IReadOnlyList<OptionRow> Rows { get; } = [.. Groups.SelectMany(group => group.Rows)];

    private static OptionRow[] NodeRows() =>
    [
        new("port", "PORT", "8000", "the API port, for Redis and HTTP clients", OptionValues.Port, "-p"),
        new("listen", "ADDRESSES", "127.0.0.1 and ::1", "addresses the API listens on, separated by commas; 0.0.0.0 and :: mean all",
            OptionValues.Listen),
        new("advertise", "HOST[:PORT]", "the host of --raft-addr, else of --listen, else 127.0.0.1",
            "address at which clients and other nodes reach this node; redirects use it", OptionValues.Advertise),
        new("raft-dir", "DIR", "./gache-data/PORT", "the data directory; it belongs to one node. Also --data-dir", OptionValues.RaftDir)
            { IsVerbatim = true, Synonym = "--data-dir" },
        new("temporary", null, "off", "for tests: keeps the data in a temporary directory, which is deleted at exit; allows "
            + "FLUSHALL and SHUTDOWN",
            OptionValues.Temporary),
        new("unix-socket", "FILE", "none", "a Unix socket that serves the same API as the port; with --port 0 the node opens no TCP port",
            OptionValues.UnixSocket) { IsVerbatim = true },
        new("unix-socket-mode", "OCTAL", "600", "file mode of that socket; 660 lets the group connect, too", OptionValues.UnixSocketMode),
        // The nodes of a playground must not outlive it. However it ends, its end closes their stdin.
        new("stop-with-stdin", null, "off", "stops, as on SIGTERM, when stdin ends", OptionValues.StopWithStdin) { IsForPrograms = true },
    ];

    private static OptionRow[] ClusterRows() =>
    [
        new("raft-addr", "HOST:PORT", "none: a shard of one node", "address at which other members of the shard reach this node", OptionValues.RaftAddress),
        new("raft-join", "HOST:PORT,...", "none: create a shard, or continue with the one in the data directory",
            "API addresses of nodes of the shard to join; one DNS name may stand for several. This node retries until one accepts it. "
            + "If all nodes have the same list and empty data directories, the node that advertises the first address creates the shard."
            + " Also --join",
            OptionValues.RaftJoin) { MayRepeat = true, Synonym = "--join" },
        new("bootstrap", "MODE", "auto",
            "auto or manual. With manual, an empty node joins a cluster or waits; only gache cluster init creates a new one",
            OptionValues.Bootstrap),
        new("voters", "NUMBER", "every node that joins votes",
            "the number of voters of a shard, usually 3; further nodes wait without a vote. A number that the shard has "
                + "already stored overrides it",
            OptionValues.Voters),
        new("priority", "NUMBER", "1",
            "0 to 255: the leader hands over to a voter with a higher priority. Give 0 to the nodes of a distant site. "
                + "A --spare with priority 0 never votes",
            OptionValues.Priority),
        new("spare", null, "off", "joins without a vote: the node keeps a copy and serves clients, and replaces a dead voter",
            OptionValues.Spare),
        new("zone", "NAME", "the node's host", "the rack or data centre of this node; a dead voter is replaced from its "
            + "own zone if possible",
            OptionValues.Zone),
        new("replace-after", "TIME", "2m",
            "a member that does not respond for this long is dropped, if another node can replace it; 0 for never, or at least 1s",
            OptionValues.ReplaceAfter),
        new("keep-log", "TIME", "24h",
            "how much history to keep for point-in-time recovery (--as-of); deleted data stays on the disk that long. 0 keeps none",
            OptionValues.KeepLog),
        new("keep-log-size", "SIZE", "a tenth of the disk, at most 4GiB", "disk space limit for the history of --keep-log",
            OptionValues.KeepLogSize),
        new("shards", "NUMBER", "1",
            "creates a new cluster of this many shards from the nodes of --raft-join: each shard gets the same number of addresses, "
            + "in the order of the list. Ignored unless the data directory is empty",
            OptionValues.Shards),
        new("add-to", "HOST:PORT,...", "none",
            "API address of any node of a running cluster; the nodes of --raft-join become one more shard of it, without slots",
            OptionValues.AddTo) { MayRepeat = true },
        new("cluster-port", "PORT", "9000 with the options below, else the raft port is used", "port at which the nodes of all shards reach each other; members of one shard find each other's port by themselves", OptionValues.ClusterPort),
        new("cluster-slot", "SLOTS", "0-16383 for a first node",
            "slots of a new shard, as in 0-5000, or none; with --raft-join the slots that the joined shard should have. Ignored unless the data directory is empty",
            OptionValues.ClusterSlot),
        new("cluster-members", "HOST:PORT,...", "none: create a cluster, or continue with the one in the data directory",
            "cluster addresses of other nodes; without --cluster-slot and --raft-join this node only routes", OptionValues.ClusterMembers),
        new("routing", "MODE", "auto",
            "how a request gets to the owner of its key: redirect (answer 307), proxy (forward it), "
                + "or auto (proxy with a password or key, or beyond loopback with a cluster port, --shards or --add-to; otherwise redirect)"
                + "; only redirect answers MOVED, which Redis clients in cluster mode need",
            OptionValues.Routing),
    ];

    private static OptionRow[] RedisRows() =>
    [
        new("profile", "NAME", "none",
            "redis stands for --redis-mode standalone, --redis-reads lease, --redis-flush, --count-downtime, and --close-clients-after "
            + "ten election timeouts. Your own options override it, as in --redis-flush=false",
            OptionValues.Profile),
        new("redis-mode", "MODE", "auto",
            "how Redis clients see this node: standalone (as one server with all keys, so one address is enough), cluster (as a part "
            + "of a Redis Cluster), or auto (cluster with --raft-addr or a cluster port, otherwise standalone)",
            OptionValues.RedisMode),
        new("redis-flush", null, "off", "lets FLUSHDB and FLUSHALL empty database 0, which also holds the keys of HTTP clients",
            OptionValues.RedisFlush),
        new("redis-reads", "MODE", "quorum",
            "how the leader confirms the reads of Redis clients: quorum (asks a majority each time), or lease (trusts a majority's "
            + "answer for 10 ms: faster, but it relies on the leader's clock)",
            OptionValues.RedisReads),
        new("count-downtime", null, "off", "TTLs also run while the shard has no leader or all its nodes are stopped, as in Redis",
            OptionValues.CountDowntime),
        new("sentinel-port", "PORT", "none",
            "port at which this node answers as a Redis Sentinel, usually 26379; it turns on --redis-mode standalone",
            OptionValues.SentinelPort),
        new("sentinel-name", "NAME", DefaultSentinelName,
            "name under which clients ask a Sentinel for the master",
            OptionValues.SentinelName),
        new("sentinel-advertise", "HOST[:PORT]", "the host of --advertise",
            "address at which clients reach the Sentinel port, if it is published under a different address",
            OptionValues.SentinelAdvertise),
        new("sentinel-open", null, "off",
            "clients may ask the Sentinel port for the master without a login; keys still need one",
            OptionValues.SentinelOpen),
        new("close-clients-after", "TIME", "ten election timeouts with --profile redis or --sentinel-port, else never",
            "a node that cannot serve for this long closes its Redis connections, and fails PING; 0 for never, or 500ms to 5m",
            OptionValues.CloseClientsAfter),
        new("replica-reads", "LEVEL", "linearizable",
            "reads at a follower after READONLY: linearizable (stale only after a second without a leader), or stale (for a distant copy)",
            OptionValues.ReplicaReads),
        .. SettingTable.Options(ofLimits: false),
    ];

    private static OptionRow[] SecurityRows() =>
    [
        new("requirepass", "PASSWORD", "none",
            "the password that clients, tools and joining nodes need at the API port, as in Redis; it allows everything",
            OptionValues.Password) { IsVerbatim = true, IsSecret = true },
        new("requirepass-file", "FILE", "none",
            "reads that password from a file, and again when it changes; a second line may hold another valid password, or nopass",
            OptionValues.PasswordFile) { IsVerbatim = true },
        new("cluster-key", "FILE", "none: clear text, for everybody who reaches a port",
            "the cluster key, from gache key new: all ports use TLS, and only nodes with the same key can join", OptionValues.ClusterKey) { IsVerbatim = true },
        new("api-certificate", "FILE", "issued by the cluster key",
            "the certificate with its chain (PEM) for the API and Sentinel ports; it turns on TLS there, also without a cluster key",
            OptionValues.ApiCertificate) { IsVerbatim = true },
        new("api-certificate-key", "FILE", "in the certificate's file", "the private key (PEM) of that certificate",
            OptionValues.ApiCertificateKey) { IsVerbatim = true, IsSecret = true },
        new("api-ca", "FILE", "none", "the CAs (PEM) that sign the certificates of clients, and of other nodes without a cluster key",
            OptionValues.ApiCa) { IsVerbatim = true },
        new("client-certificates", "MODE", "off", "mutual TLS (mTLS), with client certificates signed by --api-ca: "
            + "required, optional or off",
            OptionValues.ClientCertificateMode),
        new("client-certificate-user", null, "off", "logs a client in as the user that the common name (CN) of its certificate names",
            OptionValues.ClientCertificateUser),
        new("insecure-api", null, "off", "lets the API accept clear text beyond loopback, for example behind a proxy that terminates TLS", OptionValues.InsecureApi),
        new("insecure-cluster", null, "off",
            "lets the raft and cluster ports listen beyond loopback without a key, in clear text, and trust everybody who reaches them. With --cluster-key they accept both TLS and clear text, to migrate a running cluster",
            OptionValues.InsecureCluster),
        new("allowed-hosts", "NAMES", "none", "more names by which clients reach this node, separated by commas: browsers may use them, and the node's certificates include them; localhost and the advertised host always work",
            OptionValues.AllowedHosts),
        new("allow-origin", "ORIGINS", "none", "origins whose pages may send requests, as in http://example.org:8080, separated by commas; * for all",
            OptionValues.AllowOrigin),
    ];

    private static OptionRow[] LimitRows() =>
    [
        new("max-value", "SIZE", "14MiB if memory allows", "largest value, at most 14MiB", OptionValues.MaxValue),
        .. SettingTable.Options(ofLimits: true),
        new("request-timeout", "TIME", "5s", "a request that takes longer is answered 503 or 504; 100ms to 5m, a plain number is seconds", OptionValues.RequestTimeout),
        new("election-timeout", "TIME", "200ms",
            "followers start an election after 1 to 2 times this long without a leader; a slow network raises it to two round "
                + "trips; 200ms to 1500ms",
            OptionValues.ElectionTimeout),
    ];

    private static OptionRow[] LogRows() =>
    [
        new("log-level", "LEVEL", "info", "lowest level that is logged: trace, debug, info, warn, error", OptionValues.LogLevel),
        new("log-format", "FORMAT", "auto", "plain, json, or auto: plain on a terminal, else json", OptionValues.LogFormat),
        new("access-log", null, "off", "logs every request: method, path, status and time; never a query or a value", OptionValues.AccessLog),
        new("slow-request", "TIME", "500ms", "logs requests that take longer, with the stage they waited for; give 10ms to 5m, or 0 to turn it off", OptionValues.SlowRequest),
        new("log-keys", "MODE", "hash", "how log lines about requests show a key: hash, prefix (its first 32 characters), or none", OptionValues.LogKeys),
        new("otlp-endpoint", "URL", "none", "collector, as in http://127.0.0.1:4318, that gets the spans of traced requests by OTLP over HTTP; a request is traced if its traceparent header is marked as sampled", OptionValues.OtlpEndpoint),
    ];
}
