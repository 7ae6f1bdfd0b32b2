using Gache.Commands;
using Gache.Node.Tracking;
using static Gache.Commands.CommandTraits;

namespace Gache.Node.Sessions;

/// <summary>Commands that choose how a session runs its later commands.</summary>
internal static class SessionCommands
{
    /// <summary>The row of SELECT.</summary>
    public static RedisCommand Select { get; } = new(
        "SELECT", CommandGroup.Connection, "database", 2, "selects a database, from 0 to 15")
    {
        Traits = Fast | SelectsDatabase,
        Answer = static (RedisSession session, in RespArgs args, RespWriter reply) =>
        {
            if (CommandErrors.OfDatabase(args.Span(1), out int database) is { } error)
            {
                reply.Error(error);
                return;
            }

            session.Database = database;
            reply.Ok();
        },
    };

    /// <summary>The row of READONLY.</summary>
    public static RedisCommand ReadOnly { get; } =
        Switch("READONLY", isReadOnly: true,
            "lets a follower answer reads instead of sending `MOVED`; reads may be stale while there is no leader");

    /// <summary>The row of READWRITE.</summary>
    public static RedisCommand ReadWrite { get; } = Switch("READWRITE", isReadOnly: false, "ends READONLY");

    /// <summary>The row of CLIENT. The server adds the subcommands that are about connections.</summary>
    public static RedisCommand Client { get; } = new(
        "CLIENT", CommandGroup.Connection,
        "TRACKING (ON \\| OFF) [REDIRECT id] [BCAST] [PREFIX prefix…] [OPTIN] [OPTOUT] [NOLOOP] \\| CACHING (YES \\| NO) "
            + "\\| GETREDIR \\| TRACKINGINFO \\| STANDALONE",
        -2, "configures the connection")
    {
        Answer = AnswerClient, WaitsIf = static args => args.Is(1, "TRACKING"u8), Later = TrackingCommands.SwitchAsync,
    };

    private static RedisCommand Switch(string name, bool isReadOnly, string summary) => new(name, CommandGroup.Cluster, "", 1, summary)
    {
        Traits = Fast,
        Answer = (RedisSession session, in RespArgs _, RespWriter reply) =>
        {
            session.IsReadOnly = isReadOnly;
            reply.Ok();
        },
    };

    private static void AnswerClient(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (args.Is(1, "STANDALONE"u8) && args.Count == 2) BecomeStandalone(session, reply);
        else if (args.Is(1, "CACHING"u8) && args.Count == 3) ChooseCaching(session, args, reply);
        else if (args.Is(1, "GETREDIR"u8) && args.Count == 2) reply.Number(session.Tracking?.RedirectId ?? -1);
        else if (args.Is(1, "TRACKINGINFO"u8) && args.Count == 2) TrackingCommands.Describe(session.Tracking, reply);
        else reply.Error(session.Host.Rows.Find(args.Span(0))!.UnknownSubcommand(args)); // that row names all subcommands
    }

    private static void BecomeStandalone(RedisSession session, RespWriter reply)
    {
        session.IsStandalone = true;
        reply.Ok();
    }

    private static void ChooseCaching(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (TrackingCommands.ChooseCaching(session, args) is { } error) reply.Error(error);
        else reply.Ok();
    }
}
