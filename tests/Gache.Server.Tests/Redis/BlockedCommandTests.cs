using Gache.EndToEnd.Harness;
using Gache.Node.Commands.Blocked;
using Gache.Node.Sessions;
using Gache.Replication.Waiting;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Redis;

/// <summary>A blocking command between its tries.</summary>
public sealed class BlockedCommandTests
{
    [Theory]
    [InlineData(new byte[0], ItemWaitEnd.NotWoken)]
    [InlineData(new byte[] { 1 }, ItemWaitEnd.Woken)]
    [InlineData(new byte[] { 2 }, ItemWaitEnd.Woken)] // a released leader says so if other commands still wait
    [InlineData(new byte[] { 3 }, ItemWaitEnd.WokenInAnyOrder)]
    public void A_follower_reads_the_answer_of_any_leader(byte[] answer, ItemWaitEnd end) =>
        Assert.Equal(end, WaitHandler.ReadAnswer(answer));

    [Fact]
    public async Task A_client_that_was_unblocked_takes_no_item_that_comes_right_afterwards()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using var piped = new PipedServer(node);
        await using PipedClient worker = piped.Connect(), producer = piped.Connect();
        await worker.SendAsync(RespClient.Encode("BLPOP", "jobs", "0"));
        RedisSession session = worker.Connection.Session;
        await UntilAsync(() => session.Blocked?.Command?.State == BlockedState.Waiting);

        Assert.True(session.Blocked!.TryUnblock(withError: false));
        await producer.SendAsync(RespClient.Encode("RPUSH", "jobs", "a"));

        Assert.Equal(["*-1", ":1"], [await worker.ReadLineAsync(), await producer.ReadLineAsync()]);
    }
}
