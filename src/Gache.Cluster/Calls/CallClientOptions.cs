using System.Net;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Cluster.Calls;

/// <summary>The options of a <see cref="CallClient"/>.</summary>
public sealed record CallClientOptions
{
    /// <summary>Returns the identity of this node. Called for each batch of calls, so it must be quick. A connection that was opened with another identity is replaced.</summary>
    public required Func<ClusterIdentity> Identity { get; init; }

    /// <summary>The clock for timeouts and redials.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Finds the addresses of a name. Called for each dial.</summary>
    public Func<string, CancellationToken, Task<IPAddress[]>> Resolve { get; init; } = Dns.GetHostAddressesAsync;

    /// <summary>The cluster's key. Nodes that are called must have it too, and all traffic is encrypted. Null for clear text.</summary>
    public ClusterKeys? Keys { get; init; }

    /// <summary>True if nodes without <see cref="Keys"/> are also called, in clear text. This is for the change-over of a running cluster.</summary>
    public bool AllowClearText { get; init; }

    /// <summary>The node's memory for requests. Arriving answers take a part of it.</summary>
    public ByteBudget Memory { get; init; } = new(long.MaxValue);

    /// <summary>Where to log.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Where to count.</summary>
    public CallCounters Counters { get; init; } = new();
}
