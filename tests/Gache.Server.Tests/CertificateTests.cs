using System.Collections;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives.Keys;
using Gache.Server.Options;
using Gache.Server.Tls;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>The certificate that a client gets is valid now, whole, and has the name that the client uses.</summary>
public sealed class CertificateTests : IDisposable
{
    private static readonly IPAddress InContainer = IPAddress.Parse("172.17.0.2");

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("gache-certificates-");
    private readonly DateClock clock = new();
    private readonly List<IDisposable> opened = [];

    public void Dispose()
    {
        opened.ForEach(one => one.Dispose());
        folder.Delete(recursive: true);
    }

    /// <summary>The date jumps when a machine wakes up, or gets its time after a start. The clock for durations does not.</summary>
    [Theory]
    [InlineData(100)]
    [InlineData(-2)]
    public void A_certificate_is_valid_after_the_date_has_jumped(int days)
    {
        var certificates = new ServerCertificates(new ClusterKeys(ClusterKey.Create()), [], clock);
        SslStreamCertificateContext first = certificates.Of("db1.lan", null);
        Assert.Same(first, certificates.Of("db1.lan", null));

        clock.Now += TimeSpan.FromDays(days);

        X509Certificate2 shown = certificates.Of("db1.lan", null).TargetCertificate;
        Assert.InRange(clock.Now, shown.NotBefore, shown.NotAfter);
    }

    [Theory]
    [InlineData(null, "127.0.0.1")]
    [InlineData(null, "::1")]
    [InlineData(null, "172.17.0.2")]
    [InlineData(null, "db.example.test")]
    [InlineData("203.0.113.7", "203.0.113.7")]
    [InlineData("DB2.lan.", "db2.lan")]
    [InlineData("a..b", "localhost")]
    public void A_certificate_has_the_host_of_the_client_whatever_other_names_there_are(string? sent, string host)
    {
        string[] names = ["db..example.test", new string('a', 64), "db.example.test."];
        var certificates = new ServerCertificates(new ClusterKeys(ClusterKey.Create()), names, clock);

        Assert.True(certificates.Of(sent, InContainer).TargetCertificate.MatchesHostname(host, allowCommonName: false));
    }

    [Fact]
    public void A_chain_that_is_completed_later_is_shown_and_a_cut_one_is_not()
    {
        X509Certificate2 middle = Make("middle", Make("root", null)), leaf = Make("db1.lan", middle, isAuthority: false);
        string alone = Pem(leaf), whole = alone + middle.ExportCertificatePem();
        (SecurityFiles files, ServerCertificates certificates) = Open(ClusterKey.Create().ToSecretPem(), alone);
        Assert.Empty(certificates.Of(null, null).IntermediateCertificates);

        Write("api.pem", $"{middle.ExportCertificatePem()}\n{alone}"); // the order does not matter
        files.Look();
        Assert.Equal(middle.Thumbprint, Assert.Single(certificates.Of(null, null).IntermediateCertificates).Thumbprint);

        Write("api.pem", whole[..^100]);
        files.Look();
        Assert.Single(certificates.Of(null, null).IntermediateCertificates);
        Assert.Contains("truncated", Assert.Single(files.Alarms).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void The_operators_certificate_is_shown_only_while_it_is_valid()
    {
        X509Certificate2 present = Make("db1.lan", null), next = Make("db1.lan", null, from: 10, to: 100);
        (SecurityFiles files, ServerCertificates certificates) = Open(ClusterKey.Create().ToSecretPem(), Pem(present));

        Write("api.pem", Pem(next));
        files.Look();
        Assert.Equal(present.Thumbprint, Shown().Thumbprint);
        Assert.Contains("is not valid before", Assert.Single(files.Alarms).Text, StringComparison.Ordinal);

        clock.Now += TimeSpan.FromDays(11);
        files.Look();
        Assert.Equal(next.Thumbprint, Shown().Thumbprint);
        Assert.Empty(files.Alarms);

        clock.Now += TimeSpan.FromDays(90);
        files.Look();
        Assert.StartsWith("CN=gache cluster", Shown().Issuer, StringComparison.Ordinal);
        Assert.Contains("has expired", Assert.Single(files.Alarms).Text, StringComparison.Ordinal);

        X509Certificate2 Shown() => certificates.Of("db1.lan", null).TargetCertificate;
    }

    [Fact]
    public void An_intermediate_certificate_that_expires_first_causes_the_warning()
    {
        X509Certificate2 middle = Make("middle", Make("root", null), to: 5);
        string chain = Pem(Make("db1.lan", middle, isAuthority: false)) + middle.ExportCertificatePem();
        (SecurityFiles files, _) = Open(ClusterKey.Create().ToSecretPem(), chain);
        Assert.Contains("expires in 4 days", Assert.Single(files.Alarms).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_answer_with_a_token_names_the_host_of_the_operators_certificate()
    {
        ClusterKey key = ClusterKey.Create();
        (_, ServerCertificates certificates) = Open(key.ToSecretPem(), Pem(Make("db1.lan", null)));
        await using TestNode node = await TestNode.StartAsync(security: new ApiSecurity(new ClusterKeys(key), certificates, false));
        using var client = new HttpClient(new Login(key).Over(new SocketsHttpHandler { UseProxy = false }));
        CancellationToken cancel = TestContext.Current.CancellationToken;

        (await client.PutAsync($"http://{node.EndPoint}/access/ann", new StringContent("{}"), cancel)).Dispose();
        using HttpResponseMessage made = await client.PostAsync($"http://{node.EndPoint}/access/ann/tokens", null, cancel);

        Assert.Contains("\"host\":\"db1.lan\"", await made.Content.ReadAsStringAsync(cancel), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(-1, 10, true, "expires in 9 days")]
    [InlineData(-30, -5, true, "has expired")]
    [InlineData(5, 60, true, "is not valid before")]
    [InlineData(-1, 60, false, "keyUsage")]
    public void A_key_from_elsewhere_that_clients_may_refuse_causes_a_warning(int from, int to, bool hasUsage, string words)
    {
        (SecurityFiles files, ServerCertificates certificates) = Open(Pem(Make("ours", null, from, to, hasUsage: hasUsage)), null);

        Assert.Contains(words, Assert.Single(files.Alarms).Text, StringComparison.Ordinal);
        Assert.Equal("CN=ours", certificates.Of(null, null).TargetCertificate.Issuer); // the client can name the reason
    }

    [Fact]
    public void A_key_whose_certificate_is_renewed_or_that_gets_a_second_pair_signs_valid_certificates_again()
    {
        X509Certificate2 expired = Make("ours", null, -30, -5);
        (SecurityFiles files, ServerCertificates certificates) = Open(Pem(expired), null);

        string renewed = Pem(Make("ours", null, secret: expired.GetECDsaPrivateKey()));
        foreach (string text in (string[])[renewed, Pem(expired) + Pem(Make("new", null))])
        {
            Write("cluster.key", text);
            files.Look();
            Assert.True(certificates.Of(null, null).TargetCertificate.NotAfter > clock.Now.AddDays(30));
        }
    }

    private (SecurityFiles Files, ServerCertificates Certificates) Open(string key, string? own)
    {
        string[] certificate = own is null ? [] : ["--api-certificate", Write("api.pem", own)];
        ServerOptions options = CommandLine.Read(
            ["--cluster-key", Write("cluster.key", key), .. certificate], new Hashtable(), "1").Options!;
        Assert.True(ClusterKey.TryParse(key, out ClusterKey? read, out string? fault), fault);
        var keys = new ClusterKeys(read);
        var certificates = new ServerCertificates(keys, [], clock);
        var files = new SecurityFiles(
            options, new ApiSecurity(keys, certificates, AllowsNodesWithoutKey: false), NullLogger.Instance, clock);
        opened.Add(files);
        return (files, certificates);
    }

    private string Write(string name, string text)
    {
        string path = Path.Combine(folder.FullName, name);
        Primitives.Files.UserFile.WriteText(path, text, isSecret: true);
        return path;
    }

    private static string Pem(X509Certificate2 certificate) =>
        $"{certificate.ExportCertificatePem()}\n{certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()}\n";

    /// <summary>Makes a certificate with its private key. The days count from now.</summary>
    private X509Certificate2 Make(
        string name, X509Certificate2? issuer, int from = -1, int to = 60,
        bool isAuthority = true, bool hasUsage = true, ECDsa? secret = null)
    {
        secret ??= ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", secret, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        if (isAuthority && hasUsage)
            request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        var signer = X509SignatureGenerator.CreateForECDsa(issuer?.GetECDsaPrivateKey() ?? secret);
        byte[] serial = [1, .. RandomNumberGenerator.GetBytes(8)];
        DateTimeOffset now = clock.Now.AddMinutes(-1);
        return request.Create(issuer?.SubjectName ?? request.SubjectName, signer, now.AddDays(from), now.AddDays(to), serial)
            .CopyWithPrivateKey(secret);
    }

    /// <summary>A clock of which only the date moves, and only when the test sets it. Its timers never fire.</summary>
    private sealed class DateClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UtcNow;

        public override DateTimeOffset GetUtcNow() => Now;

        public override long GetTimestamp() => 0;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
