using System.Text;
using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Commands.Scripts;

namespace Gache.Redis.Admin;

/// <summary>Derives the flags and categories that COMMAND shows from a row. Clients and proxies route commands by them.</summary>
internal static class CommandFlags
{
    /// <summary>Returns the group of a command as COMMAND DOCS names it.</summary>
    public static string GroupOf(RedisCommand command) => command.Group switch
    {
        CommandGroup.Strings when command.Has(CommandTraits.Cardinality) => "hyperloglog",
        CommandGroup.Strings => command.Has(CommandTraits.Bitmap) ? "bitmap" : "string",
        CommandGroup.Hashes => "hash",
        CommandGroup.Lists => "list",
        CommandGroup.Sets => "set",
        CommandGroup.SortedSets => command.Has(CommandTraits.Geographic) ? "geo" : "sorted-set",
        CommandGroup.Streams => "stream",
        CommandGroup.Keys => "generic",
        CommandGroup.Scripts => "scripting",
        CommandGroup.Channels => "pubsub",
        _ => command.Group.ToString().ToLowerInvariant(),
    };

    /// <summary>Returns the flags of a command or a subcommand.</summary>
    public static List<string> FlagsOf(RedisCommand command)
    {
        bool usesKeys = command.IsOnValues;
        bool writes = usesKeys && command.IsWrite;
        bool needsNoLeader = command.IsAnsweredAtStart;
        return Chosen(
            ("write", writes),
            ("readonly", (usesKeys && !writes) || (command.Script != ScriptArgument.None && !command.IsWrite)),
            ("denyoom", writes && !command.Has(CommandTraits.Removes | CommandTraits.SetsExpiry)),
            ("admin", command.Has(CommandTraits.Admin)),
            ("pubsub", command.Group == CommandGroup.Channels),
            ("noscript", CallableCommands.Find(Encoding.ASCII.GetBytes(command.Name.Split('|')[0])) is null),
            ("blocking", command.Blocking is not null),
            ("loading", needsNoLeader),
            ("stale", needsNoLeader),
            ("fast", command.Has(CommandTraits.Fast)),
            ("no_auth", command.IsForAll),
            ("movablekeys", !command.Keys.AreFixed));
    }

    /// <summary>Returns the categories of a command or a subcommand, without their <c>@</c>.</summary>
    public static List<string> CategoriesOf(RedisCommand command) => [.. AclCommand.AllCategories.Intersect(
        AclCommand.Find(command.Name)?.Categories ?? ["admin", "slow", "dangerous"])];

    /// <summary>Returns the flags of a key.</summary>
    /// <param name="command">The command.</param>
    /// <param name="access">What the command does with this key.</param>
    /// <param name="isFirst">True for the first key, which is the one that RENAME removes.</param>
    public static string[] FlagsOfKey(RedisCommand command, KeyAccess access, bool isFirst)
    {
        if (command is { Group: CommandGroup.Lists or CommandGroup.Sets, AccessByPlace: (KeyAccess.ReadWrite, _) }) // it moves an item
            return isFirst ? ["RW", "access", "delete"] : ["RW", "insert"];

        bool removes = command.Has(CommandTraits.Removes) && (isFirst || command.Merge == ReplyMerge.Sum);
        return access switch
        {
            KeyAccess.Read => ["RO", "access"],
            KeyAccess.ReadWrite => ["RW", "access", removes ? "delete" : "update"],
            _ when removes => ["RM", "delete"],
            _ => [command.Has(CommandTraits.SetsExpiry) ? "RW" : "OW", "update"],
        };
    }

    private static List<string> Chosen(params (string Name, bool Holds)[] all) =>
        [.. all.Where(static one => one.Holds).Select(static one => one.Name)];
}
