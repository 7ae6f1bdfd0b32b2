using Gache.Cluster.Calls;
using Gache.Commands;
using Gache.Commands.Tests;
using Gache.Node.Batches;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The cause of a refusal travels between nodes as a code, and as a text to and from version 0.8.0.</summary>
public sealed class LimitCauseTests
{
    [Theory]
    [InlineData(CallKind.Commands, LimitCause.QueueFull)]
    [InlineData(CallKind.Commands, LimitCause.AwaitsEviction)]
    [InlineData(CallKind.Commands, LimitCause.Other)]
    [InlineData(CallKind.Operations, LimitCause.QueueFull)]
    public async Task The_cause_arrives_whatever_the_text_says(CallKind kind, LimitCause cause)
    {
        (_, ShardResult end) = await AskAsync(kind, cause, default);

        Assert.Equal(new Refusal(RefusalCode.Overloaded, "reworded") { Cause = cause }, end.Answer.Refusal);
        Assert.Equal((cause == LimitCause.QueueFull, cause == LimitCause.Other), (end.FoundQueueFull, end.FoundNoMemory));
    }

    [Theory]
    [InlineData(CallKind.Commands, LimitCause.QueueFull, "too many requests are waiting at this node. Send fewer at a time")]
    [InlineData(CallKind.Commands, LimitCause.AwaitsEviction, "the application writes faster than its keys are evicted")]
    [InlineData(CallKind.Commands, LimitCause.Other, "reworded")]
    [InlineData(CallKind.Commands, LimitCause.Backlog,
        "keys in --overflow cannot grow, because other keys need the rest of the memory. Let the workers catch up, or raise --max-memory")]
    [InlineData(CallKind.Commands, LimitCause.Indexes,
        "the write would take the search indexes beyond their memory limit. Other keys, searches and deletes still work. "
        + "Delete keys, drop an index, or add memory")]
    [InlineData(CallKind.Operations, LimitCause.QueueFull, "too many requests are waiting at this node. Send fewer at a time")]
    public async Task The_previous_release_gets_and_sends_the_plain_code_and_its_text(CallKind kind, LimitCause cause, string text)
    {
        (byte[] answer, ShardResult end) = await AskAsync(kind, cause, new Caller { ReadsCausesAsText = true });

        var expected = new ByteWriter();
        expected.WriteBytes([(byte)ShardResultKind.Refused, (byte)RefusalCode.Overloaded]);
        expected.WriteText(text);
        Assert.Contains(Convert.ToHexString(expected.Written), Convert.ToHexString(answer), StringComparison.Ordinal);
        Assert.Equal(cause, end.Answer.Refusal!.Cause);
    }

    [Fact]
    public void Every_code_and_every_cause_fit_into_one_byte()
    {
        var sent = new Refusal(Enum.GetValues<RefusalCode>().Max(), "text") { Cause = Enum.GetValues<LimitCause>().Max() };
        var writer = new ByteWriter();
        RefusalWire.Write(writer, sent);
        var reader = new ByteReader(writer.Written);
        Assert.Equal(sent, RefusalWire.Read(ref reader));
    }

    [Fact]
    public void A_Redis_client_is_told_which_limit_below_maxmemory_it_has_reached()
    {
        Assert.EndsWith("'maxmemory'. reworded", ErrorOf(Refusal.OfLimit(Store.Effects.CommandEnd.NoQuota)!), StringComparison.Ordinal);
        Assert.EndsWith("'maxmemory'. reworded", ErrorOf(Refusal.IndexesFull), StringComparison.Ordinal);
        Assert.EndsWith("'maxmemory'.", ErrorOf(new Refusal(RefusalCode.MemoryFull, "")), StringComparison.Ordinal);

        static string ErrorOf(Refusal refusal) => RedisErrors.Of(Declined.Of(refusal with { Detail = "reworded" })).Text;
    }

    /// <summary>Reads a key at an overloaded leader. Returns the bytes of its answer, and what this version reads from them.</summary>
    private static async Task<(byte[] Answer, ShardResult End)> AskAsync(CallKind kind, LimitCause cause, Caller from)
    {
        using var leader = new MemoryShard { Refusal = new Refusal(RefusalCode.Overloaded, "reworded") { Cause = cause } };
        var budget = new ByteBudget(1 << 20);
        var get = new Invocation(CommandTable.Find("GET"u8)!, RandomLines.ArgsOf("GET", "k"));
        CommandCall[] calls = [new([get]) { Options = new(IsVersion3: false, 1_000, 1_000) }];
        bool isCommand = kind == CallKind.Commands;
        ICallHandler handler = isCommand
            ? new RequestHandler(() => leader, TestNode.LoneRouter, budget, new CommandParts(budget, NullLogger.Instance))
            : TestNode.HandlerOf(leader);
        ReadOnlyMemory<byte> body = isCommand
            ? RequestWire.Encode(new ForwardedCalls(calls, Term: 0, Receipt: null))
            : ManyWire.Encode([new ShardOperation(TestNode.Free, null, "k"u8.ToArray())]);
        var answered = new TaskCompletionSource<byte[]>();
        handler.Handle(from, kind, body, bytes => answered.SetResult(bytes.ToArray()), TestContext.Current.CancellationToken);
        byte[] answer = await answered.Task.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        return (answer, (isCommand ? RequestWire.ReadEnds(answer, calls) : ManyWire.ReadEnds(answer, 1))![0]);
    }
}
