using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Gache.Primitives.Keys;

/// <summary>Reads and checks the certificates that another program has made. The NuGet client compiles this file, too.</summary>
#if GACHE_CLIENT
internal
#else
public
#endif
static class Certificates
{
    /// <summary>The largest file of certificates. A system's list of all public authorities has about 200 kB.</summary>
    public const int MaxFileBytes = 4 << 20;

    private const X509ChainStatusFlags UnknownRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>Returns all certificates of a PEM text; at least one.</summary>
    /// <exception cref="CryptographicException">The text cannot be used. The message tells users why.</exception>
    public static X509Certificate2Collection ParseAll(string pem)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPem(pem);
        if (all.Count < pem.AsSpan().Count("-----BEGIN CERTIFICATE-"))
            throw new CryptographicException("a certificate in the file is truncated or damaged");
        return all.Count > 0 ? all : throw new CryptographicException("the file has no certificate in PEM format (BEGIN CERTIFICATE)");
    }

    /// <summary>Returns the certificate that belongs to a private key, with its chain.</summary>
    /// <param name="pem">The certificate and its intermediate certificates, in any order.</param>
    /// <param name="keyPem">A text with the private key. It may be the same text.</param>
    /// <param name="authorities">More certificates that may complete the chain.</param>
    /// <exception cref="CryptographicException">The texts cannot be used. The message tells users why.</exception>
    public static SslStreamCertificateContext ParseWithKey(string pem, string keyPem, X509Certificate2Collection authorities)
    {
        ArgumentNullException.ThrowIfNull(keyPem);
        X509Certificate2Collection chain = ParseAll(pem);
        foreach (X509Certificate2 one in chain)
        {
            if (TryAddKey(one, keyPem) is { } leaf)
                return SslStreamCertificateContext.Create(leaf, [.. chain, .. authorities], offline: true);
        }

        throw new CryptographicException(
            keyPem.Contains("ENCRYPTED", StringComparison.Ordinal)
                ? "the private key has a passphrase: remove the passphrase with openssl pkey"
            : !keyPem.Contains("PRIVATE KEY-", StringComparison.Ordinal) ? "the private key is missing (BEGIN PRIVATE KEY)"
            : "the private key belongs to another certificate, is damaged, or is neither RSA nor ECDSA");
    }

    /// <summary>Returns rules that trust only these authorities. They fetch nothing from the network.</summary>
    public static X509ChainPolicy CreatePolicy(X509Certificate2Collection authorities)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    /// <summary>Returns what is wrong with a chain that was built by <see cref="CreatePolicy"/>.</summary>
    /// <remarks>A company often hands out only its intermediate CA. The class library trusts only roots, so this adds the others.</remarks>
    public static X509ChainStatusFlags FindFaults(X509Chain chain, X509Certificate2Collection authorities)
    {
        ArgumentNullException.ThrowIfNull(chain);
        X509ChainStatusFlags faults = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status);
        bool hasAuthority = chain.ChainElements.Any(element => authorities.Any(one => AreSame(one, element.Certificate)));
        return hasAuthority ? faults & ~UnknownRoot : faults | X509ChainStatusFlags.UntrustedRoot;
    }

    /// <summary>Compares all bytes. <c>Equals</c> compares only the issuer and the serial number, which everybody can copy.</summary>
    public static bool AreSame(X509Certificate2 one, X509Certificate2 other)
    {
        ArgumentNullException.ThrowIfNull(one);
        ArgumentNullException.ThrowIfNull(other);
        return one.RawDataMemory.Span.SequenceEqual(other.RawDataMemory.Span);
    }

    private static X509Certificate2? TryAddKey(X509Certificate2 certificate, string keyPem)
    {
        try
        {
            X509Certificate2 whole = X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), keyPem);
            if (!OperatingSystem.IsWindows()) return whole;

            // SChannel takes no private key that is only in memory.
            using (whole) return X509CertificateLoader.LoadPkcs12(whole.Export(X509ContentType.Pfx), null);
        }
        catch (Exception other) when (other is CryptographicException or ArgumentException)
        {
            return null;
        }
    }
}

/// <summary>The certificate that a client shows. It follows its files, because they are renewed while programs run.</summary>
internal sealed class ClientCertificate
{
    private readonly Func<(string Pem, string KeyPem)> read;
    private readonly X509Certificate2Collection authorities;
    private readonly Lock gate = new();
    private (string Pem, string KeyPem) texts;
    private SslStreamCertificateContext context;

    /// <summary>Reads the files for the first time. Without a file for the key, the certificate's file must have it.</summary>
    /// <exception cref="CryptographicException">The files cannot be used. The message tells users why.</exception>
    public ClientCertificate(string file, string? keyFile, X509Certificate2Collection authorities, Func<string, string> readText)
    {
        this.authorities = authorities;
        read = () => (readText(file), readText(keyFile ?? file));
        texts = read();
        context = Certificates.ParseWithKey(texts.Pem, texts.KeyPem, authorities);
    }

    /// <summary>Returns the certificate that the files have now, or else the last one that they had.</summary>
    public SslStreamCertificateContext Read()
    {
        lock (gate)
        {
            try
            {
                (string Pem, string KeyPem) now = read();
                if (now != texts) (context, texts) = (Certificates.ParseWithKey(now.Pem, now.KeyPem, authorities), now);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or CryptographicException)
            {
                // The files are being replaced.
            }

            return context;
        }
    }
}
