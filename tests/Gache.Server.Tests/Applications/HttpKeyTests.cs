using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.Client;
using Gache.EndToEnd.Harness;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: the HTTP key API inside applications, on two shards.</summary>
public sealed partial class HttpKeyTests(HttpKeyTests.SharedCluster shared) : IClassFixture<HttpKeyTests.SharedCluster>
{
    private const string Spread = """{"spread":true}""";

    private static readonly string Longest = "{t}" + new string('n', 2_045);

    private readonly ApplicationCluster cluster = shared.Cluster;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Twins_with_the_same_names_get_the_same_answers_and_see_only_their_own_values()
    {
        await cluster.AddAsync("lent");
        using HttpClientOfScope ordinary = new(cluster, "root"), lent = new(cluster, "root", "\"lent\"");
        using HttpClientOfScope shop = new(cluster, await cluster.AddAsync("shop"));
        using HttpClientOfScope blog = new(cluster, await cluster.AddAsync("blog", Spread));
        (HttpClientOfScope Client, string Name)[] twins = [(ordinary, "ordi"), (shop, "shop"), (blog, "blog"), (lent, "lent")];
        HttpResponseMessage[] watches = await Task.WhenAll(twins.Select(static one => one.Client.SendAsync("GET /watch?prefix=%7Bt%7D")));

        // Each step runs for all twins before the next one, so each twin would find the keys of the others.
        foreach (string step in Story.Split('\n'))
        {
            string[] parts = step.Replace("LONGEST", Longest, StringComparison.Ordinal).Split(" | ");
            foreach ((HttpClientOfScope client, string name) in twins)
            {
                string body = parts[1].Trim('-').Replace("ME", name, StringComparison.Ordinal).Replace('~', '\n');
                (string, string)[] id = parts is [_, _, _, var key] ? [("Idempotency-Key", key)] : [];
                string answer = Revisions().Replace(await client.AskAsync(parts[0], body, id), "").Replace('\n', '~');
                string expected = parts[2].Replace("ME", name, StringComparison.Ordinal);
                Assert.StartsWith($"{name}: {expected}", $"{name}: {answer}", StringComparison.Ordinal);
            }
        }

        foreach ((HttpResponseMessage watch, string name) in watches.Zip(twins.Select(static one => one.Name)))
        {
            using var events = new StreamReader(await watch.Content.ReadAsStreamAsync(Cancel));
            var told = new List<string>();
            while (told.Count < 3 && await events.ReadLineAsync(Cancel) is { } line)
                if (line.StartsWith("data: {\"key", StringComparison.Ordinal)) told.Add(line[6..].Split(",\"revision")[0]);

            Assert.Equal([Put("{t}a", name), Put(Longest, name), Put("{t}n", "5")], told);
            watch.Dispose();
        }

        await PlayAsync(
            await cluster.LogInAsync(0, "root"), "CLIENT APPLICATION shop => OK\nGET plain => \"shop\"\nSELECT 3 => OK\nHSET h f v => :1");
        Assert.Equal("h", (await shop.ReadAsync("GET /key/h?db=3&format=json")).GetProperty("key").GetString());
        Assert.StartsWith("""200 {"keys":[{"key":"h",""", await shop.AskAsync("GET /keys?db=3"), StringComparison.Ordinal);
        Assert.StartsWith("404", await ordinary.AskAsync("GET /key/h?db=3"), StringComparison.Ordinal);

        static string Put(string key, string value) => $"{{\"key\":\"{key}\",\"value\":\"{value}\"";
    }

    /// <summary>Each line has a request, its body, the beginning of its answer without revisions, and perhaps an Idempotency-Key.</summary>
    private static string Story => """
        GET /key/plain | - | 404
        PUT /key/plain | ME | 201
        PUT /key/{t}a | ME | 201 | same
        PUT /key/{t}a | ME | 201 | same
        GET /key/plain | - | 200 ME
        GET /key/{t}a?level=stale | - | 200 ME
        PUT /key/LONGEST | ME | 201
        PUT /key/LONGESTx | ME | 414
        GET /key/LONGEST | - | 200 ME
        POST /key/{t}n?add=5 | - | 200 5 | gache:00000000000000000001:7:7
        POST /key/{t}n?add=5 | - | 200 10 | gache:00000000000000000001:8:7
        POST /key/{t}n?add=5 | - | 200 5 | gache:00000000000000000001:7:7
        POST /key/{t}n?add=5 | - | 200 15 | gache:00000000000000000001:9:9
        POST /key/{t}n?add=5 | - | 422 | gache:00000000000000000001:7:7
        POST /key/plain?touch=1h&value=true | - | 200 ME
        PUT /key/doc?type=json | {"by":"ME"} | 201
        PATCH /key/doc | {"n":1} | 200
        GET /key/doc | - | 200 {"by":"ME","n":1}
        GET /key/doc?format=json | - | 200 {"key":"doc",
        POST /txn | {"compare":[{"key":"{t}x","exists":false}],"then":[{"op":"add","key":"{t}x","value":1}]} | 200 {"succeeded":true | t
        POST /txn | {"then":[{"op":"get","key":"LONGEST"}]} | 200 {"succeeded":true,"results":[{"status":200,"value":"ME"}]}
        POST /batch | {"op":"set","key":"b","value":"ME"}~{"op":"get","key":"b"} | 200 {"status":201}~{"status":200,"value":"ME"}
        GET /keys?values=true&order=key&limit=1 | - | 200 {"keys":[{"key":"b","value":"ME"}],"cursor":
        GET /keys?values=true&prefix=LONGEST | - | 200 {"keys":[{"key":"LONGEST","value":"ME"}]
        DELETE /keys?prefix=LONGEST | - | 200 {"deleted":1}
        DELETE /keys?prefix={t} | - | 200 {"deleted":3}
        DELETE /key/b | - | 204
        GET /key/b | - | 404
        """;

    [Theory]
    [InlineData("{}")]
    [InlineData(Spread)]
    public async Task A_cursor_has_only_a_name_and_leads_past_the_empty_name_and_the_longest_ones(string options)
    {
        string password = await cluster.AddAsync($"cursor{options.Length}", options);
        string[] names = ["", "a", "b", Longest, Longest + "x", Longest + "y", Longest + new string('z', 65_000 - Longest.Length)];
        RespClient redis = await cluster.LogInAsync(0, password);
        foreach (string name in names) Assert.Equal("OK", $"{await redis.AskAsync("SET", name, "v")}");
        using var shop = new HttpClientOfScope(cluster, password);

        foreach (string order in (string[])["", "&order=key"])
        {
            var listed = new List<string>();
            for (string? cursor = ""; cursor is not null && listed.Count <= names.Length;)
            {
                JsonElement page = await shop.ReadAsync($"GET /keys?limit=1{order}{(cursor is "" ? "" : $"&cursor={cursor}")}");
                listed.AddRange(page.GetProperty("keys").EnumerateArray().Select(static key => key.GetProperty("key").GetString()!));
                cursor = page.TryGetProperty("cursor", out JsonElement next) ? next.GetString() : null;
                byte[] place = [.. Base64Url.DecodeFromChars(cursor).SkipLast(sizeof(uint))]; // a checksum ends it
                Assert.DoesNotMatch(@"gache/[{\x80-\xFF][\x80-\xFF]{2}", Encoding.Latin1.GetString(place));
            }

            Assert.Equal(names, listed.Order(StringComparer.Ordinal));
        }
    }

    [Fact]
    public async Task Only_an_administrator_names_another_application_and_no_application_operates_the_cluster()
    {
        string password = await cluster.AddAsync("own");
        await cluster.AddAsync("other");
        await PlayAsync(await cluster.LogInAsync(0, "root"), "ACL SETUSER ann on >secret ~* +@all -keys => OK");
        using HttpClientOfScope own = new(cluster, password, "own"), other = new(cluster, password, "other");
        using HttpClientOfScope lent = new(cluster, "root", "own"), unknown = new(cluster, "root", "none");
        using HttpClientOfScope empty = new(cluster, "root", ""), ordinary = new(cluster, "root");

        Assert.Equal(
            ["201", "403", "404", "404", "404", "403", "403"],
            [
                await StatusAsync(own, "PUT /key/a"), await StatusAsync(other, "PUT /key/a"), await StatusAsync(unknown, "PUT /key/a"),
                await StatusAsync(empty, "PUT /key/a"), await StatusAsync(ordinary, "GET /key/a"), await StatusAsync(own, "GET /cluster"),
                await StatusAsync(lent, "GET /access"),
            ]);
        Assert.Equal("""200 {"result":"v"}""", await lent.AskAsync("POST /redis", """["GET","a"]"""));
        using (var ann = new HttpClient { DefaultRequestHeaders = { { "Gache-Application", "own" } } })
        {
            ann.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("ann:secret"u8));
            Assert.Equal(403, (int)(await ann.GetAsync($"http://{cluster.Nodes.Api(0)}/key/a", Cancel)).StatusCode);
        }

        await cluster.TypeAsync("set b typed --app own");
        Assert.Equal("200 typed", await own.AskAsync("GET /key/b"));
        await cluster.TypeAsync("del a --app own");
        Assert.Equal("404", await StatusAsync(own, "GET /key/a"));
        Assert.Contains("no application", await cluster.TypeAsync("set b typed --app none", exitCode: 1), StringComparison.Ordinal);

        static async Task<string> StatusAsync(HttpClientOfScope client, string line) =>
            (await client.AskAsync(line, line.StartsWith('P') ? "v" : ""))[..3];
    }

    [Fact]
    public async Task A_quota_holds_for_writes_that_are_under_way_together_and_a_cache_waits_for_its_eviction()
    {
        using HttpClientOfScope shop = new(cluster, await cluster.AddAsync("quota", """{"memoryBytes":1048576}"""));
        using HttpClientOfScope cache = new(cluster, await cluster.AddAsync("cache", """{"memoryBytes":1048576,"evict":"db0"}"""));
        string value = new('v', 10_000);
        string batch = string.Join('\n', Enumerable.Range(0, 300).Select(i => $$"""{"op":"set","key":"k:{{i}}","value":"{{value}}"}"""));

        string[] results = (await shop.AskAsync("POST /batch", batch)).Split('\n');
        Assert.InRange(results.Count(static line => line.Contains(":201", StringComparison.Ordinal)), 90, 131);
        Assert.Contains("memory quota", results[^1], StringComparison.Ordinal);
        Assert.StartsWith("507", await shop.AskAsync("PUT /key/k:999", value), StringComparison.Ordinal);
        string document = $"\"{new string('d', 300_000)}\"";
        Assert.StartsWith("507", await shop.AskAsync("PUT /key/k:999?type=json", document), StringComparison.Ordinal);
        string txn = $$"""{"then":[{"op":"set","key":"k:999","value":"{{value}}"}]}""";
        Assert.StartsWith("507", await shop.AskAsync("POST /txn", txn), StringComparison.Ordinal);
        await shop.ReadAsync("DELETE /keys?prefix=k:");
        await shop.ReadAsync("POST /txn", txn);

        Assert.DoesNotContain("error", await cache.AskAsync("POST /batch", batch), StringComparison.Ordinal);
        Assert.InRange((await cache.ReadAsync("GET /keys?limit=1000")).GetProperty("keys").GetArrayLength(), 1, 131);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData(Spread)]
    public async Task The_client_needs_only_the_password_to_find_owners_take_locks_and_release_answers(string options)
    {
        // The metrics lag, so the answers of earlier tests could not be told from those of this one.
        await using ApplicationCluster own = await ApplicationCluster.StartAsync();
        string password = await own.AddAsync("client", options);
        var redirects = new RedirectCounter();
        using var client = new GacheClient(new GacheClientOptions
        {
            Addresses = $"http://{own.Nodes.Api(0)},http://{own.Nodes.Api(1)}",
            Password = password,
            WrapHandler = handler => redirects.Around(handler),
        });

        // These names have the same slot outside an application. Behind a prefix, their slots differ.
        string[] names = [.. Enumerable.Range(0, 200_000).Select(static i => $"k{i}").Where(static name => SlotOf(name) == SlotOf("k1"))
            .DistinctBy(static name => name.Length)];
        await client.GetAsync("first", Cancel);
        long expected = options is Spread ? names.Length : 1;
        for (int round = 0; round < 10; round++)
            foreach (string name in names) await client.AddAsync(name, cancel: Cancel);

        Assert.InRange(redirects.Count, 0, names.Length + 1);
        Assert.Equal("10", $"{(await client.GetAsync(names[^1], Cancel))!.Value}");
        await Polling.UntilAsync(async () => await KeptAsync(0) + await KeptAsync(1) == expected);

        await using IGacheLock held = await client.LockAsync("lock", cancel: Cancel);
        Assert.Null(await client.TryLockAsync("lock", TimeSpan.FromMilliseconds(50), cancel: Cancel));

        static int SlotOf(string name) => Store.Slots.Slot.Of(Encoding.ASCII.GetBytes(name));

        async Task<long> KeptAsync(int node) =>
            long.Parse(KeptAnswers().Match(await own.GetTextAsync(node, "/metrics")).Groups[1].Value, provider: null);
    }

    [Fact]
    public async Task A_forwarded_wait_gets_its_lock_and_ends_with_its_password()
    {
        using HttpClientOfScope shop = new(cluster, await cluster.AddAsync("waits"));
        (string, string) ifFree = ("If-None-Match", "*");
        for (int node = 0; node < 2; node++) // three requests, so each node gets the wait once
        {
            Assert.Equal("201", await shop.AskAsync($"PUT /key/lock{node}?ttl=100ms", "first", ifFree));
            Assert.Equal("201", await shop.AskAsync($"PUT /key/lock{node}?wait=30s", "next", ifFree));
            Assert.Equal("200 next", await shop.AskAsync($"GET /key/lock{node}"));
        }

        Task<string>[] waits = [.. Enumerable.Range(0, 2).Select(_ => shop.AskAsync("PUT /key/lock0?wait=5m", "late", ifFree))];
        using HttpResponseMessage watch = await shop.SendAsync("GET /watch?key=lock0");
        await cluster.AskAsync(HttpMethod.Patch, "/apps/waits", """{"rotate":true}""");
        await cluster.AskAsync(HttpMethod.Patch, "/apps/waits", """{"revokeOld":true}""");
        Assert.All(await Task.WhenAll(waits), static answer => Assert.StartsWith("401", answer, StringComparison.Ordinal));
        Assert.Contains("access-changed", await watch.Content.ReadAsStringAsync(Cancel), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_watch_counts_for_the_limit_of_connections()
    {
        using HttpClientOfScope shop = new(cluster, await cluster.AddAsync("single", """{"connections":1}"""));
        using (HttpResponseMessage watch = await shop.SendAsync("GET /watch?prefix="))
            Assert.Equal("404 429", await AskBothAsync());

        await Polling.UntilAsync(async () => await AskBothAsync() == "404 404");

        async Task<string> AskBothAsync() => $"{(await shop.AskAsync("GET /key/a"))[..3]} {(await shop.AskAsync("GET /key/a"))[..3]}";
    }

    [GeneratedRegex(@",""revision"":\d+")]
    private static partial Regex Revisions();

    [GeneratedRegex(@"\ngache_store_idempotency_answers\S* (\d+)")]
    private static partial Regex KeptAnswers();

    /// <summary>The cluster of all these tests. Each has applications of its own.</summary>
    public sealed class SharedCluster : IAsyncLifetime
    {
        internal ApplicationCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Cluster = await StartWithKeyAsync();

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();
    }

    private sealed class RedirectCounter : DelegatingHandler
    {
        public int Count { get; private set; }

        public RedirectCounter Around(HttpMessageHandler inner)
        {
            InnerHandler = inner;
            return this;
        }

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
            if ((int)response.StatusCode == 307) Count++;
            return response;
        }
    }
}
