namespace Gache.Bench.Keys;

/// <summary>The keys for which this benchmark has an acknowledged write. A read of such a key must return its value. Needs one bit per key.</summary>
internal sealed class AcknowledgedKeys(int count)
{
    private const int BitsPerWord = 64;

    private readonly ulong[] words = new ulong[(count + BitsPerWord - 1) / BitsPerWord];

    /// <summary>The number of keys.</summary>
    public int Count => count;

    /// <summary>True if all keys are set.</summary>
    public bool HasAll => Enumerable.Range(0, count).All(Has);

    /// <summary>Returns true if a write of this key was acknowledged.</summary>
    public bool Has(int key) => (Volatile.Read(ref words[key / BitsPerWord]) & Bit(key)) != 0;

    /// <summary>Notes that a write of this key was acknowledged.</summary>
    public void Add(int key)
    {
        if (!Has(key)) Interlocked.Or(ref words[key / BitsPerWord], Bit(key));
    }

    private static ulong Bit(int key) => 1UL << (key % BitsPerWord);
}
