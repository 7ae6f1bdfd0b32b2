using System.Diagnostics;
using System.Globalization;
using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Tracing;

namespace Gache.Server.Http.Routing;

/// <summary>Passes a client's request on to another node, and returns that node's answer.</summary>
/// <remarks>
/// It uses no HTTP client, because that may send a write again by itself. A write that was sent and not answered gets its result
/// from the log. If that cannot tell, it gets 504. Only a write that surely had no effect goes to the next leader, or gets 503 (P11).
/// </remarks>
/// <param name="router">Finds and calls the leaders.</param>
/// <param name="settings">The limits.</param>
/// <param name="clients">The slow clients that hold a part of a budget.</param>
/// <param name="stopping">Cancelled when this node closes its port. A request that waits for its condition is then called back.</param>
internal sealed class ForwardClient(Router router, ApiSettings settings, SlowClients clients, CancellationToken stopping = default)
{
    private static readonly string[] Passed =
    [
        "If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since", "If-Range", "Idempotency-Key", "Content-Type",
        "tracestate", Headers.OnlyStrings, Headers.WriteOnly, Headers.NoDocuments,
    ];

    private static readonly Problem[] OfLostLeader =
    [
        ProblemTable.NoLeader, ProblemTable.NoQuorum, ProblemTable.NotServing, ProblemTable.ShuttingDown, ProblemTable.RoutingLoop,
        ProblemTable.Superseded,
    ];

    /// <summary>
    /// How long the answer to a waiting request is awaited after its right has ended. Two nodes hear of that at nearly the same time.
    /// </summary>
    private static readonly TimeSpan PatienceAfterEnd = TimeSpan.FromMilliseconds(500);

    /// <summary>How often the stale read of a lent member checks that the member still has a leader.</summary>
    private static readonly TimeSpan LeaderCheckInterval = TimeSpan.FromMilliseconds(250);

    private readonly ByteBudget bodies = settings.Memory.Part(MemoryBudgets.ForwardedBodies);
    private readonly ByteBudget answers = settings.Memory.Part(MemoryBudgets.ForwardedAnswers);

    /// <summary>Forwards the request to a peer, and answers as the peer did.</summary>
    /// <param name="context">The client's request.</param>
    /// <param name="permit">The permit for the request. The peer does not check the rights again.</param>
    /// <param name="peer">The peer to ask.</param>
    /// <param name="taken">The body if it was read already, else null.</param>
    /// <param name="txn">Keeps the answer for <see cref="PassBackAsync(HttpContext, PassedTxn, object)"/>. If it is null, the answer is
    /// sent at once.</param>
    /// <param name="repeat">Lets the request go to the next leader if this one fails; null if it must not be repeated.</param>
    public async Task SendAsync(
        HttpContext context, Permit permit, ClusterPeer peer, ReadOnlyMemory<byte>? taken, PassedTxn? txn = null,
        Repeatable? repeat = null)
    {
        // The sender looks for this write in one log and in one term. Anywhere else it would have an effect that the sender cannot see.
        if (ForwardedHop.TicketOf(context) != default)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.NoLeader, "the leader of the key's shard has changed; try again",
                Router.MovingRetry).ConfigureAwait(false);
            return;
        }

        int hops = ForwardedHop.CountOf(context) + 1;
        if (hops > ForwardedHop.Most)
        {
            await ProblemAnswer.SendAsync(
                context, ProblemTable.RoutingLoop,
                "the nodes that forwarded this request do not yet agree on which shard owns the key's slot. Try again")
                    .ConfigureAwait(false);
            return;
        }

        HttpRequest request = context.Request;
        bool isRead = repeat is { Write: null } || request.Method == HttpMethods.Get || request.Method == HttpMethods.Head;
        using var share = new BudgetShare(bodies);
        if ((taken ?? await TakeBodyAsync(context, share).ConfigureAwait(false)) is not { } body) return;
        if (txn is not null)
        {
            // Take room for the answer before forwarding the request. If a transaction was carried out and its answer found no room, its
            // outcome would be unknown (P10, P11).
            txn.Share?.Dispose(); // a read may have been forwarded before
            txn.Share = new BudgetShare(answers);
            if (txn.Reads
                && !await clients.WaitForRoomAsync(txn.Share, BodyLimits.AnswerShareBytes, context.RequestAborted).ConfigureAwait(false))
            {
                await ProblemAnswer.SendAsync(context, ProblemTable.Overloaded,
                        "this node is sending too many large responses at once. Try again later")
                    .ConfigureAwait(false);
                return;
            }
        }

        if (!await permit.HoldsAsync().ConfigureAwait(false))
        {
            await EndedRights.Of(permit).SendAsync(context).ConfigureAwait(false);
            return;
        }

        WaitTime? wait = context.Features.Get<WaitTime>();
        using Activity? span = RequestTracing.Source.StartActivity("forward", ActivityKind.Client);
        span?.SetTag("server.address", peer.ApiAddress);
        string target = Target.OriginForm(RawTarget.Of(context)).ToString();
        var passed =
            new ForwardedRequest(hops, request.Method, target, HeadersOf(context, wait), body) { Scope = RequestScope.Of(context) };
        (long asked, long began, TimeSpan? left) = (RequestTime.Now, router.Time.GetTimestamp(), wait?.Left);
        Reply reply = await TryAsync(context, permit, peer, passed, repeat).ConfigureAwait(false);
        if (repeat is not null && AttemptOf(reply, repeat, left - wait?.Left) is { WantsRetry: true } failed)
        {
            if (await RetryAsync(context, permit, passed, repeat, failed, began).ConfigureAwait(false) is not { } last)
            {
                await repeat.ServeHere(body).ConfigureAwait(false);
                return;
            }

            reply = last;
            span?.SetTag("server.address", reply.Peer.ApiAddress);
        }

        if (wait is null) RequestTime.Note(context, RequestTime.Spent.Forwarded, asked);
        if (reply.Logged is { } logged)
        {
            await repeat!.Write!.Answer(logged).ConfigureAwait(false);
            return;
        }

        (peer, ForwardedAnswer? answer, CallResult result) = reply;
        if (passed.Scope.IsApplication && answer?.Status == StatusCodes.Status405MethodNotAllowed)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.MemberTooOld,
                $"{peer.ApiAddress} runs a version in which applications cannot use this request. "
                + "Update all nodes, and run gache cluster upgrade").ConfigureAwait(false);
            return;
        }

        if (isRead && !await permit.HoldsAsync().ConfigureAwait(false))
        {
            await EndedRights.Of(permit).SendAsync(context).ConfigureAwait(false);
            return;
        }

        if (answer?.Status == StatusCodes.Status200OK && context.Features.Get<ReadsValue>() is not null
            && !await permit.HoldsAsync().ConfigureAwait(false))
        {
            await ProblemAnswer.SendUnknownAsync(context, ProblemTable.Timeout, ReadsValue.RightEnded).ConfigureAwait(false);
            return;
        }

        if (answer is not null && txn is not null)
        {
            txn.Keep(answer);
            return;
        }

        if (answer is not null)
        {
            await PassBackAsync(context, answer).ConfigureAwait(false);
            return;
        }

        bool mayHaveArrived = reply.MayHaveArrived;
        bool hasEnded = permit.Ended.IsCancellationRequested;
        if (hasEnded && !mayHaveArrived)
        {
            await EndedRights.Of(permit).SendAsync(context).ConfigureAwait(false);
            return;
        }

        if (IsCalledBack(wait) && (isRead || !mayHaveArrived))
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.ShuttingDown, "this node is stopping. Ask another node")
                .ConfigureAwait(false);
            return;
        }

        await (mayHaveArrived && !isRead
            ? ProblemAnswer.SendUnknownAsync(
                context, ProblemTable.Timeout,
                $"the request was forwarded to {peer.ApiAddress}, but no answer arrived "
                + $"({(hasEnded ? "this node stopped waiting, because your permission was revoked" : result.Detail)}). "
                + Refusal.AdviceIfUnknown)
            : ProblemAnswer.SendAsync(
                context, result.IsOverBound ? ProblemTable.Overloaded : ProblemTable.NoLeader,
                $"could not forward the request to {peer.ApiAddress}, which owns the key's slot: {result.Detail}")).ConfigureAwait(false);
    }

    /// <summary>Asks the peer.</summary>
    /// <param name="permit">The permit for the request. If it ends, a waiting request gives up.</param>
    /// <param name="peer">The peer.</param>
    /// <param name="request">The request to forward.</param>
    /// <param name="wait">How long the request may wait there for its condition; null if it does not wait.</param>
    /// <param name="repeat">Gives the call up when another node leads; null if only the peer's answer can tell the outcome.</param>
    /// <param name="gone">Cancelled when the client of a waiting request is gone. The peer is told.</param>
    /// <returns>The answer, or null if there is none; and how the call ended.</returns>
    public async Task<(ForwardedAnswer? Answer, CallResult Result)> AskAsync(
        Permit permit, ClusterPeer peer, ForwardedRequest request, WaitTime? wait = null, Repeatable? repeat = null,
        CancellationToken gone = default)
    {
        (CallKind kind, TimeSpan waited) = wait is null ? (CallKind.Forward, TimeSpan.Zero) : (CallKind.ForwardWait, wait.Left);

        // The peer ends a waiting request by itself when the right ends, and then says whether it was carried out.
        using CancellationTokenSource? givingUp = wait is null && repeat?.Lent is null
            ? null
            : CancellationTokenSource.CreateLinkedTokenSource(gone, wait is null ? default : stopping);
        using CancellationTokenRegistration ending = givingUp is null
            ? default
            : permit.Ended.UnsafeRegister(static source => ((CancellationTokenSource)source!).CancelAfter(PatienceAfterEnd), givingUp);
        Task<CallResult> calling = router.CallAsync(
            peer, repeat?.Slot ?? Router.NoSlot, kind, request.Encode(), isRead: repeat is not null, givingUp?.Token ?? default,
            waited + router.CallTimeout);
        while (repeat?.Lent is { } own && !calling.IsCompleted && !givingUp!.IsCancellationRequested)
        {
            await ((Task)calling.WaitAsync(LeaderCheckInterval, router.Time, CancellationToken.None))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!own.Status.IsLeaderHeard) await givingUp.CancelAsync().ConfigureAwait(false);
        }

        CallResult result = await calling.ConfigureAwait(false);
        return (result.Outcome == CallOutcome.Answered ? ForwardedAnswer.Parse(result.Body) : null, result);
    }

    /// <summary>Sends the peer's answer to the client.</summary>
    public async Task PassBackAsync(HttpContext context, ForwardedAnswer answer)
    {
        using var share = new BudgetShare(answers); // slow readers hold this share for long (P10)
        bool hasRoom = share.TryGrow(answer.Body.Length);
        if (!hasRoom && context.Request.Method == HttpMethods.Get) // other requests were carried out, and their answers are small
        {
            clients.MakeRoom(answers);
            await ProblemAnswer.SendAsync(context, ProblemTable.Overloaded,
                    "this node is forwarding too many large values at once. Try again later")
                .ConfigureAwait(false);
            return;
        }

        await PassBackAsync(context, answer, hasRoom ? answers : null, null).ConfigureAwait(false);
    }

    /// <summary>Sends the answer that was kept for a transaction.</summary>
    /// <param name="context">The client's request.</param>
    /// <param name="txn">The transaction, with its answer.</param>
    /// <param name="held">A second budget of which the request holds a part meanwhile; null for none.</param>
    public Task PassBackAsync(HttpContext context, PassedTxn txn, object? held) => PassBackAsync(context, txn.Answer!, answers, held);

    /// <summary>Returns true if a request had no effect because the peer is gone or does not lead. Another leader may answer it.</summary>
    private static bool HasLostLeader(Reply reply, Repeatable repeat)
    {
        if (reply.Logged is not null) return false;
        if (reply.Answer is not { } answer) return !reply.Result.IsOverBound && (repeat.Write is null || !reply.MayHaveArrived);
        if (answer.Status is not (StatusCodes.Status503ServiceUnavailable or StatusCodes.Status508LoopDetected)) return false;
        return answer.Body.IsEmpty // the answer to HEAD has no code
            || Array.IndexOf(OfLostLeader, Declined.Read(answer.Status, answer.Body).Problem) >= 0;
    }

    /// <summary>Returns true for a wait that would outlast this node. The log tells whether such a write had an effect.</summary>
    private bool IsCalledBack(WaitTime? wait) => wait is not null && stopping.IsCancellationRequested;

    /// <summary>Judges a reply. The time that the request has waited for its condition does not count as a wait for a leader.</summary>
    private Attempt<Reply?> AttemptOf(Reply reply, Repeatable repeat, TimeSpan? waited) =>
        new(reply, HasLostLeader(reply, repeat), MadeProgress: waited > router.LeaderTimeout);

    /// <summary>Asks a peer once. If the answer to a write is lost, it looks for the result in the log.</summary>
    private async Task<Reply> TryAsync(HttpContext context, Permit permit, ClusterPeer peer, ForwardedRequest request, Repeatable? repeat)
    {
        WaitTime? wait = context.Features.Get<WaitTime>();
        if (repeat?.Write is not { Own: var own }) return await SendOnceAsync(null).ConfigureAwait(false);

        Reply? known = null; // set if the call has told the outcome
        Reply unknown = default;
        var time = new WriteTime(router.CallTimeout, wait?.Left ?? TimeSpan.Zero);
        CancellationToken gone = wait is null ? default : context.RequestAborted;
        ShardResult end = (await router.WritePlainAsync(own, peer, [true], SendInTermAsync, time, gone).ConfigureAwait(false))[0];
        return known ?? (end.IsUnknown ? unknown
            : end.Answer.Refusal is { } why ? new Reply(peer, null, new CallResult(CallOutcome.Refused, default, why.Detail))
            : unknown with { Logged = end.Answer });

        async Task<ShardResult[]> SendInTermAsync(TermTicket? ticket, CancellationToken _)
        {
            Reply reply = await SendOnceAsync(ticket).ConfigureAwait(false);
            if (reply.Answer is null ? reply.MayHaveArrived : reply.Answer.Status == StatusCodes.Status504GatewayTimeout)
            {
                unknown = reply;
                return [ShardResult.Unknown(reply.Result.Detail)];
            }

            known = reply;
            return [HasLostLeader(reply, repeat) ? ShardResult.NoEffect : default];
        }

        async Task<Reply> SendOnceAsync(TermTicket? ticket)
        {
            ForwardedRequest sent = ticket is { } given
                ? request with { Headers = [.. request.Headers, new(Headers.Ticket, ForwardedHop.Write(given))] }
                : request;
            Repeatable? endsWithLeader = repeat?.Write is null || ticket is not null ? repeat : null;
            (ForwardedAnswer? answer, CallResult result) =
                await AskAsync(permit, peer, sent, wait, endsWithLeader, context.RequestAborted).ConfigureAwait(false);
            return new Reply(peer, answer, result);
        }
    }

    /// <summary>Sends a request that had no effect to the next leaders. Returns the last reply; null if this node serves it.</summary>
    private ValueTask<Reply?> RetryAsync(
        HttpContext context, Permit permit, ForwardedRequest request, Repeatable repeat, Attempt<Reply?> last, long began) =>
        router.Loop.RunAsync<Reply?>(async isLast =>
        {
            WaitTime? wait = context.Features.Get<WaitTime>();
            if (IsCalledBack(wait) || !await permit.HoldsAsync().ConfigureAwait(false)) return new(last.Result);
            if (repeat.Lent is { Status.IsLent: false }) return default;
            (ClusterPeer? peer, Declined? nowhere) = router.FindAgain(repeat.Slot);
            if (nowhere is not null || (isLast && peer?.Node == last.Result?.Peer.Node)) return new(last.Result, WantsRetry: true);
            if (peer is null) return default;
            TimeSpan? left = wait?.Left;
            request = request with { Headers = HeadersOf(context, wait) };
            Reply reply = await TryAsync(context, permit, peer, request, repeat).ConfigureAwait(false);

            // A long wait may follow several handovers in a row. Each new leader starts the timeout again.
            bool followsHandover = left > router.LeaderTimeout && peer.Node != last.Result?.Peer.Node;
            Attempt<Reply?> next = AttemptOf(reply, repeat, left - wait?.Left);
            return last = next with { MadeProgress = next.MadeProgress || followsHandover };
        }, context.RequestAborted, (last, began));

    private async Task PassBackAsync(HttpContext context, ForwardedAnswer answer, object? held, object? alsoHeld)
    {
        HttpResponse response = context.Response;
        response.StatusCode = answer.Status;
        foreach ((string name, string value) in answer.Headers)
        {
            if (!string.Equals(name, "Connection", StringComparison.OrdinalIgnoreCase)) response.Headers[name] = value;
        }

        long began = RequestTime.Now;
        if (!await clients.SendAsync(context, answer.Body, held, alsoHeld).ConfigureAwait(false)) return; // the client has gone
        RequestTime.Note(context, RequestTime.Spent.ByClient, began);
    }

    private async Task<ReadOnlyMemory<byte>?> TakeBodyAsync(HttpContext context, BudgetShare share)
    {
        HttpRequest request = context.Request;
        if (request.ContentLength > settings.MaxValueBytes)
        {
            await ProblemAnswer.SendAsync(
                context, ProblemTable.ValueTooLarge,
                settings.ValueTooLargeDetail).ConfigureAwait(false);
            return null;
        }

        if (request.ContentLength is null or 0 && !Redirect.IsStreamed(request)) return ReadOnlyMemory<byte>.Empty;
        ByteWriter? body = null;
        ValueBody.End end = ValueBody.End.OverBudget;
        if (share.TryGrow((int)(request.ContentLength ?? 0))) // before so much is allocated
        {
            body = new ByteWriter((int)(request.ContentLength ?? 4_096));
            long began = RequestTime.Now;
            using SlowClients.Sender sender = clients.Receive(context, bodies);
            end = await ValueBody.ReadStreamAsync(request.BodyReader, settings.MaxValueBytes, body, share, sender).ConfigureAwait(false);
            RequestTime.Note(context, RequestTime.Spent.ByClient, began);
        }

        if (end == ValueBody.End.Complete) return body!.WrittenMemory;
        if (end == ValueBody.End.OverBudget) clients.MakeRoom(bodies);
        context.Response.Headers.Connection = "close"; // do not wait for the rest
        await (end == ValueBody.End.TooLarge
            ? ProblemAnswer.SendAsync(
                context, ProblemTable.ValueTooLarge, settings.ValueTooLargeDetail)
            : ProblemAnswer.SendAsync(
                context, ProblemTable.Overloaded,
                "this node is receiving too many large values at once. Try again later")).ConfigureAwait(false);
        return null;
    }

    private List<KeyValuePair<string, string>> HeadersOf(HttpContext context, WaitTime? wait)
    {
        HttpRequest request = context.Request;
        var headers = new List<KeyValuePair<string, string>>();
        string? trace = Activity.Current?.Id ?? request.Headers.TraceParent; // the span of this hop, or else the client's
        if (trace is not null) headers.Add(new("traceparent", trace));
        foreach (string name in Passed)
        {
            if (request.Headers.TryGetValue(name, out Microsoft.Extensions.Primitives.StringValues values))
                headers.Add(new(name, values.ToString()));
        }

        if (settings.HasLogins) headers.Add(new(Headers.Caller, ConnectionLogin.UserOf(context)));
        if (wait is null) return headers;
        headers.Add(new(Headers.WaitLeft, ((long)wait.Left.TotalMilliseconds).ToString(CultureInfo.InvariantCulture)));
        if (settings.HasLogins && LoginHeader.Of(context) is { } login) headers.Add(new(Headers.Login, login));
        return headers;
    }

    private readonly record struct Reply(ClusterPeer Peer, ForwardedAnswer? Answer, CallResult Result)
    {
        /// <summary>The result of a write as the log tells it, if the peer did not.</summary>
        public WriteAnswer? Logged { get; init; }

        /// <summary>False if the peer has surely not executed the request.</summary>
        public bool MayHaveArrived => Result.Outcome is CallOutcome.Unknown or CallOutcome.Answered;
    }
}
