using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>
/// Holds the documents in the order of their keys. A pair has the first eight bytes that follow the common prefix of all keys,
/// so most comparisons read no record.
/// </summary>
internal sealed class KeyOrder(NameTable records, IReadOnlyList<byte[]> prefixes)
{
    private readonly int commonBytes = prefixes.Min(prefix => prefix.AsSpan().CommonPrefixLength(prefixes[0]));

    public SortedPairs Pairs { get; } = new();

    public void Add(int id, ReadOnlySpan<byte> key) => Pairs.Add(new Pair(StartOf(key), id), PlaceOf(key));

    public void Remove(int id, ReadOnlySpan<byte> key) => Pairs.Remove(new Pair(StartOf(key), id), PlaceOf(key));

    /// <summary>Returns the position in <see cref="Pairs"/> of the documents that follow a key, or of the first ones.</summary>
    public (int Leaf, int At) PositionAfter(byte[]? key) => key is null ? default : Pairs.PositionAfter(PlaceOf(key));

    private ulong StartOf(ReadOnlySpan<byte> key) => Vocabulary.StartOf(key[commonBytes..], padding: 0);

    private Place PlaceOf(ReadOnlySpan<byte> key) => new(records, key, StartOf(key));

    private readonly ref struct Place(NameTable records, ReadOnlySpan<byte> key, ulong start) : IComparable<Pair>
    {
        private readonly ReadOnlySpan<byte> key = key;

        public int CompareTo(Pair other) =>
            start != other.Key ? start.CompareTo(other.Key) : key.SequenceCompareTo(records.NameOf(other.Id));
    }
}
