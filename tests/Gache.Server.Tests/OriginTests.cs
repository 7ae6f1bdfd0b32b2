using System.Net;
using Gache.Node.Clients;
using Gache.Server.Http;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks which pages of other origins get 403 <c>cross-origin</c>.</summary>
public sealed class OriginTests
{
    // Over plain HTTP, browsers send Sec-Fetch-Site and similar headers only to loopback addresses.
    private const string BeyondLoopback = "User-Agent: Mozilla/5.0 (X11; Linux x86_64)\r\nAccept-Encoding: gzip, deflate\r\nConnection: keep-alive\r\n";

    // The headers that fetch of Node.js sends by itself.
    private const string Node = "Connection: keep-alive\r\nAccept: */*\r\nAccept-Language: *\r\nSec-Fetch-Mode: cors\r\nUser-Agent: node\r\nAccept-Encoding: gzip, deflate\r\n";
    private const string Deno = "Accept: */*\r\nAccept-Language: *\r\nUser-Agent: Deno/2.9.6\r\nAccept-Encoding: gzip,br\r\n";

    [Theory]
    [InlineData("Origin: http://evil.test\r\n")]
    [InlineData("Origin: null\r\n")]
    [InlineData("Origin: http://localhost:3000\r\n")]
    [InlineData("Origin: http://localhost.evil.test\r\n")]
    [InlineData("Sec-Fetch-Site: cross-site\r\n")]
    [InlineData("Sec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: no-cors\r\n")]
    public async Task A_page_of_another_origin_is_refused_everywhere(string headers)
    {
        await using TestNode node = await TestNode.StartAsync();
        foreach ((string method, string target) in ((string, string)[])[("POST", "/key/a"), ("GET", "/key/a"), ("GET", "/join?addr=1.2.3.4:7"), ("GET", "/cluster")])
        {
            RawAnswer answer = await node.AskAsync(method, target, headers);
            AssertProblem.Is(answer, 403, "cross-origin");
            Assert.Null(answer["Access-Control-Allow-Origin"]);
        }

        Assert.Equal(0, node.Shard.Writes);
        Assert.Empty(node.Shard.Joins);
    }

    [Theory]
    [InlineData("Origin: http://localhost\r\n")]
    [InlineData("Sec-Fetch-Site: same-origin\r\n")]
    [InlineData("Sec-Fetch-Site: none\r\n")]
    [InlineData("")]
    public async Task A_page_of_this_origin_and_a_program_are_allowed(string headers)
    {
        await using TestNode node = await TestNode.StartAsync();
        Assert.Equal(200, (await node.AskAsync("POST", "/key/a", headers, "v")).Status);
    }

    /// <summary>The original program joins by GET. An image or a script in a page can send such a request without an Origin.</summary>
    [Theory]
    [InlineData("Sec-Fetch-Site: same-site\r\n", true)]
    [InlineData("Sec-Fetch-Site: cross-site\r\nReferer: http://localhost/\r\n", true)]
    [InlineData("Sec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: navigate\r\nSec-Fetch-Dest: document\r\n", true)] // a link
    [InlineData("Referer: http://evil.test/page\r\n", true)]
    [InlineData("Referer: http://localhost.evil.test/\r\n", true)]
    [InlineData("Referer: http://localhost:3000/\r\n", true)]
    [InlineData("Referer: nonsense\r\n", true)]
    [InlineData(BeyondLoopback + "Accept: image/avif,image/webp,*/*\r\nAccept-Language: en\r\n", true)] // and told to send no Referer
    [InlineData(BeyondLoopback + "Accept-Language: *\r\n", true)] // fetch with no-cors can set this header
    [InlineData(BeyondLoopback + "Accept-Language:\r\n", true)]
    [InlineData("User-Agent: Mozilla/5.0 (X11; Linux x86_64)\r\nAccept-Language: en\r\n", true)] // a proxy took Accept-Encoding away
    [InlineData("", false)]
    [InlineData("User-Agent: curl/8.0\r\nAccept: */*\r\n", false)]
    [InlineData("User-Agent: Go-http-client/1.1\r\nAccept-Encoding: gzip\r\n", false)] // the original
    [InlineData(Node, false)]
    [InlineData(Deno, false)]
    [InlineData("Accept-Language: de\r\n", false)] // .NET, where a program says so
    [InlineData("Referer: http://localhost/cluster\r\nAccept-Language: en\r\n", false)]
    [InlineData("Sec-Fetch-Site: same-origin\r\nAccept-Language: en\r\n", false)]
    [InlineData("Sec-Fetch-Site: none\r\nAccept-Language: en\r\n", false)] // typed by a person
    public async Task A_join_by_get_is_refused_to_pages_from_elsewhere_and_not_to_programs(string headers, bool isRefused)
    {
        await using TestNode node = await TestNode.StartAsync();
        RawAnswer answer = await node.AskAsync("GET", "/join?addr=127.0.0.1:7002", headers);
        if (isRefused) AssertProblem.Is(answer, 403, "cross-origin");
        else Assert.Equal(202, answer.Status);
        Assert.Equal(isRefused ? 0 : 1, node.Shard.Joins.Count);
        if (isRefused) Assert.True(answer.Text.Contains("POST", StringComparison.Ordinal) || answer.Text.Contains("--allow-origin", StringComparison.Ordinal));
        Assert.NotEqual(403, (await node.AskAsync("GET", "/cluster", "Referer: http://evil.test/page\r\nAccept-Language: en\r\n")).Status); // a link to it works
    }

    [Theory]
    [InlineData("GET", "navigate", "document", 200)]
    [InlineData("GET", "navigate", "iframe", 403)]
    [InlineData("GET", "navigate", "frame", 403)]
    [InlineData("GET", "navigate", "embed", 403)]
    [InlineData("GET", "navigate", "object", 403)]
    [InlineData("GET", "no-cors", "script", 403)]
    [InlineData("GET", "no-cors", "image", 403)]
    [InlineData("GET", "no-cors", "document", 403)]
    [InlineData("GET", "cors", "empty", 403)]
    [InlineData("POST", "navigate", "document", 403)] // a form
    [InlineData("DELETE", "navigate", "document", 403)]
    public async Task A_link_on_another_site_opens_and_all_its_other_requests_are_refused(string method, string mode, string destination, int status)
    {
        await using TestNode node = await TestNode.StartAsync();
        string headers = $"Sec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: {mode}\r\nSec-Fetch-Dest: {destination}\r\n";
        foreach (string target in (string[])["/", "/cluster", "/docs", "/readyz"])
            Assert.Equal(status, (await node.AskAsync(method, target, headers)).Status);
        AssertProblem.Is(await node.AskAsync(method, "/cluster", $"Origin: null\r\n{headers}"), 403, "cross-origin");
    }

    /// <summary>
    /// An attacker can point the name of a page at this node. The page then has the same origin and can set most headers.
    /// </summary>
    [Theory]
    [InlineData("evil.test", 403)]
    [InlineData("evil.test:8000", 403)]
    [InlineData("localhost.evil.test", 403)]
    [InlineData("127.0.0.1.evil.test", 403)]
    [InlineData("10.0.0.1.evil.test:8000", 403)]
    [InlineData("localhost", 404)]
    [InlineData("LOCALHOST:1", 404)]
    [InlineData("a.localhost:8000", 404)]
    [InlineData("127.0.0.1:8000", 404)]
    [InlineData("127.9.9.9", 404)]
    [InlineData("[::1]:8000", 404)]
    [InlineData("10.0.0.1:8000", 404)] // no page has an address for a name that it could point elsewhere
    [InlineData("[fd00::7]:8000", 404)]
    [InlineData("node1.test:8001", 404)] // what others are told
    [InlineData("Node1.test:80", 404)]
    [InlineData("Good.Test:77", 404)] // --allowed-hosts
    public async Task Browser_may_name_only_hosts_that_are_surely_this_node(string host, int status)
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { AllowedHosts = ["good.test"] });
        using RawConnection connection = await node.ConnectAsync();
        string[] browsers =
        [
            BeyondLoopback + "Accept-Language: en\r\n",
            BeyondLoopback.Replace("Mozilla", "node", StringComparison.Ordinal) + "Accept-Language: *\r\n", // some browsers let a page set the User-Agent
            "Sec-Fetch-Site: same-origin\r\nSec-Fetch-Mode: cors\r\n",
            "Sec-Fetch-Site: none\r\nSec-Fetch-Mode: navigate\r\nSec-Fetch-Dest: document\r\n",
            $"Origin: http://{host}\r\n",
        ];
        foreach (string headers in browsers)
        {
            await connection.SendAsync($"GET /key/a HTTP/1.1\r\nHost: {host}\r\n{headers}\r\n");
            Assert.Equal((headers, status), (headers, (await connection.ReadAsync()).Status));
        }
    }

    /// <summary>In a container, requests arrive at the container's own address.</summary>
    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("172.17.0.2")]
    [InlineData("fd00::7")]
    public async Task Browsers_host_counts_at_every_address_of_the_node(string address)
    {
        var rule = new OriginRule(new ApiSettings { AdvertisedApi = "node1.test:8001" });
        var context = new DefaultHttpContext();
        context.Connection.LocalIpAddress = IPAddress.Parse(address);
        context.Request.Headers.Host = "evil.test:8000";
        Assert.Null(rule.Check(context));

        context.Request.Headers.AcceptLanguage = "en";
        context.Request.Headers.AcceptEncoding = "gzip, deflate";
        Task? refused = rule.Check(context);
        Assert.NotNull(refused);
        await refused;
        Assert.Equal(403, context.Response.StatusCode);
    }

    [Theory]
    [InlineData("")]
    [InlineData("User-Agent: curl/8.0\r\nAccept: */*\r\n")]
    [InlineData("User-Agent: Envoy/HC\r\n")]
    [InlineData("User-Agent: Mozilla/5.0 (Windows NT; en-US) PowerShell/7.4\r\nAccept-Encoding: gzip, deflate, br\r\n")]
    [InlineData(Node)]
    [InlineData(Deno)]
    public async Task Program_may_name_any_host(string headers)
    {
        await using TestNode node = await TestNode.StartAsync();
        using RawConnection connection = await node.ConnectAsync();
        foreach (string host in (string[])["gache.internal:8000", "gache_nodes", "localhost:8000", "gache.internal:8000", "10.0.0.1"])
        {
            await connection.SendAsync($"GET /key/a HTTP/1.1\r\nHost: {host}\r\n{headers}\r\n");
            Assert.Equal((host, 404), (host, (await connection.ReadAsync()).Status));
        }
    }

    [Fact]
    public async Task Page_of_an_allowed_origin_may_name_any_host()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { AllowedOrigins = ["http://app.test"] });
        using RawConnection connection = await node.ConnectAsync();
        await connection.SendAsync("GET /key/a HTTP/1.1\r\nHost: gache.internal:8000\r\nOrigin: http://app.test\r\n\r\n");
        Assert.Equal(404, (await connection.ReadAsync()).Status);
    }

    [Fact]
    public async Task The_absolute_forms_host_counts()
    {
        await using TestNode node = await TestNode.StartAsync();
        AssertProblem.Is(await node.AskAsync("GET", "http://evil.test/key/a", "Sec-Fetch-Site: same-origin\r\n"), 403, "cross-origin");
    }

    [Fact]
    public async Task An_origin_that_is_allowed_gets_cors_headers_and_its_preflight()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { AllowedOrigins = ["http://app.test:3000"] });

        RawAnswer set = await node.AskAsync("POST", "/key/a", "Origin: http://app.test:3000\r\nSec-Fetch-Site: cross-site\r\n", "v");
        Assert.Equal((200, "http://app.test:3000"), (set.Status, set["Access-Control-Allow-Origin"]));
        Assert.Equal("Origin", set["Vary"]);
        Assert.Contains("ETag", set["Access-Control-Expose-Headers"], StringComparison.Ordinal);

        RawAnswer preflight = await node.AskAsync("OPTIONS", "/key/a", "Origin: http://app.test:3000\r\nAccess-Control-Request-Method: PUT\r\n");
        Assert.Equal(204, preflight.Status);
        Assert.Contains("PUT", preflight["Access-Control-Allow-Methods"], StringComparison.Ordinal);
        string[] headers = preflight["Access-Control-Allow-Headers"]!.Split(", ");
        Assert.All(
            (string[])["Content-Type", "If-Match", "If-None-Match", "Idempotency-Key", "Last-Event-ID", "traceparent", "tracestate", "baggage", "*"],
            header => Assert.Contains(header, headers));

        AssertProblem.Is(await node.AskAsync("POST", "/key/a", "Origin: http://other.test\r\n", "v"), 403, "cross-origin");
        AssertProblem.Is(await node.AskAsync("OPTIONS", "/key/a", "Origin: http://other.test\r\nAccess-Control-Request-Method: PUT\r\n"), 403, "cross-origin");
    }

    [Fact]
    public async Task A_star_lets_every_origin_in()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { AllowedOrigins = ["*"] });
        Assert.Equal(200, (await node.AskAsync("POST", "/key/a", "Origin: http://any.test\r\n", "v")).Status);
        AssertProblem.Is(await node.AskAsync("POST", "/key/a", "Origin: http://\u00e4.test\r\n", "v"), 403, "cross-origin"); // no browser writes it like this
        using RawConnection connection = await node.ConnectAsync();
        await connection.SendAsync("GET /key/a HTTP/1.1\r\nHost: gache.internal\r\nSec-Fetch-Site: none\r\n\r\n");
        Assert.Equal(200, (await connection.ReadAsync()).Status);
    }
}
