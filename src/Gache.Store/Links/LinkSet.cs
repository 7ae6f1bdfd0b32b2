namespace Gache.Store.Links;

/// <summary>The groups that some links make, for each kind, and a few of these links as examples.</summary>
public sealed class LinkSet
{
    private const int MaxExamples = 64;
    private const int MaxExamplesOfCommand = 16;

    private readonly SlotGroups?[] groups = new SlotGroups?[SlotLink.Kinds];
    private readonly List<SlotLink> examples = [];
    private readonly Dictionary<LinkExample, int> repeats = []; // no part of the replicated state

    /// <summary>The first links with different examples.</summary>
    public IReadOnlyList<SlotLink> Examples => examples;

    /// <summary>Returns about how many further links had one of the <see cref="Examples"/>. A snapshot does not keep that.</summary>
    public int RepeatsOf(LinkExample example) => repeats.GetValueOrDefault(example);

    /// <summary>Lists the groups of a kind, each in ascending order.</summary>
    public IEnumerable<int[]> GroupsOf(LinkKind kind) => groups[(int)kind]?.Groups() ?? [];

    /// <summary>Returns true if two slots are in one group of a kind.</summary>
    public bool Has(LinkKind kind, int one, int other) => groups[(int)kind]?.AreUnited(one, other) is true;

    /// <summary>Adds a link. Returns false if its slots were in one group already.</summary>
    internal bool Add(in SlotLink link)
    {
        if (link.Example is { } example && !TryRepeat(example, 1) && HasSpaceFor(example))
        {
            examples.Add(link);
            repeats.Add(example, 0);
        }

        return (groups[(int)link.Kind] ??= new SlotGroups()).Unite(link.First, link.Other);
    }

    /// <summary>Adds all that another set knows.</summary>
    internal void Add(LinkSet other)
    {
        foreach (SlotLink link in other.Links()) Add(link);
        foreach ((LinkExample example, int count) in other.repeats) TryRepeat(example, count);
    }

    /// <summary>Lists links that make an equal set. Equal sets give equal lists (P5).</summary>
    internal IEnumerable<SlotLink> Links() => examples.Concat(Enumerable.Range(0, SlotLink.Kinds)
        .SelectMany(kind => (groups[kind]?.Members() ?? []).Select(one => new SlotLink((LinkKind)kind, one.Root, one.Slot))));

    /// <summary>Lists the part of <see cref="Links"/> that belongs to one slot.</summary>
    internal IEnumerable<SlotLink> LinksOf(int slot) => examples.Where(link => link.Other == slot).Concat(
        Enumerable.Range(0, SlotLink.Kinds).Select(kind => new SlotLink((LinkKind)kind, groups[kind]?.RootOf(slot) ?? slot, slot))
            .Where(static link => link.First != link.Other));

    private bool TryRepeat(LinkExample example, int count)
    {
        if (!repeats.TryGetValue(example, out int known)) return false;
        repeats[example] = known + count;
        return true;
    }

    private bool HasSpaceFor(LinkExample example) =>
        examples.Count < MaxExamples && examples.Count(one => one.Example!.Command == example.Command) < MaxExamplesOfCommand;
}
