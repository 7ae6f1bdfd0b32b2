using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>Indexes a NUMERIC or GEO field by keys of 64 bits. A section has a count, and the distinct keys in their first order.</summary>
internal sealed class RangeIndex : FieldIndex
{
    public SortedPairs Pairs { get; } = new();

    public override long Bytes => Pairs.Bytes;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<ulong> KeysIn(ReadOnlySpan<int> section) =>
        section.IsEmpty ? [] : MemoryMarshal.Cast<int, ulong>(section[1..]);

    public override void Replace(int document, Span<int> old, FieldValues values, Scratch<int> draft)
    {
        int start = draft.Length;
        if (values.IsPresent) draft.Add(values.Count);
        HashSet<ulong>? seen = values.Count > 1 ? [] : null;
        for (int i = 0; i < values.Count; i++)
        {
            ulong key = MemoryMarshal.Read<ulong>(values[i]);
            if (seen is null || seen.Add(key)) Record.AddUInt64(key, draft);
        }

        ReadOnlySpan<ulong> oldKeys = KeysIn(old), keys = KeysIn(draft.From(start));
        if (keys.SequenceEqual(oldKeys)) return;
        foreach (ulong key in oldKeys) Pairs.Remove(new Pair(key, document));
        foreach (ulong key in keys) Pairs.Add(new Pair(key, document));
    }
}
