using System.Net;
using System.Text.RegularExpressions;
using Xunit;

namespace Gache.Server.Tests.Routing;

/// <summary>P11: a node stops while requests that it has forwarded wait for their conditions.</summary>
public sealed class StoppingForwarderTests
{
    [Theory]
    [InlineData("follower")]
    [InlineData("other shard")]
    public async Task The_clients_get_503_and_the_write_is_never_applied(string role)
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        await using var nodes = new ServerGroup();
        ProcessTests.Run leader = role == "follower"
            ? nodes.StartWithoutClusterPort(0, "--raft-addr", nodes.Raft(0))
            : nodes.Start(0, "--cluster-slot", "0-8191");
        await leader.IsReadyAsync();
        ProcessTests.Run forwarder = role == "follower"
            ? nodes.StartWithoutClusterPort(1, "--raft-addr", nodes.Raft(1), "--raft-join", nodes.Api(0), "--routing", "proxy")
            : nodes.Start(1, "--cluster-slot", "8192-16383", "--routing", "proxy");
        await forwarder.IsReadyAsync();
        await Polling.UntilAsync(async () => (await AskAsync(forwarder, HttpMethod.Post, "")).Status < HttpStatusCode.MultipleChoices);

        Task<(HttpStatusCode Status, string Text)> write = AskAsync(forwarder, HttpMethod.Put, "?wait=1m");
        Task<(HttpStatusCode Status, string Text)> read = AskAsync(forwarder, HttpMethod.Get, "?wait=1m");
        await Polling.UntilAsync(async () => await WaitingAtAsync(leader) + await WaitingAtAsync(forwarder) == 2);
        Assert.Equal(0, await forwarder.StopAsync());

        foreach ((HttpStatusCode status, string text) in await Task.WhenAll(write, read))
        {
            Assert.Equal(HttpStatusCode.ServiceUnavailable, status);
            Assert.Contains("not-applied", text, StringComparison.Ordinal);
        }

        await Polling.UntilAsync(async () => await WaitingAtAsync(leader) == 0);

        async Task<(HttpStatusCode Status, string Text)> AskAsync(ProcessTests.Run node, HttpMethod method, string query)
        {
            using var request = new HttpRequestMessage(method, $"/key/b{query}");
            if (query.Length > 0) request.Headers.Add("If-None-Match", "*");
            if (method != HttpMethod.Get) request.Content = new StringContent("v");
            using HttpResponseMessage answer = await node.Client.SendAsync(request, cancel);
            return (answer.StatusCode, await answer.Content.ReadAsStringAsync(cancel));
        }

        async Task<int> WaitingAtAsync(ProcessTests.Run node)
        {
            Match line = Regex.Match(await node.Client.GetStringAsync("/metrics", cancel), @"\ngache_server_requests_waiting\S* (\d)");
            return line.Success ? line.Groups[1].Value[0] - '0' : 0;
        }
    }
}
