using System.Text;
using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Node.Commands;
using Gache.Node.Commands.Blocked;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Reads;
using Gache.Store.Effects;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Checks the bounds that hide a failover: on the replies in a receipt (P14), and on the tries of blocked clients.</summary>
public sealed class FailoverBoundsTests
{
    [Theory]
    [InlineData("GET large | EXPIRE large 9", 1)]
    [InlineData("GET half | GET half | INCR n", 2)]
    [InlineData("INCR n | GET large | GET n | INCR n", 3)]
    [InlineData("GETEX large | INCR n", 1)]
    [InlineData("GET half | INCR n | GETDEL large | INCR n", 4)]
    public async Task A_forwarded_write_is_deferred_if_its_receipt_would_lack_an_earlier_reply(string pipeline, int executed)
    {
        using var shard = new MemoryShard();
        await shard.WriteAsync(TestNode.Free, Store.Commands.Command.EncodeSet("large"u8, new byte[100_000]));
        await shard.WriteAsync(TestNode.Free, Store.Commands.Command.EncodeSet("half"u8, new byte[50_000]));
        var budget = new ByteBudget(64 << 20);
        using var share = new BudgetShare(budget);
        CommandCall[] calls = [.. pipeline.Split(" | ").Select(CallOf)];
        var request = new ShardRequest(calls, share, ReadLevel.Linearizable, term: 0, isLong: false, CancellationToken.None)
        {
            Receipt = new ReceiptId(1, 1), Parts = new CommandParts(budget, NullLogger.Instance),
        };
        await request.RunAsync(shard, TestNode.Free);
        Assert.Equal(
            calls.Select((_, i) => i < executed ? ShardResultKind.Replied : ShardResultKind.Deferred),
            request.End().Select(static end => end.Kind));
    }

    [Fact]
    public async Task Blocking_commands_leave_other_clients_places_for_their_calls_to_a_silent_leader()
    {
        const int Workers = BlockedCalls.MaxTriesOfShard + 40;
        using var leader = new MemoryShard();
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(5) });
        LeaderCalls calls = LeaderCalls.Follow(node, leader, answered: 0);
        RespClient[] workers = await Task.WhenAll(Enumerable.Range(0, Workers).Select(_ => RespClient.OpenAsync(node.EndPoint)));
        try
        {
            // The keys are so long that no two tries share a call.
            string[] keys = [.. "abcdef".Select(static letter => new string(letter, 1_000))];

            // A command that finds no place in time counts as blocked. One whose first try is under way does not.
            foreach (RespClient worker in workers) await worker.SendAsync(RespClient.Encode(["BLPOP", .. keys, "0"]));
            using RespClient other = await RespClient.OpenAsync(node.EndPoint);
            await Polling.UntilAsync(() => calls.Count >= BlockedCalls.MaxTriesOfShard);
            await Polling.UntilAsync(async () => calls.Count >= Workers
                || (await other.AskLineAsync("INFO clients")).Contains("blocked_clients:40\r", StringComparison.Ordinal));
            Assert.Equal(BlockedCalls.MaxTriesOfShard, calls.Count);
        }
        finally
        {
            foreach (RespClient worker in workers) worker.Dispose();
        }
    }

    private static CommandCall CallOf(string line)
    {
        RespArgs args = RespArgs.Of([.. line.Split(' ').Select(static word => (ReadOnlyMemory<byte>)Encoding.ASCII.GetBytes(word))]);
        return new([new Invocation(CommandTable.Find(args.Span(0))!, args)]) { Options = new(IsVersion3: false, 1 << 20, 1 << 20) };
    }
}
