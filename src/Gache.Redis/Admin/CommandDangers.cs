using Gache.Commands;

namespace Gache.Redis.Admin;

/// <summary>Derives from the table which commands a person should confirm, and why.</summary>
/// <remarks>
/// Redis's category <c>@dangerous</c> alone does not fit: it has <c>INFO</c>, and lacks <c>FUNCTION FLUSH</c>.
/// The rules name only what is harmless. So a new command for operators needs a confirmation until somebody exempts it.
/// </remarks>
internal static class CommandDangers
{
    /// <summary>Subcommands, and commands for operators, that only read or add.</summary>
    private static readonly string[] Harmless =
    [
        "CREATE", "CREATECONSUMER", "DRYRUN", "DUMP", "EXISTS", "GET", "GETUSER", "HELP", "HISTOGRAM", "HISTORY", "LASTSAVE", "LATEST",
        "LEN", "LIST", "LOG", "REPLICAS", "ROLE", "SLAVES", "STATS", "USERS", "FT._LIST",
    ];

    /// <summary>Returns the commands and subcommands that need a confirmation. A subcommand has a name like <c>CONFIG|SET</c>.</summary>
    public static IEnumerable<(string Name, CommandDanger Danger)> List() => RedisCommands.All.Concat(StandInCommands.All)
        .SelectMany(static command => SubcommandsOf(command).DefaultIfEmpty(command))
        .Select(static command => (command.Name, Danger: Of(command)))
        .Where(static one => one.Danger != CommandDanger.None);

    /// <summary>The syntax of some rows names no subcommands, as that of XGROUP. The ACL table has them.</summary>
    private static IEnumerable<RedisCommand> SubcommandsOf(RedisCommand command) => Subcommands.Of(command) is { Length: > 0 } rows
        ? rows
        : (command.Acl?.Subcommands ?? []).Select(one => command with { Name = one.Name.ToUpperInvariant() });

    private static CommandDanger Of(RedisCommand command)
    {
        if (command.Script != ScriptArgument.None) return command.IsWrite ? CommandDanger.Script : CommandDanger.None;
        string[] names = command.Name.Split('|');
        if (Harmless.Contains(names[^1])) return CommandDanger.None;

        List<string> categories = CommandFlags.CategoriesOf(command);
        bool mayReachAllKeys = command is { Keys.First: 0, Group: not CommandGroup.Connection } && categories.Contains("dangerous");
        if (mayReachAllKeys && command.IsWrite) return CommandDanger.Deletes;
        if (mayReachAllKeys && categories.Contains("read")) return CommandDanger.Slow;
        if (categories.Contains("admin") || command.Group == CommandGroup.Scripts) return CommandDanger.Others;

        // A subcommand that writes manages what the clients of a key share, such as a consumer group.
        return names.Length > 1 && categories.Contains("write") ? CommandDanger.Deletes : CommandDanger.None;
    }
}

/// <summary>The reasons to confirm a command.</summary>
internal enum CommandDanger
{
    /// <summary>The command needs no confirmation.</summary>
    None,

    /// <summary>It can delete or overwrite much data.</summary>
    Deletes,

    /// <summary>It reads all keys.</summary>
    Slow,

    /// <summary>It runs a script that may write.</summary>
    Script,

    /// <summary>It affects other clients.</summary>
    Others,
}
