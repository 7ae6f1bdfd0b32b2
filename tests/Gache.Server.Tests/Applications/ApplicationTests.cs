using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Redis;
using Gache.Server.Hosting;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: an application reaches nothing of others, and others reach nothing of it.</summary>
public sealed class ApplicationTests
{
    [Fact]
    public void Only_these_commands_are_closed_to_applications()
    {
        IEnumerable<string> closed = RedisCommands.All
            .SelectMany(row => row.SubcommandNames.DefaultIfEmpty(row.Name)
                .Where(name => row.Applications.ErrorOf(row, ArgsOf(name), "shop") is not null))
            .Select(name => name.Split('|')[0] is "ACL" ? "ACL" : name);
        Assert.Equal(
            "ACL",
            string.Join(' ', closed.Distinct().Order(StringComparer.Ordinal)));

        static byte[] Bytes(string text) => Encoding.ASCII.GetBytes(text);
        static Gache.Commands.RespArgs ArgsOf(string name) =>
            Gache.Commands.RespArgs.Of([.. name.Split('|').Select(part => (ReadOnlyMemory<byte>)Bytes(part))]);
    }

    [Fact]
    public async Task An_application_sees_one_server_with_only_its_own_keys_and_settings()
    {
        await using ApplicationCluster cluster = await StartAsync();
        string password = await cluster.AddAsync("shop");
        RespClient shop = await cluster.LogInAsync(1, password), admin = await cluster.LogInAsync(0, "root");
        await PlayAsync(admin, "SET b theirs => OK");
        await PlayAsync(shop, $"""
            RESET => RESET
            GET b => -NOAUTH
            AUTH blog {password} => -WRONGPASS
            AUTH default {password} => OK
            AUTH shop {password} => OK
            ACL WHOAMI => "shop"
            CLUSTER SLOTS => -ERR This instance has cluster support disabled
            ROLE => ["master"
            GET b => nil
            MSET a 1 b 2 c 3 d 4 => OK
            DBSIZE => :4
            SCRIPT LOAD return(7) => "
            ACL LIST => -NOPERM
            FT._LIST => []
            CLIENT MAINT_NOTIFICATIONS ON => -ERR unknown subcommand
            CONFIG SET timeout 1 => -NOPERM
            CONFIG SET notify-keyspace-events Egx timeout 1 => -NOPERM
            CONFIG SET notify-keyspace-events Q => -ERR CONFIG SET failed
            CONFIG SET notify-keyspace-events Egx => OK
            CONFIG GET notify-keyspace-events => ["notify-keyspace-events" "gxE"]
            SELECT 3 => OK
            MSET {"{a}1"} 1 {"{b}1"} 1 => OK
            """);
        string info = await ReadInfoAsync(shop, "INFO");
        Assert.Matches("(?s)redis_mode:standalone.*connected_clients:1.*used_memory:[1-9].*db3:keys=2,", info);
        Assert.Contains("db3:keys=2,", await ReadInfoAsync(shop, "INFO keyspace"), StringComparison.Ordinal);
        Assert.Contains(" db=3 ", await shop.AskLineAsync("CLIENT INFO"), StringComparison.Ordinal);
        Assert.DoesNotContain("process_id", await shop.AskLineAsync("EVAL return(redis.call('INFO')) 0"), StringComparison.Ordinal);
        await PlayAsync(admin, """
            KEYS * => ["b"]
            CONFIG GET notify-keyspace-events => ["notify-keyspace-events" ""]
            ACL USERS => ["default"]
            """);
        const string Script = "return redis.call('GET', ARGV[1])";
        string stored = "\0gache/\u0080\u0080\u0090a";
        Assert.StartsWith("-NOPERM", await admin.AskAsync("GET", stored), StringComparison.Ordinal);
        Assert.StartsWith("-NOPERM", await admin.AskAsync("EVAL", Script, "0", stored), StringComparison.Ordinal);

        // An expiry is decided by apply, which must know the notifications of this application.
        RespClient receiver = await cluster.LogInAsync(0, password);
        await receiver.AskLineAsync("SUBSCRIBE __keyevent@3__:expired");
        await PlayAsync(shop, "SET gone 1 PX 1 => OK");
        Assert.Contains("\"gone\"", await receiver.ReadAsync(), StringComparison.Ordinal);

        (_, JsonElement answer) = await cluster.AskAsync(HttpMethod.Post, "/redis", """["GET","a"]""", $"shop:{password}");
        Assert.Equal("1", answer.GetProperty("result").GetString());
        foreach (string path in (string[])["/backup", "/apps"])
        {
            (int status, JsonElement problem) = await cluster.AskAsync(HttpMethod.Get, path, login: $"shop:{password}");
            Assert.Equal((path, 403), (path, status));
            Assert.Contains("concerns the cluster", problem.GetProperty("detail").GetString(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_pooled_connection_begins_anew_when_it_logs_in_as_another_application()
    {
        await using ApplicationCluster cluster = await StartAsync();
        (string ofShop, string ofBlog) = (await cluster.AddAsync("shop"), await cluster.AddAsync("blog"));
        RespClient pooled = await cluster.LogInAsync(0, ofShop);
        foreach ((string last, string next) in ((string, string)[])[(ofShop, ofBlog), (ofBlog, "root"), ("root", ofShop)])
        {
            await pooled.AskLinesAsync("SELECT 2", "CLIENT SETNAME site", "CLIENT SETINFO LIB-NAME phpredis", $"AUTH {last}", "AUTH wrong");
            Assert.Matches(" name=site .* db=2 ", await pooled.AskLineAsync("CLIENT INFO"));
            Assert.Matches(" name= .* db=0 .* lib-name=phpredis ", (await pooled.AskLinesAsync($"AUTH {next}", "CLIENT INFO"))[^1]);
        }
    }

    [Fact]
    public async Task Clients_slow_commands_and_monitors_stay_within_their_application()
    {
        await using ApplicationCluster cluster = await StartAsync();
        (string ofShop, string ofBlog) = (await cluster.AddAsync("shop"), await cluster.AddAsync("blog"));
        RespClient shop = await cluster.LogInAsync(0, ofShop), worker = await cluster.LogInAsync(1, ofShop);
        RespClient blog = await cluster.LogInAsync(0, ofBlog), admin = await cluster.LogInAsync(0, "root");
        RespClient monitor = await cluster.LogInAsync(0, "root");
        await PlayAsync(admin, "CONFIG SET slowlog-log-slower-than 0 => OK");
        await PlayAsync(monitor, "MONITOR => OK");
        string id = (await worker.AskLineAsync("CLIENT ID"))[1..];
        Task<string> pop = worker.AskLineAsync("BLPOP secret-queue 0");
        await Polling.UntilAsync(async () => (await shop.AskLineAsync("CLIENT LIST")).Contains("flags=b", StringComparison.Ordinal));
        await PlayAsync(shop, "EVAL return(redis.call('SET',KEYS[1],1)) 1 secret => OK");
        await PlayAsync(blog, $"""
            RPUSH secret-queue job => :1
            CLIENT LIST ID {id} => ""
            CLIENT UNBLOCK {id} => :0
            CLIENT KILL ID {id} => :0
            CLIENT KILL TYPE normal => :0
            CLIENT TRACKING ON REDIRECT {id} => -ERR The client ID you want redirect to does not exist
            SLOWLOG RESET => OK
            """);
        Assert.DoesNotContain("EVAL", await blog.AskLineAsync("SLOWLOG GET 100"), StringComparison.Ordinal);
        Assert.Contains("\"secret\"", await shop.AskLineAsync("SLOWLOG GET 100"), StringComparison.Ordinal);
        string ofOperator = await admin.AskLineAsync("SLOWLOG GET 100");
        Assert.Contains("EVAL", ofOperator, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", ofOperator, StringComparison.Ordinal);
        Assert.False(pop.IsCompleted);
        await PlayAsync(shop, $"CLIENT UNBLOCK {id} => :1");
        await pop;
        await PlayAsync(shop, $"CLIENT KILL ID {id} => :1");

        await PlayAsync(admin, "ECHO last => \"last\"");
        for (string line = ""; !line.Contains("last", StringComparison.Ordinal); line = await monitor.ReadAsync())
            Assert.DoesNotContain("secret", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Tracking_tells_only_of_own_keys_and_flushes()
    {
        await using ApplicationCluster cluster = await StartAsync("--redis-flush");
        string[] passwords = [await cluster.AddAsync("shop"), await cluster.AddAsync("blog"), "root"];
        List<(RespClient Cache, RespClient Writer)> all = [];
        foreach (string password in passwords)
        {
            all.Add((await cluster.LogInAsync(0, password), await cluster.LogInAsync(1, password)));
            await all[^1].Cache.AskLineAsync("HELLO 3");
            await PlayAsync(all[^1].Cache, "CLIENT TRACKING ON BCAST => OK");
        }

        await PlayAsync(all[0].Writer, "SET {t}own0 v => OK");
        Assert.Contains("own0", await all[0].Cache.ReadAsync(), StringComparison.Ordinal);
        await PlayAsync(all[0].Writer, "FLUSHALL => OK");
        while (!(await all[0].Cache.ReadAsync()).Contains("nil", StringComparison.Ordinal)) { }

        // All three write to one shard, which reports its changes in their order. A foreign one would come first.
        for (int i = 1; i < all.Count; i++)
        {
            await PlayAsync(all[i].Writer, $"SET {{t}}own{i} v => OK");
            Assert.EndsWith($"[\"{{t}}own{i}\"]]", await all[i].Cache.ReadAsync(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_connection_that_changes_its_application_keeps_no_subscription_and_no_watched_key()
    {
        await using ApplicationCluster cluster = await StartAsync();
        (string ofShop, string ofBlog) = (await cluster.AddAsync("shop"), await cluster.AddAsync("blog"));
        RespClient client = await cluster.LogInAsync(0, ofShop), shop = await cluster.LogInAsync(0, ofShop);
        await client.AskLinesAsync("HELLO 3", "SUBSCRIBE news", "WATCH k");
        await PlayAsync(shop, "PUBSUB NUMSUB news => [\"news\" :1]");
        await PlayAsync(client, $"AUTH {ofBlog} => OK");
        await Polling.UntilAsync(async () => await shop.AskLineAsync("PUBLISH news secret") == ":0");
        await PlayAsync(shop, "SET k secret => OK");
        await PlayAsync(client, "MULTI => OK\nGET k => QUEUED\nEXEC => [nil]");
    }

    [Fact]
    public async Task The_tool_adds_rotates_lists_and_removes()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string first = PasswordIn(await cluster.TypeAsync("app add shop --memory 2MiB --evict db2 --connections 9"));
        Assert.Contains("2GiB", await cluster.TypeAsync("app set shop --memory 1.5G", exitCode: 64), StringComparison.Ordinal);
        Assert.DoesNotContain("://", await cluster.TypeAsync("app add shop"), StringComparison.Ordinal);
        Assert.Contains("is not 'default'", await cluster.TypeAsync("app add default", exitCode: 64), StringComparison.Ordinal);
        await cluster.TypeAsync("app set nothing --rotate", exitCode: 1);
        RespClient old = await cluster.LogInAsync(1, first);
        await PlayAsync(old, "MSET a 1 b 2 => OK\nSELECT 15 => OK\nRPUSH q x => :1");

        string second = PasswordIn(await cluster.TypeAsync("app set shop --rotate"));
        Assert.Contains("--revoke-old", await cluster.TypeAsync("app set shop --rotate", exitCode: 1), StringComparison.Ordinal);
        RespClient present = await cluster.LogInAsync(1, second);
        await PlayAsync(old, "LLEN q => :1");
        Assert.Contains("one password, which works", await cluster.TypeAsync("app set shop --revoke-old"), StringComparison.Ordinal);
        Assert.True(await old.IsClosedAsync());
        await PlayAsync(present, $"GET a => \"1\"\nAUTH {first} => -WRONGPASS");
        await Polling.UntilAsync(async () =>
            System.Text.RegularExpressions.Regex.IsMatch(await cluster.TypeAsync("app list"), @"shop +\d+ \w+ +2MiB +3 +1 .* db2/"));

        Assert.Contains("deletes 3 keys", await cluster.TypeAsync("app remove shop", exitCode: 1), StringComparison.Ordinal);
        Assert.Contains("restore point", await cluster.TypeAsync("app remove shop --yes"), StringComparison.Ordinal);
        Assert.True(await present.IsClosedAsync());
        Assert.Contains("no applications", await cluster.TypeAsync("app list"), StringComparison.Ordinal);
        await PlayAsync(await cluster.LogInAsync(0, PasswordIn(await cluster.TypeAsync("app add shop"))), "DBSIZE => :0");
        await Polling.UntilAsync(async () => await StoredKeysAsync(0) + await StoredKeysAsync(1) == 0);

        static string PasswordIn(string output) => new Uri(output.Split('\n')[0]).UserInfo.Split(':')[1];

        async Task<int> StoredKeysAsync(int node)
        {
            string page = await cluster.GetTextAsync(node, "/metrics");
            string line = page.Split('\n').Single(one => System.Text.RegularExpressions.Regex.IsMatch(one, "^gache_store_keys[ {]"));
            return int.Parse(line.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);
        }
    }

    [Fact]
    public async Task Applications_need_a_password_and_survive_a_restart_and_a_restore()
    {
        await using var nodes = new ServerGroup();
        (string login, string backup) = ($"{nodes.FolderOf(0)}.key", $"{nodes.FolderOf(0)}.backup");
        await nodes.StartWithoutClusterPort(0).IsReadyAsync();
        Assert.Contains("--requirepass", await TypeAsync(1, "app", "add", "shop", "--at", nodes.Api(0)), StringComparison.Ordinal);
        await TypeAsync(0, "key", "new", login);
        await RestartAsync();
        string url = await TypeAsync(0, "app", "add", "shop", "--at", nodes.Api(0), "--as", login);
        string logIn = $"AUTH {new Uri(url.Split('\n')[0]).UserInfo.Replace(':', ' ')} => OK";
        await AskAsync($"{logIn}\nSET k v => OK\nCONFIG SET notify-keyspace-events KA => OK");
        await TypeAsync(0, "backup", backup, "--at", nodes.Api(0), "--as", login);
        await RestartAsync();
        await AskAsync($"{logIn}\nGET k => \"v\"");

        await nodes.StopAllAsync();
        Directory.Delete(nodes.FolderOf(0), recursive: true);
        await TypeAsync(0, "restore", backup, "--raft-dir", nodes.FolderOf(0));
        ProcessTests.Run open = nodes.StartWithoutClusterPort(0);
        Assert.Equal(ServerExitCode.Usage, await open.Ended);
        Assert.Contains("--cluster-key", open.Errors, StringComparison.Ordinal);
        await RestartAsync();
        await AskAsync($"{logIn}\nGET k => \"v\"\nCONFIG GET notify-keyspace-events => [\"notify-keyspace-events\" \"AK\"]");

        async Task RestartAsync()
        {
            await nodes.StopAllAsync();
            await nodes.StartWithoutClusterPort(0, "--cluster-key", login, "--insecure-cluster").IsReadyAsync();
        }

        async Task AskAsync(string story)
        {
            using RespClient client = await nodes.ConnectAsync(0);
            await PlayAsync(client, story);
        }

        static async Task<string> TypeAsync(int exitCode, params string[] line)
        {
            using var output = new StringWriter();
            Assert.True(await TypedCommand.RunAsync(line, output, output) == exitCode, output.ToString());
            return output.ToString();
        }
    }

    [Fact]
    public void An_application_is_stored_as_a_user_without_rights_and_keeps_its_id_used()
    {
        string hash = AccessRules.HashOf("gache_secret");
        AccessDocument document = AccessDocument.Empty
            .With(new Application(new(1, "shop")) { PasswordHashes = [hash] }).With(new Application(new(2, "blog"))).WithoutApplication(2);
        byte[] stored = document.Write(key: null);
        foreach (JsonProperty user in JsonElement.Parse(stored).GetProperty("users").EnumerateObject())
        {
            Assert.False(AccessDocument.IsName(user.Name));
            JsonProperty tokens = Assert.Single(user.Value.EnumerateObject());
            Assert.All(tokens.Value.EnumerateObject(), token =>
                Assert.StartsWith("level10$", token.Value.GetProperty("sha256").GetString(), StringComparison.Ordinal));
        }

        AccessDocument read = AccessDocument.ReadUnsigned(stored)!.With("ann", AccessUser.Nobody);
        Assert.Equal(("ann", "shop", 2), (read.Users.Keys.Single(), read.Applications.Single().Name, read.LastApplicationId));
        Assert.Equal(1, AccessRules.After(null, read, default).Find("gache_secret")!.Application);
        Assert.Null(AccessRules.After(null, read.WithoutLogins(), default).Find("gache_secret"));
        Assert.Contains("--requirepass", AccessKeeper.CheckOpenStart(stored, isJoinable: false).Fault, StringComparison.Ordinal);
    }
}
