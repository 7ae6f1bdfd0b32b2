using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Server.Http;

/// <summary>Decides which keys a request with a prefix leaves out. The databases 1 to 15 are reserved keys.</summary>
internal static class HiddenKeys
{
    /// <summary>Returns true if a key is left out.</summary>
    /// <remarks>
    /// A node without the cluster's key shows reserved keys while its shard is below feature level 3, as earlier versions do. A node that
    /// only routes has no level, and hides them.
    /// </remarks>
    public static bool Contains(ReadOnlySpan<byte> key, Permit permit, IShard own) =>
        ReservedKeys.IsReserved(key) && !(permit.SeesReservedKeys && own.Status.FeatureLevel is > 0 and < FeatureLevels.Third);
}
