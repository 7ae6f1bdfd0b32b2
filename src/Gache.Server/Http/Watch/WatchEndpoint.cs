using System.Globalization;
using System.Text;
using Gache.Cluster.Watches;
using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Node.Scans;
using Gache.Replication;
using Gache.Replication.History;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Gache.Server.Metrics;
using Gache.Store;

namespace Gache.Server.Http.Watch;

/// <summary><c>GET /watch</c>: sends changes of keys as they happen, from all shards over one connection.</summary>
internal sealed class WatchEndpoint(
    ApiSettings settings, RequestRouter router, WatchCounters counters, WatchedValues values, WatchListing listing)
{
    /// <summary>Sends events until the client leaves, or refuses the watch.</summary>
    public async Task AnswerAsync(HttpContext context, Grant grant, Scope scope, IShard? shard, Func<NodeWatches>? source, string query)
    {
        HttpRequest request = context.Request;
        if (request.Method != HttpMethods.Get)
        {
            context.Response.Headers.Allow = HttpMethods.Get;
            await ProblemAnswer.SendAsync(context, ProblemTable.MethodNotAllowed, "a watch takes GET").ConfigureAwait(false);
            return;
        }

        if (WatchQuery.Parse(query, scope, out WatchQuery asked, out string detail) is { } problem)
        {
            await ProblemAnswer.SendAsync(context, problem, detail).ConfigureAwait(false);
            return;
        }

        int database = scope.DatabaseOf(asked.Database);
        ReadOnlySpan<byte> keys = asked.Filter.Bytes.Span[Databases.PrefixOf(database).Length..];
        if ((asked.Filter.IsPrefix ? grant.ForAll(Rights.Read, keys) : grant.For(Rights.Read, keys)) is not { } permit)
        {
            await Refused.OfKeys(grant, Rights.Read).SendAsync(context).ConfigureAwait(false);
            return;
        }

        AclCommand[] commands = RouteCommands.OfWatch(asked.Filter.IsPrefix, asked.WithValues, asked.IsInitial, asked.Database);
        if ((settings.RefusalOf(grant, commands) ?? (asked.Filter.IsPrefix ? settings.RefusalOfPrefixWatch() : null)) is { } forbidden)
        {
            await forbidden.SendAsync(context).ConfigureAwait(false);
            return;
        }

        if (shard is null || source is null)
        {
            await RetryStream.RefuseAsync(context, ProblemTable.NotServing, "the node is starting").ConfigureAwait(false);
            return;
        }

        DocumentRight.Note(context, settings, grant);
        if (LeaderToAsk(context, shard) is { } leader)
        {
            await Redirect.SendAsync(context, leader).ConfigureAwait(false);
            return;
        }

        HalfClose.EndsRequest(context);

        await router.Clients.TakePlaceAsync(Scarce.Watches, () => source().Count < WatchBounds.MaxWatchers).ConfigureAwait(false);

        // A client that reconnects by itself keeps its URL. The header has the last id that it has received since.
        string? last = request.Headers.TryGetValue(Headers.LastEventId, out Microsoft.Extensions.Primitives.StringValues given) && given.Count > 0 ? given.ToString() : asked.From;
        WatchStart start = await source().BeginAsync(permit, asked.Filter, last, context.RequestAborted).ConfigureAwait(false);
        bool startsOver = asked.IsInitial
            && start.Why is WatchRefusal.Compacted or WatchRefusal.HistoryUnreachable or WatchRefusal.CursorMalformed;
        if (startsOver) start = await source().BeginAsync(permit, asked.Filter, cursor: null, context.RequestAborted).ConfigureAwait(false);
        if (start.Watcher is not { } watcher)
        {
            // A leader may have been elected meanwhile.
            string? elected = start.Why is WatchRefusal.NoPlace or WatchRefusal.Refused ? LeaderToAsk(context, shard) : null;
            await (elected is null ? RefuseAsync(context, start) : Redirect.SendAsync(context, elected)).ConfigureAwait(false);
            return;
        }

        using (watcher)
        {
            context.Response.Headers.ContentType = Headers.EventStream;
            context.Response.Headers[Headers.AccelBuffering] = Headers.Unbuffered;
            ClientSweep.AddStream(context);
            using CancellationTokenRegistration gone = context.RequestAborted.UnsafeRegister(static watcher => ((Watcher)watcher!).GiveUp(), watcher);
            long began = RequestTime.Now;
            counters.Opened();
            try
            {
                Predicate<ReadOnlySpan<byte>>? isHidden = asked.Filter.IsPrefix ? ReservedKeys.IsReserved : null;
                var sink = new EventSink(
                    context, counters, router.Clients, (key, revision) => values.TakeAsync(shard, key, revision), isHidden,
                    permit.Ended.CanBeCanceled ? permit.HoldsAsync : null)
                {
                    WithValues = asked.WithValues, Database = database, HasMore = () => watcher.HasMore, HasStaleId = startsOver,
                    WithItems = asked.WithItems,
                };
                InitialValues? initial = startsOver || (asked.IsInitial && last is null)
                    ? listing.For(permit, shard, asked.Filter, asked.WithValues, context.RequestAborted)
                    : null;
                await watcher.RunAsync(sink, initial).ConfigureAwait(false);
            }
            finally
            {
                counters.Closed();
            }

            RequestTime.Note(context, RequestTime.Spent.ByClient, began); // a long watch is not a slow request
        }
    }

    /// <summary>Returns the leader to redirect the client to, or null. Without a cluster port only the leader reports changes.</summary>
    private string? LeaderToAsk(HttpContext context, IShard shard) =>
        router.Cluster is null && MayBeSentOn(context) ? Router.OtherLeaderOf(shard) : null;

    /// <summary>Returns true if the client can be redirected. An <c>EventSource</c> cannot: another node may refuse it.</summary>
    private bool MayBeSentOn(HttpContext context) => !router.MustPassOn(context) && !RetryStream.IsAskedFor(context);

    private Task RefuseAsync(HttpContext context, WatchStart start) => start.Why switch
    {
        WatchRefusal.TooMany => RetryStream.RefuseAsync(context, ProblemTable.Overloaded, $"this node already has {WatchBounds.MaxWatchers} watches: ask another node"),
        WatchRefusal.Scattered => RetryStream.RefuseAsync(
            context, ProblemTable.Overloaded,
            "cannot start the watch: after slot moves, the watched slots are too fragmented to be encoded in an event id. "
            + "Run gache cluster rebalance --tidy, or watch a single key, which always works"),
        WatchRefusal.CursorMalformed => ProblemAnswer.SendAsync(
            context, ProblemTable.ParameterMalformed,
            "the event id in from= or Last-Event-ID is not valid. "
            + "Use a complete id from a watch of the same key or prefix in this cluster"),
        WatchRefusal.Compacted => ProblemAnswer.SendAsync(
            context, ProblemTable.WatchCompacted,
            "the changes after this event id are no longer available on any node. "
            + "Read the keys again, and start a new watch without the id"),
        WatchRefusal.HistoryUnreachable => RetryStream.RefuseAsync(
            context, ProblemTable.HistoryUnreachable,
            "no reachable member has the changes after this event id. A member that is not responding may have them. "
            + "Try again, preferably on another node"),
        WatchRefusal.Refused when start.Refusal is { Code: RefusalCode.NotLeader, LeaderApi: { } leader } && MayBeSentOn(context) => Redirect.SendAsync(context, leader),
        WatchRefusal.Refused =>
            RetryStream.RefuseAsync(context, ProblemTable.Of(start.Refusal!.Code), start.Refusal.Detail, start.Refusal.RetryAfter),
        WatchRefusal.ShuttingDown => RetryStream.RefuseAsync(context, ProblemTable.ShuttingDown, "this node is stopping: ask another node"),
        _ => RetryStream.RefuseAsync(context, ProblemTable.NoLeader,
            "one of the watched slots is unavailable. Either no shard owns the slot, or the shard's leader is not responding"),
    };
}

/// <summary>The parameters of a watch, from the raw query.</summary>
/// <param name="Filter">The keys to watch.</param>
/// <param name="From">The id after which to continue; null starts now.</param>
/// <param name="WithValues">False if events have no values.</param>
/// <param name="Database">The number of the database, from 0 to 15. The filter has its prefix.</param>
/// <param name="IsInitial">True if a watch that does not resume begins with the current values.</param>
/// <param name="WithItems">True if hashes and lists are sent as items, and not as packed bytes.</param>
internal readonly record struct WatchQuery(WatchFilter Filter, string? From, bool WithValues, int Database, bool IsInitial, bool WithItems)
{
    /// <summary>Reads a query.</summary>
    /// <returns>Null if the query is valid, else the problem, with its text in <paramref name="detail"/>.</returns>
    public static Problem? Parse(ReadOnlySpan<char> raw, Scope scope, out WatchQuery query, out string detail)
    {
        byte[]? key = null;
        byte[]? prefix = null;
        string? from = null;
        bool withValues = true, isInitial = false, withItems = false;
        int database = 0;
        var parameters = new QueryReader(raw, HttpMethods.Get, "/watch", QueryParameters.OfWatch);
        while (parameters.Read())
        {
            if (parameters.Parameter == QueryParameters.WatchedKey) key = parameters.Bytes;
            else if (parameters.Parameter == QueryParameters.WatchedPrefix) prefix = parameters.Bytes;
            else if (parameters.Parameter == QueryParameters.WatchedValues) withValues = parameters.IsTrue;
            else if (parameters.Parameter == QueryParameters.WatchedDatabase) database = (int)parameters.Number;
            else if (parameters.Parameter == QueryParameters.Initial) isInitial = parameters.IsTrue;
            else if (parameters.Parameter == QueryParameters.WatchedFormat) withItems = true;
            else from = parameters.Text.ToString();
        }

        if (parameters.Wrong is null) Check(ref parameters, key, prefix, Databases.MaxNameBytes(database));
        byte[] stored = [.. Databases.PrefixOf(scope.DatabaseOf(database)), .. key ?? prefix ?? []];
        query = parameters.Wrong is not null ? default
            : new(key is not null ? WatchFilter.OfKey(stored) : WatchFilter.OfPrefix(stored),
                from, withValues, database, isInitial, withItems);
        detail = parameters.Detail;
        return parameters.Wrong;
    }

    private static void Check(ref QueryReader parameters, byte[]? key, byte[]? prefix, int maxBytes)
    {
        if (key is null == prefix is null)
            parameters.Refuse(ProblemTable.ParameterMalformed, "a watch needs key=… or prefix=… (an empty prefix= watches all keys)");
        else if (key is { Length: 0 })
            parameters.Refuse(ProblemTable.KeyEmpty, "the key must not be empty");
        else if ((key ?? prefix)!.Length > maxBytes)
            parameters.Refuse(ProblemTable.KeyTooLong, $"the key or prefix exceeds the limit of {maxBytes} bytes after percent-decoding");
    }
}

/// <summary>Refuses a watch that may begin later, so that the client comes back.</summary>
/// <remarks>
/// An <c>EventSource</c> gives up for good at any status but 200. So it gets a stream that ends at once, and asks again with its last id.
/// Other clients get the problem.
/// </remarks>
internal static class RetryStream
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);

    /// <summary>Returns true if an <c>EventSource</c> asks for a stream of events.</summary>
    /// <remarks>
    /// The standard makes it bypass caches. Outside a browser, only that header distinguishes it from a program that asks for events, and
    /// expects an error's status.
    /// </remarks>
    public static bool IsAskedFor(HttpContext context)
    {
        IHeaderDictionary headers = context.Request.Headers;
        return context.Request.Method == HttpMethods.Get
            && headers.Accept.ToString().Contains(Headers.EventStreamType, StringComparison.OrdinalIgnoreCase)
            && (BrowserSigns.AreIn(headers) || headers.CacheControl.ToString().Contains("no-cache", StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Answers with the stream, or with the problem if the client did not ask for a stream.</summary>
    /// <param name="context">The request.</param>
    /// <param name="problem">Why the watch does not begin now.</param>
    /// <param name="detail">The detail text.</param>
    /// <param name="retryAfter">When the client may try again, or null if that is not known.</param>
    public static Task RefuseAsync(HttpContext context, Problem problem, string detail, TimeSpan? retryAfter = null)
    {
        if (!IsAskedFor(context)) return ProblemAnswer.SendAsync(context, problem, detail, retryAfter);

        // No empty line at the end: it would end an event, and an event without an id makes a client forget its last one.
        long milliseconds = (long)(retryAfter ?? Soon).TotalMilliseconds;
        string text = string.Create(CultureInfo.InvariantCulture, $": {problem.Code}: {detail.ReplaceLineEndings(" ")}\nretry: {milliseconds}\n");
        return Page.SendAsync(context, Headers.EventStream, Encoding.UTF8.GetBytes(text));
    }
}
