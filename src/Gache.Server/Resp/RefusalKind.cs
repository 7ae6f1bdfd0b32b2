using Gache.Commands;
using Gache.Node.Sessions;

namespace Gache.Server.Resp;

/// <summary>A kind of error that gache gives where Redis would execute the command.</summary>
/// <param name="Label">Its name in the metric and in the log.</param>
/// <param name="Remedy">What happened, and what to do. It holds no text of a client.</param>
/// <param name="Errors">The kinds of the errors that count under this label.</param>
internal sealed record RefusalKind(string Label, string Remedy, params ErrorKind[] Errors)
{
    /// <summary>All kinds.</summary>
    public static IReadOnlyList<RefusalKind> All { get; } =
    [
        new("value-too-large", "a value is too large, so the key keeps its old value. Raise --max-value at all nodes, or store less",
            ErrorKind.ValueTooLarge),
        new("name-length", "the name of a key, a channel or a connection is too long. Use another name; hash a long one",
            ErrorKind.NameLength),
        new("flush", "database 0 was not flushed, so its old keys stay. Start all nodes with --redis-flush, or use another database",
            ErrorKind.Flush),
        new("too-much-work", "the call takes too long. Raise --max-command-time, or do less in one command, transaction or script",
            ErrorKind.TooMuchWork),
        new("too-much-memory", "the call allocates too much memory while it runs. Do less in one call, or give the nodes more memory",
            ErrorKind.TooMuchMemory),
        new("script-too-large", "the script is too long or needs too much memory. Do less in one call, or give the nodes more memory",
            ErrorKind.ScriptTooLarge),
        new("command-too-large", "a command has too many bytes or arguments. Split it, or give the nodes more memory",
            ErrorKind.CommandTooLarge),
        new("transaction-too-large", "a transaction has too many commands, or a call stores too much. Split it",
            ErrorKind.TransactionTooLarge),
        new("reply-too-large", "the reply is too large. Read in pages, as with HSCAN or LRANGE, or give the nodes more memory",
            ErrorKind.ReplyTooLarge),
        new("too-many-watched-keys", "a connection watches too many keys. Watch fewer, or give the nodes more memory",
            ErrorKind.TooManyWatchedKeys),
        new("too-many-listed-keys", "KEYS finds too many keys, or takes too long. Use SCAN", ErrorKind.TooManyListedKeys),
        new("too-many-subscriptions", "the node has too many subscriptions or patterns. Use fewer, or give the node more memory",
            ErrorKind.TooManySubscriptions),
        new("memory-full", "the store is full. Delete keys, let them expire, name a cache in --evict, or raise --max-memory",
            ErrorKind.MemoryFull),
        new("disk-full", "a disk of the shard is nearly full. Free space there; /readyz names the node", ErrorKind.DiskFull),
        new("cross-shard", "the command's keys are in different shards. Give them the same {tag}", ErrorKind.CrossShard),
        new("unsupported-setting", "CONFIG SET does not support this setting. Configure the client library not to send it, "
            + "and see gache --help",
            ErrorKind.UnsupportedSetting),
        new("unsupported-command",
            "gache does not support this command, or this use of it. Turn that feature of the library off; see docs/differences.md",
            ErrorKind.Unsupported),
        new("feature-level", "the shard or one of its nodes is too old for it. Upgrade all nodes, then run gache cluster upgrade",
            ErrorKind.FeatureLevel, ErrorKind.NeedsNewerLeader),
        new("overloaded",
            "the node had no memory or no time for the command. Send less at once, or give the nodes more memory and faster disks",
            ErrorKind.Overloaded, ErrorKind.NoReplyMemory),
        new("unavailable", "no leader served the command in time. Let the client retry it; /readyz?scope=cluster says what is wrong",
            ErrorKind.Unavailable, ErrorKind.EndedLeader),
        new("outcome-unknown", "it may or may not have taken effect. Let the client read before it retries; check /readyz",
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
