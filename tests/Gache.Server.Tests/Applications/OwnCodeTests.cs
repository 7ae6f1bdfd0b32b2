using System.Net;
using System.Text;
using Gache.Commands.Scripts;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Replication;
using Gache.Server.Tests.Access;
using Gache.Server.Tests.Redis;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: each application has its own stored scripts and functions, and its flushes and kills reach no others.</summary>
public sealed class OwnCodeTests
{
    private const string Spread = """{"spread":true}""";

    [Fact]
    public async Task Twins_and_the_ordinary_users_have_libraries_and_scripts_of_the_same_names()
    {
        await using ApplicationCluster cluster = await StartAsync();
        string[] names = ["shop", "blog", "wiki", "root"];
        string[] passwords =
            [await cluster.AddAsync("shop"), await cluster.AddAsync("blog", Spread), await cluster.AddAsync("wiki"), "root"];
        List<(RespClient Here, RespClient There)> all = [];
        foreach ((string name, string password) in names.Zip(passwords))
        {
            all.Add((await cluster.LogInAsync(0, password), await cluster.LogInAsync(1, password)));
            await PlayAsync(all[^1].There, "FUNCTION LIST => []\nFCALL who 0 => -ERR Function not found");
            Assert.Equal("\"lib\"", await all[^1].Here.AskAsync("FUNCTION", "LOAD", LibraryOf(name)));
            await PlayAsync(all[^1].Here, $"SCRIPT LOAD return'{name}' => \"\nSCRIPT LOAD return'same' => \"");
        }

        string exists = $"SCRIPT EXISTS {string.Join(' ', names.Append("same").Select(HashOf))}";
        for (int i = 0; i < all.Count; i++)
        {
            string own = string.Join(' ', names.Select(name => name == names[i] ? ":1" : ":0"));
            await PlayAsync(all[i].There, $"""
                {exists} => [{own} :1]
                EVALSHA {HashOf(names[i])} 0 => "{names[i]}"
                EVALSHA {HashOf(names[(i + 1) % names.Length])} 0 => -NOSCRIPT
                FCALL who 1 k => "{names[i]}"
                MULTI => OK
                FCALL who 1 k => QUEUED
                GET k => QUEUED
                EXEC => ["{names[i]}" "{names[i]}"]
                """);

            // The flushes of the scopes before this one have not reached it.
            await PlayAsync(all[i].Here, $"FLUSHALL => OK\nFCALL who 1 k => \"{names[i]}\"\nSCRIPT FLUSH => OK\nFUNCTION FLUSH => OK");
            await PlayAsync(all[i].There, $"{exists} => [:0 :0 :0 :0 :0]\nFCALL who 1 k => -ERR Function not found");
        }
    }

    [Theory]
    [InlineData("{}")]
    [InlineData(Spread)]
    public async Task Functions_go_with_an_application_through_a_backup_and_a_dump(string options)
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        (string password, string backup, string dump) =
            (await cluster.AddAsync("shop", options), cluster.PathOf("backup"), cluster.PathOf("rdb"));
        RespClient shop = await cluster.LogInAsync(0, password), blog = await cluster.LogInAsync(0, await cluster.AddAsync("blog"));
        await shop.AskAsync("FUNCTION", "LOAD", LibraryOf("shop"));
        await (await cluster.LogInAsync(0, "root")).AskAsync("FUNCTION", "LOAD", LibraryOf("root"));
        await cluster.TypeAsync($"backup {backup}");
        string bytes = await SyncTests.FetchAsync(IPEndPoint.Parse(cluster.Nodes.Api(1)), $"AUTH {password}\r\nREPLCONF rdb-only 1\r\n");
        await File.WriteAllTextAsync(dump, bytes, Encoding.Latin1, TestContext.Current.CancellationToken);

        await PlayAsync(shop, "FUNCTION FLUSH => OK");
        await cluster.TypeAsync($"import {backup} --app shop");
        await cluster.TypeAsync($"import {dump} --app blog");
        foreach (RespClient client in (RespClient[])[shop, blog]) await PlayAsync(client, "FCALL who 1 k => \"shop\"");
    }

    [Fact]
    public async Task A_full_share_costs_no_neighbour_a_script_and_refuses_a_library()
    {
        await using ApplicationCluster cluster = await StartAsync();
        string ofShop = await cluster.AddAsync("shop", """{"memoryBytes":1048576,"spread":true}""");
        string ofBlog = await cluster.AddAsync("blog", Spread), comment = $" --{new string('c', 100_000)}";
        RespClient shop = await cluster.LogInAsync(0, ofShop), blog = await cluster.LogInAsync(0, ofBlog);
        List<string> exists = ["SCRIPT", "EXISTS"];
        for (int i = 0; i < 7; i++)
        {
            exists.Add((await shop.AskAsync("SCRIPT", "LOAD", $"return {i}{comment}")).Trim('"'));
            if (i == 0) await blog.AskAsync("SCRIPT", "LOAD", $"return {i}{comment}");
        }

        Assert.Equal("[:0 :0 :1 :1 :1 :1 :1]", await (await cluster.LogInAsync(1, ofShop)).AskAsync([.. exists]));
        Assert.Equal("[:1 :0 :0 :0 :0 :0 :0]", await (await cluster.LogInAsync(1, ofBlog)).AskAsync([.. exists]));

        string large = $"{LibraryOf("large")} --{new string('c', 600_000)}";
        Assert.Contains("its quota allows them 524288", await shop.AskAsync("FUNCTION", "LOAD", large), StringComparison.Ordinal);
        Assert.Equal("\"lib\"", await blog.AskAsync("FUNCTION", "LOAD", large));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData(Spread)]
    public async Task An_application_kills_only_its_own_script(string options)
    {
        await using ApplicationCluster cluster = await StartAsync("--max-command-time", "1m");
        (string ofShop, string ofBlog) = (await cluster.AddAsync("shop", options), await cluster.AddAsync("blog", options));
        RespClient runner = await cluster.LogInAsync(0, ofShop), blog = await cluster.LogInAsync(1, ofBlog);
        RespClient shop = await cluster.LogInAsync(1, ofShop), root = await cluster.LogInAsync(0, "root");
        foreach ((RespClient killer, string kill) in new[] { (shop, "SCRIPT KILL"), (shop, "FUNCTION KILL"), (root, "SCRIPT KILL") })
        {
            Task<string> endless = runner.AskAsync("EVAL", "redis.call('SET', KEYS[1], 1) while true do end", "1", "k");
            await Polling.UntilAsync(async () =>
            {
                await PlayAsync(blog, $"{kill} => -NOTBUSY");
                return await killer.AskLineAsync(kill) == "OK";
            });
            Assert.StartsWith("-ERR Script killed", await endless, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_code_of_an_application_goes_with_its_removal(bool spreads)
    {
        await using TestNode node = await StartNodeAsync(FeatureLevels.Latest);
        using RespClient shop = await AddAsync(node, "shop", spreads);
        await shop.AskAsync("FUNCTION", "LOAD", LibraryOf("shop"));
        await PlayAsync(shop, "SCRIPT FLUSH => OK\nSCRIPT LOAD return'shop' => \"");
        Assert.InRange(await CountCodeKeysAsync(), 6, 7);
        await Polling.UntilAsync(async () => (await node.Host.Parts.Applications.RemoveAsync(Caller, "shop")).IsComplete);
        Assert.Equal(0, await CountCodeKeysAsync());

        async Task<long> CountCodeKeysAsync() => // the only other key is that of the users
            (await node.Served.InspectOwnAsync(TestNode.Free, static (store, _) => store.KeyCount - 1)).Seen;
    }

    [Fact]
    public async Task Scripts_of_the_last_release_are_found_after_the_upgrade_until_the_own_flush()
    {
        await using TestNode node = await StartNodeAsync(FeatureGates.OwnCode - 1);
        using RespClient shop = await AddAsync(node, "shop", spreads: true), blog = await AddAsync(node, "blog", spreads: true);
        await PlayAsync(shop, "SCRIPT LOAD return'old' => \"");
        foreach (string line in (string[])["FUNCTION LIST", "FUNCTION FLUSH", "FCALL who 0", "SCRIPT FLUSH"])
            Assert.Contains("gache cluster upgrade", await shop.AskLineAsync(line), StringComparison.Ordinal);

        await PlayAsync(shop, "MULTI => OK\nFCALL who 0 => -ERR FCALL in an application needs\nDISCARD => OK");
        Assert.Null((await node.Served.WriteAsync(TestNode.Free, FeatureLevels.Encode(FeatureGates.OwnCode))).Refusal);
        await Polling.UntilAsync(async () => await blog.AskLineAsync("SCRIPT FLUSH") == "OK");
        node.Host.Parts.Commands.Scripts.Clear(Scope.All);
        await PlayAsync(blog, $"EVALSHA {HashOf("old")} 0 => -NOSCRIPT");
        await PlayAsync(shop, $"EVALSHA {HashOf("old")} 0 => \"old\"\nSCRIPT FLUSH => OK\nEVALSHA {HashOf("old")} 0 => -NOSCRIPT");
    }

    private static Operator Caller => new(Grant.Administrator, Grant.Administrator.Present, "test");

    private static string LibraryOf(string owner) =>
        $"#!lua name=lib\nredis.register_function('who', function(keys) redis.call('SET', keys[1], '{owner}') return '{owner}' end)";

    private static string HashOf(string returned) =>
        Encoding.ASCII.GetString(Script.HashOf(Encoding.ASCII.GetBytes($"return'{returned}'")));

    private static async Task<TestNode> StartNodeAsync(uint level)
    {
        var live = new LiveSettings(new SettingValues());
        TestNode node = await TestNode.StartAsync(
            settings => settings with { Live = live, Access = new AccessOptions(() => SecuredNode.Key) },
            real: await RealShard.StartAsync(level, live: live));
        await SecuredNode.StoreAsync(node, AccessDocument.Empty);
        return node;
    }

    private static async Task<RespClient> AddAsync(TestNode node, string name, bool spreads)
    {
        ChangedApplication added = await node.Host.Parts.Applications.AddAsync(Caller, name, $"gache_{name}", static one => one, spreads);
        Assert.True(added.Application is not null, added.Why?.Detail);
        RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await PlayAsync(client, $"AUTH {name} gache_{name} => OK");
        return client;
    }
}
