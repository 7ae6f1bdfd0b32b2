using System.Globalization;
using Gache.Node.Problems;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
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

    /// <summary>Answers 412 to a write that has found its key taken, such as a lock. It says how long the key still lives.</summary>
    /// <remarks>The result of apply is kept for repeats, so it cannot have the time. This replica has applied it, and is asked.</remarks>
    public static async Task SendHeldAsync(HttpContext context, Permit permit, IShard shard, ReadOnlyMemory<byte> key, ulong revision)
    {
        string detail = WordsOfCondition(exists: true, revision);
        using (ReadAnswer held = await shard.ReadAsync(permit, key, ReadLevel.Stale).ConfigureAwait(false))
        {
            if (held is { IsFound: true, ExpiresInMilliseconds: { } left } && held.Revision == revision)
            {
                context.Response.Headers[Headers.ExpiresIn] = left.ToString(CultureInfo.InvariantCulture);
                detail = FormattableString.Invariant($"the key has revision {revision}, and expires in {left / 1000.0:0.###} s")
                    + " unless it is renewed. Retry later, or wait for it with ?wait=";
            }
        }

        EntityTags.Set(context.Response.Headers, revision);
        await ProblemAnswer.SendAsync(context, ProblemTable.PreconditionFailed, detail).ConfigureAwait(false);
    }

    /// <summary>Returns the problem and its detail text.</summary>
    public static (Problem Problem, string Detail) Of(WriteAnswer answer) => answer.Status switch
    {
        ApplyStatus.ConditionFailed => (ProblemTable.PreconditionFailed, WordsOfCondition(answer.Existed, answer.Revision)),
        ApplyStatus.NotANumber when answer.Number == (long)ValueKind.Json && answer.Revision != 0 => (
            ProblemTable.NotANumber, "the key holds a JSON document. To add to a number in it, use JSON.NUMINCRBY"),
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
