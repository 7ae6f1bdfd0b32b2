namespace Gache.Primitives;

/// <summary>Limits the memory that many requests, answers or connections hold together (P10). Any thread may use it.</summary>
/// <param name="limitBytes">The limit.</param>
/// <param name="heldElsewhere">Returns bytes that are not taken from this budget, but count towards its limit. Null if there are none.</param>
public sealed class ByteBudget(long limitBytes, Func<long>? heldElsewhere = null)
{
    private long taken;

    /// <summary>The limit, in bytes. That of a part follows a whole that shrinks. A lower limit takes no bytes back.</summary>
    public long LimitBytes
    {
        get => Whole is null ? field : Math.Min(field, Whole.LargestPartBytes);
        set;
    } = limitBytes;

    /// <summary>The budget of which this one is a part; null for none. All bytes that are taken here are taken there, too.</summary>
    public ByteBudget? Whole { get; private init; }

    /// <summary>True if this is a part that is smaller than was asked for, because the whole is small.</summary>
    public bool IsReduced { get; private init; }

    /// <summary>
    /// The highest limit that a part can have, in bytes. It is half of this budget, so that no part leaves the others nothing.
    /// </summary>
    public long LargestPartBytes => LimitBytes / 2;

    /// <summary>The bytes that are taken now.</summary>
    public long Taken => Volatile.Read(ref taken);

    private long FreeBytes => LimitBytes - Taken;

    /// <summary>
    /// Creates a budget for one kind of use. All parts together stay within this budget, whatever the sum of their limits is.
    /// </summary>
    /// <param name="size">A row of <see cref="MemoryBudgets"/>. The part gets at most <see cref="LargestPartBytes"/>.</param>
    /// <param name="maxBytes">A lower limit than that of the row.</param>
    /// <param name="heldElsewhere">
    /// Returns bytes that count towards the part's limit, but are not taken from it. Null if there are none.
    /// </param>
    public ByteBudget Part(BudgetSize size, long maxBytes = long.MaxValue, Func<long>? heldElsewhere = null)
    {
        ArgumentNullException.ThrowIfNull(size);
        long wantedBytes = Math.Min(size.WantedOf(this), maxBytes);
        return new(Math.Min(wantedBytes, LargestPartBytes), heldElsewhere) { Whole = this, IsReduced = wantedBytes > LargestPartBytes };
    }

    /// <summary>Returns true if more can be taken here once bytes are returned to <paramref name="other"/>.</summary>
    public bool GainsFrom(ByteBudget other) => other == this || (Whole is not null && other.Whole == Whole && Whole.FreeBytes < FreeBytes);

    /// <summary>Takes this number of bytes. If they are not available, takes nothing and returns false.</summary>
    /// <param name="bytes">The number of bytes.</param>
    /// <param name="keptFree">The bytes that must still be free afterwards, for more important uses.</param>
    public bool TryTake(long bytes, long keptFree = 0)
    {
        if (!TryAdd(bytes, keptFree)) return false;
        if (Whole?.TryTake(bytes) is not false) return true;
        Interlocked.Add(ref taken, -bytes);
        return false;
    }

    /// <summary>
    /// Takes a few bytes even if <see cref="Whole"/> is used up, so that large uses of other parts do not stop small ones here.
    /// </summary>
    /// <returns>False if this budget itself is used up.</returns>
    public bool TryTakeSmall(long bytes)
    {
        if (!TryAdd(bytes, keptFree: 0)) return false;
        Whole?.Take(bytes);
        return true;
    }

    /// <summary>Takes this number of bytes, even above the limit. Use it for what cannot be refused any more.</summary>
    public void Take(long bytes)
    {
        Interlocked.Add(ref taken, bytes);
        Whole?.Take(bytes);
    }

    /// <summary>Gives bytes back.</summary>
    public void Return(long bytes) => Take(-bytes);

    private bool TryAdd(long bytes, long keptFree)
    {
        if (Interlocked.Add(ref taken, bytes) + (heldElsewhere?.Invoke() ?? 0) <= LimitBytes - keptFree) return true;
        Interlocked.Add(ref taken, -bytes);
        return false;
    }
}

/// <summary>The part of a <see cref="ByteBudget"/> that one request holds. Dispose returns it.</summary>
/// <param name="budget">The budget that the share comes from.</param>
public sealed class BudgetShare(ByteBudget budget) : IDisposable
{
    /// <summary>A share up to this size is small (<see cref="ByteBudget.TryTakeSmall"/>).</summary>
    public const int SmallBytes = 16 * 1024;

    /// <summary>The budget that the share comes from.</summary>
    public ByteBudget Budget => budget;

    /// <summary>The size of the share.</summary>
    public long Bytes { get; private set; }

    /// <summary>Takes more from the budget. Returns false if the budget is used up.</summary>
    /// <param name="bytes">The number of bytes.</param>
    /// <param name="keptFree">The bytes that a share that is not small must leave in the budget.</param>
    public bool TryGrow(long bytes, long keptFree = 0)
    {
        if (!(Bytes + bytes <= SmallBytes ? budget.TryTakeSmall(bytes) : budget.TryTake(bytes, keptFree))) return false;
        Bytes += bytes;
        return true;
    }

    /// <summary>Resizes the share to the actual size, even beyond the budget. Use it for what cannot be refused any more.</summary>
    public void Become(long bytes)
    {
        budget.Take(bytes - Bytes);
        Bytes = bytes;
    }

    /// <inheritdoc/>
    public void Dispose() => Become(0);
}
