using Gache.Primitives;

namespace Gache.Store.Effects;

/// <summary>Has a value for each key of one command, in the order in which the keys were added.</summary>
/// <remarks>Most commands have a few keys. Comparing those is cheaper than hashing them, so only more keys get an index.</remarks>
internal sealed class KeyMap<T>
{
    private const int ComparedKeys = 8;
    private const int KeptKeys = 64;

    private readonly Dictionary<ReadOnlyMemory<byte>, int> index = new(ByteKeys.Instance);
    private (ReadOnlyMemory<byte> Key, T? Value)[] entries = new (ReadOnlyMemory<byte>, T?)[ComparedKeys];

    public int Count { get; private set; }

    /// <summary>The keys and their values. They are valid until a key is added.</summary>
    public Span<(ReadOnlyMemory<byte> Key, T? Value)> Entries => entries.AsSpan(0, Count);

    /// <summary>Returns the value of a key; the default if the key is missing.</summary>
    public T? Find(ReadOnlyMemory<byte> key) => IndexOf(key) is >= 0 and int at ? entries[at].Value : default;

    /// <summary>Returns the place of a key's value, which is valid until another key is added. A new key gets the default.</summary>
    public ref T? GetOrAdd(ReadOnlyMemory<byte> key)
    {
        if (IndexOf(key) is >= 0 and int at) return ref entries[at].Value;
        if (Count == entries.Length) Array.Resize(ref entries, 2 * Count);
        entries[Count++].Key = key;
        while (Count > ComparedKeys && index.Count < Count) index.Add(entries[index.Count].Key, index.Count);
        return ref entries[Count - 1].Value;
    }

    public void Clear()
    {
        if (Count > ComparedKeys) index.Clear();
        if (Count > KeptKeys)
        {
            index.TrimExcess();
            entries = new (ReadOnlyMemory<byte>, T?)[KeptKeys];
        }
        else
        {
            for (int i = 0; i < Count; i++) entries[i] = default;
        }

        Count = 0;
    }

    private int IndexOf(ReadOnlyMemory<byte> key)
    {
        if (Count > ComparedKeys) return index.TryGetValue(key, out int at) ? at : -1;
        for (int i = 0; i < Count; i++)
            if (entries[i].Key.Equals(key) || entries[i].Key.Span.SequenceEqual(key.Span)) return i;

        return -1;
    }
}
