using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Gache.Primitives.Keys;

/// <summary>One TLS handshake between two owners of the cluster's key. Both show a certificate that the key signed.</summary>
/// <param name="key">The key of this end.</param>
public sealed class PeerHandshake(ClusterKey key)
{
    /// <summary>The reason if a dialler goes away in the handshake. It has stopped, or it does not trust this end.</summary>
    public const string DiallerLeft = "it closed the connection during the TLS handshake";

    private bool isDialler;

    /// <summary>The reason why this end refused the other one, for users; null if it did not.</summary>
    public string? Fault { get; private set; }

    /// <summary>The digits of the pair that signed the other end's certificate; null before the handshake.</summary>
    public string? Pair { get; private set; }

    /// <summary>The CAs that the other end trusts, by their names; empty if it did not say. Only the end that dials learns this.</summary>
    public IReadOnlyList<string> TrustedThere { get; private set; } = [];

    /// <summary>Returns the options for the end that dials.</summary>
    /// <param name="isCaller">True for a connection on which calls are made. The raft port also takes such connections, and serves them
    /// differently.</param>
    public SslClientAuthenticationOptions ForDialler(bool isCaller = false)
    {
        isDialler = true;
        return new SslClientAuthenticationOptions
        {
            TargetHost = isCaller ? PeerName.CallsPrefix + PeerName.For(key) : PeerName.For(key),
            EnabledSslProtocols = SslProtocols.Tls13,
            AllowTlsResume = false, // each connection must prove the key
            CertificateChainPolicy = key.MakePeerPolicy(),
            LocalCertificateSelectionCallback = (_, _, _, remote, trusted) => Choose(remote, trusted)!,
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) => IsTrusted(certificate, chain, errors),
        };
    }

    /// <summary>Returns the options for the end that accepts.</summary>
    /// <param name="serverName">The name that the client asked for. It tells which pairs the client has.</param>
    public SslServerAuthenticationOptions ForAcceptor(string? serverName) => new()
    {
        ServerCertificateContext = key.PeerContext(PeerName.FindCommonPair(serverName, key)),
        ClientCertificateRequired = true,
        EnabledSslProtocols = SslProtocols.Tls13,
        AllowTlsResume = false,
        CertificateChainPolicy = key.MakePeerPolicy(),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) => IsTrusted(certificate, chain, errors),
    };

    /// <summary>Returns the reason why a handshake failed, for users.</summary>
    /// <param name="failure">The exception of the handshake.</param>
    public string Explain(Exception failure)
    {
        ArgumentNullException.ThrowIfNull(failure);
        if (Fault is not null) return Fault;
        if (failure is OperationCanceledException or { InnerException: SocketException { SocketErrorCode: SocketError.TimedOut } })
            return "the peer did not identify itself in time";
        if (failure is AuthenticationException && isDialler)
            return $"TLS failed: {failure.InnerException?.Message ?? failure.Message}; the peer might be running without --cluster-key";
        if (failure is AuthenticationException) return $"TLS failed: {failure.InnerException?.Message ?? failure.Message}";
        return isDialler
            ? "the peer closed the connection instead of speaking TLS; it might be running without --cluster-key"
            : DiallerLeft;
    }

    // The first call comes before the other end has shown its certificate. That certificate tells which pair the other end trusts.
    private X509Certificate2? Choose(X509Certificate? remote, string[] trusted)
    {
        if (remote is not X509Certificate2 theirs) return null;
        TrustedThere = trusted;
        return key.PeerCertificate(PeerName.TryReadDigits(theirs));
    }

    private bool IsTrusted(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        // The name only says which pairs the dialler has.
        if ((errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None) Pair = chain is null ? null : key.DigitsOf(chain.ChainElements[^1].Certificate);
        if (Pair is null) Fault = key.FindFault(certificate as X509Certificate2) ?? "the peer's certificate cannot be verified";
        return Pair is not null;
    }
}
