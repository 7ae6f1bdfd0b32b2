using System.Numerics;
using System.Runtime.CompilerServices;

namespace Gache.Lua;

/// <summary>A table. Its public members ignore metatables and charge no budget. A frozen table may be read by many threads.</summary>
/// <remarks>The array part grows when that of C Lua does, so that <c>#</c> finds the same border in a table with holes.</remarks>
public sealed class LuaTable
{
    private const int CachedSlots = 8192;

    private LuaValue[] array;
    private OrderedHash hash;

    /// <summary>Makes an empty table with space for the keys from 1 to <paramref name="items"/>, and for other keys.</summary>
    public LuaTable(int items = 0, int fields = 0)
    {
        array = items == 0 ? [] : new LuaValue[items];
        hash = new OrderedHash(fields);
    }

    /// <summary>Gets whether the table is read-only.</summary>
    public bool IsFrozen { get; private set; }

    /// <summary>Gets what <c>#</c> returns.</summary>
    public int Length => Border(null);

    internal LuaTable? Metatable { get; set; }

    /// <summary>Gets or sets the value of a key. Setting <c>nil</c> removes the key.</summary>
    /// <exception cref="InvalidOperationException">The table is frozen, or the key to set is <c>nil</c> or NaN.</exception>
    public LuaValue this[LuaValue key]
    {
        get => Get(key, null);
        set
        {
            if (IsFrozen || !IsKey(key)) throw new InvalidOperationException("The table is frozen, or the key is nil or NaN.");
            Set(key, value, null);
        }
    }

    /// <summary>Sets the key behind <see cref="Length"/>.</summary>
    public void Append(LuaValue value) => this[Length + 1] = value;

    /// <summary>Sets a field to a function of the host.</summary>
    public void Define(string name, LuaHostFunction body) => this[new LuaString(name)] = new LuaFunction(body);

    /// <summary>Makes this table read-only, with all tables that it refers to.</summary>
    public void Freeze()
    {
        if (IsFrozen) return;
        IsFrozen = true;
        Metatable?.Freeze();
        for (int position = 0; Next(ref position, out LuaValue key, out LuaValue value);)
        {
            key.Table?.Freeze();
            value.Table?.Freeze();
        }
    }

    /// <summary>Finds the next pair: first those of the array part, then the others in the order in which they were added.</summary>
    /// <param name="position">0 for the first pair. It grows by the number of slots that the call has read.</param>
    /// <param name="key">The pair's key.</param>
    /// <param name="value">The pair's value.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Next(ref int position, out LuaValue key, out LuaValue value)
    {
        while (position < array.Length)
        {
            value = array[position++];
            key = position;
            if (!value.IsNil) return true;
        }

        while (position - array.Length < hash.Used)
        {
            ref OrderedHash.Entry entry = ref hash[position++ - array.Length];
            (key, value) = (entry.Key, entry.Value);
            if (!value.IsNil) return true;
        }

        key = value = default;
        return false;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static bool IsKey(LuaValue key) => !key.IsNil && !(key.IsNumber && double.IsNaN(key.Number));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static long BytesFor(int items, int fields) =>
        (items == 0 ? 0 : Cost.ArrayBytes + ((long)items * Cost.ValueBytes)) + OrderedHash.BytesFor(fields);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal bool Next(ref int position, out LuaValue key, out LuaValue value, LuaBudget budget)
    {
        int before = position;
        bool isFound = Next(ref position, out key, out value);
        budget.Charge((long)(position - before) * Cost.CopiedValue);
        return isFound;
    }

    /// <summary>Returns the position for <see cref="Next(ref int, out LuaValue, out LuaValue)"/> behind a key, or -1.</summary>
    internal int PositionBehind(LuaValue key, LuaBudget budget)
    {
        if (key.IsNil) return 0;
        if (ArrayIndex(key, budget) is >= 0 and int index) return index + 1;
        return Find(key, budget) is >= 0 and int entry ? array.Length + entry + 1 : -1;
    }

    internal LuaValue Get(LuaValue key, LuaBudget? budget)
    {
        if (key.Text is { } name) return Find(name, budget) is >= 0 and int field ? hash[field].Value : default;
        if (ArrayIndex(key, budget) is >= 0 and int index) return array[index];
        return Find(key, budget) is >= 0 and int entry ? hash[entry].Value : default;
    }

    /// <summary>Sets a key. The caller has checked the key, and that the table is not frozen.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal void Set(LuaValue key, LuaValue value, LuaBudget? budget)
    {
        if (key.Text is { } name) SetField(name, value, budget);
        else SetOther(key, value, budget);
    }

    private void SetOther(LuaValue key, LuaValue value, LuaBudget? budget)
    {
        if (ArrayIndex(key, budget) is >= 0 and int index) array[index] = value;
        else if (Find(key, budget) is >= 0 and int entry) hash[entry].Value = value;
        else if (!value.IsNil)
        {
            if (hash.IsFull) Rebuild(key, budget);
            budget?.Charge(Cost.Lookup);
            Add(key, value);
        }
    }

    /// <summary>Does what <see cref="Set"/> does, for a key that is a string.</summary>
    internal void SetField(LuaString name, LuaValue value, LuaBudget? budget)
    {
        if (Find(name, budget) is >= 0 and int entry) hash[entry].Value = value;
        else if (!value.IsNil)
        {
            if (hash.IsFull) Rebuild(name, budget);
            budget?.Charge(Cost.Lookup);
            hash.Add(name, value, name.Hash);
        }
    }

    /// <summary>Shrinks the hash part to the size that it would have if it had grown key by key.</summary>
    internal void TrimFields(LuaBudget budget)
    {
        if (hash.Used <= hash.Capacity / 2) Resize(array.Length, hash.Used, budget);
    }

    /// <summary>Stores the items of a constructor behind the first <paramref name="start"/> ones.</summary>
    internal void SetItems(int start, ReadOnlySpan<LuaValue> items, LuaBudget budget)
    {
        if (start + items.Length > array.Length) Resize(start + items.Length, hash.Capacity, budget);
        budget.Charge((long)items.Length * Cost.CopiedValue);
        foreach (LuaValue item in items) array[start++] = item;
    }

    /// <summary>Copies items to other keys at once, if all are in the array part.</summary>
    internal bool TryMove(int from, int to, long count, LuaBudget budget)
    {
        if (IsFrozen || Math.Min(from, to) < 1 || Math.Max(from, to) - 1 + count > array.Length) return false;
        budget.Charge(Cost.Lookup + (count * Cost.MovedValue));
        Array.Copy(array, from - 1, array, to - 1, count);
        return true;
    }

    internal int Border(LuaBudget? budget)
    {
        long present = 0, absent = array.Length;
        if (array.Length == 0 || !array[^1].IsNil)
        {
            if (hash.Used == 0) return array.Length;
            for (present = absent++; !Get(absent, budget).IsNil; absent *= 2)
            {
                present = absent;
                if (absent > int.MaxValue / 2) return FirstBorder(budget);
            }
        }

        budget?.Charge(BitOperations.Log2((ulong)(absent - present)) * Cost.CopiedValue);
        while (absent - present > 1)
        {
            long middle = (present + absent) / 2;
            if ((middle <= array.Length ? array[middle - 1] : Get(middle, budget)).IsNil) absent = middle;
            else present = middle;
        }

        return (int)present;
    }

    /// <summary>Returns n if the key is an integer above 2^(n-1) and at most 2^n, and 31 if no array can hold it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SizeClass(LuaValue key)
    {
        int index = double.ConvertToIntegerNative<int>(key.Number);
        return index == key.Number && index is > 0 and <= 1 << 26 ? 32 - BitOperations.LeadingZeroCount((uint)index - 1) : 31;
    }

    private int FirstBorder(LuaBudget? budget)
    {
        int length = 0;
        while (!Get(length + 1, budget).IsNil) length++;
        return length;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int ArrayIndex(LuaValue key, LuaBudget? budget)
    {
        int index = double.ConvertToIntegerNative<int>(key.Number);
        if (index != key.Number || (uint)(index - 1) >= (uint)array.Length) return -1;
        if (array.Length > 4 * CachedSlots) budget?.Charge(array.Length > 16 * CachedSlots ? Cost.CacheMiss : Cost.CacheMiss / 3);
        return index - 1;
    }

    private int Find(LuaValue key, LuaBudget? budget)
    {
        if (key.Text is { } name) return Find(name, budget);
        budget?.Charge(WorkToFind(Cost.Lookup));
        return hash.Used == 0 ? -1 : hash.Find(key);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int Find(LuaString name, LuaBudget? budget)
    {
        budget?.Charge(WorkToFind((long)name.Length * Cost.HashedByte));
        return hash.Find(name);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private long WorkToFind(long keyWork) =>
        Cost.Lookup + keyWork + (hash.Used <= CachedSlots ? 0 : hash.Used <= 8 * CachedSlots ? Cost.CacheMiss : 2 * Cost.CacheMiss);

    private void Add(LuaValue key, LuaValue value)
    {
        if (ArrayIndex(key, null) is >= 0 and int index) array[index] = value;
        else hash.Add(key, value, key.GetHashCode());
    }

    /// <summary>Makes space for a key. The array part gets the largest size that is a power of two and more than half full.</summary>
    private void Rebuild(LuaValue newKey, LuaBudget? budget)
    {
        budget?.Charge(Cost.Object + ((long)hash.Used * Cost.RehashedEntry));
        int live = hash.CountLive(), removed = hash.Used - live;
        if (removed > 0 && removed >= hash.Used / 4 && newKey.Number != array.Length + 1)
        {
            hash.Compact();
            return;
        }

        budget?.Charge((long)array.Length * Cost.CopiedValue);
        Span<int> counts = stackalloc int[32];
        counts[SizeClass(newKey)]++;
        int total = 1, items = 0, inArray = 0;
        for (int position = 0; Next(ref position, out LuaValue key, out _); total++) counts[SizeClass(key)]++;
        for (int power = 0, below = 0; (1 << power) / 2 < total - counts[^1]; power++)
        {
            below += counts[power];
            if (below > (1 << power) / 2) (items, inArray) = (1 << power, below);
        }

        // A table that loses keys gets spare entries. Otherwise each new key could rebuild it.
        int fields = total - inArray;
        Resize(items, removed > 0 ? fields + (fields / 2) : fields, budget);
    }

    private void Resize(int items, int fields, LuaBudget? budget)
    {
        budget?.Allocate(BytesFor(items == array.Length ? 0 : items, fields));
        (LuaValue[] oldArray, OrderedHash oldHash) = (array, hash);
        if (items != array.Length) Array.Resize(ref array, items);
        hash = new OrderedHash(fields);
        for (int index = items; index < oldArray.Length; index++)
        {
            if (oldArray[index].IsNil) continue;
            budget?.Charge(Cost.RehashedEntry);
            Add(index + 1, oldArray[index]);
        }

        for (int index = 0; index < oldHash.Used; index++)
        {
            ref OrderedHash.Entry entry = ref oldHash[index];
            if (entry.Value.IsNil) continue;
            if (ArrayIndex(entry.Key, null) is >= 0 and int item) array[item] = entry.Value;
            else hash.Add(entry.Key, entry.Value, entry.Hash);
        }
    }
}
