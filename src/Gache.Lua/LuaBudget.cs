using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Gache.Lua;

/// <summary>Counts the work and the allocations of a run. One unit of work is about 0.4 ns, the time to copy a byte.</summary>
public sealed class LuaBudget
{
    /// <summary>The most bytes of one string, or of one part of a table. So no length overflows.</summary>
    public const int MaxPieceBytes = 512 << 20;

    private const int LargePieceBytes = 1 << 20;

    /// <summary>The work between two calls of <see cref="Checkpoint"/>: about a tenth of a millisecond.</summary>
    private const long SliceWork = 256 * 1024;

    private long work;
    private long sliceEnd; // the work that is spent at the end of the present slice
    private long workLeft; // of that slice
    private long bytes;
    private long bytesLeft;

    /// <summary>Gets the units of work that were charged since the run began.</summary>
    public long WorkSpent => sliceEnd - workLeft;

    /// <summary>Gets the bytes that were charged since the run began. Garbage counts, too.</summary>
    public long BytesAllocated => bytes - bytesLeft;

    /// <summary>Gets or sets a function that is called again and again while a script runs. It may throw, to end the run.</summary>
    public Action? Checkpoint { get; set; }

    /// <summary>Gets or sets a function that gets the size of each allocation of a mebibyte or more, before it. It may throw.</summary>
    public Action<long>? BeforeLargeAllocation { get; set; }

    /// <summary>Charges units of work.</summary>
    /// <exception cref="LuaLimitException">The work is used up.</exception>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Charge(long units)
    {
        if ((workLeft -= units) < 0) BeginSlice();
    }

    /// <summary>Charges bytes and the work to fill them. Call it before the allocation.</summary>
    /// <exception cref="LuaLimitException">The memory or the work is used up.</exception>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Allocate(long count)
    {
        if (count > bytesLeft || count > MaxPieceBytes) Stop(LuaLimit.Memory);
        bytesLeft -= count;
        Charge(count * Cost.AllocatedByte);
        if (count >= LargePieceBytes) BeforeLargeAllocation?.Invoke(count);
    }

    internal void Reset(long maxWork, long maxBytes)
    {
        (work, bytes, bytesLeft) = (maxWork, maxBytes, maxBytes);
        sliceEnd = workLeft = Math.Min(maxWork, SliceWork);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void BeginSlice()
    {
        long spent = WorkSpent;
        if (spent > work) Stop(LuaLimit.Work);
        workLeft = Math.Min(work - spent, SliceWork);
        sliceEnd = spent + workLeft;
        Checkpoint?.Invoke();
    }

    [DoesNotReturn]
    private static void Stop(LuaLimit limit) => throw new LuaLimitException(limit);
}
