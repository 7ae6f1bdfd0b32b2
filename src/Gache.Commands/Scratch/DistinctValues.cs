using Gache.Primitives;
using Gache.Store.Effects;

namespace Gache.Commands.Scratch;

/// <summary>Holds each byte string once, and finds its index.</summary>
internal sealed class DistinctValues
{
    private const int WorkOfLookUp = 256;

    /// <summary>The hash table takes about this many bytes for each present value when it grows.</summary>
    private const int GrowthBytes = 36;

    private const int SmallCount = 16 * 1024;

    private readonly Keyspace keys;
    private readonly HashSet<int>.AlternateLookup<ReadOnlySpan<byte>> indexes;

    /// <summary>Creates an empty set that counts its work.</summary>
    public DistinctValues(Keyspace keys)
    {
        (this.keys, Values) = (keys, new CopiedValues(keys));
        indexes = new HashSet<int>(new ByContent(Values)).GetAlternateLookup<ReadOnlySpan<byte>>();
    }

    /// <summary>The values, in the order of their arrival.</summary>
    public CopiedValues Values { get; }

    /// <summary>Appends a value. Returns false if it is known, or if there is no memory for it.</summary>
    public bool Add(ReadOnlySpan<byte> value)
    {
        keys.Spend(WorkOfLookUp + value.Length);
        bool growsMuch = Values.Count > SmallCount && Values.Count == indexes.Set.Capacity && !indexes.Contains(value);
        return (!growsMuch || keys.MayAllocate((long)Values.Count * GrowthBytes)) && indexes.Add(value);
    }

    /// <summary>Finds the index of a value. The caller counts the work.</summary>
    public bool TryFind(ReadOnlySpan<byte> value, out int index) => indexes.TryGetValue(value, out index);

    private sealed class ByContent(CopiedValues values) : IEqualityComparer<int>, IAlternateEqualityComparer<ReadOnlySpan<byte>, int>
    {
        public int Create(ReadOnlySpan<byte> alternate) => values.Add(alternate);

        public bool Equals(ReadOnlySpan<byte> alternate, int other) => alternate.SequenceEqual(values[other]);

        public bool Equals(int x, int y) => Equals(values[x], y);

        public int GetHashCode(ReadOnlySpan<byte> alternate) => ByteKeys.Instance.GetHashCode(alternate);

        public int GetHashCode(int obj) => GetHashCode(values[obj]);
    }
}
