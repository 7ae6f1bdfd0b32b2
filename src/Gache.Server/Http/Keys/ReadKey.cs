using Gache.Cluster.Routing;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Server.Http.Access;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Gache.Store;
using Gache.Store.Commands;
using Microsoft.Extensions.Primitives;

namespace Gache.Server.Http.Keys;

/// <summary>Answers GET and HEAD on a key.</summary>
internal sealed class ReadKey(ApiSettings settings, RequestRouter router, PackedAnswer packed)
{
    /// <summary>Reads the key and answers. Any member of its shard may try: if the level needs the leader, the replica says so.</summary>
    public Task AnswerAsync(HttpContext context, in KeyRead read) =>
        router.Leaders.RouteOf(read.Slot, read.Level == ReadLevel.Stale).Kind == RouteKind.Here
            ? AnswerHere(context, read)
            : AnswerElsewhere(context, read.Permit, ToForward(context, read));

    private Task AnswerElsewhere(HttpContext context, Permit permit, Repeatable read) =>
        router.SendToOwnerAsync(context, permit, read.Slot, ReadOnlyMemory<byte>.Empty, () => read.ServeHere(default), repeat: read);

    // A method of its own, because a closure's variables are allocated where the method begins. Local reads do not pay for them.
    private Repeatable ToForward(HttpContext context, KeyRead read) =>
        new(read.Slot, _ => AnswerHere(context, read with { PackedBytes = 0 }), read.Level == ReadLevel.Stale);

    /// <summary>Asks this node's replica. It does not await if the replica answers at once.</summary>
    private Task AnswerHere(HttpContext context, in KeyRead read)
    {
        if (read.Terms is { } terms) return AnswerWaitingAsync(context, read, terms);

        // Redirects stay, because clients learn the leader from them. Another node may ask for the rights, which only the leader tells.
        bool savesForwarding = read.Level == ReadLevel.Linearizable && router.Leaders.ReadsAsFollower(read.Shard)
            && router.MustPassOn(context) && ForwardedHop.CountOf(context) == 0;
        ValueTask<ReadAnswer> answer =
            read.Shard.ReadAsync(read.Permit, read.Key, savesForwarding ? ReadLevel.LinearizableAtAnyMember : read.Level);
        return answer.IsCompletedSuccessfully ? Send(context, read, answer.Result) : AwaitAsync(context, read, answer);
    }

    private async Task AnswerWaitingAsync(HttpContext context, KeyRead read, WaitingTerms terms)
    {
        long began = RequestTime.Now;
        CancellationToken gone = context.RequestAborted;
        using CancellationTokenSource? link = read.Permit.LinkTo(ref gone);
        ReadAnswer answer = await read.Shard.ReadAsync(read.Permit, read.Key, terms.Now, gone).ConfigureAwait(false);
        if (terms.Wait is null) RequestTime.Note(context, RequestTime.Spent.ByClient, began); // the log subtracts the time of ?wait= itself
        await Send(context, read, answer).ConfigureAwait(false);
    }

    private async Task AwaitAsync(HttpContext context, KeyRead read, ValueTask<ReadAnswer> answer) =>
        await Send(context, read, await answer.ConfigureAwait(false)).ConfigureAwait(false);

    /// <summary>Sends the answer if the client still has the right to it.</summary>
    private Task Send(HttpContext context, in KeyRead read, ReadAnswer answer)
    {
        ValueTask<bool> holds = read.Permit.HoldsAsync();
        return holds.IsCompletedSuccessfully ? Send(context, read, answer, holds.Result) : AuthorizeAsync(context, read, answer, holds);
    }

    private async Task AuthorizeAsync(HttpContext context, KeyRead read, ReadAnswer answer, ValueTask<bool> holds) =>
        await Send(context, read, answer, await holds.ConfigureAwait(false)).ConfigureAwait(false);

    private Task Send(HttpContext context, in KeyRead read, ReadAnswer answer, bool isAllowed)
    {
        if (!isAllowed)
        {
            answer.Dispose();
            return EndedRights.Of(read.Permit).SendAsync(context);
        }

        if (answer.Refusal is { } refusal)
        {
            Repeatable repeat = ToForward(context, read);
            if (repeat.IsStale && refusal.Code == RefusalCode.NotLeader) repeat = repeat with { Lent = read.Shard };
            return router.FollowAsync(context, read.Permit, refusal, read.Slot, ReadOnlyMemory<byte>.Empty, repeat: repeat);
        }

        if (context.Request.Headers.IfMatch.Count > 0 && AnswerUnlessMatched(context, answer) is { } declined) return declined;
        if (!answer.IsFound)
        {
            answer.Dispose();
            return ProblemAnswer.SendAsync(context, ProblemTable.KeyNotFound, "the key does not exist");
        }

        if (context.Request.Headers.IfNoneMatch is { Count: > 0 } known
            && EntityTags.Names(known, answer.Revision) is not false and var match)
        {
            ValueAnswer.Describe(context.Response.Headers, answer);
            answer.Dispose();
            if (match is null)
                return ProblemAnswer.SendAsync(context, ProblemTable.ConditionMalformed, ConditionHeaders.Words);
            context.Response.StatusCode = StatusCodes.Status304NotModified;
            return Task.CompletedTask;
        }

        bool isDocument = answer.Collection is { Kind: ValueKind.Json };
        if (isDocument ? DocumentRight.Hides(context, answer.Collection) : read.DocumentPath is not null)
        {
            answer.Dispose();
            return (isDocument ? DocumentRight.Missing : DocumentWrites.NoDocument).SendAsync(context);
        }

        if (!isDocument && context.Request.Headers.ContainsKey(Headers.OnlyStrings)
            && (answer.Collection?.Kind ?? new PackedValue(answer.Value.Span).Kind) != ValueKind.String)
        {
            answer.Dispose();
            return ProblemAnswer.SendAsync(context, ProblemTable.Forbidden,
                "the key is not a string, and HGETALL or LRANGE is not allowed. A user with ACL rules needs +hgetall and +lrange");
        }

        if (answer.Collection is not { } size) return ValueAnswer.SendAsync(context, answer, settings.BufferBytes, packed.Pinned);
        if (!answer.Value.IsEmpty && read.DocumentPath is { } path) return packed.SendPartAsync(context, answer, path);

        // The size of a document is known, so its read reserves less memory. It reads once more if the document has doubled since.
        int maxBytes = isDocument && read.PackedBytes == 0 ? (int)Math.Min(2 * size.Count, settings.MaxValueBytes) : settings.MaxValueBytes;
        if (!answer.Value.IsEmpty || read.PackedBytes >= maxBytes || !size.HasPackedForm) return packed.SendAsync(context, answer);
        answer.Dispose();
        return PackAsync(context, read with { PackedBytes = maxBytes });
    }

    private async Task PackAsync(HttpContext context, KeyRead read)
    {
        using BudgetShare share = packed.NewShare();
        CancellationToken gone = context.RequestAborted;
        ReadAnswer answer = await packed.ReadAsync(read.Permit, read.Shard, read.Key, read.PackedBytes, share, gone).ConfigureAwait(false);
        await Send(context, read, answer).ConfigureAwait(false);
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

/// <summary>A GET or HEAD whose head was checked.</summary>
/// <param name="Permit">The right to read the key.</param>
/// <param name="Shard">This node's shard.</param>
/// <param name="Key">The key.</param>
/// <param name="Slot">The slot of the key.</param>
/// <param name="Level">The consistency level of the read.</param>
/// <param name="Terms">The wait or the minimum revision; null for a plain read.</param>
internal readonly record struct KeyRead(Permit Permit, IShard Shard, byte[] Key, int Slot, ReadLevel Level, WaitingTerms? Terms)
{
    /// <summary>The limit for the second read of a key with a head, or 0 for the first; see <see cref="PackedAnswer"/>.</summary>
    public int PackedBytes { get; init; }

    /// <inheritdoc cref="KeyQuery.DocumentPath"/>
    public byte[]? DocumentPath { get; init; }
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
