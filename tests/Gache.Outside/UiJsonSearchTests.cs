using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Searches JSON documents in <c>/ui</c> of a follower.</summary>
public sealed class UiJsonSearchTests(UiCollectionTests.Three three) : IClassFixture<UiCollectionTests.Three>
{
    [Fact]
    public async Task Results_show_all_elements_of_an_array_and_follow_their_documents_and_their_index()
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

        await redis.RepeatAsync("""JSON.SET shirt:2 $ {"name":"[1,2]","brand":"[3]","colors":["blue"]}""");
        await page.ShowsAsync("#hits", "shirt:2\t[1,2]\t[3]\tblue");
        foreach (string sorted in (string[])["ascending", "descending", "", "ascending"])
        {
            await page.ClickAsync("[data-sort=name]");
            await page.UntilAsync($"(document.querySelector('[aria-sort]')?.getAttribute('aria-sort') ?? '') === '{sorted}'");
        }

        await redis.RepeatAsync("DEL shirt:1");
        await page.ShowsAsync("#found", "1 result");

        await redis.RepeatAsync("FT.DROPINDEX shirts", "FT.CREATE shirts ON JSON PREFIX 1 shirt: SCHEMA $.colors[*] AS color TAG");
        await page.ShowsAsync("#hits tbody tr", "shirt:2\tblue"); // without the sort by name
        await redis.RepeatAsync("FT.DROPINDEX shirts");
        await page.UntilAsync("!hits.innerText && !found.innerText");
        Assert.Empty(page.Faults);
    }
}
