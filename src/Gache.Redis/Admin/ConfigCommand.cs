using System.Text;
using Gache.Commands;

namespace Gache.Redis.Admin;

/// <summary>Answers CONFIG with the settings that clients and tools ask for.</summary>
internal static class ConfigCommand
{
    private static readonly RespError NoRewrite =
        new(ErrorKind.UnsupportedSetting,
            "ERR CONFIG supports only GET, SET and RESETSTAT: CONFIG SET already saves each setting permanently");

    private static readonly RespError FileWins = new(
        ErrorKind.UnsupportedSetting,
        "ERR CONFIG supports only GET, SET and RESETSTAT: to keep a setting after a restart, edit the configuration file");

    /// <summary>Answers SET and RESETSTAT, which wait for other nodes.</summary>
    public static Task AnswerLaterAsync(RedisSession session, RespArgs args, RespWriter reply) =>
        !args.Is(1, "SET"u8) ? InfoStatistics.ResetAsync(session, reply)
        : session.Application != 0 ? ApplicationConfig.SetAsync(session, args, reply)
        : ConfigChange.AnswerAsync(session, args, reply);

    /// <summary>Answers the other subcommands.</summary>
    public static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (args.Is(1, "REWRITE"u8)) reply.Error(session.Host.Settings.Saves is null ? NoRewrite : FileWins);
        else if (args.Is(1, "RESETSTAT"u8)) reply.Error(CommandErrors.WrongCount("CONFIG|RESETSTAT"));
        else if (!args.Is(1, "GET"u8)) reply.Error(RedisCommands.UnknownSubcommand(args));
        else if (args.Count == 2) reply.Error(CommandErrors.WrongCount("CONFIG|GET"));
        else Get(session, args, reply);
    }

    private static void Get(RedisSession session, RespArgs args, RespWriter reply)
    {
        IEnumerable<ConfigRow> rows = ConfigTable.RowsOf(session);
        if (session.Application != 0) rows = ApplicationConfig.RowsOf(session, rows);
        ConfigRow[] found = [.. rows.Where(setting => IsNamed(Encoding.ASCII.GetBytes(setting.Name)))];
        reply.Map(found.Length);
        foreach (ConfigRow row in found) reply.Field(row.Name, row.Value);

        bool IsNamed(byte[] name) => Enumerable.Range(2, args.Count - 2).Any(i => Glob.IsMatch(args.Span(i), name, ignoresCase: true));
    }
}
