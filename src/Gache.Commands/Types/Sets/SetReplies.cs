using System.Runtime.InteropServices;
using Gache.Store.Items;

namespace Gache.Commands.Types.Sets;

/// <summary>A member of a set, without a copy of its bytes. It is valid until that set changes.</summary>
/// <param name="set">The set.</param>
/// <param name="rank">The rank of the member's item.</param>
internal readonly struct SetMember(Collection set, long rank)
{
    /// <summary>The member's item.</summary>
    public Item Item => set.At(rank);
}

/// <summary>Writes members as the elements of a reply.</summary>
/// <remarks>
/// Redis lists a small set of integers in ascending order, and programs rely on that. So a few members are sorted: integers by their
/// values, then all others by their bytes.
/// </remarks>
internal static class SetReplies
{
    private const int WorkOfSorting = 1_024;

    /// <summary>Writes all members of a set.</summary>
    public static void WriteAll(CommandContext context, Collection set)
    {
        List<SetMember> few = [];
        foreach (Item item in set.Read())
        {
            if (set.Count <= ItemScan.OnePageElements) few.Add(new SetMember(set, item.Rank));
            else context.Reply.Bulk(SetItems.MemberOf(item));
        }

        Write(context, few);
    }

    /// <summary>Writes members of any sets. It may change the order of the list.</summary>
    public static void Write(CommandContext context, List<SetMember> members)
    {
        if (members.Count is > 1 and <= ItemScan.OnePageElements)
        {
            context.Keys.Spend(members.Count * WorkOfSorting);
            SortKey[] keys = [.. members.Select(static member => SortKey.Of(member.Item.Key[ItemName.ScatterBytes..]))];
            keys.AsSpan().Sort(CollectionsMarshal.AsSpan(members), SortKey.Compare);
        }

        for (int i = 0; i < members.Count && !context.Keys.IsRefused; i++) context.Reply.Bulk(SetItems.MemberOf(members[i].Item));
    }

    /// <summary>An integer, or the bytes of another member as its item's key has them.</summary>
    private readonly record struct SortKey(long Number, byte[]? Bytes)
    {
        public static SortKey Of(ReadOnlySpan<byte> name) =>
            Numbers.TryParse(name, out long number) ? new(number, null) : new(0, [.. name]);

        public static int Compare(SortKey a, SortKey b) => (a.Bytes, b.Bytes) switch
        {
            (null, null) => a.Number.CompareTo(b.Number),
            (null, _) => -1,
            (_, null) => 1,
            _ => a.Bytes.AsSpan().SequenceCompareTo(b.Bytes),
        };
    }
}
