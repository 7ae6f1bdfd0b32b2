using System.Runtime.CompilerServices;
using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>
/// The values of one field in the document that was read last: texts, keys of numbers or places, or stored vectors.
/// </summary>
/// <param name="bytes">The values of all fields, one after the other.</param>
/// <param name="places">The place of each value in those bytes.</param>
internal sealed class FieldValues(Scratch<byte> bytes, Scratch<(int Start, int Length)> places)
{
    /// <summary>The values of any field in a missing document.</summary>
    public static readonly FieldValues None = new(new(), new());

    private int first;

    /// <summary>Gets or sets whether the document has the field. A JSON null is present without a value.</summary>
    public bool IsPresent { get; set; }

    public int Count { get; private set; }

    public int Bytes { get; private set; }

    /// <summary>Gets a hash of all texts or tags.</summary>
    public ulong Hash { get; private set; }

    public ReadOnlySpan<byte> this[int number]
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get
        {
            (int start, int length) = places[first + number];
            return bytes.Slice(start, length);
        }
    }

    /// <summary>Begins with the field of the next document.</summary>
    public void Reset() => (first, Count, Bytes, Hash) = (places.Length, 0, 0, 0);

    /// <summary>Appends a value that the caller must write.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> Append(int length)
    {
        places.Add((bytes.Length, length));
        Count++;
        Bytes += length;
        return bytes.Extend(length);
    }

    public void AppendText(ReadOnlySpan<byte> text)
    {
        text.CopyTo(Append(text.Length));
        Hash = BytesComparer.Combine(Hash, BytesComparer.Hash(text));
    }
}
