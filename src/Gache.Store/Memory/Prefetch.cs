using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Gache.Store.Memory;

/// <summary>Asks the processor for memory that will be used soon.</summary>
/// <remarks>A read does so, too, but the processor soon stalls behind it. It is the only way where .NET has no such instruction.</remarks>
internal static unsafe class Prefetch
{
    /// <summary>The bytes that the processor loads at once.</summary>
    public const int LineBytes = 64;

    /// <summary>Asks for the line in which a value begins.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Line<T>(ref T value)
    {
        if (Sse.IsSupported) Sse.Prefetch0(Unsafe.AsPointer(ref value)); // if the collector moves the value, this only asks in vain
        else Volatile.Read(ref Unsafe.As<T, byte>(ref value));
    }

    /// <summary>Asks for all lines of an area that has at least one byte.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Area(byte* address, int bytes)
    {
        for (int at = 0; at < bytes; at += LineBytes) Line(ref address[at]);
        Line(ref address[bytes - 1]);
    }
}
