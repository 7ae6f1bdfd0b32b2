using System.Net;
using System.Net.Sockets;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.Api;
using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Cli.Tests.Operate;

/// <summary>Checks which address of <c>--at</c> a tool uses after machines were replaced.</summary>
public sealed class AddressListTests
{
    [Fact]
    public async Task A_ready_node_wins_over_addresses_that_are_silent_closed_or_cut_off()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using CannedNode cutOff = new(), ready = new();
        cutOff.Answers("GET /readyz", 503, "no leader").Answers("GET /livez", 200, "ok");
        ready.Answers("GET /readyz", 200, "ready");
        string closed = $"127.0.0.1:{Ports.Free()}";

        using ClusterClient best = await OpenAsync($"{silent.LocalEndpoint}", closed, cutOff.At, ready.At);
        using ClusterClient answering = await OpenAsync(cutOff.At, closed);
        Assert.Equal((ready.At, cutOff.At), (best.At, answering.At));

        static Task<ClusterClient> OpenAsync(params string[] addresses) => ClusterClient.OpenAsync(new ClusterTarget(addresses, null));
    }
}
