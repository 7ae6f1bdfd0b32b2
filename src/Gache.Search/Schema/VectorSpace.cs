using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;
using Gache.Json;

namespace Gache.Search.Schema;

internal enum ElementType
{
    Float32,
    Float64,
    Float16,
    BFloat16,
}

internal enum Metric
{
    L2,
    IP,
    Cosine,
}

/// <summary>The options of an HNSW graph. Only FT.INFO uses them, because every search is exact.</summary>
internal sealed record GraphOptions(long Links, long Candidates);

/// <summary>
/// Converts and compares the vectors of a field. In their stored form, 16-bit elements are floats, and vectors for cosines have length 1.
/// </summary>
internal sealed record VectorSpace(ElementType Element, int Dimensions, Metric Metric, GraphOptions? Graph)
{
    public int StoredBytes => Dimensions * (Element == ElementType.Float64 ? sizeof(double) : sizeof(float));

    public int BlobBytes => Element is ElementType.Float16 or ElementType.BFloat16 ? Dimensions * sizeof(ushort) : StoredBytes;

    /// <summary>Converts a blob of <see cref="BlobBytes"/> to the stored form.</summary>
    public void FromBlob(ReadOnlySpan<byte> blob, Span<byte> stored)
    {
        if (blob.Length == stored.Length)
        {
            blob.CopyTo(stored);
        }
        else
        {
            ReadOnlySpan<ushort> halves = MemoryMarshal.Cast<byte, ushort>(blob);
            Span<float> floats = MemoryMarshal.Cast<byte, float>(stored);
            for (int i = 0; i < halves.Length; i++)
            {
                floats[i] = Element == ElementType.Float16
                    ? (float)BitConverter.UInt16BitsToHalf(halves[i])
                    : BitConverter.Int32BitsToSingle(halves[i] << 16);
            }
        }

        Normalize(stored);
    }

    /// <summary>Converts a JSON value to the stored form. Returns false unless it is an array with the right count of numbers.</summary>
    public bool TryFromJson(ReadOnlySpan<byte> json, Span<byte> stored)
    {
        if (JsonText.KindOf(json) != JsonKind.List) return false;
        int count = 0;
        for (var items = new JsonChildren(json); items.MoveNext(); count++)
        {
            if (count == Dimensions || JsonText.KindOf(items.Value) is not (JsonKind.Whole or JsonKind.Fraction)) return false;
            double number = JsonText.NumberOf(items.Value);
            if (Element == ElementType.Float64) MemoryMarshal.Cast<byte, double>(stored)[count] = number;
            else MemoryMarshal.Cast<byte, float>(stored)[count] = Round((float)number);
        }

        Normalize(stored);
        return count == Dimensions;
    }

    /// <summary>Returns the distance of two stored vectors. One that is undefined, as for the cosine of zeros, is infinite.</summary>
    public double Distance(ReadOnlySpan<byte> a, ReadOnlySpan<byte> b)
    {
        double distance = Element == ElementType.Float64 ? Measure<double>(a, b) : Measure<float>(a, b);
        return double.IsNaN(distance) ? double.PositiveInfinity : distance;
    }

    /// <summary>Sums four registers at a time, and asks for the stored vectors that follow.</summary>
    /// <remarks>
    /// A scan waits for memory, and the native build has only 128-bit registers. <see cref="TensorPrimitives"/> takes twice as long
    /// there. For L2 it also has only the root, whose square could miss the exact edge of a range.
    /// </remarks>
    private unsafe T Measure<T>(ReadOnlySpan<byte> query, ReadOnlySpan<byte> stored) where T : unmanaged, INumber<T>
    {
        const int AheadBytes = 3072; // a prefetch may name any address
        bool isL2 = Metric == Metric.L2;
        ReadOnlySpan<Vector<T>> a = MemoryMarshal.Cast<byte, Vector<T>>(query), b = MemoryMarshal.Cast<byte, Vector<T>>(stored);
        int summed = a.Length / 4 * 4 * Vector<T>.Count;
        Vector<T> sums = Vector<T>.Zero;
        for (; a.Length >= 4 && b.Length >= 4; a = a[4..], b = b[4..])
        {
            if (Sse.IsSupported) Sse.Prefetch0((byte*)Unsafe.AsPointer(in b[0]) + AheadBytes);
            sums += isL2
                ? Square(a[0] - b[0]) + Square(a[1] - b[1]) + Square(a[2] - b[2]) + Square(a[3] - b[3])
                : (a[0] * b[0]) + (a[1] * b[1]) + (a[2] * b[2]) + (a[3] * b[3]);
        }

        T sum = Vector.Sum(sums);
        ReadOnlySpan<T> x = MemoryMarshal.Cast<byte, T>(query), y = MemoryMarshal.Cast<byte, T>(stored);
        for (int i = summed; i < x.Length; i++) sum += isL2 ? (x[i] - y[i]) * (x[i] - y[i]) : x[i] * y[i];
        return isL2 ? sum : T.One - sum;

        static Vector<T> Square(Vector<T> value) => value * value;
    }

    private float Round(float number)
    {
        if (Element == ElementType.Float32) return number;
        if (Element == ElementType.Float16) return (float)(Half)number;

        // BFLOAT16 is the upper half of a float, rounded to the nearest even value.
        uint bits = BitConverter.SingleToUInt32Bits(number);
        return BitConverter.UInt32BitsToSingle((bits + 0x7FFF + ((bits >> 16) & 1)) & 0xFFFF0000);
    }

    private void Normalize(Span<byte> stored)
    {
        if (Metric != Metric.Cosine) return;
        if (Element == ElementType.Float64) Scale(MemoryMarshal.Cast<byte, double>(stored));
        else Scale(MemoryMarshal.Cast<byte, float>(stored));

        static void Scale<T>(Span<T> vector) where T : IRootFunctions<T> =>
            TensorPrimitives.Divide(vector, TensorPrimitives.Norm<T>(vector), vector);
    }
}
