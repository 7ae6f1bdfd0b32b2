using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace Gache.Store.Memory;

/// <summary>Moves bytes within a block or a head, where source and target mostly overlap.</summary>
/// <remarks>For such areas the runtime calls the C library. That call takes longer than moving a few hundred bytes.</remarks>
internal static class NearCopy
{
    private const int MaxOwnBytes = 384;
    private const int Step = 16;

    /// <summary>Does what <see cref="ReadOnlySpan{T}.CopyTo"/> does.</summary>
    public static void Move(ReadOnlySpan<byte> source, Span<byte> target)
    {
        int length = source.Length;
        ref byte from = ref MemoryMarshal.GetReference(source), to = ref MemoryMarshal.GetReference(target[..length]);
        if (length > MaxOwnBytes) source.CopyTo(target);
        else if (length >= Step) Move<Vector128<byte>>(ref from, ref to, length);
        else if (length >= sizeof(uint)) Move<uint>(ref from, ref to, length);
        else if (length > 0) Move<byte>(ref from, ref to, length);
    }

    /// <summary>Reads the first and the last piece, moves those between them away from the overlap, and writes the two.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static unsafe void Move<T>(ref byte from, ref byte to, nint length) where T : unmanaged
    {
        nint last = length - sizeof(T);
        T head = Unsafe.ReadUnaligned<T>(ref from), tail = Unsafe.ReadUnaligned<T>(ref Unsafe.Add(ref from, last));
        nint step = Unsafe.IsAddressLessThan(ref to, ref from) ? sizeof(T) : -sizeof(T);
        for (nint at = step > 0 ? step : last + step; at > 0 && at < last; at += step)
            Unsafe.WriteUnaligned(ref Unsafe.Add(ref to, at), Unsafe.ReadUnaligned<T>(ref Unsafe.Add(ref from, at)));

        Unsafe.WriteUnaligned(ref to, head);
        Unsafe.WriteUnaligned(ref Unsafe.Add(ref to, last), tail);
    }
}
