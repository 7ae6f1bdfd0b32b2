using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Operate;
using Gache.Node.Problems;
using Gache.Node.Scans;
using Gache.Node.Top;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Access;
using Gache.Server.Http.Backups;
using Gache.Server.Http.Cluster;
using Gache.Server.Http.Cluster.Operate;
using Gache.Server.Http.Docs;
using Gache.Server.Http.Health;
using Gache.Server.Http.Keys;
using Gache.Server.Http.Many;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Gache.Server.Http.Top;
using Gache.Server.Http.Watch;
using Gache.Server.Metrics;
using Gache.Server.Ui;
using Gache.Store;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Http;

/// <summary>The entry point of the API. It chooses the handler by the raw target, before anything decodes or normalises it.</summary>
internal sealed partial class Dispatcher
{
    internal const string KeyPrefix = "/key/";

    private static readonly Permit? Open = Grant.Open.For(Rights.None);

    [ThreadStatic]
    private static int begun;

    private readonly ApiSettings settings;
    private readonly RequestLog requests;
    private readonly MetricsPage metrics;
    private readonly ServerParts node;
    private readonly ILogger log;
    private readonly OriginRule origins;
    private readonly RequestRouter router;
    private readonly KeyEndpoint keys;
    private readonly ClusterPage cluster;
    private readonly JoinEndpoint join;
    private readonly InitEndpoint init;
    private readonly RestoreEndpoint restore;
    private readonly OperatorEndpoints operators;
    private readonly ManyEndpoints many;
    private readonly HelpPage help;
    private readonly ApplicationEndpoint applications;
    private readonly TopPage top;
    private readonly WatchEndpoint watch;
    private readonly BackupEndpoint backups;
    private readonly OpenApiPage openApi;
    private readonly DocsPage docs;
    private readonly AccessGate gate;
    private readonly ApplicationGate applicationGate;
    private readonly AccessEndpoint access;

    private volatile bool isStopping;

    /// <summary>Creates the dispatcher. It refuses keys until the node has a shard.</summary>
    public Dispatcher(
        ApiSettings settings, ServerParts node, HttpClient peers, HttpCounters counters, MetricsPage metrics, CancellationToken stopping)
    {
        (this.settings, this.node, this.metrics, log) = (settings, node, metrics, node.Log);
        gate = new AccessGate(node.Logins, () => node.AccessLog, Route);
        applicationGate = new ApplicationGate(node, scope => MaxConnectionsOf!(scope), (context, grant, permit) =>
            RouteChecked(context, Target.Parse(RawTarget.Of(context)), grant, grant.Scope, permit));
        access = new AccessEndpoint(settings.Access, node.Logins.Keeper, () => node.AccessLog, TimeProvider.System);
        requests = new RequestLog(node.Timer, counters, () => node.Shard, log, () => node.AccessLog);
        origins = new OriginRule(settings);
        router = new RequestRouter(settings, node.Router, node.Clients, stopping);
        ByteBudget collections = settings.Memory.Part(MemoryBudgets.CollectionAnswers);
        var packed = new PackedAnswer(settings, collections, node.Clients);
        var items = new ReadItems(new ItemPages(settings, node.Router, collections, node.Commands), collections, node.Clients);
        var documents = new DocumentWrites(settings, node.Router, collections, node.Commands);
        keys = new KeyEndpoint(settings, settings.Memory.Part(MemoryBudgets.ValueBodies), router, packed, items, documents);
        cluster = new ClusterPage(settings, node.Access, node.Live);
        join = new JoinEndpoint(new JoinHop(peers));
        init = new InitEndpoint(peers);
        restore = new RestoreEndpoint(settings);
        backups = new BackupEndpoint(settings, new BackupRelay(peers, router), node.Clients, time => router.Cluster?.HoldMoves(time));
        operators = new OperatorEndpoints(new OperatorForwarding(router), router.Leaders, node);
        many = new ManyEndpoints(settings, router, node);
        var tops = new ClusterTop(node.Top, node.ClusterAlarms, node.AllNodes, node.Router);
        top = new TopPage(tops, collections, node.Clients, () => node.Access?.Rules?.Document);
        node.Top.Connections.Add(counters.Sampling.Connections);
        help = new HelpPage(settings);
        applications = new ApplicationEndpoint(node);
        var watched = new WatchedValues(node.Router, settings.Memory.Part(MemoryBudgets.WatchedValues), node.Clients);
        watch = new WatchEndpoint(settings, router, counters.Watches, watched, new WatchListing(node.Router, settings.ForwardTimeout));
        openApi = new OpenApiPage(settings);
        docs = new DocsPage(settings);
    }

    /// <summary>Answers the requests at a <see cref="RedisPath"/>.</summary>
    public required RedisRequestDelegate AnswerCommands { get; init; }

    /// <summary>Returns the most connections that an application may have at this node.</summary>
    public required Func<Scope, int> MaxConnectionsOf { get; init; }

    /// <summary>Makes <c>/readyz</c> say that the node is stopping, so that load balancers send no more requests.</summary>
    /// <remarks>It ends all backups, because they may take long.</remarks>
    public void BeginStop()
    {
        isStopping = true;
        backups.Stop();
    }

    /// <summary>Returns whether this node should get traffic now.</summary>
    /// <param name="isOfCluster">True if every slot of the cluster must also have an owner.</param>
    public Readiness JudgeReadiness(bool isOfCluster = false)
    {
        Readiness readiness = Readiness.Of(node.Shard?.Status, isStopping, router.Cluster, isOfCluster);
        if (node.Shard is not null && node.Access?.WhyNotReady is { } why)
            readiness = readiness with { Reasons = [.. readiness.Reasons, why] };
        if (readiness.IsReady && node.Live.AwaitsCluster) readiness = new(["waiting for the settings of the cluster"]);
        return readiness with { Alarms = node.Alarms.Read(), FailuresTolerated = isOfCluster ? node.FailuresTolerated : null };
    }

    /// <summary>Answers a request.</summary>
    public Task AnswerAsync(HttpContext context) =>
        ++begun % Replica.MostRequestsInARow == 0 ? AnswerElsewhereAsync(context) : AnswerHereAsync(context);

    /// <summary>Answers on the thread pool. Kestrel handles the next request of a connection on the thread that answered the last one. Without this, a client that
    /// does not wait for its answers could hold that thread for as long as it sends. It may be the thread that writes the log, or one that reads from a peer or from
    /// half of all clients.</summary>
    private async Task AnswerElsewhereAsync(HttpContext context)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await AnswerHereAsync(context).ConfigureAwait(false);
    }

    private Task AnswerHereAsync(HttpContext context)
    {
        long began = node.Timer.Now;
        try
        {
            Task subscribed = node.Channels.Pending.BeforeWrite;
            Task answer = subscribed.IsCompleted || !MayChangeKeys(context) ? Route(context) : RouteAfterAsync(context, subscribed);
            if (!answer.IsCompletedSuccessfully) return GuardAsync(context, answer, began);
            End(context, began);
            return answer;
        }
#pragma warning disable CA1031 // After any fault the client gets a problem, and never a stack trace.
        catch (Exception fault)
#pragma warning restore CA1031
        {
            return AnswerFaultAsync(context, fault, began);
        }
    }

    /// <summary>Returns true for a request that may write. Redis commands are left out, because their session knows them.</summary>
    private static bool MayChangeKeys(HttpContext context)
    {
        if (HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method)) return false;
        ReadOnlySpan<char> path = Target.Parse(RawTarget.Of(context)).Path;
        return path is "/keys" or "/batch" or "/txn" || path.StartsWith(KeyPrefix, StringComparison.Ordinal);
    }

    private async Task RouteAfterAsync(HttpContext context, Task subscribed)
    {
        await subscribed.ConfigureAwait(false);
        await Route(context).ConfigureAwait(false);
    }

    private void End(HttpContext context, long began)
    {
        requests.Ended(context, began);
        if (node.Top.Sample is { } sample) HttpSampling.Count(sample, context, RequestScope.Of(context), node.Timer.Now - began);
    }

    private Task Route(HttpContext context)
    {
        Target target = Target.Parse(RawTarget.Of(context));
        bool isKey = target.Path.StartsWith(KeyPrefix, StringComparison.Ordinal);
        IHeaderDictionary headers = context.Response.Headers;
        headers.CacheControl = isKey ? Headers.KeyCaching : Headers.NoStore;
        headers.XContentTypeOptions = Headers.NoSniff;

        Grant grant = Grant.Open;
        Permit? permit = Open;
        if (ForwardedHop.CountOf(context) == 0) // a passed-on request was checked by the node that the client asked
        {
            if (origins.Check(context) is { } answered) return answered;
            if (settings.HasTls && ConnectionLogin.Of(context).Trust.Refusal is { } why)
                return UntrustedRequest.Refuse(context, target.Path, isKey, why) ?? RouteRest(context, target, Grant.Nobody, default, null);
            if (node.Access is { IsBehind: true } behind && context.Features.Get<CaughtUp>() is null) return CatchUpAsync(context, behind);
            if (node.Access is null && ApplicationGate.IsNamedIn(context)) return ApplicationChanges.Unknown.SendAsync(context);
            if (node.Access is null) permit = (grant = node.Logins.Keeper.DormantGrant).Present;
            else if (gate.Check(context, target.Path, isKey, out grant, out permit) is { } refused) return refused;
            return grant.Scope.IsApplication
                ? applicationGate.AnswerAsync(context, grant, permit)
                : RouteChecked(context, target, grant, Scope.Ordinary, permit);
        }

        if (isKey && node.Access is { } copy && LoginHeader.Read(context) is { } login)
        {
            if (copy.IsCatchingUpTo(login.Document) && context.Features.Get<CaughtUp>() is null) return CatchUpAsync(context, copy, login.Document);
            if (copy.Find(login) is not { } known) return EndedRights.OfLogin.SendAsync(context);
            grant = known;
        }

        return RouteChecked(context, target, grant, RequestScope.Of(context), permit);
    }

    /// <summary>Chooses the endpoint. Each one checks the rights for a name, and then finds that name's key in the scope.</summary>
    private Task RouteChecked(HttpContext context, Target target, Grant grant, Scope scope, Permit? permit)
    {
        if (!target.Path.StartsWith(KeyPrefix, StringComparison.Ordinal)) return RouteRest(context, target, grant, scope, permit);
        return node.Shard is { } ready
            ? keys.AnswerAsync(context, grant, scope, ready, target.Path[KeyPrefix.Length..], target.Query)
            : ProblemAnswer.SendAsync(context, ProblemTable.NotServing, "the node is starting");
    }

    /// <summary>Checks a request against fresh rights: after this process was paused, or if another node has newer ones.</summary>
    private async Task CatchUpAsync(HttpContext context, AccessKeeper behind, ulong document = 0)
    {
        await behind.CatchUpAsync(document).ConfigureAwait(false);
        context.Features.Set(new CaughtUp()); // once is enough: if nobody answers, this node uses the copy that it has
        await Route(context).ConfigureAwait(false);
    }

    private Task RouteRest(HttpContext context, Target target, Grant grant, Scope scope, Permit? permit)
    {
        if (settings.RefusalOfPath(target.Path) is { } turnedOff) return turnedOff.SendAsync(context);
        switch (target.Path)
        {
            case "/" or "" when HealthPages.IsProbe(context): return HealthPages.AnswerReadyAsync(context, this, grant, default); // "" is the path of OPTIONS *
            case "/": return help.AnswerAsync(context);
            case "/livez": return HealthPages.AnswerLiveAsync(context, node.Shard?.Status);
            case "/readyz": return HealthPages.AnswerReadyAsync(context, this, grant, target.Query);
            case "/cluster": return cluster.AnswerAsync(context, Judged(permit), node.Shard, router, target.Query);
            case NodesPage.Path: return NodesPage.AnswerAsync(context, grant, node.Shard?.Status, router.Cluster, settings);
            case AlarmsPage.Path: return AlarmsPage.AnswerAsync(context, Judged(permit), node.ClusterAlarms, ListShards, target.Query);
            case "/join" when context.Request.Method == HttpMethods.Get && OriginRule.CheckChangingGet(context) is { } refused: return refused;
            case "/join": return join.AnswerAsync(context, node.Shard, target.Query);
            case "/join/folder": return FolderPage.AnswerAsync(context, node.Shard);
            case InitEndpoint.Path: return init.AnswerAsync(context, node.Shard);
            case RestoreEndpoint.Path or RestoreEndpoint.CommitPath:
                return restore.AnswerAsync(context, node.Shard, target.Path, target.Query);
            case "/metrics": return metrics.AnswerAsync(context, grant.Scope);
            case TopPage.Path: return top.AnswerAsync(context, grant, Judged(permit), target.Query);
            case "/openapi.json": return openApi.AnswerAsync(context);
            case "/docs": return docs.AnswerAsync(context);
            case UiPage.Path: return UiPage.AnswerAsync(context);
            case "/docs/scalar.js": return ScalarScript.AnswerAsync(context);
            case "/key":
                return ProblemAnswer.SendAsync(context, ProblemTable.KeyEmpty, "the key is empty. Put the key in the path: /key/{key}");
            case "/keys" or "/batch" or "/txn": return many.AnswerAsync(context, grant, scope, node.Shard, target.Path, target.Query);
            case "/backup": return backups.AnswerAsync(context, Judged(permit), node.Shard, target.Query);
            case "/backup/done": return BackupEndpoint.NoteDoneAsync(context, node.Live);
            case "/backup/archive": return backups.NoteArchiveAsync(context, node.Live, target.Query);
            case "/watch":
                return watch.AnswerAsync(context, grant, scope, node.Shard, node.Watches, target.Query.ToString());
            case "/cluster/move" or "/cluster/moves" or "/cluster/adopt" or "/cluster/forget" or "/cluster/members":
            case "/cluster/transfer" or "/cluster/upgrade" or "/cluster/maintenance" or "/cluster/voters":
                return operators.AnswerAsync(context, grant, Judged(permit), node.Shard, target.Path, target.Query);
            case "/access/me" when node.Access is null:
                return ProblemAnswer.SendAsync(context, ProblemTable.PathUnknown,
                    "authentication is off: this node has no users, no password and no cluster key");
            case ApplicationEndpoint.Path: return applications.AnswerAsync(context, grant, target.Path, target.Query);
            case "/access" or "/access/me": return AnswerAccess(context, target, grant);
            default:
                if (RedisPath.Of(target.Path) is not null && ForwardedHop.CountOf(context) == 0) // nodes forward commands, not these
                    return OriginRule.CheckCommands(context) ?? AnswerCommands(context, grant);
                if (target.Path.StartsWith("/access/", StringComparison.Ordinal)) return AnswerAccess(context, target, grant);
                if (target.Path.StartsWith(ApplicationEndpoint.Path + "/", StringComparison.Ordinal))
                    return applications.AnswerAsync(context, grant, target.Path, target.Query);
                if (target.Path.StartsWith(UiPage.FilePrefix, StringComparison.Ordinal)) return UiPage.AnswerFileAsync(context, target.Path[UiPage.FilePrefix.Length..]);
                return ProblemAnswer.SendAsync(context, ProblemTable.PathUnknown,
                    "unknown path. Use /key/{key} for keys, or GET / for an overview of the API");
        }
    }

    private Task AnswerAccess(HttpContext context, Target target, Grant grant) => ForwardedHop.CountOf(context) == 0
        ? access.AnswerAsync(context, grant, target.Path, target.Query)
        : ProblemAnswer.SendAsync(context, ProblemTable.PathUnknown, "/access requests cannot be forwarded between nodes");

    /// <summary>Returns the permit of a request whose row in the table names all rights that it needs.</summary>
    private static Permit Judged(Permit? permit) => permit ?? throw new InvariantBrokenException("the permissions of a request were not checked, because its row in Operations names no role");

    private IEnumerable<ShardView> ListShards() => ShardView.All(node.Shard?.Status, router.Cluster, settings);

    private async Task GuardAsync(HttpContext context, Task answer, long began)
    {
        try
        {
            await answer.ConfigureAwait(false);
            End(context, began);
        }
#pragma warning disable CA1031 // As above.
        catch (Exception fault)
#pragma warning restore CA1031
        {
            await AnswerFaultAsync(context, fault, began).ConfigureAwait(false);
        }
    }

    private async Task AnswerFaultAsync(HttpContext context, Exception fault, long began)
    {
        await TellFaultAsync(context, fault).ConfigureAwait(false);
        End(context, began);
    }

    private async Task TellFaultAsync(HttpContext context, Exception fault)
    {
        if (context.RequestAborted.IsCancellationRequested || fault is OperationCanceledException or ConnectionResetException)
        {
            // The client has gone, so the status is only for the log. Kestrel would try to read a further request behind a cut-off body.
            if (!context.Response.HasStarted) context.Response.StatusCode = StatusCodes.Status499ClientClosedRequest;
            context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
            context.Abort();
            return;
        }

        if (context.Response.HasStarted)
        {
            LogFault(log, fault);
            context.Abort(); // a cut-off body must look cut off
            return;
        }

        if (fault is IOException) // Kestrel throws this if a body does not match its headers
        {
            context.Response.Headers.Connection = "close"; // the beginning of the next request is unknown
            Problem problem = (fault as BadHttpRequestException)?.StatusCode switch
            {
                StatusCodes.Status408RequestTimeout => ProblemTable.BodyTooSlow,
                null => ProblemTable.BodyMalformed,
                _ => ProblemTable.BodyIncomplete,
            };
            await ProblemAnswer.SendAsync(context, problem, fault.Message).ConfigureAwait(false);
            return;
        }

        LogFault(log, fault);
        await ProblemAnswer.SendAsync(context, ProblemTable.Fault,
            "an internal error occurred. See the node's log for the cause, and please report this bug").ConfigureAwait(false);
    }

    [LoggerMessage(EventId = 402, Level = LogLevel.Error, Message = "a request failed because of a bug in gache")]
    private static partial void LogFault(ILogger log, Exception fault);

    private sealed record CaughtUp;
}
