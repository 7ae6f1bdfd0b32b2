using System.Runtime.CompilerServices;
using Gache.Commands.Scratch;
using Gache.Primitives;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Sets;

/// <summary>Reads and changes the members of a set.</summary>
/// <remarks>
/// A member is one item. Key: <see cref="ItemName.WriteScattered"/>. Value: <see cref="ItemName.RestOf"/>.
/// A compact set has its members in the order in which they were added.
/// </remarks>
internal static class SetItems
{
    /// <summary>Returns the member that an item stands for. Only a long one is copied.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> MemberOf(Item item) =>
        item.IsCompact ? item.Key : ItemName.Join(item.Key[ItemName.ScatterBytes..], item.Value);

    /// <summary>Returns true if a set has a member.</summary>
    [SkipLocalsInit]
    public static bool Contains(Collection set, ReadOnlySpan<byte> member) => set.Compact is not null
        ? set.FindCompact(member) >= 0
        : set.TryGet(KeyOf(member, stackalloc byte[ItemName.MaxScatteredBytes]), out _);

    /// <summary>Returns true if a set has the member that an item of another set stands for. It hashes no long member again.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool Contains(Collection set, Item item) => item.IsCompact ? Contains(set, item.Key)
        : set.Compact is null ? set.TryGet(item.Key, out _)
        : Contains(set, WrittenOf(item));

    /// <summary>Announces that the members of a set or sorted set are searched in others. All large ones have the same order.</summary>
    public static void ExpectMembersOf(Collection read, ReadOnlySpan<Collection> searched)
    {
        if (read.Compact is not null) return;
        foreach (Collection one in searched) one.ExpectAscending(read.Items);
    }

    /// <summary>Returns bytes that tell the member of an item from all others, in either form. They are short.</summary>
    public static ReadOnlySpan<byte> WrittenOf(Item item) => item.IsCompact ? item.Key : item.Key[ItemName.ScatterBytes..];

    /// <summary>Adds a member. Returns true if it is new; if not, nothing has changed.</summary>
    /// <param name="set">The set.</param>
    /// <param name="member">The member.</param>
    /// <param name="isMissing">True if the set surely lacks the member. That saves a search.</param>
    public static bool Add(Collection set, ReadOnlySpan<byte> member, bool isMissing = false)
    {
        if (set.PreferCompact() is { } compact)
        {
            if (!isMissing && set.FindCompact(member) >= 0) return false;
            if (compact.HasSpaceFor(member, default)) return CountAdded(set, set.PutCompact(compact.Count, replaces: false, member));

            set.Expand();
            for (int i = 0; i < compact.Count; i++) AddItem(set, compact.NameAt(i));
        }

        if (!AddItem(set, member)) return false;
        if (set.TryBeginAgainCompact() is not { } old) return true;
        foreach (Item item in old.Read()) Add(set, MemberOf(item).ToArray());
        return true;
    }

    /// <summary>Returns members in the order of their items. Each weight is the checksum with which the key begins.</summary>
    public static Weighed[] Sort(Keyspace keys, CopiedValues members) =>
        MergeSort.Sort(keys, members.Count, i => Crc32C.Compute(members[i]));

    /// <summary>Adds members in the order of <see cref="Sort"/>, so that a large new set is filled leaf by leaf.</summary>
    /// <remarks>The members must differ, unless they are too many for a compact set.</remarks>
    [SkipLocalsInit]
    public static void AddAll(Keyspace keys, Collection set, CopiedValues members, Weighed[] order)
    {
        bool isNew = !set.Exists;
        if (!isNew || set.PreferCompact(members.Count) is not null)
        {
            for (int i = 0; i < order.Length && !keys.IsRefused; i++) Add(set, members[order[i].Index], isMissing: isNew);
            return;
        }

        var items = new ItemWriter(set);
        Span<byte> buffer = stackalloc byte[ItemName.MaxScatteredBytes];
        for (int i = 0; i < order.Length && !keys.IsRefused; i++)
        {
            ReadOnlySpan<byte> member = members[order[i].Index];
            items.Put(KeyOf(member, buffer), ItemName.RestOf(member));
        }

        items.Flush();
        set.Count = set.Items;
    }

    /// <summary>Removes a member. Returns true if the set had it.</summary>
    [SkipLocalsInit]
    public static bool Remove(Collection set, ReadOnlySpan<byte> member)
    {
        bool isRemoved = set.Compact is not null
            ? set.RemoveCompact(member)
            : set.Remove(KeyOf(member, stackalloc byte[ItemName.MaxScatteredBytes]));
        if (isRemoved) set.Count--;
        return isRemoved;
    }

    [SkipLocalsInit]
    private static bool AddItem(Collection set, ReadOnlySpan<byte> member)
    {
        Span<byte> key = KeyOf(member, stackalloc byte[ItemName.MaxScatteredBytes]);
        return CountAdded(set, !set.TryGet(key, out _) && set.Put(key, ItemName.RestOf(member)));
    }

    private static bool CountAdded(Collection set, bool isAdded)
    {
        if (isAdded) set.Count++;
        return isAdded;
    }

    private static Span<byte> KeyOf(ReadOnlySpan<byte> member, Span<byte> buffer) => buffer[..ItemName.WriteScattered(member, buffer)];
}
