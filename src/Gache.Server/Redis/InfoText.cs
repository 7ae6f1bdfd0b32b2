using System.Globalization;
using System.Text;
using Gache.Replication;
using Gache.Server.Access;

namespace Gache.Server.Redis;

/// <summary>Writes the answer to INFO, with the lines that clients read.</summary>
internal static class InfoText
{
    /// <summary>Returns the wanted sections, or all.</summary>
    public static string Write(RedisSession session, in RespArgs args)
    {
        RedisServer server = session.Server;
        ReplicaStatus? status = server.Shard?.Status;
        session.Identify(out Grant grant);
        bool mayObserve = grant.For(Rights.Observe) is not null;
        (bool isCluster, bool isReplica) = session.SeenAs(grant);
        var text = new StringBuilder();
        if (Wants(args, "Server"u8))
        {
            Line("redis_version", ConnectionCommands.RedisVersion);
            Line("gache_version", server.Settings.Version);
            Line("redis_mode", isCluster ? "cluster" : "standalone");
            Line("run_id", IdOf(status?.Node.ToString() ?? ""));
            Line("tcp_port", server.Settings.AdvertisedApi[(server.Settings.AdvertisedApi.LastIndexOf(':') + 1)..]);
        }

        if (Wants(args, "Clients"u8)) Line("connected_clients", server.Sessions.Count.ToString(CultureInfo.InvariantCulture));
        if (mayObserve && Wants(args, "Memory"u8))
        {
            Line("used_memory", (status?.StoreBytes ?? 0).ToString(CultureInfo.InvariantCulture));
            Line("maxmemory", (status?.MaxStoreBytes ?? 0).ToString(CultureInfo.InvariantCulture));
            Line("maxmemory_policy", "noeviction");
        }

        if (Wants(args, "Persistence"u8)) Line("loading", status is { MayServe: true } || server.OnlyForwards ? "0" : "1");
        if (Wants(args, "Replication"u8))
        {
            Line("role", isReplica ? "slave" : "master");
            if (isReplica && status?.LeaderApi is { } leader)
            {
                int colon = leader.LastIndexOf(':');
                Line("master_host", leader[..colon]);
                Line("master_port", leader[(colon + 1)..]);
                Line("master_link_status", status.IsLeaderHeard ? "up" : "down");
            }
            else
            {
                Line("connected_slaves", (isCluster ? Math.Max(0, (status?.Members.Count ?? 1) - 1) : 0).ToString(CultureInfo.InvariantCulture));
            }
        }

        if (Wants(args, "Cluster"u8)) Line("cluster_enabled", isCluster ? "1" : "0");
        if (mayObserve && Wants(args, "Keyspace"u8) && status is { KeyCount: > 0 })
            Line("db0", $"keys={status.KeyCount},expires={status.ExpiringKeyCount},avg_ttl=0");

        return text.ToString();

        bool Wants(in RespArgs wanted, ReadOnlySpan<byte> section)
        {
            bool isWanted = wanted.Count == 1;
            for (int i = 1; i < wanted.Count && !isWanted; i++)
                isWanted = wanted.Is(i, section) || wanted.Is(i, "ALL"u8) || wanted.Is(i, "DEFAULT"u8) || wanted.Is(i, "EVERYTHING"u8);

            if (isWanted) text.Append(text.Length > 0 ? "\r\n# " : "# ").Append(Encoding.ASCII.GetString(section)).Append("\r\n");
            return isWanted;
        }

        void Line(string name, string value) => text.Append(name).Append(':').Append(value).Append("\r\n");
    }

    /// <summary>Returns an id with the 40 digits that clients expect.</summary>
    public static string IdOf(string id) => id.PadLeft(40, '0');
}
