using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Commands.Blocked;
using Gache.Redis;
using Gache.Replication.Waiting;
using Gache.Store.Effects;
using Gache.Store.Slots;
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

    [Fact]
    public void A_queued_wait_outlasts_the_buffer_of_its_connection()
    {
        byte[] buffer = [.. "BLPOPk0"u8];
        var command = new Invocation(CommandTable.Find("BLPOP"u8)!, new RespArgs(buffer, [new(0, 5), new(5, 1), new(6, 1)], 0, 3));
        CommandWait wait = CommandWait.Of(new CommandCall([command]) { Options = default }, parts: null!, isQueued: true)!;
        Array.Clear(buffer);
        Assert.Equal("k"u8, wait.KeyAt(0).Key.Span);
    }

    [Fact]
    public async Task A_removal_goes_on_if_blocked_clients_never_take_their_item()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using var piped = new PipedServer(node);
        await using PipedClient client = piped.Connect();
        await client.SendAsync(RespClient.Encode("SET", "k", "v"));
        Assert.Equal("+OK", await client.ReadLineAsync());
        ItemWaits waits = client.Connection.Session.Host.Shard!.ItemWaits!;
        Task<ItemWaitEnd> waiting = waits.WaitAsync(Grant.Forwarded, new NeverWoken(), TestContext.Current.CancellationToken);
        await UntilAsync(() => waits.AreIn(Slot.Of("k"u8)));

        long began = TimeProvider.System.GetTimestamp();
        await client.SendAsync(RespClient.Encode("DEL", "k"));

        Assert.Equal((":1", false), (await client.ReadLineAsync(), waiting.IsCompleted));
        Assert.True(TimeProvider.System.GetElapsedTime(began) > BlockedCalls.Pause / 2);
    }

    /// <summary>Each rehearsal finds the key due to this wait, as if dead clients were woken for it without end.</summary>
    private sealed class NeverWoken() : ItemWait(arrival: 1, keyCount: 1, bytes: 0)
    {
        public override AwaitedKey KeyAt(int index) => new("k"u8.ToArray(), default);

        public override long Available(AppliedKeys applied, int index) => applied is Rehearsal && applied.Find(KeyAt(0).Key).Exists ? 1 : 0;
    }
}
