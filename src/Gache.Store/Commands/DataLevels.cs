namespace Gache.Store.Commands;

/// <summary>The feature levels at which the meaning of stored data changed.</summary>
/// <remarks>
/// Logs, snapshots and backups of every release must give the state that they gave then. So these levels are never deleted.
/// Only apply and readers may use them. Code that proposes or answers uses <see cref="FeatureGates"/>.
/// </remarks>
public static class DataLevels
{
    /// <summary>A store has this level until its log names another.</summary>
    public const uint Initial = 1;

    /// <summary>A prefix matches reserved keys only if it is reserved itself.</summary>
    public const uint HiddenReservedKeys = 3;

    /// <summary>The values of listed keys may leave memory.</summary>
    public const uint Overflow = 9;

    /// <summary>Data from the levels 2 to 8 gets <see cref="Settings.ClusterSettings.OfLegacySearch"/> when it rises this far.</summary>
    public const uint LegacySearchSetting = 10;

    /// <summary>A backup has the running time of each slot.</summary>
    public const uint RunningTtls = 11;

    /// <summary>A plain write stores a string, whatever its bytes are. Below, the bytes of a packed hash or list make one.</summary>
    public const uint OpaqueStrings = 11;

    /// <summary>Returns true if data of this level gets that setting. Level 1 is left out, because each new shard passes it.</summary>
    internal static bool HasLegacySearch(uint level) => level is > Initial and < 9;
}
