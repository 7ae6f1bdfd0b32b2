using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Gache.Primitives.Keys;
using Xunit;

namespace Gache.Primitives.Tests.Keys;

public sealed class ClusterKeyTests
{
    [Fact]
    public void A_key_file_is_read_back_as_it_was_written()
    {
        ClusterKey key = ClusterKey.Create();
        Assert.True(ClusterKey.TryParse(key.ToSecretPem(), out ClusterKey? read, out string? fault), fault);
        Assert.Equal(key.Digits, read.Digits);
        Assert.Null(read.FindFault(key.PeerCertificate()));
    }

    /// <summary>Editors on Windows save files so.</summary>
    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void A_key_file_with_a_byte_order_mark_and_windows_line_ends_is_the_same_key(string encoding)
    {
        ClusterKey key = ClusterKey.Create();
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, key.ToSecretPem().ReplaceLineEndings("\r\n"), Encoding.GetEncoding(encoding));
            Assert.True(ClusterKey.TryRead(path, out ClusterKey? read, out string? fault), fault);
            Assert.Equal(key.Digits, read.Digits);
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Fact]
    public void Peers_trust_the_same_key_and_name_another_one()
    {
        ClusterKey ours = ClusterKey.Create(), theirs = ClusterKey.Create();
        Assert.Null(ours.FindFault(ours.PeerCertificate()));
        string? fault = ours.FindFault(theirs.PeerCertificate());
        Assert.Contains(ours.Digits[0], fault, StringComparison.Ordinal);
        Assert.Contains(theirs.Digits[0], fault, StringComparison.Ordinal);
        Assert.NotNull(ours.FindFault(null));
    }

    [Fact]
    public void A_foreign_certificate_with_our_names_is_refused()
    {
        ClusterKey ours = ClusterKey.Create();
        using var secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={ours.Digits[0]}.{PeerName.Suffix}", secret, HashAlgorithmName.SHA256);
        byte[] serial = [1];
        using X509Certificate2 forged = request.Create(
            ours.Authorities[0].SubjectName, X509SignatureGenerator.CreateForECDsa(secret), DateTimeOffset.UnixEpoch, DateTimeOffset.MaxValue, serial);
        Assert.Contains("not signed by the cluster key", ours.FindFault(forged), StringComparison.Ordinal);
    }

    [Fact]
    public void The_file_for_clients_has_no_private_key_and_a_node_refuses_it()
    {
        ClusterKey key = ClusterKey.Create();
        Assert.DoesNotContain("PRIVATE", key.ToAuthorityPem(), StringComparison.Ordinal);
        Assert.False(ClusterKey.TryParse(key.ToAuthorityPem(), out _, out string? fault));
        Assert.Contains("cluster.ca", fault, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_half_written_file_is_refused_without_a_part_of_the_secret_in_the_message()
    {
        string pem = ClusterKey.Create().ToSecretPem();
        for (int length = 0; length < pem.Length - 1; length += 7)
        {
            Assert.False(ClusterKey.TryParse(pem[..length], out _, out string? fault), $"{length} of {pem.Length} characters were taken for a key");
            Assert.DoesNotContain(pem.Split('\n')[^3][..16], fault, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_certificate_that_may_not_sign_others_is_no_key()
    {
        using var secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=db1.lan", secret, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        using X509Certificate2 leaf = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.MaxValue);
        Assert.False(ClusterKey.TryParse(leaf.ExportCertificatePem() + "\n" + secret.ExportPkcs8PrivateKeyPem(), out _, out string? fault));
        Assert.Contains("CA", fault, StringComparison.Ordinal);
    }

    [Fact]
    public void For_a_missing_file_the_error_names_the_command_that_makes_one()
    {
        string path = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        Assert.False(ClusterKey.TryRead(path, out _, out string? fault));
        Assert.Contains(path, fault, StringComparison.Ordinal);
        Assert.Contains("gache key new", fault, StringComparison.Ordinal);
    }

    [Fact]
    public void Nodes_in_neighbouring_steps_of_a_rotation_find_a_pair_that_both_have()
    {
        ClusterKey before = ClusterKey.Create(), both = before.WithNewPair(), after = both.WithLastPairOnly();
        foreach ((ClusterKey client, ClusterKey server) in new[] { (before, both), (both, before), (both, after), (after, both), (both, both) })
        {
            string? common = PeerName.FindCommonPair(PeerName.For(client), server);
            Assert.NotNull(common);
            Assert.Null(client.FindFault(server.PeerCertificate(common)));
            Assert.Null(server.FindFault(client.PeerCertificate(common)));
        }

        Assert.Null(PeerName.FindCommonPair(PeerName.For(before), after));
        Assert.NotNull(after.FindFault(before.PeerCertificate()));
    }

    [Fact]
    public void A_signature_is_valid_after_a_rotation_and_not_after_any_changed_byte()
    {
        ClusterKey before = ClusterKey.Create(), both = before.WithNewPair(), after = both.WithLastPairOnly();
        string old = before.Sign("rights"u8), renewed = both.Sign("rights"u8);
        Assert.True(both.Verify("rights"u8, old));
        Assert.False(both.VerifyAll("rights"u8, old));
        Assert.False(after.Verify("rights"u8, old));
        Assert.True(both.VerifyAll("rights"u8, renewed));
        Assert.True(before.Verify("rights"u8, renewed));
        Assert.True(after.Verify("rights"u8, renewed));
        Assert.False(after.Verify("right!"u8, renewed));
        foreach (string bad in new[] { "", ",", ":", after.Digits[0], after.Digits[0] + ":", after.Digits[0] + ":!", after.Digits[0] + ":AAAA" })
        {
            Assert.False(after.Verify("rights"u8, bad), bad);
        }
    }

    [Fact]
    public void A_certificate_for_clients_has_the_asked_names_and_never_begins_before_its_CA()
    {
        ClusterKey key = ClusterKey.Create();
        DateTimeOffset now = new(2026, 6, 1, 0, 0, 0, TimeSpan.Zero);
        using X509Certificate2 certificate = key.MakeServerCertificate(["db1.lan"], [IPAddress.IPv6Loopback], now);
        Assert.True(certificate.MatchesHostname("db1.lan"));
        Assert.True(certificate.MatchesHostname("::1"));
        Assert.False(certificate.MatchesHostname("db2.lan"));
        Assert.True(certificate.NotAfter.ToUniversalTime() > now.AddDays(80) && certificate.NotAfter.ToUniversalTime() < now.AddDays(KeyPair.ServerDays));
        using X509Certificate2 longAgo = key.MakeServerCertificate(["db1.lan"], [], now.AddYears(-10));
        Assert.Equal(key.Authorities[0].NotBefore, longAgo.NotBefore);
    }
}
