using System.Text;
using System.Text.Json;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Cli.Values;
using Gache.Client;
using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests;

/// <summary><c>gache get</c>, <c>set</c>, <c>del</c> and <c>ls</c>, against a node in this process.</summary>
public sealed class ValueCommandTests : IAsyncLifetime
{
    private TestNode node = null!;

    public async ValueTask InitializeAsync()
    {
        node = await TestNode.StartAsync();
        node.Shard.LooksAtKeys = true;
    }

    public ValueTask DisposeAsync() => node.DisposeAsync();

    [Fact]
    public async Task A_value_from_stdin_comes_back_byte_for_byte()
    {
        byte[] value = [0xEF, 0xBB, 0xBF, 0, 0xFF, (byte)'\r', (byte)'\n'];

        Assert.Equal((0, "", ""), await TypeAsync(["set", "app/logo"], value));

        using var output = new MemoryStream();
        Assert.Equal(0, await RunAsync(["get", "app/logo"], [], output, TextWriter.Null, isScreen: false));
        Assert.Equal(value, output.ToArray());
        JsonElement json = JsonElement.Parse((await TypeAsync(["get", "app/logo", "--json"])).Output);
        Assert.Equal(value, json.GetProperty("value").GetProperty("base64").GetBytesFromBase64());
    }

    [Fact]
    public async Task A_value_cannot_control_the_terminal()
    {
        await TypeAsync(["set", "k\e[2J", "one\n\e]0;title\a\ttwo"]);

        Assert.Equal("one\n\\x1b]0;title\\x07\ttwo\n", (await TypeAsync(["get", "k\e[2J"], isScreen: true)).Output);
        Assert.Equal("k\\x1b[2J\tone\\n\\x1b]0;title\\x07\\ttwo\n", (await TypeAsync(["ls", "--values"])).Output);
    }

    [Fact]
    public async Task A_missing_key_and_a_condition_that_fails_have_exit_code_2()
    {
        Assert.Equal((2, "", "gache: there is no key 'a'\n"), await TypeAsync(["get", "a"]));
        string set = (await TypeAsync(["set", "a", "1", "--if-missing", "--json"])).Output;
        ulong revision = JsonElement.Parse(set).GetProperty("revision").GetUInt64();

        Assert.Equal(2, (await TypeAsync(["set", "a", "2", "--if-missing"])).Code);
        Assert.Equal(2, (await TypeAsync(["del", "a", "--if-revision", $"{revision + 1}"])).Code);
        Assert.Equal(0, (await TypeAsync(["set", "a", "-3", "--if-revision", $"{revision}"])).Code);
        Assert.Equal((0, "-3", ""), await TypeAsync(["get", "a"]));
        Assert.Equal((0, "", ""), await TypeAsync(["del", "a", "missing"]));
        Assert.Equal(2, (await TypeAsync(["get", "a"])).Code);
    }

    [Fact]
    public async Task Keys_are_listed_in_order_and_deleted_by_their_prefix()
    {
        foreach (string key in (string[])["app/b", "app/ä", "other", "app/a", "app/../c"]) await TypeAsync(["set", key, "v"]);
        await TypeAsync(["set", "app/t", "v", "--ttl", "1h"]);

        Assert.Equal("app/../c\napp/a\napp/b\napp/t\napp/ä\n", (await TypeAsync(["ls", "app/"])).Output);
        Assert.Matches(@"^app/t\t\d+\t3\d\d\ds\tv\n$", (await TypeAsync(["ls", "app/t", "-l", "--values"])).Output);
        Assert.Equal("would delete 5 keys\n", (await TypeAsync(["del", "--prefix", "app/", "--dry-run"])).Output);
        Assert.Equal("deleted 5 keys\n", (await TypeAsync(["del", "--prefix", "app/"])).Output);
        Assert.Equal("other\n", (await TypeAsync(["ls"])).Output);
    }

    [Theory]
    [InlineData("stdin is empty", "set", "a")]
    [InlineData("but --if-missing is", "set", "a", "--if-mising")]
    [InlineData("but --ttl is", "set", "a", "--tll", "1h")]
    [InlineData("but --dry-run is", "del", "a", "--dryrun")]
    [InlineData("-n is not an option", "del", "-n", "a")]
    [InlineData("put -- before", "set", "a", "-hello")]
    [InlineData("-la is not an option", "ls", "-la")]
    [InlineData("from 1ms to 3650d", "set", "a", "1", "--ttl", "0")]
    [InlineData("--dry-run needs --prefix", "del", "a", "--dry-run")]
    [InlineData("would delete all keys", "del", "--prefix", "")]
    [InlineData("not UTF-8", "set", "a", "caf\uFFFD")]
    public async Task A_line_that_was_hardly_meant_changes_nothing(string message, params string[] line)
    {
        await TypeAsync(["set", "a", "before"]);

        (int code, _, string errors) = await TypeAsync(line);

        Assert.Equal(64, code);
        Assert.Contains(message, errors, StringComparison.Ordinal);
        Assert.Equal("before", (await TypeAsync(["get", "a"])).Output);
    }

    [Fact]
    public async Task An_empty_file_and_an_empty_argument_are_values()
    {
        Assert.Equal(0, await RunAsync(["set", "a"], [], Stream.Null, TextWriter.Null, isScreen: false, isFile: true));
        Assert.Equal(0, (await TypeAsync(["set", "b", ""])).Code);
        Assert.Equal("a\t\nb\t\n", (await TypeAsync(["ls", "--values"])).Output);
    }

    [Theory]
    [InlineData("write 'app/'", "ls", "app/*")]
    [InlineData("write --prefix 'app/'", "del", "app/*")]
    [InlineData("write 'app/'", "del", "--prefix", "app/*")]
    public async Task A_star_gets_a_hint_unless_a_key_has_it(string hint, params string[] line)
    {
        await TypeAsync(["set", "app/a", "v"]);
        Assert.Contains($"* is not a wildcard: {hint}", (await TypeAsync(line)).Errors, StringComparison.Ordinal);
        await TypeAsync(["set", "app/*", "v"]);
        Assert.Equal("", (await TypeAsync(line)).Errors);
    }

    [Theory]
    [InlineData("", "write --prefix 'app/'", "export", "--prefix", "app/*")]
    [InlineData("""{"key":"app/a","value":"v"}""", "write --prefix 'app/'", "import", "-", "--prefix", "app/*")]
    [InlineData("\uFEFF# ours\r\nuser app on nopass\r\n", "import --users", "import", "-")]
    public async Task A_transfer_names_the_form_that_was_meant(string input, string hint, params string[] line) =>
        Assert.Contains(hint, (await TypeAsync(line, Encoding.UTF8.GetBytes(input))).Errors, StringComparison.Ordinal);

    [Fact]
    public void A_long_outage_is_reported_once_and_a_failover_is_not()
    {
        using var errors = new StringWriter();
        var clock = new HandClock();
        var notice = new RetryNotice(new(TextReader.Null, errors, errors, IsScreen: false, CanAsk: false, HasColour: false), clock);
        foreach ((int pause, int lines) in ((int, int)[])[(0, 0), (300, 0), (60_000, 0), (1_000, 1), (1_000, 1)])
        {
            clock.Pass(TimeSpan.FromMilliseconds(pause));
            notice.Note(new GacheException("no-leader", "no leader"));
            Assert.Equal(lines, errors.ToString().AsSpan().Count("gache: no leader; retrying"));
        }
    }

    [Fact]
    public async Task After_two_dashes_a_value_may_look_like_an_option()
    {
        await TypeAsync(["set", "--", "flags", "--json"]);

        Assert.Equal("--json", (await TypeAsync(["get", "flags"])).Output);
    }

    [Fact]
    public async Task A_collection_is_printed_item_by_item()
    {
        using RespClient redis = await RespClient.OpenAsync(node.EndPoint);
        await redis.AskAsync(["RPUSH", "list", .. Enumerable.Range(0, 1001).Select(i => $"{i}")]);
        await redis.AskAsync("ZADD", "scores", "1.5", "ann");

        string items = string.Concat(Enumerable.Range(0, 1001).Select(i => $"{{\"value\":\"{i}\"}}\n"));
        Assert.Equal(items, (await TypeAsync(["get", "list"])).Output);
        Assert.Equal("{\"member\":\"ann\",\"score\":1.5}\n", (await TypeAsync(["get", "scores"])).Output);
        Assert.Equal("list\t(list, 1001 items)\nscores\t(zset, 1 item)\n", (await TypeAsync(["ls", "--values"])).Output);
    }

    [Fact]
    public async Task A_document_stays_one_when_its_text_is_set_again()
    {
        await node.DisposeAsync();
        node = await TestNode.StartRealAsync();
        Assert.Equal((0, "", ""), await TypeAsync(["set", "doc", "1", "--type", "JSON"]));
        Assert.Equal((0, "", ""), await TypeAsync(["set", "doc"], "\uFEFF{ \"a\": 1 }\r\n"u8.ToArray()));
        Assert.Equal((0, "", ""), await TypeAsync(["set", "doc", """{"b":2}""", "--merge"]));
        Assert.Matches("not valid JSON.*column", (await TypeAsync(["set", "doc", "{a"])).Errors);
        Assert.Equal("doc\t{\"a\":1,\"b\":2}\n", (await TypeAsync(["ls", "--values"])).Output);
        Assert.Matches("\"type\":\"ReJSON-RL\".*\"value\"", (await TypeAsync(["get", "doc", "--json"])).Output);

        await TypeAsync(["set", "doc", "{ }", "--type", "string"]);
        Assert.Equal("{ }", (await TypeAsync(["get", "doc"])).Output);
    }

    private async Task<(int Code, string Output, string Errors)> TypeAsync(string[] line, byte[]? input = null, bool isScreen = false)
    {
        using var output = new MemoryStream();
        using var errors = new StringWriter();
        int code = await RunAsync(line, input ?? [], output, errors, isScreen);
        return (code, Encoding.UTF8.GetString(output.ToArray()), errors.ToString());
    }

    private Task<int> RunAsync(string[] line, byte[] input, Stream output, TextWriter errors, bool isScreen, bool isFile = false)
    {
        var terminal = new Terminal(TextReader.Null, TextWriter.Null, errors, isScreen, CanAsk: false, HasColour: false)
        {
            InputBytes = new MemoryStream(input),
            IsInputFile = isFile,
            OutputBytes = output,
        };
        return GacheCommand.RunAsync([line[0], "--at", node.EndPoint.ToString()!, .. line[1..]], terminal, TimeProvider.System);
    }
}
