using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Gache.Primitives.Files;

namespace Gache.Primitives.Keys;

/// <summary>
/// The key of a cluster: one or more pairs of a CA certificate and its private key. Everybody who has it can run nodes and is an administrator. The
/// first pair signs the certificates for clients; all pairs are trusted. Instances are immutable, and many threads may use them.
/// </summary>
public sealed class ClusterKey
{
    /// <summary>The most pairs that one key may have. A rotation needs two.</summary>
    public const int MaxPairs = 4;

    /// <summary>The most bytes that a key file may have.</summary>
    public const int MaxFileBytes = 64 * 1024;

    private readonly KeyPair[] pairs;
    private readonly Lazy<SslStreamCertificateContext>[] peerContexts;

    private ClusterKey(KeyPair[] pairs)
    {
        this.pairs = pairs;
        peerContexts =
        [
            .. pairs.Select(pair => new Lazy<SslStreamCertificateContext>(() => SslStreamCertificateContext.Create(
                pair.PeerCertificate, null, offline: true, SslCertificateTrust.CreateForX509Collection(Authorities, sendTrustInHandshake: true)))),
        ];
    }

    /// <summary>The first digits of each pair's public key, in the order of the file. They are no secret.</summary>
    public IReadOnlyList<string> Digits => [.. pairs.Select(pair => pair.Digits)];

    /// <summary>The CA certificates of all pairs, without their private keys.</summary>
    public X509Certificate2Collection Authorities => [.. pairs.Select(pair => pair.Authority)];

    /// <summary>Makes a key with one new pair.</summary>
    public static ClusterKey Create() => new([KeyPair.Create()]);

    /// <summary>Reads a key from PEM text: CA certificates and their private keys, in any order.</summary>
    /// <param name="pem">The text of a key file.</param>
    /// <param name="key">The key, or null.</param>
    /// <param name="fault">The reason why the text is not a key, for users. It contains no part of the text.</param>
    public static bool TryParse(string pem, [NotNullWhen(true)] out ClusterKey? key, [NotNullWhen(false)] out string? fault)
    {
        key = null;
        fault = KeyPair.ParseAll(pem, out KeyPair[] pairs);
        if (fault is not null) return false;
        key = new ClusterKey(pairs);
        return true;
    }

    /// <summary>Reads a key file.</summary>
    /// <param name="path">The file's path.</param>
    /// <param name="key">The key, or null.</param>
    /// <param name="fault">The reason why the file is not a key, with its path, for users.</param>
    public static bool TryRead(string path, [NotNullWhen(true)] out ClusterKey? key, [NotNullWhen(false)] out string? fault)
    {
        key = null;
        try
        {
            if (TryParse(UserFile.ReadText(path, MaxFileBytes), out key, out fault)) return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            fault = e is FileNotFoundException or DirectoryNotFoundException
                ? "there is no such file. Create a cluster key with gache key new"
                : e.Message;
        }

        fault = $"the cluster key cannot be read from {path}: {fault}";
        return false;
    }

    /// <summary>Returns a key with the same pairs and a new one at the end, which all owners of the result trust.</summary>
    public ClusterKey WithNewPair() => new([.. pairs, KeyPair.Create()]);

    /// <summary>Returns a key that has only the last pair.</summary>
    public ClusterKey WithLastPairOnly() => new([pairs[^1]]);

    /// <summary>Returns a key that has all pairs but the last. This key must have at least two.</summary>
    public ClusterKey WithoutLastPair() => new(pairs[..^1]);

    /// <summary>Returns the text of a key file. It is secret.</summary>
    public string ToSecretPem() => string.Concat(pairs.Select(pair => pair.ToSecretPem()));

    /// <summary>Returns the certificates alone, for clients (<c>curl --cacert</c>).</summary>
    public string ToAuthorityPem() => string.Concat(pairs.Select(pair => pair.Authority.ExportCertificatePem() + "\n"));

    /// <summary>
    /// Signs bytes with every pair, so that the signature is still valid after a rotation. The result is text without spaces or quotes.
    /// </summary>
    public string Sign(ReadOnlySpan<byte> bytes)
    {
        var signatures = new string[pairs.Length];
        for (int i = 0; i < pairs.Length; i++) signatures[i] = pairs[i].Sign(bytes);
        return string.Join(',', signatures);
    }

    /// <summary>Returns the <see cref="Digits"/> of the pairs that a signature names. It does not check the signature.</summary>
    public static IReadOnlyList<string> SignersOf(string signature)
    {
        ArgumentNullException.ThrowIfNull(signature);
        IEnumerable<string> named = signature.Split(',').Take(MaxPairs).Select(part => part.Split(':')[0]);
        return [.. named.Where(digits => digits.Length == KeyPair.DigitCount && digits.All(char.IsAsciiHexDigitLower))];
    }

    /// <summary>Returns true if one of the pairs made the signature.</summary>
    public bool Verify(ReadOnlySpan<byte> bytes, string signature)
    {
        foreach (KeyPair pair in pairs)
        {
            if (pair.Verify(bytes, signature)) return true;
        }

        return false;
    }

    /// <summary>Returns true if each pair signed. If not, sign again before a pair is dropped from the key.</summary>
    public bool VerifyAll(ReadOnlySpan<byte> bytes, string signature)
    {
        foreach (KeyPair pair in pairs)
        {
            if (!pair.Verify(bytes, signature)) return false;
        }

        return true;
    }

    /// <summary>
    /// Returns the certificate with which a node or an administrator proves that it has this key. Its private key is only in memory.
    /// </summary>
    /// <param name="digits">The <see cref="Digits"/> of the pair that signs it. If there is no such pair, the first one signs.</param>
    public X509Certificate2 PeerCertificate(string? digits = null) => Find(digits).PeerCertificate;

    /// <summary>Makes a certificate for the API port. The first pair whose own certificate is valid signs it.</summary>
    /// <param name="names">The DNS names for which it is valid. A name that DNS does not allow is left out.</param>
    /// <param name="addresses">The IP addresses for which it is valid.</param>
    /// <param name="now">The present time. The certificate is valid from the day before, for <see cref="KeyPair.ServerDays"/> days.</param>
    public X509Certificate2 MakeServerCertificate(IReadOnlyCollection<string> names, IReadOnlyCollection<IPAddress> addresses, DateTimeOffset now) =>
        (Array.Find(pairs, pair => pair.IsValidAt(now)) ?? pairs[0]).MakeServerCertificate(names, addresses, now);

    /// <summary>
    /// Returns the rules for a peer's certificate: one of the pairs must have signed it. Dates, revocation and the system's own CAs do not count.
    /// </summary>
    public X509ChainPolicy MakePeerPolicy()
    {
        X509ChainPolicy policy = Certificates.CreatePolicy(Authorities);
        policy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
        return policy;
    }

    /// <summary>Checks the certificate that the other end of a connection showed.</summary>
    /// <param name="certificate">The certificate, or null if there was none.</param>
    /// <returns>Null if one of the pairs signed it; otherwise the reason for users, with the first digits of both keys.</returns>
    public string? FindFault(X509Certificate2? certificate)
    {
        if (certificate is null) return "the peer presented no certificate, so it does not have the cluster key";
        using var chain = new X509Chain { ChainPolicy = MakePeerPolicy() };
        bool isTrusted = chain.Build(certificate);
        foreach (X509ChainElement element in chain.ChainElements) element.Certificate.Dispose();
        if (isTrusted) return null;
        string ours = string.Join(" and ", Digits);
        return PeerName.TryReadDigits(certificate) is { } theirs && !Digits.Contains(theirs)
            ? $"the peer has another cluster's key: its key is {theirs}, and the local key is {ours}"
            : $"the peer's certificate was not signed by the cluster key {ours}";
    }

    /// <summary>Returns the digits of the pair with this CA certificate, or null.</summary>
    internal string? DigitsOf(X509Certificate2 authority) => Array.Find(pairs, pair => pair.Authority.Equals(authority))?.Digits;

    /// <summary>Returns the same certificate as <see cref="PeerCertificate"/>, ready for a handshake in which the client is told all trusted pairs.</summary>
    internal SslStreamCertificateContext PeerContext(string? digits) => peerContexts[Array.IndexOf(pairs, Find(digits))].Value;

    private KeyPair Find(string? digits) => Array.Find(pairs, pair => pair.Digits == digits) ?? pairs[0];
}
