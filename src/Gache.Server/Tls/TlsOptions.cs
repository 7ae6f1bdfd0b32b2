using System.Security.Authentication;

namespace Gache.Server.Tls;

/// <summary>The values of <c>--client-certificates</c>.</summary>
internal enum ClientCertificates
{
    /// <summary>The node asks for none.</summary>
    Off,

    /// <summary>A client may come without one. One that it shows must be valid.</summary>
    Optional,

    /// <summary>Each client needs a valid one, except for the pages without data.</summary>
    Required,
}

/// <summary>The options for certificates that the cluster's key has not made.</summary>
internal sealed record TlsOptions
{
    /// <summary>The file with the private key of <c>--api-certificate</c>; null if that file has it.</summary>
    public string? KeyFile { get; init; }

    /// <summary>The file of <c>--api-ca</c>, or null.</summary>
    public string? AuthorityFile { get; init; }

    /// <summary>Whether clients show certificates.</summary>
    public ClientCertificates ClientCertificates { get; init; }

    /// <summary>True if the common name in a client's certificate is its user.</summary>
    public bool NamesUser { get; init; }

    /// <summary>A second API port that takes only TLS, for a redis.conf with both <c>port</c> and <c>tls-port</c>; else null.</summary>
    public int? SecondPort { get; init; }

    /// <summary>The versions of TLS that clients may use.</summary>
    public SslProtocols Protocols { get; init; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>Returns which option is missing beside these, or null.</summary>
    public string? FindFault(bool hasCertificate, bool hasClusterKey)
    {
        bool asksClients = ClientCertificates != ClientCertificates.Off;
        if (KeyFile is not null && !hasCertificate) return "--api-certificate-key needs --api-certificate";
        if (NamesUser && !asksClients) return "--client-certificate-user needs --client-certificates required or optional";
        if (asksClients && AuthorityFile is null)
            return "--client-certificates needs --api-ca, with the CA that signs the client certificates";
        return AuthorityFile is not null && !hasCertificate && !(hasClusterKey && asksClients)
            ? "--api-ca needs --api-certificate, or --cluster-key with --client-certificates"
            : null;
    }
}
