using System.Text;
using Gache.Commands;
using Gache.Commands.Scripts;

namespace Gache.Server.Resp;

/// <summary>Derives the flags and categories that COMMAND shows from a row. Clients and proxies route commands by them.</summary>
internal static class CommandTraits
{
    /// <summary>The commands that Redis calls fast. No row can tell this, nor the facts of the next lists.</summary>
    private static readonly HashSet<string> Fast = NamesOf(
        "GET SETNX GETSET GETDEL GETEX MGET APPEND STRLEN INCR DECR INCRBY DECRBY INCRBYFLOAT GETBIT BITFIELD_RO "
        + "HSET HMSET HSETNX HDEL HGET HMGET HEXISTS HLEN HSTRLEN HINCRBY HINCRBYFLOAT "
        + "SADD SREM SISMEMBER SMISMEMBER SCARD SPOP SMOVE PFADD "
        + "LPUSH RPUSH LPUSHX RPUSHX LPOP RPOP LLEN "
        + "ZADD ZINCRBY ZREM ZSCORE ZMSCORE ZCARD ZCOUNT ZLEXCOUNT ZRANK ZREVRANK ZPOPMIN ZPOPMAX BZPOPMIN BZPOPMAX "
        + "XADD XLEN XDEL XSETID XACK XCLAIM XAUTOCLAIM "
        + "UNLINK EXISTS TOUCH TYPE EXPIRE PEXPIRE EXPIREAT PEXPIREAT TTL PTTL EXPIRETIME PEXPIRETIME PERSIST RENAMENX MOVE DBSIZE "
        + "MULTI DISCARD WATCH UNWATCH READONLY READWRITE ASKING ROLE HELLO AUTH SELECT PING ECHO QUIT RESET TIME PUBLISH SPUBLISH");

    /// <summary>The writes that may remove a key or a part of its value, and add nothing.</summary>
    private static readonly HashSet<string> Removing = NamesOf(
        "LPOP RPOP LMPOP BLPOP BRPOP BLMPOP LREM LTRIM "
        + "ZREM ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREMRANGEBYLEX ZPOPMIN ZPOPMAX ZMPOP BZPOPMIN BZPOPMAX BZMPOP "
        + "XDEL XTRIM XACK "
        + "DEL UNLINK GETDEL HDEL SREM SPOP SMOVE RENAME RENAMENX MOVE FLUSHDB FLUSHALL");

    /// <summary>The writes that change only the expiry.</summary>
    private static readonly HashSet<string> Expiring = NamesOf("EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST GETEX");

    /// <summary>The commands for operators.</summary>
    private static readonly HashSet<string> Admin =
        NamesOf("CLIENT|LIST CLIENT|KILL CLIENT|UNBLOCK CLIENT|NO-EVICT CONFIG SLOWLOG LATENCY");

    /// <summary>The commands that may take long or tell much, beside those for operators.</summary>
    private static readonly HashSet<string> Dangerous = NamesOf("KEYS FLUSHDB FLUSHALL INFO ROLE SORT SORT_RO");

    /// <summary>The names in these lists.</summary>
    public static IEnumerable<string> Names => [.. Fast, .. Removing, .. Expiring, .. Admin, .. Dangerous];

    /// <summary>Returns the group of a command as COMMAND DOCS names it.</summary>
    public static string GroupOf(RedisCommand command) => command.Group switch
    {
        CommandGroup.Strings when command.Name.StartsWith("PF", StringComparison.Ordinal) => "hyperloglog",
        CommandGroup.Strings => command.Name.Contains("BIT", StringComparison.Ordinal) ? "bitmap" : "string",
        CommandGroup.Hashes => "hash",
        CommandGroup.Lists => "list",
        CommandGroup.Sets => "set",
        CommandGroup.SortedSets => "sorted-set",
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
        bool writes = usesKeys && (command.IsWrite || IsIn(Removing, command));
        bool needsNoLeader = command.IsAnsweredAtStart;
        return Chosen(
            ("write", writes),
            ("readonly", (usesKeys && !writes) || (command.Script != ScriptArgument.None && !command.IsWrite)),
            ("denyoom", writes && !IsIn(Removing, command) && !IsIn(Expiring, command)),
            ("admin", IsIn(Admin, command)),
            ("pubsub", command.Group == CommandGroup.Channels),
            ("noscript", CallableCommands.Find(Encoding.ASCII.GetBytes(command.Name.Split('|')[0])) is null),
            ("blocking", command.Blocking is not null),
            ("loading", needsNoLeader),
            ("stale", needsNoLeader),
            ("fast", IsIn(Fast, command)),
            ("no_auth", command.IsForAll),
            ("movablekeys", !command.Keys.AreFixed));
    }

    /// <summary>Returns the categories of a command or a subcommand, without their <c>@</c>.</summary>
    public static List<string> CategoriesOf(RedisCommand command)
    {
        List<string> flags = FlagsOf(command);
        string group = GroupOf(command);
        return Chosen(
            ("keyspace", group == "generic"),
            ("read", flags.Contains("readonly")),
            ("write", flags.Contains("write")),
            (group, group is "string" or "bitmap" or "hash" or "list" or "pubsub" or "scripting" or "connection"),
            ("sortedset", group == "sorted-set"),
            (group, group is "set" or "hyperloglog" or "stream"),
            ("admin", flags.Contains("admin")),
            (flags.Contains("fast") ? "fast" : "slow", true),
            ("dangerous", flags.Contains("admin") || IsIn(Dangerous, command)),
            ("transaction", command.Group == CommandGroup.Transactions));
    }

    /// <summary>Returns the flags of a key.</summary>
    /// <param name="command">The command.</param>
    /// <param name="access">What the command does with this key.</param>
    /// <param name="isFirst">True for the first key, which is the one that RENAME removes.</param>
    public static string[] FlagsOfKey(RedisCommand command, KeyAccess access, bool isFirst)
    {
        bool removes = IsIn(Removing, command) && (isFirst || command.Merge == ReplyMerge.Sum);
        return access switch
        {
            KeyAccess.Read => ["RO", "access"],
            KeyAccess.ReadWrite => ["RW", "access", removes ? "delete" : "update"],
            _ when removes => ["RM", "delete"],
            _ => [IsIn(Expiring, command) ? "RW" : "OW", "update"],
        };
    }

    /// <summary>Returns true if a list has a command, or the command to which a subcommand belongs.</summary>
    private static bool IsIn(HashSet<string> names, RedisCommand command) =>
        names.Contains(command.Name) || names.Contains(command.Name.Split('|')[0]);

    private static HashSet<string> NamesOf(string names) => [.. names.Split(' ')];

    private static List<string> Chosen(params (string Name, bool Holds)[] all) =>
        [.. all.Where(static one => one.Holds).Select(static one => one.Name)];
}
