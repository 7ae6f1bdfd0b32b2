using System.Runtime.InteropServices;
using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>Indexes a NUMERIC or GEO field by keys of 64 bits. A section has a count, and the distinct keys in their first order.</summary>
internal sealed class RangeIndex : FieldIndex
{
    public SortedPairs Pairs { get; } = new();

    public override long Bytes => Pairs.Bytes;

    public static ReadOnlySpan<ulong> KeysIn(ReadOnlySpan<int> section) =>
        section.IsEmpty ? [] : MemoryMarshal.Cast<int, ulong>(section[1..]);

    public override void Replace(int document, Span<int> old, FieldValues values, Scratch<int> draft)
    {
        int start = draft.Length;
        if (values.IsPresent) draft.Add(values.Count);
        HashSet<ulong>? seen = values.Count > 1 ? [] : null;
        for (int i = 0; i < values.Count; i++)
        {
            if (seen is null || seen.Add(MemoryMarshal.Read<ulong>(values[i]))) draft.Add(MemoryMarshal.Cast<byte, int>(values[i]));
        }

        Span<int> section = draft.Span[start..];
        if (section.SequenceEqual(old)) return;
        foreach (ulong key in KeysIn(old)) Pairs.Remove(new Pair(key, document));
        foreach (ulong key in KeysIn(section)) Pairs.Add(new Pair(key, document));
    }
}
