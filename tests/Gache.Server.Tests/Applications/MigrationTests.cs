using System.Net;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;
using Gache.Server.Tests.Redis;
using Gache.Server.Tests.Transfer;
using Gache.Store;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: a live import, a dump and a copy between applications reach only the applications that they name.</summary>
public sealed class MigrationTests
{
    private const string Snapshot = "\n+FULLRESYNC id 0\r\n\n$18\r\nREDIS0009\u00ff\0\0\0\0\0\0\0\0";
    private const string Spread = """{"spread":true}""";

    [Theory]
    [InlineData("{}")]
    [InlineData(Spread)]
    public async Task Two_applications_and_the_ordinary_users_follow_their_own_servers_at_once(string options)
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string ofBlog = await cluster.AddAsync("blog", options);
        (RespClient shop, RespClient blog, RespClient root) = (
            await cluster.LogInAsync(1, await cluster.AddAsync("shop", options)), await cluster.LogInAsync(0, ofBlog),
            await cluster.LogInAsync(0, "root"));
        using ScriptedRedis first = Serve("shop"), second = Serve("blog"), third = Serve("root");
        Task<string> intoShop = cluster.TypeAsync($"import --from 127.0.0.1:{first.Port} --follow --app shop");
        Task<string> intoBlog = TypeAsAsync(cluster, "blog", ofBlog, $"import --from 127.0.0.1:{second.Port} --follow");
        Task<string> intoRoot = cluster.TypeAsync($"import --from 127.0.0.1:{third.Port} --follow");
        foreach ((RespClient client, string name, Task run) in (IEnumerable<(RespClient, string, Task)>)
            [(shop, "shop", intoShop), (blog, "blog", intoBlog), (root, "root", intoRoot)])
        {
            await UntilAsync(run, client, "DBSIZE", ":5");
            await PlayAsync(client, $"MGET a d old => [\"{name}\" \"{name}\" \"{name}\"]\nSELECT 3 => OK");
            await UntilAsync(run, client, "LLEN q", ":2"); // a later write, which may go to the other shard
            await PlayAsync(client, "SELECT 0 => OK");
        }

        Assert.Contains("--abort --app shop", await cluster.TypeAsync($"import --from 127.0.0.1:{first.Port} --app shop", 1));
        await cluster.TypeAsync("import --finish --app shop");
        await intoShop;
        await Polling.UntilAsync(async () => await shop.AskLineAsync("EXISTS old") == ":0");
        foreach (RespClient held in (RespClient[])[blog, root]) await PlayAsync(held, "EXISTS old => :1");

        await cluster.TypeAsync("import --finish");
        await intoRoot;
        await Polling.UntilAsync(async () => await root.AskLineAsync("EXISTS old") == ":0");
        await PlayAsync(blog, "EXISTS old => :1");
        Assert.Contains("add --app NAME", await cluster.TypeAsync("import --finish", 1), StringComparison.Ordinal);

        await TypeAsAsync(cluster, "blog", ofBlog, "import --finish --app blog");
        await intoBlog;
        await Polling.UntilAsync(async () => await blog.AskLineAsync("EXISTS old") == ":0");

        static ScriptedRedis Serve(string value) => Replicate(
            $"MSET a {value} b {value} c {value} d {value}", $"SET old {value} PXAT 1000", "SELECT 3", "RPUSH q 1 2");
    }

    [Fact]
    public async Task An_application_cannot_hold_other_keys_and_its_import_ends_with_it()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        (RespClient shop, RespClient root) =
            (await cluster.LogInAsync(0, await cluster.AddAsync("shop", Spread)), await cluster.LogInAsync(0, "root"));
        Assert.Contains("needs a name", await shop.AskAsync("IMPORT", "BEGIN", "0", "ann", ""), StringComparison.Ordinal);
        await root.AskAsync("IMPORT", "BEGIN", "0/0:", "secret", "");
        Assert.DoesNotContain("secret", await shop.AskAsync("IMPORT", "STATE", "0/0:"), StringComparison.Ordinal);
        await PlayAsync(shop, "IMPORT LIST 0 => []\nIMPORT APPLY 0/0: secret 1 - 0 3 SET b 1 => -ERR no import\nIMPORT END 0/0: => [");
        Assert.Contains("secret", await root.AskAsync("IMPORT", "STATE", "0/0:"), StringComparison.Ordinal);
        await cluster.TypeAsync("import --abort");

        await shop.AskAsync("IMPORT", "BEGIN", "0/:", "ann", "");
        await Polling.UntilAsync(async () => (await AlarmsAsync()).Contains("add --app shop", StringComparison.Ordinal));
        await cluster.TypeAsync("app remove shop --yes");
        await Polling.UntilAsync(async () => !(await AlarmsAsync()).Contains("import-unfinished", StringComparison.Ordinal));

        Task<string> AlarmsAsync() => cluster.GetTextAsync(0, "/cluster/alarms");
    }

    [Fact]
    public async Task A_database_above_15_is_followed_into_another_one()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        RespClient forum = await cluster.LogInAsync(0, await cluster.AddAsync("forum", Spread));
        await PlayAsync(forum, "SET a own => OK\nSELECT 2 => OK");
        using ScriptedRedis redis = Replicate(
            "SET other 1", "SELECT 20", "SET flushed 1", "FLUSHDB", "MSET a 1 b 2 c 3 gone 4", "DEL gone",
            "SET {t}1 x", "COPY {t}1 {t}2 DB 20 REPLACE", "SELECT 2", "SET other 1", "FLUSHDB");

        Task<string> following = cluster.TypeAsync($"import --from 127.0.0.1:{redis.Port} --follow --app forum --db 20 --to-db 2");
        await UntilAsync(following, forum, "EXISTS {t}2", ":1");
        await cluster.TypeAsync("import --finish --app forum --db 20 --to-db 2");
        await following;

        await PlayAsync(forum, "DBSIZE => :5\nMGET a b c => [\"1\" \"2\" \"3\"]\nSELECT 0 => OK\nKEYS * => [\"a\"]");
    }

    [Theory]
    [InlineData("{}")]
    [InlineData(Spread)]
    public async Task A_file_with_a_large_key_goes_into_another_database(string options)
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        RespClient forum = await cluster.LogInAsync(0, await cluster.AddAsync("forum", options));
        string file = cluster.PathOf("jsonl");
        IEnumerable<string> lists = Enumerable.Range(0, 8).SelectMany(static i => TransferRig.LinesOfList($"list{i}", parts: 2));
        File.WriteAllText(
            file, string.Concat(lists).Replace("{\"key\"", "{\"db\":20,\"key\"", StringComparison.Ordinal) + """{"key":"a","value":"0"}""");

        Assert.Contains("--db 20 --to-db N", await cluster.TypeAsync($"import {file} --app forum --dry-run", 1), StringComparison.Ordinal);
        foreach (string wrong in (string[])["--to-db 1", "--db 20 --to-db 16", "--db 20 --to-db -1", "--from-app forum"])
            await cluster.TypeAsync($"import {file} --app forum {wrong}", exitCode: 64);

        await cluster.TypeAsync($"import {file} --app forum --db 20 --to-db 1");
        await cluster.TypeAsync($"import {file} --app forum --db 20 --to-db 1 --verify");
        await PlayAsync(forum, "DBSIZE => :0\nSELECT 1 => OK\nDBSIZE => :8\nLLEN list7 => :2000");
    }

    [Fact]
    public async Task One_command_fills_an_application_from_another_one()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        (RespClient shop, RespClient staging, RespClient root) = (
            await cluster.LogInAsync(0, await cluster.AddAsync("shop", Spread)),
            await cluster.LogInAsync(1, await cluster.AddAsync("staging")), await cluster.LogInAsync(0, "root"));
        await PlayAsync(shop, "MSET a shop b shop => OK\nSELECT 3 => OK\nRPUSH q 1 2 => :2\nSELECT 0 => OK");
        await PlayAsync(root, "SET a root => OK");
        string backup = cluster.PathOf("gache");
        await cluster.TypeAsync($"backup {backup}");
        await Task.Delay(TimeSpan.FromSeconds(2.5), TestContext.Current.CancellationToken); // the moment must be after the writes

        foreach (string source in (string[])["", $" {backup}", " --as-of 1s", $" --from redis://:root@{cluster.Nodes.Api(1)}"])
        {
            Assert.Contains("with --app", await cluster.TypeAsync($"import{source} --from-app shop", 64), StringComparison.Ordinal);
            await cluster.TypeAsync($"import{source} --from-app shop --app staging");
            await PlayAsync(staging, "MGET a b => [\"shop\" \"shop\"]\nSELECT 3 => OK\nLLEN q => :2\nSELECT 0 => OK\nFLUSHALL => OK");
            await cluster.TypeAsync($"import{source} --no-apps --app staging");
            await PlayAsync(staging, "MGET a b => [\"root\" nil]\nFLUSHALL => OK");
        }

        Assert.Contains("--from-app: shop", await cluster.TypeAsync($"import {backup} --from-app shoe --app staging", 1));
        await cluster.TypeAsync("import --from-app shop --app shop --mirror", exitCode: 64);
        await cluster.TypeAsync("import --from-app shop --app staging --mirror");
        await PlayAsync(shop, "DEL a => :1\nSET b new => OK");
        await cluster.TypeAsync("import --from-app shop --app staging --mirror");
        await PlayAsync(staging, "MGET a b => [nil \"new\"]");
        await PlayAsync(root, "KEYS * => [\"a\"]");
    }

    [Theory]
    [InlineData("{}")]
    [InlineData(Spread)]
    public async Task A_team_dumps_and_exports_only_its_own_keys_with_its_own_login(string options)
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string password = await cluster.AddAsync("shop", options), file = cluster.PathOf("rdb");
        (RespClient shop, RespClient blog, RespClient root) = (
            await cluster.LogInAsync(0, password), await cluster.LogInAsync(0, await cluster.AddAsync("blog", options)),
            await cluster.LogInAsync(0, "root"));
        foreach (RespClient other in (RespClient[])[blog, root]) await PlayAsync(other, "MSET a secret c secret => OK");
        await root.AskAsync("FUNCTION", "LOAD", "#!lua name=secret\nredis.register_function('f', function() end)");
        await PlayAsync(shop, "MSET a shop b shop => OK\nSELECT 3 => OK\nRPUSH q 1 2 => :2");

        string dump = await SyncTests.FetchAsync(IPEndPoint.Parse(cluster.Nodes.Api(1)), $"AUTH {password}\r\nREPLCONF rdb-only 1\r\n");
        Assert.DoesNotContain("secret", dump, StringComparison.Ordinal);
        File.WriteAllText(file, dump, Encoding.Latin1);
        Assert.Contains(": 3 keys equal.", await TypeAsAsync(cluster, "shop", password, $"import {file} --verify"));

        Assert.Contains("3 keys exported", await TypeAsAsync(cluster, "shop", password, $"export {file} --app shop"));
        Assert.Contains("belongs to the application shop", await TypeAsAsync(cluster, "shop", password, $"export {file} --app blog", 1));
    }

    [Fact]
    public async Task The_longest_name_comes_back_from_a_backup_of_an_application_in_one_slot()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop"));
        string name = new('k', StoreLimits.MaxLongNameBytes), backup = cluster.PathOf("gache");
        Assert.Equal("OK", await shop.AskAsync("SET", name, "v"));
        await cluster.TypeAsync($"backup {backup}");
        await PlayAsync(shop, "FLUSHALL => OK");

        await cluster.TypeAsync($"import {backup} --app shop");

        Assert.Equal(":1", await shop.AskAsync("EXISTS", name));
    }

    [Fact]
    public async Task A_dry_run_advises_options_of_the_application_and_none_of_the_nodes()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        await cluster.TypeAsync("app add shop --memory 10MiB");
        using var redis = new ScriptedRedis
        {
            Status = static () => "maxmemory:100 maxmemory_policy:allkeys-lfu cmdstat_get:calls=5, cmdstat_acl|setuser:calls=2,",
            Replace = static line => line == "CONFIG GET notify-keyspace-events" ? ScriptedRedis.ArrayOf("+name", "+xE") : null,
        };

        string report = await cluster.TypeAsync($"import --from 127.0.0.1:{redis.Port} --app shop --dry-run");

        Assert.Matches("lacks:\n  ACL SETUSER .calls: 2.\nThe application needs:\n  gache app set shop --memory 1MiB.*10 MiB", report);
        Assert.Matches("gache app set shop --evict allkeys-lru.*\n  CONFIG SET notify-keyspace-events xE, sent with the app", report);
        Assert.DoesNotContain("--max-memory", report, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_users_of_a_server_are_named_and_become_users_of_the_application()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        using RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop")), root = await cluster.LogInAsync(0, "root");
        Assert.Equal(("OK", "OK"), (await shop.AskLineAsync("SET a own"), await root.AskLineAsync("SET a foreign")));
        string[] users = ["+user default on nopass ~* &* +@all", "+user dev on >pw ~* +@read"];
        using var redis = new ScriptedRedis { Replace = line => line == "ACL LIST" ? ScriptedRedis.ArrayOf(users) : null };
        string import = $"import --from 127.0.0.1:{redis.Port} --app shop";

        Assert.Contains("gache import --users --app shop", await cluster.TypeAsync($"{import} --dry-run"), StringComparison.Ordinal);
        Assert.Matches("default.*password takes its place", await cluster.TypeAsync($"{import} --users"));

        await cluster.TypeAsync($"{import} --users --verify");
        Assert.Equal(("OK", "\"own\""), (await root.AskLineAsync("AUTH dev pw"), await root.AskLineAsync("GET a")));
        Assert.StartsWith("-NOPERM", await root.AskLineAsync("SET a new"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_restore_says_that_the_passwords_of_applications_went_back()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        await cluster.AddAsync("shop");
        string backup = cluster.PathOf("gache");
        await cluster.TypeAsync($"backup {backup}");
        using var output = new StringWriter();

        Assert.Equal(0, await TypedCommand.RunAsync(["restore", backup, "--raft-dir", cluster.PathOf("restored")], output, output));

        Assert.Contains("Applications have the passwords of the backup", output.ToString(), StringComparison.Ordinal);
    }

    /// <summary>Plays a primary without keys that has sent these commands since.</summary>
    private static ScriptedRedis Replicate(params string[] commands)
    {
        string writes = string.Concat(commands.Select(static line => Encoding.Latin1.GetString(RespClient.Encode(line.Split(' ')))));
        return new ScriptedRedis
        {
            Status = () => $"master_replid:id master_repl_offset:{writes.Length}",
            Replace = line => line.Split(' ') switch
            {
                ["REPLCONF", "ACK", _] => ScriptedRedis.Silence,
                ["REPLCONF", ..] => "+OK",
                ["PSYNC", ..] => Snapshot + writes[..^2],
                _ => null,
            },
        };
    }

    private static async Task UntilAsync(Task following, RespClient client, string command, string reply)
    {
        await Polling.UntilAsync(async () => following.IsCompleted || await client.AskLineAsync(command) == reply);
        if (following.IsCompleted) await following;
    }

    /// <summary>Types a command of the tool with the login of an application.</summary>
    private static async Task<string> TypeAsAsync(ApplicationCluster cluster, string name, string password, string line, int exitCode = 0)
    {
        string login = cluster.PathOf($"{name}.curl"), authority = cluster.PathOf("ca");
        Assert.True(ClusterKey.TryRead(cluster.PathOf("key"), out ClusterKey? key, out string? fault), fault);
        File.WriteAllText(authority, key.ToAuthorityPem());
        File.WriteAllText(login, $"user = \"{name}:{password}\"\ncacert = \"{authority}\"\n");
        using var output = new StringWriter();
        int ended = await TypedCommand.RunAsync([.. line.Split(' '), "--at", cluster.Nodes.Api(0), "--as", login], output, output);
        Assert.True(ended == exitCode, $"{line}: {ended}: {output}");
        return output.ToString();
    }
}
