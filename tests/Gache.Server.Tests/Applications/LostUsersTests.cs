using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Requests;
using Gache.Primitives.Keys;
using Gache.Server.Tests.Access;
using Gache.Store;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: the keys of an application outlive the document of the users, and no other application gets them.</summary>
public sealed class LostUsersTests
{
    [Fact]
    public async Task A_new_cluster_key_keeps_the_names_and_ids_of_applications_but_no_login()
    {
        byte[] foreign = SecuredNode.With(("ann", AccessUser.Nobody))
            .With(new Application(new(1, "shop")) { PasswordHashes = [AccessRules.HashOf("gache_secret")] })
            .With(new Application(new(2, "blog"))).WithoutApplication(2).Write(ClusterKey.Create());
        var clock = new SkippingClock();
        await using var keeper = new AccessKeeper(new AccessOptions(() => SecuredNode.Key), clock, NullLogger.Instance);
        var answer = new ForwardedAnswer(200, [new(ForwardedAnswer.RevisionHeader, "1")], foreign);
        keeper.Start((request, _) => Task.FromResult<ForwardedAnswer?>(request.Target == AccessKeeper.Target ? answer : null), null);
        await keeper.FirstRules;
        clock.Skipped = AccessKeeper.Old;

        AccessDocument first = AccessDocument.Empty;
        await keeper.ChangeAsync(document =>
        {
            first = document;
            return (null, null);
        });

        Application shop = Assert.Single(first.Applications);
        Assert.Equal((1, "shop", 2), (shop.Id, shop.Name, first.LastApplicationId));
        Assert.Empty(shop.PasswordHashes);
        Assert.Empty(first.Users);
    }

    [Fact]
    public async Task Without_a_document_the_shards_give_the_applications_back_and_no_id_with_keys_is_used()
    {
        await using TestNode node = await SecuredNode.StartRealAsync();
        await SecuredNode.StoreAsync(node, AccessDocument.Empty.With(new Application(new(1, "shop"))));
        await SecuredNode.StoreAsync(node, AccessDocument.Empty);
        Assert.Equal(2, await AddAsync("blog"));
        Assert.Equal(1, await AddAsync("shop"));

        await node.Served.SetAsync([.. Databases.PrefixOf(Databases.Of(3, 0)).ToArray(), (byte)'k'], "v"u8.ToArray());
        await Polling.UntilAsync(() => Task.FromResult(node.Host.Parts.Usage.Here(3).Keys == 1));
        Assert.Equal(4, await AddAsync("wiki"));

        async Task<int> AddAsync(string name)
        {
            var caller = new Operator(Grant.Administrator, Grant.Administrator.Present, "test");
            ChangedApplication added = await node.Host.Parts.Applications.AddAsync(caller, name, $"gache_{name}", static one => one);
            Assert.True(added.Application is { PasswordHashes.Count: 1 }, added.Why?.Detail);
            return Databases.SerialOf(added.Application.Id);
        }
    }

    private sealed class SkippingClock : TimeProvider
    {
        public TimeSpan Skipped { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Skipped.TotalSeconds * TimestampFrequency);
    }
}
