using System.Diagnostics;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Looks at collections in <c>/ui</c> of a follower, while a Redis client changes them.</summary>
public sealed class UiCollectionTests(UiCollectionTests.Three three) : IClassFixture<UiCollectionTests.Three>
{
    private const string Rows = """
        [...document.querySelectorAll('.items tr')]
          .map(row => [...row.cells].slice(0, -1).map(cell => cell.innerText).join('\t')).join('\n')
        """;

    private BrowserPage Page => three.Page;

    [Fact]
    public async Task Each_type_is_listed_with_its_size_and_opens_as_a_table_without_a_line_that_overwrites_it()
    {
        await AskAsync(
            "HSET all:hash name Ann", "RPUSH all:list a b", "SADD all:set m", "ZADD all:zset 1.5 low +inf high", "XADD all:stream 1-1 f v",
            "EXPIRE all:zset 100000");
        await OpenAsync("all%3A");
        (string Type, string Name, string Size, string Table)[] expected =
        [
            ("hash", "hash", "1 field", "Field\tValue\nname\tAnn"),
            ("list", "list", "2 items", "Index\tValue\n0\ta\n1\tb"),
            ("set", "set", "1 member", "Member\nm"),
            ("stream", "stream", "1 entry", "ID\tFields\n1-1\tf v"),
            ("zset", "sorted set", "2 members", "Member\tScore\nlow\t1.5\nhigh\tinf"),
        ];
        foreach ((string type, string name, string size, string table) in expected)
        {
            await Page.ShowsAsync("#list", $"{type}\n{name}\n{size}");
            await Page.ClickAsync($".rows [data-key='all%3A{type}']");
            await Page.ShowsAsync("#value .facts", size);
            Assert.Equal(table, (await Page.RunAsync(Rows)).GetString()!.TrimEnd());
            await Page.ShowsAsync("#value .facts", type == "zset" ? "expires in 1 d 3 h" : "never expires");
            Assert.Matches(@"revision \d", await Page.TextAsync("#value .facts"));
            Assert.Contains($"/key/all:{type}?format=json'", await Page.TextAsync("#value .lines"), StringComparison.Ordinal);
            Assert.DoesNotContain("Change", await Page.TextAsync("#value .lines"), StringComparison.Ordinal);
        }

        await AskAsync("SET all:zset text");
        await Page.ShowsAsync("#value pre", "text");
        await Page.ShowsAsync("#list", "zset\nstring\n4 B\n–");
        Assert.Empty(Page.Faults);
    }

    [Fact]
    public async Task Pages_are_turned_and_the_first_one_comes_back_when_the_list_becomes_short()
    {
        await AskAsync($"RPUSH long {string.Join(' ', Enumerable.Range(0, 140).Select(n => $"job{n}"))}");
        await OpenAsync("long&key=long");
        await Page.ShowsAsync(".pages", "1 to 50");
        await TurnAsync("next", "50\tjob50");
        await TurnAsync("next", "139\tjob139");
        await Page.ShowsAsync(".pages", "101 to 140");
        await TurnAsync("previous", "99\tjob99");
        await AskAsync("LSET long 60 changed");
        await Page.ShowsAsync(".items", "60\tchanged");
        await AskAsync("LTRIM long -2 -1");
        await Page.ShowsAsync(".items", "0\tjob138");
        await AskAsync("DEL long");
        await Page.ShowsAsync("#value", "This key does not exist any more.");
        Assert.Equal("", await Page.TextAsync("#value .lines"));

        async Task TurnAsync(string to, string row)
        {
            await Page.ClickAsync($"[data-page={to}]");
            await Page.ShowsAsync(".items", row);
        }
    }

    [Theory]
    [InlineData("light", 1366)]
    [InlineData("dark", 390)]
    public async Task Items_are_only_text_and_a_long_one_opens_in_full(string scheme, int width)
    {
        string key = $"odd{width}", job = $$"""{"args":"{{new string('x', 500)}}","last":1}""";
        await AskAsync(
            $"HSET {key} <img/src=x/onerror=alert(1)> {job}", $"EVAL redis.call('HSET',KEYS[1],'\\255','\\226\\128\\174') 1 {key}");
        await Page.LookAsync(scheme, width);
        await OpenAsync($"{key}&key={key}");
        await Page.ShowsAsync(".items", "<img/src=x/onerror=alert(1)>");
        await Page.ShowsAsync(".items", "\\xff\t\\u{202e}");
        Assert.DoesNotContain("last", await Page.TextAsync(".items"), StringComparison.Ordinal);
        await Page.ClickAsync("[data-item]");
        await Page.ShowsAsync("#item pre", "\"last\": 1");
        Assert.Equal(0, (await Page.RunAsync("document.images.length")).GetInt32());
        Assert.True((await Page.RunAsync("document.documentElement.scrollWidth <= innerWidth")).GetBoolean(), "the page is too wide");
        Assert.Empty(await Page.FindBarriersAsync());
        Assert.Empty(Page.Faults);
    }

    [Fact]
    public async Task A_busy_queue_is_followed_with_one_read_a_second_and_a_watch_without_values()
    {
        await AskAsync("RPUSH busy:queue first");
        await OpenAsync("busy%3A&key=busy%3Aqueue");
        await Page.ShowsAsync(".items", "first");
        await Page.ShowsAsync("#changes", "No changes yet.");
        await AskAsync("SET busy:calm once");
        var clock = Stopwatch.StartNew();
        await Page.RunAsync("{ const plain = fetch; window.asked = []; fetch = (path, more) => (asked.push(path), plain(path, more)); }");

        // The changes do not stop before the page has shown three states.
        HashSet<string> shown = [];
        await Wait.UntilAsync("the page follows the queue", async () =>
        {
            await AskAsync([.. Enumerable.Repeat("LPUSH busy:queue job", 100)]);
            shown.Add(await Page.TextAsync("#value .facts"));
            return shown.Count > 3;
        });
        string length = (await AskAsync("LPUSH busy:queue last"))[0].TrimStart(':');
        string? count = (await Page.RunAsync($"({length}).toLocaleString('en')")).GetString();
        await Page.ShowsAsync(".items", "0\tlast");
        await Page.ShowsAsync("#list", $"list\n{count} items");
        await Page.ShowsAsync("#changes", $"list · {count}");
        await Page.ShowsAsync("#changes", "busy:calm"); // the queue has not pushed it out

        string[] asked = (await Page.RunAsync("asked")).Deserialize<string[]>()!;
        int pages = asked.Count(path => path.Contains("format=json", StringComparison.Ordinal));
        Assert.InRange(pages, 2, clock.Elapsed.TotalSeconds + 3);
        Assert.DoesNotContain("/batch", asked); // it would pack the whole list
        Assert.Contains("/watch?prefix=busy%3A&values=false", asked);
    }

    [Fact]
    public async Task A_search_by_pattern_and_type_follows_changes_and_survives_a_reload()
    {
        await AskAsync($"MSET {string.Join(' ', Enumerable.Range(1, 300).Select(n => $"shop:user:{n} v"))}", "HSET shop:[a*]:7 f v");
        await OpenAsync("nothing");
        (string Text, int Count)[] searches = [("shop:user:*", 300), ("*p:user:[^3-9]?", 20), (@"shop:\[a\*]", 1), ("shop:*:7", 2)];
        foreach ((string text, int count) in searches)
        {
            await Page.EnterAsync("#prefix", text);
            await CountsAsync(count);
        }

        await Page.RunAsync("type.value = 'hash'; type.dispatchEvent(new Event('change'))");
        await CountsAsync(1);
        await Page.ReloadAsync();
        await CountsAsync(1);
        await AskAsync("HSET shop:cart:8 f v", "SET shop:[a*]:7 text", "HSET shop:cart:7 f v");
        await Page.ShowsAsync("#list", "cart:7");
        await CountsAsync(1);
        Assert.Empty(Page.Faults);

        Task CountsAsync(int keys) =>
            Wait.UntilAsync($"{keys} keys are found", async () => (await Page.TextAsync("#count")).TrimEnd('s') == $"{keys} key");
    }

    [Fact]
    public async Task A_stream_begins_with_its_newest_entry_and_its_groups_follow_their_consumers()
    {
        await AskAsync([.. Enumerable.Range(1, 120).Select(n => $"XADD orders {n}-0 n {n}"), "XGROUP CREATE orders <b>bills 0"]);
        await OpenAsync("orders&key=orders");
        await Page.ShowsAsync(".stream td", "120-0");
        await Page.ShowsAsync("#groups", "<b>bills\t0\t120\t0\t0-0");
        await Page.ClickAsync("[data-page=next]");
        await Page.ShowsAsync(".stream td", "70-0");
        await AskAsync("XREADGROUP GROUP <b>bills ann COUNT 3 STREAMS orders >", "XACK orders <b>bills 1-0");
        await Page.ShowsAsync("#groups", "<b>bills\t1\t117\t2\t3-0");
        await Page.ShowsAsync("#pending tbody tr", "2-0\tann");
        await Page.ClickAsync("[data-do=oldest]");
        await Page.ShowsAsync(".stream tbody tr:last-child", "50-0");
        await Page.ClickAsync("[data-do=newest]");
        await Page.ShowsAsync(".stream td", "120-0");
        await AskAsync("SET orders text");
        await Page.ShowsAsync("#value pre", "text");
        Assert.Empty(Page.Faults);
    }

    [Fact]
    public async Task The_console_runs_only_what_the_user_types_and_confirms_and_its_replies_are_text()
    {
        await Page.ViewAsync("console");
        await RunAsync("select 3", "OK");
        await Page.ShowsAsync("#prompt", "db 3");
        await RunAsync("""RPUSH FLUSHDB '<img src=x>' "\xff" "a\nb" ''""", "(integer) 4");
        await RunAsync("INCRBY n 9007199254740993", "(integer) 9007199254740993");
        await RunAsync("AUTH secret", "not supported");
        await Page.PressAsync("ArrowUp");
        await Page.ShowsAsync("#hint", "INCRBY key");
        await Page.EnterAsync("#line", "SET n \"open");
        await Page.ShowsAsync("#hint", "A closing quote is missing");
        await Page.EnterAsync("#line", "multi");
        await Page.ShowsAsync("#hint", "For a transaction, use EVAL");
        await Page.EnterAsync("#line", "BLPOP nothing 0");
        await Page.ClickAsync("#abort");
        await Page.ShowsAsync("#replies", "may or may not have run");

        await Page.ClickAsync("[data-key=FLUSHDB]");
        await Page.RunAsync("location.hash = '#console&db=3&line=FLUSHDB'");
        await Page.EnterAsync("#line", """ "\x66lushDB" """);
        await Page.ShowsAsync("#question", "can delete");
        Assert.Empty(await Page.FindBarriersAsync());
        await Page.PressAsync("Enter"); // cancels
        await RunAsync("LRANGE FLUSHDB 0 -1", "1) \"<img src=x>\"\n2) \"\\xff\"\n3) \"a\\nb\"\n4) \"\"");
        await Page.EnterAsync("#line", "flushdb");
        await Page.ClickAsync("#confirm");
        await Page.ShowsAsync("#list", "Database 3 is empty");
        await Page.ShowsAsync("#replies", "flushdb\nOK");
        await RunAsync("SELECT 0", "OK");
        Assert.DoesNotContain("secret", await Page.TextAsync("#replies"), StringComparison.Ordinal);
        Assert.Empty(Page.Faults);

        async Task RunAsync(string line, string reply)
        {
            await Page.EnterAsync("#line", line);
            await Page.ShowsAsync("#replies > :last-child samp", reply);
        }
    }

    [Fact]
    public async Task A_filter_pages_through_all_matches_and_an_items_button_only_prepares_its_command()
    {
        await AskAsync("DEL sieve", $"RPUSH sieve {string.Join(' ', Enumerable.Range(0, 2_400).Select(n => n % 30 == 0 ? "Hit" : "no"))}");
        await OpenAsync("sieve&key=sieve");
        await Page.ShowsAsync(".pages", "1 to 50");
        await Page.EnterAsync("#filter", "hIT");
        await Page.ShowsAsync(".pages", "page: 50. Searched 1,471 of 2,400.");
        await Page.ClickAsync("[data-page=next]");
        await Page.ShowsAsync(".pages", "page: 30. Searched 2,400 of 2,400.");
        await Page.ClickAsync("[data-prepare=edit]");
        Assert.Equal("#console LSET sieve 1500 Hit", (await Page.RunAsync("`${location.hash} ${line.value}`")).GetString());
        await Page.TypeAsync("ch");
        await Page.PressAsync("Enter");
        await Page.ShowsAsync("#replies", "Hitch\nOK");
        await Page.RunAsync("history.back()");
        await Page.ShowsAsync(".items", "1500\tHitch");

        await AskAsync("SADD signs {\"a\":1} it's\r\n\"\\ \u00ff\0\"\\");
        await OpenAsync("signs&key=signs");
        for (int left = 3; left > 0; left--)
        {
            await Page.ShowsAsync("#value .facts", $"{left} member");
            await Page.ClickAsync("[data-prepare=remove]");
            Assert.Equal($":{left}", (await AskAsync("SCARD signs"))[0]);
            await Page.PressAsync("Enter");
            await Page.ShowsAsync("#replies > :last-child samp", "(integer) 1");
            await Page.ViewAsync("keys");
        }

        Assert.Empty(Page.Faults);
    }

    private async Task OpenAsync(string prefix)
    {
        await Page.RunAsync($"location.hash = '#prefix={prefix}'");
        await Wait.UntilAsync("the watch has begun", async () => (await Page.RunAsync(
            $"import('/ui/changes.js').then(changes => changes.isWatched('{prefix}'))")).GetBoolean());
    }

    private async Task<string[]> AskAsync(params string[] commands)
    {
        using var redis = new RedisCaller(three.Shard.First);
        string[] replies = await redis.RepeatAsync(commands);
        Assert.DoesNotContain(replies, reply => reply.StartsWith('-'));
        return replies;
    }

    /// <summary>Three nodes and a browser, for all tests of the class.</summary>
    public sealed class Three : IAsyncLifetime
    {
        internal Shard Shard { get; private set; } = null!;

        internal BrowserPage Page { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            Shard = await Shard.StartAsync(3, [.. Shard.Steady, "--redis-mode", "standalone"]);
            Node leader = await Shard.LeaderAsync();
            Page = await BrowserPage.OpenAsync(Shard.Folder["browser"]);
            await Page.GoToAsync($"{Shard.Nodes.First(node => node != leader).Url}/ui");
            await Page.ShowsAsync("#count", "0 keys");
        }

        public async ValueTask DisposeAsync()
        {
            if (Page is not null) await Page.DisposeAsync();
            if (Shard is not null) await Shard.DisposeAsync();
        }
    }
}
