using Gache.EndToEnd.Harness;
using Gache.Store;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The setting that turns JSON and search on.</summary>
public sealed class JsonSettingTests
{
    [Fact]
    public async Task All_lists_of_modules_follow_the_setting()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string[] lists = ["MODULE LIST", "INFO modules", "HELLO 2"];
        Assert.Equal(["OK", "[\"json\" \"no\"]"], await client.AskLinesAsync("CONFIG SET json OFF", "CONFIG GET json"));
        Assert.All(await client.AskLinesAsync(lists), static reply => Assert.DoesNotMatch("^-|ReJSON|search", reply));
        Assert.Equal("OK", await client.AskLineAsync("CONFIG SET json yes"));
        Assert.All(await client.AskLinesAsync(lists), static reply => Assert.Matches("(?s)ReJSON.*20809.*search.*21020", reply));
        Assert.Matches("'yes' or 'no'", await client.AskLineAsync("CONFIG SET json default"));
    }

    [Fact]
    public async Task It_needs_the_feature_level()
    {
        RealShard shard = await RealShard.StartAsync(FeatureLevels.Seventh);
        await using TestNode node = await TestNode.StartAsync(static all => all with { Defaults = new() }, real: shard);
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Matches("gache cluster upgrade", await client.AskLineAsync("CONFIG SET json yes"));
        Assert.Equal("[]", await client.AskLineAsync("MODULE LIST"));
    }

    [Fact]
    public async Task It_stays_on_while_indexes_exist()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await node.Served.SetAsync(ReservedKeys.IndexCatalog.ToArray(), [1]);
        Assert.Matches("indexes exist", await client.AskLineAsync("CONFIG SET json no"));
        Assert.Equal("[\"json\" \"yes\"]", await client.AskLineAsync("CONFIG GET json"));
    }
}
