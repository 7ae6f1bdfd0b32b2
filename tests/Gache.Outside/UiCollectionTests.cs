using System.Diagnostics;
using System.Globalization;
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
    public async Task A_filter_pages_through_all_matches_and_follows_changes()
    {
        await AskAsync("DEL sieve", $"RPUSH sieve {string.Join(' ', Enumerable.Range(0, 2_400).Select(n => n % 30 == 0 ? "Hit" : "no"))}");
        await OpenAsync("sieve&key=sieve");
        await Page.ShowsAsync(".pages", "1 to 50");
        await Page.EnterAsync("#filter", "hIT");
        await Page.ShowsAsync(".pages", "page: 50. Searched 1,471 of 2,400.");
        await Page.ClickAsync("[data-page=next]");
        await Page.ShowsAsync(".pages", "page: 30. Searched 2,400 of 2,400.");
        await Page.ClickAsync("[data-change=edit]");
        await Page.FillAsync("#text", "Hitch");
        await Page.ClickAsync("#save");
        await Page.ShowsAsync(".items", "1500\tHitch");
        await AskAsync("RPUSH sieve hit-last");
        await Page.ShowsAsync(".items", "2400\thit-last");
        await Page.RunAsync("location.hash = '#prefix=other&key=sieve'"); // no watch reports its changes now
        await Page.ShowsAsync(".pages", "1 to 50");
        await Page.EnterAsync("#filter", "last");
        await Page.ShowsAsync(".pages", "page: 1.");
        await AskAsync("RPUSH sieve very-last");
        await Page.ShowsAsync(".items", "2401\tvery-last");
        Assert.Empty(Page.Faults);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(6)]
    public async Task Each_listed_key_opens_although_no_url_can_name_it(int db)
    {
        string java = "odd:\u00ac\u00ed\0\u0005t", huge = $"odd:{new string('k', 3_000)}:";
        string many = string.Join(' ', Enumerable.Range(0, 60).Select(n => $"item{n}"));
        (string Command, string Shown)[] keys =
        [
            ($"HSET {java}1 f java", "f\tjava"), ($"ZADD {java}2 1.5 m", "m\t1.5"), ($"SET {java}3 text", "text"),
            ($"XADD {java}4 1-1 f entry", "f entry"), ($"SADD {huge}1 member", "member\tEdit"), ($"SET {huge}2 long", "long"),
            ($"JSON.SET {huge}3 $ [7]", "[\n  7\n]"), ($"RPUSH {huge}4 {many}", "49\titem49"),
        ];
        await AskAsync([$"SELECT {db}", .. keys.Select(key => key.Command), "SET  nameless"]);
        await Page.RunAsync($"location.hash = '#prefix=&db={db}&key='");
        await Page.ShowsAsync("#value pre", "nameless");
        await Page.RunAsync($"location.hash = '#prefix=odd%3A&db={db}'");
        await Page.ShowsAsync("#count", "8 keys");
        for (int at = 0; at < keys.Length; at++)
        {
            if (at == 4) await Page.ClickAsync(".rows .folder"); // its name is too long for a prefix
            await Page.ClickAsync($".rows [data-key$='{(at < 4 ? "t" : "%3A")}{(at % 4) + 1}']");
            await Page.ShowsAsync("#value", keys[at].Shown);
        }

        await Page.ClickAsync("[data-page=next]");
        await Page.ClickAsync("[data-field='50-item50'] + td [data-change=edit]");
        await Page.FillAsync("#text", "changed");
        await Page.ClickAsync("#save");
        await Page.ShowsAsync(".items", "50\tchanged");
        await AskAsync($"SELECT {db}", $"DEL {huge}4");
        await Page.ShowsAsync("#value", "does not exist any more");
        await Page.ShowsAsync("#count", "3 keys");
        Assert.Empty(Page.Faults);
    }

    [Fact]
    public async Task A_typed_address_is_followed_and_so_is_the_TTL_of_the_open_key()
    {
        await AskAsync("SET user:1 ann");
        await Page.RunAsync("location.hash = '#prefix=user:&key=user%3a1'");
        await Page.ShowsAsync("#value .facts", "never expires");
        await AskAsync("SET user:2 bob", "EXPIRE user:1 100000");
        await Page.ShowsAsync("#count", "2 keys");
        await Page.ShowsAsync("#value .facts", "expires in 1 d 3 h");
        await Page.ShowsAsync(".rows .open", "1 d 3 h");
        await AskAsync("PERSIST user:1");
        await Page.ShowsAsync("#value .facts", "never expires");
    }

    /// <summary>A browser has six connections to a host. Small windows are all visible, unlike tabs.</summary>
    [Fact]
    public async Task Seven_windows_all_follow_a_change_and_a_hidden_one_holds_no_stream()
    {
        await AskAsync("SET tabs:1 old");
        await OpenAsync("tabs%3A&key=tabs%3A1");
        await Page.RunAsync("window.others = []; window.all = () => [window, ...others].map(one => one.document.body?.innerText ?? '')");
        try
        {
            for (int count = 1; count < 7; count++)
            {
                await Page.RunAsync("others.push(open('/ui#prefix=tabs%3A', '_blank', 'popup,width=900,height=500'))");
                await Page.UntilAsync("others.at(-1).document.body?.innerText.includes('No changes yet.')");
            }

            await Page.ClickAsync("[data-do=edit]");
            await Page.RunAsync("text.value = 'from one of seven'");
            await Page.ClickAsync("#save");
            await Page.ShowsAsync("#value pre", "from one of seven");
            await Page.UntilAsync("all().every(text => text.includes('from one of seven'))");
            await Page.ShowsAsync("#sentence", "All is well");
        }
        finally
        {
            await Page.RunAsync("others.forEach(one => one?.close())");
        }

        await WatchersAsync(1);
        await HideAsync("true");
        await WatchersAsync(0);
        await AskAsync("SET tabs:2 meanwhile");
        await HideAsync("false");
        await Page.ShowsAsync("#changes", "meanwhile");
        Assert.Empty(Page.Faults);

        Task HideAsync(string isHidden) => Page.RunAsync($$"""
            Object.defineProperty(document, 'hidden', { value: {{isHidden}}, configurable: true });
            document.dispatchEvent(new Event('visibilitychange'));
            """);

        Task WatchersAsync(int count) => Wait.UntilAsync($"the nodes have {count} watchers", async () =>
        {
            using var client = new Client();
            Answer[] pages = await Task.WhenAll(three.Shard.Nodes.Select(node => client.SendAsync(HttpMethod.Get, $"{node.Url}/metrics")));
            return pages.SelectMany(page => page.Text.Split('\n'))
                .Where(line => line.StartsWith("gache_watchers", StringComparison.Ordinal))
                .Sum(line => int.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture)) == count;
        });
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
