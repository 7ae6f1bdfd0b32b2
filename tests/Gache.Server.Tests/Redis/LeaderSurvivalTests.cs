using Gache.Cluster.Calls;
using Gache.EndToEnd.Harness;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>A long request goes to a third leader only if it has not ended the first two.</summary>
public sealed class LeaderSurvivalTests
{
    public enum Fate
    {
        Deposed,
        Dead,
        Restarted,
        StoreBlocked,
        EarlierVersion,
    }

    [Theory]
    [InlineData(true, Fate.Dead)]
    [InlineData(true, Fate.Deposed, Fate.Deposed, Fate.Deposed)]
    [InlineData(true, Fate.Dead, Fate.Deposed)]
    [InlineData(false, Fate.Dead, Fate.Deposed, Fate.Dead)]
    [InlineData(false, Fate.Restarted, Fate.Restarted)]
    [InlineData(false, Fate.StoreBlocked, Fate.EarlierVersion)]
    public async Task Only_leaders_that_have_not_survived_count(bool isExecuted, params Fate[] fates)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(
            Way.Follower, static settings => settings with { LeaderTimeout = TimeSpan.FromMinutes(1) });
        using var blocked = new MemoryShard { Status = MemoryShard.Leading() with { MayServe = false } };
        node.Node.Host.Parts.Router.Attach(null, new Leaders(node, blocked, fates), () => node.Node.Shard.Status);
        using RespClient client = await node.ConnectAsync();

        string reply = await client.AskAsync(["EXISTS", .. Enumerable.Repeat("k", 70_000)]);

        Assert.Equal(isExecuted ? ":0" : $"-{RedisErrors.EndedLeader.Text}", reply);
    }

    /// <summary>Each of the first leaders meets its fate when it gets a long request. The next one has another address.</summary>
    private sealed class Leaders(RedisNode node, MemoryShard blocked, Fate[] fates) : ICalls
    {
        private readonly List<string> lost = [];

        public void Call(
            string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
        {
            if (body.Span is [(byte)NodeQuestion.AwaitStore] && kind == CallKind.Question)
            {
                Reply(fates[lost.IndexOf(address)], body, done);
            }
            else if (kind == CallKind.LongCommands && lost.Count < fates.Length)
            {
                lost.Add(address);
                MemoryShard own = node.Node.Shard;
                own.Status = own.Status with { Members = [own.Status.Members[0] with { RaftAddress = $"leader{lost.Count}:7001" }] };
                done(new CallResult(CallOutcome.Unknown, default, "the shard has a new leader"));
            }
            else
            {
                node.Leader!.Call(address, expectedReceiver, kind, body, timeout, done);
            }
        }

        private void Reply(Fate fate, ReadOnlyMemory<byte> body, Action<CallResult> done)
        {
            var clock = new HandClock();
            var router = new Router(clock, Router.ToThreadPool, TimeSpan.FromMinutes(1));
            var questions = new AllNodes(router, "leader:8001");
            if (fate != Fate.EarlierVersion)
                _ = new LeaderSurvival(router, questions, () => fate == Fate.StoreBlocked ? blocked : node.Shards[0], static () => default);

            if (fate != Fate.Restarted) clock.Pass(TimeSpan.FromHours(1));
            if (fate == Fate.Dead) done(new CallResult(CallOutcome.NotSent, default, "connection refused"));
            else questions.Handle(default, CallKind.Question, body, reply => done(new(CallOutcome.Answered, reply, "")), default);
        }
    }
}
