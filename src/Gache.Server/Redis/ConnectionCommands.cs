using System.Globalization;
using System.Text;
using Gache.Server.Access;

namespace Gache.Server.Redis;

/// <summary>Commands on the connection and the node.</summary>
internal static class ConnectionCommands
{
    /// <summary>The version of Redis that gache reports, because some clients need one. Its commands are those of this version.</summary>
    public const string RedisVersion = "7.2.0";

    private const int LongestName = 256;

    private static readonly (string Name, string Value)[] Config =
    [
        ("databases", "1"), ("replica-read-only", "yes"), ("slave-read-only", "yes"), ("timeout", "0"), ("save", ""), ("appendonly", "yes"),
    ];

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("HELLO", "[2 \\| 3] [AUTH name token] [SETNAME name]", -1, "chooses the version of the protocol, and logs in") with { IsForAll = true, Answer = Hello },
        Of("AUTH", "[name] token", -2, "logs in with a user's [token](security.md)") with { IsForAll = true, Answer = LogIn },
        Of("CLIENT", "SETNAME \\| GETNAME \\| SETINFO \\| ID \\| INFO \\| LIST [TYPE type] [ID id…]", -2, "names the connection, or describes connections; LIST needs `--observe`") with { Answer = Client },
        Of("SELECT", "0", 2, "does nothing: there is one database") with
        {
            Answer = static (RedisSession _, in RespArgs args, RespWriter reply) =>
            {
                if (!Numbers.TryParse(args.Span(1), out long database)) reply.Error(RedisErrors.NotANumber);
                else if (database != 0) reply.Error("ERR DB index is out of range: gache has one database; use keys that begin differently");
                else reply.Ok();
            },
        },
        Of("PING", "[text]", -1, "answers PONG, or the text") with
        {
            Answer = static (RedisSession _, in RespArgs args, RespWriter reply) =>
            {
                if (args.Count > 2) reply.Error(RedisErrors.WrongCount("PING"));
                else if (args.Count == 2) reply.Bulk(args.Span(1));
                else reply.Status("PONG"u8);
            },
        },
        Of("ECHO", "text", 2, "returns the text") with { Answer = static (RedisSession _, in RespArgs args, RespWriter reply) => reply.Bulk(args.Span(1)) },
        Of("QUIT", "", -1, "ends the connection") with
        {
            IsForAll = true, IsNeverQueued = true,
            Answer = static (RedisSession session, in RespArgs _, RespWriter reply) =>
            {
                session.IsEnding = true;
                reply.Ok();
            },
        },
        Of("RESET", "", 1, "resets the connection: no login, no transaction, protocol version 2") with
        {
            IsForAll = true, IsNeverQueued = true,
            Answer = static (RedisSession session, in RespArgs _, RespWriter reply) =>
            {
                session.Reset();
                reply.IsVersion3 = false;
                reply.Status("RESET"u8);
            },
        },
        Of("COMMAND", "[COUNT \\| INFO name… \\| DOCS name…]", -1, "describes these commands") with { Answer = CommandList.Answer },
        Of("CONFIG", "GET pattern…", -2, "returns the few settings that clients ask for") with { Answer = GetConfig },
        Of("INFO", "[section…]", -1, "describes the node; memory and keys need `--observe`") with { Answer = static (RedisSession session, in RespArgs args, RespWriter reply) => reply.Bulk(InfoText.Write(session, args)) },
        Of("TIME", "", 1, "returns the node's time: seconds since 1970, and microseconds") with
        {
            Answer = static (RedisSession _, in RespArgs _, RespWriter reply) =>
            {
                long microseconds = (DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
                reply.Array(2);
                reply.Bulk((microseconds / 1_000_000).ToString(CultureInfo.InvariantCulture));
                reply.Bulk((microseconds % 1_000_000).ToString(CultureInfo.InvariantCulture));
            },
        },
        Of("DBSIZE", "", 1, "counts the keys of the node's shard") with
        {
            Needs = Rights.Observe, Later = static (session, _, reply) => ClusterCommands.CountAsync(session, static store => store.KeyCount, reply),
        },
        Of("WAIT", "replicas ms", 3, "returns how many other nodes certainly have all acknowledged writes on disk; does not wait") with
        {
            Answer = static (RedisSession session, in RespArgs args, RespWriter reply) =>
            {
                if (!Numbers.TryParse(args.Span(1), out _) || !Numbers.TryParse(args.Span(2), out long timeout)) reply.Error(RedisErrors.NotANumber);
                else if (timeout < 0) reply.Error("ERR timeout is negative");
                else reply.Number((session.Server.Shard?.Status.Members.Count(static member => member.Role != "learner") ?? 1) / 2);
            },
        },
    ];

    private static RedisCommand Of(string name, string words, int arity, string does) => new(name, CommandGroup.Connection, words, arity, does);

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
                if (session.LogIn(args.Text(i + 1), args.Text(i + 2)) is { } refused)
                {
                    reply.Error(refused);
                    return;
                }

                i += 2;
            }
            else if (args.Is(i, "SETNAME"u8) && i + 1 < args.Count)
            {
                if (ErrorOfName(args.Span(++i)) is { } wrong)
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

        string? unknown = session.Identify(out Grant grant);
        if (unknown is not null || !RedisSession.IsKnown(grant))
        {
            reply.Error(unknown ?? $"{RedisErrors.NoLogin}, or with HELLO 3 AUTH NAME TOKEN");
            return;
        }

        if (name is not null) session.Name = name;
        reply.IsVersion3 = isVersion3;
        session.Version = isVersion3 ? 3 : 2;
        (bool isCluster, bool isReplica) = session.SeenAs(grant);
        reply.Map(7);
        Pair("server", "gache");
        Pair("version", RedisVersion);
        reply.Bulk("proto");
        reply.Number(isVersion3 ? 3 : 2);
        reply.Bulk("id");
        reply.Number(session.Id);
        Pair("mode", isCluster ? "cluster" : "standalone");
        Pair("role", isReplica ? "replica" : "master");
        reply.Bulk("modules");
        reply.Array(0);

        void Pair(string key, string value)
        {
            reply.Bulk(key);
            reply.Bulk(value);
        }
    }

    /// <summary>Returns the error if a connection cannot have a name, or null. CLIENT LIST shows all names, each in one line.</summary>
    private static string? ErrorOfName(ReadOnlySpan<byte> name) =>
        name.Length > LongestName ? $"ERR a connection's name has at most {LongestName} bytes"
        : name.ContainsAnyExceptInRange((byte)'!', (byte)'~') ? "ERR Client names cannot contain spaces, newlines or special characters." : null;

    private static void LogIn(RedisSession session, in RespArgs args, RespWriter reply)
    {
        string? error = args.Count switch
        {
            2 => session.LogIn(null, args.Text(1)),
            3 => session.LogIn(args.Text(1), args.Text(2)),
            _ => RedisErrors.Syntax,
        };
        if (error is null) reply.Ok();
        else reply.Error(error);
    }

    private static void Client(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (args.Is(1, "SETNAME"u8) && args.Count == 3)
        {
            if (ErrorOfName(args.Span(2)) is { } wrong) reply.Error(wrong);
            else
            {
                session.Name = args.Text(2);
                reply.Ok();
            }
        }
        else if (args.Is(1, "GETNAME"u8) && args.Count == 2)
        {
            if (session.Name.Length > 0) reply.Bulk(session.Name);
            else reply.Null();
        }
        else if (args.Is(1, "SETINFO"u8) && args.Count == 4)
        {
            bool isName = args.Is(2, "LIB-NAME"u8);
            if (!isName && !args.Is(2, "LIB-VER"u8)) reply.Error($"ERR Unrecognized option '{args.Text(2)}'");
            else if (args.Span(3).Length > 64 || args.Span(3).ContainsAnyExceptInRange((byte)'!', (byte)'~')) reply.Error($"ERR {args.Text(2).ToLowerInvariant()} cannot contain spaces, newlines or special characters.");
            else
            {
                if (isName) session.Library = args.Text(3);
                else session.LibraryVersion = args.Text(3);
                reply.Ok();
            }
        }
        else if (args.Is(1, "ID"u8) && args.Count == 2)
        {
            reply.Number(session.Id);
        }
        else if (args.Is(1, "INFO"u8) && args.Count == 2)
        {
            reply.Bulk(session.Describe() + "\n");
        }
        else if (args.Is(1, "LIST"u8))
        {
            if (session.Identify(out Grant grant) is not null || grant.For(Rights.Observe) is null)
            {
                reply.Error(RedisErrors.Of(Refused.OfRole(grant, Rights.Observe)));
                return;
            }

            if (ErrorOfFilter(args, out HashSet<long>? ids) is { } wrong)
            {
                reply.Error(wrong);
                return;
            }

            var text = new StringBuilder();
            foreach (RedisSession one in session.Server.Sessions.Values.OrderBy(one => one.Id))
                if (ids?.Contains(one.Id) is not false) text.Append(one.Describe()).Append('\n');

            reply.Bulk(text.ToString());
        }
        else
        {
            reply.Error(RedisErrors.UnknownSubcommand(args));
        }
    }

    /// <summary>Reads the options of CLIENT LIST.</summary>
    /// <param name="args">The command.</param>
    /// <param name="ids">The connections to show; null for all.</param>
    /// <returns>The error, or null.</returns>
    private static string? ErrorOfFilter(in RespArgs args, out HashSet<long>? ids)
    {
        ids = null;
        if (args.Count == 2) return null;
        if (args.Is(2, "TYPE"u8) && args.Count == 4)
        {
            if (args.Is(3, "NORMAL"u8)) return null;
            ids = []; // all connections are normal ones
            return args.Is(3, "MASTER"u8) || args.Is(3, "REPLICA"u8) || args.Is(3, "SLAVE"u8) || args.Is(3, "PUBSUB"u8) ? null : $"ERR Unknown client type '{args.Text(3)}'";
        }

        if (!args.Is(2, "ID"u8) || args.Count == 3) return RedisErrors.Syntax;
        ids = [];
        for (int i = 3; i < args.Count; i++)
        {
            if (!Numbers.TryParse(args.Span(i), out long id) || id < 1) return "ERR Invalid client ID";
            ids.Add(id);
        }

        return null;
    }

    private static void GetConfig(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (!args.Is(1, "GET"u8))
        {
            reply.Error("ERR CONFIG has only GET here: gache is configured with options (./gache --help)");
            return;
        }

        var found = new List<(string Name, string Value)>();
        foreach ((string name, string value) in Config)
        {
            for (int i = 2; i < args.Count; i++)
            {
                if (!Glob.IsMatch(args.Span(i), Encoding.ASCII.GetBytes(name), ignoresCase: true)) continue;
                found.Add((name, value));
                break;
            }
        }

        reply.Map(found.Count);
        foreach ((string name, string value) in found)
        {
            reply.Bulk(name);
            reply.Bulk(value);
        }
    }
}

/// <summary>Answers COMMAND from the table.</summary>
internal static class CommandList
{
    private const int MostNames = 512; // more than Redis has commands; the reply takes no memory from a budget (P10)

    /// <summary>Answers the command.</summary>
    public static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (args.Count - 2 > MostNames)
        {
            reply.Error($"ERR COMMAND describes at most {MostNames} commands at once");
        }
        else if (args.Count == 1)
        {
            reply.Array(CommandTable.All.Count);
            foreach (RedisCommand command in CommandTable.All) Describe(reply, command);
        }
        else if (args.Is(1, "COUNT"u8) && args.Count == 2)
        {
            reply.Number(CommandTable.All.Count);
        }
        else if (args.Is(1, "INFO"u8))
        {
            if (args.Count == 2)
            {
                reply.Array(CommandTable.All.Count);
                foreach (RedisCommand command in CommandTable.All) Describe(reply, command);
                return;
            }

            reply.Array(args.Count - 2);
            for (int i = 2; i < args.Count; i++)
            {
                if (CommandTable.Find(args.Span(i)) is { } command) Describe(reply, command);
                else reply.NullArray();
            }
        }
        else if (args.Is(1, "DOCS"u8))
        {
            var named = new List<RedisCommand>();
            for (int i = 2; i < args.Count; i++)
                if (CommandTable.Find(args.Span(i)) is { } command) named.Add(command);

            IReadOnlyList<RedisCommand> told = args.Count == 2 ? CommandTable.All : named;
            reply.Map(told.Count);
            foreach (RedisCommand command in told)
            {
                reply.Bulk(command.Name.ToLowerInvariant());
                bool hasWords = command.Words.Length > 0;
                reply.Map(hasWords ? 4 : 3);
                reply.Bulk("summary");
                reply.Bulk(command.Does);
                reply.Bulk("since");
                reply.Bulk(ConnectionCommands.RedisVersion);
                reply.Bulk("group");
                reply.Bulk(command.Group.ToString().ToLowerInvariant());
                if (!hasWords) continue;
                reply.Bulk("arguments"); // one for all words, because redis-cli only shows them
                reply.Array(1);
                reply.Map(2);
                reply.Bulk("name");
                reply.Bulk(command.PlainWords);
                reply.Bulk("type");
                reply.Bulk("string");
            }
        }
        else
        {
            reply.Error(RedisErrors.UnknownSubcommand(args));
        }
    }

    private static void Describe(RespWriter reply, RedisCommand command)
    {
        reply.Array(10);
        reply.Bulk(command.Name.ToLowerInvariant());
        reply.Number(command.Arity);
        reply.Set(1);
        reply.Status(command.IsWrite ? "write"u8 : "readonly"u8);
        reply.Number(command.Keys.First);
        reply.Number(command.Keys.Last);
        reply.Number(command.Keys.Step);
        reply.Set(0); // categories of rights, hints, places of keys, subcommands
        reply.Array(0);
        reply.Array(0);
        reply.Array(0);
    }
}
