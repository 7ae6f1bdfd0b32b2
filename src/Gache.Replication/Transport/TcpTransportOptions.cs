using System.Net.Sockets;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Replication.Transport;

/// <summary>The options of a <see cref="TcpTransport"/>.</summary>
public sealed record TcpTransportOptions
{
    /// <summary>The address to listen on, <c>host:port</c>; port 0 takes a free one. <see cref="Identity"/> has the address that others are told.</summary>
    public required string ListenAddress { get; init; }

    /// <summary>This node's identity, with its advertised addresses and the nonce of this process.</summary>
    public required PeerIdentity Identity { get; init; }

    /// <summary>
    /// True if the transport may listen on an address that other machines can reach. Without <see cref="Keys"/> the operator must allow that
    /// (<c>--insecure-cluster</c>), because the peer port then trusts everybody who speaks its protocol.
    /// </summary>
    public bool AllowNonLoopback { get; init; }

    /// <summary>The cluster's key. Peers must have it too, and all traffic is encrypted. Null for clear text.</summary>
    public ClusterKeys? Keys { get; init; }

    /// <summary>True if peers without <see cref="Keys"/> are served too, in clear text. This is for the change-over of a running cluster.</summary>
    public bool AllowClearText { get; init; }

    /// <summary>Takes over a connection whose first bytes say that the dialler makes calls, as at a cluster port. Null if nobody handles these.</summary>
    public Action<Socket>? TakeCaller { get; init; }

    /// <summary>Finds the addresses of names.</summary>
    public NameResolver Names { get; init; } = NameResolver.Shared;

    /// <summary>The clock for timeouts and redials.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The logger.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;
}
