using Gache.Replication;
using Gache.Server.Http.Many;
using Gache.Server.Http.Problems;
using Gache.Store;

namespace Gache.Server.Redis;

/// <summary>The errors that clients of the Redis protocol get. Clients act on the first word, so it is the same as in Redis.</summary>
internal static class RedisErrors
{
    public const string Syntax = "ERR syntax error";
    public const string WrongType = "WRONGTYPE Operation against a key holding the wrong kind of value";
    public const string NotANumber = "ERR value is not an integer or out of range";
    public const string Overflow = "ERR increment or decrement would overflow";
    public const string CrossSlot = "CROSSSLOT Keys in request don't hash to the same slot: give them the same {tag}, or send the pipeline without a transaction";
    public const string KeyEmpty = "ERR a key has at least one byte";
    public const string NoLogin = "NOAUTH Authentication required. Log in with AUTH NAME TOKEN";

    /// <summary>
    /// The beginning of the error for a command with an unknown outcome. No client repeats a command automatically after this error.
    /// </summary>
    public const string Unknown = "ERR outcome unknown: read the key before you repeat";

    /// <summary>
    /// Stands before <see cref="Unknown"/> for a command with a condition. phpredis returns false both for <c>ERR</c> and for a condition
    /// that does not hold, but it throws for this word.
    /// </summary>
    public const string BeforeUnknownCondition = "UNKNOWN ";

    /// <summary>Stands before an error after which clients would repeat a whole pipeline, if that could do harm.</summary>
    public const string BeforeUnrepeatable = "NOTAPPLIED ";

    public const string TooManyRunning = "TRYAGAIN this node is running too many large commands at once";
    public const string Starting = "LOADING the node is starting";
    public const string OnlyForwards = "ERR this node has no shard, it only forwards commands on keys: ask another node";

    public static string ReplyTooLarge(int mostBytes) => $"ERR a reply has at most {mostBytes} bytes: ask for less at once";

    public static readonly string JoinedTooLarge =
        $"ERR keys of one slot are read together, so they and their values have at most {ManyLimits.MaxJoinedBytes} bytes: ask for fewer";

    public static string CommandTooLarge(int mostBytes) =>
        $"ERR a command has at most {mostBytes} bytes and {RedisConnection.MaxWords} words";

    public static readonly string KeyTooLong = $"ERR a key has at most {StoreLimits.MaxKeyBytes} bytes";

    /// <summary>Returns true if an error says that the command may have been carried out.</summary>
    public static bool IsUnknown(string error) => error.StartsWith(Unknown, StringComparison.Ordinal);

    /// <summary>Returns true if an error says that the command was not carried out, and may succeed later.</summary>
    public static bool IsTemporary(string error) => error.Split(' ', 2)[0] is "TRYAGAIN" or "CLUSTERDOWN" or "LOADING";

    /// <summary>Returns true if an error says that a shard has no leader.</summary>
    public static bool IsClusterDown(string? error) => error?.StartsWith("CLUSTERDOWN ", StringComparison.Ordinal) is true;

    /// <summary>Returns an error as the client of this command gets it.</summary>
    public static string For(RedisCommand? command, in RespArgs args, string error) =>
        IsUnknown(error) && command?.HasCondition?.Invoke(args) is true ? BeforeUnknownCondition + error : error;

    /// <summary>Returns the error for a command with too few or too many words.</summary>
    public static string WrongCount(string command) => $"ERR wrong number of arguments for '{command.ToLowerInvariant()}' command";

    /// <summary>Returns the error for a word after the command's name that gache does not have.</summary>
    public static string UnknownSubcommand(in RespArgs args)
    {
        RedisCommand command = CommandTable.Find(args.Span(0))!;
        return $"ERR unknown subcommand '{args.Text(1)}': {command.Name} has {command.PlainWords}";
    }

    /// <summary>Returns the error for a value that is larger than allowed.</summary>
    public static string ValueTooLarge(int most) => $"ERR a value has at most {most} bytes here (--max-value)";

    /// <summary>Returns the error for a command that was refused.</summary>
    public static string Of(Declined refused) => Of(refused.Problem, refused.Detail);

    /// <summary>Returns the error for a command that was not carried out, or whose outcome is unknown.</summary>
    /// <param name="problem">The kind of error, as HTTP clients get it.</param>
    /// <param name="detail">What happened.</param>
    public static string Of(Problem problem, string detail) => problem.Code switch
    {
        _ when problem.Outcome == Outcomes.Unknown => $"{Unknown} ({detail.Replace($". {Refusal.AdviceIfUnknown}", "", StringComparison.Ordinal)})",
        "memory-full" => "OOM command not allowed when used memory > 'maxmemory'.",
        "disk-full" => $"MISCONF {detail}",
        "login-required" or "login-unknown" => $"NOAUTH {detail}",
        "forbidden" or "clear-text" => $"NOPERM {detail}",
        "not-serving" or "access-unknown" => $"LOADING {detail}",
        "no-leader" or "slots-unassigned" or "shutting-down" => $"CLUSTERDOWN {detail}",
        "not-a-number" => NotANumber,
        "out-of-range" => Overflow,
        _ when problem.IsRetryable => $"TRYAGAIN {detail}",
        _ => $"ERR {detail}",
    };
}
