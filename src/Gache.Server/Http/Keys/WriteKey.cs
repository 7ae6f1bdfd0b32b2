using System.Buffers;
using System.Globalization;
using System.Text;
using Gache.Cluster.Routing;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Server.Http.Keys;

/// <summary>Answers POST, PUT and DELETE on a key.</summary>
internal sealed class WriteKey(ApiSettings settings, ByteBudget bodies, RequestRouter router, PackedAnswer packed)
{
    private const string ValueLost = "the TTL was set, but the leader failed before it sent the value. Read the key to get the value";

    /// <summary>Reads the body, proposes the command and answers. It does not await if body and answer are there at once.</summary>
    public Task AnswerAsync(HttpContext context, IShard shard, KeyWrite write, KeyPath key)
    {
        // A full queue is checked before the body. Under overload most requests end here, and their cost is taken from the requests that succeed.
        if (shard.IsFullFor(context.Request.ContentLength ?? 0)) return RefusalAnswer.SendAsync(context, Refusal.QueueIsFull);

        if (write.Kind == CommandKind.Delete) return Propose(context, shard, write, Begin(write, key, 0));

        HttpRequest request = context.Request;
        if (!write.HasValue && request.ContentLength is > 0) return RefuseBody(context);
        if (request.ContentLength is not { } contentLength)
        {
            return Redirect.IsStreamed(request)
                ? ReadStreamAndProposeAsync(context, shard, write, key.ToArray())
                : Propose(context, shard, write, Begin(write, key, 0));
        }

        if (contentLength > settings.MaxValueBytes) return RefuseTooLarge(context);

        int length = (int)contentLength;
        if (length == 0) return Propose(context, shard, write, Begin(write, key, 0));
        if (!ValueBody.TryPeek(request.BodyReader, length, out ReadOnlySequence<byte> body))
            return ReadAndProposeAsync(context, shard, write, key.ToArray(), length);

        CommandDraft command = Begin(write, key, length);
        body.CopyTo(command.Value.Span);
        request.BodyReader.AdvanceTo(body.End);
        return Propose(context, shard, write, command);
    }

    /// <summary>Returns what a write needs to outlast the loss of the leader to which it is forwarded.</summary>
    public Repeatable RepeatOf(HttpContext context, IShard shard, KeyWrite write, byte[] key) =>
        new(write.Slot, body => Propose(context, shard, write, key, body.Span))
        {
            Write = new LoggedWrite(shard, answer => SendLogged(context, shard, write, answer, key)),
        };

    private static CommandDraft Begin(KeyWrite write, KeyPath key, int valueLength)
    {
        var command = new CommandDraft(write.Kind, key.Length, valueLength, write.Options);
        key.CopyTo(command.Key);
        return command;
    }

    /// <summary>Starts the command with a key that was copied while the body was read.</summary>
    private static CommandDraft Begin(KeyWrite write, byte[] key, int valueLength)
    {
        var command = new CommandDraft(write.Kind, key.Length, valueLength, write.Options);
        key.CopyTo(command.Key);
        return command;
    }

    private async Task ReadAndProposeAsync(HttpContext context, IShard shard, KeyWrite write, byte[] key, int length)
    {
        CommandDraft command;
        using (var share = new BudgetShare(bodies))
        {
            if (!share.TryGrow(length))
            {
                await RefuseOverBudget(context).ConfigureAwait(false);
                return;
            }

            command = Begin(write, key, length);
            long began = RequestTime.Now;
            using SlowClients.Sender sender = router.Clients.Receive(context, bodies);
            await ValueBody.ReadAsync(context.Request.BodyReader, command.Value, sender).ConfigureAwait(false);
            RequestTime.Note(context, RequestTime.Spent.ByClient, began);
        }

        await Propose(context, shard, write, command).ConfigureAwait(false);
    }

    private async Task ReadStreamAndProposeAsync(HttpContext context, IShard shard, KeyWrite write, byte[] key)
    {
        CommandDraft command;
        using (var share = new BudgetShare(bodies))
        {
            var body = new ByteWriter();
            long began = RequestTime.Now;
            using SlowClients.Sender sender = router.Clients.Receive(context, bodies);
            ValueBody.End end = await ValueBody.ReadStreamAsync(
                context.Request.BodyReader, write.HasValue ? settings.MaxValueBytes : 0, body, share, sender).ConfigureAwait(false);
            RequestTime.Note(context, RequestTime.Spent.ByClient, began);
            if (end != ValueBody.End.Complete)
            {
                context.Response.Headers.Connection = "close"; // do not wait for the rest
                await (end == ValueBody.End.OverBudget ? RefuseOverBudget(context) : write.HasValue ? RefuseTooLarge(context) : RefuseBody(context))
                    .ConfigureAwait(false);
                return;
            }

            command = Begin(write, key, body.Length);
            body.Written.CopyTo(command.Value.Span);
        }

        await Propose(context, shard, write, command).ConfigureAwait(false);
    }

    /// <summary>Proposes a write whose body was read already.</summary>
    public Task Propose(HttpContext context, IShard shard, KeyWrite write, byte[] key, ReadOnlySpan<byte> body)
    {
        if (write.Kind == CommandKind.Delete) body = default;
        if (!write.HasValue && !body.IsEmpty) return RefuseBody(context);
        CommandDraft command = Begin(write, key, body.Length);
        body.CopyTo(command.Value.Span);
        return Propose(context, shard, write, command);
    }

    /// <summary>Proposes the command if the client still has the right to it. The body may have taken long to arrive.</summary>
    private Task Propose(HttpContext context, IShard shard, KeyWrite write, CommandDraft command)
    {
        ValueTask<bool> holds = write.Permit.HoldsAsync();
        return holds.IsCompletedSuccessfully ? Propose(context, shard, write, command, holds.Result) : AuthorizeAsync(context, shard, write, command, holds);
    }

    private async Task AuthorizeAsync(HttpContext context, IShard shard, KeyWrite write, CommandDraft command, ValueTask<bool> holds) =>
        await Propose(context, shard, write, command, await holds.ConfigureAwait(false)).ConfigureAwait(false);

    private Task Propose(HttpContext context, IShard shard, KeyWrite write, CommandDraft command, bool isAllowed)
    {
        if (!isAllowed) return EndedRights.Of(write.Permit).SendAsync(context);
        command.Seal();
        if (write.Wait is { } wait) return ProposeWaitingAsync(context, shard, write, wait, command);
        ValueTask<WriteAnswer> answer =
            shard.WriteUnlessAbandonedAsync(write.Permit, command.Bytes, ForwardedHop.TicketOf(context), CancellationToken.None);
        return answer.IsCompletedSuccessfully ? Send(context, shard, write, answer.Result, command) : AwaitAsync(context, shard, write, answer, command);
    }

    private async Task AwaitAsync(HttpContext context, IShard shard, KeyWrite write, ValueTask<WriteAnswer> answer, CommandDraft command) =>
        await Send(context, shard, write, await answer.ConfigureAwait(false), command).ConfigureAwait(false);

    private async Task ProposeWaitingAsync(HttpContext context, IShard shard, KeyWrite write, WaitTime wait, CommandDraft command)
    {
        CancellationToken gone = context.RequestAborted;
        using CancellationTokenSource? link = write.Permit.LinkTo(ref gone);
        ReplicaStatus before = shard.Status;
        TermTicket ticket = ForwardedHop.TicketOf(context);
        WriteAnswer answer = await shard.WriteAsync(write.Permit, command.Bytes, wait.Left, ticket, gone).ConfigureAwait(false);

        // The request had found its leader, so it is in no loop. A long wait may follow any number of handovers.
        // Other nodes hear of a new leader a moment before its own status shows it. So a later term counts, too.
        bool hasLed = before.Role == ReplicaRole.Leader || shard.Status.Term > before.Term;
        if (hasLed && ForwardedHop.CountOf(context) > 1) context.Features.Set(new ForwardedHop(1, ticket));
        if (answer.Refusal is { Code: RefusalCode.DeadlineInQueue } && write.Permit.Ended.IsCancellationRequested)
        {
            await EndedRights.Of(write.Permit).SendAsync(context).ConfigureAwait(false); // it gave up before anything was proposed
            return;
        }

        await Send(context, shard, write, answer, command).ConfigureAwait(false);
    }

    private Task Send(HttpContext context, IShard shard, KeyWrite write, WriteAnswer answer, CommandDraft command)
    {
        // The command still contains the key and the value: the replica changed only its head.
        ReadOnlyMemory<byte> key = Command.KeyOf(command.Bytes);
        if (answer.Refusal is not { } refusal) return SendResult(context, shard, write, answer, key);
        Repeatable repeat = RepeatOf(context, shard, write, key.ToArray());
        return router.FollowAsync(context, write.Permit, refusal, write.Slot, command.Value, repeat: repeat);
    }

    /// <summary>Answers with a result from a log. This node lacks the value of a touched key if that was another shard's log.</summary>
    private Task SendLogged(HttpContext context, IShard shard, KeyWrite write, WriteAnswer answer, byte[] key) =>
        write.ReadsValue && answer.Status == ApplyStatus.Done && router.Leaders.RouteOf(write.Slot).Kind != RouteKind.Here
            ? ProblemAnswer.SendUnknownAsync(context, ProblemTable.Timeout, ValueLost)
            : SendResult(context, shard, write, answer, key);

    private Task SendResult(HttpContext context, IShard shard, KeyWrite write, WriteAnswer answer, ReadOnlyMemory<byte> key)
    {
        if (answer is { Status: ApplyStatus.ConditionFailed, Existed: true } && context.Request.Headers.IfNoneMatch.Count > 0
            && !context.Request.Headers.ContainsKey(Headers.WriteOnly))
            return DeclinedAnswer.SendHeldAsync(context, write.Permit, shard, key, answer.Revision);
        if (answer.Status != ApplyStatus.Done) return DeclinedAnswer.SendAsync(context, answer);

        HttpResponse response = context.Response;
        if (write.Kind == CommandKind.Delete)
        {
            response.StatusCode = StatusCodes.Status204NoContent;
            response.Headers[Headers.Revision] = answer.Revision.ToString(CultureInfo.InvariantCulture); // for min-revision: a deleted key has no ETag
            return Task.CompletedTask;
        }

        if (write.ReadsValue) return SendValueAsync(context, write.Permit, shard, key);
        if (write.Kind == CommandKind.Put && !answer.Existed) response.StatusCode = StatusCodes.Status201Created;
        EntityTags.Set(response.Headers, answer.Revision);
        if (write.Kind == CommandKind.Add) return SendNumber(response, answer.Number);
        response.ContentLength = 0;
        return Task.CompletedTask;
    }

    /// <summary>Answers a touch with the value of the key.</summary>
    /// <remarks>The local state has the touch applied, and so everything that was acknowledged before the request came (P6). No quorum needs to be asked again.</remarks>
    private async Task SendValueAsync(HttpContext context, Permit permit, IShard shard, ReadOnlyMemory<byte> key)
    {
        ReadAnswer answer = await shard.ReadAsync(permit, key, ReadLevel.Stale).ConfigureAwait(false);
        using BudgetShare? share = answer.Collection is { HasPackedForm: true } ? packed.NewShare() : null;
        if (share is not null)
        {
            answer.Dispose();
            answer = await packed.ReadAsync(permit, shard, key, settings.MaxValueBytes, share, context.RequestAborted)
                .ConfigureAwait(false);
        }

        bool isHidden = DocumentRight.Hides(context, answer.Collection);
        if (answer.IsFound && !isHidden && await permit.HoldsAsync().ConfigureAwait(false))
        {
            if (answer.Collection is null)
                await ValueAnswer.SendAsync(context, answer, settings.BufferBytes, packed.Pinned).ConfigureAwait(false);
            else await packed.SendAsync(context, answer, isAfterTouch: true).ConfigureAwait(false);
            return;
        }

        answer.Dispose();
        if (isHidden)
        {
            Problem partly = ProblemTable.Forbidden with { Outcome = Outcomes.Unknown };
            await ProblemAnswer.SendAsync(context, partly, $"the TTL was set, but {DocumentRight.Missing.Detail}").ConfigureAwait(false);
            return;
        }

        string why = answer.IsFound ? ReadsValue.RightEnded : answer.Refusal is null
            ? "the TTL was set, but the key expired or was deleted by another client before its value could be read"
            : "the TTL was set, but this node could not read the value. Read the key to get the value";
        await ProblemAnswer.SendUnknownAsync(context, ProblemTable.Timeout, why).ConfigureAwait(false);
    }

    private static Task SendNumber(HttpResponse response, long number)
    {
        byte[] text = Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));
        response.ContentType = Headers.OctetStream; // the same type as in a GET
        response.ContentLength = text.Length;
        return response.Body.WriteAsync(text).AsTask();
    }

    private static Task RefuseBody(HttpContext context) =>
        ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, "a request with ?add= or ?touch= must have no body");

    private Task RefuseTooLarge(HttpContext context) => ProblemAnswer.SendAsync(
        context, ProblemTable.ValueTooLarge, settings.ValueTooLargeDetail);

    private Task RefuseOverBudget(HttpContext context)
    {
        router.Clients.MakeRoom(bodies);
        return ProblemAnswer.SendAsync(context, ProblemTable.Overloaded,
            "this node is receiving too many large values at once. Try again later");
    }
}

/// <summary>A POST, PUT or DELETE as its head describes it.</summary>
/// <param name="Permit">The permit for the request.</param>
/// <param name="Kind">The command.</param>
/// <param name="Slot">The slot of the key. Any number will do on a node without a cluster.</param>
/// <param name="Options">The options of the request in addition to the value, or null for none.</param>
/// <param name="Wait">How long the request may wait for its condition; null does not wait.</param>
/// <param name="ReadsValue">True if the answer to a touch contains the value.</param>
internal readonly record struct KeyWrite(Permit Permit, CommandKind Kind, int Slot, WriteOptions? Options, WaitTime? Wait = null, bool ReadsValue = false)
{
    /// <summary>True if the body is a value.</summary>
    public bool HasValue => Kind is CommandKind.Set or CommandKind.Put;
}
