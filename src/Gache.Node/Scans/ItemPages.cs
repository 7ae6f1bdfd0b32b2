using Gache.Commands;
using Gache.Commands.Types;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Node.Scans;

/// <summary>A request for the next items of a key.</summary>
/// <param name="Limit">The most items.</param>
/// <param name="From">Where to continue; null for the first page.</param>
/// <param name="Level">The promise of the read.</param>
internal sealed record ItemQuery(int Limit, ItemCursor? From, ReadLevel Level = ReadLevel.Linearizable);

/// <summary>Reads any key page by page, at the leader of its shard.</summary>
/// <remarks>A page is a transaction of Redis commands that only read. So the formats of items have no second reader.</remarks>
/// <param name="settings">The limits.</param>
/// <param name="router">Finds and calls the leaders.</param>
/// <param name="replies">Limits the memory of replies while they are made.</param>
/// <param name="parts">Logs faults of commands.</param>
internal sealed class ItemPages(ApiSettings settings, Router router, ByteBudget replies, CommandParts parts)
{
    /// <summary>A try ends without a page if it learns the key's type, or if its items are too large. Five reach a single item.</summary>
    private const int MaxTries = 10;

    private const int FewerItems = 8; // the next try after a reply that was too large asks for this part

    private static readonly Declined NotFound = new(ProblemTable.KeyNotFound, "the key does not exist");
    private static readonly Declined NoAnswer = new(ProblemTable.NoLeader, "the leader of the key's shard did not respond");
    private static readonly Declined OtherType =
        new(ProblemTable.ParameterMalformed, "the key's type does not match the cursor: start again without a cursor");

    private static readonly Declined LongString =
        new(ProblemTable.AnswerTooLarge, "the value is a string larger than 14 MiB. Read it with GET or GETRANGE from a Redis client");

    private readonly CommandRunner runner = new(router, settings.ForwardTimeout, replies, parts);

    /// <summary>Reads a page. It has fewer items than the limit if they take more than about a mebibyte.</summary>
    /// <returns>The page, or the reason why there is none.</returns>
    public async Task<(ItemPage? Page, Declined? Why)> ReadAsync(
        Permit permit, IShard own, byte[] key, ItemQuery query, CancellationToken gone)
    {
        (ItemCursor? from, int count) = (query.From, query.Limit);
        for (int tries = 0; tries < MaxTries; tries++)
        {
            int maxBytes = count == 1 ? settings.MaxHeldBytes : Math.Min(settings.MaxHeldBytes, ScanQuery.MaxBytesOfPage);
            Invocation[] reading = from is { } known ? ItemPage.CommandsFor(key, known, count) : [];
            var call = new CommandCall([new CommandTemplate("TYPE").On(key), .. reading])
            {
                IsTransaction = true, Options = new CallOptions(IsVersion3: false, settings.MaxValueBytes, maxBytes),
            };
            CommandOperation operation = new CommandOperation().Begin(permit, call);
            await runner.RunAloneAsync(own, operation, query.Level, settings.RedisTimeout, gone).ConfigureAwait(false);
            if (!await permit.HoldsAsync().ConfigureAwait(false)) return (null, EndedRights.Of(permit));
            if (!operation.IsDone) return (null, operation.WaitsBecause ?? NoAnswer);
            if (operation.Failure is { } failure) return (null, failure);
            if (operation.Error is { } error)
            {
                if (count == 1 || error.Kind != ErrorKind.ReplyTooLarge) return (null, DeclinedOf(error));
                count = Math.Max(1, count / FewerItems);
                continue;
            }

            ReadOnlyMemory<byte> rest = operation.Result.Value;
            if (TakeKind(ref rest) is not { } kind) return (null, NotFound);
            if (from?.Kind == kind)
            {
                var page = ItemPage.Of(rest, from.Value, count, query.Limit);
                return page.Size.IsString && page.Items[0][0].Length > StoreLimits.MaxValueBytes ? (null, LongString) : (page, null);
            }

            if (query.From is not null) return (null, OtherType);
            from = new ItemCursor(kind);
        }

        return (null,
            new Declined(ProblemTable.Overloaded, "cannot read the key, because other clients keep changing its type. Try again"));
    }

    /// <summary>Takes the head of the transaction's reply, and the reply to <c>TYPE</c>. Returns null for a missing key.</summary>
    private static ValueKind? TakeKind(ref ReadOnlyMemory<byte> replies)
    {
        ReadOnlySpan<byte> rest = replies.Span;
        Replies.TakeHead(ref rest);
        ReadOnlySpan<byte> name = Replies.Take(ref rest)[1..^2];
        replies = replies[^rest.Length..];
        return DataType.Find(name)?.Kind;
    }

    private static Declined DeclinedOf(RespError error) => error.Text.Split(' ', 2) switch
    {
        ["CLUSTERDOWN", var detail] => new(ProblemTable.NoLeader, detail),
        ["LOADING", var detail] => new(ProblemTable.NotServing, detail),
        ["TRYAGAIN", var detail] => new(ProblemTable.Overloaded, detail),
        var words => new(ProblemTable.AnswerTooLarge, words[^1]),
    };
}
