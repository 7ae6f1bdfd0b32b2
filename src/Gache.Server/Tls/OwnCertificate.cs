using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;

namespace Gache.Server.Tls;

/// <summary>A certificate that the operator got from another place, such as Let's Encrypt (<c>--api-certificate</c>).</summary>
/// <param name="Context">The certificate with its chain, ready for handshakes.</param>
/// <param name="Ends">When it expires, or one of its intermediate certificates does.</param>
internal sealed record OwnCertificate(SslStreamCertificateContext Context, DateTimeOffset Ends)
{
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

    /// <summary>Reads the certificate.</summary>
    /// <param name="path">A file with the certificate and its intermediate certificates, in any order.</param>
    /// <param name="certificate">The certificate, or null.</param>
    /// <param name="fault">Why it cannot be used, for users.</param>
    /// <param name="keyPath">The file with the private key; null if the first file has it.</param>
    /// <param name="authorities">They may have intermediate certificates that the file lacks.</param>
    public static bool TryRead(
        string path, [NotNullWhen(true)] out OwnCertificate? certificate, [NotNullWhen(false)] out string? fault,
        string? keyPath = null, ApiAuthorities? authorities = null)
    {
        (certificate, fault) = (null, null);
        string files = keyPath is null ? $"--api-certificate {path}" : $"--api-certificate {path} with the key {keyPath}";
        try
        {
            string pem = Read(path), key = keyPath is null || keyPath == path ? pem : Read(keyPath);

            // Kubernetes replaces both files at once, but that may have happened between the two reads.
            if (keyPath is not null && UserFile.IsPlain(path) && UserFile.IsPlain(keyPath) && Read(path) is var again && again != pem)
                (pem, key) = (again, Read(keyPath));

            SslStreamCertificateContext context = Certificates.ParseWithKey(pem, key, authorities?.All ?? []);
            DateTimeOffset ends = context.IntermediateCertificates.Append(context.TargetCertificate).Min(one => one.NotAfter);
            certificate = new OwnCertificate(context, ends);
            return true;
        }
        catch (Exception e) when (e is CryptographicException or NotSupportedException)
        {
            fault = $"{files} cannot be used: {e.Message}";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            fault = $"{files} cannot be read: {e.Message}";
        }

        return false;

        static string Read(string file) => UserFile.ReadText(file, Certificates.MaxFileBytes);
    }
}
