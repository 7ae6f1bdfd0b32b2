using System.Net;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;
using Gache.Server.Tests.Redis;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>Checks <c>--app</c> of <c>gache import</c> and <c>gache export</c>.</summary>
public sealed class TransferTests
{
    private const string Fill = "MSET a shop b shop => OK\nSELECT 3 => OK\nRPUSH q 1 2 => :2\nSELECT 0 => OK";
    private const string Check = "MGET a b => [\"shop\" \"shop\"]\nDBSIZE => :2\nSELECT 3 => OK\nLLEN q => :2\nSELECT 0 => OK";
    private const string Choices = "--app NAME.*--no-apps.*gache backup";

    [Theory]
    [InlineData("rdb")]
    [InlineData("jsonl")]
    public async Task An_export_has_one_application_or_none_and_an_import_fills_only_the_named_one(string format)
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        (RespClient shop, RespClient blog, RespClient root) =
            (await AddAsync(cluster, "shop"), await AddAsync(cluster, "blog"), await cluster.LogInAsync(0, "root"));
        await PlayAsync(shop, Fill);
        await PlayAsync(root, "SET a root => OK");
        string file = cluster.PathOf(format), ordinary = cluster.PathOf("ordinary");
        Assert.DoesNotContain("warning", await cluster.TypeAsync($"export {file} --app shop"), StringComparison.Ordinal);
        Assert.DoesNotContain("warning", await cluster.TypeAsync($"import {file} --app blog"), StringComparison.Ordinal);
        await cluster.TypeAsync($"import {file} --app blog --verify");
        await PlayAsync(blog, Check);
        await PlayAsync(root, "MGET a b => [\"root\" nil]");

        Assert.DoesNotContain("applications", await cluster.TypeAsync($"export {ordinary} --no-apps"), StringComparison.Ordinal);
        Assert.Single(File.ReadLines(ordinary), static line => line.Contains("\"type\"", StringComparison.Ordinal));
        Assert.Contains("no application", await cluster.TypeAsync($"import {file} --app shoe", exitCode: 1), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public async Task An_administrator_must_say_what_to_copy_while_an_application_has_keys_in_any_shard(string tag)
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        (_, RespClient shop, RespClient root) =
            (await AddAsync(cluster, "idle"), await AddAsync(cluster, "shop"), await cluster.LogInAsync(0, "root"));
        await PlayAsync(root, "SET plain 1 => OK\nACL SETUSER reader on >secret %R~* +@all => OK");
        await PlayAsync(shop, $"SELECT 3 => OK\nSET order:{{{tag}}} 1 => OK");
        string file = cluster.PathOf("jsonl"), backup = cluster.PathOf("gache"), node = cluster.Nodes.Api(1);
        await cluster.TypeAsync($"backup {backup}");
        string[] copies =
        [
            $"export {file}", $"export {file} --format rdb", $"import {backup}", $"import --from redis://:root@{node}",
            $"export --to redis://:root@{node} --verify",
        ];
        foreach (string copy in copies)
        {
            File.Delete(file);
            foreach (string selection in (string[])["", " --db 3", " --prefix order:"])
                Assert.Matches($"such as shop.*{Choices}", await cluster.TypeAsync(copy + selection, exitCode: 1));

            Assert.False(File.Exists(file));
            foreach (string selection in (string[])[" --no-apps", " --db 0", " --prefix plain", " --allow-incomplete"])
                await cluster.TypeAsync(copy + selection);
        }

        await PlayAsync(await cluster.LogInAsync(0, "root"), "SYNC => -ERR a dump would lack the keys of applications, such as shop");
        Assert.StartsWith("REDIS", await SyncAsync("reader secret"), StringComparison.Ordinal);
        Assert.StartsWith("REDIS", await SyncAsync("root\r\nREPLCONF rdb-filter-only functions"), StringComparison.Ordinal);
        Assert.Contains("1 key skipped", await cluster.TypeAsync($"import --from redis://reader:secret@{node}"), StringComparison.Ordinal);

        await PlayAsync(shop, "FLUSHALL => OK");
        await cluster.TypeAsync($"backup {backup}");
        foreach (string copy in copies) await cluster.TypeAsync(copy);
        Assert.StartsWith("REDIS", await SyncAsync("root"), StringComparison.Ordinal);

        Task<string> SyncAsync(string login) => SyncTests.FetchAsync(IPEndPoint.Parse(node), $"AUTH {login}\r\n");
    }

    [Fact]
    public async Task An_import_fails_if_its_own_keys_are_evicted_in_any_shard()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        await cluster.TypeAsync("app add web --memory 1MiB --evict allkeys-lru");
        string file = cluster.PathOf("jsonl"), value = new('v', 1_000);
        foreach (string tag in (string[])["a", "b"])
        {
            Write(tag, 3_000);
            Assert.Matches("evicted [0-9]+ of the 3000 keys.*app set web --memory", await cluster.TypeAsync($"import {file} --app web", 1));
        }

        await cluster.TypeAsync($"import {file} --app web --allow-incomplete");
        Write("fits", 20); // only older keys make space for these
        await cluster.TypeAsync($"import {file} --app web");

        void Write(string tag, int keys) =>
            File.WriteAllLines(file, Enumerable.Range(0, keys).Select(i => $$"""{"key":"{{{tag}}}{{i}}","value":"{{value}}"}"""));
    }

    [Fact]
    public async Task A_key_that_a_client_deletes_during_an_import_is_not_taken_for_evicted()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string password = await cluster.AddAsync("web", """{"evict":"allkeys-lru"}""");
        RespClient worker = await cluster.LogInAsync(1, password);
        await PlayAsync(await cluster.LogInAsync(0, "root"), "RPUSH jobs one => :1");
        Task<string> taken = worker.AskLineAsync("BLPOP jobs 0");

        await cluster.TypeAsync($"export --to redis://web:{password}@{cluster.Nodes.Api(1)}");

        Assert.Equal("[\"jobs\" \"one\"]", await taken);
    }

    [Fact]
    public async Task A_flush_and_a_removal_are_undone_for_one_application()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        (RespClient shop, RespClient blog, RespClient root) =
            (await AddAsync(cluster, "shop"), await AddAsync(cluster, "blog"), await cluster.LogInAsync(0, "root"));
        await PlayAsync(shop, Fill);
        foreach (RespClient other in (RespClient[])[blog, root]) await PlayAsync(other, "SET c other => OK");
        string backup = cluster.PathOf("gache");
        await cluster.TypeAsync($"backup {backup}");
        foreach (RespClient other in (RespClient[])[blog, root]) await PlayAsync(other, "DEL c => :1");
        await PlayAsync(shop, "FLUSHALL => OK");
        await cluster.TypeAsync($"import {backup} --app shop");
        await PlayAsync(shop, Check);
        foreach (RespClient other in (RespClient[])[blog, root]) await PlayAsync(other, "DBSIZE => :0");

        string undo = Regex.Match(await cluster.TypeAsync("app remove shop --yes"), "gache (import .* shop)").Groups[1].Value;
        shop = await AddAsync(cluster, "shop");
        await cluster.TypeAsync(undo);
        await PlayAsync(shop, Check);

        await AddAsync(cluster, "later");
        Assert.Contains("has no application", await cluster.TypeAsync($"import {backup} --app later", 1), StringComparison.Ordinal);
        Assert.Matches(Choices, await cluster.TypeAsync($"import {backup}", exitCode: 1));
        await PlayAsync(root, "DBSIZE => :0");
        await cluster.TypeAsync($"import {backup} --no-apps");
        await PlayAsync(root, "DBSIZE => :1");
        await PlayAsync(blog, "DBSIZE => :0");
    }

    [Fact]
    public async Task An_import_warns_only_of_flushes_of_the_keys_that_it_takes()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        (RespClient shop, RespClient blog, RespClient wiki) =
            (await AddAsync(cluster, "shop"), await AddAsync(cluster, "blog"), await AddAsync(cluster, "wiki"));
        await PlayAsync(shop, Fill);
        await PlayAsync(blog, $"{Fill}\nFLUSHALL => OK");
        for (int round = 0; round < 5; round++) await PlayAsync(wiki, $"{Fill}\nFLUSHALL => OK");
        await Task.Delay(TimeSpan.FromSeconds(2.5), TestContext.Current.CancellationToken); // the moment must be after the flushes

        Assert.DoesNotContain("a flush", await cluster.TypeAsync("import --as-of 1s --app shop"), StringComparison.Ordinal);
        Assert.DoesNotContain("a flush", await cluster.TypeAsync("import --as-of 1s --no-apps"), StringComparison.Ordinal);
        string warned = await cluster.TypeAsync("import --as-of 1s --app blog");
        Assert.Contains("a flush", warned, StringComparison.Ordinal);
        Assert.Contains("a flush", await cluster.TypeAsync($"backup {cluster.PathOf("gache")} --as-of 1s"), StringComparison.Ordinal);

        // The other shard has none of its keys, so it needs no log position.
        string place = warned.Split("use --as-of ")[1].Split()[0];
        Assert.DoesNotContain("--as-of has no", await cluster.TypeAsync($"import --as-of {place} --app blog"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_import_names_the_quota_that_stops_it_and_gives_no_advice_for_the_whole_cluster()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        RespClient shop = await AddAsync(cluster, "shop");
        await cluster.TypeAsync("app add blog --memory 1MiB");
        await PlayAsync(shop, "HSET h f v => :1");
        string small = cluster.PathOf("small.rdb"), large = cluster.PathOf("large.rdb");
        await cluster.TypeAsync($"export {small} --app shop");
        Assert.Contains("json off", await cluster.TypeAsync($"import {small}"), StringComparison.Ordinal);
        Assert.DoesNotContain("json off", await cluster.TypeAsync(["import", small, "--app", " 'blog' "]), StringComparison.Ordinal);

        for (int key = 0; key < 100; key++) await PlayAsync(shop, $"SETRANGE k{key} 100000 x => :100001");
        await cluster.TypeAsync($"export {large} --app shop");
        Assert.Matches("1MiB.*gache app set blog --memory", await cluster.TypeAsync($"import {large} --app blog", exitCode: 1));
    }

    [Fact]
    public async Task Only_an_administrator_acts_as_an_application_and_only_while_both_exist()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        (RespClient shop, RespClient blog, RespClient root) =
            (await AddAsync(cluster, "shop"), await AddAsync(cluster, "blog"), await cluster.LogInAsync(0, "root"));
        await PlayAsync(shop, "SET a shop => OK");
        await PlayAsync(blog, "CLIENT APPLICATION shop => -\nGET a => nil\nAUTH shop borrowed => -WRONGPASS\nAUTH borrowed => -WRONGPASS");
        await PlayAsync(root, """
            ACL SETUSER admin on >secret ~* &* +@all => OK
            ACL SETUSER writer on >secret ~* &* +@all -flushall => OK
            MULTI => OK
            CLIENT APPLICATION shop => QUEUED
            GET a => QUEUED
            EXEC => [-ERR
            GET a => nil
            """);
        await PlayAsync(await cluster.LogInAsync(0, "writer secret"), "CLIENT APPLICATION shop => -NOPERM\nGET a => nil");

        RespClient admin = await cluster.LogInAsync(0, "admin secret");
        await PlayAsync(admin, "CLIENT APPLICATION shop => OK\nGET a => \"shop\"\nACL LIST => []\nACL LOG => -NOPERM");
        await PlayAsync(admin, "AUTH admin secret => OK\nGET a => nil\nCLIENT APPLICATION shop => OK");
        await PlayAsync(root, "ACL SETUSER admin -flushall => OK");
        Assert.True(await admin.IsClosedAsync());

        await PlayAsync(root, "CLIENT APPLICATION shop => OK");
        await cluster.TypeAsync("app remove shop --yes");
        Assert.True(await root.IsClosedAsync());
    }

    private static async Task<RespClient> AddAsync(ApplicationCluster cluster, string name) =>
        await cluster.LogInAsync(1, new Uri((await cluster.TypeAsync($"app add {name}")).Split('\n')[0]).UserInfo.Split(':')[1]);
}
