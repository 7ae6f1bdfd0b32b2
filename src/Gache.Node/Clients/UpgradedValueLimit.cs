using Gache.Replication.Node;
using Gache.Store.Commands;

namespace Gache.Node.Clients;

/// <summary>The default of <c>--max-value</c> from feature level 4 on.</summary>
/// <param name="bytes">The largest value that the node's memory allows.</param>
internal sealed class UpgradedValueLimit(int bytes)
{
    private bool isUpgraded; // a level never falls

    /// <summary>The largest value.</summary>
    public int Bytes => bytes;

    /// <summary>This node's shard; null while the node starts.</summary>
    public IShard? Shard { get; set; }

    /// <summary>False if the shard is known to be below level 4. A node that starts must not refuse a value that it took before.</summary>
    public bool Applies
    {
        get
        {
            if (isUpgraded || Shard?.Status is not { HasCaughtUp: true } status) return true;
            if (status.FeatureLevel >= FeatureLevels.Fourth) isUpgraded = true;
            return isUpgraded;
        }
    }
}
