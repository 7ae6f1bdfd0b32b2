using System.Net;
using System.Net.Sockets;
using Gache.Cluster.Calls;
using Gache.Cluster.Calls.Wire;
using Gache.Primitives;
using Xunit;

namespace Gache.Cluster.Tests.Calls;

/// <summary>Long requests are limited by the receiver's memory (P10), and never reach a released version.</summary>
public sealed class LongCallTests
{
    [Fact]
    public async Task A_released_version_gets_nothing_but_the_preamble()
    {
        CancellationToken ended = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using CallClient client = Calling.Client();
        Task<CallResult> call = client.CallAsync(listener.LocalEndpoint.ToString()!, CallKind.LongCommands, new byte[1]);
        using Socket released = await listener.AcceptSocketAsync(ended);
        var answer = new CallPreambleAnswer(new ClusterIdentity(new NodeId(1), Port.Cluster, 1), null) { Version = 1 };
        await released.SendAsync(answer.Encode(), ended);

        Assert.True((await call).IsOfUnknownKind);
        Assert.Equal(0, client.Counters.Sent(CallKind.LongCommands));
    }

    [Fact]
    public async Task A_request_that_can_never_fit_is_told_the_limit()
    {
        const int Most = 3 << 20;
        await using var port = new Port(1, memoryBytes: 8 << 20);
        await using CallClient client = Calling.Client();
        CallResult refused = await client.CallAsync(port.Address, CallKind.LongCommands, new byte[Most + 1]);
        Assert.True((refused with { Detail = "reworded" }).IsTooLarge);
        Assert.False((refused with { Detail = "this node does not know calls of kind 1" }).IsOfUnknownKind);
        Assert.EndsWith($" {Most} bytes", refused.Detail, StringComparison.Ordinal);
        Calling.Until(() => port.Server.HeldBytes == 0, "the refusal is sent");
        Assert.Equal(CallOutcome.Answered, (await client.CallAsync(port.Address, CallKind.LongCommands, new byte[Most])).Outcome);
    }

    [Fact]
    public async Task A_released_caller_gets_a_refusal_in_the_words_that_it_compares()
    {
        await using var port = new Port(1, memoryBytes: 8 << 20);
        using var released = new RawDialler(port.Address);
        released.Introduce(Calling.Me, version: CallPreamble.VersionWithLongCommands);
        released.Send(Frames.Request(1, new byte[(3 << 20) + 1]));
        Assert.Equal("its memory allows calls of at most 3145728 bytes"u8.ToArray(), released.ReceiveFrame().Body);
    }

    [Fact]
    public async Task A_very_large_request_can_be_given_up()
    {
        await using var port = new Port(1) { Behaviour = (_, _, _, _) => { } };
        await using CallClient client = Calling.Client();
        using var givenUp = new CancellationTokenSource();
        byte[] body = new byte[CallLimits.MaxServedBytes];
        client.Call(port.Address, port.Id, CallKind.LongCommands, body, CallLimits.MaxTimeout, _ => { }, givenUp.Token);
        Calling.Until(() => !port.Arrived.IsEmpty, "it has arrived");
        await givenUp.CancelAsync();
        Calling.Until(() => port.Abandoned.Single().IsCancellationRequested && port.Server.HeldBytes == 0, "the receiver knows");
    }
}
