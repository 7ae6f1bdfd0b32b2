using System.Buffers;
using System.Text;
using System.Text.Json;
using Gache.Lifecycle;
using Gache.Node.Access;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Redis;
using Gache.Server.Http;
using Gache.Server.Http.Requests;
using Gache.Server.Rest;
using Gache.Server.Tests.Access;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Redis commands over HTTP: their form, rights (P13), order (P14) and bounds (P10). JSON has ` in place of quotes here.</summary>
public sealed class RestTests
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task Any_node_runs_commands_pipelines_and_transactions(Way way)
    {
        await using RedisNode nodes = await RedisNode.StartRealAsync(way);
        (string Path, string Body, string Answer)[] steps =
        [
            ("", "\uFEFF[`zadd`,\r\n `k`, 7.5, `Zoë`]\r\n", "200 {`result`:1}"),
            ("/zrange/k/0/-1?withscores", "", "200 {`result`:[`Zoë`,`7.5`]}"),
            ("/", "[`MSET`,`a`,9007199254740993,`b`,true]", "200 {`result`:`OK`}"),
            ("/pipeline", "[[`INCR`,`a`],[`MGET`,`b`,`d`]]", "200 [{`result`:9007199254740994},{`result`:[`true`,null]}]"),
            ("/pipeline", "[[`SELECT`,1],[`KEYS`,`*`],[`GET`]]", "200 [{`result`:`OK`},{`result`:[]},{`error`:`ERR wrong number"),
            ("/dbsize", "", "200 {`result`:3}"),
            ("/incr/k", "", "400 {`error`:`WRONGTYPE "),
            ("/multi-exec", "[[`INCR`,`c`],[`INCR`,`k`]]", "200 [{`result`:1},{`error`:`WRONGTYPE "),
            ("/multi-exec", "[[`INCR`,`c`],[`NOPE`]]", "400 {`error`:`EXECABORT Transaction discarded because of command 2: ERR unknown"),
            ("", "[`EVAL`,`#!lua flags=allow-key-locking\\nreturn redis.call('INCR',KEYS[1])`,1,`c`]", "200 {`result`:2}"),
            ("/set/empty?NX", "", "200 {`result`:`OK`}"),
            ("/getdel/empty", "", "200 {`result`:``}"),
            ("/set/x%2F%FF?EX=100", "\uFEFFv", "200 {`result`:`OK`}"),
            ("/pipeline", "[[`STRLEN`,{`base64`:`eC//`}],[`PERSIST`,{`base64`:`eC//`}]]", "200 [{`result`:4},{`result`:1}]"),
        ];
        foreach ((string path, string body, string answer) in steps)
            Assert.StartsWith(answer, await PostAsync(nodes.Node, path, body), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_wrong_request_names_its_cause_and_runs_no_command()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        (string End, string Cause)[] ends =
        [
            ("", "not JSON"), (",]", "comma"), ("] x", "unexpected"), (",['GET']]", "double quotes"), (",[]]", "array of commands"),
            (",`GET`]", "array of commands"), (",[`GET`,null]]", "argument 1 of command 2"), (",[`GET`,{}]]", "argument 1"),
            (",[`GET`,`\\ud800`]]", "surrogate"), (",[`exec`]]", "multi-exec"), (",[`HELLO`,3]]", "Authorization"),
            (",[`client`,`reply`,`off`]]", "Redis client"), (",[`MONITOR`]]", "alone"), (",[`UNSUBSCRIBE`]]", "close its"),
            (",[`SYNC`]]", "redis-cli"), (",[`SET a 1`]]", "separate element"),
        ];
        foreach ((string end, string cause) in ends)
            Assert.Matches($"^400 .*`error`:.*{cause}", await PostAsync(node, "/multi-exec", "[[`INCR`,`a`]" + end));

        foreach (string end in (string[])["", ",[`GET`,null,]]", ",[`exec`]]", ",[`AUTH`,`x`]]", ",[`SELECT`,null]]"])
            Assert.Matches("^400 .*nothing was done", await PostAsync(node, "/pipeline", "[[`INCR`,`a`]" + end));

        Assert.Matches("^400 .*several commands to .*pipeline", await PostAsync(node, "", "[[`INCR`,`a`]]"));
        Assert.Matches("^400 .*as a JSON array", await PostAsync(node, "", "SET a 1"));
        Assert.Matches("^400 .*Bearer", await PostAsync(node, "/rpush/a/b?_token=secret"));
        Assert.Matches("^400 .*percent", await PostAsync(node, "/incr/100%"));
        foreach (string header in (string[])["Idempotency-Key: 1", "Upstash-Encoding: hex", "Upstash-Response-Format: resp2"])
            Assert.Matches("^400 .*header-unsupported", await PostAsync(node, "/incr/a", headers: header + "\r\n"));
        Assert.Equal("200 {`result`:0}", await PostAsync(node, "/dbsize"));
    }

    [Fact]
    public async Task A_wrong_command_of_a_pipeline_fails_alone()
    {
        await using TestNode node = await TestNode.StartRealAsync(static settings => settings with { MaxValueBytes = 1_000 });
        string[] wrongs =
        [
            "[`SET`,`b`,`hi \\ud83d`]", "[`SET`,`b`,null]", "[`SET`,`b`,{`a`:[1]},`NX`]", "[`SET`,`b`,[1,[2]]]", "[]", "[null]",
            "[`SET b 1`]",
            "[`SET`,`b`,{`base64`:`?`}]", "[`MONITOR`]", "[`CLIENT`,`REPLY`,`OFF`]", $"[`SET`,`b`,`{new string('v', 100_000)}`]",
        ];
        const string Error = "{`error`:`ERR .*?`}";
        foreach (string wrong in wrongs)
        {
            Assert.Matches(
                $@"^200 \[{Error},.`result`:`OK`.,{Error},{Error},.`result`:1.,{Error}]$",
                await PostAsync(node, "/pipeline", $"[{wrong},[`SET`,`a`,1],{wrong},{wrong},[`DEL`,`a`,`b`],{wrong}]"));
            Assert.Matches($@"^200 \[{Error}]$", await PostAsync(node, "/pipeline", $"[{wrong}]"));
        }
    }

    [Fact]
    public async Task No_foreign_page_runs_a_command_and_no_GET_changes_anything()
    {
        await using TestNode node = await TestNode.StartRealAsync(settings => settings with { Shutdown = () => Assert.Fail("SHUTDOWN") });
        string[] ofPages =
        [
            "Origin: http://other.test\r\nContent-Type: text/plain", "Origin: null", "Sec-Fetch-Site: same-site",
            "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: navigate\r\nSec-Fetch-Dest: document",
            "Accept-Language: en\r\nAccept-Encoding: gzip, deflate",
        ];
        foreach (string headers in ofPages)
        {
            Assert.Matches("^403 .*cross-origin", await PostAsync(node, "", "[`INCR`,`a`]", headers + "\r\n"));
            Assert.Equal(403, (await node.AskAsync("GET", "/redis/get/a", headers + "\r\n")).Status);
        }

        string[] others = ["", "pipeline", "flushall", "publish/a/b", "eval_ro/x/0", "script/flush", "config/set/a/b", "client/kill/a"];
        foreach (string path in RedisCommands.All.Where(one => one.IsWrite).Select(one => $"{one.Name}/a/1").Concat(others))
            Assert.Equal((path, 405), (path, (await node.AskAsync("GET", $"/redis/{path}")).Status));

        Assert.Contains("not supported over HTTP", (await node.AskAsync("GET", "/redis/shutdown")).Text, StringComparison.Ordinal);
        Assert.Equal(405, (await node.AskAsync("HEAD", "/redis/incr/a")).Status);
        Assert.Equal("{\"result\":0}\n", (await node.AskAsync("GET", "/redis/exists/a")).Text);
    }

    [Fact]
    public async Task Each_command_needs_its_rights_and_a_subscription_ends_with_its_login()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(
            ("ann", new AccessUser { Read = [[(byte)'a']], Write = [[(byte)'a']] }), ("eye", new AccessUser { Roles = Rights.Observe }));
        Assert.Matches("^401 .*`error`:", await PostAsync(node, "/ping"));
        Assert.Matches("^200 .*used_memory", await PostAsync(node, "/info", headers: SecuredNode.LoginOf("eye")));
        node.Login = SecuredNode.LoginOf("ann");
        Assert.Matches("^400 .*EXECABORT.*NOPERM", await PostAsync(node, "/multi-exec", "[[`INCR`,`a`],[`INCR`,`b`]]"));
        Assert.Matches("^200 ..`result`:1},{`error`:`NOPERM", await PostAsync(node, "/pipeline", "[[`INCR`,`a`],[`INCR`,`b`]]"));
        foreach (string path in (string[])["/get/b", "/subscribe/b", "/monitor", "/eval/return%20redis.call('get','b')/0"])
            Assert.Matches("^400 .*NOPERM", await PostAsync(node, path));

        using LoneWatches watches = EnableChannels(node);
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Bearer", SecuredNode.TokenOf("ann")) } };
        using var events = new StreamReader(await http.GetStreamAsync(new Uri($"http://{node.EndPoint}/redis/subscribe/a"), Cancelled));
        await PostAsync(node, "/publish/a", "hello");
        while (await events.ReadLineAsync(Cancelled) is var line and not "data: message,a,hello") Assert.NotNull(line);
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin })));
        node.Login = SecuredNode.LoginOf("root");
        await PostAsync(node, "/publish/a", "secret");
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            while (await events.ReadLineAsync(Cancelled) is { } line) Assert.DoesNotContain("secret", line, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task A_waiting_request_ends_with_its_password()
    {
        var passwords = new RequiredPasswords(PasswordOptionTests.ReadFile("new\nold", out _)!);
        await using TestNode node = await TestNode.StartRealAsync(all => all with { RequiredPasswords = passwords });
        Task<string> waiting = PostAsync(node, "/blpop/jobs/0", headers: "Authorization: Bearer old\r\n");
        await Polling.UntilAsync(() => Task.FromResult(passwords.SecondUses > 0), "the request has arrived");
        node.Login = "Authorization: Bearer new\r\n";
        await InfoShowsAsync(node, "blocked_clients:1");
        passwords.Replace(PasswordOptionTests.ReadFile("new", out _)!);
        await PostAsync(node, "/lpush/jobs/secret");
        Assert.Matches("^400 .*NO(AUTH|PERM)", await waiting);
    }

    [Fact]
    public async Task A_blocked_request_holds_no_memory_for_the_commands_that_have_run()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        string value = new('x', 900_000);
        Task<string> waiting = PostAsync(node, "/pipeline", $"[[`SET`,`a`,`{value}`],[`BLPOP`,`jobs`,0],[`STRLEN`,`a`]]");
        await InfoShowsAsync(node, "blocked_clients:1");
        await Polling.UntilAsync(() => node.Host.Settings.Memory.Taken < 100_000);
        await PostAsync(node, "/rpush/jobs/one");
        Assert.Equal("200 [{`result`:`OK`},{`result`:[`jobs`,`one`]},{`result`:900000}]", await waiting);
    }

    [Fact]
    public async Task A_client_that_has_left_gets_no_item_and_leaves_no_session()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using LoneWatches watches = EnableChannels(node);
        foreach (string command in (string[])["blpop/jobs/0", "subscribe/a", "monitor"])
        {
            using (RawConnection leaving = await node.ConnectAsync())
            {
                await leaving.SendAsync($"POST /redis/{command} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n");
                await InfoShowsAsync(node, "connected_clients:2");
            }

            await InfoShowsAsync(node, "connected_clients:1");
        }

        Task<string> waiting = PostAsync(node, "/blpop/jobs/0");
        await InfoShowsAsync(node, "blocked_clients:1");
        await PostAsync(node, "/rpush/jobs/one");
        Assert.Equal("200 {`result`:[`jobs`,`one`]}", await waiting);
    }

    [Fact]
    public async Task A_command_that_misses_its_deadline_is_answered_while_it_still_waits()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromSeconds(0.3) });
        var disk = new TaskCompletionSource();
        node.Shard.WriteGate = disk.Task;
        Assert.Matches("^400 .*outcome unknown", await PostAsync(node, "/set/a/1"));
        disk.SetResult();
    }

    [Fact]
    public async Task A_node_that_stops_answers_each_command_that_it_has_not_finished()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        Task<string> waiting = PostAsync(node, "/pipeline", "[[`INCR`,`a`],[`BLPOP`,`jobs`,0],[`INCR`,`a`]]");
        await InfoShowsAsync(node, "blocked_clients:1");
        await node.Host.StopAsync(TimeSpan.FromSeconds(30));
        Assert.Matches("^200 ..`result`:1}(,{`error`:`ERR outcome unknown[^`]*`}){2}]$", await waiting);
    }

    [Fact]
    public async Task Answers_may_be_larger_than_the_memory_and_all_of_it_comes_back()
    {
        await using TestNode node = await TestNode.StartRealAsync(TestNode.WithMemory(8));
        ByteBudget memory = node.Host.Settings.Memory;
        (long before, string value) = (memory.Taken, new string('世', 100_000));
        string sets = string.Join(',', Enumerable.Repeat($"[`SET`,`a`,`{value}`]", 8));
        Assert.DoesNotContain("error", await PostAsync(node, "/pipeline", $"[{sets}]"), StringComparison.Ordinal);
        Assert.Matches("^413 ", await PostAsync(node, "", $"[`RPUSH`,`b`{string.Concat(Enumerable.Repeat(",1", 500_000))}]"));
        string gets = JsonSerializer.Serialize(Enumerable.Repeat<string[]>(["GET", "a"], 40));
        using (RawConnection lazy = await node.ConnectAsync())
        {
            await lazy.SendAsync($"POST /redis/pipeline HTTP/1.1\r\nHost: localhost\r\nContent-Length: {gets.Length}\r\n\r\n{gets}");
            await lazy.BeginsAsync();
        }

        await Polling.UntilAsync(() => memory.Taken == before);
        string expected = $"200 [{string.Join(',', Enumerable.Repeat($"{{`result`:`{value}`}}", 40))}]";
        Assert.True(expected == await PostAsync(node, "/pipeline", gets));
        await Polling.UntilAsync(() => memory.Taken == before);
    }

    [Theory]
    [InlineData(false, "[{`result`:`OK`},{`result`:[`OK`,[``,null],{`error`:`E x`},[`é世\\uFFFD\\uFFFD`]]}]\n")]
    [InlineData(true, "[{`result`:`OK`},{`result`:[`T0s=`,[``,null],{`error`:`E x`},[`w6nkuJb/5A==`]]}]\n")]
    public void The_JSON_is_the_same_however_the_replies_are_cut(bool isBase64, string expected)
    {
        byte[] replies = [.. "+OK\r\n*4\r\n+OK\r\n*2\r\n$0\r\n\r\n*-1\r\n-E x\r\n*1\r\n$7\r\né世"u8, 0xff, 0xe4, .. "\r\n"u8];
        for (int size = 1; size <= replies.Length; size++)
        {
            using var json = new JsonReplies(RedisPath.Pipeline, commands: 2, isBase64);
            Assert.Equal(expected, TextOf(json, replies, size).Replace("\uFFFD", "\\uFFFD", StringComparison.Ordinal));
        }
    }

    [Fact]
    public void A_message_cannot_end_its_event() => Assert.Equal(
        "data: message,c,a\ndata: \ndata: id: 1\n\n",
        TextOf(new EventReplies(), [.. "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$9\r\na\r\n\rid: 1\r\n"u8], size: 1));

    [Fact]
    public void The_log_names_no_argument_of_a_path() =>
        Assert.Equal("/redis/{command}", RequestName.Of("/redis/set/key/secret", LoggedKeys.Prefix));

    private static LoneWatches EnableChannels(TestNode node)
    {
        var watches = new LoneWatches((ShardNode)node.Served, calls: null!, watchBytes: 1 << 20, SystemThreads.Instance);
        node.Host.Parts.Watch(watches.Wake, watches.Stop);
        return watches;
    }

    private static string TextOf(ReplyText text, byte[] replies, int size)
    {
        var all = new ReadOnlySequence<byte>(replies);
        SequencePosition next = all.Start;
        for (int end = size; end < replies.Length + size; end += size)
            next = text.Add(all.Slice(next, all.GetPosition(Math.Min(end, replies.Length))));

        return new UTF8Encoding(false, throwOnInvalidBytes: true).GetString(text.Text.Written).Replace('"', '`');
    }

    private static Task InfoShowsAsync(TestNode node, string line) =>
        Polling.UntilAsync(async () => (await PostAsync(node, "/info/clients")).Contains(line, StringComparison.Ordinal), line);

    private static async Task<string> PostAsync(TestNode node, string path, string body = "", string headers = "")
    {
        string bytes = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(body.Replace('`', '"')));
        RawAnswer answer = await node.AskAsync("POST", RedisPath.Root + path, headers, bytes);
        return $"{answer.Status} {answer.Text.TrimEnd().Replace('"', '`')}";
    }
}
