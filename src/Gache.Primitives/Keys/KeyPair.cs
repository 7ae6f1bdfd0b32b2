using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Gache.Primitives.Keys;

/// <summary>One pair of a cluster's key: a CA certificate and its private key (ECDSA).</summary>
internal sealed class KeyPair
{
    public const int DigitCount = 8;

    /// <summary>For how long a certificate for clients is valid. macOS refuses more than 825 days.</summary>
    public const int ServerDays = 90;

    private const string ServerUse = "1.3.6.1.5.5.7.3.1"; // serverAuth
    private const string ClientUse = "1.3.6.1.5.5.7.3.2"; // clientAuth
    private const int SerialBytes = 16;
    private const int MaxCommonName = 64;

    // The same key also signs certificates. With this prefix, nobody can use a signed document as a certificate.
    private static readonly byte[] DocumentPrefix = "gache signs a document\n"u8.ToArray();

    // Fixed dates: a node whose clock is wrong makes and trusts the same certificates.
    private static readonly DateTimeOffset Begin = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset End = new(9999, 12, 31, 23, 59, 59, TimeSpan.Zero);

    private readonly Lock gate = new(); // an ECDsa may be used by one thread at a time
    private readonly ECDsa secret;

    private readonly Lazy<X509Certificate2> peerCertificate;

    private KeyPair(X509Certificate2 authority, ECDsa secret)
    {
        peerCertificate = new(MakePeerCertificate);
        Authority = authority;
        this.secret = secret;
        Digits = Convert.ToHexStringLower(SHA256.HashData(secret.ExportSubjectPublicKeyInfo()))[..DigitCount];
    }

    /// <summary>The CA certificate, without the private key.</summary>
    public X509Certificate2 Authority { get; }

    /// <summary>The certificate with which a node or an administrator proves that it has this pair.</summary>
    public X509Certificate2 PeerCertificate => peerCertificate.Value;

    /// <summary>The first digits of the SHA-256 of the public key.</summary>
    public string Digits { get; }

    public static KeyPair Create()
    {
        var secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        string digits = Convert.ToHexStringLower(SHA256.HashData(secret.ExportSubjectPublicKeyInfo()))[..DigitCount];
        var request = new CertificateRequest($"CN=gache cluster {digits}", secret, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: true, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        using X509Certificate2 withSecret = request.CreateSelfSigned(Begin, End);
        return new KeyPair(X509CertificateLoader.LoadCertificate(withSecret.RawDataMemory.Span), secret);
    }

    /// <summary>Reads all pairs of a PEM text. Each certificate needs its private key. Returns what is wrong, or null.</summary>
    public static string? ParseAll(string pem, out KeyPair[] pairs)
    {
        pairs = [];
        var authorities = new List<X509Certificate2>();
        var secrets = new List<ECDsa>();
        try
        {
            for (ReadOnlySpan<char> rest = pem; PemEncoding.TryFind(rest, out PemFields found); rest = rest[found.Location.End..])
            {
                ReadOnlySpan<char> block = rest[found.Location];
                switch (rest[found.Label])
                {
                    case "CERTIFICATE":
                        authorities.Add(X509Certificate2.CreateFromPem(block));
                        break;
                    case "PRIVATE KEY" or "EC PRIVATE KEY":
                        var secret = ECDsa.Create();
                        secret.ImportFromPem(block);
                        secrets.Add(secret);
                        break;
                    case "ENCRYPTED PRIVATE KEY":
                        return "the private key has a passphrase, and a node cannot prompt for it. Use a key without a passphrase";
                }
            }
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return "the file is damaged, or its private key is not an ECDSA key";
        }

        return Pair(authorities, secrets, out pairs);
    }

    public string ToSecretPem()
    {
        lock (gate) return Authority.ExportCertificatePem() + "\n" + secret.ExportPkcs8PrivateKeyPem() + "\n";
    }

    public string Sign(ReadOnlySpan<byte> bytes)
    {
        lock (gate) return $"{Digits}:{Convert.ToBase64String(secret.SignData([.. DocumentPrefix, .. bytes], HashAlgorithmName.SHA256))}";
    }

    public bool Verify(ReadOnlySpan<byte> bytes, string signature)
    {
        foreach (Range range in signature.AsSpan().Split(','))
        {
            ReadOnlySpan<char> part = signature.AsSpan(range);
            if (!part.StartsWith(Digits) || part.Length <= DigitCount || part[DigitCount] != ':') continue;
            byte[] value = new byte[part.Length];
            if (!Convert.TryFromBase64Chars(part[(DigitCount + 1)..], value, out int length)) continue;
            lock (gate)
            {
                if (secret.VerifyData([.. DocumentPrefix, .. bytes], value.AsSpan(0, length), HashAlgorithmName.SHA256)) return true;
            }
        }

        return false;
    }

    private X509Certificate2 MakePeerCertificate() => MakeCertificate($"{Digits}.{PeerName.Suffix}", [ServerUse, ClientUse], null, Authority.NotBefore, Authority.NotAfter);

    public X509Certificate2 MakeServerCertificate(IReadOnlyCollection<string> names, IReadOnlyCollection<IPAddress> addresses, DateTimeOffset now)
    {
        var alternatives = new SubjectAlternativeNameBuilder();
        string[] valid = [.. names.Where(name => TryAddName(alternatives, name))];
        foreach (IPAddress address in addresses) alternatives.AddIpAddress(address);
        string commonName = valid.FirstOrDefault(name => name.Length <= MaxCommonName) ?? "gache";
        DateTimeOffset earliest = Authority.NotBefore, latest = Authority.NotAfter;
        DateTimeOffset begin = (now < latest ? now : latest).AddDays(-1); // with an expired CA, clients can at least name the reason
        if (begin < earliest) begin = earliest; // a certificate must not begin before that of its CA
        return MakeCertificate(commonName, [ServerUse], alternatives.Build(), begin, begin.AddDays(ServerDays));
    }

    public bool IsValidAt(DateTimeOffset now) => Authority.NotBefore <= now && now <= Authority.NotAfter;

    private static bool TryAddName(SubjectAlternativeNameBuilder alternatives, string name)
    {
        try
        {
            alternatives.AddDnsName(name);
            return true;
        }
        catch (ArgumentException)
        {
            return false; // such as a name with an empty label, which no client can look up
        }
    }

    private static bool IsIntermediate(X509Certificate2 certificate) => certificate.Subject != certificate.Issuer
        && certificate.Extensions.Any(static one => one is X509BasicConstraintsExtension { CertificateAuthority: true });

    /// <summary>Pairs certificates and private keys by their public keys. Returns what is wrong, or null.</summary>
    private static string? Pair(List<X509Certificate2> authorities, List<ECDsa> secrets, out KeyPair[] pairs)
    {
        pairs = [];
        if (authorities.Count == 0) return "the file has no complete certificate (BEGIN CERTIFICATE)";
        if (authorities.Count > ClusterKey.MaxPairs) return $"the file has more than {ClusterKey.MaxPairs} certificates";
        if (authorities.Exists(IsIntermediate))
        {
            return "the file contains an intermediate CA, but the cluster key must be self-signed. Otherwise everybody with a certificate "
                + "from that CA would be trusted as a node. Create a key with gache key new, "
                + "and pass your company's certificate to --api-certificate";
        }

        var found = new KeyPair[authorities.Count];
        for (int i = 0; i < found.Length; i++)
        {
            byte[] publicKey = authorities[i].PublicKey.ExportSubjectPublicKeyInfo();
            if (secrets.Find(s => s.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(publicKey)) is not { } secret)
            {
                return secrets.Count == 0
                    ? "the file has no complete private key. If this is the file for clients (cluster.ca), "
                        + "use the file for nodes (cluster.key) instead"
                    : "the file lacks the private key for one of its certificates";
            }

            found[i] = new KeyPair(authorities[i], secret);
        }

        // Sign once now, so that a CA that may not sign is refused here, and not at the first connection.
        try
        {
            foreach (KeyPair pair in found)
            {
                using var chain = new X509Chain();
                chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
                chain.ChainPolicy.CustomTrustStore.Add(pair.Authority);
                chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
                chain.ChainPolicy.DisableCertificateDownloads = true;
                chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
                if (!chain.Build(pair.PeerCertificate))
                    return "the certificate is not a CA certificate, so it cannot sign other certificates";
            }
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or InvalidOperationException)
        {
            return "the certificate is not a CA certificate, so it cannot sign other certificates";
        }

        pairs = found;
        return null;
    }

    private X509Certificate2 MakeCertificate(string commonName, string[] uses, X509Extension? alternatives, DateTimeOffset begin, DateTimeOffset end)
    {
        using var leaf = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(commonName);
        var request = new CertificateRequest(subject.Build(), leaf, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([.. uses.Select(use => new Oid(use))], critical: false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        if (Authority.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault() is { } authorityId)
        {
            request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(authorityId));
        }

        if (alternatives is not null) request.CertificateExtensions.Add(alternatives);
        DateTimeOffset latest = Authority.NotAfter;
        byte[] serial = RandomNumberGenerator.GetBytes(SerialBytes);
        serial[0] = (byte)((serial[0] & 0x3f) | 0x40); // positive, and always as long
        X509Certificate2 signed;
        lock (gate)
        {
            signed = request.Create(
                Authority.SubjectName, X509SignatureGenerator.CreateForECDsa(secret), begin, end > latest ? latest : end, serial);
        }

        using (signed)
        {
            X509Certificate2 whole = signed.CopyWithPrivateKey(leaf);
            if (!OperatingSystem.IsWindows()) return whole;

            // SChannel takes no private key that is only in memory.
            using (whole) return X509CertificateLoader.LoadPkcs12(whole.Export(X509ContentType.Pfx), null);
        }
    }
}
