using System.Globalization;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Redis.Acl;
using Gache.Redis.Cluster;
using Gache.Redis.Metrics;
using Gache.Redis.Search;
using static Gache.Commands.CommandTraits;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Admin;

/// <summary>Commands that describe the node.</summary>
internal static class ServerCommands
{
    private const string CommandSyntax = "COUNT \\| INFO [name…] \\| DOCS [name…] \\| LIST [FILTERBY filter value] "
        + "\\| GETKEYS command… \\| GETKEYSANDFLAGS command…";

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("COMMAND", CommandSyntax, -1, ForApplications,
            "describes commands; without a subcommand, it describes all commands") with
        {
            Answer = CommandList.Answer, Later = CommandList.AnswerAsync, WaitsIf = static args => args.Count > 2,
        },
        Of("CONFIG", "GET pattern… \\| SET name value… \\| RESETSTAT", -2, ForApplications,
            "returns settings, or changes them for the whole cluster; SET needs `--admin`, and RESETSTAT needs `--operate`",
            CommandTraits.Admin) with
        {
            Answer = ConfigCommand.Answer, Later = ConfigCommand.AnswerLaterAsync,
            WaitsIf = static args => args.Is(1, "SET"u8) || (args.Is(1, "RESETSTAT"u8) && args.Count == 2),
        },
        Of("INFO", "[section…]", -1, ForApplications,
            "returns information about the node; you need `--observe` to see counters, and memory, CPU and key statistics", Dangerous) with
        {
            Answer = static (RedisSession session, in RespArgs args, RespWriter reply) => reply.Bulk(InfoText.Write(session, args)),
            WaitsIf = static args => InfoText.MayWait(args) || EvictionCount.IsWantedBy(args),
            Later = static (session, args, reply) => EvictionCount.IsWantedBy(args)
                ? EvictionCount.AnswerAsync(session, reply)
                : InfoText.AnswerWithKeysAsync(session, args, reply),
        },
        Of("SLOWLOG", "GET [count] \\| LEN \\| RESET", -2, ForApplications,
            "shows the most recent slow commands; RESET also needs `--operate`",
            CommandTraits.Admin) with
        {
            Needs = Rights.Observe, Later = SlowLog.AnswerAsync,
            WaitsIf = static args =>
                args.Is(1, "GET"u8) ? args.Count <= 3 : args.Count == 2 && (args.Is(1, "LEN"u8) || args.Is(1, "RESET"u8)),
            Answer = static (RedisSession _, in RespArgs args, RespWriter reply) => reply.Error(RedisCommands.UnknownSubcommand(args)),
        },
        ClientMonitor.Row,
        Of("LATENCY", "LATEST \\| HISTORY event \\| RESET [event…] \\| HISTOGRAM [name…]", -2, ForApplications,
            "returns an empty reply, as Redis does when its latency monitor is off", CommandTraits.Admin) with
        {
            Needs = Rights.Observe,
            Answer = static (RedisSession _, in RespArgs args, RespWriter reply) =>
            {
                if (args.Is(1, "LATEST"u8) && args.Count == 2) reply.Array(0);
                else if (args.Is(1, "HISTORY"u8) && args.Count == 3) reply.Array(0);
                else if (args.Is(1, "RESET"u8)) reply.Number(0);
                else if (args.Is(1, "HISTOGRAM"u8)) reply.Map(0);
                else reply.Error(RedisCommands.UnknownSubcommand(args));
            },
        },
        Of("MODULE", "LIST", -2, ForApplications, "lists `ReJSON` and `search`, if JSON is turned on", CommandTraits.Admin) with
        {
            Answer = static (RedisSession session, in RespArgs args, RespWriter reply) =>
            {
                if (args.Is(1, "LIST"u8) && args.Count == 2) BuiltInModules.Write(session, reply);
                else reply.Error(RedisCommands.UnknownSubcommand(args).FollowedBy(". gache loads no modules. JSON is built in"));
            },
        },
        Of("LASTSAVE", "", 1, ForApplications,
            "returns the time of the last `gache backup`, in seconds since 1970; 0 if there was none", Fast) with
        {
            Answer = static (RedisSession session, in RespArgs _, RespWriter reply) =>
                reply.Number(session.Host.Settings.Saves?.LastSaveSeconds ?? session.Host.Live.Values.LastBackupSeconds),
        },
        Of("TIME", "", 1, ForApplications, "returns the node's time: seconds since 1970, and microseconds", Fast) with
        {
            Answer = static (RedisSession session, in RespArgs _, RespWriter reply) =>
            {
                long microseconds = (session.Host.Router.Time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
                reply.Array(2);
                reply.Bulk((microseconds / 1_000_000).ToString(CultureInfo.InvariantCulture));
                reply.Bulk((microseconds % 1_000_000).ToString(CultureInfo.InvariantCulture));
            },
        },
        .. WaitCommands.All,
    ];

    private static RedisCommand Of(
        string name, string syntax, int arity, ApplicationUse applications, string summary, CommandTraits traits = default) =>
        new(name, CommandGroup.Connection, syntax, arity, summary) { Applications = applications, Traits = traits };
}
