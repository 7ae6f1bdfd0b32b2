using Gache.Node.Problems;
using Gache.Replication.Proposals;
using Gache.Server.Http.Problems;
using Gache.Store;
using Gache.Store.Transactions;

namespace Gache.Server.Http.Keys;

/// <summary>Answers a write that was committed but changed nothing when it was applied. Every replica agrees on this refusal.</summary>
internal static class DeclinedAnswer
{
    /// <summary>Sends the refusal that apply returned.</summary>
    public static Task SendAsync(HttpContext context, WriteAnswer answer)
    {
        (Problem problem, string detail) = Of(answer);
        if (answer.Existed) EntityTags.Set(context.Response.Headers, answer.Revision);
        return ProblemAnswer.SendAsync(context, problem, detail);
    }

    /// <summary>Returns the problem and its detail text.</summary>
    public static (Problem Problem, string Detail) Of(WriteAnswer answer) => answer.Status switch
    {
        ApplyStatus.ConditionFailed => (ProblemTable.PreconditionFailed, WordsOfCondition(answer.Existed, answer.Revision)),
        ApplyStatus.NotANumber when answer.Number != (long)ValueKind.String && answer.Revision != 0 => (
            ProblemTable.NotANumber, "the key holds a collection, not a number"),
        ApplyStatus.NotANumber => (
            ProblemTable.NotANumber,
            "the key's value is not a 64-bit integer. Only digits and an optional minus sign are allowed. "
            + "Check for a byte order mark before the number, or a line end after it (echo adds one, printf does not)"),
        ApplyStatus.OutOfRange => (ProblemTable.OutOfRange,
            "the sum would be below min, above max, or outside the 64-bit range. The key was not changed"),
        ApplyStatus.KeyNotFound => (ProblemTable.KeyNotFound, "cannot set the TTL: the key does not exist"),
        ApplyStatus.IdempotencyKeyReused => (
            ProblemTable.IdempotencyKeyReused,
            "this Idempotency-Key was already used with a different method, condition, query or body. "
            + "Use a new Idempotency-Key for each write. If your Idempotency-Key contains a sequence number (gache:SESSION:NUMBER:FLOOR), "
            + "the write with that number may already have been applied. Do not send that write again"),
        ApplyStatus.AnswerTooLarge => (ProblemTable.AnswerTooLarge,
            $"the transaction reads more than {TxnCommand.MaxAnswerBytes} bytes. Split the transaction, or read less data"),
        _ => (ProblemTable.Fault, $"apply answered {answer.Status}"),
    };

    /// <summary>Answers 412, with the current revision of the key.</summary>
    public static Task ConditionFailedAsync(HttpContext context, bool exists, ulong revision)
    {
        if (exists) EntityTags.Set(context.Response.Headers, revision);
        return ProblemAnswer.SendAsync(context, ProblemTable.PreconditionFailed, WordsOfCondition(exists, revision));
    }

    private static string WordsOfCondition(bool exists, ulong revision) => exists
        ? $"the key has revision {revision}. Read the key again before you retry"
        : "there is no such key";
}
