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
            "the key's value is not a decimal 64-bit number: an optional minus and digits, nothing else. Often there is a line end after the number (echo writes one, printf does not), or a byte order mark before it"),
        ApplyStatus.OutOfRange => (ProblemTable.OutOfRange, "the sum is beyond min, max or 64 bits; the key was not changed"),
        ApplyStatus.KeyNotFound => (ProblemTable.KeyNotFound, "nothing is stored under this key, so touch cannot change it"),
        ApplyStatus.IdempotencyKeyReused => (
            ProblemTable.IdempotencyKeyReused,
            "this Idempotency-Key was used before with another method, condition, query or body: use a new one for each command. "
            + "If it is numbered, the write with this number may have been applied, and must not be sent again"),
        ApplyStatus.AnswerTooLarge => (ProblemTable.AnswerTooLarge, $"the transaction reads more than {TxnCommand.MaxAnswerBytes} bytes. Nothing was changed: read less at once"),
        _ => (ProblemTable.Fault, $"apply answered {answer.Status}"),
    };

    /// <summary>Answers 412, with the current revision of the key.</summary>
    public static Task ConditionFailedAsync(HttpContext context, bool exists, ulong revision)
    {
        if (exists) EntityTags.Set(context.Response.Headers, revision);
        return ProblemAnswer.SendAsync(context, ProblemTable.PreconditionFailed, WordsOfCondition(exists, revision));
    }

    private static string WordsOfCondition(bool exists, ulong revision) => exists
        ? $"the key has revision {revision}: read it, and decide again"
        : "there is no such key";
}
