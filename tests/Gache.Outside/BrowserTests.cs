using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Tests gache in Chromium, from a page of another site.</summary>
public sealed class BrowserTests
{
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(90);

    /// <summary>The page always asks the same node, which meanwhile leads, restarts and follows.</summary>
    [Fact]
    public async Task Watch_of_a_page_tells_each_change_once_while_every_leader_restarts()
    {
        using var page = new ServedPage();
        await using Shard shard = await Shard.StartAsync(3, "--allow-origin", page.Origin);
        page.Html = $$"""
            <script>
            const told = [];
            const watch = new EventSource('{{shard.First.Url}}/watch?prefix=');
            for (const name of ['ready', 'put']) watch.addEventListener(name, event => {
                told.push({name, ...JSON.parse(event.data)});
                fetch('/told', {method: 'POST', body: JSON.stringify(told)});
            });
            </script>
            """;
        await using ChildProcess browser = Open(shard.Folder["browser"], "--remote-debugging-port=0", page.Origin);
        await Wait.UntilAsync("the watch stands", () => Task.FromResult(Told(page).Length > 0), LongWait);

        List<string> written = [];
        for (int round = 0; round < shard.Nodes.Count; round++)
        {
            Node leader = await shard.LeaderAsync();
            await WriteAsync($"before{round}");
            await IsToldAsync("the change was reported");
            Assert.Equal(0, await leader.StopAsync());
            await WriteAsync($"meanwhile{round}");
            await leader.StartReadyAsync();
            await IsToldAsync($"the changes during the restart of {leader.Name} were reported");
        }

        ulong[] revisions = [.. Puts(page).Select(put => put.GetProperty("revision").GetUInt64())];
        Assert.Equal(revisions.Distinct().Order(), revisions);
        Assert.Equal(written, Puts(page).Select(put => put.GetProperty("key").GetString()!).Distinct()); // a repeated write is two changes

        // Waits for the last key, not for a number of changes: a repeated write is two changes.
        Task IsToldAsync(string what) => Wait.UntilAsync(what, () => Task.FromResult(Puts(page).Any(put => put.GetProperty("key").GetString() == written[^1])), LongWait);

        async Task WriteAsync(string key)
        {
            await shard.WriteAsync(await shard.LeaderAsync(), key, "v");
            written.Add(key);
        }
    }

    [Fact]
    public async Task Link_of_a_page_opens_a_node_which_its_script_cannot_read_or_change()
    {
        using var page = new ServedPage();
        await using Shard shard = await Shard.StartAsync(1);

        page.Html = $"<a href='{shard.First.Url}/cluster'>cluster</a><script>document.links[0].click()</script>";
        Assert.Contains("\"apiAddr\"", await ShownAsync(), StringComparison.Ordinal);

        page.Html = $$"""
            <script>
            const post = (path, body) => fetch('{{shard.First.Url}}' + path, {method: 'POST', mode: 'no-cors', body});
            Promise.allSettled([post('/key/planted?type=json', '{}'), post('/redis/pipeline', '[["SET","planted",1]]')])
                .then(() => fetch('{{shard.First.Url}}/cluster')).then(() => document.title = 'read', () => document.title = 'refused');
            </script>
            """;
        Assert.Contains("<title>refused</title>", await ShownAsync(), StringComparison.Ordinal);
        using var redis = new RedisCaller(shard.First);
        Assert.Equal(":0", (await redis.RepeatAsync("EXISTS planted"))[0]);

        async Task<string> ShownAsync()
        {
            await using ChildProcess browser = Open(shard.Folder["browser"], "--virtual-time-budget=5000", "--dump-dom", page.Origin);
            Assert.Equal(0, await browser.ExitAsync(LongWait));
            return string.Join('\n', browser.Output.Lines);
        }
    }

    private static JsonElement[] Told(ServedPage page) => page.Posted is { } json ? [.. JsonElement.Parse(json).EnumerateArray()] : [];

    private static JsonElement[] Puts(ServedPage page) => [.. Told(page).Where(change => change.GetProperty("name").GetString() == "put")];

    /// <summary>Root cannot use Chromium's sandbox. The page is the test's own, so it is safe without one.</summary>
    private static ChildProcess Open(string folder, params string[] arguments) =>
        new("chromium", "/usr/bin/chromium", ["--headless", "--no-sandbox", "--disable-gpu", $"--user-data-dir={folder}", .. arguments], Path.GetTempPath());
}
