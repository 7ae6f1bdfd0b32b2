using Gache.Cluster.Calls;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Server.Tests.Applications;
using Gache.Store.Commands;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>Concurrent changes of users and applications wait in line, and none outlives its caller's right (P13).</summary>
public sealed class ConcurrentChangeTests
{
    private readonly ConfiguredUsers shard = new(SecuredNode.With(("root", new() { Roles = Rights.Admin })), TimeProvider.System);
    private readonly TaskCompletionSource mayWrite = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int writes;

    [Fact]
    public async Task Changes_at_two_shards_all_succeed()
    {
        const int Count = 40;
        await using ApplicationCluster cluster = await ApplicationCluster.StartAsync();
        string[] passwords = await Task.WhenAll(Enumerable.Range(0, Count).Select(i => cluster.AddAsync($"app{i}")));
        List<(RespClient Client, string Line)> changes = [];
        for (int i = 0; i < Count; i++)
        {
            changes.Add((await cluster.LogInAsync(i % 2, passwords[i]), "CONFIG SET notify-keyspace-events Egx"));
            changes.Add((await cluster.LogInAsync(i % 2, "root"), $"ACL SETUSER user{i} on"));
        }

        string[] replies = await Task.WhenAll(changes.Select(static one => one.Client.AskLineAsync(one.Line)));

        Assert.All(replies, static reply => Assert.Equal("OK", reply));
        Assert.Equal(Count, (await changes[1].Client.AskLineAsync("ACL USERS")).Split("user").Length - 1);
        foreach ((RespClient client, _) in changes.Where(static one => one.Line.StartsWith("CONFIG", StringComparison.Ordinal)))
            Assert.Contains("gxE", await client.AskLineAsync("CONFIG GET notify-keyspace-events"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_waiting_changes_of_a_node_share_a_write_and_each_gets_its_own_answer()
    {
        await using AccessKeeper first = await StartAsync(), second = await StartAsync();
        var taken = new Declined(ProblemTable.BodyMalformed, "taken");
        Task<(ulong Revision, Declined? Why)>[] changes =
        [
            .. Enumerable.Range(0, 200).Select(i => (i % 2 == 0 ? first : second).ChangeAsync(document =>
                document.Users.ContainsKey($"u{i / 4}") ? (null, taken) : (document.With($"u{i / 4}", AccessUser.Nobody), null))),
        ];

        mayWrite.SetResult();

        (ulong Revision, Declined? Why)[] ends = await Task.WhenAll(changes);
        Assert.Equal((50, 150), (ends.Count(static end => end is ( > 0, null)), ends.Count(end => end.Why == taken)));
        Assert.Equal(51, AccessDocument.ReadUnsigned(shard.Read())!.Users.Count);
        Assert.InRange(writes, 1, 8);
    }

    [Fact]
    public async Task A_change_that_waits_behind_the_removal_of_its_caller_sees_that_its_permit_has_ended()
    {
        await using AccessKeeper keeper = await StartAsync();
        Grant root = keeper.Rules!.Find(SecuredNode.TokenOf("root"))!;
        Task[] earlier = [AddAsync(keeper, "ann", AccessUser.Nobody), AddAsync(keeper, "root", null)];
        Task<(ulong, Declined? Why)> late = keeper.ChangeAsync(
            document => root.HasEnded ? (null, EndedRights.OfLogin) : (document.With("back", AccessUser.Nobody), null), root);

        mayWrite.SetResult();

        await Task.WhenAll(earlier);
        Assert.Equal(EndedRights.OfLogin, (await late).Why);
    }

    [Fact]
    public async Task A_change_that_is_too_large_costs_no_other()
    {
        await using AccessKeeper keeper = await StartAsync();
        var large = new AccessUser { Read = [[.. Enumerable.Repeat((byte)'k', AccessDocument.MaxBytes)]] };
        Task<(ulong, Declined? Why)>[] changes =
            [.. Enumerable.Range(0, 6).Select(i => AddAsync(keeper, $"u{i}", i == 3 ? large : AccessUser.Nobody))];

        mayWrite.SetResult();

        Problem?[] problems = [.. (await Task.WhenAll(changes)).Select(static end => end.Why?.Problem)];
        Assert.Equal([null, null, null, ProblemTable.ValueTooLarge, null, null], problems);
    }

    [Fact]
    public Task Turns_come_in_order_and_that_of_a_dead_node_ends_by_itself() => Task.Run(async () =>
    {
        var time = new Cluster.Tests.Calls.ManualTime();
        var leader = new MemoryShard { Status = MemoryShard.Leading() with { FeatureLevel = FeatureGates.ChangeTurns } };
        var router = new Router(time, static next => next(), TimeSpan.FromSeconds(6));
        router.Attach(null, new NoOthers(), () => leader.Status);
        var turns = new ChangeTurns(router, new AllNodes(router, "own:8001"), new AccessKey(router, () => leader));
        (Task<Action?> first, Task<Action?> second, Task<Action?> third) = (turns.TakeAsync(), turns.TakeAsync(), turns.TakeAsync());
        Action end = (await first)!;
        Assert.False(second.IsCompleted);

        end();
        end();
        Assert.NotNull(await second);
        Assert.False(third.IsCompleted);

        time.Advance(TimeSpan.FromSeconds(1));
        Assert.NotNull(await third);
    }, TestContext.Current.CancellationToken);

    private static Task<(ulong, Declined? Why)> AddAsync(AccessKeeper keeper, string name, AccessUser? user) =>
        keeper.ChangeAsync(document => (document.With(name, user), null));

    private async Task<AccessKeeper> StartAsync()
    {
        var keeper = new AccessKeeper(null, TimeProvider.System, NullLogger.Instance) { HasPassword = true };
        keeper.Start(AskAsync, null);
        await keeper.FirstRules;
        return keeper;
    }

    private async Task<ForwardedAnswer?> AskAsync(ForwardedRequest request, CancellationToken late)
    {
        if (request.Method == "PUT")
        {
            Interlocked.Increment(ref writes);
            await mayWrite.Task;
        }

        return await shard.AskAsync(request, late);
    }

    private sealed class NoOthers : ICalls
    {
        public void Call(
            string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done) =>
            Assert.Fail("this node leads");
    }
}
