using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives.Files;

namespace Gache.Server.Tls;

/// <summary>A certificate that the operator got from another place, such as Let's Encrypt (<c>--api-certificate</c>).</summary>
/// <param name="Context">The certificate with its chain, ready for handshakes.</param>
/// <param name="Ends">When it expires, or one of its intermediate certificates does.</param>
internal sealed record OwnCertificate(SslStreamCertificateContext Context, DateTimeOffset Ends)
{
    private const int MaxFileBytes = 1 << 20;

    /// <summary>When it begins to be valid.</summary>
    public DateTimeOffset Begins { get; } = Context.TargetCertificate.NotBefore;

    /// <summary>The first DNS name that it is for.</summary>
    public string Host => Context.TargetCertificate.GetNameInfo(X509NameType.DnsName, forIssuer: false);

    private IEnumerable<string> Thumbprints =>
        Context.IntermediateCertificates.Prepend(Context.TargetCertificate).Select(one => one.Thumbprint);

    /// <summary>Returns true if its own dates are valid. Those of its chain do not count: a client may find another chain.</summary>
    public bool IsValidAt(DateTimeOffset now) => Begins <= now && now <= Context.TargetCertificate.NotAfter;

    /// <summary>Returns true if both have the same certificate and the same chain.</summary>
    public bool IsSameAs(OwnCertificate? other) => other is not null && Thumbprints.SequenceEqual(other.Thumbprints);

    /// <summary>Reads a file with the certificate, its intermediate certificates and its private key, in any order.</summary>
    public static bool TryRead(string path, [NotNullWhen(true)] out OwnCertificate? certificate, [NotNullWhen(false)] out string? fault)
    {
        certificate = null;
        fault = null;
        try
        {
            string pem = UserFile.ReadText(path, MaxFileBytes);
            X509Certificate2Collection chain = [];
            chain.ImportFromPem(pem);
            if (chain.Count < pem.AsSpan().Count("-----BEGIN CERTIFICATE-"))
            {
                fault = $"--api-certificate {path} cannot be used: one of its certificates is cut off or damaged";
                return false;
            }

            X509Certificate2 leaf = TakeLeaf(chain, pem);
            var context = SslStreamCertificateContext.Create(leaf, chain, offline: true);
            certificate = new OwnCertificate(context, context.IntermediateCertificates.Append(leaf).Min(one => one.NotAfter));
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

    /// <summary>Removes the certificate whose private key is in the text from a chain, and returns it with that key.</summary>
    /// <exception cref="CryptographicException">There is none.</exception>
    private static X509Certificate2 TakeLeaf(X509Certificate2Collection chain, string pem)
    {
        for (int i = 0; i < chain.Count; i++)
        {
            try
            {
                X509Certificate2 leaf = X509Certificate2.CreateFromPem(chain[i].ExportCertificatePem(), pem);
                chain.RemoveAt(i);
                return leaf;
            }
            catch (Exception other) when (other is CryptographicException or ArgumentException)
            {
                // The key belongs to another certificate.
            }
        }

        throw new CryptographicException();
    }
}
