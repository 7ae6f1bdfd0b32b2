using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http;
using Gache.Server.Http.Health;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Watch;
using Gache.Server.Metrics;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Hosting;

/// <summary>Limits the connections of clients over all listeners of the API port, and refuses the rest (P10).</summary>
/// <remarks>
/// A client beyond the limit can send one request, and gets 503. Health checks, and requests of nodes and operators, get a normal answer, because a
/// full node must not look dead and must still be reachable for them. A client that sends no request in time is disconnected.
/// </remarks>
internal sealed partial class ClientConnections : IDisposable
{
    /// <summary>The most connections, if the memory and the limit of open files allow that many.</summary>
    public const int Most = 12_000;

    /// <summary>The most clients that are refused at the same time. The next one takes the place of the oldest.</summary>
    public const int MostRefusedAtOnce = 16;

    private const string FullDetail = "this node cannot accept more connections now; ask another node, or try again later";

    /// <summary>How long a refused client may take to send its request and to read the answer.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>How long the oldest refused client may take to end after it was disconnected.</summary>
    private static readonly TimeSpan EndOfOldest = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a new client may wait for the place of one that is leaving.</summary>
    private static readonly TimeSpan LongestAdmission = TimeSpan.FromMilliseconds(200);

    /// <summary>How long new clients may wait like that in a row. Health checks stand behind them.</summary>
    /// <remarks>The received commands of the leaving clients may run for four seconds.</remarks>
    private static readonly TimeSpan LongestTurnover = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan AdmissionPollInterval = TimeSpan.FromMilliseconds(1);

    /// <summary>A refusal is logged if the last one was longer ago than this.</summary>
    private static readonly TimeSpan BetweenBursts = TimeSpan.FromMinutes(1);

    private static readonly ReadyProblem Full = new(ProblemTable.NotServing, FullDetail, TimeSpan.FromSeconds(1));

    private readonly SemaphoreSlim places = new(MostRefusedAtOnce);
    private readonly List<RefusedClient> waiting = []; // refused clients that may be disconnected for the next one; the oldest first
    private readonly HttpCounters counters;
    private readonly ILogger log;
    private readonly TimeProvider clock;
    private long open;
    private long refused;
    private long lastRefusal;
    private long fullSince;
    private long lastFull;

    /// <summary>Creates the limit.</summary>
    /// <param name="meter">Shows how many were refused.</param>
    /// <param name="counters">Counts the refusals among the answers.</param>
    /// <param name="log">Logs when refusals begin.</param>
    /// <param name="clock">The clock for the time limits.</param>
    /// <param name="most">The most connections.</param>
    public ClientConnections(Meter meter, HttpCounters counters, ILogger log, TimeProvider clock, int most = Most)
    {
        (this.counters, this.log, this.clock, Limit) = (counters, log, clock, most);
        meter.CreateObservableCounter("gache.http.connections_refused", () => Interlocked.Read(ref refused), null,
            "connections refused because the node had reached its connection limit");
        meter.CreateObservableGauge("gache.process.max_fds", () => OpenFiles.Limit, null, "maximum number of open files and sockets");
    }

    /// <summary>The most connections that the memory allows. A lower limit closes none.</summary>
    public int Limit { get; set; }

    /// <summary>The memory of all connections. Subscriptions may borrow from it. Null if only <see cref="Limit"/> counts.</summary>
    public ByteBudget? Memory { get; init; }

    /// <summary>The bytes that a connection takes from <see cref="Memory"/>.</summary>
    public long BytesOfEach { get; init; }

    /// <summary>The clients that may lose their connection to a new one; null for none.</summary>
    public SlowClients? Slow { get; set; }

    /// <summary>Polls all connections; null if nobody does.</summary>
    public ClientSweep? Sweep { get; set; }

    /// <summary>The connections that have sent no line yet, with the <see cref="Environment.TickCount64"/> of their start.</summary>
    public ConcurrentDictionary<ConnectionContext, long> SilentSince { get; } = new();

    /// <summary>The alarm of a node whose connections run out; else null.</summary>
    public Alarm? Alarm
    {
        get
        {
            (long count, long most) = (Interlocked.Read(ref open), Math.Min(PresentLimit, OpenFiles.ForClients));
            if (count * 5 < most * 4) return null;
            return new Alarm(
                AlarmCode.ConnectionsLow,
                $"{count} clients are connected, and this node's limit is about {most}. Look for a connection leak with gache top, "
                + "close idle connections with CONFIG SET timeout, "
                + $"or {(most == OpenFiles.ForClients ? "raise ulimit -n" : "spread the clients over more nodes")}");
        }
    }

    /// <summary>The limit without the places that subscriptions have borrowed.</summary>
    private int PresentLimit =>
        Memory is null ? Limit : (int)Math.Min(Limit, Interlocked.Read(ref open) + ((Memory.LimitBytes - Memory.Taken) / BytesOfEach));

    /// <summary>Decides about a connection that was just accepted.</summary>
    /// <returns>False if the connection must be closed at once. Otherwise call <see cref="Left"/> at its end.</returns>
    public async ValueTask<bool> AdmitAsync(ConnectionContext connection)
    {
        if (OpenFiles.IsReserved(connection)) Slow?.MakeRoom(Scarce.Connections); // the next connection gets that client's file
        else if (TryAdmit() || await TryAdmitSoonAsync().ConfigureAwait(false)) return true;
        else if (Slow is not null && await Slow.TakePlaceAsync(Scarce.Connections, TryAdmit, EndOfOldest).ConfigureAwait(false))
            return true;

        CountRefusal();
        if (!await TakePlaceAsync().ConfigureAwait(false)) return false;
        var client = new RefusedClient(connection, clock);
        lock (waiting) waiting.Add(client);
        connection.Features.Set(client);
        return true;
    }

    /// <summary>Returns true if the connection is beyond the limit, so that its client gets only an error.</summary>
    public static bool IsRefused(ConnectionContext connection) => connection.Features.Get<RefusedClient>() is not null;

    /// <summary>Releases the place of an admitted connection that has ended.</summary>
    public void Left(ConnectionContext connection)
    {
        if (connection.Features.Get<RefusedClient>() is { } client)
        {
            Forget(client);
            places.Release();
        }
        else
        {
            Memory?.Return(BytesOfEach);
            Interlocked.Decrement(ref open);
        }
    }

    /// <summary>Returns a handler that refuses clients beyond the limit, and passes all other requests to <paramref name="answer"/>.</summary>
    public RequestDelegate Before(RequestDelegate answer) =>
        context => places.CurrentCount == MostRefusedAtOnce ? answer(context) : RefuseAsync(context, answer); // costs nothing while no client is being refused

    /// <inheritdoc/>
    public void Dispose() => places.Dispose();

    private static bool IsForAll(HttpContext context)
    {
        ReadOnlySpan<char> path = Target.Parse(RawTarget.Of(context)).Path;
        return HealthPages.IsProbe(context) || path is "/livez" or "/readyz" or "/metrics" or "/top" or "/join" or "/join/folder" or "/cluster" || path.StartsWith("/cluster/", StringComparison.Ordinal);
    }

    private bool TryAdmit()
    {
        if (Interlocked.Increment(ref open) <= Limit && Memory?.TryTake(BytesOfEach) is not false) return true;
        Interlocked.Decrement(ref open);
        return false;
    }

    /// <summary>Waits a moment for a place, if the node has only just become full. No other client is accepted meanwhile.</summary>
    /// <remarks>A pool may close all its connections, and open new ones at once. The old ones take a moment to end here.</remarks>
    private async ValueTask<bool> TryAdmitSoonAsync()
    {
        long began = Stopwatch.GetTimestamp();
        if (lastFull == 0 || Stopwatch.GetElapsedTime(lastFull) > LongestAdmission) fullSince = began;
        bool isAdmitted = false;
        while (!isAdmitted && Stopwatch.GetElapsedTime(began) < LongestAdmission && Stopwatch.GetElapsedTime(fullSince) < LongestTurnover)
        {
            await Task.Delay(AdmissionPollInterval).ConfigureAwait(false);
            isAdmitted = TryAdmit();
        }

        if (!isAdmitted) fullSince = 0; // nobody is leaving, so the next clients need not wait
        lastFull = Stopwatch.GetTimestamp();
        return isAdmitted;
    }

    private Task RefuseAsync(HttpContext context, RequestDelegate answer)
    {
        if (context.Features.Get<RefusedClient>() is not { } client) return answer(context);

        IHeaderDictionary headers = context.Response.Headers;
        if (HttpProtocol.IsHttp2(context.Request.Protocol)) context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        else headers.Connection = "close";
        if (IsForAll(context))
        {
            if (context.Request.ContentLength is null or 0 && !Redirect.IsStreamed(context.Request)) Forget(client); // the answer may take longer than Patience, but a body may not
            return answer(context);
        }

        headers.CacheControl = Headers.NoStore;
        headers.XContentTypeOptions = Headers.NoSniff;
        counters.Count(context.Request.Method, StatusCodes.Status503ServiceUnavailable);
        return RetryStream.IsAskedFor(context)
            ? RetryStream.RefuseAsync(context, ProblemTable.NotServing, FullDetail)
            : Full.SendAsync(context);
    }

    private async ValueTask<bool> TakePlaceAsync()
    {
        if (places.Wait(0)) return true;
        RefusedClient oldest;
        lock (waiting)
        {
            if (waiting.Count == 0) return false;
            oldest = waiting[0];
            waiting.RemoveAt(0);
        }

        oldest.End();
        return await places.WaitAsync(EndOfOldest).ConfigureAwait(false);
    }

    private void Forget(RefusedClient client)
    {
        lock (waiting) waiting.Remove(client);
        client.Dispose();
    }

    private void CountRefusal()
    {
        Interlocked.Increment(ref refused);
        long now = clock.GetTimestamp();
        long last = Interlocked.Exchange(ref lastRefusal, now);
        if (last == 0 || clock.GetElapsedTime(last, now) > BetweenBursts)
            LogFull(log, Interlocked.Read(ref open), PresentLimit, OpenFiles.Limit);
    }

    [LoggerMessage(EventId = 510, Level = LogLevel.Warning,
        Message = "{Count} clients are connected, and this node accepts no more. New clients get 503 until some clients disconnect. "
            + "The node's memory allows {Most} clients. Its limit of open files is {Limit} (ulimit -n, or LimitNOFILE= in systemd)")]
    private static partial void LogFull(ILogger log, long count, int most, long limit);

    /// <summary>A refused client. It can send one request, and is disconnected when its time is over.</summary>
    private sealed class RefusedClient(ConnectionContext connection, TimeProvider clock) : IDisposable
    {
        private readonly ITimer timer = clock.CreateTimer(static client => ((ConnectionContext)client!).Abort(), connection, Patience, Timeout.InfiniteTimeSpan);

        public void End() => connection.Abort();

        public void Dispose() => timer.Dispose();
    }
}
