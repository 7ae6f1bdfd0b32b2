using Gache.Cluster.Calls;
using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The time that a long request has run does not count as a wait for the next leader.</summary>
public sealed class LongRequestFailoverTests
{
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(5);

    [Fact]
    public async Task A_long_request_outlasts_an_election_also_with_a_long_request_timeout()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(
            Way.Follower, static settings => settings with { LeaderTimeout = LeaderTimeout, RedisTimeout = TimeSpan.FromMinutes(5) });
        node.Node.Host.Parts.Router.Attach(null, new DyingLeader(node), () => node.Node.Shard.Status);
        using RespClient client = await node.ConnectAsync();

        Assert.Equal(":0", await client.AskAsync(["EXISTS", .. Enumerable.Repeat("k", 70_000)]));
    }

    /// <summary>Dies when it has run a long request for the whole wait. The next three tries fall into the election.</summary>
    private sealed class DyingLeader(RedisNode node) : ICalls
    {
        private int tries;

        public void Call(
            string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
        {
            if (kind != CallKind.LongCommands || ++tries > 4) node.Leader!.Call(address, expectedReceiver, kind, body, timeout, done);
            else if (tries == 1) _ = DieLateAsync(done);
            else done(new CallResult(CallOutcome.NotSent, default, "connection refused"));
        }

        private static async Task DieLateAsync(Action<CallResult> done)
        {
            await Task.Delay(LeaderTimeout); // the run itself: it must use up the wait for a leader
            done(new CallResult(CallOutcome.Unknown, default, "the peer closed the connection"));
        }
    }
}
