using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Gache.Primitives.Keys;
using Gache.Server.Tls;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>The API port of a node with the cluster's key.</summary>
public sealed class ApiTlsTests
{
    private static readonly ClusterKey Key = ClusterKey.Create();

    [Theory]
    [InlineData("db1.lan")]
    [InlineData("some.name.that.nobody.listed")]
    [InlineData("localhost")]
    [InlineData("127.0.0.1")]
    public async Task A_client_that_knows_the_clusters_CA_finds_the_name_that_it_asked_for(string name)
    {
        await using TestNode node = await StartAsync();
        using var client = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = async (_, cancel) =>
            {
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(node.EndPoint, cancel);
                return new NetworkStream(socket, ownsSocket: true);
            },
            SslOptions = new SslClientAuthenticationOptions { CertificateChainPolicy = Strict() },
        });
        Assert.Equal("ok\n", await client.GetStringAsync($"https://{name}/livez", TestContext.Current.CancellationToken));
        using HttpResponseMessage answer = await client.GetAsync($"https://{name}/key/a", TestContext.Current.CancellationToken);
        Assert.Equal(HttpStatusCode.Unauthorized, answer.StatusCode);
    }

    /// <summary>Until there are users, everything but the pages for newcomers and probes is for owners of the key.</summary>
    [Theory]
    [InlineData("GET", "/key/a", 401)]
    [InlineData("POST", "/key/a", 401)]
    [InlineData("GET", "/keys", 401)]
    [InlineData("POST", "/batch", 401)]
    [InlineData("POST", "/txn", 401)]
    [InlineData("GET", "/watch", 401)]
    [InlineData("GET", "/cluster", 401)]
    [InlineData("POST", "/join", 401)]
    [InlineData("GET", "/join", 401)]
    [InlineData("GET", "/metrics", 401)]
    [InlineData("GET", "/backup", 401)]
    [InlineData("GET", "//key/a", 404)]
    [InlineData("GET", "/livez", 200)]
    [InlineData("GET", "/readyz", 200)]
    [InlineData("GET", "/", 200)]
    public async Task Clear_text_on_loopback_is_answered_like_a_client_without_a_login(string method, string path, int status)
    {
        await using TestNode node = await StartAsync();
        Assert.Equal(status, (await node.AskAsync(method, path)).Status);
    }

    [Fact]
    public async Task An_owner_of_the_key_may_do_everything_until_the_key_is_dropped()
    {
        var keys = new ClusterKeys(Key);
        await using TestNode node = await StartAsync(keys);
        using var client = new HttpClient(new Login(Key).Over(new SocketsHttpHandler { UseProxy = false }));
        string url = $"http://{node.EndPoint}/key/a";
        using HttpResponseMessage written = await client.PostAsync(url, new StringContent("v"), TestContext.Current.CancellationToken);
        Assert.True(written.IsSuccessStatusCode, $"{written.StatusCode}");
        Assert.Equal("v", await client.GetStringAsync(url, TestContext.Current.CancellationToken));

        keys.Replace(ClusterKey.Create()); // also on a connection that is open
        await Assert.ThrowsAsync<HttpRequestException>(() => client.GetStringAsync(url, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Garbage_and_half_a_handshake_leave_the_port_working()
    {
        await using TestNode node = await StartAsync();
        var open = new List<TcpClient>();
        foreach (byte[] bytes in new byte[][] { [0x16], [0x16, 3, 1, 2, 0, 1, 0], [0x16, .. Encoding.ASCII.GetBytes("GET / HTTP/1.1\r\n\r\n")], [0], [] })
        {
            var client = new TcpClient();
            await client.ConnectAsync(node.EndPoint, TestContext.Current.CancellationToken);
            await client.GetStream().WriteAsync(bytes, TestContext.Current.CancellationToken);
            open.Add(client);
        }

        Assert.Equal(200, (await node.AskAsync("GET", "/livez")).Status);
        foreach (TcpClient client in open) client.Dispose();
    }

    private static Task<TestNode> StartAsync(ClusterKeys? keys = null)
    {
        keys ??= new ClusterKeys(Key);
        return TestNode.StartAsync(security: new ApiSecurity(keys, new ServerCertificates(keys, ["node1.test"], TimeProvider.System), AllowsNodesWithoutKey: false));
    }

    /// <summary>As curl judges with --cacert: names and dates count.</summary>
    private static X509ChainPolicy Strict()
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.AddRange(Key.Authorities);
        return policy;
    }
}
