using Gache.Cluster.Watches;
using Gache.Node.Access;
using Gache.Primitives.Keys;
using Gache.Store;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>Starts nodes that ask their clients who they are.</summary>
internal static class SecuredNode
{
    /// <summary>The cluster's key of all these nodes.</summary>
    public static readonly ClusterKey Key = ClusterKey.Create();

    /// <summary>The token of a user in <see cref="With"/>.</summary>
    public static string TokenOf(string name) => $"gache_{name}";

    /// <summary>The header with which a user logs in.</summary>
    public static string LoginOf(string name) => $"Authorization: Bearer {TokenOf(name)}\r\n";

    /// <summary>Returns a document with one token for each user.</summary>
    public static AccessDocument With(params (string Name, AccessUser User)[] users)
    {
        AccessDocument document = AccessDocument.Empty;
        foreach ((string name, AccessUser user) in users)
            document = document.With(name, user with { Tokens = new Dictionary<string, AccessToken> { ["1"] = new(AccessRules.HashOf(TokenOf(name)), null) } });
        return document;
    }

    /// <summary>Starts a node that knows these users, and the administrator <c>root</c>.</summary>
    public static Task<TestNode> StartAsync(params (string Name, AccessUser User)[] users) => StartOnAsync(null, users);

    /// <summary>Starts such a node with a <see cref="RealShard"/>.</summary>
    public static async Task<TestNode> StartRealAsync(params (string Name, AccessUser User)[] users) =>
        await StartOnAsync(await RealShard.StartAsync(), users);

    private static async Task<TestNode> StartOnAsync(RealShard? real, (string Name, AccessUser User)[] users)
    {
        TestNode node = await TestNode.StartAsync(settings => settings with { HasTls = true, Access = new AccessOptions(() => Key) }, real: real);
        await StoreAsync(node, With([("root", new AccessUser { Roles = Rights.Admin }), .. users]));
        return node;
    }

    /// <summary>Lets a node judge watches. It has no history, so none begins.</summary>
    public static void Watch(TestNode node)
    {
        var watches = new NodeWatches(new WatchesOptions { Status = () => node.Served.Status, Replica = static () => null });
        node.Host.Parts.Watch(() => watches, watches.Stop);
    }

    /// <summary>Stores a document as another node would, and waits until this node has it.</summary>
    public static async Task StoreAsync(TestNode node, AccessDocument document)
    {
        AccessKeeper keeper = node.Host.Parts.Access!;
        document = document.WithLeastNumber(keeper.Rules?.Document.Number + 1 ?? 0); // a later document has a higher number
        await HasAsync(node, await node.Served.SetAsync(ReservedKeys.Access.ToArray(), document.Write(Key)));
    }

    /// <summary>Waits until the node has this revision of the rights.</summary>
    public static async Task HasAsync(TestNode node, ulong revision)
    {
        DateTime end = DateTime.UtcNow.AddSeconds(30);
        while (node.Host.Parts.Access!.Revision < revision)
        {
            Assert.True(DateTime.UtcNow < end, "the node did not hear of the rights");
            await Task.Delay(5, TestContext.Current.CancellationToken); // between two looks; the condition ends the wait
        }
    }
}
