using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Gache.Search.Collections;

/// <summary>Asks the processor for memory that will be needed soon. Waiting for memory is half of the cost of an update.</summary>
internal static class CacheLines
{
    public const int Bytes = 64;

    /// <summary>Asks for the line in which a value begins. A read whose result is not used would be compiled to nothing.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static unsafe void Prefetch(ref int value)
    {
        if (Sse.IsSupported) Sse.Prefetch0(Unsafe.AsPointer(ref value));
    }

    /// <summary>Asks for the length of an array and for some of its items. Without a prefetch instruction, it reads them.</summary>
    /// <remarks>
    /// Any checked access would first wait for the array's header. So this computes the addresses from the reference. A prefetch never
    /// faults: if the items are out of range, or the garbage collector moves the array, it only asks in vain.
    /// </remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static unsafe void Prefetch<T>(T[] array, int first, int count = 1) where T : unmanaged
    {
        if (!Sse.IsSupported)
        {
            ReadOnlySpan<byte> rest = MemoryMarshal.AsBytes(array.AsSpan(Math.Min(first, array.Length)));
            for (int at = 0; at < Math.Min(rest.Length, count * sizeof(T)); at += Bytes) _ = Volatile.Read(in rest[at]);
            return;
        }

        byte* length = (byte*)Unsafe.As<T[], nint>(ref array) + sizeof(nint);
        byte* items = length + sizeof(nint) + ((long)first * sizeof(T));
        Sse.Prefetch0(length);
        Sse.Prefetch0(items);
        for (byte* line = items + Bytes, end = items + (count * sizeof(T)); line < end; line += Bytes) Sse.Prefetch0(line);
    }
}
