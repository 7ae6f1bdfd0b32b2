using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Primitives.Keys;
using Gache.Server.Tests.Access;
using Gache.Server.Tls;
using Gache.Tests;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests;

/// <summary>The orderly end of TLS, in both directions. The clients keep TCP open, as Python's asyncio and stunnel do.</summary>
public sealed class CloseNotifyTests
{
    private const byte AlertRecord = 21;
    private const string Pop = """["BRPOP","jobs","0"]""";

    private static string Token => SecuredNode.TokenOf("root");

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(SslProtocols.Tls13, "AUTH {0}\r\nBRPOP jobs 0\r\n", "")]
    [InlineData(SslProtocols.Tls12, "AUTH {0}\r\nBRPOP jobs 0\r\n", "PING\r\n")]
    [InlineData(SslProtocols.Tls13, "AUTH {0}\r\nWAIT 9 600000\r\n", "")]
    [InlineData(SslProtocols.Tls13, "POST /redis HTTP/1.1\r\nHost: localhost\r\n{1}Content-Length: 20\r\n\r\n" + Pop, "")]
    public Task A_request_stops_waiting_when_its_client_sends_close_notify(SslProtocols protocol, string request, string more) =>
        RunAsync(protocol, async (tls, wire, observer) =>
        {
            await SendAsync(tls, request);
            await UntilAsync(async () => await BlockedAsync(observer));
            if (more.Length > 0) await SendAsync(tls, more);
            await tls.ShutdownAsync();
            await UntilAsync(async () => !await BlockedAsync(observer));
            await wire.CopyToAsync(Stream.Null, Stop); // the node closes its side
            Assert.Equal([":1", ":1"], await observer.AskLinesAsync("RPUSH jobs a", "LLEN jobs"));
        });

    [Fact]
    public Task A_connection_that_has_waited_gets_its_item_and_goes_on() => RunAsync(SslProtocols.Tls13, async (tls, _, observer) =>
    {
        await SendAsync(tls, "AUTH {0}\r\nBRPOP jobs 0\r\n");
        await UntilAsync(async () => await BlockedAsync(observer));
        await SendAsync(tls, string.Concat(Enumerable.Repeat("PING\r\n", 4_000))); // more than is decrypted ahead
        await observer.AskLineAsync("RPUSH jobs a");
        await SendAsync(tls, "QUIT\r\n");
        using var replies = new StreamReader(tls);
        Assert.Equal(
            $"+OK\r\n*2\r\n$4\r\njobs\r\n$1\r\na\r\n{string.Concat(Enumerable.Repeat("+PONG\r\n", 4_000))}+OK\r\n",
            await replies.ReadToEndAsync(Stop));
    });

    /// <summary>TLS 1.2 shows the type of a record in clear text.</summary>
    [Theory]
    [InlineData("AUTH {0}\r\nQUIT\r\n")]
    [InlineData("AUTH {0}\r\nBRPOP jobs 0.01\r\nQUIT\r\n")]
    [InlineData("AUTH {0}\r\nCONFIG SET timeout 1\r\n")]
    [InlineData("GET /livez HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")]
    [InlineData("")]
    public Task A_node_sends_close_notify_before_it_closes(string request) => RunAsync(SslProtocols.Tls12, async (tls, wire, observer) =>
    {
        if (request.Length > 0) await SendAsync(tls, request);
        else Assert.Equal("OK", await observer.AskLineAsync("CONFIG SET timeout 1"));
        using var records = new MemoryStream();
        await wire.CopyToAsync(records, Stop);
        Assert.Equal(AlertRecord, TypeOfLast(records.ToArray()));
    });

    private static byte TypeOfLast(ReadOnlySpan<byte> records)
    {
        byte type = 0;
        for (; !records.IsEmpty; records = records[(5 + BinaryPrimitives.ReadUInt16BigEndian(records[3..]))..]) type = records[0];
        return type;
    }

    private static async Task<bool> BlockedAsync(RespClient observer) =>
        (await observer.AskLineAsync("INFO clients")).Contains("blocked_clients:1", StringComparison.Ordinal);

    private static async Task SendAsync(SslStream tls, string request)
    {
        string text = string.Format(System.Globalization.CultureInfo.InvariantCulture, request, Token, SecuredNode.LoginOf("root"));
        await tls.WriteAsync(Encoding.ASCII.GetBytes(text), Stop);
    }

    private static Task RunAsync(SslProtocols protocol, Func<SslStream, NetworkStream, RespClient, Task> test) =>
        StallMeter.ExchangeAsync(ApiTls.HandshakeTimeout, async () =>
        {
            var keys = new ClusterKeys(SecuredNode.Key);
            var security = new ApiSecurity(keys, new ServerCertificates(keys, ["node1.test"], TimeProvider.System), false);
            await using TestNode node = await TestNode.StartAsync(
                RealShard.WithLongTimeout(null), security: security, real: await RealShard.StartAsync());
            var root = new AccessUser { Roles = Rights.Admin, Write = [[]], Read = [[]] };
            await SecuredNode.StoreAsync(node, SecuredNode.With(("root", root)));
            using RespClient observer = await RespClient.OpenAsync(node.EndPoint);
            Assert.Equal("OK", await observer.AskAsync("AUTH", Token));

            using var tcp = new TcpClient();
            await tcp.ConnectAsync(node.EndPoint, Stop);
            await using var tls = new SslStream(tcp.GetStream());
            var options = new SslClientAuthenticationOptions
            {
                TargetHost = "node1.test",
                EnabledSslProtocols = protocol,
                CertificateChainPolicy = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = default },
            };
            options.CertificateChainPolicy.CustomTrustStore.AddRange(SecuredNode.Key.Authorities);
            await tls.AuthenticateAsClientAsync(options, Stop);
            await test(tls, tcp.GetStream(), observer);
        });
}
