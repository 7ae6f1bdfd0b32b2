using Gache.Commands;
using Gache.Redis.Cluster;
using Gache.Replication;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Sentinel;

/// <summary>The commands of the Sentinel port. Those that set up a connection are the rows of the API port.</summary>
internal static class SentinelCommands
{
    private const string Syntax = "GET-MASTER-ADDR-BY-NAME name \\| MASTERS \\| MASTER name \\| REPLICAS name \\| SLAVES name "
        + "\\| SENTINELS name \\| CKQUORUM name \\| MYID";

    private static readonly string[] Shared =
        ["HELLO", "AUTH", "CLIENT", "PING", "ECHO", "QUIT", "RESET", "INFO", "SUBSCRIBE", "UNSUBSCRIBE", "PSUBSCRIBE", "PUNSUBSCRIBE"];

    private static readonly RedisCommand Row = new("SENTINEL", CommandGroup.Cluster, Syntax, -2, "returns the address of the master")
    {
        Later = AnswerAsync,
        IgnoresRules = true,
        Applications = ForApplications,
        Index = RedisCommands.All.Count,
    };

    /// <summary>Finds the commands by their names.</summary>
    public static CommandIndex<RedisCommand> ByName { get; } = new([Subcommands.WithHelp(Row), .. RedisCommands.All.Select(AtThisPort)]);

    /// <summary>Ends a session at its handshake if there is no master. Its client then asks the next Sentinel.</summary>
    /// <remarks>No reply has that effect on all clients. DESIGN.md has the table.</remarks>
    public static async ValueTask EndIfNoMasterAsync(RedisSession session)
    {
        bool isHandshake = session.RowAt(session.Next)?.Name is "HELLO" or "AUTH" or "PING" or "ECHO";
        if (!isHandshake || session.Subscriber is { Count: > 0 }) return;
        session.Deadline.Start();
        SentinelPeer? master = await session.Host.Sentinel!.FindMasterAsync(session.Deadline.MayStart).ConfigureAwait(false);
        if (master is null) session.IsEnding = true;
    }

    private static RedisCommand AtThisPort(RedisCommand command) =>
        Shared.Contains(command.Name) ? command with { IgnoresRules = command.Name != "CLIENT" } // CLIENT KILL would need no right
        : command.Name == "ROLE" ? command with { Answer = Role, IgnoresRules = true }
        : new RedisCommand(command.Name, CommandGroup.Connection, "", -1, "")
        {
            Answer = Refuse, Index = command.Index, Applications = ForApplications,
        };

    private static void Refuse(RedisSession session, in RespArgs args, RespWriter reply) =>
        reply.Error($"ERR unknown command '{args.Text(0)}': this is a Sentinel port; "
            + $"send data commands to {session.Host.Settings.AdvertisedApi}");

    private static void Role(RedisSession session, in RespArgs args, RespWriter reply)
    {
        reply.Array(2);
        reply.Bulk("sentinel");
        reply.Array(1);
        reply.Bulk(session.Host.Sentinel!.Name);
    }

    private static async Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        NodeSentinel sentinel = session.Host.Sentinel!;
        bool isNamed = args.Count == 3 && args.Text(2) == sentinel.Name;
        SentinelPeer? master = await sentinel.FindMasterAsync(session.Deadline.MayStart).ConfigureAwait(false);
        ReplicaStatus? status = session.Host.Shard?.Status;
        switch (args.Text(1).ToUpperInvariant(), args.Count)
        {
            case ("GET-MASTER-ADDR-BY-NAME", 3) when !isNamed:
                reply.NullArray();
                break;
            case ("MASTER" or "REPLICAS" or "SLAVES" or "SENTINELS" or "CKQUORUM", 3) when !isNamed:
                reply.Error($"ERR No such master with that name. The master name is {sentinel.Name} (--sentinel-name)");
                break;
            case ("GET-MASTER-ADDR-BY-NAME" or "MASTER" or "REPLICAS" or "SLAVES" or "SENTINELS", 3) or ("MASTERS", 2) when master is null:
                session.IsEnding = true; // without a reply, as in EndIfNoMasterAsync
                break;
            case ("GET-MASTER-ADDR-BY-NAME", 3):
                WriteAddress(master!, reply);
                break;
            case ("MASTERS", 2):
                reply.Array(1);
                WriteMaster(sentinel, master!, status!, reply);
                break;
            case ("MASTER", 3):
                WriteMaster(sentinel, master!, status!, reply);
                break;
            case ("REPLICAS", 3):
                WriteReplicas(sentinel, master!, reply);
                break;
            case ("SLAVES", 3):
                reply.Array(0); // DESIGN.md says why
                break;
            case ("SENTINELS", 3):
                IReadOnlyList<SentinelPeer> others = sentinel.Others;
                reply.Array(others.Count);
                foreach (SentinelPeer other in others) WriteRecord(other, other.RunId, "sentinel", [], reply);
                break;
            case ("CKQUORUM", 3):
                if (master is null) reply.Error("NOQUORUM this node has no leader: ask another Sentinel");
                else reply.Status("OK a majority of the voters follows the leader"u8);
                break;
            case ("MYID", 2):
                reply.Bulk(ClusterCommands.IdOf(status?.Node.ToString() ?? ""));
                break;
            case ("FAILOVER", _):
                reply.Error("ERR unknown subcommand 'FAILOVER': use gache cluster transfer");
                break;
            default:
                reply.Error($"ERR unknown subcommand or wrong number of arguments: SENTINEL supports {Row.PlainSyntax}");
                break;
        }
    }

    private static void WriteAddress(SentinelPeer master, RespWriter reply)
    {
        reply.Array(2);
        reply.Bulk(master.Address.Host);
        reply.Bulk($"{master.Address.Port}");
    }

    private static void WriteMaster(NodeSentinel sentinel, SentinelPeer master, ReplicaStatus status, RespWriter reply)
    {
        (string, string)[] more =
        [
            ("role-reported", "master"),
            ("config-epoch", $"{status.Term}"),
            ("num-slaves", $"{sentinel.MembersBeside(master).Count}"),
            ("num-other-sentinels", $"{sentinel.Others.Count}"),
            ("quorum", $"{(status.Members.Count(static member => member.IsVoter) / 2) + 1}"),
        ];
        WriteRecord(master, sentinel.Name, "master", more, reply);
    }

    private static void WriteReplicas(NodeSentinel sentinel, SentinelPeer master, RespWriter reply)
    {
        List<SentinelPeer> replicas = sentinel.MembersBeside(master);
        (string, string)[] more =
            [("master-link-status", "ok"), ("master-host", master.Address.Host), ("master-port", $"{master.Address.Port}")];
        reply.Array(replicas.Count);
        foreach (SentinelPeer replica in replicas) WriteRecord(replica, $"{replica.Address}", "slave", more, reply);
    }

    private static void WriteRecord(SentinelPeer peer, string name, string role, (string, string)[] more, RespWriter reply)
    {
        (string, string)[] fields =
        [
            ("name", name),
            ("ip", peer.Address.Host),
            ("port", $"{peer.Address.Port}"),
            ("runid", peer.RunId),
            ("flags", peer.IsDown ? $"s_down,{role}" : role),
            .. more,
        ];
        reply.Map(fields.Length);
        foreach ((string key, string value) in fields) reply.Field(key, value);
    }
}
