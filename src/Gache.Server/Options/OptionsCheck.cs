using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Server.Http;

namespace Gache.Server.Options;

/// <summary>Checks the options against each other, and fills in what follows from them.</summary>
internal static class OptionsCheck
{
    /// <summary>Completes a draft.</summary>
    /// <returns>Null if the options are valid, else what is wrong and what to do.</returns>
    public static string? Complete(OptionsDraft draft, out ServerOptions options)
    {
        options = null!;
        if (draft.ApiCertificateFile is not null && draft.ClusterKeyFile is null)
            return "--api-certificate needs --cluster-key: without it, this node speaks clear text";
        if (draft.Passwords is not null && draft.PasswordFile is not null)
            return "both --requirepass and --requirepass-file are given, as options or variables: keep one; the file takes two passwords";
        if (draft.RaftJoin.Count > 0 && draft.RaftAddress is null)
            return "--raft-join needs --raft-addr: the members must be able to reach this node";
        if (draft.IsSpare && draft.RaftJoin.Count == 0) return "--spare needs --raft-join: a spare joins a shard, and founds none";
        if (draft.RaftAddress is { } raft && !LetsOthersIn(draft) && !HostNames.IsLoopback(raft.Host))
        {
            return $"--raft-addr {raft} is not loopback: anybody who reaches it could read and write everything; "
                + "start with --cluster-key FILE (gache key new makes one), or with --insecure-cluster if only members reach that network";
        }

        if (draft.RaftAddress is { } bothUse && bothUse.Port == draft.Port && IsListenedOnByApi(bothUse.Host, draft.Listen))
        {
            return $"--raft-addr {bothUse} is also the port of this node's API (-p {draft.Port}); each needs its own port, "
                + "as in --raft-addr 127.0.0.1:7001 -p 8001";
        }

        if (AdvertisedHost(draft) is not { } host)
            return "others cannot connect to 0.0.0.0 or ::; give an address at which they reach this node, with --advertise HOST";

        var api = new HostPort(host, draft.AdvertisePort ?? draft.Port);
        if (draft.RaftJoin is [var only] && only == api)
            return $"--raft-join {only} is this node itself; name another member, or leave it out to found a shard";

        bool hasCluster = draft.ClusterPort is not null || draft.ClusterSlots is not null || draft.ClusterMembers.Count > 0;
        if (draft.Routing == RoutingMode.Proxy && !hasCluster && draft.RaftAddress is null)
            return "--routing proxy needs --cluster-port or --raft-addr: requests are forwarded over them";
        HostPort? clusterListen = hasCluster
            ? new HostPort(ClusterHost(draft, host), draft.ClusterPort ?? OptionTable.DefaultClusterPort)
            : null;
        if (clusterListen is { } port && (port.Port == draft.Port || port.Port == draft.RaftAddress?.Port))
            return $"--cluster-port {port.Port} is already another port of this node; choose a different one";

        if (CompleteSentinel(draft, host, clusterListen, out SentinelOptions? sentinel) is { } wrongSentinel) return wrongSentinel;
        bool hasLogins = draft.ClusterKeyFile is not null || draft.HasPassword; // clients drop their login at a redirect
        bool isLocal = draft.Listen.All(IPAddress.IsLoopback);
        options = new ServerOptions(draft)
        {
            AdvertisedApi = api,
            RaftListen = draft.RaftAddress,
            AdvertisedRaft = draft.RaftAddress is { } bound && Addresses.IsWildcard(bound.Host) ? bound with { Host = host } : draft.RaftAddress,
            RaftDir = Path.GetFullPath(draft.RaftDir ?? Path.Combine("gache-data", draft.Port.ToString(CultureInfo.InvariantCulture))),
            ClusterListen = clusterListen,
            AdvertisedCluster = clusterListen is { } cluster ? cluster with { Host = host } : null,
            Sentinel = sentinel,
            CloseClientsAfter = draft.CloseClientsAfter ?? (sentinel is null ? TimeSpan.Zero : 10 * draft.ElectionTimeout),
            Routing = draft.Routing != RoutingMode.Auto ? draft.Routing
                : hasLogins && (hasCluster || draft.RaftAddress is not null) ? RoutingMode.Proxy
                : isLocal || !hasCluster ? RoutingMode.Redirect : RoutingMode.Proxy,
            MovesRedisClients = draft.Routing == RoutingMode.Redirect && draft.RedisMode != RedisMode.Standalone,
            ClusterKeyFile = draft.ClusterKeyFile is { } key ? Path.GetFullPath(key) : null,
            ApiCertificateFile = draft.ApiCertificateFile is { } certificate ? Path.GetFullPath(certificate) : null,
        };
        return null;
    }

    private static string? CompleteSentinel(OptionsDraft draft, string host, HostPort? cluster, out SentinelOptions? sentinel)
    {
        sentinel = null;
        if (draft.SentinelPort is not { } port)
        {
            return draft.SentinelName is not null ? "--sentinel-name needs --sentinel-port"
                : draft.SentinelAdvertise is not null ? "--sentinel-advertise needs --sentinel-port"
                : draft.IsSentinelOpen ? "--sentinel-open needs --sentinel-port"
                : null;
        }

        if (port == draft.Port || port == draft.RaftAddress?.Port || port == cluster?.Port)
            return $"--sentinel-port {port} is already another port of this node; choose a different one";
        if (draft.RedisMode == RedisMode.Cluster)
            return "--sentinel-port does not go with --redis-mode cluster: the clients of a Sentinel expect one server with all keys";

        draft.RedisMode = RedisMode.Standalone;
        var advertised = new HostPort(draft.SentinelAdvertise?.Host ?? host, draft.SentinelAdvertise?.Port ?? port);
        sentinel = new SentinelOptions(port, draft.SentinelName ?? OptionTable.DefaultSentinelName, advertised, draft.IsSentinelOpen);
        return null;
    }

    /// <summary>Returns true if the raft and cluster ports may listen beyond loopback.</summary>
    private static bool LetsOthersIn(OptionsDraft draft) => draft.AllowsInsecureCluster || draft.ClusterKeyFile is not null;

    private static bool IsListenedOnByApi(string host, IReadOnlyList<IPAddress> api)
    {
        if (Addresses.IsWildcard(host) || api.Any(Addresses.IsWildcard)) return true;
        if (!IPAddress.TryParse(host, out IPAddress? address)) return HostNames.IsLoopback(host) && (api.Count == 0 || api.Any(IPAddress.IsLoopback));
        return api.Count == 0 ? address.Equals(IPAddress.Loopback) || address.Equals(IPAddress.IPv6Loopback) : api.Contains(address);
    }

    /// <summary>Returns the host that the cluster port listens on. It is loopback, unless other machines are let in. Then it is the host of the raft port, or all
    /// addresses if there is none.</summary>
    private static string ClusterHost(OptionsDraft draft, string advertised)
    {
        _ = IPAddress.TryParse(advertised, out IPAddress? literal);
        if (!LetsOthersIn(draft)) return literal is not null && IPAddress.IsLoopback(literal) ? advertised : "127.0.0.1";
        if (draft.RaftAddress is { } raft) return raft.Host;
        return draft.Listen.Append(literal).Any(address => address?.AddressFamily == AddressFamily.InterNetworkV6) ? "::" : "0.0.0.0";
    }

    /// <summary>Returns the host that other nodes are told, or null if only a wildcard is known.</summary>
    private static string? AdvertisedHost(OptionsDraft draft)
    {
        if (draft.AdvertiseHost is { } said) return said;
        if (draft.RaftAddress is { } raft) return Addresses.IsWildcard(raft.Host) ? null : raft.Host;
        if (draft.Listen.Count == 0) return "127.0.0.1";
        return draft.Listen.FirstOrDefault(address => !Addresses.IsWildcard(address))?.ToString();
    }
}
