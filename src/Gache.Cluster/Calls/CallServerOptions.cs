using Gache.Primitives;
using Gache.Primitives.Keys;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Cluster.Calls;

/// <summary>The options of a <see cref="CallServer"/>.</summary>
public sealed record CallServerOptions
{
    /// <summary>Returns the identity of this node. Called for each connection and each request, so it must be quick. Connections are closed while it names no node.</summary>
    public required Func<ClusterIdentity> Identity { get; init; }

    /// <summary>Handles the requests.</summary>
    public required ICallHandler Handler { get; init; }

    /// <summary>The clock for timeouts.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The cluster's key. Callers must have it too, and all traffic is encrypted. Null for clear text.</summary>
    public ClusterKeys? Keys { get; init; }

    /// <summary>
    /// True if calls of nodes without <see cref="Keys"/> are also accepted, in clear text. This is for the change-over of a running cluster.
    /// </summary>
    public bool AllowClearText { get; init; }

    /// <summary>The node's memory for requests. Requests and their answers take a part of it.</summary>
    public ByteBudget Memory { get; init; } = new(long.MaxValue);

    /// <summary>Where to log.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Where to count.</summary>
    public CallCounters Counters { get; init; } = new();
}
