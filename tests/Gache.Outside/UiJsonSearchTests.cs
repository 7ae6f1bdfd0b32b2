using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Searches JSON documents in <c>/ui</c> of a follower.</summary>
public sealed class UiJsonSearchTests(UiCollectionTests.Three three) : IClassFixture<UiCollectionTests.Three>
{
    [Fact]
    public async Task A_result_shows_all_elements_of_an_array()
    {
        BrowserPage page = three.Page;
        using var redis = new RedisCaller(three.Shard.First);
        await redis.RepeatAsync(
            "FT.CREATE shirts ON JSON PREFIX 1 shirt: SCHEMA $.name AS name TEXT SORTABLE $.brand AS brand TAG "
                + "$.colors[*] AS color TAG $.sizes AS size NUMERIC",
            """JSON.SET shirt:1 $ {"name":"Polo","brand":"Acme","colors":["red","blue"],"sizes":[38,40]}""");
        await page.ViewAsync("search");
        await page.ShowsAsync("#schema", "$.colors[*]");
        await page.EnterAsync("#query", "@color:{blue}");
        await page.ShowsAsync("#hits tbody tr", "shirt:1\tPolo\tAcme\tred, blue\t38, 40");
        Assert.Empty(page.Faults);
    }
}
