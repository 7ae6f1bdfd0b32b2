using Gache.Commands.Types;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Problems;
using Gache.Store;
using Gache.Store.Items;

namespace Gache.Server.Http.Keys;

/// <summary>Answers a read that has found a head: with a string, a document, the packed bytes of a hash or list, or with 409.</summary>
/// <remarks>The first read packs nothing. So a plain value needs no reserved memory, and a failed condition costs O(1).</remarks>
/// <param name="settings">Has the largest value.</param>
/// <param name="answers">The budget of the packed bytes, until they are sent.</param>
/// <param name="clients">Cuts off slow readers if the budget is used up.</param>
internal sealed class PackedAnswer(ApiSettings settings, ByteBudget answers, SlowClients clients)
{
    private static readonly Refusal NoRoom = new(RefusalCode.Overloaded,
        "this node is sending too many collections at once. Try again later");

    /// <summary>Sends the large values that need no packing.</summary>
    public PinnedValues Pinned { get; } = new(answers, clients);

    /// <summary>Returns the problem for a key whose items cannot be sent as one value.</summary>
    public static Problem ProblemOf(CollectionSize size) => size.IsString ? ProblemTable.AnswerTooLarge : ProblemTable.KeyIsCollection;

    /// <summary>Returns the text of that problem.</summary>
    public static string WordsOf(CollectionSize size) => size.IsString
        ? $"the key holds a string of {size.Count} bytes, which exceeds --max-value. Read it with GET or GETRANGE from a Redis client"
        : $"the key holds a {DataType.Of(size.Kind).Name}"
            + (size.HasPackedForm ? " that is too large to return as one value" : "")
            + ". Read it page by page with GET /key/{key}?format=json";

    /// <summary>Returns an empty share of the budget. Dispose it when the answer is sent.</summary>
    public BudgetShare NewShare() => new(answers);

    /// <summary>Reads a key again, and packs it.</summary>
    /// <remarks>The local state has all that the first read saw. So this read keeps the first one's promise without a round (P6).</remarks>
    public async Task<ReadAnswer> ReadAsync(
        Permit permit, IShard shard, ReadOnlyMemory<byte> key, int maxBytes, BudgetShare share, CancellationToken gone)
    {
        var terms = new ReadTerms { Level = ReadLevel.Stale, MaxPackedBytes = maxBytes };
        if (!await clients.WaitForRoomAsync(share, terms.MaxPackedBytes, gone).ConfigureAwait(false)) return new ReadAnswer(NoRoom);
        ReadAnswer answer = await shard.ReadAsync(permit, key, terms, gone).ConfigureAwait(false);
        share.Become(answer.Value.Length);
        return answer;
    }

    /// <summary>Sends the values at a path of a document. Disposes the answer.</summary>
    public async Task SendPartAsync(HttpContext context, ReadAnswer answer, byte[] path)
    {
        ReadOnlyMemory<byte> document = answer.Value; // the bytes outlive the answer
        ValueAnswer.Describe(context.Response.Headers, answer);
        answer.Dispose();
        var search = new PathSearch(settings.Time, settings.MaxValueBytes);
        (ReadOnlyMemory<byte> part, Declined? why) = await search.RunAsync(path, document, context.RequestAborted).ConfigureAwait(false);
        using BudgetShare share = NewShare();
        if (why is null && !share.TryGrow(part.Length)) why = Declined.Of(NoRoom);
        if (why is not null) await why.SendAsync(context).ConfigureAwait(false);
        else if (Page.HasBody(context, Headers.Json, part.Length)) await clients.SendAsync(context, part, answers).ConfigureAwait(false);
    }

    /// <summary>Sends the packed bytes, or the problem if the answer has none. Disposes the answer.</summary>
    /// <param name="context">The request.</param>
    /// <param name="answer">The answer of a read that has found a head.</param>
    /// <param name="isAfterTouch">True if the request has already changed the key's time to live.</param>
    public Task SendAsync(HttpContext context, ReadAnswer answer, bool isAfterTouch = false)
    {
        (CollectionSize size, ReadOnlyMemory<byte> packed) = (answer.Collection!.Value, answer.Value); // the bytes outlive the answer
        ValueAnswer.Describe(context.Response.Headers, answer);
        answer.Dispose();
        if (!packed.IsEmpty)
        {
            bool hasBody = Page.HasBody(context, size.Kind == ValueKind.Json ? Headers.Json : Headers.OctetStream, packed.Length);
            return hasBody ? clients.SendAsync(context, packed, answers) : Task.CompletedTask;
        }

        Problem problem = isAfterTouch ? ProblemOf(size) with { Outcome = Outcomes.Unknown } : ProblemOf(size);
        string detail = isAfterTouch ? $"the TTL was set, but {WordsOf(size)}" : WordsOf(size);
        return ProblemAnswer.SendAsync(context, problem, detail, collection: size.IsString ? null : size);
    }
}
