using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Gache.Node.Access;
using Gache.Node.Problems;

namespace Gache.Server.Tls;

/// <summary>Asks one client for its certificate, and keeps the result.</summary>
/// <remarks>
/// The handshake succeeds with an unfit certificate or none, and the requests are refused. So probes work, and clients learn why.
/// </remarks>
internal sealed class ClientHandshake(TlsOptions options, ApiAuthorities authorities)
{
    private const string CommonName = "2.5.4.3";

    /// <summary>The result. It is a refusal until the handshake says otherwise.</summary>
    public ConnectionTrust Trust { get; private set; } = Refuse(
        "this node needs a client certificate. With curl or redis-cli, use --cert and --key. "
        + "With gache commands, use --as with a file that has 'cert' and 'key' lines");

    /// <summary>Adds the question to the options of a handshake.</summary>
    public void AddTo(SslServerAuthenticationOptions handshake)
    {
        handshake.ClientCertificateRequired = true;
        handshake.AllowTlsResume = false; // a resumed session lacks the client's intermediate certificates
        handshake.CertificateChainPolicy = authorities.CreateClientPolicy();
#pragma warning disable CA5359 // The result is in Trust.
        handshake.RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
        {
            Check(certificate as X509Certificate2, chain);
            return true;
        };
#pragma warning restore CA5359
    }

    private static ConnectionTrust Refuse(string why) =>
        new(IsEncrypted: true, Pair: null) { Refusal = new Declined(ProblemTable.CertificateRequired, why) };

    /// <summary>Returns the only common name. <c>GetNameInfo</c> would fall back to other fields, which a CA may not check.</summary>
    private static string? NameOf(X509Certificate2 certificate) => certificate.SubjectName.EnumerateRelativeDistinguishedNames()
        .Where(static part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonName)
        .ToArray() is [var only] ? only.GetSingleElementValue() : null;

    private void Check(X509Certificate2? certificate, X509Chain? chain)
    {
        var accepted = new ConnectionTrust(IsEncrypted: true, Pair: null);
        if (certificate is not null && chain is not null)
        {
            Trust = authorities.FindFault(chain) is { } fault
                ? Refuse($"the client's certificate {fault}")
                : accepted with { CertifiedName = options.NamesUser ? NameOf(certificate) : null };
        }
        else if (options.ClientCertificates == ClientCertificates.Optional)
        {
            Trust = accepted;
        }
    }
}
