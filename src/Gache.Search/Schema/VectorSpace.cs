using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;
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

    private T Measure<T>(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) where T : struct, INumber<T>
    {
        ReadOnlySpan<T> a = MemoryMarshal.Cast<byte, T>(left);
        ReadOnlySpan<T> b = MemoryMarshal.Cast<byte, T>(right);
        if (Metric != Metric.L2) return T.One - TensorPrimitives.Dot(a, b);

        // L2 is the squared distance. TensorPrimitives has only its root, whose square could miss the exact edge of a range.
        ReadOnlySpan<Vector<T>> wideA = MemoryMarshal.Cast<T, Vector<T>>(a);
        ReadOnlySpan<Vector<T>> wideB = MemoryMarshal.Cast<T, Vector<T>>(b);
        Vector<T> sums = Vector<T>.Zero;
        int at = 0;
        for (; at + 1 < wideA.Length; at += 2)
        {
            Vector<T> first = wideA[at] - wideB[at];
            Vector<T> second = wideA[at + 1] - wideB[at + 1];
            sums += (first * first) + (second * second);
        }

        T sum = Vector.Sum(sums);
        for (int i = at * Vector<T>.Count; i < a.Length; i++) sum += (a[i] - b[i]) * (a[i] - b[i]);
        return sum;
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
