using Gache.Primitives.Keys;

namespace Gache.Node.Access;

/// <summary>How a node checks the logins of its clients.</summary>
/// <param name="Key">Returns the cluster's key. It may change while the node runs.</param>
internal sealed record AccessOptions(Func<ClusterKey> Key)
{
    /// <summary>
    /// True if everybody may do everything until there is a document with rights. This is so in a cluster that is changing over to the key.
    /// </summary>
    public bool IsOpenAtFirst { get; init; }

    /// <summary>Returns the name in the operator's own certificate; null if the cluster's key signs what clients get.</summary>
    public Func<string?> OwnHost { get; init; } = static () => null;

    /// <summary>The clock that shows how old the copy of the rights is.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;
}
