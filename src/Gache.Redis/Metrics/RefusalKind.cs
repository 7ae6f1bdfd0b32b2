using Gache.Commands;

namespace Gache.Redis.Metrics;

/// <summary>A kind of error that gache gives where Redis would execute the command.</summary>
/// <param name="Label">Its name in the metric and in the log.</param>
/// <param name="Remedy">What happened, and what to do. It holds no text of a client.</param>
/// <param name="Errors">The kinds of the errors that count under this label.</param>
internal sealed record RefusalKind(string Label, string Remedy, params ErrorKind[] Errors)
{
    /// <summary>All kinds.</summary>
    public static IReadOnlyList<RefusalKind> All { get; } =
    [
        new("value-too-large",
            "the value is too large, so the key keeps its old value. Raise --max-value on all nodes, or store a smaller value",
            ErrorKind.ValueTooLarge),
        new("name-length", "a key, channel or connection name is too long. Use a shorter name, such as a hash of the long name",
            ErrorKind.NameLength),
        new("flush", "database 0 was not flushed, so its keys still exist. Start all nodes with --redis-flush, or use another database",
            ErrorKind.Flush),
        new("too-much-work", "the command, transaction or script takes too long. Raise --max-command-time, or split the work",
            ErrorKind.TooMuchWork),
        new("too-much-memory",
            "the command, transaction or script allocates too much memory. Split the work, or give the nodes more memory",
            ErrorKind.TooMuchMemory),
        new("script-too-large", "the script is too long or needs too much memory. Split the work, or give the nodes more memory",
            ErrorKind.ScriptTooLarge),
        new("command-too-large", "the command is too large or has too many arguments. Split the command, or give the nodes more memory",
            ErrorKind.CommandTooLarge),
        new("transaction-too-large",
            "the transaction has too many commands, or one request writes too much data. Split it into smaller requests",
            ErrorKind.TransactionTooLarge),
        new("reply-too-large", "the reply is too large. Read in pages, for example with HSCAN or LRANGE, or give the nodes more memory",
            ErrorKind.ReplyTooLarge),
        new("too-many-watched-keys", "the connection watches too many keys. Watch fewer keys, or give the nodes more memory",
            ErrorKind.TooManyWatchedKeys),
        new("too-many-listed-keys", "KEYS finds too many keys, or takes too long. Use SCAN", ErrorKind.TooManyListedKeys),
        new("too-many-subscriptions",
            "the node has too many subscriptions or patterns. After OOM, reduce their number, or give the node more memory. "
            + "After ERR, use patterns that differ before their first wildcard",
            ErrorKind.TooManySubscriptions),
        new("memory-full",
            "the limit of the data, of indexed keys or of an application is reached; /readyz shows which, and how to raise it. "
            + "Delete keys, or give them a TTL. At the limit of --max-memory, you can also keep cold data on disk with --overflow, "
            + "or let --evict remove the keys of a cache",
            ErrorKind.MemoryFull),
        new("disk-full",
            "a disk in the shard is nearly full. /readyz shows which node is affected; free some space on that node", ErrorKind.DiskFull),
        new("cross-shard", "the command's keys are in different shards. Give the keys the same hash tag ({tag})", ErrorKind.CrossShard),
        new("unsupported-setting", "CONFIG SET does not support this setting. Configure the client library not to send it, "
            + "and see gache --help",
            ErrorKind.UnsupportedSetting),
        new("unsupported-command",
            "gache does not support this command, or this use of it. Configure your client library not to send the command; "
            + "see docs/differences.md",
            ErrorKind.Unsupported),
        new("feature-level",
            "the command needs a newer feature level or a newer gache version. Upgrade all nodes, then run gache cluster upgrade",
            ErrorKind.FeatureLevel),
        new("overloaded",
            "the node is overloaded: it ran out of memory or time for the command. "
            + "Reduce the load, or give the nodes more memory and faster disks",
            ErrorKind.Overloaded, ErrorKind.NoReplyMemory),
        new("unavailable", "no leader answered the command in time. The client should retry; /readyz?scope=cluster shows what is wrong",
            ErrorKind.Unavailable, ErrorKind.EndedLeader),
        new("outcome-unknown",
            "the command may or may not have taken effect. The client should check the data before it retries. /readyz shows the cause",
            ErrorKind.OutcomeUnknown),
    ];

    private static readonly Dictionary<ErrorKind, RefusalKind> ByError = // after All
        All.SelectMany(static refusal => refusal.Errors.Select(error => (error, refusal))).ToDictionary();

    /// <summary>Returns the kind of an error; null if Redis gives such an error, too.</summary>
    /// <param name="outcome">An outcome with an error.</param>
    /// <param name="command">The name of the command in gache's table; null if it is not known.</param>
    /// <param name="missing">The name of a command of Redis that gache lacks, if the error is about one; else null.</param>
    public static RefusalKind? Of(in CommandOutcome outcome, string? command, out string? missing)
    {
        RespError error = outcome.Error!;
        missing = error.Command?.ToUpperInvariant() is { } name
            ? MissingCommands.FindInRedis(name) ?? RedisCommands.All.FirstOrDefault(row => row.Name == name)?.Name
            : null;
        ErrorKind kind = error.Kind switch
        {
            _ when outcome.Kind == CommandOutcomeKind.Unknown => ErrorKind.OutcomeUnknown,
            ErrorKind.UnknownCommand when missing is not null => ErrorKind.Unsupported,
            ErrorKind.WrongCount when command == "MEMORY" => ErrorKind.Unsupported, // gache has only MEMORY USAGE
            var own => own,
        };
        return ByError.GetValueOrDefault(kind);
    }
}
