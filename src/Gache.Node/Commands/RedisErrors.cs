using Gache.Commands;
using Gache.Node.Problems;
using Gache.Replication;
using Gache.Store.Scans;

namespace Gache.Node.Commands;

/// <summary>The errors that a node gives to Redis clients, beside those of the commands themselves (<see cref="CommandErrors"/>).</summary>
internal static class RedisErrors
{
    /// <summary>Redis's text, which libraries look for. A refusal below the limit adds its cause.</summary>
    private const string OutOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";

    public const string LateDetail = "the command timed out before the node started it; nothing was changed";
    public const string NoLogin = "NOAUTH Authentication required. Log in with AUTH PASSWORD or AUTH NAME TOKEN";
    public const string Loading = "LOADING this node cannot serve commands yet. See its /readyz for the reason";

    /// <summary>
    /// The beginning of the error for a command with an unknown outcome. No client repeats a command automatically after this error.
    /// </summary>
    public const string Unknown = "ERR outcome unknown: read the key before you retry";

    /// <summary>Ends the error of a limit that follows from the memory for requests.</summary>
    public const string ByMemory = "with this node's memory. Send less at once, or give the nodes more memory";

    /// <summary>Ends the refusal, and the log line, of a call that moves a large collection to another slot.</summary>
    public const string RenameCure = ". RENAME and MOVE copy the whole collection, unless the old and the new name have the same {tag}";

    /// <summary>The refusal of a call whose reply finds no memory at the client's own node.</summary>
    public static readonly Refusal NoReplyMemory =
        new(RefusalCode.Overloaded, "this node is handling too many large values at once; nothing was changed");

    public static readonly RespError TooManyValues = new(ErrorKind.NoReplyMemory, $"TRYAGAIN {NoReplyMemory.Detail}");
    public static readonly RespError TooManyReplies =
        new(ErrorKind.NoReplyMemory, "TRYAGAIN this node is sending too many large replies at once; nothing was changed");

    public static readonly RespError Late = new(ErrorKind.Overloaded, $"TRYAGAIN {LateDetail}");
    public static readonly RespError Starting = new(ErrorKind.Ordinary, "LOADING the node is starting");

    public static readonly RespError ApplicationRemoved = Of(Declined.Of(Refusal.ApplicationRemoved));

    public static readonly RespError CrossSlot = new(
        ErrorKind.CrossShard,
        "CROSSSLOT Keys in request don't hash to the same slot, and their slots are in different shards. "
        + "Give the keys the same {tag}, or use them in separate commands outside a transaction");

    public static readonly RespError TooMuchTime = new(
        ErrorKind.TooMuchWork,
        "ERR these commands take too long; nothing was done. Raise --max-command-time, or split the work into smaller parts");

    public static readonly RespError NoFreeMemory = new(
        ErrorKind.TooMuchMemory,
        "ERR this call needs more memory than the shard's leader has free; nothing was done. "
        + "Give the nodes more memory, or lower --max-memory");

    public static readonly RespError EndedLeader = new(
        ErrorKind.EndedLeader,
        "ERR the shard's leader failed while it ran this command. The command changed nothing, and was not retried");

    public static readonly RespError TooManyRunning =
        new(ErrorKind.Overloaded, "TRYAGAIN this node is running too many large commands at once");

    public static readonly RespError OnlyForwards =
        new(ErrorKind.Unsupported,
            "ERR this node belongs to no shard, so it can only forward commands that have keys. Send this command to another node");

    public static RespError ReplyTooLarge(int mostBytes) => new(
        ErrorKind.ReplyTooLarge,
        $"ERR a reply has at most {mostBytes} bytes: ask for less at once"
        + (mostBytes > ScanQuery.MaxBytesOfPage ? ", or give the nodes more memory" : ""));

    public static RespError TooLargeForLeader(string detail) => new(
        ErrorKind.CommandTooLarge,
        $"ERR the command is too large for the shard's leader: {detail}. Send less at once, or give the leader more memory");

    public static RespError ItemTooLarge(int maxBytes) =>
        new(ErrorKind.ValueTooLarge,
            $"ERR a value has at most {maxBytes >> 20} MiB; nothing was done. The limit also applies to each item of a collection");

    public static RespError GroupTooLarge(long maxBytes) => new(
        ErrorKind.TooMuchMemory,
        "ERR this call needs more memory or disk space than a member has free; nothing was done. "
        + $"That member has space for {maxBytes >> 20} MiB of changes. "
        + "Free some disk space, give the nodes more memory, or lower --max-memory");

    /// <summary>Returns the error for a command that may have had an effect.</summary>
    public static RespError UnknownBecause(string why) => new(ErrorKind.OutcomeUnknown, $"{Unknown} ({why})");

    /// <summary>Returns the error of an unknown outcome as the client of this command gets it.</summary>
    /// <remarks>phpredis returns false both for <c>ERR</c> and for a condition that does not hold. It throws for other codes.</remarks>
    public static RespError OfUnknown(CommandRow command, in RespArgs args, RespError error) =>
        command.HasCondition?.Invoke(args) is true ? error with { Text = $"UNKNOWN {error.Text}" } : error;

    /// <summary>Returns the error for a command that was refused.</summary>
    public static RespError Of(Declined refused) =>
        ReferenceEquals(refused.Cause, NoReplyMemory) ? TooManyValues
        : refused.Cause is { Code: RefusalCode.Busy } ? new(ErrorKind.Unavailable, $"TRYAGAIN {refused.Detail}") // not this node's fault
        : refused.Cause is { Cause: LimitCause.Backlog or LimitCause.Indexes or LimitCause.Quota or LimitCause.Data }
            ? RespError.FromString($"{OutOfMemory} {refused.Detail}")
        : Of(refused.Problem, refused.Detail);

    /// <summary>Returns the error for a command that was not carried out, or whose outcome is unknown.</summary>
    /// <param name="problem">The kind of error, as HTTP clients get it.</param>
    /// <param name="detail">What happened.</param>
    public static RespError Of(Problem problem, string detail) => problem.Code switch
    {
        _ when problem.Outcome == Outcomes.Unknown =>
            UnknownBecause(detail.Replace($". {Refusal.AdviceIfUnknown}", "", StringComparison.Ordinal)),
        "overloaded" or "queue-timeout" => new RespError(ErrorKind.Overloaded, $"TRYAGAIN {detail}"),
        "memory-full" => OutOfMemory,
        "disk-full" => $"MISCONF {detail}",
        "login-required" or "login-unknown" => $"NOAUTH {detail}",
        "forbidden" or "clear-text" => $"NOPERM {detail}",
        "not-serving" or "access-unknown" => $"LOADING {detail}",
        "no-leader" or "slots-unassigned" or "shutting-down" => $"CLUSTERDOWN {detail}",
        "not-a-number" => CommandErrors.NotANumber,
        "out-of-range" => CommandErrors.Overflow,
        _ when problem.IsRetryable => $"TRYAGAIN {detail}",
        _ => $"ERR {detail}",
    };
}
