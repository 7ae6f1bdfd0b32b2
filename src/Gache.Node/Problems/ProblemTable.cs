using Gache.Replication;
using static Gache.Node.Problems.Outcomes;

namespace Gache.Node.Problems;

/// <summary>Every error that a client can get: code, status, title, outcome, and whether to retry.</summary>
internal static class ProblemTable
{
    // Errors in the request, or in what it asks for.
    public static readonly Problem KeyEmpty = new("key-empty", 400, "The key is empty", NotApplied, false);
    public static readonly Problem KeyMalformed = new("key-malformed", 400, "The key is malformed", NotApplied, false);
    public static readonly Problem ParameterUnknown =
        new("parameter-unknown", 400, "A parameter is unknown or repeated", NotApplied, false);
    public static readonly Problem ParameterAmbiguous =
        new("parameter-ambiguous", 400, "A parameter has an unencoded +", NotApplied, false);
    public static readonly Problem ParameterMalformed = new("parameter-malformed", 400, "A parameter is malformed", NotApplied, false);
    public static readonly Problem PrefixRequired = new("prefix-required", 400, "Deleting many keys requires a prefix", NotApplied, false);
    public static readonly Problem TtlMalformed = new("ttl-malformed", 400, "A TTL is malformed", NotApplied, false);
    public static readonly Problem ConditionMalformed = new("condition-malformed", 400, "A condition is malformed", NotApplied, false);
    public static readonly Problem IdempotencyKeyMalformed =
        new("idempotency-key-malformed", 400, "The Idempotency-Key is malformed", NotApplied, false);
    public static readonly Problem HeaderUnsupported =
        new("header-unsupported", 400, "A header is not supported for this request", NotApplied, false);
    public static readonly Problem TxnCrossSlot = new("txn-cross-slot", 400, "The keys are not in one shard", NotApplied, false);
    public static readonly Problem BodyMalformed = new("body-malformed", 400, "The body is malformed", NotApplied, false);
    public static readonly Problem BodyIncomplete = new("body-incomplete", 400, "The body is truncated", NotApplied, true);
    public static readonly Problem LoginRequired = new("login-required", 401, "A login is needed", NotApplied, false);
    public static readonly Problem LoginUnknown = new("login-unknown", 401, "The login is not valid", NotApplied, false);
    public static readonly Problem Forbidden = new("forbidden", 403, "A permission is missing", NotApplied, false);
    public static readonly Problem ClearText = new("clear-text", 403, "This node answers only over HTTPS", NotApplied, false);
    public static readonly Problem CertificateRequired =
        new("certificate-required", 403, "A valid client certificate is needed", NotApplied, false);
    public static readonly Problem CrossOrigin =
        new("cross-origin", 403, "This cross-origin request is not allowed", NotApplied, false);
    public static readonly Problem KeyNotFound = new("key-not-found", 404, "There is no such key", NotApplied, false);
    public static readonly Problem PathNotFound = new("path-not-found", 404, "The document has no such path", NotApplied, false);
    public static readonly Problem PathUnknown = new("path-unknown", 404, "There is nothing at this path", NotApplied, false);
    public static readonly Problem ShardUnknown = new("shard-unknown", 404, "No such shard is known", NotApplied, false);
    public static readonly Problem NodeUnknown = new("node-unknown", 404, "No such node is known", NotApplied, false);
    public static readonly Problem UserUnknown = new("user-unknown", 404, "There is no such user", NotApplied, false);
    public static readonly Problem MethodNotAllowed =
        new("method-not-allowed", 405, "The method is not allowed for this path", NotApplied, false);
    public static readonly Problem BodyTooSlow = new("body-too-slow", 408, "The request body arrived too slowly", NotApplied, true);
    public static readonly Problem AddressInUse = new("address-in-use", 409, "The address belongs to a live member", NotApplied, true);
    public static readonly Problem NotReachable = new("not-reachable", 409, "The joining node does not "
        + "answer at its address", NotApplied, true);
    public static readonly Problem WrongShard = new("wrong-shard", 409, "The joining node belongs to another shard", NotApplied, false);
    public static readonly Problem OptionsDiffer =
        new("options-differ", 409, "The target shard has different options", NotApplied, false);
    public static readonly Problem SlotsThere = new("slots-there", 409, "The target shard already owns the slots", NotApplied, false);
    public static readonly Problem SlotsBusy = new("slots-busy", 409, "The slots are moving to another shard", NotApplied, true);
    public static readonly Problem NodeAlive = new("node-alive", 409, "The node is alive", NotApplied, false);
    public static readonly Problem RestoreConflict =
        new("restore-conflict", 409, "The request conflicts with a restore or with existing data", NotApplied, false);
    public static readonly Problem LastVoter = new("last-voter", 409, "The shard has no other voter", NotApplied, false);
    public static readonly Problem NotANumber = new("not-a-number", 409, "The key's value is not a number", NotApplied, false);
    public static readonly Problem OutOfRange = new("out-of-range", 409, "The sum is out of range", NotApplied, false);
    public static readonly Problem AnswerTooLarge = new("answer-too-large", 409, "The answer would be too large", NotApplied, false);
    public static readonly Problem KeyIsCollection = new("key-is-collection", 409, "The key holds a collection", NotApplied, false);
    public static readonly Problem NotADocument = new("not-a-document", 409, "The key holds no JSON document", NotApplied, false);
    public static readonly Problem JsonOff = new("json-off", 409, "JSON is turned off", NotApplied, false);
    public static readonly Problem NoVoter = new("no-voter", 409, "The node is not a voter of the shard", NotApplied, false);
    public static readonly Problem WatchCompacted =
        new("watch-compacted", 410, "The requested changes are older than the retained history", NotApplied, false);
    public static readonly Problem LengthRequired = new("length-required", 411, "The body needs a Content-Length", NotApplied, false);
    public static readonly Problem PreconditionFailed = new("precondition-failed", 412, "The condition does not hold", NotApplied, false);
    public static readonly Problem ValueTooLarge = new("value-too-large", 413, "The value is too large", NotApplied, false);
    public static readonly Problem TxnTooLarge = new("txn-too-large", 413, "The transaction is too large", NotApplied, false);
    public static readonly Problem BatchTooLarge = new("batch-too-large", 413, "The batch is too large", NotApplied, false);
    public static readonly Problem KeyTooLong = new("key-too-long", 414, "The key is too long", NotApplied, false);
    public static readonly Problem PatchUnsupported = new("patch-unsupported", 415, "The patch format is not supported", NotApplied, false);
    public static readonly Problem IdempotencyKeyReused =
        new("idempotency-key-reused", 422, "The Idempotency-Key was used for a different request", NotApplied, false);

    // A limit is reached.
    public static readonly Problem Overloaded = new("overloaded", 429, "The node is overloaded", NotApplied, true);
    public static readonly Problem IdempotencyFull =
        new("idempotency-full", 429, "There are too many idempotency records", NotApplied, true);
    public static readonly Problem DiskFull = new("disk-full", 507, "A disk is nearly full", NotApplied, true);
    public static readonly Problem MemoryFull = new("memory-full", 507, "The memory limit is reached", NotApplied, true);

    // The shard could not do it, and surely nothing happened.
    public static readonly Problem NoLeader = new("no-leader", 503, "The shard has no leader", NotApplied, true);
    public static readonly Problem NoQuorum = new("no-quorum", 503, "No quorum answered", NotApplied, true);
    public static readonly Problem QueueTimeout = new("queue-timeout", 503, "The request waited too long in a queue", NotApplied, true);
    public static readonly Problem Superseded = new("superseded", 503, "A new leader discarded the write", NotApplied, true);
    public static readonly Problem RevisionNotReached =
        new("revision-not-reached", 503, "This node has not yet applied the requested revision", NotApplied, true);
    public static readonly Problem HistoryUnreachable =
        new("history-unreachable", 503, "The requested history may be on a member that is not responding", NotApplied, true);
    public static readonly Problem NodeSilent = new("node-silent", 503, "The other node does not answer", NotApplied, true);
    public static readonly Problem NotServing = new("not-serving", 503, "This node cannot serve requests now", NotApplied, true);
    public static readonly Problem SlotMoving = new("slot-moving", 503, "The key's slot is moving between two shards", NotApplied, true);
    public static readonly Problem SlotsUnassigned = new("slots-unassigned", 503, "No shard owns the key's slot", NotApplied, true);
    public static readonly Problem MemberTooOld = new("member-too-old", 503, "The shard must be upgraded first", NotApplied, true);
    public static readonly Problem ChangeUnderWay =
        new("change-under-way", 503, "Another membership change is in progress", NotApplied, true);
    public static readonly Problem ShuttingDown = new("shutting-down", 503, "This node is stopping", NotApplied, true);

    public static readonly Problem AccessUnknown =
        new("access-unknown", 503, "This node has not loaded the permissions yet", NotApplied, true);

    public static readonly Problem AccessChanged = new("access-changed", 503, "The user's permissions have just changed", NotApplied, true);

    public static readonly Problem RoutingLoop =
        new("routing-loop", 508, "The nodes do not yet agree on which shard owns the slot", NotApplied, true);

    // The command was handed to the log and is not known to be committed. A repeat could do harm, unless the request itself prevents a
    // second execution (see ProblemAnswer.SendUnknownAsync).
    public static readonly Problem Timeout = new("timeout", 504, "The request timed out, and its outcome is unknown", Unknown, false);
    public static readonly Problem LeadershipLost =
        new("leadership-lost", 504, "The leader changed, and the request's outcome is unknown", Unknown, false);

    /// <summary>
    /// Some shards accepted an operator's request and others did not. If the client asks again, the request continues with the others.
    /// </summary>
    public static readonly Problem PartlyDone =
        new("partly-done", 504, "On some shards, the request failed or its outcome is unknown", Unknown, true);

    /// <summary>A fault of this program. Nobody should ever see it.</summary>
    public static readonly Problem Fault = new("fault", 500, "Internal server error", Unknown, false);

    /// <summary>All errors, for the documentation and the tests.</summary>
    public static IReadOnlyList<Problem> All { get; } =
    [
        KeyEmpty, KeyMalformed, ParameterUnknown, ParameterAmbiguous, ParameterMalformed, PrefixRequired, TtlMalformed, ConditionMalformed,
        IdempotencyKeyMalformed, HeaderUnsupported, TxnCrossSlot, BodyMalformed, BodyIncomplete, LoginRequired, LoginUnknown, Forbidden,
        ClearText, CertificateRequired,
        CrossOrigin, KeyNotFound, PathNotFound, PathUnknown, ShardUnknown, NodeUnknown, UserUnknown, MethodNotAllowed, BodyTooSlow,
        AddressInUse, NotReachable, WrongShard, OptionsDiffer, SlotsThere, SlotsBusy, NodeAlive, LastVoter, NoVoter, NotANumber, OutOfRange,
        KeyIsCollection, NotADocument, JsonOff, RestoreConflict,
        AnswerTooLarge, WatchCompacted, LengthRequired, PreconditionFailed, ValueTooLarge, TxnTooLarge, BatchTooLarge, KeyTooLong,
        PatchUnsupported,
        IdempotencyKeyReused, Overloaded, IdempotencyFull, DiskFull, MemoryFull, NoLeader, NoQuorum, QueueTimeout, Superseded,
        RevisionNotReached, HistoryUnreachable, NodeSilent, NotServing, SlotMoving, SlotsUnassigned, MemberTooOld, ChangeUnderWay,
        ShuttingDown, AccessUnknown, AccessChanged, RoutingLoop, Timeout, LeadershipLost, PartlyDone, Fault,
    ];

    /// <summary>Returns the problem for a refusal. A caller that can follow another leader does that first.</summary>
    public static Problem Of(RefusalCode code) => code switch
    {
        RefusalCode.NotLeader or RefusalCode.NoLeader => NoLeader,
        RefusalCode.NoQuorum => NoQuorum,
        RefusalCode.ShuttingDown => ShuttingDown,
        RefusalCode.DeadlineInQueue or RefusalCode.Busy => QueueTimeout,
        RefusalCode.Timeout => Timeout,
        RefusalCode.LeadershipLost => LeadershipLost,
        RefusalCode.Overloaded => Overloaded,
        RefusalCode.IdempotencyFull => IdempotencyFull,
        RefusalCode.DiskFull => DiskFull,
        RefusalCode.MemoryFull => MemoryFull,
        RefusalCode.NotServing => NotServing,
        RefusalCode.Superseded => Superseded,
        RefusalCode.RevisionNotReached => RevisionNotReached,
        RefusalCode.NotServed => SlotMoving,
        RefusalCode.MemberTooOld => MemberTooOld,
        RefusalCode.SlotsLeaving => SlotsBusy,
        RefusalCode.ApplicationRemoved => Forbidden,
        _ => Fault,
    };
}
