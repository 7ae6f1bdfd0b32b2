namespace Gache.Store.WriteLimits;

/// <summary>One limit and its use, in record bytes. Below it nothing is refused. Above it lies a reserve. See DESIGN.md.</summary>
/// <param name="Kind">The resource that it protects.</param>
/// <param name="UsedBytes">The amount in use.</param>
/// <param name="MaxBytes">The amount at which refusals begin.</param>
/// <param name="ReserveBytes">The further amount at which only writes that do not grow and moves pass.</param>
public readonly record struct Limit(LimitKind Kind, long UsedBytes, long MaxBytes, long ReserveBytes)
{
    /// <summary>The limit that refuses nothing.</summary>
    public static Limit None => new(LimitKind.Data, 0, long.MaxValue / 2, 0);

    /// <summary>The used share of the reserve: 0 at the limit, 1 at the end of the reserve, and negative below the limit.</summary>
    public double UsedReserve => (UsedBytes - MaxBytes) / (double)Math.Max(1, ReserveBytes);

    /// <summary>Returns the one of two limits that is further into its reserve, or nearer to it.</summary>
    public static Limit TighterOf(in Limit one, in Limit other) => other.UsedReserve > one.UsedReserve ? other : one;
}

/// <summary>The resource that a <see cref="Limit"/> protects.</summary>
public enum LimitKind
{
    /// <summary>The stored data: <c>--max-data</c>, which equals <c>--max-memory</c> by default.</summary>
    Data,

    /// <summary>The memory that cannot be paged. Below feature level 11, all that a node of 0.8.0 holds in memory.</summary>
    Memory,

    /// <summary>The disk. Its reserve ends where the disk is nearly full.</summary>
    Disk,

    /// <summary>The quota of an application.</summary>
    Quota,
}
