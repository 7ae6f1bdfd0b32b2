using System.Net;
using Gache.EndToEnd.Harness;
using Gache.Node.Clients;
using Gache.Replication;
using Gache.Server.Hosting;
using Gache.Server.Hosting.Clients;
using Gache.Tests;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>P10: connections are limited, and a client above the limit gets an answer that says so.</summary>
public sealed class ClientConnectionsTests : IAsyncLifetime
{
    private const int Most = 3;

    /// <summary>A client beyond the limit waits this long for the end of the refused client whose place it takes.</summary>
    private static readonly TimeSpan EndOfOldest = TimeSpan.FromMilliseconds(100);

    private readonly List<RawConnection> connected = [];
    private ApiHost host = null!;
    private IPEndPoint address = null!;

    public async ValueTask InitializeAsync()
    {
        host = await StartHostAsync();
        address = new IPEndPoint(IPAddress.Loopback, new Uri(host.Addresses.First()).Port);
        for (int n = 0; n < Most; n++)
        {
            connected.Add(await RawConnection.OpenAsync(address));
            Assert.Equal(200, (await AskAsync(connected[n], "GET", "/livez")).Status); // the connection is accepted, and not only in the kernel's queue
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RawConnection connection in connected) connection.Dispose();
        await host.DisposeAsync();
    }

    [Theory]
    [InlineData("GET")]
    [InlineData("POST")]
    public async Task A_client_beyond_the_bound_is_answered_503_and_closed(string method)
    {
        RawAnswer answer = await AskBeyondAsync(method, "/key/a");

        AssertProblem.Is(answer, 503, "not-serving", isRetryable: true);
        Assert.Equal("1", answer["Retry-After"]);
        Assert.Equal("close", answer["Connection"]);
        Assert.Equal(200, (await AskAsync(connected[0], "GET", "/livez")).Status);
    }

    [Fact]
    public async Task A_client_that_has_stopped_reading_loses_its_connection_to_a_new_one()
    {
        var clock = new HandClock();
        SlowClients slow = host.Parts.Connections.Slow = new SlowClients(clock);
        using IDisposable stuck = slow.Begin(connected[0].Dispose, socket: null, static resource => resource == Scarce.Connections);
        Assert.Equal(503, (await AskBeyondAsync("GET", "/docs")).Status);
        clock.Pass(Scarce.Connections.LongestStandstill);
        using var late = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while ((await AskBeyondAsync("GET", "/docs")).Status != 200) await Task.Delay(10, late.Token); // a busy node frees the place later
    }

    [Fact]
    public Task A_Redis_client_beyond_the_bound_gets_an_error_and_is_closed() =>
        StallMeter.ExchangeAsync(ClientConnections.Patience, async () =>
    {
        using RespClient beyond = await RespClient.OpenAsync(address);
        Assert.Equal("-ERR max number of clients reached", await beyond.AskAsync("PING"));
        Assert.True(await beyond.IsClosedAsync());
    });

    [Fact]
    public async Task A_client_beyond_the_limit_that_sends_nothing_is_disconnected()
    {
        using RawConnection beyond = await RawConnection.OpenAsync(address);
        Assert.True(await beyond.IsClosedAsync());
    }

    [Theory]
    [InlineData("/livez", 200)]
    [InlineData("/readyz", 503)] // "starting", as it has no shard here
    [InlineData("/metrics", 200)]
    [InlineData("/cluster", 200)]
    [InlineData("/join/folder", 503)]
    public async Task Health_checks_nodes_and_operators_are_answered_beyond_the_limit(string path, int status)
    {
        RawAnswer served = await AskAsync(connected[0], "GET", path);
        RawAnswer answer = await AskBeyondAsync("GET", path);

        Assert.Equal(status, answer.Status);
        if (path != "/metrics") Assert.Equal(served.Text, answer.Text);
        Assert.Equal("close", answer["Connection"]);
    }

    [Fact]
    public async Task The_default_check_of_a_balancer_is_answered_beyond_the_limit()
    {
        RawAnswer served = await AskAsync(connected[0], "GET", "/readyz");
        Assert.Equal(served.Text, (await AskBeyondAsync("OPTIONS", "/")).Text);
    }

    [Fact]
    public async Task A_client_that_leaves_makes_room_for_another()
    {
        connected[0].Dispose();
        connected.RemoveAt(0);
        while ((await AskBeyondAsync("GET", "/nothing")).Status != 404)
        {
            // the server may not have noticed the end yet
        }
    }

    [Fact]
    public async Task A_client_that_sends_a_request_gets_an_answer_among_many_silent_ones()
    {
        for (int n = 0; n < 4 * ClientConnections.MostRefusedAtOnce; n++) connected.Add(await RawConnection.OpenAsync(address));
        Assert.Equal(503, (await AskBeyondAsync("GET", "/key/a")).Status);
    }

    [Fact]
    public async Task An_alarm_comes_before_the_connections_run_out()
    {
        host.Parts.Connections.Limit = 5;
        Assert.Empty(host.Parts.Alarms.Read());
        connected.Add(await RawConnection.OpenAsync(address));
        await AskAsync(connected[^1], "GET", "/livez");
        Assert.Equal(AlarmCode.ConnectionsLow, Assert.Single(host.Parts.Alarms.Read()).Code);
    }

    [Fact]
    public async Task Refusals_are_counted_by_the_host_that_refuses()
    {
        await using ApiHost other = await StartHostAsync(); // this server has refused no client
        await AskBeyondAsync("GET", "/key/a");
        string metrics = (await AskAsync(connected[0], "GET", "/metrics")).Text;
        Assert.Matches("""gache_http_connections_refused_total\{[^}]*\} [1-9]""", metrics);
    }

    /// <summary>A pool or a benchmark closes all its connections, and opens new ones at once.</summary>
    [Fact]
    public Task New_clients_get_the_places_of_those_that_have_just_left() => StallMeter.RoundAsync(EndOfOldest, async () =>
    {
        for (int turnover = 0; turnover < 20; turnover++)
        {
            foreach (RawConnection connection in connected) connection.Dispose();
            for (int n = 0; n < Most; n++) connected[n] = await RawConnection.OpenAsync(address);
            foreach (RawConnection connection in connected)
                TimeLimitException.ThrowIf((await AskAsync(connection, "GET", "/livez"))["Connection"] == "close", "it was refused");
        }
    });

    private static Task<ApiHost> StartHostAsync() => ApiHost.StartAsync(
        new ApiSettings { AdvertisedApi = "node1.test:8001", Version = "1.2.3" }, [IPAddress.Loopback], 0, NullLoggerFactory.Instance, mostConnections: Most);

    /// <summary>Sends a request on a new connection, and checks that the server closes it if it says so.</summary>
    private async Task<RawAnswer> AskBeyondAsync(string method, string path)
    {
        RawAnswer? answer = null;
        await StallMeter.ExchangeAsync(EndOfOldest, async () =>
        {
            using RawConnection beyond = await RawConnection.OpenAsync(address);
            await SendAsync(beyond, method, path);
            answer = await beyond.ReadAsync();
            Assert.True(answer["Connection"] != "close" || await beyond.IsClosedAsync());
        });
        return answer!;
    }

    private static async Task<RawAnswer> AskAsync(RawConnection connection, string method, string path)
    {
        await SendAsync(connection, method, path);
        return await connection.ReadAsync();
    }

    private static Task SendAsync(RawConnection connection, string method, string path)
    {
        string body = method == "POST" ? "value" : "";
        return connection.SendAsync($"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {body.Length}\r\n\r\n{body}");
    }
}
