using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Node.Commands;
using Gache.Node.Commands.Blocked;
using Gache.Replication.Waiting;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>A blocking command that queues without a first try must get the same reply as any other.</summary>
public sealed class SkippedTryTests
{
    [Theory]
    [InlineData("RPUSH jobs a", "BLPOP jobs 0", "*2\r\n$4\r\njobs\r\n$1\r\na\r\n")]
    [InlineData("RPUSH jobs a", "BLPOP none jobs 0.001", "*2\r\n$4\r\njobs\r\n$1\r\na\r\n")]
    [InlineData("DEL jobs", "BLPOP jobs 0.001", "*-1\r\n")]
    [InlineData("SET jobs text", "BLPOP jobs 0", "-WRONGTYPE ")]
    [InlineData("DEL jobs", "XREADGROUP GROUP g w BLOCK 0 STREAMS jobs >", "-NOGROUP ")]
    public async Task It_waits_first_without_counting_as_blocked_and_gets_the_usual_reply(string before, string line, string reply)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskLineAsync(before);
        List<string> events = [];
        Assert.StartsWith(reply, await RunAsync(node, line, events, CancellationToken.None), StringComparison.Ordinal);
        Assert.Equal(["wait", "try"], events.Take(2));
    }

    [Fact]
    public async Task It_takes_no_item_while_its_node_stops()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskLineAsync("RPUSH jobs a");
        Assert.Equal("*-1\r\n", await RunAsync(node, "BLPOP jobs 0", [], stopping: new CancellationToken(canceled: true)));
        Assert.Equal(":1", await client.AskLineAsync("LLEN jobs"));
    }

    /// <summary>A try with an arrival would pass the line. The leader gives the job of an older worker to no other first try.</summary>
    [Fact]
    public async Task It_makes_an_ordinary_first_try_if_it_is_not_woken()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskLineAsync("SET jobs text");
        using var piped = new PipedServer(node);
        CommandOperation pop = OperationOf("BLPOP jobs 0");
        await piped.Server.Runner.Blocking.RunAsync(
            node.Served, pop, 0, static () => { }, CancellationToken.None, CancellationToken.None, queuesFirst: true);
        Assert.Equal(("WRONGTYPE", 0), (pop.Error!.Code.ToString(), pop.Call!.Options.Arrival));
    }

    [Theory]
    [InlineData(new byte[0], ItemWaitEnd.NotWoken)]
    [InlineData(new byte[] { 1 }, ItemWaitEnd.Woken)] // the only other answer of a released leader
    [InlineData(new byte[] { 2 }, ItemWaitEnd.WokenAheadOfOthers)]
    [InlineData(new byte[] { 3, 0 }, ItemWaitEnd.Woken)]
    public void A_follower_reads_the_answer_of_any_leader(byte[] answer, ItemWaitEnd end) =>
        Assert.Equal(end, WaitHandler.ReadAnswer(answer));

    private static CommandOperation OperationOf(string line)
    {
        RespArgs args = Replies.ToArgs(RespClient.Encode(line.Split(' ')));
        var command = new Invocation(CommandTable.Find(args.Span(0))!, args);
        return new CommandOperation().Begin(TestNode.Free, command, new CallOptions(false, 1_000, 1_000));
    }

    private static async Task<string> RunAsync(TestNode node, string line, List<string> events, CancellationToken stopping)
    {
        using var piped = new PipedServer(node);
        CommandOperation operation = OperationOf(line);
        long timeout = operation.Command.Row.Blocking!.TimeoutOf(operation.Command.Args)!.Value;
        await piped.Server.Runner.Blocking.RunAsync(
            node.Served, operation, timeout, () => events.Add("blocked"), stopping, CancellationToken.None,
            setTrying: isTrying => events.Add(isTrying ? "try" : "wait"), queuesFirst: true);
        return System.Text.Encoding.UTF8.GetString(operation.Result.Value.Span);
    }
}
