using System.Diagnostics.Metrics;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Server.Hosting;
using Gache.Server.Metrics;
using Gache.Server.Resp;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Clients that have not spoken yet, or that close their sending side after their requests.</summary>
public sealed class QuietClientTests
{
    private const int Times = 20; // the request and the end arrive together, or one after the other

    [Theory]
    [InlineData("PING\r\n", "+PONG\r\n")]
    [InlineData("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", "+OK\r\n$1\r\nv\r\n")]
    [InlineData("GET /livez HTTP/1.0\r\n\r\n", "HTTP/1.1 200")]
    [InlineData("POST /key/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nv", "HTTP/1.1 200")]
    [InlineData("POST /key/k HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nv\r\n0\r\n\r\n", "HTTP/1.1 200")]
    public async Task A_client_that_closes_its_sending_side_gets_its_answers(string request, string beginning)
    {
        await using TestNode node = await TestNode.StartAsync();
        using var slow = new MemoryShard { IsSlow = true };
        node.Host.Serve(slow);
        for (int i = 0; i < Times; i++) Assert.StartsWith(beginning, await SayAsync(node, request), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_body_that_ends_early_changes_nothing()
    {
        await using TestNode node = await TestNode.StartAsync();
        for (int i = 0; i < Times; i++)
            Assert.DoesNotContain(" 200 ", await SayAsync(node, "POST /key/k HTTP/1.0\r\nContent-Length: 2\r\n\r\nv"),
                StringComparison.Ordinal);

        Assert.Equal(0, node.Shard.Writes);
    }

    /// <summary>Pools open connections before they need them.</summary>
    [Fact]
    public async Task A_connection_that_has_not_spoken_outlives_an_idle_one_of_HTTP()
    {
        await using TestNode node = await TestNode.StartAsync();
        using var meter = new Meter("Gache.Server.Tests");
        using var redis = new RedisListener(node.Host.Settings, node.Host.Parts);
        var counters = new HttpCounters();
        using var clients = new ClientConnections(meter, counters, NullLogger.Instance, TimeProvider.System);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.KeepAliveTimeout = TimeSpan.FromMilliseconds(100);
            ApiListeners.Listen(kestrel, [IPAddress.Loopback], 0, null, clients, counters, redis.ServeAsync);
        });
        await using WebApplication app = builder.Build();
        await app.StartAsync(TestContext.Current.CancellationToken);
        int port = new Uri(app.Urls.Single()).Port;

        using RespClient silent = await RespClient.OpenAsync(port);
        using var idle = new TcpClient();
        await idle.ConnectAsync(IPAddress.Loopback, port, TestContext.Current.CancellationToken);
        await idle.Client.SendAsync("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray(), TestContext.Current.CancellationToken);
        await ReadToEndAsync(idle);
        Assert.Equal("PONG", await silent.AskAsync("PING"));
    }

    /// <summary>A request of HTTP may wait for a lock, which a client that is gone must not get.</summary>
    [Theory]
    [InlineData("PING\r\n", 200, 600)]
    [InlineData("GET / HTTP/1.0\r\n\r\n", 5, 15)]
    public async Task The_protocol_decides_how_long_a_connection_outlasts_lost_packets(string request, int leastSeconds, int mostSeconds)
    {
        using var meter = new Meter("Gache.Server.Tests");
        var counters = new HttpCounters();
        using var clients = new ClientConnections(meter, counters, NullLogger.Instance, TimeProvider.System);
        var seconds = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
            ApiListeners.Listen(kestrel, [IPAddress.Loopback], 0, null, clients, counters, connection => Measure(connection.Features)));
        await using WebApplication app = builder.Build();
        app.Run(context => Measure(context.Features));
        await app.StartAsync(TestContext.Current.CancellationToken);
        using RespClient client = await RespClient.OpenAsync(new Uri(app.Urls.Single()).Port);
        await client.SendAsync(Encoding.ASCII.GetBytes(request));
        Assert.InRange(await seconds.Task, leastSeconds, mostSeconds);

        Task Measure(IFeatureCollection features)
        {
            Socket socket = features.GetRequiredFeature<IConnectionSocketFeature>().Socket;
            int Get(SocketOptionName name) => (int)socket.GetSocketOption(SocketOptionLevel.Tcp, name)!;
            int probing = Get(SocketOptionName.TcpKeepAliveInterval) * Get(SocketOptionName.TcpKeepAliveRetryCount);
            seconds.SetResult(TcpState.Of(socket) is { IsUnanswered: true } ? 0 : Get(SocketOptionName.TcpKeepAliveTime) + probing);
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task A_reset_before_the_first_line_is_no_fault()
    {
        var input = new Pipe();
        await input.Writer.CompleteAsync(new ConnectionResetException("reset"));
        await using var connection = new DefaultConnectionContext { Transport = new Link(input.Reader, new Pipe().Writer) };
        ConnectionDelegate nobody = static _ => throw new InvalidOperationException("no protocol is known");
        Assert.Null(await Record.ExceptionAsync(() => new ProtocolChoice(nobody, nobody, TimeSpan.FromMinutes(1)).ServeAsync(connection)));
    }

    private static async Task<string> SayAsync(TestNode node, string request)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(node.EndPoint, TestContext.Current.CancellationToken);
        await client.Client.SendAsync(Encoding.ASCII.GetBytes(request), TestContext.Current.CancellationToken);
        client.Client.Shutdown(SocketShutdown.Send);
        return await ReadToEndAsync(client);
    }

    private static async Task<string> ReadToEndAsync(TcpClient client)
    {
        using var late = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var answer = new StringBuilder();
        byte[] part = new byte[4_096];
        try
        {
            for (int count; (count = await client.Client.ReceiveAsync(part, late.Token)) > 0;)
                answer.Append(Encoding.ASCII.GetString(part, 0, count));
        }
        catch (SocketException)
        {
            // A reset also ends the answer.
        }

        return answer.ToString();
    }

    private sealed record Link(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
