using System.Text.Json;
using Gache.EndToEnd.Harness;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: a user of an application reaches only what its rules allow, and only inside that application.</summary>
public sealed class ApplicationUserTests
{
    [Theory]
    [InlineData("{}")]
    [InlineData("""{"spread":true}""")]
    public async Task The_rules_of_a_user_name_the_keys_and_channels_of_its_application(string options)
    {
        await using ApplicationCluster cluster = await StartAsync();
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", options));
        RespClient blog = await cluster.LogInAsync(0, await cluster.AddAsync("blog", options)), root = await cluster.LogInAsync(0, "root");
        foreach ((RespClient client, string name) in new[] { (shop, "shop"), (blog, "blog"), (root, "root") })
            await PlayAsync(client, $"SET order:1 {name} => OK\nSET card:1 {name} => OK\nSET order:{name} 1 => OK");

        await PlayAsync(await BorrowAsync(cluster, "shop"), "ACL SETUSER dev on >pw %R~order:* &news +@all => OK");
        RespClient dev = await cluster.LogInAsync(1, "dev pw");
        await PlayAsync(dev, """
            ACL WHOAMI => "dev"
            GET order:1 => "shop"
            GET order:root => nil
            GET card:1 => -NOPERM
            SET order:1 x => -NOPERM
            FLUSHALL => -NOPERM
            KEYS *:s* => ["order:shop"]
            KEYS c* => []
            DBSIZE => :
            EVAL return(redis.call('GET','order:1')) 1 order:1 => -NOPERM
            EVAL_RO return(redis.call('GET','order:1')) 1 order:1 => "shop"
            EVAL_RO return(redis.call('GET','card:1')) 0 => -NOPERM
            SUBSCRIBE other => -NOPERM
            SUBSCRIBE news => ["subscribe"
            """);
        foreach ((RespClient client, string text) in new[] { (blog, "blog"), (root, "root"), (shop, "shop") })
            await client.AskAsync("PUBLISH", "news", text);

        Assert.EndsWith("\"shop\"]", await dev.ReadAsync(), StringComparison.Ordinal);
        Assert.Equal("shop", (await PostAsync(cluster, "dev:pw", """["GET","order:1"]""")).GetProperty("result").GetString());
        Assert.Contains("NOPERM", $"{await PostAsync(cluster, "dev:pw", """["GET","card:1"]""")}", StringComparison.Ordinal);

        await PlayAsync(await BorrowAsync(cluster, "shop"), "ACL SETUSER dev resetchannels => OK");
        Assert.True(await dev.SkipUntilClosedAsync());
    }

    [Fact]
    public async Task An_administrator_goes_on_to_another_application_and_is_told_about_a_mistyped_user()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        await cluster.AddAsync("shop");
        RespClient blog = await cluster.LogInAsync(0, await cluster.AddAsync("blog"));

        await PlayAsync(await BorrowAsync(cluster, "shop"), """
            ACL SETUSER dev on >one ~* +@read => OK
            CLIENT APPLICATION blog => OK
            ACL SETUSER dev on >two ~* +@all => -ERR
            SET mine 1 => OK
            """);

        await PlayAsync(blog, "EXISTS mine => :1");
        await cluster.TypeAsync("access remove Dev", exitCode: 1);
        await cluster.TypeAsync("access remove dev");
    }

    [Theory]
    [InlineData("+@all")]
    [InlineData("+@all -keys")]
    public async Task No_rule_gives_a_user_of_an_application_a_role(string commands)
    {
        await using ApplicationCluster cluster = await StartAsync();
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop"));
        await cluster.AddAsync("blog");
        await PlayAsync(await BorrowAsync(cluster, "shop"), $"ACL SETUSER boss on >pw ~* &* {commands} => OK");
        RespClient boss = await cluster.LogInAsync(0, "boss pw");
        await PlayAsync(boss, """
            ACL LIST => -NOPERM
            ACL SETUSER other on >pw ~* +@all => -NOPERM
            ACL LOG => -NOPERM
            CLIENT APPLICATION blog => -
            CONFIG SET slowlog-max-len 1 => -NOPERM
            CONFIG SET notify-keyspace-events KEA => OK
            """);
        await PlayAsync(shop, "ACL LIST => -NOPERM\nACL SETUSER other on => -NOPERM\nACL DELUSER boss => -NOPERM");
        Assert.Equal(await shop.AskLineAsync("CONFIG GET *"), await boss.AskLineAsync("CONFIG GET *"));
        Assert.DoesNotContain("process_id", await boss.AskLineAsync("INFO everything"), StringComparison.Ordinal);
        Assert.DoesNotContain("user=default", await boss.AskLineAsync("CLIENT LIST"), StringComparison.Ordinal);
        foreach (string path in (string[])["/backup", "/cluster", "/cluster/alarms", "/access", "/apps", "/apps/blog", "/top?app=blog"])
            Assert.Equal((path, 403), (path, (await cluster.AskAsync(HttpMethod.Get, path, login: "boss:pw")).Status));

        Assert.DoesNotContain("admin", $"{(await cluster.AskAsync(HttpMethod.Get, "/access")).Json}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_scope_lists_its_own_users_whose_names_are_unique_and_who_end_with_their_application()
    {
        await using ApplicationCluster cluster = await StartAsync();
        await cluster.AddAsync("shop");
        await cluster.AddAsync("blog");
        (RespClient shop, RespClient blog) = (await BorrowAsync(cluster, "shop"), await BorrowAsync(cluster, "blog"));
        RespClient root = await cluster.LogInAsync(0, "root");
        await PlayAsync(root, "ACL SETUSER ann on >pw => OK");
        await PlayAsync(shop, """
            ACL SETUSER dev on >pw ~* +get => OK
            ACL SETUSER dev reset on >pw ~* +get +set +acl => OK
            ACL USERS => ["dev"]
            ACL LIST => ["user dev on #
            ACL GETUSER ann => nil
            ACL DRYRUN dev GET a => OK
            ACL DRYRUN dev ACL LIST => "User dev has no permissions
            ACL SETUSER ann ~* => -ERR the user 'ann' exists outside the applications
            ACL SETUSER dev nopass => -ERR a user of an application needs a password
            ACL SETUSER default on >pw => -ERR the application's own login
            ACL SETUSER blog on => -ERR an application has the name
            ACL DELUSER ann => :0
            ACL LOG => -NOPERM
            ACL SAVE => -NOPERM
            """);
        const string Taken = "-ERR the user 'dev' belongs to the application 'shop'";
        await PlayAsync(blog, $"ACL USERS => []\nACL GETUSER dev => nil\nACL DELUSER dev => :0\nACL SETUSER dev reset => {Taken}");
        await PlayAsync(root, $"ACL GETUSER dev => nil\nACL SETUSER dev reset => {Taken}\nACL DELUSER dev => {Taken}");
        Assert.DoesNotContain("dev", await root.AskLineAsync("ACL LIST"), StringComparison.Ordinal);

        using RespClient dev = await cluster.Nodes.ConnectAsync(1);
        await PlayAsync(dev, "AUTH dev pw => OK\nSET a 1 => OK");
        Assert.Equal(204, (await cluster.AskAsync(HttpMethod.Delete, "/apps/shop")).Status);
        Assert.True(await dev.SkipUntilClosedAsync());
        await cluster.AddAsync("shop");
        await PlayAsync(await BorrowAsync(cluster, "shop"), "ACL USERS => []\nAUTH dev pw => -WRONGPASS");
        await PlayAsync(blog, "ACL SETUSER dev on => OK\nACL DELUSER dev => :1");
    }

    [Fact]
    public async Task The_tool_gives_an_application_a_login_that_can_only_read()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        await PlayAsync(await cluster.LogInAsync(0, await cluster.AddAsync("shop")), "SET a shop => OK");
        string file = await cluster.TypeAsync(["access", "add", "dev", "--app", "shop", "--read", ""]);
        string token = file.Split("\"dev:")[1].Split('"')[0];

        await PlayAsync(await cluster.LogInAsync(1, token), """
            GET a => "shop"
            DBSIZE => :1
            SET a 1 => -NOPERM
            FLUSHALL => -NOPERM
            PUBLISH news 1 => -NOPERM
            CLIENT KILL USER shop => -NOPERM
            CONFIG SET notify-keyspace-events KEA => -NOPERM
            SLOWLOG RESET => -NOPERM
            SCRIPT FLUSH => -NOPERM
            SUBSCRIBE news => ["subscribe"
            """);
        Assert.Contains("dev  --app shop --read ''", await cluster.TypeAsync("access list"), StringComparison.Ordinal);
        (string[] Line, string Fault)[] refused =
        [
            (["dev", "--read", ""], "belongs to the application 'shop'"), (["ops", "--app", "shop", "--observe"], "cannot have a role"),
            (["ops", "--app", "shoe"], "no application"), (["anyone", "--app", "shop"], "without a login"),
            (["ops", "--app", "shop", "--read", "a b/"], "without spaces"),
        ];
        foreach ((string[] line, string fault) in refused)
            Assert.Contains(fault, await cluster.TypeAsync(["access", "add", .. line], exitCode: 1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_suspension_ends_all_logins_of_one_application_and_loses_none()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string password = await cluster.AddAsync("shop");
        RespClient shop = await cluster.LogInAsync(1, password), blog = await cluster.LogInAsync(1, await cluster.AddAsync("blog"));
        RespClient administrator = await BorrowAsync(cluster, "shop");
        await PlayAsync(administrator, "ACL SETUSER dev on >pw ~* +@all => OK\nSET a kept => OK");
        RespClient dev = await cluster.LogInAsync(0, "dev pw");
        await shop.SendAsync(RespClient.Encode("BLPOP", "jobs", "0"));

        await cluster.TypeAsync("app set shop --suspend");

        Assert.True(await shop.SkipUntilClosedAsync() && await dev.SkipUntilClosedAsync());
        await PlayAsync(administrator, "RPUSH jobs 1 => :1\nLLEN jobs => :1");
        await PlayAsync(blog, $"SET a 1 => OK\nAUTH {password} => -WRONGPASS the application is suspended");
        await PlayAsync(blog, "AUTH dev pw => -WRONGPASS the application is suspended\nAUTH dev guess => -WRONGPASS the user name");
        Assert.Contains("suspended", $"{await PostAsync(cluster, $"shop:{password}", """["PING"]""")}", StringComparison.Ordinal);
        Assert.Matches("shop .* suspended", await cluster.TypeAsync("app list"));
        await cluster.TypeAsync("app add shop"); // a repeated playbook does not resume it
        await PlayAsync(blog, $"AUTH {password} => -WRONGPASS");

        await cluster.TypeAsync("app set shop --resume");
        await PlayAsync(blog, $"AUTH {password} => OK\nGET a => \"kept\"\nAUTH dev pw => OK\nGET a => \"kept\"");
    }

    [Fact]
    public async Task A_forbidden_command_is_refused_for_all_logins_of_one_application_on_each_way()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string password = await cluster.AddAsync("shop");
        RespClient blog = await cluster.LogInAsync(0, await cluster.AddAsync("blog")), administrator = await BorrowAsync(cluster, "shop");
        await PlayAsync(administrator, "ACL SETUSER dev on >pw ~* &* +@all => OK\nSET a kept => OK");
        RespClient[] logins =
            [await cluster.LogInAsync(0, password), await cluster.LogInAsync(1, password), await cluster.LogInAsync(1, "dev pw")];
        await PlayAsync(logins[2], "MULTI => OK\nDEL a => QUEUED");

        await cluster.TypeAsync(["app", "set", "shop", "--forbid", " 'DEL, Client List,-flushall,@hash' "]);

        await PlayAsync(logins[2], "EXEC => -");
        foreach (RespClient client in logins)
        {
            await PlayAsync(client, """
                DEL a => -NOPERM
                FLUSHALL => -NOPERM
                HSET h f 1 => -NOPERM
                CLIENT LIST => -NOPERM
                EVAL return(redis.pcall('DEL',KEYS[1])) 1 a => -NOPERM
                MULTI => OK
                DEL a => -NOPERM
                EXEC => -EXECABORT
                CLIENT ID => :
                KEYS * => ["a"]
                DBSIZE => :1
                GET a => "kept"
                """);
        }

        Assert.Contains("NOPERM", $"{await PostAsync(cluster, $"shop:{password}", """["DEL","a"]""")}", StringComparison.Ordinal);
        Assert.Equal(403, (await cluster.AskAsync(HttpMethod.Delete, "/key/a", login: $"shop:{password}")).Status);
        await PlayAsync(blog, "DEL a => :0");
        await PlayAsync(administrator, "DEL b => :0\nACL DRYRUN dev DEL a => \"User dev has no permissions");
        Assert.Contains("forbidden: @hash,client|list,del,flushall", await cluster.TypeAsync("app list"), StringComparison.Ordinal);
        foreach (string wrong in (string[])["dell", "@hashes", "auth", "ft.nothing"])
            Assert.Contains($"'{wrong}'", await cluster.TypeAsync($"app set shop --forbid {wrong}", exitCode: 1), StringComparison.Ordinal);

        await cluster.TypeAsync("app set shop --forbid none");
        await PlayAsync(logins[1], "DEL a => :1");
    }

    [Fact]
    public async Task A_user_with_all_keys_loads_functions_as_it_does_outside_an_application()
    {
        const string Library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        await cluster.AddAsync("shop");
        RespClient worker = await AddAsync("worker", ""), clerk = await AddAsync("clerk", "order:");

        Assert.Equal("\"lib\"", await worker.AskAsync("FUNCTION", "LOAD", Library));
        await PlayAsync(worker, "FCALL one 0 => :1\nFUNCTION KILL => -NOPERM");
        Assert.StartsWith("-NOPERM", await clerk.AskAsync("FUNCTION", "LOAD", "REPLACE", Library), StringComparison.Ordinal);
        await PlayAsync(clerk, "FUNCTION LIST => [\nFUNCTION FLUSH => -NOPERM\nFUNCTION DUMP => -NOPERM");

        async Task<RespClient> AddAsync(string name, string prefix)
        {
            string file = await cluster.TypeAsync(["access", "add", name, "--app", "shop", "--read", prefix, "--write", prefix]);
            return await cluster.LogInAsync(0, file.Split($"\"{name}:")[1].Split('"')[0]);
        }
    }

    private static async Task<RespClient> BorrowAsync(ApplicationCluster cluster, string application)
    {
        RespClient client = await cluster.LogInAsync(0, "root");
        await PlayAsync(client, $"CLIENT APPLICATION {application} => OK");
        return client;
    }

    private static async Task<JsonElement> PostAsync(ApplicationCluster cluster, string login, string command) =>
        (await cluster.AskAsync(HttpMethod.Post, "/redis", command, login)).Json;
}
