using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace Gache.Commands.Types.HyperLogLogs;

/// <summary>The hash and the estimate of a HyperLogLog. Both must stay those of Redis, because values are copied between the two.</summary>
internal static class HyperLogLog
{
    /// <summary>The number of registers.</summary>
    public const int Registers = 1 << IndexBits;

    /// <summary>The number of values that a register may have.</summary>
    public const int Values = 64;

    private const int IndexBits = 14;
    private const int RunBits = 64 - IndexBits;

    /// <summary>Returns the register of an element, and the least value that it has once the element is added: 1 to 51.</summary>
    public static (int Index, byte Value) PlaceOf(ReadOnlySpan<byte> element)
    {
        ulong hash = MurmurHash64A(element, seed: 0xADC83B19);
        return ((int)(hash % Registers), (byte)(1 + BitOperations.TrailingZeroCount((hash >> IndexBits) | (1ul << RunBits))));
    }

    /// <summary>Estimates the number of elements.</summary>
    /// <param name="registers">The registers. They are overwritten.</param>
    public static long Estimate(Span<byte> registers)
    {
        Span<int> counts = stackalloc int[Values];
        counts.Clear();

        // Registers have few different values. A vector search for each is faster than one increment for each register.
        ReadOnlySpan<byte> rest = DropZeroBlocks(registers);
        for (int value = 0, left = rest.Length; left > 0; left -= counts[value++]) counts[value] = rest.Count((byte)value);
        counts[0] += Registers - rest.Length;
        return Estimate(counts);
    }

    /// <summary>Estimates the number of elements, with Otmar Ertl's improved estimator.</summary>
    /// <param name="counts">For each of the <see cref="Values"/>, the number of registers that have it.</param>
    public static long Estimate(ReadOnlySpan<int> counts)
    {
        const double Alpha = 0.721347520444481703680; // 1 / (2 ln 2)
        double sum = Registers * Tau((Registers - counts[RunBits + 1]) / (double)Registers);
        for (int value = RunBits; value > 0; value--) sum = (sum + counts[value]) / 2;
        sum += Registers * Sigma(counts[0] / (double)Registers);
        return (long)Math.Round(Alpha * Registers * Registers / sum, MidpointRounding.AwayFromZero);
    }

    /// <summary>Moves the blocks of registers that are not all 0 to the front, and returns them. A small set has only a few.</summary>
    private static Span<byte> DropZeroBlocks(Span<byte> registers)
    {
        Span<Vector128<byte>> blocks = MemoryMarshal.Cast<byte, Vector128<byte>>(registers);
        int kept = 0;
        foreach (Vector128<byte> block in blocks)
            if (block != Vector128<byte>.Zero) blocks[kept++] = block;

        return MemoryMarshal.AsBytes(blocks[..kept]);
    }

    /// <summary>The correction for registers that are still 0. The series is summed until it no longer changes.</summary>
    private static double Sigma(double x)
    {
        if (x == 1) return double.PositiveInfinity;
        double sum = x;
        for (double weight = 1, before = -1; sum != before; weight *= 2)
        {
            x *= x;
            (before, sum) = (sum, sum + (x * weight));
        }

        return sum;
    }

    /// <summary>The correction for registers that have reached their highest value.</summary>
    private static double Tau(double x)
    {
        if (x is 0 or 1) return 0;
        double sum = 1 - x;
        for (double weight = 0.5, before = -1; sum != before; weight /= 2)
        {
            x = Math.Sqrt(x);
            (before, sum) = (sum, sum - ((1 - x) * (1 - x) * weight));
        }

        return sum / 3;
    }

    private static ulong MurmurHash64A(ReadOnlySpan<byte> bytes, ulong seed)
    {
        const ulong Factor = 0xC6A4A7935BD1E995;
        ulong hash = seed ^ ((ulong)bytes.Length * Factor);
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
            hash = (hash ^ (Fold(BinaryPrimitives.ReadUInt64LittleEndian(bytes) * Factor) * Factor)) * Factor;

        for (int i = 0; i < bytes.Length; i++) hash ^= (ulong)bytes[i] << (8 * i);
        if (!bytes.IsEmpty) hash *= Factor;
        return Fold(Fold(hash) * Factor);

        static ulong Fold(ulong bits) => bits ^ (bits >> 47);
    }
}
