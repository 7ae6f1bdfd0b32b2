using Gache.Commands;
using Gache.Node.Commands;
using Gache.Node.Sessions;

namespace Gache.Server.Resp;

/// <summary>A kind of error that gache gives where Redis would execute the command.</summary>
/// <param name="Label">Its name in the metric and in the log.</param>
/// <param name="Remedy">What happened, and what to do. It holds no text of a client.</param>
/// <param name="Beginnings">The beginnings of its errors. Errors come from other nodes and versions as text, so the text decides.</param>
internal sealed record RefusalKind(string Label, string Remedy, params string[] Beginnings)
{
    private static readonly RefusalKind FeatureLevel = new(
        "feature-level", "the shard or one of its nodes is too old for it. Upgrade all nodes, then run gache cluster upgrade");

    private static readonly RefusalKind Unsupported = new(
        "unsupported-command",
        "gache does not have this command, or not in this form or place. Turn that feature of the library off; see docs/differences.md",
        "ERR unknown subcommand", "ERR access time and frequency", "ERR this bound lies between", "ERR the new value would have the form",
        "ERR this node has no shard");

    private static readonly RefusalKind Overloaded = new(
        "overloaded", "the node had no memory or no time for it. Send less at once, or give the nodes more memory and faster disks");

    private static readonly RefusalKind Unknown = new(
        "outcome-unknown", "it may or may not have taken effect. Let the client read before it repeats; look at /readyz");

    /// <summary>All kinds. The first one that matches counts.</summary>
    public static IReadOnlyList<RefusalKind> All { get; } =
    [
        new("value-too-large", "a value is too large, so the key keeps its old one. Raise --max-value at all nodes, or store less",
            "ERR a value has at most", "ERR string exceeds maximum", "ERR this list is one value", "ERR this hash is one value"),
        new("name-length", "the name of a key, a channel or a connection is too long. Use another name; hash a long one",
            "ERR a key has at", "ERR a channel has at most", "ERR a connection's name has", "ERR the name of a library"),
        new("flush", "database 0 was not flushed, so its old keys stay. Start the node with --redis-flush, or use another database",
            "ERR refused: database 0"),
        new("too-much-work", "it takes too long. Raise --max-command-time, or do less in one command, transaction or script",
            "ERR these commands take too long", "ERR the script takes too long", "ERR these strings are too long"),
        new("too-much-memory", "it allocates too much while it runs. Do less in one call, or give the nodes more memory",
            "ERR a command, a script or a transaction may allocate", "ERR this call needs more memory"),
        new("script-too-large", "the script is too long or needs too much memory. Do less in one call, or give the nodes more memory",
            "ERR the script needs more than", "ERR a script has at most", "ERR all libraries together"),
        new("command-too-large", "a command has too many bytes or arguments. Split it, or give the nodes more memory",
            "ERR a command has at most", "ERR the command is too large for", "ERR COMMAND describes at most"),
        new("transaction-too-large", "a transaction has too many commands, or a call stores too much. Split it",
            "ERR a transaction has at most", "ERR a command or a transaction stores"),
        new("reply-too-large", "the reply is too large. Read in pages, as with HSCAN or LRANGE, or give the nodes more memory",
            "ERR a reply has at most", "ERR the replies are too long", "ERR the keys of a command are read together"),
        new("too-many-watched-keys", "a connection watches too many keys. Watch fewer, or give the nodes more memory",
            "ERR watched keys have at most"),
        new("too-many-listed-keys", "KEYS finds too many keys, or takes too long. Use SCAN",
            "ERR the matching keys have", "ERR KEYS takes too long"),
        new("too-many-subscriptions", "the node has too many subscriptions or patterns. Use fewer, or give the node more memory",
            "OOM this node has too many subscriptions", "ERR this node has too many patterns"),
        new("memory-full", "the store is full. Delete keys, let them expire, name a cache in --evict, or raise --max-memory", "OOM "),
        new("disk-full", "a disk of the shard is nearly full. Free space there; /readyz names the node", "MISCONF "),
        new("cross-shard", "its keys are in different shards. Give them the same {tag}", "CROSSSLOT "),
        new("unsupported-setting", "CONFIG SET does not have this setting. Turn that off in the library, and see gache --help",
            "ERR CONFIG has only", "ERR gache never evicts"),
        Unsupported,
        FeatureLevel,
        Overloaded,
        new("unavailable", "no leader served it in time. Let the client repeat it; /readyz?scope=cluster says what is wrong",
            "CLUSTERDOWN ", "TRYAGAIN ", RedisErrors.EndedLeader),
        Unknown,
    ];

    /// <summary>Returns the kind of an error; null if Redis gives such an error, too.</summary>
    /// <param name="outcome">An outcome with an error.</param>
    /// <param name="missing">The name of a command of Redis that gache lacks, if the error is about one; else null.</param>
    public static RefusalKind? Of(in CommandOutcome outcome, out string? missing)
    {
        (string error, missing) = (outcome.Error!, null);
        if (outcome.Kind == CommandOutcomeKind.Unknown) return Unknown;
        if (Begins("MOVED ") || Begins("WRONGTYPE ") || Begins("NO")) return null; // the frequent ones; NOPERM quotes a key
        if (Begins("ERR unknown command") || Begins("ERR Unknown Redis command"))
        {
            string name = error.Split('\'') is [_, var quoted, ..] ? quoted.ToUpperInvariant() : "";
            missing = MissingCommands.FindInRedis(name) ?? RedisCommands.All.FirstOrDefault(command => command.Name == name)?.Name;
            return missing is null ? null : Unsupported;
        }

        if (Begins("ERR unknown subcommand") && (Has("'MAINT_NOTIFICATIONS'") || Has(" Try "))) return null; // Redis 7 lacks them, too
        if (Begins("TRYAGAIN ") && (Has("too many") || Has("in time;") || Has("timeout passed") || Has("all the time"))) return Overloaded;
        if (All.FirstOrDefault(kind => Array.Exists(kind.Beginnings, Begins)) is { } known) return known; // a limit may name the upgrade
        if (Has("cluster upgrade") || Has("feature level") || Has("runs a version") || Has("upgrade this node")) return FeatureLevel;
        if (Has("nonexistent global variable 'coroutine'")) return Unsupported;
        if (Begins("ERR wrong number of arguments for 'memory'")) return Unsupported; // gache has only MEMORY USAGE
        return error.EndsWith("can be no part of a transaction here", StringComparison.Ordinal) ? Unsupported : null;

        bool Begins(string text) => error.StartsWith(text, StringComparison.Ordinal);
        bool Has(string text) => error.Contains(text, StringComparison.OrdinalIgnoreCase);
    }
}
