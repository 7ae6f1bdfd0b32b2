using System.Net;
using System.Net.Sockets;
using Gache.Primitives;

namespace Gache.Replication.Transport;

/// <summary>Finds the IP address on which a port between nodes listens.</summary>
public static class ListenAddress
{
    /// <summary>Returns the first address of the host, IPv4 before IPv6.</summary>
    /// <param name="address">The address that the operator gave.</param>
    /// <param name="kind">The kind of port, for the message: "raft" or "cluster".</param>
    /// <param name="names">The resolver.</param>
    /// <exception cref="TransportListenException">The host is no name, or DNS gives no address for it now.</exception>
    public static async Task<IPAddress> ResolveAsync(HostPort address, string kind, NameResolver names)
    {
        ArgumentNullException.ThrowIfNull(names);
        try
        {
            (IPAddress[] found, _) =
                await names.ResolveAsync(address.Host, NameFallback.None, NameResolver.LongestWait, default).ConfigureAwait(false);
            return found.MinBy(static ip => ip.AddressFamily)!;
        }
        catch (SocketException failure)
        {
            // A machine may boot before its name server, or before its name is published. So a supervisor must start the node again.
            bool isName = Uri.CheckHostName(address.Host) != UriHostNameType.Unknown;
            throw new TransportListenException(
                isName ? ListenFailure.AddressUnavailable : ListenFailure.BadAddress,
                $"the host of the {kind} address {address} has no IP address ({failure.Message}). "
                + "Check the name, or listen on 0.0.0.0 and give the name to --advertise",
                failure);
        }
    }
}
