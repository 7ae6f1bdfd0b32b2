using Gache.Primitives;

namespace Gache.Replication.Node.Founding;

/// <summary>The cluster and the first command for a new shard.</summary>
/// <param name="Cluster">The cluster that the shard belongs to.</param>
/// <param name="FirstCommand">The first command of the log, right after the configuration; null for a shard that owns all slots.</param>
public sealed record FoundingPermit(ClusterId Cluster, byte[]? FirstCommand)
{
    /// <summary>True if the cluster begins with this shard.</summary>
    public bool CreatesCluster { get; init; }
}

/// <summary>The shard cannot be founded as requested, because another shard holds its slots (exit code 64).</summary>
public sealed class FoundingRefusedException(string message) : Exception(message);
