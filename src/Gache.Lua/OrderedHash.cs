using System.Numerics;
using System.Runtime.CompilerServices;

namespace Gache.Lua;

/// <summary>The hash part of a table. Entries stay in the order of their arrival, so no result depends on a hash.</summary>
/// <remarks>A removed key keeps its entry with the value <c>nil</c>, so that <c>next</c> can go on behind it.</remarks>
internal struct OrderedHash(int capacity)
{
    private const int EntryBytes = 48;

    private readonly Entry[] entries = capacity == 0 ? [] : new Entry[BitOperations.RoundUpToPowerOf2((uint)capacity)];

    public int Used { get; private set; }

    public readonly int Capacity => entries.Length;

    public readonly bool IsFull => Used == entries.Length;

    public readonly ref Entry this[int index] => ref entries[index];

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static long BytesFor(int capacity) =>
        capacity == 0 ? 0 : Cost.ArrayBytes + ((long)BitOperations.RoundUpToPowerOf2((uint)capacity) * EntryBytes);

    public readonly int Find(LuaValue key)
    {
        int hash = key.GetHashCode();
        int index = entries[hash & (entries.Length - 1)].First - 1;
        while (index >= 0 && (entries[index].Hash != hash || entries[index].Key != key)) index = entries[index].Next - 1;
        return index;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly int Find(LuaString key)
    {
        if (Used == 0) return -1;
        Entry[] all = entries;
        int hash = key.Hash, index = all[hash & (all.Length - 1)].First - 1;
        while (index >= 0 && (all[index].Hash != hash || !key.HasSameBytes(all[index].Key.Text))) index = all[index].Next - 1;
        return index;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Add(LuaValue key, LuaValue value, int hash)
    {
        ref int first = ref entries[hash & (entries.Length - 1)].First;
        ref Entry entry = ref entries[Used];
        (entry.Key, entry.Value, entry.Hash, entry.Next) = (key, value, hash, first);
        first = ++Used;
    }

    public readonly int CountLive()
    {
        int count = 0;
        foreach (ref Entry entry in entries.AsSpan(0, Used)) count += entry.Value.IsNil ? 0 : 1;
        return count;
    }

    /// <summary>Frees the entries of removed keys.</summary>
    public void Compact()
    {
        Span<Entry> before = entries.AsSpan(0, Used);
        foreach (ref Entry entry in entries.AsSpan()) entry.First = 0;
        Used = 0;
        foreach (ref Entry entry in before)
        {
            if (!entry.Value.IsNil) Add(entry.Key, entry.Value, entry.Hash);
        }
    }

    /// <summary>A pair, and also the head of the bucket with the same index. Links count from 1, and 0 ends a chain.</summary>
    public struct Entry
    {
        public LuaValue Key;
        public LuaValue Value;
        public int Hash;
        public int Next;
        public int First;
    }
}
