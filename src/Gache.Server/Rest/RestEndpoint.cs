using System.Buffers;
using System.IO.Pipelines;
using Gache.Cluster.Watches;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Redis;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Many;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Resp;

namespace Gache.Server.Rest;

/// <summary>Answers <c>/redis</c> and the paths below it, in the form of Upstash's REST API. See DESIGN.md.</summary>
internal sealed class RestEndpoint(RedisListener listener)
{
    private const string FormatHeader = "Upstash-Response-Format";

    /// <summary>A larger body is not parsed on the socket's thread.</summary>
    private const int SmallBodyBytes = 64 * 1024;

    private static readonly ReadOnlyMemory<byte> Unanswered =
        Replies.Error(RedisErrors.UnknownBecause("this node closed the request before the command returned a reply").Text);

    private readonly RedisHost server = listener.Host;
    private readonly ByteBudget bodies =
        listener.Host.Settings.Memory.Part(MemoryBudgets.RestBodies, listener.Host.Settings.BatchBodiesBytes);

    /// <summary>Answers a request. Its origin and its login are checked already.</summary>
    public async Task AnswerAsync(HttpContext context, Grant grant)
    {
        string route = RedisPath.Of(context)!;
        if (CheckHead(context, route) is { } declined)
        {
            await declined.SendAsync(context).ConfigureAwait(false);
            return;
        }

        long began = RequestTime.Now;
        var connection = new RestConnection(context, grant, server.FlushAt);
        try
        {
            var commands = new RestCommands(connection.Commands, route, server.Rows, server.Settings.MaxRequestBytes)
            {
                Renamed = server.Settings.Renamed,
            };
            if (!await TryStartAsync(context, grant, route, connection, commands).ConfigureAwait(false)) return;
            if (commands.IsEndless && !await IsRefusedAsync(connection).ConfigureAwait(false))
            {
                await SendEventsAsync(context, connection).ConfigureAwait(false);
                return;
            }

            using var replies = new JsonReplies(route, commands.Count, isBase64: Has(context, Headers.ReplyEncoding, "base64"))
            {
                Faults = commands.Faults,
            };
            await SendJsonAsync(context, connection, replies).ConfigureAwait(false);
        }
        finally
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            RequestTime.Note(context, RequestTime.Spent.ByClient, began); // the session logs slow commands itself
        }
    }

    private static bool IsRead(HttpContext context) => context.Request.Method is "GET" or "HEAD";

    private static bool Has(HttpContext context, string header, string value) =>
        value.Equals(context.Request.Headers[header], StringComparison.OrdinalIgnoreCase);

    private static Declined? CheckHead(HttpContext context, string route)
    {
        bool isSpelled = route == RedisPath.Spelled;
        if (context.Request.Method != HttpMethods.Post && !(isSpelled && IsRead(context)))
            return WrongMethod(context, isSpelled ? "GET, HEAD, POST" : "POST", "send commands with POST");

        ReadOnlySpan<char> query = Target.Parse(RawTarget.Of(context)).Query;
        if ($"&{query}".Contains("&_token=", StringComparison.Ordinal))
            return new(ProblemTable.ParameterUnknown,
                "the parameter _token is not supported, because proxies log URLs. "
                + "Send the token in the header Authorization: Bearer TOKEN");
        if (!isSpelled && !query.IsEmpty) return new(ProblemTable.ParameterUnknown, $"{route} takes a JSON body and no query parameters");

        IHeaderDictionary headers = context.Request.Headers;
        if (!IsRead(context) && ManyEndpoints.HeaderOfOneKey(headers, takesIdempotencyKey: false) is { } header)
            return new(ProblemTable.HeaderUnsupported, $"{header} has no effect on Redis commands: use a script, or /txn");
        if (isSpelled && !IsRead(context) && ContentRangeHeader.RefusalOfPart(context.Request) is { } partial) return partial;
        bool isKnownForm = (!headers.ContainsKey(Headers.ReplyEncoding) || Has(context, Headers.ReplyEncoding, "base64"))
            && (!headers.ContainsKey(FormatHeader) || Has(context, FormatHeader, "json"));
        return isKnownForm
            ? null
            : new(ProblemTable.HeaderUnsupported,
                $"the header {FormatHeader} must be 'json', and the header {Headers.ReplyEncoding} must be 'base64'");
    }

    private static Declined WrongMethod(HttpContext context, string allowed, string detail)
    {
        context.Response.Headers.Allow = allowed;
        return new(ProblemTable.MethodNotAllowed, detail);
    }

    /// <summary>Waits for the first reply, and leaves it unread. Returns true if it is an error, or if there is none.</summary>
    private static async Task<bool> IsRefusedAsync(RestConnection connection)
    {
        ReadResult read = await connection.Replies.ReadAsync(connection.ConnectionClosed).ConfigureAwait(false);
        bool isRefused = !new SequenceReader<byte>(read.Buffer).TryPeek(out byte first) || first == '-';
        connection.Replies.AdvanceTo(read.Buffer.Start);
        return isRefused;
    }

    /// <summary>Reads all commands, and starts their session. Returns false if the request was answered with an error.</summary>
    private async Task<bool> TryStartAsync(HttpContext context, Grant grant, string route, RestConnection connection, RestCommands commands)
    {
        bool isJson = route != RedisPath.Spelled;
        using var share = new BudgetShare(bodies);
        if (await WholeBody.TakeAsync(context, share, server.Settings.MaxRequestBytes, ProblemTable.BatchTooLarge, listener.Clients, isJson)
            .ConfigureAwait(false) is not { } body) return false;
        if (body.Length > SmallBodyBytes) await server.Router.Yield();
        Declined? declined = isJson ? commands.ReadJson(body.Span) : commands.ReadTarget(Target.Parse(RawTarget.Of(context)), body);
        if (IsRead(context) && !commands.OnlyReads)
            declined ??= WrongMethod(context, "POST", "a GET request can run only read-only commands. Use POST");
        share.Become(0);
        declined ??= RefuseIfTooMany(grant.Application);
        var memory = new BudgetShare(bodies);
        if (declined is null && !await listener.Clients.TakeAsync(bodies, () => memory.TryGrow(commands.Bytes)).ConfigureAwait(false))
            declined = new(ProblemTable.Overloaded, "this node is running too many large requests at once. Try again later");
        if (declined is not null)
        {
            await declined.SendAsync(context).ConfigureAwait(false);
            return false;
        }

        if (commands.MayWait) HalfClose.EndsRequest(context); // a client that has gone must not get an item
        await connection.Commands.FlushAsync().ConfigureAwait(false);
        if (!commands.IsEndless) await connection.Commands.CompleteAsync().ConfigureAwait(false);
        bool hasLogin = grant.Scope.IsApplication || (context.Request.Headers.Authorization.Count > 0 && !grant.IsOpen);
        _ = connection.ServeAsync(listener, hasLogin ? grant : null, memory);
        return true;
    }

    /// <summary>A running request counts as a connection of its application, so the same limit holds.</summary>
    private Declined? RefuseIfTooMany(int application)
    {
        if (application == 0) return null;
        ApplicationCounters usage = server.Node.Usage.CountersOf(application);
        if (usage.Connections < server.MaxConnectionsOf(application)) return null;
        usage.CountRejection();
        return new(ProblemTable.Overloaded, RedisHost.TooManyConnections);
    }

    /// <summary>Adds the next bytes of the session to the text. Returns false if there are no more.</summary>
    private async ValueTask<bool> TryReadAsync(RestConnection connection, ReplyText replies)
    {
        ReadResult read = await connection.Replies.ReadAsync(connection.ConnectionClosed).ConfigureAwait(false);
        ReadOnlySequence<byte> piece = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, server.FlushAt));
        bool isLast = read.IsCompleted && piece.Length == read.Buffer.Length;
        connection.Replies.AdvanceTo(replies.Add(piece), piece.End);
        return !isLast;
    }

    private async Task SendJsonAsync(HttpContext context, RestConnection connection, JsonReplies replies)
    {
        HttpResponse response = context.Response;
        response.ContentType = Headers.Json;
        for (bool isOpen = true; !replies.IsComplete;)
        {
            if (replies.Text.Length >= server.FlushAt)
                await SendPartAsync(context, connection, replies.Text).ConfigureAwait(false);

            if (isOpen) isOpen = await TryReadAsync(connection, replies).ConfigureAwait(false);
            else if (replies.IsBetweenReplies) replies.AddMissing(Unanswered); // after a broken connection a client would repeat all
            else throw new OperationCanceledException("the session ended in the middle of a reply");
        }

        if (replies.IsError) response.StatusCode = StatusCodes.Status400BadRequest;
        if (!response.HasStarted) response.ContentLength = replies.Text.Length;
        await SendPartAsync(context, connection, replies.Text).ConfigureAwait(false);
    }

    private async Task SendEventsAsync(HttpContext context, RestConnection connection)
    {
        context.Response.ContentType = Headers.EventStream;
        context.Response.Headers[Headers.AccelBuffering] = Headers.Unbuffered;
        if (context.Request.Method == HttpMethods.Head) return;
        ClientSweep.AddStream(context);

        // Proxies and Node.js end a stream that stays silent.
        using ITimer beat = server.Router.Time.CreateTimer(
            _ => connection.Replies.CancelPendingRead(), null, WatchBounds.Progress, WatchBounds.Progress);
        var events = new EventReplies();
        for (bool isOpen = true; isOpen;)
        {
            isOpen = await TryReadAsync(connection, events).ConfigureAwait(false);
            if (events is { Text.Length: 0, IsBetweenReplies: true }) events.Text.WriteBytes(":\n\n"u8);
            await SendPartAsync(context, connection, events.Text).ConfigureAwait(false);
        }
    }

    /// <summary>Sends the text and clears it. Escapes make it several times as long as a buffer, so it counts meanwhile (P10).</summary>
    private async Task SendPartAsync(HttpContext context, RestConnection connection, ByteWriter text)
    {
        using var share = new BudgetShare(bodies);
        share.Become(text.Length);
        using CancellationTokenRegistration cutOff = connection.ConnectionClosed.Register(context.Abort);
        if (!await listener.Clients.SendAsync(context, text.WrittenMemory, bodies).ConfigureAwait(false))
            throw new OperationCanceledException("the client has disconnected");
        text.ClearAndTrim(2 * server.FlushAt);
    }
}
