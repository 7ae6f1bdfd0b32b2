using System.Text;
using Gache.Commands;
using Gache.Commands.Acl;
using Gache.EndToEnd.Harness;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Xunit;
using static Gache.Server.Tests.Access.AclTests;

namespace Gache.Server.Tests.Access;

/// <summary>P13: patterns that are neither a whole name nor a prefix allow only the names that match, by any path.</summary>
public sealed class AclGlobTests
{
    [Fact]
    public async Task A_glob_holds_for_commands_scripts_channels_and_routes()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        SecuredNode.Watch(node);
        await PlayAsync(node.EndPoint.Port, """
            MSET {t}secret 1 {t}7.reply 2 => OK
            ACL SETUSER u on >p ~*.reply* %R~u[0-9]:? &*.news +@all => OK
            AUTH u p => OK
            GET {t}7.reply => "2"
            GET {t}secret => -NOPERM
            GET u1:a => nil
            GET u1:ab => -NOPERM
            SET u1:a 1 => -NOPERM
            KEYS * => ["{t}7.reply"]
            KEYS {t}* => ["{t}7.reply"]
            RANDOMKEY => "{t}7.reply"
            EVAL return(redis.call('KEYS','{t}*')) 0 => ["{t}7.reply"]
            EVAL return(redis.call('DBSIZE')) 0 => :1
            DBSIZE => :1
            EVAL return(redis.call('GET','{t}secret')) 0 => -NOPERM
            SORT a.reply GET {t}secret => -NOPERM
            FUNCTION FLUSH => -NOPERM
            PUBLISH a.news m => :0
            PUBLISH a.newsletter m => -NOPERM
            PSUBSCRIBE * => -NOPERM
            """);
        string login = PasswordTests.Basic("u", "p");
        foreach (string request in (string[])["GET /keys", "GET /watch?prefix=", "GET /keys?prefix=u1:a", "DELETE /keys?prefix=a.repl"])
            Assert.Equal(403, (await node.AskAsync(request.Split(' ')[0], request.Split(' ')[1], login)).Status);

        Assert.Equal(200, (await node.AskAsync("DELETE", "/keys?prefix=a.reply", login)).Status);
        Assert.DoesNotContain("\"read\"", (await node.AskAsync("GET", "/access/me", login)).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("*")]
    [InlineData("{t}*")]
    public async Task A_scan_lists_each_matching_key_once_and_its_cursor_tells_of_no_other(string pattern)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string[] keys = [.. Enumerable.Range(0, 6_000).Select(i => $"{(i % 2 == 0 ? "{t}" : "")}{i}{(i % 1_501 == 0 ? ".own" : "")}")];
        await client.AskLinesAsync([.. keys.Select(key => $"SET {key} 1"), "ACL SETUSER u on >p ~*.own +@all", "AUTH u p"]);
        string[] own = [.. keys.Where(key => key.EndsWith(".own", StringComparison.Ordinal))];
        var cursors = new ScanCursors();
        ulong[] harmless =
        [
            .. own.Select(Encoding.UTF8.GetBytes).Select(key => cursors.Add(new(Slot.Of(key), key))),
            .. Enumerable.Range(1, 63).Select(stride => cursors.Add(new(stride * 256, default))), 0,
        ];
        List<string> found = [];
        for (string? cursor = null; cursor != "0";)
        {
            string[] page = (await client.AskLineAsync($"SCAN {cursor ?? "0"} COUNT 1 MATCH {pattern}")).Split('"');
            Assert.Contains(cursor = page[1], harmless.Select(static one => $"{one}"));
            found.AddRange(page.Where(static (_, i) => i > 1 && i % 2 == 1));
        }

        Assert.Equal(own.Where(key => pattern == "*" || key[0] == '{').Order(), found.Order());
    }

    [Fact]
    public async Task A_cursor_does_not_tell_whether_forbidden_keys_match_the_pattern()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskLinesAsync([.. Enumerable.Range(0, 3_000).Select(i => $"SET other:1{i} 1"), "MSET a.own 1 other:1.own 1"]);
        await client.AskLinesAsync("ACL SETUSER u on >p ~*.own +@all", "AUTH u p");

        string[] pages = await client.AskLinesAsync("SCAN 0 MATCH other:1*", "SCAN 0 MATCH other:x*");

        Assert.Equal(pages[0].Split('"')[1], pages[1].Split('"')[1]);
        Assert.Equal(["""["other:1.own"]""", "[]"], await client.AskLinesAsync("KEYS other:1*", "KEYS other:x*"));
    }

    [Fact]
    public async Task A_whole_name_is_looked_up_without_the_keys_that_begin_with_it()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskLinesAsync([.. Enumerable.Range(0, 3_000).Select(i => $"MSET a{i} 1 {{t}}b{i} 1")]);

        await PlayAsync(node.EndPoint.Port, """
            MSET a 1 {t}b 1 => OK
            ACL SETUSER u on >p ~a ~a1x ~{t}b ~{t}b1 +@all => OK
            AUTH u p => OK
            SCAN 0 MATCH a* => ["0" ["a"]]
            SCAN 0 MATCH {t}* => ["0" ["{t}b" "{t}b1"]]
            SCAN 0 MATCH a2* => ["0" []]
            EVAL return(redis.call('KEYS','a*')) 0 => ["a"]
            EVAL return(redis.call('DBSIZE')) 0 => :3
            SELECT 1 => OK
            KEYS * => []
            SET a 1 => OK
            KEYS * => ["a"]
            RANDOMKEY => "a"
            """);
    }

    /// <summary>The time of a listing follows from the ranges that it reads.</summary>
    [Theory]
    [InlineData("~*.reply*", "{s}ecret:k", "*")]
    [InlineData("~{s}ecret", "{s}ecret:k", "")]
    [InlineData("~a?c ~b*", "abc", "a*")]
    [InlineData(@"~a ~\a ~ab ~ab* ~abc %W~ac", "a", "a ab*")]
    public void A_listing_reads_the_ranges_of_the_rules_and_not_of_its_pattern(string rules, string beginning, string ranges)
    {
        IReadOnlyList<KeyRange> found = AclRules.Read(rules).Rights.ReadableUnder(Encoding.UTF8.GetBytes(beginning));
        Assert.Equal(ranges, string.Join(' ', found.Select(one => Encoding.UTF8.GetString(one.Beginning) + (one.IsOneKey ? "" : "*"))));
    }

    [Theory]
    [InlineData("a*b*", "ab", true)]
    [InlineData("a*b", "ab", false)]
    [InlineData("?\\*", "a*", false)]
    [InlineData("?\\\\*", "a\\", true)]
    [InlineData("[a*", "a", false)]
    [InlineData("[a]*", "a", true)]
    public void A_prefix_is_allowed_only_if_all_its_keys_match(string pattern, string prefix, bool isAllowed)
    {
        AclRules rules = AclRules.Read($"~{pattern}");
        Assert.True(rules.AllowsKey(KeyAccess.Read, Encoding.UTF8.GetBytes(prefix)));
        Assert.Equal(isAllowed, rules.AllowsKey(KeyAccess.Read, Encoding.UTF8.GetBytes(prefix), isPrefix: true));
    }

    /// <summary>Open requests end unless the new rules include the old ones.</summary>
    [Theory]
    [InlineData("~a*", "~a?b", true)]
    [InlineData("~a?b ~c", "%R~a?b", true)]
    [InlineData("~a", "~a?b", false)]
    [InlineData("~a*b", "~a*", false)]
    [InlineData("~*b", "~*c", false)]
    [InlineData("+select|1", "+select|2", false)]
    public void Rules_include_only_what_they_surely_allow(string next, string last, bool includes) =>
        Assert.Equal(includes, AclRules.Read(next).Includes(AclRules.Read(last)));

    [Fact]
    public void A_match_that_takes_too_many_steps_is_refused()
    {
        AclRules rules = AclRules.Read($"~*{new string('a', 300)}b ~*a*a*a*a*a*a*c");
        Assert.True(rules.AllowsKey(KeyAccess.Read, Encoding.UTF8.GetBytes(new string('a', 500) + "b")));
        Assert.True(rules.AllowsKey(KeyAccess.Read, Encoding.UTF8.GetBytes(new string('a', 500) + "c")));
        Assert.False(rules.AllowsKey(KeyAccess.Read, Encoding.UTF8.GetBytes(new string('a', 60_000) + "b")));
    }
}
