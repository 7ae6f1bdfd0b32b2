using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Commands;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Reads;
using Gache.Server.Tests.Access;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Xunit;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: a command that reaches the leader after the removal of its application leaves no key.</summary>
public sealed class RemovalTests
{
    private static readonly Operator Caller = new(Grant.Administrator, Grant.Administrator.Present, "test");

    [Theory]
    [InlineData("plain")]
    [InlineData("rehearsed")]
    [InlineData("long")]
    public async Task The_leader_refuses_an_id_from_the_beginning_of_its_removal_on(string way)
    {
        await using TestNode node = await StartAsync(FeatureLevels.Latest);
        Assert.True(await TryWriteAsync(node, way, application: 2));

        await node.Host.Parts.Access!.ChangeAsync(
            static document => (document.With(document.FindApplication("blog")! with { IsRemoved = true }), null));
        await Polling.UntilAsync(() => node.Host.Parts.Access.Rules!.Document.FindApplication("blog")!.IsRemoved);
        Assert.False(await TryWriteAsync(node, way, application: 2));

        await Polling.UntilAsync(async () => (await node.Host.Parts.Applications.RemoveAsync(Caller, "blog")).IsComplete);
        Assert.False(await TryWriteAsync(node, way, application: 2));
        Assert.Null(await node.Served.StoredAsync(KeyOf(application: 2)));

        // A leader may not know the newest application yet.
        foreach (int other in (int[])[0, 1, 3]) Assert.True(await TryWriteAsync(node, way, other));
    }

    [Fact]
    public async Task A_shard_of_the_last_release_gets_no_removed_ids()
    {
        await using TestNode node = await StartAsync(FeatureGates.RemovedApplications - 1);
        await Polling.UntilAsync(async () => (await node.Host.Parts.Applications.RemoveAsync(Caller, "blog")).IsComplete);
        Assert.False(node.Host.Parts.Live.Applications.HasRemovals);
    }

    private static byte[] KeyOf(int application) => Databases.KeyOf(Databases.Of(application, 3), "k"u8.ToArray()).ToArray();

    private static async Task<TestNode> StartAsync(uint level)
    {
        var live = new LiveSettings(new SettingValues());
        TestNode node = await TestNode.StartAsync(
            settings => settings with { Live = live, Access = new AccessOptions(() => SecuredNode.Key) },
            real: await RealShard.StartAsync(level, live: live));
        AccessDocument document = AccessDocument.Empty.With(new Application(new(1, "shop"))).With(new Application(new(2, "blog")));
        await SecuredNode.StoreAsync(node, document);
        return node;
    }

    /// <summary>Gives a write to the replica, as if the client's node had checked it earlier.</summary>
    private static async Task<bool> TryWriteAsync(TestNode node, string way, int application)
    {
        if (way == "plain")
        {
            Refusal? refusal = (await node.Served.WriteAsync(TestNode.Free, Command.EncodeSet(KeyOf(application), "v"u8))).Refusal;
            Assert.True(refusal is null or { Code: RefusalCode.ApplicationRemoved }, refusal?.Detail);
            return refusal is null;
        }

        var args = RespArgs.Of("SET"u8.ToArray(), "k"u8.ToArray(), "v"u8.ToArray());
        var set = new Invocation(CommandTable.Find("SET"u8)!, args) { Database = Databases.Of(application, 3) };
        var call = new CommandCall([set]) { Options = new CallOptions(IsVersion3: false, 1_024, 1_024) };
        using var share = new BudgetShare(new ByteBudget(1 << 20));
        var request = new ShardRequest([call], share, ReadLevel.Linearizable, term: 0, isLong: way == "long", CancellationToken.None)
        {
            Parts = node.Host.Parts.Commands,
        };
        await request.RunAsync(node.Served, TestNode.Free);
        await Task.Yield();
        string reply = Encoding.UTF8.GetString(request.End()[0].Value.Span);
        Assert.Matches(@"^(\+OK|-NOPERM this application was removed)", reply);
        return reply[0] == '+';
    }
}
