using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>
/// Holds the documents in the order of their keys. A pair has the first eight bytes that follow the common prefix of all keys,
/// so most comparisons read no record.
/// </summary>
internal sealed class KeyOrder(NameTable records, IReadOnlyList<byte[]> prefixes)
{
    private readonly SortedPairs pairs = new();
    private readonly int commonBytes = prefixes.Min(prefix => prefix.AsSpan().CommonPrefixLength(prefixes[0]));

    public long Bytes => pairs.Bytes;

    public void Add(int id, ReadOnlySpan<byte> key) => pairs.Add(new Pair(StartOf(key), id), PlaceOf(key));

    public void Remove(int id, ReadOnlySpan<byte> key) => pairs.Remove(new Pair(StartOf(key), id), PlaceOf(key));

    /// <summary>Returns some of the documents that directly follow a key, or the first ones; none only at the end.</summary>
    public ReadOnlySpan<Pair> After(byte[]? key) => key is null ? pairs.First() : pairs.After(PlaceOf(key));

    private ulong StartOf(ReadOnlySpan<byte> key) => Vocabulary.StartOf(key[commonBytes..], padding: 0);

    private Place PlaceOf(ReadOnlySpan<byte> key) => new(records, key, StartOf(key));

    private readonly ref struct Place(NameTable records, ReadOnlySpan<byte> key, ulong start) : IComparable<Pair>
    {
        private readonly ReadOnlySpan<byte> key = key;

        public int CompareTo(Pair other) =>
            start != other.Key ? start.CompareTo(other.Key) : key.SequenceCompareTo(records.NameOf(other.Id));
    }
}
