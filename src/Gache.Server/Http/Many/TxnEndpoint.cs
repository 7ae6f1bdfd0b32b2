using Gache.Cluster.Routing;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Top;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Keys;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Routing;
using Gache.Store;
using Gache.Store.Transactions;
using Microsoft.AspNetCore.Http.Features;

namespace Gache.Server.Http.Many;

/// <summary><c>POST /txn</c>: compares and changes keys of one shard at one index of the log. The first key chooses the shard.</summary>
internal sealed class TxnEndpoint(ApiSettings settings, RequestRouter router, ByteBudget bodies, SlowClients clients, NodeTop top)
{
    private const string UseTags = "give the keys the same {tag}, as in {user7}balance and {user7}name";

    private static readonly SemaphoreSlim LargeAnswers = new(ManyLimits.MaxLargeAnswers);

    private readonly ByteBudget reading =
        settings.Memory.Part(MemoryBudgets.ReadingTransactions, (long)settings.ReadingTransactions * TxnCommand.MaxAnswerBytes);

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Grant grant, Scope scope, IShard shard)
    {
        if (!IdempotencyKeyHeader.TryParse(context.Request.Headers, out ReadOnlyMemory<byte> idempotencyKey))
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.IdempotencyKeyMalformed, IdempotencyKeyHeader.Words).ConfigureAwait(false);
            return;
        }

        using var place = new BudgetShare(reading);
        using var under = new UnderWay();
        await CarryOutAsync(context, grant, scope, shard, idempotencyKey, place, under).ConfigureAwait(false);

        // The body and its share are released by now. So a slow reader holds only the answer that it reads.
        object? held = place.Bytes > 0 ? reading : null;
        if (under.Done is { } done) await SendAsync(context, done, under, held).ConfigureAwait(false);
        else if (under.Passed is { Answer: { } answer } passed && (answer.Status != StatusCodes.Status200OK || await MayTellAsync(context, under).ConfigureAwait(false)))
            await router.Forwarding!.PassBackAsync(context, passed, held).ConfigureAwait(false);
    }

    /// <summary>Returns true if the client still has the right to what the transaction has read (P13). If not, answers with an error.</summary>
    private static async ValueTask<bool> MayTellAsync(HttpContext context, UnderWay under)
    {
        if (under.Reads is null || await under.Reads.HoldsAsync().ConfigureAwait(false)) return true;
        if (!under.MayChange) await EndedRights.Of(under.Reads).SendAsync(context).ConfigureAwait(false);
        else await ProblemAnswer.SendUnknownAsync(context, ProblemTable.Timeout,
            "the transaction was executed, but the permissions of this user changed before the response was sent. "
            + "Read the keys to see the result").ConfigureAwait(false);
        return false;
    }

    private async Task CarryOutAsync(
        HttpContext context, Grant grant, Scope scope, IShard shard, ReadOnlyMemory<byte> idempotencyKey, BudgetShare place, UnderWay under)
    {
        using var share = new BudgetShare(bodies);
        if (await WholeBody.TakeAsync(context, share, TxnCommand.MaxBytes, ProblemTable.TxnTooLarge, clients).ConfigureAwait(false) is not { } body) return;
        (TxnCommand? txn, Problem? wrong, string detail) = TxnText.Read(body, settings.MaxValueBytes, idempotencyKey);
        if (txn is null)
        {
            await ProblemAnswer.SendAsync(context, wrong!, detail).ConfigureAwait(false);
            return;
        }

        (Permit? given, Declined? forbidden) = Judge(grant, txn);
        if (given is not { } permit)
        {
            await (forbidden ?? Refused.OfKeys(grant, Rights.None)).SendAsync(context).ConfigureAwait(false);
            return;
        }

        DocumentRight.Note(context, settings, grant);
        txn = txn.In(scope.DatabaseOf(0));

        // Check this before the transaction is proposed or forwarded. Only apply knows how long the answer is, and then it cannot be refused any more (P10, P11).
        if (txn.Reads
            && !await clients.TakeAnswerShareAsync(place, TxnCommand.MaxAnswerBytes, context.RequestAborted).ConfigureAwait(false))
        {
            const string busy = "this node is running too many transactions with 'get' operations at once. Try again later";
            await ProblemAnswer.SendAsync(context, ProblemTable.Overloaded, busy).ConfigureAwait(false);
            return;
        }

        if (txn.Reads && context.Features.Get<IHttpResponseFeature>() is ForwardedReply reply && !reply.TryReserve(ManyLimits.LargeAnswerBytes))
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.Overloaded,
                "this node is forwarding too many large values at once. Try again later").ConfigureAwait(false);
            return;
        }

        int slot = txn.AllSlots.First();
        under.Reads = txn.Reads ? permit : null;
        under.MayChange = txn.Then.Concat(txn.Else).Any(static one => one.Kind != TxnOperationKind.Get);
        under.Passed = new PassedTxn(txn.Reads);
        Task ProposeHere() => ProposeAsync(context, permit, shard, txn, slot, body, under);
        under.Repeat = new Repeatable(slot, _ => ProposeHere())
        {
            Write = under.MayChange ? new LoggedWrite(shard, answer => TakeResultAsync(context, txn, slot, answer, under)) : null,
        };
        await (router.Leaders.RouteOf(slot).Kind == RouteKind.Here
            ? ProposeHere()
            : router.SendToOwnerAsync(context, permit, slot, body, ProposeHere, under.Passed, under.Repeat)).ConfigureAwait(false);
    }

    /// <summary>Checks the rights for all that the transaction may do, in both branches.</summary>
    private (Permit? Permit, Declined? Why) Judge(Grant grant, TxnCommand txn)
    {
        Permit? permit = null;
        foreach (TxnCompare compare in txn.Compare)
        {
            if (grant.For(Rights.Read, compare.Key.Span) is not { } given) return (null, Refused.OfKeys(grant, Rights.Read));
            if (settings.RefusalOf(grant, RouteCommands.Get) is { } why) return (null, why);
            permit ??= given;
        }

        foreach (TxnOperation operation in txn.Then.Concat(txn.Else))
        {
            Rights needs = OperationText.NeedsOf(operation.Kind);
            if (grant.For(needs, operation.Key.Span) is not { } given) return (null, Refused.OfKeys(grant, needs));
            if (settings.RefusalOf(grant, RouteCommands.Of(operation.Kind, operation.TtlMilliseconds)) is { } why) return (null, why);
            permit ??= given;
        }

        return settings.RefusalOf(grant, RouteCommands.Transaction) is { } forbidden ? (null, forbidden) : (permit, null);
    }

    private static void Count(RequestSample sample, TxnCommand txn, IEnumerable<TxnOperation> executed)
    {
        foreach (TxnCompare compare in txn.Compare) CountKey(compare.Key, isWrite: false);
        foreach (TxnOperation operation in executed) CountKey(operation.Key, operation.Kind != TxnOperationKind.Get);

        void CountKey(ReadOnlyMemory<byte> key, bool isWrite)
        {
            (int database, ReadOnlyMemory<byte> name) = Databases.Split(key);
            if (database != Databases.None) sample.CountKey(database, name, isWrite);
        }
    }

    private async Task ProposeAsync(HttpContext context, Permit permit, IShard shard, TxnCommand txn, int slot, ReadOnlyMemory<byte> body, UnderWay under)
    {
        if (!await permit.HoldsAsync().ConfigureAwait(false))
        {
            await EndedRights.Of(permit).SendAsync(context).ConfigureAwait(false);
            return;
        }

        if (txn.Slot is null && CheckSlots(txn) is { } declined)
        {
            await declined.SendAsync(context).ConfigureAwait(false);
            return;
        }

        TermTicket ticket = ForwardedHop.TicketOf(context);
        WriteAnswer answer =
            await shard.WriteUnlessAbandonedAsync(permit, txn.Encode(), ticket, CancellationToken.None).ConfigureAwait(false);
        await (answer.Refusal is { } refusal
            ? router.FollowAsync(context, permit, refusal, slot, body, under.Passed, under.Repeat)
            : TakeResultAsync(context, txn, slot, answer, under)).ConfigureAwait(false);
    }

    /// <summary>Keeps the answer of an applied transaction, or sends the reason why apply has declined it.</summary>
    private async Task TakeResultAsync(HttpContext context, TxnCommand txn, int slot, WriteAnswer answer, UnderWay under)
    {
        if (answer.Status is ApplyStatus.SlotElsewhere or ApplyStatus.SlotMoving)
        {
            int other = (int)answer.Number;
            Declined parted = answer.Status == ApplyStatus.SlotMoving ? Moving(other) : OfTwoShards(slot, other);
            await parted.SendAsync(context).ConfigureAwait(false);
            return;
        }

        if (answer.Status != ApplyStatus.Done)
        {
            (Problem problem, string detail) = DeclinedAnswer.Of(answer);
            bool isOfOne = answer.Status is ApplyStatus.NotANumber or ApplyStatus.OutOfRange or ApplyStatus.AnswerTooLarge;
            await ProblemAnswer.SendAsync(context, problem, isOfOne
                ? $"{(answer.Existed ? "then" : "else")}[{answer.Number}]: {detail}; no part of the transaction was applied"
                : detail).ConfigureAwait(false);
            return;
        }

        under.Done = TxnAnswer.Parse(answer.Body) ?? throw new InvalidOperationException("the answer of a transaction is malformed");
        if (top.SampleOf(RequestScope.Of(context)) is { } sample)
            Count(sample, txn, under.Done.Succeeded ? txn.Then : txn.Else);
        under.IsLarge = answer.Body?.Length > ManyLimits.LargeAnswerBytes;
    }

    /// <summary>Checks what apply cannot check of a transaction on several slots: outdated slots (P9).</summary>
    private Declined? CheckSlots(TxnCommand txn)
    {
        if (router.Cluster?.Outdated is not { } outdated || !txn.AllSlots.Any(outdated.Contains)) return null;
        int slot = txn.AllSlots.First(outdated.Contains);

        // A repeat may have been done before the slot left, so it must not get a final refusal.
        return txn.IdempotencyKey.IsEmpty ? OfTwoShards(txn.AllSlots.First(), slot) : Moving(slot);
    }

    private static Declined OfTwoShards(int first, int other) => new(
        ProblemTable.TxnCrossSlot,
        $"all keys of a transaction must be in one shard, but slots {first} and {other} are in different shards. To fix this, {UseTags}");

    private static Declined Moving(int slot) =>
        new(ProblemTable.SlotMoving, $"slot {slot} is moving from one shard to another; try again", TimeSpan.FromMilliseconds(50));

    private async Task SendAsync(HttpContext context, TxnAnswer done, UnderWay under, object? held)
    {
        if (!under.IsLarge)
        {
            await SendTextAsync(context, done, under, held, null).ConfigureAwait(false);
            return;
        }

        while (!await LargeAnswers.WaitAsync(SlowClients.LongestStandstill, context.RequestAborted).ConfigureAwait(false)) clients.MakeRoom(LargeAnswers);
        try
        {
            await SendTextAsync(context, done, under, held, LargeAnswers).ConfigureAwait(false);
        }
        finally
        {
            LargeAnswers.Release();
        }
    }

    private async Task SendTextAsync(HttpContext context, TxnAnswer done, UnderWay under, object? held, object? alsoHeld)
    {
        if (!await MayTellAsync(context, under).ConfigureAwait(false)) return;
        ReadOnlyMemory<byte> text = TxnText.Write(done, size => DocumentRight.Hides(context, size));
        if (Page.HasBody(context, Headers.Json, text.Length)) await clients.SendAsync(context, text, held, alsoHeld).ConfigureAwait(false);
    }

    /// <summary>The progress of one transaction.</summary>
    private sealed class UnderWay : IDisposable
    {
        /// <summary>The permit if the transaction reads keys; else null.</summary>
        public Permit? Reads { get; set; }

        /// <summary>False if the transaction can only read.</summary>
        public bool MayChange { get; set; }

        public PassedTxn? Passed { get; set; }

        /// <summary>Lets the transaction go to the next leader.</summary>
        public Repeatable? Repeat { get; set; }

        public TxnAnswer? Done { get; set; }

        public bool IsLarge { get; set; }

        public void Dispose() => Passed?.Dispose();
    }
}
