using Gache.Commands;

namespace Gache.Redis.Acl;

/// <summary>The commands that applications may send (P13). Any other command is refused, so a new one is closed until it is here.</summary>
/// <remarks>A command may stand here only if it shows and changes nothing but the caller's own databases, channels and clients.</remarks>
internal static class ApplicationCommands
{
    /// <summary>The commands that a client's node answers. A command stands for all its subcommands.</summary>
    private static readonly HashSet<string> OfNode =
    [
        "HELLO", "AUTH", "SELECT", "PING", "ECHO", "QUIT", "RESET", "ACL|WHOAMI", "ACL|CAT", "ACL|GENPASS",
        "CLIENT|SETNAME", "CLIENT|GETNAME", "CLIENT|SETINFO", "CLIENT|ID", "CLIENT|INFO", "CLIENT|LIST", "CLIENT|KILL", "CLIENT|UNBLOCK",
        "CLIENT|REPLY", "CLIENT|TRACKING", "CLIENT|CACHING", "CLIENT|GETREDIR", "CLIENT|TRACKINGINFO", "CLIENT|STANDALONE",
        "CLIENT|NO-EVICT", "CLIENT|NO-TOUCH",
        "SCAN", "KEYS", "RANDOMKEY", "DBSIZE", "FLUSHDB", "FLUSHALL",
        "MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH", "SCRIPT|LOAD", "SCRIPT|EXISTS",
        "SUBSCRIBE", "UNSUBSCRIBE", "PSUBSCRIBE", "PUNSUBSCRIBE", "SSUBSCRIBE", "SUNSUBSCRIBE",
        "CLUSTER", "READONLY", "READWRITE", "ASKING", "ROLE", "WAIT", "WAITAOF",
        "COMMAND", "CONFIG|GET", "CONFIG|SET", "INFO", "SLOWLOG", "LATENCY", "MODULE", "LASTSAVE", "TIME",
    ];

    /// <summary>The commands on keys and channels reach them only through their database. Functions belong to the whole cluster.</summary>
    private static readonly HashSet<string> OnKeys =
        [.. CommandTable.All.Where(static row => row.Script != ScriptArgument.Function).Select(static row => row.Name)];

    /// <summary>Returns a row of the table with its <see cref="RedisCommand.IsForApplications"/>.</summary>
    public static RedisCommand Mark(RedisCommand row) =>
        row with { IsForApplications = OnKeys.Contains(row.Name) || OfNode.Contains(row.Name) };

    /// <summary>Returns the error if an application may not send a command; else null.</summary>
    public static RespError? ErrorOf(RedisCommand command, in RespArgs args, string application)
    {
        if (command.IsForApplications) return null;
        string name = command.NameWith(args);
        if (OfNode.Contains(name) || name.EndsWith("|HELP", StringComparison.Ordinal)) return null;

        // Libraries try subcommands that gache does not have when they connect, and expect this error.
        bool isUnknown = name == command.Name && Array.Exists(command.SubcommandNames, OfNode.Contains);
        return isUnknown
            ? command.UnknownSubcommand(args)
            : $"NOPERM User {application} has no permissions to run the '{name.ToLowerInvariant()}' command: it is not for applications";
    }
}
