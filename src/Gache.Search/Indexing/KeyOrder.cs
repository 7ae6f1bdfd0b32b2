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
    /// <remarks>The first key that can follow is the same one with a further byte of 0.</remarks>
    public (int Leaf, int At) PositionAfter(byte[]? key) => key is null ? default : Pairs.PositionOf(PlaceOf([.. key, 0]));

    private ulong StartOf(ReadOnlySpan<byte> key) => Vocabulary.StartOf(key[commonBytes..], padding: 0);

    private Place PlaceOf(ReadOnlySpan<byte> key) => new(records, key, StartOf(key));

    private readonly ref struct Place(NameTable records, ReadOnlySpan<byte> key, ulong start) : IPlace
    {
        private readonly ReadOnlySpan<byte> key = key;

        public bool Follows(Pair pair) => start != pair.Key ? start > pair.Key : key.SequenceCompareTo(records.NameOf(pair.Id)) > 0;
    }
}
