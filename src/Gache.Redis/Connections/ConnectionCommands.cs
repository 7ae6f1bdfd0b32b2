using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Redis.Acl;
using Gache.Redis.PubSub;
using Gache.Redis.Search;
using Gache.Redis.Sentinel;
using Gache.Redis.Sessions;
using static Gache.Commands.CommandTraits;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Connections;

/// <summary>Commands that set up, test and end a connection.</summary>
internal static class ConnectionCommands
{
    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("HELLO", "[2 \\| 3] [AUTH name password] [SETNAME name]", -1, ForApplications,
            "selects the protocol version, and optionally logs in", Fast) with
        {
            IsForAll = true, LoginOf = LoginOfHello, Answer = Hello,
        },
        Of("AUTH", "[name] password", -2, ForApplications, "logs in with a [password or a token](security.md)", Fast) with
        {
            IsForAll = true, LoginOf = LoginOfAuth,
            Answer = static (RedisSession _, in RespArgs args, RespWriter reply) =>
            {
                if (args.Count > 3) reply.Error(CommandErrors.Syntax);
                else reply.Ok();
            },
        },
        AclCommands.Row,
        ClientCommand.Row,
        Of("SELECT", "database", 2, ForApplications, "selects a database, from 0 to 15", Fast | SelectsDatabase) with { Answer = Select },
        Of("PING", "[text]", -1, ForApplications,
            "returns PONG or the given text; returns `LOADING` until the node is ready", Fast | ForSubscribers | HealthCheck) with
        {
            Answer = static (RedisSession session, in RespArgs args, RespWriter reply) =>
            {
                if (args.Count > 2) reply.Error(CommandErrors.WrongCount("PING"));
                else if (session.OnlyReceives) SubscribeCommands.Pong(args, reply);
                else if (session.Host.IsLoading) reply.Error(RedisErrors.Loading);
                else if (session.Host.Outage.SendsAway(session)) reply.Error(Outage.Error);
                else if (args.Count == 2) reply.Bulk(args.Span(1));
                else reply.Status("PONG"u8);
            },
        },
        Of("ECHO", "text", 2, ForApplications, "returns the text", Fast) with
        {
            Answer = static (RedisSession session, in RespArgs args, RespWriter reply) =>
            {
                // This is the probe of StackExchange.Redis. See Sentinel/DESIGN.md.
                if (session.Host.Settings.ClosesClients && session.Host.IsLoading) reply.Error(RedisErrors.Loading);
                else if (session.Host.Outage.SendsAway(session)) reply.Error(Outage.Error);
                else reply.Bulk(args.Span(1));
            },
        },
        Of("QUIT", "", -1, ForApplications, "closes the connection", Fast | ForSubscribers | EndsConnection) with
        {
            IsForAll = true, IsNeverQueued = true,
            Answer = static (RedisSession session, in RespArgs _, RespWriter reply) =>
            {
                session.IsEnding = true;
                reply.Ok();
            },
        },
        Of("RESET", "", 1, ForApplications,
            "resets the connection: logs out, discards any transaction, and switches to protocol version 2", Fast | ForSubscribers) with
        {
            IsForAll = true, IsNeverQueued = true,
            Answer = static (RedisSession session, in RespArgs _, RespWriter _) =>
            {
                session.Reset();
                session.Details.Name = "";
                session.Monitor = null;
                SilentReplies.TurnOn(session, "RESET"u8);
            },
        },
    ];

    private static RedisCommand Of(
        string name, string syntax, int arity, ApplicationUse applications, string summary, CommandTraits traits = default) =>
        new(name, CommandGroup.Connection, syntax, arity, summary) { Applications = applications, Traits = traits };

    private static void Select(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (CommandErrors.OfDatabase(args.Span(1), session.Database, out int database) is { } error)
        {
            reply.Error(error);
            return;
        }

        session.Database = database;
        reply.Ok();
    }

    private static void Hello(RedisSession session, in RespArgs args, RespWriter reply)
    {
        bool isVersion3 = reply.IsVersion3;
        if (args.Count > 1)
        {
            if (!Numbers.TryParse(args.Span(1), out long version))
            {
                reply.Error("ERR Protocol version is not an integer or out of range");
                return;
            }

            if (version is not (2 or 3))
            {
                reply.Error("NOPROTO unsupported protocol version");
                return;
            }

            isVersion3 = version == 3;
        }

        string? name = null;
        for (int i = 2; i < args.Count; i++)
        {
            if (args.Is(i, "AUTH"u8) && i + 2 < args.Count)
            {
                i += 2; // the session has logged in already
            }
            else if (args.Is(i, "SETNAME"u8) && i + 1 < args.Count)
            {
                if (ClientCommand.ErrorOfName(args.Span(++i)) is { } wrong)
                {
                    reply.Error(wrong);
                    return;
                }

                name = args.Text(i);
            }
            else
            {
                reply.Error($"ERR Syntax error in HELLO option '{args.Text(i)}'");
                return;
            }
        }

        string? unknown = session.Login.Identify(out Grant grant);
        if (unknown is not null || !RedisLogin.IsKnown(grant))
        {
            reply.Error(unknown ?? $"{RedisErrors.NoLogin}, or with HELLO 3 AUTH NAME TOKEN");
            return;
        }

        if (name is not null) session.Details.Name = name;
        reply.IsVersion3 = isVersion3;
        (bool isCluster, bool isReplica) = session.SeenAs(grant);
        string zone = session.Host.Settings.Zone;
        reply.Map(zone.Length > 0 ? 8 : 7);
        reply.Field("server", "redis"); // redis-py refuses its own cache for any other name
        reply.Field("version", CommandTable.RedisVersion);
        reply.Field("proto", isVersion3 ? 3 : 2);
        reply.Field("id", session.Id);
        reply.Field("mode", session.Host.Sentinel is not null ? "sentinel" : isCluster ? "cluster" : "standalone");
        reply.Field("role", isReplica ? "replica" : "master");
        reply.Bulk("modules");
        BuiltInModules.Write(session, reply);
        if (zone.Length > 0) reply.Field("availability_zone", zone);
    }

    private static (string? Name, string Secret)? LoginOfHello(RespArgs args)
    {
        if (args.Count < 2 || !Numbers.TryParse(args.Span(1), out long version) || version is not (2 or 3)) return null;
        (string? Name, string Secret)? last = null;
        for (int i = 2; i + 2 < args.Count; i += args.Is(i, "AUTH"u8) ? 3 : 2)
        {
            if (args.Is(i, "AUTH"u8)) last = (args.Text(i + 1), args.Text(i + 2));
            else if (!args.Is(i, "SETNAME"u8)) break;
        }

        return last;
    }

    private static (string? Name, string Secret)? LoginOfAuth(RespArgs args) =>
        args.Count > 3 ? null : (args.Count == 3 ? args.Text(1) : null, args.Text(args.Count - 1));
}
