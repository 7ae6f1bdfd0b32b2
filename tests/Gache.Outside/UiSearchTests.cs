using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Searches in <c>/ui</c> of a follower.</summary>
public sealed class UiSearchTests(UiCollectionTests.Three three) : IClassFixture<UiCollectionTests.Three>
{
    [Fact]
    public async Task An_index_shows_its_schema_and_failures_a_result_opens_its_key_and_dropping_it_needs_a_confirmation()
    {
        BrowserPage page = three.Page;
        using var redis = new RedisCaller(three.Shard.First);
        await page.ViewAsync("search");
        await page.ClickAsync("#indexes [data-do=prepare-search]");
        await page.UntilAsync("line.value.startsWith('FT.CREATE products') && document.activeElement === line");
        await page.PressAsync("Enter");
        await page.ShowsAsync("#replies", "OK");
        await redis.RepeatAsync(
            [.. Enumerable.Range(1, 40).Select(n => $"HSET product:{n} title <b>shirt{n} price {n}"), "HSET product:odd price cheap"]);

        await page.ViewAsync("search");
        await page.ShowsAsync("#indexes", "products\t40");
        await page.ShowsAsync("#schema", "price\tNUMERIC\t\t1");
        await page.ShowsAsync("#schema", "product:odd Invalid NUMERIC value");
        await page.EnterAsync("#query", "@price:[");
        await page.ShowsAsync("#found", "Syntax error");
        await page.EnterAsync("#query", "@price:[11 +inf]");
        await page.ShowsAsync("#found", "30 results");
        await page.ClickAsync("[data-sort=price]");
        await page.ClickAsync("[data-sort=price]");
        await page.ShowsAsync("#hits tbody tr", "product:40\t<b>shirt40\t\t40");
        await page.ClickAsync("[data-offset='25']");
        await page.ShowsAsync("#hits", "26 to 30");
        Assert.Empty(await page.FindBarriersAsync());
        await page.ClickAsync("#hits a");
        await page.ShowsAsync("#value", "<b>shirt15");

        await page.ViewAsync("console");
        await page.EnterAsync("#line", "ft.dropindex products DD");
        await page.ShowsAsync("#question", "can delete");
        Assert.Equal(":1", (await redis.RepeatAsync("EXISTS product:1"))[0]);
        Assert.Empty(page.Faults);
    }
}
