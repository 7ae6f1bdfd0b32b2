using Gache.Primitives;

namespace Gache.Replication.Node.Founding;

/// <summary>A node's answer to <c>gache cluster init</c>.</summary>
/// <param name="Cluster">The node's cluster; none while it belongs to no shard.</param>
/// <param name="Waiting">The reason why the node still waits. It is empty when the init is done.</param>
public sealed record InitAnswer(ClusterId Cluster, string Waiting)
{
    /// <summary>The API address of the node that must get the request, too, because only it may create the cluster; else null.</summary>
    public string? Creator { get; init; }

    /// <summary>True if waiting does not help, because a restore has begun. <see cref="Waiting"/> then says what to do.</summary>
    public bool IsRefused { get; init; }
}
