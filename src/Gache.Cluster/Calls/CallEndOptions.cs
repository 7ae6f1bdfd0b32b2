using Gache.Primitives;
using Gache.Primitives.Keys;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Cluster.Calls;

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
}

/// <summary>The options of a <see cref="CallServer"/>.</summary>
public sealed record CallServerOptions : CallEndOptions
{
    /// <summary>Handles the requests.</summary>
    public required ICallHandler Handler { get; init; }
}
