using System.Net;
using System.Net.Sockets;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Cluster.Calls;

/// <summary>Connects a new socket. Returns its stream, which closes the socket when it is disposed.</summary>
/// <param name="socket">The socket. The caller closes it after an exception.</param>
/// <param name="peer">The address to connect to.</param>
/// <param name="cancel">Ends the try.</param>
/// <exception cref="SocketException">The connection was not made.</exception>
public delegate Task<Stream> ConnectSocket(Socket socket, IPEndPoint peer, CancellationToken cancel);

/// <summary>The options that both ends of a call have.</summary>
public abstract record CallEndOptions
{
    /// <summary>Returns the identity of this node. Called for each connection, batch and request, so it must be quick.</summary>
    /// <remarks>A client replaces a connection that has another identity. A server closes connections while this names no node.</remarks>
    public required Func<ClusterIdentity> Identity { get; init; }

    /// <summary>The clock for timeouts and redials.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The cluster's key. The other end must have it too, and all traffic is encrypted. Null for clear text.</summary>
    public ClusterKeys? Keys { get; init; }

    /// <summary>True if nodes without <see cref="Keys"/> take part in clear text, for the change-over of a running cluster.</summary>
    public bool AllowClearText { get; init; }

    /// <summary>The node's memory for requests. Calls and their answers take a part of it.</summary>
    public ByteBudget Memory { get; init; } = new(long.MaxValue);

    /// <summary>Where to log.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Where to count.</summary>
    public CallCounters Counters { get; init; } = new();
}

/// <summary>The options of a <see cref="CallClient"/>.</summary>
public sealed record CallClientOptions : CallEndOptions
{
    /// <summary>Finds the addresses of a name. It is asked at each dial.</summary>
    public NameResolver Names { get; init; } = NameResolver.Shared;

    /// <summary>Makes the connections for Redis commands and their waits, so that a loop of the clients reads the answers.</summary>
    /// <remarks>Null if there are no such loops.</remarks>
    public ConnectSocket? ConnectOnLoop { get; init; }
}

/// <summary>The options of a <see cref="CallServer"/>.</summary>
public sealed record CallServerOptions : CallEndOptions
{
    /// <summary>Handles the requests.</summary>
    public required ICallHandler Handler { get; init; }
}
