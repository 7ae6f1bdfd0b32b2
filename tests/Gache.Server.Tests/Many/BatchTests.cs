using System.Text;
using System.Text.Json;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Replication;
using Gache.Server.Tests.Access;
using Xunit;

namespace Gache.Server.Tests.Many;

/// <summary>POST /batch over HTTP.</summary>
public sealed class BatchTests
{
    [Fact]
    public async Task Each_line_has_its_result_in_order_and_a_wrong_one_stops_no_other()
    {
        await using TestNode node = await TestNode.StartAsync();
        RawAnswer answer = await node.AskAsync("POST", "/batch", body: """
            {"op":"set","key":"a","value":"1"}
            {"op":"get","key":"a"}
            {"op":"add","key":"a","value":4,"max":9}

            {"op":"get","key":"a"}
            {"op":"add","key":"a","value":5,"max":9}
            {"op":"delete","key":"a"}
            {"op":"get","key":"a"}
            nonsense
            {"op":"set","key":"b","value":"x","if_none_match":"*","ttl":"30s"}
            {"op":"set","key":"b","value":"y","if_none_match":"*"}
            {"op":"set","key":"b","value":"y","if_match":4}
            {"op":"set","key":"b","value":"z","if_match":[9,"10"]}
            """);
        Assert.Equal((200, "application/x-ndjson; charset=utf-8"), (answer.Status, answer["Content-Type"]));
        string[] lines = answer.Text.TrimEnd('\n').Split('\n');
        Assert.Equal("""{"status":201,"revision":1}""", lines[0]);
        Assert.Equal("""{"status":200,"revision":1,"value":"1"}""", lines[1]);
        Assert.Equal("""{"status":200,"revision":2,"value":"5"}""", lines[2]);
        Assert.Equal("""{"status":200,"revision":2,"value":"5"}""", lines[3]);
        IsProblem(lines[4], 409, "out-of-range");
        Assert.Equal("""{"status":204}""", lines[5]);
        IsProblem(lines[6], 404, "key-not-found");
        IsProblem(lines[7], 400, "body-malformed");
        Assert.Equal("""{"status":201,"revision":4}""", lines[8]);
        Assert.Equal(4, IsProblem(lines[9], 412, "precondition-failed").GetProperty("revision").GetInt32());
        Assert.Equal("""{"status":200,"revision":5}""", lines[10]);
        IsProblem(lines[11], 412, "precondition-failed");
        Assert.Equal(12, lines.Length);
    }

    /// <summary>A later line may follow from one that was refused. If it were carried out alone, a repeat of the refused one would overwrite it.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_batch_under_way_ends_only_if_the_user_loses_a_right_that_it_needs(bool needsIt)
    {
        var all = new AccessUser { Read = ["a"u8.ToArray()], Write = ["a"u8.ToArray()], Roles = Rights.Observe };
        await using TestNode node = await SecuredNode.StartAsync(("ann", all));
        await node.AskAsync("PUT", "/key/a1", SecuredNode.LoginOf("ann"), "v");
        TaskCompletionSource reads = new(TaskCreationOptions.RunContinuationsAsynchronously), begun = new();
        node.Shard.GateOf = key =>
        {
            if (key != "a1") return null;
            begun.TrySetResult();
            return reads.Task;
        };
        string body = string.Concat(Enumerable.Repeat("""{"op":"get","key":"a1"}""" + "\n", ManyLimits.LinesAtOnce)) + """{"op":"set","key":"a2","value":"1"}""";
        Task<RawAnswer> answer = node.AskAsync("POST", "/batch", SecuredNode.LoginOf("ann"), body);
        await begun.Task.WaitAsync(TestContext.Current.CancellationToken);
        await SecuredNode.StoreAsync(node, SecuredNode.With(("ann", needsIt ? all with { Read = [] } : all with { Roles = Rights.None })));
        reads.SetResult();
        string[] lines = (await answer).Text.TrimEnd('\n').Split('\n');
        Assert.Equal(ManyLimits.LinesAtOnce + 1, lines.Length);
        foreach (string line in lines)
        {
            if (needsIt) IsProblem(line, 503, "access-changed");
            else Assert.Contains("\"status\":20", line, StringComparison.Ordinal);
        }

        Assert.Equal(needsIt, node.Shard.Stored("a2"u8) is null);
    }

    [Fact]
    public async Task A_line_that_follows_from_a_refused_one_is_not_carried_out_in_a_later_window_either()
    {
        AccessUser one = new() { Read = ["a"u8.ToArray()], Write = ["a"u8.ToArray(), "b"u8.ToArray()] }, less = one with { Write = ["b"u8.ToArray()] };
        await using TestNode node = await SecuredNode.StartAsync(("ann", one));
        TaskCompletionSource reads = new(TaskCreationOptions.RunContinuationsAsynchronously), begun = new();
        node.Shard.GateOf = key =>
        {
            if (key != "a1") return null;
            begun.TrySetResult();
            return reads.Task;
        };
        string body = string.Concat(Enumerable.Repeat("""{"op":"get","key":"a1"}""" + "\n", ManyLimits.LinesAtOnce))
            + """{"op":"set","key":"a-data","value":"1"}""" + "\n" + """{"op":"set","key":"b-pointer","value":"a-data"}""";
        Task<RawAnswer> answer = node.AskAsync("POST", "/batch", SecuredNode.LoginOf("ann"), body);
        await begun.Task.WaitAsync(TestContext.Current.CancellationToken);
        await SecuredNode.StoreAsync(node, SecuredNode.With(("ann", less)));
        reads.SetResult();
        foreach (string line in (await answer).Text.TrimEnd('\n').Split('\n')[^2..]) IsProblem(line, 503, "access-changed");
        Assert.Null(node.Shard.Stored("b-pointer"u8));
    }

    [Fact]
    public async Task A_get_tells_how_long_a_key_still_lives()
    {
        await using TestNode node = await TestNode.StartAsync();
        await node.AskAsync("POST", "/key/timed?ttl=30s", body: "v");
        node.Shard.Time = 12_000;
        RawAnswer answer = await node.AskAsync("POST", "/batch", body: """
            {"op":"get","key":"timed"}
            {"op":"set","key":"kept","value":"v"}
            {"op":"get","key":"kept"}
            """);
        Assert.Equal("""
            {"status":200,"revision":1,"value":"v","expiresInMs":18000}
            {"status":201,"revision":2}
            {"status":200,"revision":2,"value":"v"}

            """, answer.Text);
    }

    /// <summary>Files from Windows begin with it, and their lines end with a carriage return.</summary>
    [Fact]
    public async Task A_byte_order_mark_is_skipped()
    {
        await using TestNode node = await TestNode.StartAsync();
        RawAnswer answer = await node.AskAsync("POST", "/batch", body: "\u00EF\u00BB\u00BF{\"op\":\"set\",\"key\":\"a\",\"value\":\"1\"}\r\n{\"op\":\"get\",\"key\":\"a\"}\r\n");
        Assert.Equal("""
            {"status":201,"revision":1}
            {"status":200,"revision":1,"value":"1"}

            """, answer.Text);
        Assert.Equal(200, (await node.AskAsync("POST", "/txn", body: "\u00EF\u00BB\u00BF{\"then\":[{\"op\":\"delete\",\"key\":\"a\"}]}\r\n")).Status);
    }

    [Theory]
    [InlineData("utf-16", "\uFEFF", "1")]
    [InlineData("utf-16", "", "1")]
    [InlineData("utf-16BE", "\uFEFF", "1")]
    [InlineData("utf-16BE", "", "1")]
    [InlineData("latin1", "", "grün")]
    public async Task A_body_in_another_encoding_is_told_to_send_UTF_8(string encoding, string byteOrderMark, string value)
    {
        await using TestNode node = await TestNode.StartAsync();
        using var client = new HttpClient();
        byte[] body = Encoding.GetEncoding(encoding).GetBytes($$"""{{byteOrderMark}}{"op":"set","key":"b","value":"{{value}}"}""");
        CancellationToken cancel = TestContext.Current.CancellationToken;

        foreach (string path in (string[])["/batch", "/txn", "/redis", "/cluster/transfer"])
        {
            using var request = new ByteArrayContent(body);
            using HttpResponseMessage refused = await client.PostAsync(new Uri($"http://{node.EndPoint}{path}"), request, cancel);
            Assert.Equal(400, (int)refused.StatusCode);
            Assert.Contains("send UTF-8", await refused.Content.ReadAsStringAsync(cancel), StringComparison.Ordinal);
        }

        Assert.Null(node.Shard.Stored("b"u8));
    }

    /// <summary>Such a name could not be decoded, and once ended the connection in the middle of the answer.</summary>
    [Fact]
    public async Task A_line_with_a_name_that_is_no_text_stops_no_other()
    {
        await using TestNode node = await TestNode.StartAsync();
        string[] lines = (await node.AskAsync("POST", "/batch", body: """
            {"op":"set","key":"a","value":"1"}
            {"op":"get","key":"a","\ud800":1}
            {"op":"get","key":"a"}
            """)).Text.TrimEnd('\n').Split('\n');
        Assert.Equal("""{"status":201,"revision":1}""", lines[0]);
        IsProblem(lines[1], 400, "body-malformed");
        Assert.Equal("""{"status":200,"revision":1,"value":"1"}""", lines[2]);
    }

    [Fact]
    public async Task Lines_of_one_key_are_carried_out_in_their_order_however_many_there_are()
    {
        await using TestNode node = await TestNode.StartAsync();
        const int Lines = 3 * ManyLimits.LinesAtOnce + 7;
        string body = string.Join('\n', Enumerable.Range(0, Lines).Select(i => i % 3 == 2 ? """{"op":"get","key":"a"}""" : $$"""{"op":"set","key":"a","value":"{{i}}"}"""));
        string[] results = (await node.AskAsync("POST", "/batch", body: body)).Text.TrimEnd('\n').Split('\n');
        Assert.Equal(Lines, results.Length);
        for (int i = 2; i < Lines; i += 3)
        {
            using JsonDocument json = JsonDocument.Parse(results[i]);
            Assert.Equal($"{i - 1}", json.RootElement.GetProperty("value").GetString());
        }
    }

    [Fact]
    public async Task A_repeated_keyed_line_changes_nothing_and_a_refused_line_says_whether_it_may_be_repeated()
    {
        await using TestNode node = await TestNode.StartAsync();
        const string Line = """{"op":"add","key":"n","value":1,"idempotency_key":"k1"}""";
        string text = (await node.AskAsync("POST", "/batch", body: $"{Line}\n{Line}\r\n")).Text;
        Assert.Equal("""{"status":200,"revision":1,"value":"1"}""" + "\n" + """{"status":200,"revision":1,"value":"1"}""" + "\n", text);

        node.Shard.Refusal = new Refusal(RefusalCode.LeadershipLost, "nobody knows");
        string[] lines = (await node.AskAsync("POST", "/batch", body: $"{Line}\n{{\"op\":\"add\",\"key\":\"n\",\"value\":1}}")).Text.Split('\n');
        Assert.True(IsProblem(lines[0], 504, "leadership-lost").GetProperty("error").GetProperty("retryable").GetBoolean());
        JsonElement plain = IsProblem(lines[1], 504, "leadership-lost").GetProperty("error");
        Assert.Equal((false, "unknown"), (plain.GetProperty("retryable").GetBoolean(), plain.GetProperty("outcome").GetString()));
    }

    [Fact]
    public async Task Values_that_are_read_are_all_there_however_large_they_are_together()
    {
        await using TestNode node = await TestNode.StartAsync();
        string value = new('v', 400_000);
        for (int i = 0; i < 3; i++) await node.AskAsync("POST", $"/key/k{i}", body: value);
        string body = string.Join('\n', Enumerable.Range(0, 30).Select(i => $$"""{"op":"get","key":"k{{i % 3}}"}"""));
        string[] results = (await node.AskAsync("POST", "/batch", body: body)).Text.TrimEnd('\n').Split('\n');
        Assert.Equal(30, results.Length);
        Assert.All(results, result => Assert.True(result.Length > 400_000));
    }

    [Fact]
    public async Task An_array_over_several_lines_is_refused_whole()
    {
        await using TestNode node = await TestNode.StartAsync();
        const string Command = """{"op":"set","key":"a","value":"1"}""";
        foreach (string body in (string[])[$"[\n{Command},\n{Command}\n]\n", $"[{Command},\r\n{Command}]"])
            AssertProblem.Is(await node.AskAsync("POST", "/batch", body: body), 400, "body-malformed");
        Assert.Equal(404, (await node.AskAsync("GET", "/key/a")).Status);
    }

    [Theory]
    [InlineData("""{"op":"set","key":"a","value":"1"}{"op":"set","key":"b","value":"2"}""", "removes line breaks")] // curl -d @FILE
    [InlineData("""[{"op":"set","key":"a","value":"1"}]""", "must not be a JSON array")]
    [InlineData("""{"then":[{"op":"set","key":"a","value":"1"}]}""", "/txn")]
    [InlineData("\r\n{\r\n\"op\": \"set\",\r\n\"key\": \"a\",\r\n\"value\":\r\n\"1\"\r\n}\r\n", "line 2 is not JSON")]
    [InlineData("SET a 1\nSET b 2\n", "line 1 is not JSON")]
    [InlineData("""{"\ud800":1}""", "line 1 is not JSON")]
    [InlineData("7", "no line is a command")]
    public async Task A_body_without_any_command_fails_as_a_whole(string body, string cause)
    {
        await using TestNode node = await TestNode.StartAsync();
        RawAnswer answer = await node.AskAsync("POST", "/batch", body: body);
        AssertProblem.Is(answer, 400, "body-malformed");
        Assert.All([cause, "--data-binary"], part => Assert.Contains(part, answer.Text, StringComparison.Ordinal));
        Assert.Null(node.Shard.Stored("a"u8));
    }

    [Fact]
    public async Task One_command_after_many_broken_lines_still_runs()
    {
        await using TestNode node = await TestNode.StartAsync();
        string broken = string.Concat(Enumerable.Repeat("nonsense\n", ManyLimits.LinesAtOnce + 1));
        RawAnswer answer = await node.AskAsync("POST", "/batch", body: broken + """{"op":"set","key":"a","value":"1"}""");
        Assert.Equal(200, answer.Status);
        Assert.NotNull(node.Shard.Stored("a"u8));
    }

    /// <summary>Mistakes that shells, editors and curl cause in a batch. The other lines are still carried out.</summary>
    [Theory]
    [InlineData("""{"op":"get","key":"a"}{"op":"get","key":"a"}""", "--data-binary")] // curl -d @FILE joins lines
    [InlineData("""{"op":"get","key":"a"},""", "at character 23: remove the comma after the command")]
    [InlineData("""{"op":"get","key":"a",}""", "at character 23: there is a comma before '}'")]
    [InlineData("""[{"op":"get","key":"a"}]""", "must not be a JSON array")]
    [InlineData("[", "must not be a JSON array")]
    [InlineData("]", "must not be a JSON array")]
    [InlineData("[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[", "nested too deeply")]
    [InlineData("""{"op":"get",""", "the line ends in the middle")]
    [InlineData("""{"ops":[{"op":"get","key":"a"}]}""", "'op' is missing. A batch has one operation on each line")]
    [InlineData("""{"op":"get","key":"a"} // all of it""", "no comments")]
    [InlineData("# all of it", "no comments")]
    [InlineData("{'op':'get','key':'a'}", "double quotes")]
    [InlineData("{op:get,key:a}", "removed the quotes")]
    [InlineData("'{op:get,key:a}'", "Windows command prompt")]
    [InlineData("@commands.txt", "the name of a file")]
    [InlineData("%7B%22op%22%3A%22get%22%7D", "percent-encoded")]
    [InlineData("------------------------d74496d66958873e", "curl -F")]
    [InlineData("{\"op\":\"get\",\"key\":\"a\tb\"}", "control character")]
    [InlineData("{\u00E2\u0080\u009Cop\":\"get\"}", "typographic quote")]
    [InlineData("""{"then":[{"op":"get","key":"a"}]}""", "/txn")]
    public async Task A_line_that_is_broken_names_the_cause_and_its_place(string line, string words)
    {
        await using TestNode node = await TestNode.StartAsync();
        RawAnswer answer = await node.AskAsync("POST", "/batch", body: "{\"op\":\"set\",\"key\":\"a\",\"value\":\"1\"}\r\n\r\n" + line + "\r\n{\"op\":\"get\",\"key\":\"a\"}");
        string[] lines = answer.Text.TrimEnd('\n').Split('\n');
        Assert.Equal((200, 3, "1"), (answer.Status, lines.Length, answer["Gache-Failed-Lines"]));
        Assert.Equal("""{"status":200,"revision":1,"value":"1"}""", lines[2]);
        string detail = IsProblem(lines[1], 400, "body-malformed").GetProperty("error").GetProperty("detail").GetString()!;
        Assert.Contains(words, detail, StringComparison.Ordinal);
        Assert.DoesNotContain("LineNumber", detail, StringComparison.Ordinal);
        if (detail.Contains("at character", StringComparison.Ordinal)) Assert.StartsWith("line 3 ", detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task One_line_from_curl_is_accepted_with_any_content_type()
    {
        await using TestNode node = await TestNode.StartAsync();
        const string Form = "Content-Type: application/x-www-form-urlencoded\r\n";
        Assert.Equal("0", (await node.AskAsync("POST", "/batch", Form, """{"op":"set","key":"a","value":"1"}"""))["Gache-Failed-Lines"]);
        Assert.Equal(200, (await node.AskAsync("POST", "/txn", Form, """{"then":[{"op":"get","key":"a"}]}""")).Status);
    }

    /// <summary>The status is 200 whatever happens to the lines.</summary>
    [Fact]
    public async Task A_header_counts_the_failed_lines_if_all_are_done_before_the_answer_begins()
    {
        await using TestNode node = await TestNode.StartAsync();
        const string Missing = """{"op":"get","key":"none"}""";
        const string Refused = """{"op":"set","key":"a","value":"1","if_match":9}""";
        Assert.Equal("2", (await node.AskAsync("POST", "/batch", body: $"{Missing}\n{Refused}\n{{\"op\":\"delete\",\"key\":\"none\"}}\n\n"))["Gache-Failed-Lines"]);

        string most = string.Join('\n', Enumerable.Repeat(Missing, ManyLimits.LinesAtOnce));
        Assert.Equal($"{ManyLimits.LinesAtOnce}", (await node.AskAsync("POST", "/batch", body: most + "\r\n\r\n"))["Gache-Failed-Lines"]);
        Assert.Null((await node.AskAsync("POST", "/batch", body: $"{most}\n{Missing}"))["Gache-Failed-Lines"]);
    }

    [Theory]
    [InlineData("", 400, "body-malformed")]
    [InlineData("\n \r\n", 400, "body-malformed")]
    public async Task A_body_without_a_line_is_refused(string body, int status, string code)
    {
        await using TestNode node = await TestNode.StartAsync();
        AssertProblem.Is(await node.AskAsync("POST", "/batch", body: body), status, code);
    }

    [Fact]
    public async Task Bounds_are_checked_before_any_line_is_carried_out()
    {
        await using TestNode node = await TestNode.StartAsync();
        const string Line = """{"op":"set","key":"a","value":"1"}""";
        AssertProblem.Is(await node.AskAsync("POST", "/batch", body: string.Join('\n', Enumerable.Repeat(Line, ManyLimits.MaxLines + 1))), 413, "batch-too-large");
        using RawConnection connection = await node.ConnectAsync();
        await connection.SendAsync($"POST /batch HTTP/1.1\r\nHost: localhost\r\nContent-Length: {ManyLimits.MaxBatchBytes + 1}\r\n\r\n");
        AssertProblem.Is(await connection.ReadAsync(), 413, "batch-too-large");
        AssertProblem.Is(await node.AskAsync("GET", "/batch"), 405, "method-not-allowed");
        Assert.Equal(0, node.Shard.Writes);
    }

    /// <summary>
    /// These headers make a write of one key safe. If a batch ignored them, it would delete or repeat what the client wanted to protect.
    /// </summary>
    [Theory]
    [InlineData("POST", "/batch", "If-Match: 9")]
    [InlineData("POST", "/batch", "If-None-Match: *")]
    [InlineData("POST", "/batch", "Idempotency-Key: k")]
    [InlineData("POST", "/txn", "If-Match: 9")]
    [InlineData("DELETE", "/keys?prefix=a", "If-Match: 9")]
    [InlineData("DELETE", "/keys?prefix=a", "Idempotency-Key: k")]
    public async Task Headers_of_writes_of_one_key_are_refused(string method, string target, string header)
    {
        await using TestNode node = await TestNode.StartAsync();
        AssertProblem.Is(await node.AskAsync(method, target, headers: header + "\r\n", body: """{"op":"set","key":"a","value":"1"}"""), 400, "header-unsupported");
        Assert.Equal(0, node.Shard.Writes);
    }

    [Fact]
    public async Task A_body_that_is_cut_off_has_no_effect()
    {
        await using TestNode node = await TestNode.StartAsync();
        using (RawConnection connection = await node.ConnectAsync())
        {
            await connection.SendAsync("POST /batch HTTP/1.1\r\nHost: localhost\r\nContent-Length: 500\r\n\r\n{\"op\":\"set\",\"key\":\"a\",\"value\":\"1\"}\n");
            connection.CloseSending();
            await connection.ReadToEndAsync();
        }

        Assert.Equal(0, node.Shard.Writes);
    }

    private static JsonElement IsProblem(string line, int status, string code)
    {
        JsonElement json = JsonElement.Parse(line);
        Assert.Equal(status, json.GetProperty("status").GetInt32());
        Assert.Equal(code, json.GetProperty("error").GetProperty("code").GetString());
        return json;
    }
}
