using Gache.Commands.Scratch;
using Gache.Store.Items;

namespace Gache.Commands.Types.Sets;

/// <summary>Writes members as the elements of a reply.</summary>
/// <remarks>
/// Redis lists a small set of integers in ascending order, and programs rely on that. So a few members are sorted: integers by their
/// values, then all others by their bytes.
/// </remarks>
internal static class SetReplies
{
    private const int WorkOfMember = 128;

    /// <summary>Writes all members of a set.</summary>
    public static void WriteAll(CommandContext context, Collection set)
    {
        var few = new CopiedValues(context.Stored);
        foreach (Item item in set.Read())
        {
            if (set.Count <= ItemScan.OnePageElements) few.Add(SetItems.MemberOf(item));
            else context.Reply.Bulk(SetItems.MemberOf(item));
        }

        Write(context, few);
    }

    /// <summary>Writes copied members.</summary>
    public static void Write(CommandContext context, CopiedValues members)
    {
        Weighed[]? order = members.Count is > 1 and <= ItemScan.OnePageElements ? Sort(context, members) : null;
        for (int i = 0; i < members.Count && !context.Keys.IsRefused; i++)
        {
            context.Keys.Spend(WorkOfMember);
            context.Reply.Bulk(members[order?[i].Index ?? i]);
        }
    }

    private static Weighed[] Sort(CommandContext context, CopiedValues members)
    {
        return MergeSort.Sort(context.Stored, members.Count, index => WeightOf(members[index]), BreakTie);

        long? NumberAt(int index) => Numbers.TryParse(members[index], out long number) ? number : null;
        int BreakTie(int a, int b) => NumberAt(a)?.CompareTo(NumberAt(b).GetValueOrDefault()) ?? members.Compare(a, b);
    }

    /// <summary>Returns 63 bits of an integer, or of the first bytes of another member. The top bit puts the integers first.</summary>
    private static ulong WeightOf(ReadOnlySpan<byte> member)
    {
        if (Numbers.TryParse(member, out long number)) return (ulong)(number ^ long.MinValue) >> 1;
        return (1UL << 63) | (MergeSort.WeightOf(member) >> 1);
    }
}
