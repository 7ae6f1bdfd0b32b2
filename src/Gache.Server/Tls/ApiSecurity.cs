using System.Net;
using System.Net.Sockets;
using Gache.Primitives.Keys;

namespace Gache.Server.Tls;

/// <summary>How the API port of a node with the cluster's key or with a certificate speaks with its clients.</summary>
/// <param name="Keys">The cluster's key; null if the node has only a certificate.</param>
/// <param name="Certificates">The certificates for clients.</param>
/// <param name="AllowsNodesWithoutKey">True with <c>--insecure-cluster</c>. A cluster with a key is then changing over.</param>
internal sealed record ApiSecurity(ClusterKeys? Keys, ServerCertificates Certificates, bool AllowsNodesWithoutKey)
{
    /// <summary>Counts the handshakes of all ports.</summary>
    public HandshakeCounters Handshakes { get; } = Keys?.Handshakes ?? new();

    /// <summary>The operator's options.</summary>
    public TlsOptions Options { get; init; } = new();

    /// <summary>True with <c>--insecure-api</c>.</summary>
    public bool AllowsInsecureApi { get; init; }

    /// <summary>Returns true if a client that has arrived at this address of the node may use clear text.</summary>
    public bool TakesClearTextAt(EndPoint? local)
    {
        if (local is not IPEndPoint address) return local is UnixDomainSocketEndPoint;
        if (address.Port == Options.SecondPort) return false;
        if (AllowsInsecureApi) return true;

        // Loopback needs no encryption. But a certificate is a login, which the other users of this machine need, too.
        if (Options.ClientCertificates == ClientCertificates.Required) return false;
        return IPAddress.IsLoopback(address.Address) || (Keys is not null && AllowsNodesWithoutKey);
    }
}
