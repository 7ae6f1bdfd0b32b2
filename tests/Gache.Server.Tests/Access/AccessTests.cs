using System.Text;
using System.Text.Json;
using Gache.Node.Access;
using Gache.Primitives.Keys;
using Gache.Server.Http;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Tests;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Access;

/// <summary>The rights of clients over HTTP, on a node with the cluster's key (P13).</summary>
[StartsFirst]
public sealed class AccessTests
{
    private static readonly AccessUser Ann = new() { Read = ["a/"u8.ToArray()], Write = ["a/"u8.ToArray(), "b/"u8.ToArray()] };

    [Fact]
    public async Task A_user_logs_in_with_a_token_in_either_form_and_with_its_own_name()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", Ann));
        Assert.Equal(200, (await node.AskAsync("POST", "/key/a/1", SecuredNode.LoginOf("ann"), "v")).Status);
        Assert.Equal("v", (await node.AskAsync("GET", "/key/a/1", Basic("ann", SecuredNode.TokenOf("ann")))).Text);
        foreach (string login in (string[])[Basic("bob", SecuredNode.TokenOf("ann")), Basic("ann", "x"), Basic("ann", ""), "Authorization: Basic !\r\n", "Authorization: Digest x\r\n", "Authorization: Bearer\r\n"])
            AssertProblem.Is(await node.AskAsync("GET", "/key/a/1", login), 401, "login-unknown");
    }

    [Fact]
    public async Task A_missing_right_gets_the_same_answer_whether_or_not_the_key_exists()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", Ann));
        await node.AskAsync("POST", "/key/b/1", SecuredNode.LoginOf("ann"), "1");
        RawAnswer there = await node.AskAsync("GET", "/key/b/1", SecuredNode.LoginOf("ann")), missing = await node.AskAsync("GET", "/key/b/2", SecuredNode.LoginOf("ann"));
        AssertProblem.Is(there, 403, "forbidden");
        Assert.Equal(there.Text, missing.Text);

        // The answer to these is a value, so writing is not enough.
        AssertProblem.Is(await node.AskAsync("POST", "/key/b/1?add=1", SecuredNode.LoginOf("ann")), 403, "forbidden");
        AssertProblem.Is(await node.AskAsync("POST", "/key/b/1?touch=30s&value=true", SecuredNode.LoginOf("ann")), 403, "forbidden");
        Assert.Equal(200, (await node.AskAsync("POST", "/key/b/1?touch=30s", SecuredNode.LoginOf("ann"))).Status);
        AssertProblem.Is(await node.AskAsync("GET", "/key/a/../b/1", SecuredNode.LoginOf("ann")), 400, "key-malformed");
        Assert.Equal(404, (await node.AskAsync("GET", "/key/a%2F1", SecuredNode.LoginOf("ann"))).Status); // the same key as a/1
        AssertProblem.Is(await node.AskAsync("GET", "/key/%62/1", SecuredNode.LoginOf("ann")), 403, "forbidden");
    }

    [Fact]
    public async Task A_batch_refuses_its_lines_one_by_one_and_a_transaction_all_at_once()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", Ann));
        string batch = """
            {"op":"set","key":"a/1","value":"1"}
            {"op":"get","key":"b/1"}
            {"op":"add","key":"b/1","value":1}
            {"op":"set","key":{"base64":"Yy8x"},"value":"1"}
            {"op":"set","key":"\u0000gache/access","value":"1"}
            {"op":"get","key":"a/1"}
            """;
        RawAnswer lines = await node.AskAsync("POST", "/batch", SecuredNode.LoginOf("ann"), batch);
        Assert.Equal([201, 403, 403, 403, 403, 200], lines.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(StatusOf));

        int writes = node.Shard.Writes;
        foreach (string part in (string[])[
            """ "compare":[{"key":"b/{t}","exists":true}],"then":[{"op":"set","key":"a/{t}","value":"1"}] """,
            """ "then":[{"op":"set","key":"a/{t}","value":"1"},{"op":"get","key":"b/{t}"}] """,
            """ "then":[{"op":"set","key":"a/{t}","value":"1"}],"else":[{"op":"delete","key":"c/{t}"}] """])
        {
            AssertProblem.Is(await node.AskAsync("POST", "/txn", SecuredNode.LoginOf("ann"), $"{{{part}}}"), 403, "forbidden");
        }

        Assert.Equal(writes, node.Shard.Writes);
        Assert.Equal(200, (await node.AskAsync("POST", "/txn", SecuredNode.LoginOf("ann"), """{"then":[{"op":"set","key":"a/{t}","value":"1"},{"op":"delete","key":"b/{t}"}]}""")).Status);
    }

    [Fact]
    public async Task Listing_and_deleting_need_the_right_to_the_whole_prefix_and_never_touch_the_keys_of_gache()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", Ann), ("all", new AccessUser { Read = [[]], Write = [[]] }));
        SecuredNode.Watch(node);
        node.Shard.LooksAtKeys = true;
        node.Shard.Fill(["a/1", "b/1"]);
        foreach (string target in (string[])["/keys", "/keys?prefix=a", "/keys?prefix=b/", "/keys?prefix=%00gache/"]) AssertProblem.Is(await node.AskAsync("GET", target, SecuredNode.LoginOf("ann")), 403, "forbidden");
        Assert.Contains("a/1", (await node.AskAsync("GET", "/keys?prefix=a/", SecuredNode.LoginOf("ann"))).Text, StringComparison.Ordinal);

        foreach (string who in (string[])["all", "root"])
        {
            string seen = "";
            for (string cursor = ""; ;)
            {
                RawAnswer page = await node.AskAsync("GET", $"/keys?values=true&limit=1000{cursor}", SecuredNode.LoginOf(who));
                seen += page.Text;
                if (!JsonElement.Parse(page.Text).TryGetProperty("cursor", out JsonElement next)) break;
                cursor = $"&cursor={next.GetString()}";
            }

            Assert.Contains("b/1", seen, StringComparison.Ordinal);
            Assert.DoesNotContain("gache", seen, StringComparison.Ordinal);
            foreach (string prefix in (string[])["%00", "%00gache", "%00gache/access"]) AssertProblem.Is(await node.AskAsync("DELETE", $"/keys?prefix={prefix}", SecuredNode.LoginOf(who)), 403, "forbidden");
            Assert.Equal(400, (await node.AskAsync("GET", "/key/%00gache/access", SecuredNode.LoginOf(who))).Status);
            AssertProblem.Is(await node.AskAsync("GET", "/watch?key=%00gache/access", SecuredNode.LoginOf(who)), 403, "forbidden");
        }
    }

    [Fact]
    public async Task A_revoked_token_ends_waiting_requests_and_is_refused_on_open_connections()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", Ann));
        using RawConnection kept = await node.ConnectAsync();
        string request = $"GET /key/a/1 HTTP/1.1\r\nHost: localhost\r\n{SecuredNode.LoginOf("ann")}\r\n";
        await kept.SendAsync(request);
        Assert.Equal(404, (await kept.ReadAsync()).Status);

        node.Shard.WaitsForClient = true;
        Task<RawAnswer> waits = node.AskAsync("PUT", "/key/a/1?wait=1m", $"If-None-Match: *\r\n{SecuredNode.LoginOf("ann")}", "v");
        await node.Shard.WaitBegan;
        node.Shard.WaitsForClient = false;
        await SecuredNode.StoreAsync(node, SecuredNode.With());

        AssertProblem.Is(await waits, 401, "login-unknown");
        await kept.SendAsync(request);
        AssertProblem.Is(await kept.ReadAsync(), 401, "login-unknown");
    }

    /// <summary>The sender of a body decides how long it takes.</summary>
    [Theory]
    [InlineData("PUT", "/access/evil", "{\"admin\":true}")]
    [InlineData("POST", "/key/a/1", "value")]
    [InlineData("POST", "/cluster/upgrade", "{}")]
    [InlineData("POST", "/cluster/maintenance", """{"for":"30m"}""")]
    [InlineData("POST", "/cluster/voters", """{"voters":3}""")]
    public async Task Rights_that_end_while_a_body_arrives_are_not_used(string method, string path, string body)
    {
        await using TestNode node = await SecuredNode.StartAsync(("boss", new AccessUser { Roles = Rights.Admin, Read = [[]], Write = [[]] }));
        using RawConnection slow = await node.ConnectAsync();
        await slow.SendAsync($"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {body.Length}\r\n{SecuredNode.LoginOf("boss")}\r\n{body[..1]}");
        await Task.Delay(100, TestContext.Current.CancellationToken); // so that the head was judged; without this the test could only pass
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin })));
        int writes = node.Shard.Writes;

        await slow.SendAsync(body[1..]);

        AssertProblem.Is(await slow.ReadAsync(), 401, "login-unknown");
        Assert.Equal(writes, node.Shard.Writes);
    }

    [Fact]
    public async Task A_node_that_knows_the_rights_stores_them_again_if_they_are_lost_or_older_ones_come_back()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", Ann));
        AccessDocument old = node.Host.Parts.Access!.Rules!.Document;
        await SecuredNode.StoreAsync(node, SecuredNode.With(("bob", Ann)));

        await node.Shard.WriteAsync(TestNode.Free, Command.EncodeSet(ReservedKeys.Access, old.Write(SecuredNode.Key)));
        await UntilAsync(() => Stored(node, SecuredNode.Key) is { } now && now.Users.ContainsKey("bob"));
        AssertProblem.Is(await node.AskAsync("GET", "/key/a/1", SecuredNode.LoginOf("ann")), 401, "login-unknown");

        await node.Shard.WriteAsync(TestNode.Free, Command.EncodeDelete(ReservedKeys.Access));
        await UntilAsync(() => Stored(node, SecuredNode.Key) is { } now && now.Users.ContainsKey("bob"));
        Assert.Equal(404, (await node.AskAsync("GET", "/key/a/1", SecuredNode.LoginOf("bob"))).Status);
    }

    /// <summary>After a theft the old key is dropped at once. The thief may have made any token, and given rights to everybody.</summary>
    [Fact]
    public async Task Users_stay_and_all_logins_end_when_the_key_is_replaced_in_one_step()
    {
        ClusterKey next = ClusterKey.Create(), now = SecuredNode.Key;
        await using TestNode node = await TestNode.StartAsync(settings => settings with { Access = new AccessOptions(() => Volatile.Read(ref now)) });
        await SecuredNode.StoreAsync(node, SecuredNode.With(("ann", Ann)).With(AccessDocument.Anyone, Ann));
        Assert.Equal(404, (await node.AskAsync("GET", "/key/a/1")).Status);

        Volatile.Write(ref now, next);

        await UntilAsync(() => Stored(node, next) is not null);
        (string name, AccessUser user) = Assert.Single(Stored(node, next)!.Users);
        Assert.Equal(("ann", Ann.Write.Count, 0), (name, user.Write.Count, user.Tokens.Count));
        AssertProblem.Is(await node.AskAsync("GET", "/key/a/1", SecuredNode.LoginOf("ann")), 401, "login-unknown");
        AssertProblem.Is(await node.AskAsync("GET", "/key/a/1"), 401, "login-required");
    }

    [Fact]
    public async Task A_token_is_listed_with_the_time_at_which_it_was_made()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", Ann));
        DateTimeOffset before = DateTimeOffset.UtcNow.AddSeconds(-1);
        Assert.Equal(201, (await node.AskAsync("POST", "/access/ann/tokens", SecuredNode.LoginOf("root"))).Status);
        await UntilAsync(() => node.Host.Parts.Access!.Rules!.Document.Users["ann"].Tokens.Count == 2);

        using var list = JsonDocument.Parse((await node.AskAsync("GET", "/access", SecuredNode.LoginOf("root"))).Body);

        JsonElement tokens = list.RootElement.GetProperty("users")[0].GetProperty("tokens");
        JsonElement made = Assert.Single(tokens.EnumerateArray(), token => token.TryGetProperty("made", out _)); // the other has no date
        Assert.InRange(made.GetProperty("made").GetDateTimeOffset(), before, DateTimeOffset.UtcNow);
    }

    private static AccessDocument? Stored(TestNode node, ClusterKey key) => node.Shard.Stored(ReservedKeys.Access) is { } bytes ? AccessDocument.Read(bytes, key, out _) : null;

    [Fact]
    public async Task A_document_that_the_cluster_did_not_sign_changes_nothing()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", Ann));
        byte[] forged = SecuredNode.With(("eve", new AccessUser { Roles = Rights.Admin })).Write(Primitives.Keys.ClusterKey.Create());
        ulong revision = (await node.Shard.WriteAsync(TestNode.Free, Command.EncodeSet(ReservedKeys.Access, forged))).Revision;
        DateTime end = DateTime.UtcNow.AddSeconds(30);
        while (node.Host.Parts.Access!.Revision < revision && DateTime.UtcNow < end)
            await Task.Delay(5, TestContext.Current.CancellationToken); // between two looks

        AssertProblem.Is(await node.AskAsync("GET", "/access", SecuredNode.LoginOf("eve")), 401, "login-unknown");
        foreach (string page in (string[])["/access", "/readyz"])
        {
            string text = (await node.AskAsync("GET", page, SecuredNode.LoginOf("root"))).Text;
            Assert.Contains($"signed with another key {Assert.Single(AccessDocument.SignersOf(forged))}", text, StringComparison.Ordinal);
        }

        Assert.Equal(404, (await node.AskAsync("GET", "/key/a/1", SecuredNode.LoginOf("ann"))).Status);
    }

    [Fact]
    public async Task Before_a_node_knows_the_rights_it_refuses_logins_with_the_reason_and_answers_health_checks()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { Access = new AccessOptions(() => SecuredNode.Key) }, isServing: false);
        AssertProblem.Is(await node.AskAsync("GET", "/key/a", SecuredNode.LoginOf("ann")), 503, "access-unknown", isRetryable: true);
        Assert.StartsWith("not ready", (await node.AskAsync("GET", "/readyz")).Text, StringComparison.Ordinal);
        Assert.Equal(200, (await node.AskAsync("GET", "/livez")).Status);
    }

    [Fact]
    public async Task Administrators_make_and_remove_users_and_tokens()
    {
        await using TestNode node = await SecuredNode.StartAsync();
        string root = SecuredNode.LoginOf("root");
        AssertProblem.Is(await node.AskAsync("POST", "/access/shop/tokens", root), 404, "user-unknown");
        RawAnswer made = await node.AskAsync("PUT", "/access/shop", root, """{"read":["shop/"],"write":["shop/"]}""");
        Assert.Equal(200, made.Status);
        using JsonDocument token = JsonDocument.Parse((await node.AskAsync("POST", "/access/shop/tokens", root, """{"ttl":"90d"}""")).Body);
        string login = $"Authorization: Bearer {token.RootElement.GetProperty("token").GetString()}\r\n";
        string id = token.RootElement.GetProperty("id").GetString()!;

        Assert.Equal(200, (await node.AskAsync("POST", "/key/shop/1", login, "v")).Status);
        Assert.Contains($"\"token\":\"{id}\"", (await node.AskAsync("GET", "/access/me", login)).Text, StringComparison.Ordinal);
        AssertProblem.Is(await node.AskAsync("GET", "/access", login), 403, "forbidden");
        string list = (await node.AskAsync("GET", "/access", root)).Text;
        Assert.Contains(id, list, StringComparison.Ordinal);
        Assert.DoesNotContain("gache_", list, StringComparison.Ordinal);
        Assert.DoesNotContain(AccessRules.HashOf(token.RootElement.GetProperty("token").GetString()), list, StringComparison.Ordinal);

        Assert.Equal(200, (await node.AskAsync("PUT", "/access/shop", root, """{"read":["shop/"]}""")).Status); // the token stays
        AssertProblem.Is(await node.AskAsync("POST", "/key/shop/1", login, "v"), 403, "forbidden");
        Assert.Equal("v", (await node.AskAsync("GET", "/key/shop/1", login)).Text);
        Assert.Equal(204, (await node.AskAsync("DELETE", $"/access/shop/tokens/{id}", root)).Status);
        AssertProblem.Is(await node.AskAsync("GET", "/key/shop/1", login), 401, "login-unknown");
        Assert.Equal(204, (await node.AskAsync("DELETE", "/access/shop", root)).Status);
        Assert.DoesNotContain("shop", (await node.AskAsync("GET", "/access", root)).Text, StringComparison.Ordinal);

        foreach (string body in (string[])["", "[]", """{"raed":["a"]}""", """{"read":"a"}""", """{"admin":1}""", """{"read":[1]}"""]) AssertProblem.Is(await node.AskAsync("PUT", "/access/shop", root, body), 400, "body-malformed");
        AssertProblem.Is(await node.AskAsync("PUT", "/access/sh%20op", root, "{}"), 400, "body-malformed");
    }

    [Fact]
    public async Task A_connection_is_closed_after_many_wrong_logins_and_nobody_is_locked_out()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", Ann));
        using RawConnection connection = await node.ConnectAsync();
        for (int tries = 1; tries <= ConnectionTrust.MaxFailedLogins; tries++)
        {
            await connection.SendAsync($"GET /key/a HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {tries}\r\n\r\n");
            RawAnswer answer = await connection.ReadAsync();
            Assert.Equal(401, answer.Status);
            Assert.Equal(tries == ConnectionTrust.MaxFailedLogins, answer["Connection"] == "close");
        }

        Assert.Equal(404, (await node.AskAsync("GET", "/key/a/1", SecuredNode.LoginOf("ann"))).Status);

        // An answer is counted after it was sent.
        Assert.InRange(node.Host.Parts.AccessLog!.Logins, ConnectionTrust.MaxFailedLogins - 1, ConnectionTrust.MaxFailedLogins);
    }

    [Fact]
    public async Task A_cluster_that_changes_over_is_open_until_there_are_users()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { Access = new AccessOptions(() => SecuredNode.Key) { IsOpenAtFirst = true } });
        Assert.Equal(200, (await node.AskAsync("POST", "/key/a/1", body: "v")).Status);
        Assert.Equal(200, (await node.AskAsync("GET", "/cluster")).Status);
        await SecuredNode.StoreAsync(node, SecuredNode.With(("ann", Ann)));
        AssertProblem.Is(await node.AskAsync("GET", "/key/a/1"), 401, "login-required");
        Assert.Equal("v", (await node.AskAsync("GET", "/key/a/1", SecuredNode.LoginOf("ann"))).Text);
    }

    /// <summary>Only the listener of the cluster port says that another node has judged a request.</summary>
    [Fact]
    public async Task Headers_that_nodes_use_are_ignored_from_clients()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", Ann));
        AssertProblem.Is(await node.AskAsync("GET", "/key/b/1", $"{Headers.Caller}: root\r\n{SecuredNode.LoginOf("ann")}"), 403, "forbidden");
        AssertProblem.Is(await node.AskAsync("GET", "/key/b/1", $"{Headers.Caller}: root\r\n"), 401, "login-required");
    }

    private static int StatusOf(string line) => JsonElement.Parse(line) is var result && result.TryGetProperty("error", out JsonElement error) ? error.GetProperty("status").GetInt32() : result.GetProperty("status").GetInt32();

    private static string Basic(string name, string token) => $"Authorization: Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{name}:{token}"))}\r\n";
}
