using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives.Files;

namespace Gache.Server.Tls;

/// <summary>A certificate that the operator got from another place, such as Let's Encrypt (<c>--api-certificate</c>).</summary>
/// <param name="Context">The certificate with its chain, ready for handshakes.</param>
/// <param name="Ends">When it expires.</param>
internal sealed record OwnCertificate(SslStreamCertificateContext Context, DateTimeOffset Ends)
{
    private const int MaxFileBytes = 1 << 20;

    /// <summary>Reads a file with the certificate first, then its intermediate certificates. The private key may be anywhere in the file.</summary>
    public static bool TryRead(string path, [NotNullWhen(true)] out OwnCertificate? certificate, [NotNullWhen(false)] out string? fault)
    {
        certificate = null;
        fault = null;
        try
        {
            string pem = UserFile.ReadText(path, MaxFileBytes);
            X509Certificate2 leaf = X509Certificate2.CreateFromPem(pem, pem);
            X509Certificate2Collection chain = [];
            chain.ImportFromPem(pem);
            chain.RemoveAt(0);
            certificate = new OwnCertificate(SslStreamCertificateContext.Create(leaf, chain, offline: true), leaf.NotAfter);
            return true;
        }
        catch (CryptographicException)
        {
            fault = $"--api-certificate {path} cannot be used: the file must have a complete certificate (BEGIN CERTIFICATE) and its private key without a passphrase (BEGIN PRIVATE KEY)";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            fault = $"--api-certificate {path} cannot be read: {e.Message}";
        }

        return false;
    }
}
