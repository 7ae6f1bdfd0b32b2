using Gache.Store.Links;

namespace Gache.Node.Operate;

/// <summary>Finds the groups in the links of one owner, and tells which of them keep growing.</summary>
/// <param name="links">The links.</param>
internal sealed class GroupFinder(LinkSet links)
{
    /// <summary>A group is growing if different commands have brought so many of its slots.</summary>
    private const int GrowingSlots = 32;

    /// <summary>It is also growing with so many slots in undeclared links: that of a script, and two of names that it has made.</summary>
    private const int UndeclaredSlots = 3;

    /// <summary>So many separate groups without an example of their own are one growing group.</summary>
    private const int GrowingGroups = 32;

    /// <summary>A fixed link is repeated less often: once in each period, and while it waits for the log.</summary>
    private const int ManyRepeats = 8;

    /// <summary>Lists the groups of linked slots.</summary>
    /// <remarks>
    /// A command that renames one random key to another makes a new pair each time, and no group grows. Only the first pair has an
    /// example, because the others repeat its command and prefixes. So many groups without one show that new pairs keep appearing.
    /// </remarks>
    public IEnumerable<LinkedGroup> Groups()
    {
        ILookup<bool, LinkedGroup> byRepeat = SeparateGroups().ToLookup(static group => group is { IsRequired: true, Examples.Count: 0 });
        if (byRepeat[true].Count() < GrowingGroups) return byRepeat.SelectMany(static groups => groups);
        LinkExample[] all = [.. links.Examples.Where(static link => link.Kind == LinkKind.Required).Select(static link => link.Example!)];
        LinkExample[] repeated = [.. all.Where(one => links.RepeatsOf(one) >= ManyRepeats).OrderByDescending(links.RepeatsOf)];
        int[] slots = [.. byRepeat[true].SelectMany(static group => group.Slots).Order()];
        return byRepeat[false].Prepend(new LinkedGroup(slots, IsRequired: true, IsGrowing: true, repeated.Length > 0 ? repeated : all));
    }

    private IEnumerable<LinkedGroup> SeparateGroups()
    {
        HashSet<int> grown = SlotsOf(LinkKind.Growth), undeclared = SlotsOf(LinkKind.Undeclared);
        foreach (LinkKind kind in (LinkKind[])[LinkKind.Required, LinkKind.Atomic])
        {
            foreach (int[] slots in links.GroupsOf(kind))
            {
                bool isRequired = kind == LinkKind.Required;
                IEnumerable<SlotLink> examples = links.Examples.Where(link => link.Kind == kind && links.Has(kind, link.Other, slots[0]));
                bool isGrowing = slots.Count(grown.Contains) >= GrowingSlots || slots.Count(undeclared.Contains) >= UndeclaredSlots;
                yield return new LinkedGroup(slots, isRequired, isRequired && isGrowing, [.. examples.Select(one => one.Example!)]);
            }
        }
    }

    private HashSet<int> SlotsOf(LinkKind kind) => [.. links.GroupsOf(kind).SelectMany(static slots => slots)];
}

/// <summary>Slots that clients have used together.</summary>
/// <param name="Slots">The slots, in ascending order.</param>
/// <param name="IsRequired">True if their commands fail across shards; false if they only lose their atomicity.</param>
/// <param name="IsGrowing">True if the names of their keys keep changing, so that the next one may be in any slot.</param>
/// <param name="Examples">Some of their commands and keys.</param>
internal sealed record LinkedGroup(int[] Slots, bool IsRequired, bool IsGrowing, IReadOnlyList<LinkExample> Examples)
{
    /// <summary>The name of the application whose keys they are; null for the ordinary users.</summary>
    public string? Application { get; init; }
}
