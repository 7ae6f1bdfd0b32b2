using System.Text;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Looks at applications in <c>/ui</c>: as their team, as the operator, and as a user who may only read.</summary>
public sealed class UiApplicationTests(UiApplicationTests.Shop shop) : IClassFixture<UiApplicationTests.Shop>
{
    private const string Password = "open-sesame";

    private BrowserPage Page => shop.Page;

    [Fact]
    public async Task An_applications_login_shows_its_keys_indexes_memory_and_hit_rate()
    {
        string blog = await shop.AddAsync("blog", """{"memoryBytes":8388608}""");
        await shop.AskAsync(blog, [
            "FT.CREATE posts PREFIX 1 post: SCHEMA title TEXT", "HSET post:1 title hello", "SET same of-blog",
            .. Enumerable.Range(0, 8_000).Select(n => n % 4 == 0 ? "GET none" : "GET same"), "SELECT 3", "SET far away"]);
        await LogInAsync(blog);
        await Page.ShowsAsync("#count", "2 keys");
        await Page.ShowsAsync("#usage", "of 8 MiB");
        Assert.Matches(@"^Application blog\s+Keys 3\s+Memory \d.*\s+Hit rate 75 %", await Page.TextAsync("#usage"));
        await Page.ShowsAsync("#databases", "database 3");
        await Page.ClickAsync(".rows [data-key=same]");
        await Page.ShowsAsync("#value", "curl -u blog -L");
        await shop.AskAsync(blog, "SET same changed");
        await Page.ShowsAsync("#changes", "changed");
        await Page.ViewAsync("search");
        await Page.ShowsAsync("#hits", "post:1\thello");
        await Page.ViewAsync("top");
        await Page.ShowsAsync("#top-largeKeys", "post:1");
        Assert.Equal("Keys\nSearch\nConsole\nTop", await Page.TextAsync("header nav"));
        Assert.Empty(Page.Faults);
    }

    [Fact]
    public async Task An_applications_URL_logs_in_and_its_user_gets_a_curl_line_with_a_name()
    {
        string wiki = await shop.AddAsync("wiki", "{}");
        await shop.AskAsync(wiki, "SET page text");
        await shop.AskAsync(Password, "CLIENT APPLICATION wiki", "ACL SETUSER writer on >s3cret ~* &* +@all");
        await LogInAsync($"redis://wiki:{wiki}@127.0.0.1:8000");
        await Page.ShowsAsync("#usage", "Application wiki");
        await LogInAsync("writer:s3cret");
        await Page.ClickAsync(".rows [data-key=page]");
        await Page.ShowsAsync("#value", "curl -u writer -L");
    }

    [Fact]
    public async Task The_operator_chooses_an_application_and_sees_that_it_is_full()
    {
        string full = await shop.AddAsync("full", """{"memoryBytes":1048576}""");
        await shop.AskAsync(full, "FT.CREATE own PREFIX 1 doc: SCHEMA t TEXT", "SET same inside", $"SET big {new string('x', 1_100_000)}");
        await LogInAsync(Password);
        await Page.ViewAsync("cluster");
        await Page.ShowsAsync("#apps", "of 1 MiB full");
        await Page.ShowsAsync("#advice", "quota-low");
        Assert.DoesNotContain("All is well", await Page.TextAsync("#health"), StringComparison.Ordinal);
        await Page.ViewAsync("top");
        await Page.ShowsAsync("#totals", "Keys outside applications");
        await Page.ShowsAsync("#top-applications", "full\n\t2\t1");

        await Page.ReloadByAsync(() => Page.RunAsync("app.value = 'full'; app.dispatchEvent(new Event('change'))"));
        await Page.ShowsAsync("#top-largeKeys", "big");
        await Page.ShowsAsync("#usage", "of 1 MiB full");
        Assert.Empty(await Page.FindBarriersAsync());
        await Page.ViewAsync("search");
        await Page.ShowsAsync("#indexes", "own");
        await Page.ViewAsync("keys");
        await Page.ClickAsync(".rows [data-key=same]");
        await Page.ShowsAsync("#value pre", "inside");
        await Page.ShowsAsync("#value .lines", "-H 'Gache-Application: full'");
        await Page.ClickAsync("[data-do=delete]");
        await Page.ClickAsync(".change button.bad");
        await Page.ShowsAsync("#count", "1 key");
        Assert.Equal(["\"outside\"", ":0"], [.. await shop.AskAsync(Password, "GET same"), .. await shop.AskAsync(full, "EXISTS same")]);

        await LogInAsync(full);
        await Page.ShowsAsync("#advice", "alarm");
        Assert.Equal("This node is ready, but an alarm is raised.", await Page.TextAsync("#sentence"));
        Assert.Empty(Page.Faults);
    }

    [Fact]
    public async Task A_reader_gets_no_button_that_writes_and_a_refusal_is_not_repeated()
    {
        await shop.AddAsync("closed", "{}");
        await shop.AskAsync(Password, "ACL SETUSER reader on >letmein ~* &* +@all -@write", "SELECT 1", "RPUSH jobs a");
        await LogInAsync("reader:letmein");
        await Page.RunAsync("location.hash = '#prefix=&db=1&key=jobs'");
        await Page.ShowsAsync(".items", "0\ta");
        await Page.ViewAsync("search");
        await Page.ShowsAsync("#indexes", "There is no index.");
        const string Writing = "[data-change], [data-do=delete], [data-do=ttl], [data-do=prepare-search], #create:not([hidden])";
        Assert.Equal(0, (await Page.RunAsync($"document.querySelectorAll('{Writing}').length")).GetInt32());

        await Page.ReloadByAsync(() => Page.GoToAsync($"{shop.Node.Url}/ui?app=closed"));
        await Page.ShowsAsync("#count", "only an administrator");
        await Page.ShowsAsync("#changes", "only an administrator");
        Assert.DoesNotContain("0 keys", await Page.TextAsync("#count"), StringComparison.Ordinal);
        await Page.RunAsync("{ const plain = fetch; window.asked = []; fetch = (path, more) => (asked.push(path), plain(path, more)); } 0");
        await Page.UntilAsync("asked.filter(path => path.startsWith('/readyz')).length > 4"); // longer than any pause before a retry
        Assert.Equal("", (await Page.RunAsync("asked.filter(path => /^.(keys|watch)/.test(path)).join()")).GetString());
        Assert.Empty(Page.Faults);
    }

    [Fact]
    public async Task A_notice_never_stands_below_all_is_well()
    {
        string? text = (await Page.RunAsync("""
            import('/ui/health.js').then(health => health.judge({
              isReady: true, lines: ['ready'], shards: [{ shard: 'abcdef', leader: 'a', members: [{ apiAddr: 'a' }] }],
              alarms: { alarms: [{ code: 'maintenance', text: 'paused', nodes: ['a'] }],
                verdict: { finding: 'well', shard: '', silent: [] } },
            }).text)
            """)).GetString();
        Assert.Equal("All keys are served. Read the notice below.", text);
    }

    private async Task LogInAsync(string secret)
    {
        await Page.RunAsync("sessionStorage.clear()");
        await Page.ReloadByAsync(() => Page.GoToAsync($"{shop.Node.Url}/ui?at={Guid.NewGuid():N}"));
        await Page.ShowsAsync("#token", "This cluster needs a login.");
        string[] parts = secret.StartsWith("redis://", StringComparison.Ordinal) ? [secret] : secret.Split(':');
        await Page.RunAsync($"user.value = '{(parts.Length > 1 ? parts[0] : "")}'; secret.value = '{parts[^1]}'");
        await Page.ClickAsync("#login-form button");
        await Page.ShowsAsync("#login", "Log out");
    }

    /// <summary>A node with a password and a browser, for all tests of the class.</summary>
    public sealed class Shop : IAsyncLifetime
    {
        private readonly TestFolder folder = new();

        internal Node Node { get; private set; } = null!;

        internal BrowserPage Page { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            Node = new Node("node1", folder["node1"], null, "--requirepass", Password) { HasRaft = false };
            await Node.StartReadyAsync();
            await AskAsync(Password, "SET same outside");
            Page = await BrowserPage.OpenAsync(folder["browser"]);
            await Page.ReloadByAsync(() => Page.GoToAsync($"{Node.Url}/ui"));
        }

        public async ValueTask DisposeAsync()
        {
            if (Page is not null) await Page.DisposeAsync();
            if (Node is not null) await Node.DisposeAsync();
            folder.Dispose();
        }

        /// <summary>Adds an application, and returns its password.</summary>
        internal async Task<string> AddAsync(string name, string options)
        {
            using var admin = new Client(token: Password);
            Answer added = await admin.SendAsync(HttpMethod.Put, $"{Node.Url}/apps/{name}", Encoding.UTF8.GetBytes(options));
            Assert.True(added.Status == 200, added.Text);
            return added.Json.GetProperty("password").GetString()!;
        }

        internal async Task<string[]> AskAsync(string password, params string[] commands)
        {
            using var redis = new RedisCaller(Node, password);
            string[] replies = await redis.RepeatAsync(commands);
            Assert.DoesNotContain(replies, reply => reply.StartsWith('-'));
            return replies;
        }
    }
}
