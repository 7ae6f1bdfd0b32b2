namespace Gache.Store.Settings;

/// <summary>The part of the settings that comes from a node's command line.</summary>
/// <param name="Given">The values of its options, with the defaults for those that it was not given.</param>
/// <param name="Taken">The options that it takes from its cluster.</param>
/// <param name="Revoked">The cluster's values that it was given at an earlier start, and that the operator has changed or removed.</param>
public sealed record OwnOptions(SettingValues Given, IReadOnlyList<ClusterOption> Taken, ClusterSettings Revoked)
{
    /// <summary>Returns the node's options with those that it takes, but without what clients have set.</summary>
    public SettingValues In(ClusterSettings cluster) => ClusterOption.Take(Given, Taken, cluster);
}
