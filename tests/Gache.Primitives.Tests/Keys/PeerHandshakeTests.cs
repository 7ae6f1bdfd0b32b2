using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives.Keys;
using Xunit;

namespace Gache.Primitives.Tests.Keys;

public sealed class PeerHandshakeTests
{
    private static readonly ClusterKey Old = ClusterKey.Create();
    private static readonly ClusterKey Both = Old.WithNewPair();
    private static readonly ClusterKey New = Both.WithLastPairOnly();

    public static TheoryData<string, string> Neighbours => new()
    {
        { "old", "old" }, { "old", "both" }, { "both", "old" }, { "both", "both" }, { "both", "new" }, { "new", "both" }, { "new", "new" },
    };

    [Theory]
    [MemberData(nameof(Neighbours))]
    public async Task Nodes_in_neighbouring_steps_of_a_rotation_connect(string dialler, string acceptor)
    {
        (string? ofDialler, string? ofAcceptor) = await MeetAsync(Named(dialler), Named(acceptor));
        Assert.Null(ofDialler);
        Assert.Null(ofAcceptor);
    }

    [Fact]
    public async Task Nodes_with_different_keys_refuse_each_other_and_name_both_keys()
    {
        (string? ofDialler, string? ofAcceptor) = await MeetAsync(Old, New);
        Assert.Equal($"the peer has another cluster's key: its key is {New.Digits[0]}, and the local key is {Old.Digits[0]}", ofDialler);
        Assert.NotNull(ofAcceptor);
    }

    [Fact]
    public async Task An_expired_key_still_connects_peers()
    {
        using var secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=made with openssl", secret, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using X509Certificate2 authority = request.CreateSelfSigned(new DateTimeOffset(2001, 1, 1, 0, 0, 0, default), new DateTimeOffset(2002, 1, 1, 0, 0, 0, default));
        Assert.True(ClusterKey.TryParse(secret.ExportPkcs8PrivateKeyPem() + "\n" + authority.ExportCertificatePem(), out ClusterKey? key, out string? fault), fault);
        Assert.Equal((null, null), await MeetAsync(key, key));
    }

    private static ClusterKey Named(string name) => name switch { "old" => Old, "both" => Both, _ => New };

    /// <summary>Connects two ends, and returns why each refused, or null.</summary>
    private static async Task<(string? Dialler, string? Acceptor)> MeetAsync(ClusterKey dialler, ClusterKey acceptor)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, TestContext.Current.CancellationToken);
        using TcpClient server = await listener.AcceptTcpClientAsync(TestContext.Current.CancellationToken);
        var ofDialler = new PeerHandshake(dialler);
        var ofAcceptor = new PeerHandshake(acceptor);
        Task<string?> accepting = TryAsync(ofAcceptor, server, stream => stream.AuthenticateAsServerAsync((_, hello, _, _) => new(ofAcceptor.ForAcceptor(hello.ServerName)), null));
        string? fault = await TryAsync(ofDialler, client, stream => stream.AuthenticateAsClientAsync(ofDialler.ForDialler()));
        return (fault, await accepting);
    }

    private static async Task<string?> TryAsync(PeerHandshake handshake, TcpClient end, Func<SslStream, Task> shake)
    {
        using var stream = new SslStream(end.GetStream());
        try
        {
            await shake(stream);
            await stream.WriteAsync(new byte[] { 7 });
            return await stream.ReadAsync(new byte[1]) == 1 ? null : "closed";
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            return handshake.Explain(e);
        }
    }
}
