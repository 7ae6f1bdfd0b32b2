using System.IO.Pipelines;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Redis.Acl;
using Gache.Server.Resp;
using Microsoft.AspNetCore.Connections;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Commands as plain lines share the port with HTTP, and no web page can send one.</summary>
public sealed class PlainLineTests
{
    private const string Payload = "\r\nSET stolen 1\r\n*3\r\n$3\r\nSET\r\n$6\r\nstolen\r\n$1\r\n1\r\n";

    [Theory]
    [InlineData("GET key\r\n", true)]
    [InlineData("GET /key/a\n", true)]
    [InlineData("SET /a/b 1\n", true)]
    [InlineData("\u00ef\u00bb\u00bf\r\n  set log \"GET / HTTP/1.1\"\r\n", true)]
    [InlineData("nonsense\n", true)]
    [InlineData("\r\n*", true)]
    [InlineData("GET /key/a HTTP/1.1\r\n", false)]
    [InlineData("\r\nGET http://localhost/ HTTP/1.0\n", false)]
    [InlineData("SET /a HTTP/1.1\r\n", false)]
    [InlineData("PRI * HTTP/2.0\r\n", false)]
    [InlineData("POST /", false)]
    public async Task The_first_line_chooses_the_protocol_even_if_it_arrives_byte_by_byte(string line, bool isRedis)
    {
        var input = new Pipe(
            new PipeOptions(readerScheduler: PipeScheduler.Inline, minimumSegmentSize: 1, useSynchronizationContext: false));
        string? served = null;
        Task serving = new ProtocolChoice(Serve("redis"), Serve("http"), TimeSpan.FromMinutes(1)).ServeAsync(ConnectionOf(input));
        foreach (byte one in Encoding.Latin1.GetBytes(line))
        {
            Assert.Null(served);
            await input.Writer.WriteAsync(new[] { one }, TestContext.Current.CancellationToken);
        }

        await serving;
        Assert.Equal($"{(isRedis ? "redis" : "http")} {line}", served);

        ConnectionDelegate Serve(string name) => async connection =>
            served = $"{name} {Encoding.Latin1.GetString((await connection.Transport.Input.ReadAsync()).Buffer)}";
    }

    [Fact]
    public async Task A_first_line_that_never_ends_loses_its_connection()
    {
        var input = new Pipe();
        ConnectionDelegate nobody = static _ => throw new InvalidOperationException("the connection was served");
        await input.Writer.WriteAsync("GET /key"u8.ToArray(), TestContext.Current.CancellationToken);
        await new ProtocolChoice(nobody, nobody, TimeSpan.FromMilliseconds(1)).ServeAsync(ConnectionOf(input));
    }

    [Fact]
    public async Task A_file_of_lines_is_executed_in_order()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string large = new('x', 60_000);
        await client.SendAsync(
            Encoding.UTF8.GetBytes($"\ufeffSET a {large}\r\n\r\nSET b \"two words\"\nSET c HTTP/1.1\nFOO\nMGET a b c\n"));
        for (int i = 0; i < 3; i++) Assert.Equal("OK", await client.ReadAsync());
        Assert.StartsWith("-ERR unknown command 'FOO'", await client.ReadAsync(), StringComparison.Ordinal);
        Assert.Equal($"[\"{large}\" \"two words\" \"HTTP/1.1\"]", await client.ReadAsync());

        string keys = string.Concat(Enumerable.Repeat(" b", RedisLogin.MaxUnmeteredArguments));
        await client.SendAsync(Encoding.ASCII.GetBytes($"BLPOP{keys} 0\nGET b\n"));
        Assert.StartsWith("-ERR a blocking command", await client.ReadAsync(), StringComparison.Ordinal);
        Assert.Equal("\"two words\"", await client.ReadAsync());

        await client.SendAsync(Encoding.ASCII.GetBytes("SET a ".PadRight(InlineCommand.MaxBytes, 'x')));
        Assert.Equal("-ERR Protocol error: too big inline request", await client.ReadAsync());
        Assert.True(await client.IsClosedAsync());
    }

    [Fact]
    public async Task Nothing_that_a_web_page_can_send_runs_as_a_command()
    {
        await using TestNode node = await TestNode.StartAsync();
        foreach (string request in RequestsOfPages())
        {
            using RawConnection connection = await node.ConnectAsync();
            try
            {
                await connection.SendAsync(request);
                connection.CloseSending();
            }
            catch (System.Net.Sockets.SocketException)
            {
                // The node has refused the beginning, and closed the connection.
            }

            string answer = Encoding.Latin1.GetString(await connection.ReadToEndAsync());
            Assert.Matches(@"^(HTTP/1\.1 [45]|\0\0\x08\x07|-ERR Protocol error[^\n]*\n\z|\z)", answer); // the second is HTTP/2's GOAWAY
            Assert.Equal(0, node.Shard.Writes);
        }
    }

    [Fact]
    public void A_long_request_line_is_HTTP_wherever_the_limit_cuts_it()
    {
        foreach (string target in (string[])[" /a", " http://localhost/a", " https://localhost/a"])
        {
            for (int length = ProtocolChoice.MaxBytes - 40; length < ProtocolChoice.MaxBytes + 2; length++)
            {
                foreach (string beginning in (string[])[new string('A', length) + target, $"SET{target.PadRight(length, 'a')}"])
                    Assert.Equal(ApiProtocol.Http, ProtocolChoice.Of(Encoding.ASCII.GetBytes($"{beginning} HTTP/1.1\r\n")));
            }
        }
    }

    /// <summary>The headers come before <c>Host</c>, so that this line is not what stops a request.</summary>
    private static IEnumerable<string> RequestsOfPages()
    {
        string rest =
            $" HTTP/1.1\r\nContent-Type: text/plain\r\nX: {Payload}Host: localhost\r\nOrigin: http://example.org\r\n\r\n{Payload}";
        string[] methods = ["GET", "POST", "SET", "del", "'SET'", "PING", "*", "*0", "*-1", "*3", "*99999", "$3", new('A', 20_000)];
        foreach (string method in methods)
            foreach (int length in (int[])[1, 20_000, 70_000])
                yield return $"{method} /{new string('a', length)}{rest}";

        yield return $"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n{Payload}";
        yield return $"\u0016\u0003\u0001\u0002\n\u0001{Payload}"; // TLS
        yield return $"\0\u0003\0\u0040\u0021\u0012\u00a4\u0042{Payload}"; // TURN
        yield return $"\u0001\n\0\u0001\0\u0040{Payload}"; // STUN after its length
        yield return $"\nA\0\u0001\0\u0040{Payload}";
    }

    private static DefaultConnectionContext ConnectionOf(Pipe input) => new() { Transport = new OneWay(input) };

    private sealed class OneWay(Pipe pipe) : IDuplexPipe
    {
        public PipeReader Input => pipe.Reader;

        public PipeWriter Output => pipe.Writer;
    }
}
