using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Gache.Lua;

/// <summary>Counts the work and the allocations of a run. One unit of work is about 0.4 ns, the time to copy a byte.</summary>
public sealed class LuaBudget
{
    private long work;
    private long workLeft;
    private long bytes;
    private long bytesLeft;

    /// <summary>Gets the units of work that were charged since the run began.</summary>
    public long WorkSpent => work - workLeft;

    /// <summary>Gets the bytes that were charged since the run began. Garbage counts, too.</summary>
    public long BytesAllocated => bytes - bytesLeft;

    /// <summary>Charges units of work.</summary>
    /// <exception cref="LuaLimitException">The work is used up.</exception>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Charge(long units)
    {
        if ((workLeft -= units) < 0) Stop(LuaLimit.Work);
    }

    /// <summary>Charges bytes and the work to fill them. Call it before the allocation.</summary>
    /// <exception cref="LuaLimitException">The memory or the work is used up.</exception>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Allocate(long count)
    {
        if (count > bytesLeft) Stop(LuaLimit.Memory);
        bytesLeft -= count;
        Charge(count * Cost.AllocatedByte);
    }

    internal void Reset(long maxWork, int maxBytes) => (work, workLeft, bytes, bytesLeft) = (maxWork, maxWork, maxBytes, maxBytes);

    [DoesNotReturn]
    private static void Stop(LuaLimit limit) => throw new LuaLimitException(limit);
}
