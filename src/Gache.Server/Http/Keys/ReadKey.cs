using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Server.Access;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Gache.Store.Commands;
using Microsoft.Extensions.Primitives;

namespace Gache.Server.Http.Keys;

/// <summary>Answers GET and HEAD on a key.</summary>
internal sealed class ReadKey(ApiSettings settings, RequestRouter router)
{
    /// <summary>Reads the key and answers. It does not await if the replica answers at once.</summary>
    public Task AnswerAsync(HttpContext context, Permit permit, IShard shard, byte[] key, int slot, ReadLevel level, WaitingTerms? terms)
    {
        if (terms is not null) return AnswerWaitingAsync(context, permit, shard, key, slot, terms);
        ValueTask<ReadAnswer> read = shard.ReadAsync(permit, key, level);
        return read.IsCompletedSuccessfully ? Send(context, permit, slot, read.Result) : AwaitAsync(context, permit, slot, read);
    }

    private async Task AnswerWaitingAsync(HttpContext context, Permit permit, IShard shard, byte[] key, int slot, WaitingTerms terms)
    {
        long began = RequestTime.Now;
        CancellationToken gone = context.RequestAborted;
        using CancellationTokenSource? link = permit.LinkTo(ref gone);
        ReadAnswer answer = await shard.ReadAsync(permit, key, terms.Now, gone).ConfigureAwait(false);
        if (terms.Wait is null) RequestTime.Note(context, RequestTime.Spent.ByClient, began); // the log subtracts the time of ?wait= itself
        await Send(context, permit, slot, answer).ConfigureAwait(false);
    }

    private async Task AwaitAsync(HttpContext context, Permit permit, int slot, ValueTask<ReadAnswer> read) =>
        await Send(context, permit, slot, await read.ConfigureAwait(false)).ConfigureAwait(false);

    /// <summary>Sends the answer if the client still has the right to it.</summary>
    private Task Send(HttpContext context, Permit permit, int slot, ReadAnswer answer)
    {
        ValueTask<bool> holds = permit.HoldsAsync();
        return holds.IsCompletedSuccessfully ? Send(context, permit, slot, answer, holds.Result) : JudgeAsync(context, permit, slot, answer, holds);
    }

    private async Task JudgeAsync(HttpContext context, Permit permit, int slot, ReadAnswer answer, ValueTask<bool> holds) =>
        await Send(context, permit, slot, answer, await holds.ConfigureAwait(false)).ConfigureAwait(false);

    private Task Send(HttpContext context, Permit permit, int slot, ReadAnswer answer, bool isAllowed)
    {
        if (!isAllowed)
        {
            answer.Dispose();
            return Refused.OfEnded(permit).SendAsync(context);
        }

        if (answer.Refusal is { } refusal) return router.FollowAsync(context, permit, refusal, slot, ReadOnlyMemory<byte>.Empty);
        if (context.Request.Headers.IfMatch.Count > 0 && AnswerUnlessMatched(context, answer) is { } declined) return declined;
        if (!answer.IsFound)
        {
            answer.Dispose();
            return ProblemAnswer.SendAsync(context, ProblemTable.KeyNotFound, "nothing is stored under this key");
        }

        if (context.Request.Headers.IfNoneMatch is { Count: > 0 } known && EntityTags.Names(known, answer.Revision) is not false and var match)
        {
            ValueAnswer.Describe(context.Response.Headers, answer);
            answer.Dispose();
            if (match is null)
                return ProblemAnswer.SendAsync(context, ProblemTable.ConditionMalformed, ConditionHeaders.Words);
            context.Response.StatusCode = StatusCodes.Status304NotModified;
            return Task.CompletedTask;
        }

        return ValueAnswer.SendAsync(context, answer, settings.BufferBytes);
    }

    /// <summary>Checks If-Match, which comes first (RFC 9110, 13.2.2), even before "not found".</summary>
    private static Task? AnswerUnlessMatched(HttpContext context, ReadAnswer answer)
    {
        (bool exists, ulong revision) = (answer.IsFound, answer.Revision);
        StringValues tags = context.Request.Headers.IfMatch;
        Condition condition = EntityTags.IsAny(tags)
            ? new Condition { MustExist = true }
            : new Condition { AnyOf = EntityTags.Revisions(tags, countsWeak: false) };
        bool isMalformed = condition is { MustExist: false, AnyOf: null };
        if (!isMalformed && condition.Holds(exists, revision)) return null;

        answer.Dispose();
        return isMalformed
            ? ProblemAnswer.SendAsync(context, ProblemTable.ConditionMalformed, ConditionHeaders.Words)
            : DeclinedAnswer.ConditionFailedAsync(context, exists, revision);
    }
}

/// <summary>The options of a GET or HEAD with a wait or a minimum revision.</summary>
/// <param name="Level">The consistency level of the read.</param>
/// <param name="MinRevision">The lowest revision that the read must see; 0 accepts any.</param>
/// <param name="Condition">The condition that the read waits for, or null for none.</param>
/// <param name="Wait">How long the read may wait; null does not wait.</param>
internal sealed record WaitingTerms(ReadLevel Level, ulong MinRevision, Condition? Condition, WaitTime? Wait)
{
    /// <summary>The same terms for the replica, with the time that is left now.</summary>
    public ReadTerms Now => new() { Level = Level, MinRevision = MinRevision, Condition = Condition, Wait = Wait?.Left ?? TimeSpan.Zero };
}
