using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Checks <c>/ui</c> while answers and changes overlap. A script in the browser holds back some requests and answers others itself.</summary>
public sealed class UiOverlapTests
{
    /// <summary>The value is read, then it changes, and only then the watch begins.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_open_value_that_changed_before_the_watch_began_is_read_again(bool namesPlace)
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await shard.WriteAsync(shard.First, "late", "before");
        await using BrowserPage page = await OpenAsync(shard, $$"""
            const namesPlace = {{(namesPlace ? "true" : "false")}};
            const change = () => plain('/key/late', { method: 'POST', body: 'after' });
            let reads = 0;
            const areRead = async count => { while (reads < count) await new Promise(next => setTimeout(next, 5)); };
            window.fetch = async (path, options) => {
              const isList = path.startsWith('/keys?') && path.endsWith('prefix=late');
              if (isList && namesPlace) {
                await areRead(1);
                await change();
              }
              if (path === '/watch?prefix=late' && !namesPlace) {
                await areRead(2);
                await change();
              }
              const answer = await plain(path, options);
              if (path === '/batch') reads++;
              return isList && !namesPlace ? Response.json({ ...await answer.json(), watch: undefined }) : answer;
            };
            """);
        await page.ShowsAsync("#sentence", "All is well");
        await page.RunAsync("location.hash = '#prefix=late&key=late'");
        await page.ShowsAsync("#value pre", "after");
    }

    /// <summary>Behind a balancer, one node may still refuse what another one says is allowed.</summary>
    [Fact]
    public async Task A_refusal_that_contradicts_the_rights_does_not_make_the_page_ask_without_a_pause()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await using BrowserPage page = await OpenAsync(shard, """
            window.refusals = [];
            window.fetch = async (path, options) => {
              if (path === '/access/me') return Response.json({ name: 'ann', read: [], write: [], observe: true });
              if (path !== '/cluster') return plain(path, options);
              refusals.push(performance.now());
              return Response.json({ code: 'access-denied' }, { status: 403 });
            };
            """);
        await Wait.UntilAsync("the page was refused five times", async () => (await page.RunAsync("refusals.length")).GetInt32() >= 5);
        Assert.InRange((await page.RunAsync("refusals[4] - refusals[1]")).GetDouble(), 2_300, double.MaxValue); // it asks twice at the start; then come three pauses of 800 ms
    }

    [Theory]
    [InlineData("access-changed", "last")]
    [InlineData("watch-compacted", "")]
    public async Task A_watch_that_was_closed_continues_with_its_last_id_unless_the_history_is_gone(string code, string from)
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await using BrowserPage page = await OpenAsync(shard, $$"""
            window.places = [];
            window.fetch = async (path, options) => {
              if (!path.startsWith('/watch?')) return plain(path, options);
              places.push(options.headers['Last-Event-ID'] ?? '');
              return new Response('id: first\nevent: ready\ndata: {}\n\nid: last\nevent: close\ndata: {"code":"{{code}}"}\n\n');
            };
            """);
        await Wait.UntilAsync("the page has asked again", async () => (await page.RunAsync("places.length")).GetInt32() >= 2);
        Assert.Equal(from, (await page.RunAsync("places[1]")).GetString());
    }

    [Fact]
    public async Task An_open_node_never_asks_for_a_login_although_its_first_answers_fail()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        await using BrowserPage page = await OpenAsync(shard, """
            window.prompts = [];
            window.fetch = async (path, options) => {
              const tries = path === '/access/me' && prompts.push(document.getElementById('token').textContent);
              if (tries === 1) throw new DOMException('late', 'TimeoutError');
              return tries === 2 ? new Response('', { status: 504 }) : plain(path, options);
            };
            """);
        await page.ShowsAsync("#count", "0 keys");
        Assert.Equal("", (await page.RunAsync("prompts.join('') + token.textContent")).GetString());
    }

    /// <summary>Opens the page. The script runs before the page's own, and finds the browser's own fetch as <c>plain</c>.</summary>
    private static async Task<BrowserPage> OpenAsync(Shard shard, string script)
    {
        BrowserPage page = await BrowserPage.OpenAsync(shard.Folder["browser"]);
        await page.BeforeEachPageAsync($"const plain = fetch; {script}");
        await page.GoToAsync($"{shard.First.Url}/ui");
        return page;
    }
}
