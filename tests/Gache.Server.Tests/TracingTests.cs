using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Server.Hosting.Clients;
using Gache.Server.Http.Routing;
using Gache.Server.Tracing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>
/// Checks that spans go to the configured collector. They cover requests that the client traces, over every hop, and contain no key.
/// </summary>
[Collection(nameof(AloneInTheProcess))]
public sealed class TracingTests
{
    private const string Trace = "0af7651916cd43dd8448eb211c80319c";
    private const string Other = "1bf7651916cd43dd8448eb211c80319c";

    [Fact]
    public async Task Only_requests_that_the_client_traces_are_sent_to_the_collector()
    {
        await using Collector collector = await Collector.StartAsync();
        await using (TestNode node = await TestNode.StartAsync(settings => settings with { OtlpEndpoint = collector.Address }))
        {
            await node.AskAsync("POST", "/key/secret", body: "value");
            await node.AskAsync("GET", "/key/secret", $"traceparent: 00-{Other}-b7ad6b7169203331-00\r\n");
            Assert.Equal(200, (await node.AskAsync("GET", "/key/secret", $"traceparent: 00-{Trace}-b7ad6b7169203331-01\r\n")).Status);
            Assert.Equal(200, (await node.AskAsync("GET", "/key/secret", "traceparent: nonsense\r\n")).Status);
            Assert.Equal(404, (await node.AskAsync("GET", "/secret", $"traceparent: 00-{Trace}-b7ad6b7169203331-01\r\n")).Status);
        }

        Assert.Equal(["/v1/traces"], collector.Paths.Distinct());
        Assert.Equal((2, 0), (collector.CountOf(Convert.FromHexString(Trace)), collector.CountOf(Convert.FromHexString(Other))));
        Assert.Equal((1, 1), (collector.CountOf("GET /key/{key}"u8), collector.CountOf("GET other"u8)));
        Assert.Equal(0, collector.CountOf("secret"u8));
        Assert.Equal(1, collector.CountOf("node1.test:8001"u8));
    }

    [Fact]
    public async Task A_trace_continues_at_the_owner_of_a_forwarded_request()
    {
        await using Collector collector = await Collector.StartAsync();
        await using (TestNode owner = await TestNode.StartAsync(settings => settings with { OtlpEndpoint = collector.Address }))
        {
            var handler = new ForwardHandler(owner.Host.Answer, new ByteBudget(MemoryBudgets.AnswersToNodes.MaxBytes));
            var forward = new ForwardClient(
                TestNode.RouterOf(new Hop(handler)),
                new ApiSettings { AdvertisedApi = "asked:8001" }, new SlowClients(TimeProvider.System));
            var context = new DefaultHttpContext();
            IHttpRequestFeature request = context.Features.Get<IHttpRequestFeature>()!;
            (request.Method, request.RawTarget) = ("GET", "/key/a");
            context.Request.Headers.TraceParent = $"00-{Trace}-b7ad6b7169203331-01";
            await RequestTracing.Around(asked => forward.SendAsync(asked, TestNode.Free, new ClusterPeer(new NodeId(2), "owner:8001", "owner:9001"), null))(context);
            Assert.Equal(404, context.Response.StatusCode);
        }

        Assert.Equal(3, collector.CountOf(Convert.FromHexString(Trace))); // at the first node, for the hop, and at the owner
        Assert.Equal(2, collector.CountOf("GET /key/{key}"u8));
        Assert.Equal(1, collector.CountOf("owner:8001"u8));
    }

    [Fact]
    public async Task Without_a_collector_the_trace_of_the_client_is_still_forwarded()
    {
        ForwardedRequest? passed = null;
        var forward = new ForwardClient(
            TestNode.RouterOf(new Hop(new Taking(request => passed = request))),
            new ApiSettings { AdvertisedApi = "asked:8001" }, new SlowClients(TimeProvider.System));
        var context = new DefaultHttpContext();
        IHttpRequestFeature request = context.Features.Get<IHttpRequestFeature>()!;
        (request.Method, request.RawTarget) = ("GET", "/key/a");
        context.Request.Headers.TraceParent = $"00-{Trace}-b7ad6b7169203331-01";
        context.Request.Headers.TraceState = "vendor=1";
        await forward.SendAsync(context, TestNode.Free, new ClusterPeer(new NodeId(2), "owner:8001", "owner:9001"), null);
        Assert.Contains(new KeyValuePair<string, string>("traceparent", $"00-{Trace}-b7ad6b7169203331-01"), passed!.Headers);
        Assert.Contains(new KeyValuePair<string, string>("tracestate", "vendor=1"), passed.Headers);
    }

    private sealed class Hop(ICallHandler owner) : ICalls
    {
        public void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done) =>
            owner.Handle(new Caller(new NodeId(1), new ClusterId(1), 1), kind, body, answer => done(new CallResult(CallOutcome.Answered, answer, "")), CancellationToken.None);
    }

    private sealed class Taking(Action<ForwardedRequest> take) : ICallHandler
    {
        public void Handle(
            Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
        {
            take(ForwardedRequest.Parse(body)!);
            answer(default);
        }
    }
}
