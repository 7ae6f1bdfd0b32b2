using Gache.Store.Items;

namespace Gache.Commands.Types.Sets;

/// <summary>Reads and changes the members of a set.</summary>
/// <remarks>A member is one item. Key: <see cref="ItemName.WriteScattered"/>. Value: <see cref="ItemName.RestOf"/>.</remarks>
internal static class SetItems
{
    /// <summary>Returns the member that an item stands for. Only a long one is copied.</summary>
    public static ReadOnlySpan<byte> MemberOf(Item item) => ItemName.Join(item.Key[ItemName.ScatterBytes..], item.Value);

    /// <summary>Returns true if a set has a member.</summary>
    public static bool Contains(Collection set, ReadOnlySpan<byte> member) =>
        set.TryGet(KeyOf(member, stackalloc byte[ItemName.MaxScatteredBytes]), out _);

    /// <summary>Adds a member. Returns true if it is new; if not, nothing has changed.</summary>
    public static bool Add(Collection set, ReadOnlySpan<byte> member)
    {
        Span<byte> key = KeyOf(member, stackalloc byte[ItemName.MaxScatteredBytes]);
        if (set.TryGet(key, out _) || !set.Put(key, ItemName.RestOf(member))) return false;
        set.Count++;
        return true;
    }

    /// <summary>Removes a member. Returns true if the set had it.</summary>
    public static bool Remove(Collection set, ReadOnlySpan<byte> member)
    {
        if (!set.Remove(KeyOf(member, stackalloc byte[ItemName.MaxScatteredBytes]))) return false;
        set.Count--;
        return true;
    }

    private static Span<byte> KeyOf(ReadOnlySpan<byte> member, Span<byte> buffer) => buffer[..ItemName.WriteScattered(member, buffer)];
}
