namespace Gache.Store.WriteLimits;

/// <summary>One limit and its use, in record bytes. Below it nothing is refused. Above it lies a reserve. See DESIGN.md.</summary>
/// <param name="Kind">The resource that it protects.</param>
/// <param name="UsedBytes">The amount in use.</param>
/// <param name="MaxBytes">The amount at which refusals begin.</param>
/// <param name="ReserveBytes">The further amount at which only writes that do not grow and moves pass.</param>
public readonly record struct Limit(LimitKind Kind, long UsedBytes, long MaxBytes, long ReserveBytes)
{
    /// <summary>From this share of a limit on, the groups of its keys are counted.</summary>
    public const int NearPercent = 85;

    /// <summary>From this share of a limit on, all Redis writes are rehearsed, because only a rehearsal knows its client.</summary>
    public const int AtLimitPercent = 95;

    /// <summary>The limit that refuses nothing.</summary>
    public static Limit None => new(LimitKind.Data, 0, long.MaxValue / 2, 0);

    /// <summary>The used share of the reserve: 0 at the limit, 1 at the end of the reserve, and negative below the limit.</summary>
    public double UsedReserve => (UsedBytes - MaxBytes) / (double)Math.Max(1, ReserveBytes);

    /// <summary>True from the limit on.</summary>
    public bool IsReached => UsedBytes >= MaxBytes;

    /// <summary>True from <see cref="NearPercent"/> on.</summary>
    public bool IsNear => BytesUntilNear <= 0;

    /// <summary>The growth that leads to <see cref="NearPercent"/>; negative above that.</summary>
    public long BytesUntilNear => (MaxBytes / 100 * NearPercent) - UsedBytes;

    /// <summary>Returns a quota. Its reserve of a quarter needs no disk, because the node's own limits hold above it.</summary>
    public static Limit OfQuota(long usedBytes, long quotaBytes) => new(LimitKind.Quota, usedBytes, quotaBytes, quotaBytes / 4);

    /// <summary>Returns the one of two limits that is further into its reserve, or nearer to it.</summary>
    public static Limit TighterOf(in Limit one, in Limit other) => other.UsedReserve > one.UsedReserve ? other : one;

    /// <summary>Returns true if this many percent of the limit are used.</summary>
    public bool HasReached(int percent) => UsedBytes >= MaxBytes / 100 * percent;
}

/// <summary>The resource that a <see cref="Limit"/> protects.</summary>
public enum LimitKind
{
    /// <summary>The stored data: <c>--max-data</c>, which equals <c>--max-memory</c> by default.</summary>
    Data,

    /// <summary>The memory that cannot be paged.</summary>
    Memory,

    /// <summary>The disk. Its reserve ends where the disk is nearly full.</summary>
    Disk,

    /// <summary>The quota of an application.</summary>
    Quota,
}
