using System.Globalization;
using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Operate;
using Gache.Primitives;
using Gache.Redis.Acl;
using Gache.Redis.Keyspace;
using Gache.Replication;
using Gache.Store.Slots;
using static Gache.Commands.CommandTraits;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Cluster;

/// <summary>Commands with which clients learn which node leads which slots.</summary>
internal static class ClusterCommands
{
    private const string Syntax = "SLOTS \\| SHARDS \\| NODES \\| REPLICAS id \\| SLAVES id \\| INFO \\| MYID \\| MYSHARDID "
        + "\\| KEYSLOT key \\| COUNTKEYSINSLOT slot \\| GETKEYSINSLOT slot count";

    private static readonly AnswerAtOnce Nothing = static (RedisSession _, in RespArgs _, RespWriter reply) => reply.Ok();

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("CLUSTER", Syntax, -2, ForApplications, "describes the cluster") with { Needs = Rights.Observe, Later = AnswerAsync },
        Switch("READONLY", isReadOnly: true,
            "lets a follower answer reads instead of sending `MOVED`; reads may be stale while there is no leader"),
        Switch("READWRITE", isReadOnly: false, "ends READONLY"),
        Of("ASKING", "", 1, ForApplications,
            "has no effect, because a node forwards commands to the right node automatically", Fast) with { Answer = Nothing },
        Of("ROLE", "", 1, ForApplications,
            "returns `master`; in cluster mode, a follower returns `slave`", Fast | Dangerous) with { Answer = Role },
    ];

    /// <summary>Returns an id with the 40 digits that clients expect.</summary>
    public static string IdOf(string id) => id.PadLeft(40, '0');

    /// <summary>Returns the followers that a leader hears, each with the last entry that it has. WAIT counts the same ones.</summary>
    public static List<(HostPort Api, long Offset)> ReplicasOf(ReplicaStatus? status)
    {
        List<(HostPort Api, long Offset)> replicas = [];
        if (status is not { Role: ReplicaRole.Leader }) return replicas;
        foreach (MemberStatus member in status.Members.Where(one => one.Node != status.Node && one.IsReachable is true))
        {
            ulong offset = Math.Min(status.AppliedIndex, status.LastIndex - (member.LagEntries ?? 0));
            if (HostPort.TryParse(member.ApiAddress, out HostPort api)) replicas.Add((api, (long)offset));
        }

        return replicas;
    }

    private static RedisCommand Of(
        string name, string syntax, int arity, ApplicationUse applications, string summary, CommandTraits traits = default) =>
        new(name, CommandGroup.Cluster, syntax, arity, summary) { Applications = applications, Traits = traits };

    private static RedisCommand Switch(string name, bool isReadOnly, string summary) => new(name, CommandGroup.Cluster, "", 1, summary)
    {
        Applications = ForApplications,
        Traits = Fast,
        Answer = (RedisSession session, in RespArgs _, RespWriter reply) =>
        {
            session.IsReadOnly = isReadOnly;
            reply.Ok();
        },
    };

    private static void Role(RedisSession session, in RespArgs args, RespWriter reply)
    {
        session.Login.Identify(out Grant grant);
        ReplicaStatus? status = session.Host.Shard?.Status;
        if (session.SeenAs(grant) is (bool isCluster, IsReplica: false))
        {
            List<(HostPort Api, long Offset)> replicas = isCluster ? ReplicasOf(status) : [];
            reply.Array(3);
            reply.Bulk("master");
            reply.Number(replicas.Count > 0 ? (long)status!.AppliedIndex : 0);
            reply.Array(replicas.Count);
            foreach ((HostPort api, long offset) in replicas)
            {
                reply.Array(3);
                reply.Bulk(api.Host);
                reply.Bulk($"{api.Port}");
                reply.Bulk($"{offset}");
            }

            return;
        }

        bool isKnown = HostPort.TryParse(status?.LeaderApi ?? "", out HostPort leader);
        reply.Array(5);
        reply.Bulk("slave");
        reply.Bulk(isKnown ? leader.Host : "");
        reply.Number(isKnown ? leader.Port : 0);
        reply.Bulk(status is { IsLeaderHeard: true } ? "connected" : "connect");
        reply.Number(0);
    }

    private static async Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        RedisHost server = session.Host;
        if (args.Is(1, "KEYSLOT"u8) && args.Count == 3) reply.Number(Slot.Of(args.Span(2)));
        else if (!server.Settings.ShowsRedisCluster || session.IsStandalone) reply.Error("ERR This instance has cluster support disabled");
        else if (args.Is(1, "SLOTS"u8) && args.Count == 2) WriteSlots(await ShardsAsync(server).ConfigureAwait(false), reply);
        else if (args.Is(1, "SHARDS"u8) && args.Count == 2) WriteShards(await ShardsAsync(server).ConfigureAwait(false), reply);
        else if (args.Is(1, "NODES"u8) && args.Count == 2) reply.Bulk(Nodes(server, await ShardsAsync(server).ConfigureAwait(false)));
        else if (args.Is(1, "INFO"u8) && args.Count == 2) reply.Bulk(Info(server, await ShardsAsync(server).ConfigureAwait(false)));
        else if (args.Is(1, "MYID"u8) && args.Count == 2) reply.Bulk(IdOf(server.Shard?.Status.Node.ToString() ?? ""));
        else if (args.Is(1, "COUNTKEYSINSLOT"u8) && args.Count == 3) await CountInSlotAsync(session, args, reply).ConfigureAwait(false);
        else if (args.Is(1, "GETKEYSINSLOT"u8) && args.Count == 4) await ListSlotAsync(session, args, reply).ConfigureAwait(false);
        else if (args.Is(1, "MYSHARDID"u8) && args.Count == 2) reply.Bulk(ShardIdOf(server.Shard?.Status));
        else if ((args.Is(1, "REPLICAS"u8) || args.Is(1, "SLAVES"u8)) && args.Count == 3)
            WriteReplicas(server, await ShardsAsync(server).ConfigureAwait(false), args.Text(2), reply);
        else reply.Error(RedisCommands.UnknownSubcommand(args));
    }

    /// <summary>A node that only forwards shows itself as a master without slots, so it is a shard of its own.</summary>
    private static string ShardIdOf(ReplicaStatus? status) =>
        IdOf(status is { Shard.IsNone: false } ? status.Shard.ToString() : status?.Node.ToString() ?? "");

    private static async Task ListSlotAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (!Numbers.TryParse(args.Span(2), out long slot) || !Numbers.TryParse(args.Span(3), out long count))
            reply.Error(CommandErrors.NotANumber);
        else if (slot is < 0 or >= Slot.Count || count < 0) reply.Error("ERR Invalid slot or number of keys");
        else await ScanCommands.ListSlotAsync(session, (int)slot, count, reply).ConfigureAwait(false);
    }

    private static void WriteReplicas(RedisHost server, List<SeenShard> shards, string id, RespWriter reply)
    {
        // A line of CLUSTER NODES has the id first, and the master's id as its fourth field.
        string[][] lines =
            [.. Nodes(server, shards).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split(' '))];
        string[]? named = Array.Find(lines, fields => fields[0] == id);
        if (named is not [_, _, _, "-", ..])
        {
            reply.Error(named is null ? "ERR Unknown node: CLUSTER NODES lists the ids" : "ERR The specified node is not a master");
            return;
        }

        string[][] replicas = Array.FindAll(lines, fields => fields[3] == id);
        reply.Array(replicas.Length);
        foreach (string[] fields in replicas) reply.Bulk(string.Join(' ', fields));
    }

    private static async Task CountInSlotAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        int database = session.Database;
        if (Numbers.TryParse(args.Span(2), out long slot) && slot is >= 0 and < Slot.Count)
            await ScanCommands.CountAppliedAsync(session, store => store.KeyCountOf((int)slot, database), reply).ConfigureAwait(false);
        else reply.Error("ERR Invalid slot");
    }

    private static async Task<List<SeenShard>> ShardsAsync(RedisHost server) =>
        [.. (await server.Shards.ReadAsync().ConfigureAwait(false))
            .Where(static shard => shard.Members.Count > 0).Select(static shard => new SeenShard(shard))];

    private static void WriteSlots(List<SeenShard> shards, RespWriter reply)
    {
        reply.Array(shards.Sum(static shard => shard.Slots.Count));
        foreach (SeenShard shard in shards)
        {
            SeenMember[] answering = [.. shard.Members.Where(static member => member.IsMaster || (member.IsAlive && !member.IsLearner))];
            foreach ((int first, int last) in shard.Slots)
            {
                reply.Array(2 + answering.Length);
                reply.Number(first);
                reply.Number(last);
                foreach (SeenMember member in answering)
                {
                    reply.Array(4);
                    reply.Bulk(member.Api.Host);
                    reply.Number(member.Api.Port);
                    reply.Bulk(member.Id);
                    reply.Array(0);
                }
            }
        }
    }

    private static void WriteShards(List<SeenShard> shards, RespWriter reply)
    {
        reply.Array(shards.Count);
        foreach (SeenShard shard in shards)
        {
            reply.Map(2);
            reply.Bulk("slots");
            reply.Array(2 * shard.Slots.Count);
            foreach ((int first, int last) in shard.Slots)
            {
                reply.Number(first);
                reply.Number(last);
            }

            reply.Bulk("nodes");
            reply.Array(shard.Members.Count);
            foreach (SeenMember member in shard.Members)
            {
                reply.Map(member.NamedZone is null ? 7 : 8);
                reply.Field("id", member.Id);
                reply.Field("port", member.Api.Port);
                reply.Field("ip", member.Api.Host);
                reply.Field("endpoint", member.Api.Host);
                reply.Field("role", member.IsMaster ? "master" : "replica");
                reply.Field("replication-offset", 0);
                reply.Field("health", member.IsAlive ? "online" : "fail");
                if (member.NamedZone is not { } zone) continue;
                reply.Field("availability-zone", zone);
            }
        }
    }

    private static string Nodes(RedisHost server, List<SeenShard> shards)
    {
        string self = IdOf(server.Shard?.Status.Node.ToString() ?? "");
        var text = new StringBuilder();
        if (!IsListed(server, shards)) // clients need the line of the node that they ask
            text.Append(CultureInfo.InvariantCulture, $"{self} {server.Settings.AdvertisedApi}@0 myself,master - 0 0 0 connected\n");

        foreach (SeenShard shard in shards)
        {
            foreach (SeenMember member in shard.Members)
            {
                string flags = (member.Id == self ? "myself," : "") + (member.IsMaster ? "master" : "slave") + (member.IsAlive ? "" : ",fail");
                text.Append(CultureInfo.InvariantCulture, $"{member.Id} {member.Api.Host}:{member.Api.Port}@{member.ClusterPort} {flags} {(member.IsMaster ? "-" : shard.Members[0].Id)} 0 0 {shard.Epoch} {(member.IsAlive ? "connected" : "disconnected")}");
                if (member.IsMaster)
                {
                    foreach ((int first, int last) in shard.Slots) text.Append(CultureInfo.InvariantCulture, $" {first}{(first == last ? "" : $"-{last}")}");
                }

                text.Append('\n');
            }
        }

        return text.ToString();
    }

    /// <summary>Returns false if this node is no member of a shard: it only forwards commands, or is still joining.</summary>
    private static bool IsListed(RedisHost server, List<SeenShard> shards)
    {
        string self = IdOf(server.Shard?.Status.Node.ToString() ?? "");
        return shards.Exists(shard => shard.Members.Any(member => member.Id == self));
    }

    private static string Info(RedisHost server, List<SeenShard> shards)
    {
        int assigned = shards.Sum(static shard => shard.Slots.Sum(static range => range.Last - range.First + 1));
        int served = shards.Where(static shard => shard.HasLeader).Sum(static shard => shard.Slots.Sum(static range => range.Last - range.First + 1));
        int nodes = shards.Sum(static shard => shard.Members.Count) + (IsListed(server, shards) ? 0 : 1);
        ulong epoch = shards.Select(static shard => shard.Epoch).DefaultIfEmpty().Max();
        return string.Create(
            CultureInfo.InvariantCulture,
            $"cluster_enabled:1\r\ncluster_state:{(served == Slot.Count ? "ok" : "fail")}\r\ncluster_slots_assigned:{assigned}\r\ncluster_slots_ok:{served}\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:{assigned - served}\r\n")
            + string.Create(CultureInfo.InvariantCulture, $"cluster_known_nodes:{nodes}\r\ncluster_size:{shards.Count}\r\ncluster_current_epoch:{epoch}\r\ncluster_my_epoch:{epoch}\r\n");
    }

    /// <summary>
    /// A shard as clients of the Redis protocol see it. The leader is the master and comes first. Without a live leader,
    /// the live member with the lowest id is shown in its place, and commands that it gets wait for a leader.
    /// </summary>
    private sealed class SeenShard
    {
        public SeenShard(ShardView shard)
        {
            var set = new SlotSet();
            foreach (Gache.Cluster.Gossip.Records.SlotRange range in shard.Slots) set.AddRange(range.First, range.Last);
            Slots = [.. set.Ranges.Select(static range => (range.First, range.Last))];
            Epoch = shard.Slots.Select(static range => range.Epoch).DefaultIfEmpty().Max();
            MemberView master = shard.Members.OrderByDescending(static member => member.IsReachable is not false)
                .ThenBy(static member => member.Role switch { "leader" => 0, "voter" => 1, _ => 2 })
                .ThenBy(static member => member.Node).First();
            HasLeader = master is { Role: "leader", IsReachable: not false };
            Members = [new SeenMember(master, true), .. shard.Members.Where(member => member != master).Select(static member => new SeenMember(member, false))];
        }

        public IReadOnlyList<(int First, int Last)> Slots { get; }

        public ulong Epoch { get; }

        public bool HasLeader { get; }

        public IReadOnlyList<SeenMember> Members { get; }
    }

    private sealed class SeenMember(MemberView member, bool isMaster)
    {
        public string Id { get; } = IdOf(member.Node.ToString());

        public HostPort Api { get; } = HostPort.TryParse(member.ApiAddress, out HostPort api) ? api : default;

        public int ClusterPort { get; } = HostPort.TryParse(member.ClusterAddress, out HostPort cluster) ? cluster.Port : 0;

        public bool IsMaster => isMaster;

        /// <summary>Null for the default zone, as in Valkey: go-redis fails on a field of CLUSTER SHARDS that it does not know.</summary>
        public string? NamedZone { get; } = member.Zone == member.Host ? null : member.Zone;

        public bool IsLearner { get; } = member.Role == "learner";

        public bool IsAlive { get; } = member.IsReachable is not false && !member.IsMissing;
    }
}
