using System.Net;
using System.Text.Json;
using Gache.Cluster.Calls;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Hosting;
using Gache.Server.Tests.Access;
using Gache.Server.Tests.Applications;
using Gache.Server.Tls;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>The protocols on a real port, with a shard in memory or a real one.</summary>
internal sealed class TestNode : IAsyncDisposable
{
    public const string LeaderElsewhere = "127.0.0.1:8999";

    /// <summary>The right to everything.</summary>
    public static readonly Permit Free = Grant.Open.For(Rights.None)!;

    private readonly ApiHost host;
    private readonly RealShard? real;

    private TestNode(ApiHost host, RealShard? real)
    {
        (this.host, this.real) = (host, real);
        Served = real is null ? new MemoryShard() : real.Node;
        Uri address = new(host.Addresses.First());
        EndPoint = new IPEndPoint(IPAddress.Loopback, address.Port);
    }

    /// <summary>The node's shard, of either kind.</summary>
    public IShard Served { get; }

    /// <summary>The shard in memory, whose answers a test can force. A real node has none.</summary>
    public MemoryShard Shard => (MemoryShard)Served;

    /// <summary>The header with which <see cref="AskAsync"/> logs in; empty for none.</summary>
    public string Login { get; set; } = "";

    public IPEndPoint EndPoint { get; }

    public ApiHost Host => host;

    /// <summary>The router of a node that knows no other.</summary>
    public static Router LoneRouter { get; } = new(TimeProvider.System, Router.ToThreadPool, TimeSpan.FromSeconds(6));

    /// <summary>Returns the handler of the steps and scans that other nodes ask of a shard.</summary>
    public static ManyHandler HandlerOf(IShard? shard, long budgetBytes = long.MaxValue, SlotSet? outdated = null) =>
        new(() => shard, LoneRouter, new ByteBudget(budgetBytes), () => outdated, static () => false);

    /// <summary>Returns the router of a node that calls others through these calls, and continues on the caller's thread.</summary>
    public static Router RouterOf(ICalls calls)
    {
        var router = new Router(TimeProvider.System, static next => next(), TimeSpan.FromSeconds(6));

        // If the router knew a leader, a timer would give up each read at another node.
        router.Attach(null, calls, static () => MemoryShard.Leading() with { IsLeaderHeard = false });
        return router;
    }

    /// <summary>Gives a node this memory for requests. Each of its budgets has half of it.</summary>
    public static Func<ApiSettings, ApiSettings> WithMemory(int mebibytes) =>
        settings => settings with { Memory = new ByteBudget((long)mebibytes << 20) };

    /// <summary>Starts a node that leads a <see cref="RealShard"/>.</summary>
    public static async Task<TestNode> StartRealAsync(Func<ApiSettings, ApiSettings>? change = null, ILoggerFactory? log = null) =>
        await StartAsync(RealShard.WithLongTimeout(change), log: log, real: await RealShard.StartAsync());

    public static async Task<TestNode> StartAsync(
        Func<ApiSettings, ApiSettings>? change = null, bool isServing = true, ILoggerFactory? log = null,
        Func<long>? microseconds = null, ApiSecurity? security = null, RealShard? real = null)
    {
        var settings = new ApiSettings { AdvertisedApi = "node1.test:8001", Version = "1.2.3", LastSpansTimeout = TimeSpan.FromSeconds(30), RedisTimeout = TimeSpan.FromMinutes(1) };
        settings = settings with { Defaults = new() { HasJson = true } }; // as in a new cluster
        if (InsideApplication.Scope.IsApplication) settings = PasswordTests.WithPassword(settings, hasKey: false);
        ApiHost host = await ApiHost.StartAsync(
            change?.Invoke(settings) ?? settings, [IPAddress.Loopback], 0, log ?? NullLoggerFactory.Instance, microseconds, security: security);
        var node = new TestNode(host, real);
        if (real is not null && InsideApplication.Scope is { IsApplication: true } scope)
            await node.Served.WriteAsync(Free, Command.EncodeSet(ReservedKeys.Access, InsideApplication.Users(scope)));

        if (isServing) host.Serve(node.Served);
        host.Parts.KeepAccess(null);
        for (int looks = 0; isServing && host.Parts.Access is { Rules: null } && looks < 2_000; looks++)
            await Task.Delay(5, TestContext.Current.CancellationToken); // until it knows who may do what
        return node;
    }

    /// <summary>Starts a node that follows a known leader.</summary>
    public static async Task<TestNode> StartFollowerAsync()
    {
        TestNode node = await StartAsync();
        node.Shard.Status = MemoryShard.Leading() with { Role = ReplicaRole.Follower, LeaderApi = LeaderElsewhere };
        node.Shard.Refusal = new Refusal(RefusalCode.NotLeader, "another leads", LeaderElsewhere);
        return node;
    }

    public Task<RawConnection> ConnectAsync() => RawConnection.OpenAsync(EndPoint);

    /// <summary>Sends one request on its own connection.</summary>
    public async Task<RawAnswer> AskAsync(string method, string target, string headers = "", string body = "")
    {
        using RawConnection connection = await ConnectAsync();
        string length = body.Length > 0 || method is "POST" or "PUT" ? $"Content-Length: {body.Length}\r\n" : "";
        await connection.SendAsync($"{method} {target} HTTP/1.1\r\nHost: localhost\r\n{length}{Login}{headers}\r\n{body}");
        return await connection.ReadAsync(method == "HEAD");
    }

    public async ValueTask DisposeAsync()
    {
        await host.DisposeAsync();
        if (real is null) Shard.Dispose();
        else await real.DisposeAsync();
    }
}

internal static class AssertProblem
{
    /// <summary>Asserts that the answer is a complete problem document.</summary>
    public static void Is(RawAnswer answer, int status, string code, string outcome = "not-applied", bool isRetryable = false)
    {
        Assert.Equal(status, answer.Status);
        Assert.Equal("application/problem+json", answer["Content-Type"]);
        using JsonDocument json = JsonDocument.Parse(answer.Body);
        JsonElement root = json.RootElement;
        Assert.Equal("urn:gache:problem:" + code, root.GetProperty("type").GetString());
        Assert.Equal(code, root.GetProperty("code").GetString());
        Assert.Equal(status, root.GetProperty("status").GetInt32());
        Assert.Equal(outcome, root.GetProperty("outcome").GetString());
        Assert.Equal(isRetryable, root.GetProperty("retryable").GetBoolean());
        Assert.NotEmpty(root.GetProperty("title").GetString()!);
        Assert.NotEmpty(root.GetProperty("detail").GetString()!);
    }
}
