using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Looks at <c>/ui</c> of a follower, while Redis clients work in database 2.</summary>
public sealed class UiTopTests(UiCollectionTests.Three three) : IClassFixture<UiCollectionTests.Three>
{
    [Fact]
    public async Task A_hot_key_of_another_database_is_text_and_leads_to_its_value_which_follows_changes()
    {
        const string Key = "job:<b>bold";
        BrowserPage page = three.Page;
        await page.ViewAsync("top");

        await Wait.UntilAsync("the key is hot, and the chart counts Redis commands", async () =>
        {
            foreach (Node node in three.Shard.Nodes) await SetAsync(node, "first");
            return (await page.TextAsync("#top-hotKeys")).Contains($"db 2 {Key}", StringComparison.Ordinal)
                && (await page.TextAsync("#top-errors")).Contains("LLEN WRONGTYPE", StringComparison.Ordinal)
                && (await page.RunAsync("/Redis [1-9]/.test(document.getElementById('charts').innerText)")).GetBoolean();
        });
        await page.ClickAsync("[data-do=pause-top]");
        await page.ShowsAsync("#totals", "3 nodes");
        await page.ShowsAsync("#databases", "database 2");
        Assert.Empty(await page.FindBarriersAsync());

        await page.ClickAsync("#top-hotKeys a");
        await page.ShowsAsync("#value pre", "first");
        await page.ShowsAsync("#list", "<b>bold");
        Assert.Matches(@"^Read\s+curl -L '\S+\?db=2'\s+Copy$", await page.TextAsync("#value .lines")); // no line changes database 0
        await SetAsync(three.Shard.First, "second");
        await page.ShowsAsync("#value pre", "second");
        await page.ShowsAsync("#changes", Key);
        Assert.Empty(page.Faults);

        static async Task SetAsync(Node node, string value)
        {
            using var redis = new RedisCaller(node);
            await redis.RepeatAsync(["SELECT 2", $"SET {Key} {value}", $"LLEN {Key}"]);
        }
    }
}
