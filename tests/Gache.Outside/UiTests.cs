using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Store.Slots;
using Gache.Tests;

namespace Gache.Outside;

/// <summary>Looks at <c>/ui</c> in Chromium, as a person does, while a cluster of nine nodes works.</summary>
public sealed class UiTests(UiTests.Nine nine) : IClassFixture<UiTests.Nine>, IAsyncLifetime
{
    private const string Hostile = "<img src=x onerror=alert(1)>\u202e'; rm -rf /";

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2); // the page asks nine nodes in turn, and curl and the tool repeat what fails

    private ShardedCluster Cluster => nine.Cluster;

    private Node First => Cluster.Nodes[0];

    /// <summary>Starts the nodes that a failed test left ended, so that only that test fails.</summary>
    public async ValueTask InitializeAsync() => await Task.WhenAll(Cluster.Nodes.Where(node => !node.IsRunning).Select(node => node.StartReadyAsync()));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    public async Task The_page_shows_the_cluster_its_keys_and_a_change_at_once()
    {
        await using BrowserPage page = await OpenAsync();
        await page.ShowsAsync("#sentence", "All is well: 3 shards on 9 nodes serve all keys.");
        await page.ViewAsync("cluster");
        await page.ShowsAsync("#slots", "All 16,384 slots have an owner.");
        foreach (Node node in Cluster.Nodes) await page.ShowsAsync("#shards", node.Api);
        await Wait.UntilAsync("each shard has a leader", async () => await CountAsync("""[...document.querySelectorAll('[data-label="Role"]')].filter(cell => cell.innerText === 'leader')""") == 3, Long);
        await Wait.UntilAsync("the versions of all nodes are there", async () => await CountAsync("""[...document.querySelectorAll('[data-label="Version"]')].filter(cell => /\d/.test(cell.innerText))""") == 9, Long);
        await page.ShowsAsync("#charts", "Requests per second");
        await page.ShowsAsync("#next", $"gache cluster show --at {await page.RunAsync("location.host")}");

        await page.ViewAsync("keys");
        await SetAsync("seen:a:1", "one");
        await SetAsync("seen:a:2", """{"name":"Ann","ages":[1,12345678901234567890]}""", "ttl=1d");
        await SetAsync("seen:b", "three");
        await page.ClickAsync("[data-prefix='seen%3A']");
        await page.ShowsAsync("#count", "3 keys");
        await page.ShowsAsync("#list", "a:\n2 keys");
        await page.ClickAsync("[data-prefix='seen%3Aa%3A']");
        await page.ClickAsync("[data-key='seen%3Aa%3A2']");
        await page.ShowsAsync("#value pre", "\"name\": \"Ann\"");
        await page.ShowsAsync("#value pre", "12345678901234567890"); // not rounded
        await page.ShowsAsync("#value", "expires in 23 h");
        await page.ShowsAsync("#value", $"?ttl=keep'");
        await page.ClickAsync("[data-mode=hex]");
        await page.ShowsAsync("#value pre", "000000  7b 22 6e 61 6d 65");

        // A change is in the list, among the changes, and in the value that is open.
        await page.ShowsAsync("#changes", "No changes yet.");
        await SetAsync("seen:a:3", "new");
        await page.ShowsAsync("#count", "3 keys");
        await page.ShowsAsync("#changes", "seen:a:3");
        await page.ClickAsync("[data-mode=text]");
        await SetAsync("seen:a:2", "changed");
        await page.ShowsAsync("#value pre", "changed");
        await page.ShowsAsync("#value", "never expires");
        Assert.Empty(page.Faults);

        async Task<int> CountAsync(string elements) => (await page.RunAsync($"{elements}.length")).GetInt32();
    }

    [Fact]
    public async Task Keys_are_in_natural_order_and_the_open_key_stands_out_and_all_nodes_fit_on_a_screen()
    {
        foreach (string name in (string[])["10", "b", "2", "C", "02", "10:a", "10:b", "9:a", "9:b"]) await SetAsync($"job:{name}", "v");
        await using BrowserPage page = await OpenAsync("#prefix=job%3A&key=job%3A2");
        await page.LookAsync("light", 1366, height: 650); // what a browser leaves of 768
        await page.ShowsAsync("#count", "9 keys");
        await page.ShowsAsync("#changes", "No changes yet.");
        await SetAsync("job:3", "v");
        await BatchAsync(new { op = "delete", key = "job:02" }, new { op = "set", key = "job:a", value = "v" });
        await page.ShowsAsync("#count", "10 keys");
        await Wait.UntilAsync("the keys are in order", async () => (await page.RunAsync(
            "[...document.querySelectorAll('.rows li > :first-child')].map(row => row.innerText).join(' ')")).GetString()
            == "9: 10: 2 3 10 a b C");
        Assert.NotEqual(await ColourAsync(page, "#changes .key", "background"), await ColourAsync(page, ".open .key", "background"));

        await page.ViewAsync("cluster");
        await Wait.UntilAsync("all nodes are in sight", async () => (await page.RunAsync("""
            shards.querySelectorAll('[data-label=Role]').length === 9 && shards.scrollHeight <= shards.clientHeight
            && shards.getBoundingClientRect().bottom + scrollY < innerHeight
            """)).GetBoolean(), Long);
    }

    [Fact]
    public async Task The_line_beside_a_key_reads_it_and_the_lines_beside_its_value_change_and_remove_it()
    {
        foreach (string key in (string[])["lines/plain", "lines/" + Hostile, "lines/%41 ü/../x"])
        {
            await BatchAsync(new { op = "set", key, value = "it's" });
            await using BrowserPage page = await OpenAsync("#prefix=lines%2F");
            await page.ClickAsync(".rows .key");
            await page.ShowsAsync("#value pre", "it's");
            string read = await LineAsync(".rows [data-copy]"), write = await LineAsync("#value .line:nth-child(2) [data-copy]"), remove = await LineAsync("#value .line:nth-child(3) [data-copy]");
            Assert.Equal("it's", await SucceedsAsync(read));
            await SucceedsAsync(write.Replace("--data-raw 'it", "--data-raw 'that", StringComparison.Ordinal));
            await page.ShowsAsync("#value pre", "that's");
            await SucceedsAsync(remove);
            await page.ShowsAsync("#value", "This key does not exist any more.");

            async Task<string> LineAsync(string selector) => (await page.RunAsync($"document.querySelector({JsonSerializer.Serialize(selector)}).dataset.copy")).GetString()!;
        }
    }

    /// <summary>A line that is pasted as it is never harms the value, and stores the same one if it can.</summary>
    [Fact]
    public async Task The_lines_work_as_they_are_for_keys_that_no_url_can_name_and_for_values_that_are_no_plain_text()
    {
        object[] values = ["", "~", "it's\n!!\t\\n\r\n", "👨\u200d👩\u200d👧\u202e", "a\0b", new string('y', 201), new { base64 = "6XTp" }, new { base64 = "//4A" }];
        object[] keys = ["shell/end/", ".", "..", "shell/\0\u200d'", new { base64 = "/wAv" }];
        await using BrowserPage page = await OpenAsync();
        await page.ShowsAsync("#sentence", "All is well");
        foreach ((object key, object value) in values.Select((value, at) => ((object)$"shell/{at}", value)).Concat(keys.Select(key => (key, (object)"it's"))))
        {
            await BatchAsync(new { op = "set", key, value });
            JsonElement before = await GetAsync(key);
            string id = (await page.RunAsync($"import('/ui/keytext.js').then(keys => keys.idOf({JsonSerializer.Serialize(key)}))")).GetString()!;
            await page.RunAsync($"location.hash = '#prefix=shell%2F&key={id}'");
            await page.ShowsAsync("#value .facts", $"revision {before.GetProperty("revision")}");
            string[] lines = [.. (await page.RunAsync("[...document.querySelectorAll('#value .line [data-copy]')].map(one => one.dataset.copy)")).EnumerateArray().Select(line => line.GetString()!)];

            await SucceedsAsync(lines[0]);
            bool isFile = lines[1].Contains("-T FILE", StringComparison.Ordinal);
            Assert.Equal(isFile, value is string { Length: > 200 } or "a\0b" || value.ToString()!.Contains("//4A", StringComparison.Ordinal));
            if (!isFile) await SucceedsAsync(lines[1]);
            else if (!lines[0].Contains("-o FILE", StringComparison.Ordinal)) Assert.NotEqual(0, (await TypeAsync(lines[1])).ExitCode); // there is no such file
            JsonElement after = await GetAsync(key);
            Assert.Equal(before.GetProperty("value").ToString(), after.GetProperty("value").ToString());
            if (!isFile) Assert.NotEqual(before.GetProperty("revision").ToString(), after.GetProperty("revision").ToString());
            await SucceedsAsync(lines[2]);
            Assert.Equal(404, (await GetAsync(key)).GetProperty("status").GetInt32());
        }

        async Task<JsonElement> GetAsync(object key) => (await Wait.ForAsync("a key is read", async () =>
            await Cluster.Client.SendAsync(HttpMethod.Post, $"{First.Url}/batch", JsonSerializer.SerializeToUtf8Bytes(new { op = "get", key })) is { Status: 200 } answer
            && answer.Json.GetProperty("status").GetInt32() is 200 or 404 ? answer : null)).Json;
    }

    [Fact]
    public async Task A_prefix_stays_as_it_is_typed_and_finds_what_the_list_shows()
    {
        await BatchAsync(new { op = "set", key = "typed/👨\u200d👩\u200d👧 x", value = "v" }, new { op = "set", key = new { base64 = "dHlwZWQv//4v" }, value = "v" }, new { op = "set", key = "typed/ ", value = "v" });
        await using BrowserPage page = await OpenAsync();
        await page.ShowsAsync("#sentence", "All is well");
        await TypeAsync("typed/👨\u200d👩", "1 key");
        await page.TypeAsync("\u200d👧 ");
        await Wait.UntilAsync("the whole prefix is searched for", async () => (await page.RunAsync("location.hash")).GetString()!.EndsWith("%A7%20", StringComparison.Ordinal));
        await page.ShowsAsync("#count", "1 key");
        Assert.Equal("typed/👨\u200d👩\u200d👧 ", (await page.RunAsync("document.getElementById('prefix').value")).GetString());
        await TypeAsync("typed/", "3 keys");
        await page.ShowsAsync("#list", "👨\u200d👩\u200d👧 x");
        await page.ShowsAsync("#list", @"\u{20}"); // a key that is only a space
        await TypeAsync(@"typed/\xff", "1 key");

        async Task TypeAsync(string text, string count)
        {
            await page.RunAsync("document.getElementById('prefix').select(); document.getElementById('prefix').focus()");
            await page.TypeAsync(text);
            await page.ShowsAsync("#count", count);
        }
    }

    [Fact]
    public async Task A_key_that_expires_while_it_is_shown_leaves_its_last_value_and_the_line_that_sets_it_again()
    {
        await using BrowserPage page = await OpenAsync();
        await page.ShowsAsync("#sentence", "All is well");
        await SetAsync("brief", "last words");
        await page.RunAsync("location.hash = '#prefix=brief&key=brief'");
        await page.ShowsAsync("#value pre", "last words");
        await SetAsync("brief", "last words", "ttl=5s");
        await page.ShowsAsync("#value", "This key does not exist any more. This was its last value:");
        await page.ShowsAsync("#value pre", "last words");
        Assert.DoesNotContain("expires in", await page.TextAsync("#value"), StringComparison.Ordinal);
        Assert.Equal(
            $"curl -L --data-raw 'last words' {await page.RunAsync("location.host")}/key/brief",
            (await page.RunAsync("[...document.querySelectorAll('#value .line code')].map(line => line.innerText).join()")).GetString());
    }

    [Fact]
    public async Task An_open_key_is_followed_while_others_are_listed()
    {
        await SetAsync("apart", "before");
        await using BrowserPage page = await OpenAsync("#prefix=others%2F&key=apart");
        await page.ShowsAsync("#value pre", "before");
        await page.ShowsAsync("#changes", "No changes yet.");
        await SetAsync("apart", "after");
        await page.ShowsAsync("#value pre", "after");
        await SetAsync("apart", "after", "ttl=5s");
        await page.ShowsAsync("#value", "This key does not exist any more.");
    }

    [Fact]
    public async Task The_longest_key_leaves_the_value_in_sight()
    {
        string key = new('k', 2048);
        await SetAsync(key, "v");
        await using BrowserPage page = await OpenAsync($"#prefix=kkk&key={key}");
        await page.ShowsAsync("#value pre", "v");
        Assert.InRange((await page.RunAsync("document.querySelector('#value [data-do=close]').offsetHeight")).GetInt32(), 10, 40);
        Assert.InRange((await page.RunAsync("document.querySelector('#value').offsetHeight")).GetInt32(), 100, 700);
    }

    [Fact]
    public async Task A_follower_names_no_leader_while_there_is_none()
    {
        await using BrowserPage page = await OpenAsync();
        Node? follower = null;
        await Wait.UntilAsync("a follower names the leader", async () =>
        {
            Node leader = await Cluster.LeaderAsync(0); // the browser's start may cause an election
            if (follower is null || follower == leader) await page.GoToAsync($"{(follower = Cluster.Nodes.Take(3).First(node => node != leader)).Url}/ui#cluster");
            return (await page.TextAsync("#charts")).Contains("leader measures write latency. See: ", StringComparison.Ordinal);
        }, TimeSpan.FromSeconds(60));

        // The second sample begins before the first one has its answer, and does not change what that one shows.
        string? shown = (await page.RunAsync("import('/ui/charts.js').then(async charts => { const first = charts.sample(null); charts.sample(location.host); await first; return document.getElementById('charts').innerText; })")).GetString();
        Assert.Contains("Requests per second", shown, StringComparison.Ordinal);
        Assert.DoesNotContain("Only the shard's leader", shown, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_hostile_key_and_value_are_only_text()
    {
        await BatchAsync(new { op = "set", key = "evil:" + Hostile, value = $"</pre><script>document.title='taken'</script>{Hostile}" });
        await BatchAsync(new { op = "set", key = new { base64 = "ZXZpbDr//gE=" }, value = new { base64 = "AAH/" } });
        await using BrowserPage page = await OpenAsync("#prefix=evil%3A");
        await page.ShowsAsync("#list", """<img src=x onerror=alert(1)>\u{202e}'; rm -rf /""");
        await page.ShowsAsync("#list", """\xff\xfe\x01""");
        await page.ClickAsync(".rows [data-key*=img]");
        await page.ShowsAsync("#value pre", "</pre><script>document.title='taken'</script><img");
        await page.ClickAsync(".rows [data-key*=FF]");
        await page.ShowsAsync("#value pre", "000000  00 01 ff");
        Assert.Equal(0, (await page.RunAsync("document.querySelectorAll('img, main script').length")).GetInt32());
        Assert.StartsWith("gache", (await page.RunAsync("document.title")).GetString(), StringComparison.Ordinal);
        Assert.Empty(page.Faults);
    }

    [Fact]
    public async Task A_killed_leader_is_told_within_two_seconds_and_the_page_recovers()
    {
        await using BrowserPage page = await OpenAsync("#cluster", staysAtNode: true);
        await page.ShowsAsync("#sentence", "All is well");
        await IsFastAsync(Soon, async () =>
        {
            Node leader = await Cluster.LeaderAsync(1);
            string before = await page.TextAsync("#health"); // a new leader is shown for a while
            var clock = Stopwatch.StartNew();
            await leader.Process.KillAsync();
            await Wait.UntilAsync("the page says that there is a new leader, or that the old one is gone", async () => (await page.TextAsync("#health")).Split('\n').Any(line =>
                (line.Contains("has a new leader", StringComparison.Ordinal) && !before.Contains(line, StringComparison.Ordinal)) || line.Contains("no leader", StringComparison.Ordinal) || line.Contains("does not answer", StringComparison.Ordinal)));
            TimeSpan told = clock.Elapsed;
            await page.ShowsAsync("#sentence", $"All keys are served, but {leader.Api} does not answer.");
            await page.ShowsAsync("#advice", $"gache cluster replace {leader.Api}");
            await page.ShowsAsync("tr.down", leader.Api); // the verdict may come before the table
            Assert.NotEqual(await ColourAsync(page, "tr.up td", "color"), await ColourAsync(page, "tr.down td", "color"));
            await leader.StartReadyAsync();
            await page.ShowsAsync("#sentence", "All is well");
            return told;
        });

        // The node that the page came from.
        await First.Process.KillAsync();
        if (BrowserSetup.Current.IsBehindHaproxy)
        {
            await page.ShowsAsync("#sentence", "This node is not accepting requests"); // HAProxy answers with 503
            return;
        }

        await page.ShowsAsync("#sentence", "This node does not answer.");
        await page.ShowsAsync("#slots", "This information is from the node's last report, at ");
        await page.ShowsAsync("#shards", "this node does not answer");
        Assert.DoesNotContain($"--at {First.Api}", await page.TextAsync("#next"), StringComparison.Ordinal); // it could not answer
        Assert.Contains("gache cluster show --at ", await page.TextAsync("#next"), StringComparison.Ordinal);
        await First.StartReadyAsync();
        await page.ShowsAsync("#sentence", "All is well");
        await SetAsync("after:restart", "v");
        await page.ShowsAsync("#changes", "after:restart");
        await Cluster.ReadyAsync();
    }

    /// <summary>One shard is down. The keys of the others are listed, and the rest comes when it is back.</summary>
    [Fact]
    public async Task Keys_of_living_shards_are_listed_beside_a_shard_that_is_down()
    {
        const int Keys = 60;
        for (int i = 0; i < Keys; i++) await SetAsync($"half:{i}", "v");
        JsonElement shard = (await ShardedCluster.ShardsAsync(First)).Single(one => one.GetProperty("members").EnumerateArray().Any(member => member.GetProperty("apiAddr").GetString() == First.Api));
        (int From, int To)[] slots = [.. shard.GetProperty("slots").EnumerateArray().Select(pair => (pair[0].GetInt32(), pair[1].GetInt32()))]; // another test may have moved some
        int lost = Enumerable.Range(0, Keys).Count(i => IsLost($"half:{i}"));
        Assert.InRange(lost, 1, Keys - 1);
        Node[] down = [.. Cluster.Nodes.Take(3)];
        foreach (Node node in down) await node.Process.KillAsync();

        await using BrowserPage page = await BrowserPage.OpenAsync(Cluster.Folder[$"browser{Guid.NewGuid():N}"]);
        await page.GoToAsync($"{Cluster.Nodes[4].Url}/ui#prefix=half%3A");
        await page.ShowsAsync("#count", $"{Keys - lost} keys so far");
        await page.ShowsAsync("#slots", "have no leader, so their keys are unavailable.");
        await page.ShowsAsync("#changes", "leader is not responding"); // a watch needs all shards to begin

        // What is written meanwhile is not forgotten.
        string meanwhile = Enumerable.Range(0, Keys).Select(i => $"half:new{i}").First(key => !IsLost(key));
        await BatchAsync(Cluster.Nodes[4], new { op = "set", key = meanwhile, value = "v" });
        await Task.WhenAll(down.Select(node => node.StartReadyAsync()));
        await page.ShowsAsync("#count", $"{Keys + 1} keys");
        await Cluster.ReadyAsync();

        bool IsLost(string key) => Slot.Of(Encoding.ASCII.GetBytes(key)) is var slot && slots.Any(range => range.From <= slot && slot <= range.To);
    }

    [Fact]
    public async Task A_follower_shows_how_far_each_node_is_behind()
    {
        Node leader = await Cluster.LeaderAsync(0);
        await using BrowserPage page = await OpenAsync();
        await page.GoToAsync($"{Cluster.Nodes.Take(3).First(node => node != leader).Url}/ui#cluster");
        await page.ShowsAsync("#sentence", "All is well");
        await Wait.UntilAsync("each node has a figure", async () => (await page.RunAsync("""[...document.querySelectorAll('[data-label="Behind by"]')].filter(cell => /^\d/.test(cell.innerText)).length""")).GetInt32() == 9, Long);
    }

    [Fact]
    public async Task Without_cluster_ports_the_page_shows_how_full_each_node_is()
    {
        await using Shard shard = await Shard.StartAsync(3);
        await shard.WriteAsync(await shard.LeaderAsync(), "only", "v");
        await using BrowserPage page = await BrowserPage.OpenAsync(shard.Folder["browser"]);
        await page.GoToAsync($"{shard.First.Url}/ui#cluster");
        await Wait.UntilAsync("each node says how many keys it has", async () => (await page.RunAsync("""[...document.querySelectorAll('[data-label="Keys"]')].filter(cell => cell.innerText === '1').length""")).GetInt32() == 3, Long);
        await page.ShowsAsync("#count", "1 key");
    }

    [Fact]
    public async Task A_value_of_a_mebibyte_and_a_hundred_thousand_keys_do_not_hold_up_the_page()
    {
        await SetAsync("large", new string('x', 1 << 20));
        for (int from = 0; from < 100_000; from += 1_000) // a slow disk needs long for more
            await BatchAsync([.. Enumerable.Range(from, 1_000).Select(n => (object)new { op = "set", key = string.Create(CultureInfo.InvariantCulture, $"many:{n:000000}"), value = "v" })]);

        await using BrowserPage page = await OpenAsync();
        await page.ShowsAsync("#count", "There may be more.");
        await page.ShowsAsync("#list", "+ keys"); // of a folder that was not read to its end
        await page.RunAsync("new PerformanceObserver(list => { for (const task of list.getEntries()) longest = Math.max(longest, task.duration); }).observe({ type: 'longtask' })");
        await IsFastAsync(TimeSpan.FromMilliseconds(500), () => LongestTaskAsync("#prefix=many%3A", "many:", async () =>
        {
            await page.ClickAsync("[data-do=read-on]");
            await page.ShowsAsync("#count", "100,000 keys");
            Assert.InRange((await page.RunAsync("document.querySelectorAll('.rows li').length")).GetInt32(), 100, 1_000);
        }));
        await IsFastAsync(TimeSpan.FromSeconds(2), () => LongestTaskAsync("#prefix=large&key=large", "", async () => // it is one long line
        {
            await page.ShowsAsync("#value", "1 MiB");
            await page.ClickAsync("[data-do=whole]");
            await Wait.UntilAsync("the whole value is there", async () => (await page.RunAsync("document.querySelector('#value pre').textContent.length")).GetInt32() == 1 << 20);
        }));
        await Wait.UntilAsync("all these keys are deleted", async () => // one request deletes only some of them, and the lists of other tests would be long
            await Cluster.Client.SendAsync(HttpMethod.Delete, $"{First.Url}/keys?prefix=many:") is { Status: 200 } answer
            && !answer.Json.TryGetProperty("cursor", out _) && !answer.Json.TryGetProperty("error", out _), Long);

        async Task<TimeSpan> LongestTaskAsync(string hash, string folder, Func<Task> act)
        {
            await page.RunAsync($"window.longest = 0; location.hash = '#prefix='; location.hash = '{hash}'");
            await page.ShowsAsync("#path", folder); // the buttons belong to these keys
            await act();
            return TimeSpan.FromMilliseconds((await page.RunAsync("longest")).GetDouble());
        }
    }

    [Fact]
    public async Task Moving_slots_are_shown_with_what_is_left()
    {
        await using BrowserPage page = await OpenAsync("#cluster");
        await page.ShowsAsync("#sentence", "All is well");
        string[] shards = [.. (await ShardedCluster.ShardsAsync(First)).Select(shard => shard.GetProperty("shard").GetString()!)];
        await page.RunAsync("window.told = []; new MutationObserver(() => { const moves = document.querySelector('.moves')?.innerText; if (moves) told.push(moves); }).observe(document.body, { subtree: true, childList: true, characterData: true })");

        // Empty slots move faster than the page polls. They go to and fro until it has seen them, and end at the last shard.
        int moves = 0;
        await Wait.UntilAsync("the page has shown a move", async () =>
        {
            await Cluster.MoveAsync(First, "[[0,1499]]", ++moves % 2 == 1 ? shards[^1] : shards[0]);
            await Wait.UntilAsync("the slots have moved", async () => await Cluster.MovesLeftAsync() == 0, Long);
            return moves % 2 == 1 && (await page.RunAsync("told.length")).GetInt32() > 0;
        }, Long);
        (string first, string last) = (shards[0][..6], shards[^1][..6]);
        Assert.Matches($"from ({first} to {last}|{last} to {first})", (await page.RunAsync("told[0]")).GetString());
        await page.ShowsAsync("#next", "gache cluster rebalance");
    }

    /// <summary>With every kind of content on the page, in both colour schemes, on a large and on a small screen.</summary>
    [Theory]
    [InlineData("en-US", "light", 1280, "All is well")]
    [InlineData("en-US", "dark", 390, "All is well")]
    [InlineData("zh-CN", "dark", 1280, "一切正常")]
    [InlineData("zh-CN", "light", 390, "一切正常")]
    public async Task Axe_finds_nothing(string language, string scheme, int width, string well)
    {
        await SetAsync("read:1", """{"a":1}""");
        await SetAsync("read:2/3", "text");
        await using BrowserPage page = await OpenAsync("#prefix=read%3A&key=read%3A1", language);
        await page.LookAsync(scheme, width);
        await page.ShowsAsync("#sentence", well);
        await page.ShowsAsync("#value pre", "\"a\": 1");
        await Wait.UntilAsync("the watch has begun", async () => (await page.RunAsync("import('/ui/changes.js').then(changes => changes.isWatched('read%3A4'))")).GetBoolean());
        await SetAsync("read:4", "a change");
        await page.ShowsAsync("#changes", "read:4");
        Assert.Equal(language, (await page.RunAsync("document.documentElement.lang === 'en' ? 'en-US' : document.documentElement.lang")).GetString());
        foreach (string view in (string[])["keys", "cluster"])
        {
            await page.ViewAsync(view);
            Assert.True((await page.RunAsync("document.documentElement.scrollWidth <= innerWidth")).GetBoolean(), $"{view} is too wide");
            Assert.Empty(await page.FindBarriersAsync());
        }
    }

    [Fact]
    public async Task A_keyboard_is_enough()
    {
        await SetAsync("board:1", "first");
        await SetAsync("board:2", "second");
        await using BrowserPage page = await OpenAsync();
        await page.ShowsAsync("#sentence", "All is well");
        await page.RunAsync("document.getElementById('prefix').focus()");
        await page.TypeAsync("board:");
        await Wait.UntilAsync("both keys are listed", async () => (await page.RunAsync("document.querySelectorAll(\"[data-key^='board%3A']\").length")).GetInt32() == 2);
        for (int tabs = 0; tabs < 10 && await FocusedAsync() != "1"; tabs++) await page.PressAsync("Tab");
        await page.PressAsync("ArrowDown");
        await page.PressAsync("Enter");
        await page.ShowsAsync("#value pre", "second");
        Assert.Equal("2", await FocusedAsync()); // the focus stays in the list
        await page.PressAsync("Tab");
        Assert.Equal("value", (await page.RunAsync("document.activeElement.id")).GetString());
        await page.PressAsync("Tab"); // reaches the button that closes the key
        await page.PressAsync("Enter");
        Assert.Equal("", await page.TextAsync("#value"));
        Assert.Equal("2", await FocusedAsync()); // and comes back to it

        // A folder takes the place of the row that opened it.
        await page.RunAsync("location.hash = '#prefix='");
        await Wait.UntilAsync("the folder is listed", async () => (await page.RunAsync("document.querySelector(\"[data-prefix='board%3A'].folder\")?.focus() ?? document.activeElement.innerText")).GetString() == "board:");
        await page.PressAsync("Enter");
        Assert.Equal("board:", await FocusedAsync());
        Assert.Equal("path", (await page.RunAsync("document.activeElement.parentElement.id")).GetString());

        async Task<string?> FocusedAsync() => (await page.RunAsync("document.activeElement.innerText")).GetString();
    }

    [Fact]
    public async Task With_a_key_the_page_asks_for_a_token_once_and_shows_what_that_may_see()
    {
        using var folder = new TestFolder();
        await ToolAsync("key", "new", "cluster.key");
        await using var node = new Node("node1", folder["node1"], null, "--cluster-key", folder["cluster.key"]) { HasRaft = false, From = folder.Path };
        await node.StartReadyAsync();
        string reader = await NewUser.AddAsync(node, folder, "ann", "--read", "app/");
        string writer = await NewUser.AddAsync(node, folder, "bob", "--read", "", "--write", "", "--observe");
        await using (var curl = new ChildProcess("curl", "curl", ["-sSf", "--retry", "5", "-u", LoginOf(writer), "-d", "shown", $"{node.Url}/key/app/1"], folder.Path)) Assert.Equal(0, await curl.ExitAsync(Long));

        await using BrowserPage page = await BrowserPage.OpenAsync(folder["browser"]);
        await page.GoToAsync($"{node.Url}/ui");
        await page.ShowsAsync("#token", "This cluster needs a login.");
        await page.RunAsync("""
            const plain = fetch;
            const both = Promise.withResolvers();
            let answers = 0;
            window.fetch = async (path, options) => {
              const answer = await plain(path, options);
              if (path === '/access/me' && ++answers === 2) both.resolve();
              await both.promise;
              return answer;
            };
            document.getElementById('secret').value = 'wrong';
            for (const click of [1, 2]) document.querySelector('#login-form button').click(); // a double click, whose answers come together
            """);
        await page.ShowsAsync("#token", "This password or token is not valid.");
        await LogInAsync(reader); // the whole file
        await page.ClickAsync("[data-prefix='app%2F']");
        await page.ClickAsync("[data-key='app%2F1']");
        await page.ShowsAsync("#value pre", "shown");
        Assert.DoesNotContain("-X DELETE", await page.TextAsync("#value"), StringComparison.Ordinal);
        Assert.Equal("", await page.TextAsync("#shards"));
        Assert.Equal("Keys\nSearch\nConsole", await page.TextAsync("header nav")); // and no link to the rest
        Assert.True((await page.RunAsync("create.hidden && !document.querySelector('#value .actions')")).GetBoolean());
        await page.ViewAsync("console");
        await page.EnterAsync("#line", "GET app/1");
        await page.ShowsAsync("#replies", "\"shown\"");
        await page.EnterAsync("#line", "DEL app/1");
        await page.ShowsAsync("#replies", "NOPERM");
        await page.ViewAsync("keys");
        Assert.Equal("HTTP API", await page.TextAsync("footer"));
        await page.RunAsync("location.hash = '#prefix=other%2F'");
        await page.ShowsAsync("#changes", "Choose a prefix that you have permission to read.");
        await page.RunAsync("history.back()");
        await page.ShowsAsync("#value pre", "shown");

        await page.ReloadAsync();
        await page.ShowsAsync("#value pre", "shown"); // without asking again
        await ToolAsync("access", "revoke", "ann", "--at", node.Api, "--as", "cluster.key");
        await page.ShowsAsync("#token", "This password or token is not valid.");
        Assert.Equal("", (await page.RunAsync("document.getElementById('value').textContent")).GetString()); // what it could see is gone, too
        Assert.Equal("", await page.TextAsync("#replies"));
        Assert.Null((await page.RunAsync("sessionStorage.getItem('gache-history')")).GetString());
        await LogInAsync(await ToolAsync("access", "token", "ann", "--at", node.Api, "--as", "cluster.key"));
        await page.ShowsAsync("#value pre", "shown");
        await page.ReloadByAsync(() => page.ClickAsync("[data-do=log-out]"));
        await page.ShowsAsync("#token", "This cluster needs a login.");
        await LogInAsync(LoginOf(writer).Split(':')[1]);
        await page.ShowsAsync("#shards", node.Api);
        await page.ShowsAsync("#value", "-K bob.curl");
        Assert.Equal("null", (await page.RunAsync("JSON.stringify(localStorage.getItem('gache-token'))")).GetString());

        async Task LogInAsync(string secret)
        {
            await page.RunAsync($"document.getElementById('secret').value = {JsonSerializer.Serialize(secret.ReplaceLineEndings(" "))}");
            await page.ClickAsync("#login-form button");
        }

        // On a busy machine the tool may give up before the node answers.
        Task<string> ToolAsync(params string[] arguments) => Wait.ForAsync($"{string.Join(' ', arguments)} succeeds", async () =>
        {
            await using var tool = new ChildProcess("tool", ServerBinary.Cli, arguments, folder.Path);
            return await tool.ExitAsync(Long) == 0 ? string.Join('\n', tool.Output.Lines) : null;
        }, Long);

        static string LoginOf(string file) => file.Split('\n').First(line => line.StartsWith("user", StringComparison.Ordinal)).Split('"')[1];
    }

    [Fact]
    public async Task With_a_password_the_page_shows_the_cluster_only_after_a_login()
    {
        const string Password = "open: sesame \u5bc6";
        using var folder = new TestFolder();
        await using var node = new Node("node1", folder["node1"], null, "--requirepass", Password) { HasRaft = false };
        await node.StartReadyAsync();
        await using BrowserPage page = await BrowserPage.OpenAsync(folder["browser"]);
        await page.GoToAsync($"{node.Url}/ui");
        await page.ShowsAsync("#token", "This cluster needs a login.");
        await page.RunAsync("user.focus()");
        await page.PressAsync("Tab");
        await page.UntilAsync("document.activeElement.matches('#secret:has(+ button)')"); // the name, the password, and then the button
        await LogInAsync(user: "ann");
        await page.ShowsAsync("#token", "This password or token is not valid.");
        Assert.Equal("", await page.TextAsync("#shards"));
        await LogInAsync(user: "");
        await page.ShowsAsync("#shards", node.Api);
        await page.ShowsAsync("#keys", "curl -u default -L");
        await page.ClickAsync("#create");
        await page.FillAsync("#new-name", "greeting");
        await page.FillAsync("#text", "hello");
        await page.ClickAsync("#save");
        await page.ShowsAsync("#value pre", "hello");

        using var admin = new Client();
        (string, string) login = ("Authorization", $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"default:{Password}"))}");
        await admin.SendAsync(HttpMethod.Put, $"{node.Url}/apps/shop", "{}"u8.ToArray(), login);
        await page.ViewAsync("cluster");
        await page.ShowsAsync("#apps", "shop");

        async Task LogInAsync(string user)
        {
            await page.RunAsync($"document.getElementById('secret').value = '{Password}'");
            await page.RunAsync($"document.getElementById('user').value = '{user}'");
            await page.ClickAsync("#login-form button");
        }
    }

    /// <summary>Checks the time of an act, unless the machine's load is so high that times say nothing.</summary>
    /// <param name="limit">The longest time that is fast enough.</param>
    /// <param name="act">Returns how long it took.</param>
    private static Task IsFastAsync(TimeSpan limit, Func<Task<TimeSpan>> act) => StallMeter.RoundAsync(limit, async () =>
    {
        TimeSpan took = await act();
        TestContext.Current.TestOutputHelper?.WriteLine($"it took {took.TotalMilliseconds:0} ms");
        if (!Nine.IsBusy) TimeLimitException.ThrowIfLonger(took, limit);
    });

    private static async Task<string?> ColourAsync(BrowserPage page, string selector, string property) =>
        (await page.RunAsync($"getComputedStyle(document.querySelector('{selector}')).{property}")).GetString();

    private async Task<BrowserPage> OpenAsync(string hash = "", string language = "en-US", bool staysAtNode = false)
    {
        BrowserPage page = await BrowserPage.OpenAsync(Cluster.Folder[$"browser{Guid.NewGuid():N}"], language);
        await page.GoToAsync($"{First.Url}/ui{hash}", staysAtNode);
        return page;
    }

    /// <summary>Types a line into a shell, in a folder of its own. curl repeats what an election refuses, and fails if the answer is an error.</summary>
    private static async Task<(int ExitCode, string Output)> TypeAsync(string line)
    {
        using var folder = new TestFolder();
        await File.WriteAllTextAsync(folder[".curlrc"], "fail\nretry = 4\n", TestContext.Current.CancellationToken);
        await using var shell = new ChildProcess("shell", "bash", ["-c", line], folder.Path, new Dictionary<string, string> { ["CURL_HOME"] = folder.Path });
        return (await shell.ExitAsync(Long), string.Join('\n', shell.Output.Lines));
    }

    /// <summary>Types a line until it succeeds, and returns its output. An election may last longer than curl repeats, and <c>/batch</c> answers 200 even if a command failed.</summary>
    private static Task<string> SucceedsAsync(string line) => Wait.ForAsync($"{line} succeeds", async () =>
        await TypeAsync(line) is (0, var output) && !output.Contains("\"error\"", StringComparison.Ordinal) ? output : null, Long);

    private async Task SetAsync(string key, string value, string query = "") =>
        await Wait.UntilAsync($"{key} is written", async () => (await Cluster.Client.FollowAsync(HttpMethod.Post, $"{First.Key(key)}?{query}", Encoding.UTF8.GetBytes(value))).Status == 200);

    private Task BatchAsync(params object[] commands) => BatchAsync(First, commands);

    /// <summary>Carries out commands that may be repeated, until each has succeeded.</summary>
    private async Task BatchAsync(Node node, params object[] commands)
    {
        byte[] body = Encoding.UTF8.GetBytes(string.Join('\n', commands.Select(command => JsonSerializer.Serialize(command))));
        await Wait.UntilAsync($"{commands.Length} commands succeed", async () =>
            await Cluster.Client.FollowAsync(HttpMethod.Post, $"{node.Url}/batch", body) is { Status: 200 } answer && !answer.Text.Contains("\"error\"", StringComparison.Ordinal));
    }

    /// <summary>Three shards of three nodes, for all tests of the class.</summary>
    public sealed class Nine : IAsyncLifetime
    {
        internal ShardedCluster Cluster { get; private set; } = null!;

        /// <summary>True if the machine has more to do than it can. Then times say nothing.</summary>
        internal static bool IsBusy => double.Parse(File.ReadAllText("/proc/loadavg").Split(' ')[0], CultureInfo.InvariantCulture) > 2 * Environment.ProcessorCount;

        public async ValueTask InitializeAsync() => Cluster = await ShardedCluster.StartAsync(replicas: 3);

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();
    }
}
