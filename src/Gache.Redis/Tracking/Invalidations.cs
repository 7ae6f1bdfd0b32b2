using System.Runtime.InteropServices;
using Gache.Primitives;

namespace Gache.Redis.Tracking;

/// <summary>The stored keys that a client has yet to drop. If they find no memory, it must drop all keys instead (P10).</summary>
/// <param name="budget">Limits the memory of all such sets.</param>
internal sealed class Invalidations(ByteBudget budget)
{
    /// <summary>The group of a key that gets a message of its own. Other groups are the numbers of a client's prefixes.</summary>
    public const ushort Alone = ushort.MaxValue;

    private const int MaxBytes = 1 << 20;
    private const int BytesOfKey = 96;

    private Dictionary<byte[], (ushort Group, int Count)> keys = new(ByteKeys.Instance);
    private int bytes;

    /// <summary>True if the client must drop its whole cache.</summary>
    public bool IsAll { get; private set; }

    /// <summary>True if there is nothing to drop.</summary>
    public bool IsEmpty => !IsAll && keys.Count == 0;

    /// <summary>True while the keys take only a small part of the memory that they may.</summary>
    public bool IsSmall => bytes < MaxBytes / 8;

    /// <summary>The keys with their groups.</summary>
    public IEnumerable<(byte[] Key, ushort Group)> Keys => keys.Select(static one => (one.Key, one.Value.Group));

    /// <summary>Adds one change of a key. Do not change the array afterwards.</summary>
    public void Add(byte[] key, ushort group = Alone)
    {
        if (IsAll && keys.Count == 0) return;
        ref (ushort Group, int Count) known = ref CollectionsMarshal.GetValueRefOrAddDefault(keys, key, out bool isKnown);
        known = (group, known.Count + 1);
        if (isKnown) return;
        if (bytes < MaxBytes && budget.TryTake(BytesOfKey + key.Length)) bytes += BytesOfKey + key.Length;
        else AddAll();
    }

    /// <summary>Adds the content of another set.</summary>
    public void Add(Invalidations others)
    {
        if (others.IsAll) AddAll();
        foreach ((byte[] key, ushort group) in others.Keys) Add(key, group);
    }

    /// <summary>Replaces the keys by "all".</summary>
    public void AddAll()
    {
        Clear();
        IsAll = true;
    }

    /// <summary>Adds "all", but keeps the keys. If there are any, later keys are kept as well.</summary>
    public void AddAllAfterKeys() => IsAll = true;

    /// <summary>Takes one change of a key back. Returns false if there is none.</summary>
    public bool TryCancel(ReadOnlySpan<byte> key)
    {
        if (keys.Count == 0 || !keys.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out byte[]? kept, out var known))
            return false;

        if (known.Count > 1) keys[kept] = (known.Group, known.Count - 1);
        else Remove(kept);
        return true;
    }

    /// <summary>Takes all changes of a key back.</summary>
    public void Cancel(ReadOnlySpan<byte> key)
    {
        if (keys.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out byte[]? kept, out _)) Remove(kept);
    }

    /// <summary>Removes one of the <see cref="Keys"/>, also while they are listed.</summary>
    public void Remove(byte[] key)
    {
        keys.Remove(key);
        bytes -= BytesOfKey + key.Length;
        budget.Return(BytesOfKey + key.Length);
    }

    /// <summary>Moves the content into a new set, which keeps the memory until <see cref="Clear"/>. Returns null if it is empty.</summary>
    public Invalidations? Take()
    {
        if (IsEmpty) return null;
        var taken = new Invalidations(budget) { bytes = bytes, IsAll = IsAll };
        (taken.keys, keys, bytes, IsAll) = (keys, taken.keys, 0, false);
        return taken;
    }

    /// <summary>Empties the set, and frees its memory.</summary>
    public void Clear()
    {
        budget.Return(bytes);
        (keys, bytes, IsAll) = (new(ByteKeys.Instance), 0, false);
    }
}
